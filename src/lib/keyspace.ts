import { type ByteString, FROM_KEY_END, type KeyRange, prefixEnd } from './bytes.ts';

/** Has the records through which hosts cooperate. Every role for deployments may read all of them. */
export const RESERVED_DIRECTORY = '/_confetd/';
/** Has those texts of the records that may quote a value or a command's output, if the store has users. */
export const PRIVATE_DIRECTORY = '/_confetd.private/';
/** Has a directory for each set of stored templates. These keys are no data: no template or hook sees them. */
export const TEMPLATES_DIRECTORY = '/_templates/';

/** Ends a sentence such as "this is shown only to …". */
export const REPORTS_PERMISSION = `a user who may read the hosts' reports, which root can allow with: confetctl role grant-permission ROLE read ${RESERVED_DIRECTORY} --prefix`;
export const RESERVED: KeyRange = { key: RESERVED_DIRECTORY, end: prefixEnd(RESERVED_DIRECTORY) };
/**
 * The keys that are no data, so that templates, hooks and exports don't see them. Every key that begins with `/_confetd.`
 * counts, which makes the two directories one range.
 */
export const ALL_RESERVED: KeyRange = { key: '/_confetd.', end: RESERVED.end };

export function isReservedKey(key: string): boolean {
  return key >= ALL_RESERVED.key && key < ALL_RESERVED.end;
}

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
  return withoutRange(range, ALL_RESERVED);
}

/** Returns the parts of a range that lie outside a directory, whose name ends with a slash. */
export function withoutDirectory(range: KeyRange, directory: ByteString): readonly KeyRange[] {
  return withoutRange(range, { key: directory, end: prefixEnd(directory) });
}

function withoutRange(range: KeyRange, { key, end }: KeyRange): readonly KeyRange[] {
  if (isInRange(range, { key, end })) return [];
  const limit = limitOf(range);
  const isDisjoint = range.key >= end || (limit !== undefined && limit <= key);
  if (isDisjoint) return [range];
  const before = range.key < key ? [{ key: range.key, end: key }] : [];
  const after = limit === undefined || limit > end ? [{ key: end, end: range.end }] : [];
  return [...before, ...after];
}

/** A header of confetd's response to /version. It tells a client that the v2 and v3 APIs show the same keys. */
export const SHARED_KEYS_HEADER = 'x-confetd-shared-keys';

/** The metadata, or HTTP header, in which a client names the user of its token, percent-encoded, for a proxy's renderer. */
export const USER_HEADER = 'confetd-user';
