import {
  codeOf,
  type KeyRange,
  mapConcurrently,
  RESERVED,
  toBytes,
  withoutReserved,
} from '../../lib/index.ts';
import type { RangeRequest } from '../../proto/generated/etcd_rpc.ts';
import type { Subtree } from '../source.ts';
import { keyRanges, slashlessRanges, spanningRange } from '../subtree.ts';

export const MAX_CONCURRENT_RANGES = 8;
/** Watched in place of subtrees that have only reserved keys, since a watch also shows that the store is reachable. */
const UNUSED_KEY: KeyRange = { key: RESERVED.key, end: '' };

/** Neighboring ranges that one watcher can follow, because the user may also read the keys between them. */
export interface Span {
  readonly bounds: KeyRange;
  readonly ranges: readonly KeyRange[];
  /** The number of keys within the bounds, including those between the ranges. */
  readonly keysInBounds: number;
}

/**
 * Covers the subtrees with as few spans as the user's permissions allow: a span that is denied is split in halves.
 * Keys with and without a leading slash never share a span, which would contain most of the store. Nor do keys before
 * and after the reserved ones, or each host would receive the reports of all others. `count` returns the number of keys
 * in a range.
 * @throws `permission_denied` if one of the {@link keyRanges} is denied.
 */
export async function findSpans(
  subtrees: readonly Subtree[],
  count: (range: KeyRange) => Promise<number>,
): Promise<readonly Span[]> {
  const required = new Set(keyRanges(subtrees).flatMap(withoutReserved));
  if (required.size === 0 && subtrees.length > 0) required.add(UNUSED_KEY);
  const optional = slashlessRanges(subtrees);
  const spans: Span[] = [];

  /** Adds the span of the ranges, or returns the parts to try instead. */
  async function probe(ranges: readonly KeyRange[]): Promise<readonly (readonly KeyRange[])[]> {
    const bounds = spanningRange(ranges);
    try {
      spans.push({ bounds, ranges, keysInBounds: await count(bounds) });
      return [];
    } catch (error) {
      if (codeOf(error) !== 'permission_denied' || required.has(bounds)) throw error;
      const middle = Math.floor(ranges.length / 2);
      return middle === 0 ? [] : [ranges.slice(0, middle), ranges.slice(middle)];
    }
  }

  let candidates: readonly (readonly KeyRange[])[] = [
    optional.filter(({ key }) => key < '/'),
    [...required].filter(({ key }) => key < RESERVED.end),
    [...required].filter(({ key }) => key >= RESERVED.end),
    optional.filter(({ key }) => key > '/'),
  ]
    .filter((ranges) => ranges.length > 0)
    .map((ranges) => ranges.sort(byKey));
  while (candidates.length > 0)
    candidates = (await mapConcurrently(candidates, MAX_CONCURRENT_RANGES, probe)).flat();
  return spans.sort((a, b) => byKey(a.bounds, b.bounds));
}

/**
 * Returns as few ranges as possible that contain the same keys as `ranges`. `keys` are all keys within their bounds.
 * Both must be sorted.
 */
export function mergeRanges(ranges: readonly KeyRange[], keys: readonly string[]): readonly KeyRange[] {
  const merged: KeyRange[] = [];
  let next = 0;
  let isAdjacent = false;
  for (const range of ranges) {
    const end = range.end || `${range.key}\0`;
    for (; (keys[next] ?? end) < range.key; next++) isAdjacent = false;
    const first = next;
    while ((keys[next] ?? end) < end) next++;
    if (next === first) continue;
    merged.push({ key: (isAdjacent ? merged.pop() : undefined)?.key ?? range.key, end });
    isAdjacent = true;
  }
  return merged;
}

function byKey(a: KeyRange, b: KeyRange): number {
  return a.key < b.key ? -1 : 1;
}

/** Converts a range to the fields of a request. */
export function rangeFields({ key, end }: KeyRange): Pick<RangeRequest, 'key' | 'rangeEnd'> {
  return { key: toBytes(key), rangeEnd: toBytes(end) };
}
