import { expect, test } from 'vitest';
import { ClusterViewResponse } from '../../../../src/proto/generated/cluster_view.ts';
import { ENUMS, type FieldDescriptor, MESSAGES } from '../../../../src/proto/generated/descriptors.ts';
import {
  RenderAcceptResponse,
  RenderStatusResponse,
  Status_State,
} from '../../../../src/proto/generated/render.ts';
import { type Json, JsonNumber } from '../../../../src/server/json-gateway/json-reader.ts';
import { jsonToProtobuf } from '../../../../src/server/json-gateway/json-to-protobuf.ts';
import { protobufToJson } from '../../../../src/server/json-gateway/protobuf-to-json.ts';
import { decode } from '../../../../src/ui/api/decode.ts';

/** A message in which every field is set, and so are those of its nested messages down to `depth`. */
function filled(message: string, depth: number): Json {
  const sample = ({ name, number, type, typeName = '' }: FieldDescriptor): Json => {
    if (type === 'message') return filled(typeName, depth - 1);
    if (type === 'enum') return Object.keys(ENUMS[typeName] ?? {}).at(-1) ?? '';
    if (type === 'uint64') return String(2n ** 64n - 1n);
    return type === 'string' ? name : type === 'bool' || new JsonNumber(String(number));
  };
  const fields = depth === 0 ? [] : (MESSAGES[message] ?? []);
  return new Map(fields.map((field) => [field.name, field.repeated ? [sample(field)] : sample(field)]));
}

test.each([
  ['RenderStatusResponse', RenderStatusResponse],
  ['RenderAcceptResponse', RenderAcceptResponse],
  ['ClusterViewResponse', ClusterViewResponse],
] as const)("the gateway's JSON of a %s decodes like its binary form", (name, codec) => {
  const type = `confetdpb.${name}`;
  // At each depth, the innermost messages have only default values, which the gateway omits.
  for (let depth = 0; depth <= 6; depth++) {
    const bytes = jsonToProtobuf(type, filled(type, depth));
    expect(decode(name, JSON.parse([...protobufToJson(type, bytes)].join('')))).toStrictEqual(
      codec.decode(bytes),
    );
  }
});

test("a state that this version doesn't know is unspecified", () => {
  expect(decode('Status', { state: 'NOVEL' }).state).toBe(Status_State.UNSPECIFIED);
});
