import { assert, type ByteString } from '../../lib/index.js';
import type { KeyValue } from './types.js';

/*
 * One version of a key, in tables `latest` and `past`. Big-endian:
 *   0  layout, 1
 *   1  create revision, 6 bytes
 *   7  mod revision, 6 bytes
 *  13  version, 6 bytes
 *  19  end revision: the revision that replaced or deleted it, 6 bytes; 0 in `latest`
 *  25  lease, 8 bytes
 *  33  value
 */
const LAYOUT = 1;
const CREATE_REVISION = 1;
const MOD_REVISION = 7;
const VERSION = 13;
const END_REVISION = 19;
const LEASE = 25;
export const HEADER_BYTES = 33;
/** Offset of the value in a record. */
export const VALUE_OFFSET = HEADER_BYTES;

export const EMPTY_VALUE = Buffer.alloc(0);

export function encodeRecord(kv: KeyValue): Buffer {
  const record = Buffer.allocUnsafe(HEADER_BYTES + kv.value.length);
  record[0] = LAYOUT;
  record.writeUIntBE(kv.createRevision, CREATE_REVISION, 6);
  record.writeUIntBE(kv.modRevision, MOD_REVISION, 6);
  record.writeUIntBE(kv.version, VERSION, 6);
  // `fill` and `copy` call Node's native code, which takes longer than the rest of this function.
  for (let at = END_REVISION; at < HEADER_BYTES; at++) record[at] = 0;
  if (kv.lease !== 0n) record.writeBigInt64BE(kv.lease, LEASE);
  record.set(kv.value, HEADER_BYTES);
  return record;
}

/** Writes a record's header with another end revision at offset `at`; returns the offset after it. */
export function copyHeader(target: Buffer, at: number, record: Buffer, endRevision: number): number {
  target.set(record.subarray(0, HEADER_BYTES), at);
  target.writeUIntBE(endRevision, at + END_REVISION, 6);
  return at + HEADER_BYTES;
}

/** The record as stored in `past`: visible to reads from its mod revision up to, but not including, `endRevision`. */
export function toSupersededRecord(record: Buffer, endRevision: number): Buffer {
  // Half the cost of Buffer.from.
  const ended = Buffer.allocUnsafe(record.length);
  ended.set(record);
  ended.writeUIntBE(endRevision, END_REVISION, 6);
  return ended;
}

export function decodeRecord(key: ByteString, record: Buffer, withValue = true): KeyValue {
  assert(record[0] === LAYOUT && record.length >= HEADER_BYTES, 'a stored version has an unknown layout');
  return {
    key,
    value: withValue ? record.subarray(HEADER_BYTES) : EMPTY_VALUE,
    createRevision: record.readUIntBE(CREATE_REVISION, 6),
    modRevision: record.readUIntBE(MOD_REVISION, 6),
    version: record.readUIntBE(VERSION, 6),
    lease: leaseOf(record),
  };
}

export function leaseOf(record: Buffer): bigint {
  // Few keys have a lease, and creating a bigint costs more than decoding the rest of the header.
  if (record.readUInt32BE(LEASE) === 0 && record.readUInt32BE(LEASE + 4) === 0) return 0n;
  return record.readBigInt64BE(LEASE);
}

export function modRevisionOf(record: Buffer): number {
  return record.readUIntBE(MOD_REVISION, 6);
}

export function createRevisionOf(record: Buffer): number {
  return record.readUIntBE(CREATE_REVISION, 6);
}

/** The revision that ended this version; 0 if it is the latest. */
export function supersededAt(record: Buffer): number {
  return record.readUIntBE(END_REVISION, 6);
}

/** Whether a read at `revision` sees this version. At most one version of a key is visible at a revision. */
export function visibleAt(record: Buffer, revision: number): boolean {
  if (modRevisionOf(record) > revision) return false;
  const endRevision = supersededAt(record);
  return endRevision === 0 || endRevision > revision;
}
