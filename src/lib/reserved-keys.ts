import { type ByteString, FROM_KEY_END, type KeyRange, prefixEnd } from './bytes.js';

/** The keys below this directory are confetd's own. Templates and hooks don't see them. */
export const RESERVED_DIRECTORY = '/_confetd/';
export const RESERVED: KeyRange = { key: RESERVED_DIRECTORY, end: prefixEnd(RESERVED_DIRECTORY) };

/** The first key after a range; undefined if it has no end. */
function limitOf({ key, end }: KeyRange): ByteString | undefined {
  if (end === '') return `${key}\0`;
  return end === FROM_KEY_END ? undefined : end;
}

export function isInRange(inner: KeyRange, outer: KeyRange): boolean {
  if (inner.key < outer.key) return false;
  const [end, limit] = [limitOf(inner), limitOf(outer)];
  return limit === undefined || (end !== undefined && end <= limit);
}

/** A range without confetd's own keys. */
export function withoutReserved(range: KeyRange): readonly KeyRange[] {
  if (isInRange(range, RESERVED)) return [];
  const limit = limitOf(range);
  const isApart = range.key >= RESERVED.end || (limit !== undefined && limit <= RESERVED.key);
  if (isApart) return [range];
  const before = range.key < RESERVED.key ? [{ key: range.key, end: RESERVED.key }] : [];
  const after = limit === undefined || limit > RESERVED.end ? [{ key: RESERVED.end, end: range.end }] : [];
  return [...before, ...after];
}
