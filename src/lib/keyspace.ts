import { type ByteString, FROM_KEY_END, type KeyRange, prefixEnd } from './bytes.ts';

/** The keys with this prefix are reserved for confetd. Templates and hooks don't see them. */
export const RESERVED_DIRECTORY = '/_confetd/';
/** Has a directory for each set of stored templates. These keys are no data: no template or hook sees them. */
export const TEMPLATES_DIRECTORY = '/_templates/';

/** Ends a sentence such as "this is shown only to …". */
export const REPORTS_PERMISSION = `a user who may read the hosts' reports, which root can allow with: confetctl role grant-permission ROLE read ${RESERVED_DIRECTORY} --prefix`;
export const RESERVED: KeyRange = { key: RESERVED_DIRECTORY, end: prefixEnd(RESERVED_DIRECTORY) };

/**
 * Templates don't see a longer key, because the work for a key grows with its length times its depth. Every key of the
 * built-in store is shorter, but other backends have no such limit.
 */
export const MAX_NAME_LENGTH = 2_000;

/** The exclusive end of a range; undefined if it has no end. */
function limitOf({ key, end }: KeyRange): ByteString | undefined {
  if (end === '') return `${key}\0`;
  return end === FROM_KEY_END ? undefined : end;
}

/** Whether all keys of `inner` are in `outer`. */
export function isInRange(inner: KeyRange, outer: KeyRange): boolean {
  if (inner.key < outer.key) return false;
  const [end, limit] = [limitOf(inner), limitOf(outer)];
  return limit === undefined || (end !== undefined && end <= limit);
}

/** Returns the parts of a range that lie outside the reserved keys. */
export function withoutReserved(range: KeyRange): readonly KeyRange[] {
  return withoutDirectory(range, RESERVED_DIRECTORY);
}

/** Returns the parts of a range that lie outside a directory, whose name ends with a slash. */
export function withoutDirectory(range: KeyRange, directory: ByteString): readonly KeyRange[] {
  const end = prefixEnd(directory);
  if (isInRange(range, { key: directory, end })) return [];
  const limit = limitOf(range);
  const isDisjoint = range.key >= end || (limit !== undefined && limit <= directory);
  if (isDisjoint) return [range];
  const before = range.key < directory ? [{ key: range.key, end: directory }] : [];
  const after = limit === undefined || limit > end ? [{ key: end, end: range.end }] : [];
  return [...before, ...after];
}

/** A header of confetd's response to /version. It tells a client that the v2 and v3 APIs show the same keys. */
export const SHARED_KEYS_HEADER = 'x-confetd-shared-keys';

/** The metadata, or HTTP header, in which a client names the user of its token, percent-encoded, for a proxy's renderer. */
export const USER_HEADER = 'confetd-user';
