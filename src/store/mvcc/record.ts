import type { ByteString } from '../../lib/index.ts';
import type { KeyValue } from './types.ts';

/*
 * One version of a key, in tables `latest` and `past`. Big-endian:
 *   0  create revision, 6 bytes
 *   6  mod revision, 6 bytes
 *  12  version, 6 bytes
 *  18  lease, 8 bytes
 *  26  length of the value, 4 bytes
 *  30  value
 * In `latest`, the mod revisions of the key's preceding versions follow, 6 bytes each: see versions.ts.
 */
const CREATE_REVISION = 0;
const MOD_REVISION = 6;
const VERSION = 12;
const LEASE = 18;
const VALUE_LENGTH = 26;
/** Offset of the value in a record. */
const VALUE_OFFSET = 30;
/** Bytes of a revision or a version number. */
export const NUMBER_BYTES = 6;

export const EMPTY_VALUE = Buffer.alloc(0);

/** The record has `extraBytes` after the value, which the caller must fill. */
export function encodeRecord(kv: KeyValue, extraBytes = 0): Buffer {
  const record = Buffer.allocUnsafe(VALUE_OFFSET + kv.value.length + extraBytes);
  record.writeUIntBE(kv.createRevision, CREATE_REVISION, NUMBER_BYTES);
  record.writeUIntBE(kv.modRevision, MOD_REVISION, NUMBER_BYTES);
  record.writeUIntBE(kv.version, VERSION, NUMBER_BYTES);
  if (kv.lease !== 0n) record.writeBigInt64BE(kv.lease, LEASE);
  // `fill` calls Node's native code, which takes longer than the rest of this function.
  else for (let at = LEASE; at < VALUE_LENGTH; at++) record[at] = 0;
  record.writeUInt32BE(kv.value.length, VALUE_LENGTH);
  record.set(kv.value, VALUE_OFFSET);
  return record;
}

export function decodeRecord(key: ByteString, record: Buffer, withValue = true): KeyValue {
  return {
    key,
    value: withValue ? record.subarray(VALUE_OFFSET, valueEndOf(record)) : EMPTY_VALUE,
    createRevision: createRevisionOf(record),
    modRevision: modRevisionOf(record),
    version: record.readUIntBE(VERSION, NUMBER_BYTES),
    lease: leaseOf(record),
  };
}

/** Offset of the first byte after the value. */
export function valueEndOf(record: Buffer): number {
  return VALUE_OFFSET + record.readUInt32BE(VALUE_LENGTH);
}

export function leaseOf(record: Buffer): bigint {
  // Few keys have a lease, and creating a bigint costs more than decoding the rest of the header.
  if (record.readUInt32BE(LEASE) === 0 && record.readUInt32BE(LEASE + 4) === 0) return 0n;
  return record.readBigInt64BE(LEASE);
}

export function modRevisionOf(record: Buffer): number {
  return record.readUIntBE(MOD_REVISION, NUMBER_BYTES);
}

export function createRevisionOf(record: Buffer): number {
  return record.readUIntBE(CREATE_REVISION, NUMBER_BYTES);
}
