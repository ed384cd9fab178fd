// Writes thousands of keys in one revision. etcd limits the operations on each path through a tree of transactions, and
// not their total, so its default of 128 allows 64 transactions with 64 operations each inside of one.

import { type Compare, type RequestOp, TxnRequest } from '../../../proto/generated/etcd_rpc.ts';
import { EMPTY } from '../../../proto/index.ts';
import { keyAfter, nonePutAfter, type TransactionLimits } from './bulk.ts';

/** A put or a delete of one key. */
export interface KeyWrite {
  readonly key: Buffer;
  readonly op: RequestOp;
}

/** confetd's store also limits the total, to 64 times --max-txn-ops. */
const MAX_NESTED = 64;

/** The number of keys that one revision can change. */
export function maxChanges(maxOps: number): number {
  const { outer, inner } = shapeOf(maxOps);
  return Math.max(maxOps, outer * inner);
}

function shapeOf(maxOps: number): { readonly outer: number; readonly inner: number } {
  const outer = Math.min(MAX_NESTED, Math.floor(maxOps / 2));
  return { outer, inner: maxOps - outer };
}

/**
 * One transaction with all writes; undefined if they exceed the limits. It writes nothing if one of `conditions` is false,
 * or if somebody has put one of the keys after `revision`.
 *
 * Only the conditions of the outer transaction can stop all writes, and there are too few for one on each key. So they
 * cover ranges. A range doesn't show that a key was deleted, but then the result is the same as if the deletion had come
 * before the keys were read.
 */
export function nestedTransaction(
  writes: readonly KeyWrite[],
  revision: number,
  { maxOps, maxBytes }: TransactionLimits,
  conditions: readonly Compare[] = [],
): TxnRequest | undefined {
  const { outer, inner } = shapeOf(maxOps);
  if (writes.length > outer * inner || conditions.length >= outer) return undefined;
  const keys = writes.map(({ key }) => key);
  const unmodified = coveringRanges(keys, outer - conditions.length).map(({ first, last }) =>
    nonePutAfter(revision, { key: first, rangeEnd: first === last ? EMPTY : keyAfter(last) }),
  );
  const success = Array.from({ length: Math.ceil(writes.length / inner) }, (_, index): RequestOp => {
    const ops = writes.slice(index * inner, (index + 1) * inner).map(({ op }) => op);
    return { request: { $case: 'requestTxn', value: { compare: [], success: ops, failure: [] } } };
  });
  const request = { compare: [...conditions, ...unmodified], success, failure: [] };
  return TxnRequest.encode(request).finish().length <= maxBytes ? request : undefined;
}

/**
 * Covers the keys with at most `count` ranges. A range ends where two neighbours have the least in common, which is
 * between directories: the user may not be allowed to read the keys there, and their changes are no conflict.
 */
function coveringRanges(keys: readonly Buffer[], count: number): { first: Buffer; last: Buffer }[] {
  const sorted = keys.toSorted((a, b) => a.compare(b));
  const starts = new Set(
    sorted
      .map((key, index) => ({ index, depth: commonDepth(key, sorted[index - 1]) }))
      .sort((a, b) => a.depth - b.depth)
      .slice(0, count)
      .map(({ index }) => index),
  );
  const ranges: { first: Buffer; last: Buffer }[] = [];
  for (const [index, key] of sorted.entries()) {
    const open = starts.has(index) ? undefined : ranges.at(-1);
    if (open === undefined) ranges.push({ first: key, last: key });
    else open.last = key;
  }
  return ranges;
}

const SLASH = 0x2f;

/** The number of directories that two keys share: 2 for `/web/a` and `/web/b`. */
function commonDepth(key: Buffer, other: Buffer | undefined): number {
  let depth = 0;
  for (let at = 0; at < key.length && key[at] === other?.[at]; at++) if (key[at] === SLASH) depth++;
  return depth;
}
