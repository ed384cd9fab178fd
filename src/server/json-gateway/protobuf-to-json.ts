import { goJsonString } from '../../lib/text/index.ts';
import { ENUMS, type FieldDescriptor, MESSAGES } from '../../proto/generated/descriptors.ts';
import { BinaryReader, WireType } from '../../proto/index.ts';

/** The length in characters of the chunks in which a long text is generated. */
const CHUNK_LENGTH = 32 * 1024;

const FIELDS = new Map(
  Object.entries(MESSAGES).map(([name, fields]) => [
    name,
    new Map(fields.map((field) => [field.number, field])),
  ]),
);
const ENUM_NAMES = new Map(
  Object.entries(ENUMS).map(([type, numbers]) => [
    type,
    new Map(Object.entries(numbers).map(([name, number]) => [number, name])),
  ]),
);

/**
 * Converts an encoded message to chunks of JSON as etcd 3.4 does: with the names of the .proto file, without default
 * values, and with 64-bit integers as strings. The values of a repeated field must be adjacent, as our encoders write
 * them.
 */
export function* protobufToJson(messageType: string, encoded: Uint8Array): Generator<string, void> {
  yield* messageChunks(messageType, new BinaryReader(encoded, true), encoded.length);
}

/** The whole text at once, for messages that are known to be small. */
function jsonText(messageType: string, reader: BinaryReader, end: number): string {
  let text = '';
  for (const chunk of messageChunks(messageType, reader, end)) text += chunk;
  return text;
}

function* messageChunks(messageType: string, reader: BinaryReader, end: number): Generator<string, void> {
  const fields = FIELDS.get(messageType);
  let text = '{';
  let previous: FieldDescriptor | undefined;
  while (reader.pos < end) {
    const tag = reader.uint32();
    const wireType = tag & 7;
    const field = fields?.get(tag >>> 3);
    if (field === undefined) {
      reader.skip(tag & 7, tag >>> 3);
      continue;
    }
    if (field === previous) {
      text += ',';
    } else {
      if (previous?.repeated === true) text += ']';
      text += `${previous === undefined ? '' : ','}"${field.name}":${field.repeated === true ? '[' : ''}`;
      previous = field;
    }
    if (field.type === 'message') {
      const length = reader.uint32();
      const inner = reader.pos + length;
      if (length > CHUNK_LENGTH) {
        yield text;
        text = '';
        yield* messageChunks(field.typeName ?? '', reader, inner);
      } else {
        text += jsonText(field.typeName ?? '', reader, inner);
      }
    } else if (wireType === WireType.LengthDelimited && field.type !== 'bytes' && field.type !== 'string') {
      const packedEnd = reader.uint32() + reader.pos;
      const items: string[] = [];
      while (reader.pos < packedEnd) items.push(scalar(field, reader));
      text += items.join();
    } else {
      text += scalar(field, reader);
    }
    if (text.length > CHUNK_LENGTH) {
      yield text;
      text = '';
    }
  }
  yield `${text}${previous?.repeated === true ? ']' : ''}}`;
}

function scalar({ type, typeName = '' }: FieldDescriptor, reader: BinaryReader): string {
  switch (type) {
    case 'bytes':
      return `"${reader.bytes().toString('base64')}"`;
    case 'string':
      return goJsonString(reader.string());
    case 'bool':
      return String(reader.bool());
    case 'enum': {
      const number = reader.int32();
      const name = ENUM_NAMES.get(typeName)?.get(number);
      return name === undefined ? String(number) : `"${name}"`;
    }
    case 'double':
      return JSON.stringify(reader.double());
    case 'int64':
      return `"${reader.int64()}"`;
    case 'uint64':
      return `"${reader.uint64()}"`;
    case 'uint32':
      return String(reader.uint32());
    case 'int32':
      return String(reader.int32());
    case 'message':
      throw new Error('unreachable');
  }
}
