import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { findSpans, mergeRanges } from '../../../../src/backends/etcdv3/spans.ts';
import { keyRanges } from '../../../../src/backends/subtree.ts';
import type { KeyRange } from '../../../../src/lib/bytes.ts';
import { isInRange } from '../../../../src/lib/keyspace.ts';

const sortedRanges = (subtrees: readonly string[]): readonly KeyRange[] =>
  keyRanges(subtrees).toSorted((a, b) => (a.key < b.key ? -1 : 1));

const keysIn = (ranges: readonly KeyRange[], keys: readonly string[]): readonly string[] =>
  ranges.flatMap(({ key, end }) =>
    keys.filter((one) => (end === '' ? one === key : one >= key && one < end)),
  );

test.each([[['']], [['/App', '/app']], [['/_', '/_z']], [['/_confetd', '/a']], [['/_confetd/hosts']]])(
  'the spans of %j have all keys of the subtrees, but no record of a host',
  async (subtrees) => {
    const spans = await findSpans(subtrees, async () => 0);
    const isWatched = (key: string) => spans.some(({ bounds }) => isInRange({ key, end: '' }, bounds));
    expect(['/_confetd/alive/web', '/_confetd/hosts/web'].filter(isWatched)).toEqual([]);
    const keys = subtrees
      .filter((path) => !path.startsWith('/_confetd'))
      .flatMap((path) => [`${path}/A`, `${path}/a`]);
    expect(keys.filter(isWatched)).toEqual(keys);
    // The keys without a leading slash may be denied, and a subscription needs a watcher.
    expect(spans.some(({ bounds }) => bounds.key.startsWith('/'))).toBe(true);
  },
);

describe('merged ranges', () => {
  test('end only before a key that is in none of the ranges', () => {
    const ranges = sortedRanges(['/a', '/b', '/d', '/e']);
    expect(mergeRanges(ranges, ['/a', '/b/1', '/c', '/d/1'])).toEqual([
      { key: '/a', end: '/b0' },
      { key: '/d/', end: '/d0' },
    ]);
  });

  test('contain the same keys', async () => {
    const path = fc
      .array(fc.constantFrom('/a', '/a-b', '/a0', '/b'), { minLength: 1, maxLength: 3 })
      .map((segments) => segments.join(''));
    await fc.assert(
      fc.property(fc.array(path), fc.uniqueArray(path, { maxLength: 30 }), (subtrees, keys) => {
        const ranges = sortedRanges(subtrees);
        keys.sort();
        expect(keysIn(mergeRanges(ranges, keys), keys)).toEqual(keysIn(ranges, keys));
      }),
      { numRuns: 500 },
    );
  });
});
