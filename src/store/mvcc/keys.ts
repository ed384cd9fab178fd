import { type ByteString, ConfetdError, FROM_KEY_END, prefixEnd } from '../../lib/index.ts';

/**
 * Limit for a key's length plus its number of zero bytes, which keeps the database's index of keys shallow. Every table
 * key that contains such a key is shorter than 2,000 bytes.
 */
export const MAX_ENCODED_KEY_BYTES = 1_900;

const ZERO = '\0';
const ESCAPED_ZERO = '\0\u00ff';
const TERMINATOR = '\0\0';
const REVISION_BYTES = 8;

/** Whether a key can be stored. Depends only on the key, so that all members agree. */
export function keyFits(key: ByteString): boolean {
  if (key.length > MAX_ENCODED_KEY_BYTES) return false;
  // No key costs more than twice its length.
  if (key.length * 2 <= MAX_ENCODED_KEY_BYTES || !key.includes(ZERO)) return true;
  return escapeKey(key).length <= MAX_ENCODED_KEY_BYTES;
}

/** Throws `invalid_argument` if {@link keyFits} is false. Call this before proposing, and again before a put. */
export function checkKey(key: ByteString): void {
  if (keyFits(key)) return;
  throw new ConfetdError(
    'invalid_argument',
    `etcdserver: key is too long: its bytes, zero bytes counted twice, may be at most ${MAX_ENCODED_KEY_BYTES}`,
  );
}

function escapeKey(key: ByteString): ByteString {
  return key.includes(ZERO) ? key.replaceAll(ZERO, ESCAPED_ZERO) : key;
}

function unescapeKey(escaped: ByteString): ByteString {
  return escaped.includes(ZERO) ? escaped.replaceAll(ESCAPED_ZERO, ZERO) : escaped;
}

/** A revision, index or sub-revision as 8 bytes, big-endian, so that byte order is numeric order. */
export function revisionBytes(revision: number): ByteString {
  const high = Math.floor(revision / 0x1_0000_0000);
  const low = revision >>> 0;
  return String.fromCharCode(
    (high >>> 24) & 0xff,
    (high >>> 16) & 0xff,
    (high >>> 8) & 0xff,
    high & 0xff,
    low >>> 24,
    (low >>> 16) & 0xff,
    (low >>> 8) & 0xff,
    low & 0xff,
  );
}

/** Decodes a number that {@link revisionBytes} encoded. */
export function revisionAt(bytes: ByteString, at: number): number {
  return uint32At(bytes, at) * 0x1_0000_0000 + uint32At(bytes, at + 4);
}

function uint32At(bytes: ByteString, at: number): number {
  return (
    ((bytes.charCodeAt(at) << 24) |
      (bytes.charCodeAt(at + 1) << 16) |
      (bytes.charCodeAt(at + 2) << 8) |
      bytes.charCodeAt(at + 3)) >>>
    0
  );
}

/** Key of table `past`: the revision that replaced or deleted a version, then the version's key. */
export function pastKey(revision: number, key: ByteString): ByteString {
  return revisionBytes(revision) + key;
}

/** The key inside a {@link pastKey}. */
export function keyOfPast(composite: ByteString): ByteString {
  return composite.slice(REVISION_BYTES);
}

/**
 * Key of table `runs`: the key with each 00 byte written as 00 FF, then 00 00, then the revision at which the run ends.
 * This sorts by (key, revision) whatever bytes the keys contain.
 */
export function runKey(key: ByteString, end: number): ByteString {
  return escapeKey(key) + TERMINATOR + revisionBytes(end);
}

/** The key inside a {@link runKey}. */
export function keyOfRun(composite: ByteString): ByteString {
  return unescapeKey(composite.slice(0, composite.length - REVISION_BYTES - TERMINATOR.length));
}

/** The revision inside a {@link runKey}. */
export function endOfRun(composite: ByteString): number {
  return revisionAt(composite, composite.length - REVISION_BYTES);
}

/** Key of table `events`: the revision, then the position within it. */
export function eventKey(revision: number, sub: number): ByteString {
  return (
    revisionBytes(revision) +
    String.fromCharCode(sub >>> 24, (sub >>> 16) & 0xff, (sub >>> 8) & 0xff, sub & 0xff)
  );
}

export function revisionOfEvent(key: ByteString): number {
  return revisionAt(key, 0);
}

/** Position of an event within its revision. */
export function eventSubRevision(key: ByteString): number {
  return uint32At(key, REVISION_BYTES);
}

/** Key of table `leaseKeys`: the lease's ID, then the unescaped key. */
export function leaseKeyKey(lease: bigint, key: ByteString): ByteString {
  return leaseBytes(lease) + key;
}

/**
 * The value of every row of table `leaseKeys`. One byte, because an empty value is hard to distinguish from a missing
 * one.
 */
export const LEASE_KEY_ROW = Buffer.from([1]);

export function keyOfLeaseKey(composite: ByteString): ByteString {
  return composite.slice(REVISION_BYTES);
}

/** A lease's ID as 8 bytes, big-endian. */
export function leaseBytes(lease: bigint): ByteString {
  const bytes = Buffer.allocUnsafe(REVISION_BYTES);
  bytes.writeBigInt64BE(lease);
  return bytes.toString('latin1');
}

/** The rows of table `leaseKeys` that belong to a lease. */
export function leaseBounds(lease: bigint): Bounds {
  const start = leaseBytes(lease);
  const after = prefixEnd(start);
  return { start, end: after === FROM_KEY_END ? undefined : after };
}

/** The keys of a table from `start` up to, but not including, `end`; undefined means up to the last key. */
export interface Bounds {
  readonly start: ByteString;
  readonly end: ByteString | undefined;
}

/** The rows of table `latest` that a client's range [key, end) selects; `end` is not '' (a single key). */
export function latestBounds(key: ByteString, end: ByteString): Bounds {
  return { start: key, end: end === ZERO ? undefined : end };
}

/** The rows of `runs` whose keys are within these bounds of `latest`. */
export function runBounds({ start, end }: Bounds): Bounds {
  // An escaped key sorts before all of its runs, and after every run of smaller keys.
  return { start: escapeKey(start), end: end === undefined ? undefined : escapeKey(end) };
}
