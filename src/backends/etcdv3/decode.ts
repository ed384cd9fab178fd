import { byteText } from '../../lib/text/index.ts';
import { KeyValue } from '../../proto/generated/etcd_kv.ts';
import { ResponseHeader } from '../../proto/generated/etcd_rpc.ts';
import { BinaryReader } from '../../proto/index.ts';
import type { Pair } from '../source.ts';

/** The parts of an etcdserverpb.RangeResponse that loading needs. */
export interface PairsPage {
  readonly header: ResponseHeader;
  /** Decodes the pairs. This is most of the cost, so it is deferred until the next page has been requested. */
  readonly pairs: () => Pair[];
  /** Start of the next page: the last key followed by a zero byte. Undefined for the last page. */
  readonly nextKey: Buffer | undefined;
}

/**
 * Decodes a RangeResponse directly into pairs of strings. The Buffers and bigints of the generated decoder cost five
 * times as much, for fields that templates don't see. Malformed bytes throw an error, here or from `pairs`.
 */
export function decodePage(bytes: Buffer): PairsPage {
  const reader = new BinaryReader(bytes, true);
  const starts: number[] = [];
  let header = ResponseHeader.fromPartial({});
  let more = false;
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === HEADER) header = ResponseHeader.decode(reader, reader.uint32());
    else if (tag === MORE) more = reader.bool();
    else {
      if (tag === KV) starts.push(reader.pos);
      reader.skip(tag & 7, tag >>> 3);
    }
  }
  const decodeAt = <Result>(
    start: number,
    decode: (reader: BinaryReader, length: number) => Result,
  ): Result => {
    reader.pos = start;
    return decode(reader, reader.uint32());
  };
  const last = starts.at(-1);
  const lastKey = last === undefined ? NO_BYTES : decodeAt(last, (...bytes) => KeyValue.decode(...bytes)).key;
  return {
    header,
    pairs: () => starts.map((start) => decodeAt(start, decodePair)),
    nextKey: more ? Buffer.concat([lastKey, Buffer.of(0)]) : undefined,
  };
}

function decodePair(reader: BinaryReader, length: number): Pair {
  const end = reader.pos + length;
  let key = '';
  let value = '';
  let modRevision = 0;
  let lease = 0n;
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === KEY) key = readText(reader);
    else if (tag === VALUE) value = readText(reader);
    else if (tag === MOD_REVISION) modRevision = reader.int64Number();
    else if (tag === LEASE) lease = reader.int64();
    else reader.skip(tag & 7, tag >>> 3);
  }
  return withLease({ key, value, modRevision }, lease);
}

/** The TTL stays unknown: it would cost each host a request to the leader for each lease. */
export function withLease(pair: Pair, lease: bigint): Pair {
  return lease === 0n ? pair : { ...pair, lease: { id: String(lease) } };
}

function readText(reader: BinaryReader): string {
  const start = reader.pos;
  const text = reader.string();
  // Without a replacement character the text was valid UTF-8, which is nearly always the case.
  if (!text.includes('\ufffd')) return text;
  reader.pos = start;
  return byteText(reader.bytes());
}

const NO_BYTES: Buffer = Buffer.alloc(0);

// Tags of etcd's rpc.proto and kv.proto: field number << 3 | wire type.
const HEADER = (1 << 3) | 2;
const KV = (2 << 3) | 2;
const MORE = 3 << 3;
const KEY = (1 << 3) | 2;
const MOD_REVISION = 3 << 3;
const VALUE = (5 << 3) | 2;
const LEASE = 6 << 3;
