import { DATA, frame, HEADERS } from '../../unit/server/http2-wire.ts';
import { END_HEADERS, END_STREAM } from './connection.ts';

export type Field = readonly [name: string, value: string];

/** The header fields of a valid Range call. */
export const RANGE: readonly Field[] = [
  [':method', 'POST'],
  [':scheme', 'http'],
  [':path', '/etcdserverpb.KV/Range'],
  [':authority', 'test'],
  ['content-type', 'application/grpc'],
  ['te', 'trailers'],
];

/** {@link RANGE} with other values for some fields, in their places, and without those whose value is undefined. */
export function fields(changes: Readonly<Record<string, string | undefined>>): Field[] {
  const kept = RANGE.map(([name, value]): Field => [name, name in changes ? (changes[name] ?? '') : value]);
  const added = Object.entries(changes).filter(([name]) => !RANGE.some(([known]) => known === name));
  return [
    ...kept.filter(([name]) => !(name in changes) || changes[name] !== undefined),
    ...added.map(([name, value]): Field => [name, value ?? '']),
  ];
}

/** An integer (RFC 7541, section 5.1) after the bits of `first`. */
export function integer(value: number, prefixBits: number, first = 0): Buffer {
  const prefixMax = 2 ** prefixBits - 1;
  if (value < prefixMax) return Buffer.from([first | value]);
  const bytes = [first | prefixMax];
  let rest = value - prefixMax;
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push((rest % 128) + 128);
  return Buffer.from([...bytes, rest]);
}

/** A string that isn't Huffman-coded. */
function text(value: string): Buffer {
  const bytes = Buffer.from(value, 'latin1');
  return Buffer.concat([integer(bytes.length, 7), bytes]);
}

/** Literals with new names, by default without indexing (RFC 7541, section 6.2.2). */
export function block(pairs: readonly Field[], representation = 0): Buffer {
  return Buffer.concat(
    pairs.flatMap(([name, value]) => [Buffer.from([representation]), text(name), text(value)]),
  );
}

/** A gRPC message with its five-byte prefix. */
export function message(bytes: Buffer, compressed = 0): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt8(compressed);
  prefix.writeUInt32BE(bytes.length, 1);
  return Buffer.concat([prefix, bytes]);
}

/** A RangeRequest for the key `k`. */
export const RANGE_K = message(Buffer.from([0x0a, 1, 0x6b]));

export function headers(stream: number, pairs: readonly Field[] = RANGE, flags = END_HEADERS): Buffer {
  return frame(HEADERS, flags, stream, block(pairs));
}

/** A whole request in two frames. */
export function request(stream: number, pairs: readonly Field[] = RANGE, body = RANGE_K): Buffer {
  return Buffer.concat([headers(stream, pairs), frame(DATA, END_STREAM, stream, body)]);
}
