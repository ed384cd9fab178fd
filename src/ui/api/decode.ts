// Converts the gateway's JSON to the generated types, for the code that the page shares with the daemon and confetctl.

import { snakeName } from '../../lib/text/index.ts';
import { PAGE_ENUMS, PAGE_MESSAGES, type PageMessages } from '../../proto/generated/descriptors.ts';
import type { GatewayJson } from './gateway.ts';

/** Gets undefined for a field that the gateway has omitted, because it has its default value. */
type Decoder = (json: unknown) => unknown;

const SCALARS: Readonly<Record<string, Decoder>> = {
  string: (json = '') => json,
  boolean: (json = false) => json,
  number: (json = 0) => Number(json),
  bigint: (json = 0) => BigInt(json as string),
};

/** A status may have thousands of files, so the descriptors are interpreted only once. */
const FIELDS = new Map(
  Object.entries(PAGE_MESSAGES).map(([message, fields]) => [
    message,
    Object.entries(fields).map(([name, type]) => [name, snakeName(name), decoderOf(type)] as const),
  ]),
);

/** Returns a message with all its fields, as its binary form would have decoded. */
export function decode<Name extends keyof PageMessages>(
  message: Name,
  json: GatewayJson<PageMessages[Name]>,
): PageMessages[Name] {
  return decodeFields(message, json) as PageMessages[Name];
}

function decodeFields(message: string, json: unknown): unknown {
  const source = json as Readonly<Record<string, unknown>>;
  const fields: Record<string, unknown> = {};
  // As in etcd's .proto files, a few names aren't in snake case.
  for (const [name, jsonName, decoder] of FIELDS.get(message) ?? [])
    fields[name] = decoder(source[jsonName] ?? source[name]);
  return fields;
}

function decoderOf(type: string): Decoder {
  if (type.endsWith('[]')) {
    const item = decoderOf(type.slice(0, -2));
    return (json = []) => (json as readonly unknown[]).map(item);
  }
  if (type.endsWith('?')) {
    const present = decoderOf(type.slice(0, -1));
    return (json) => (json === undefined ? undefined : present(json));
  }
  const numbers = PAGE_ENUMS[type];
  // A value that this version doesn't know counts as the default.
  if (numbers !== undefined) return (json) => numbers[json as string] ?? 0;
  return SCALARS[type] ?? ((json) => json && decodeFields(type, json));
}
