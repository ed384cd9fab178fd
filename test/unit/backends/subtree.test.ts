import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  containsSubtree,
  inKeyRanges,
  inSubtree,
  keyRanges,
  outermostSubtrees,
  SubtreeSet,
  slashlessRanges,
  spanningRange,
} from '../../../src/backends/subtree.ts';
import { type KeyRange, prefixEnd, utf8ToByteString } from '../../../src/lib/bytes.ts';
import { anyText } from '../../support/any-text.ts';

describe('subtrees', () => {
  test('contain the key itself and the keys below it, but not its siblings', () => {
    expect(inSubtree('/a', '/a')).toBe(true);
    expect(inSubtree('/a', '/a/b')).toBe(true);
    expect(inSubtree('/a', '/a//b')).toBe(true);
    expect(inSubtree('/a', '/ab')).toBe(false);
    expect(inSubtree('', 'anything')).toBe(true);
  });

  test('are dropped by outermost if another one contains them', () => {
    expect(outermostSubtrees(['/a/c', '/a-b', '/a', '/a'])).toEqual(['/a', '/a-b']);
    expect(outermostSubtrees(['/x', ''])).toEqual(['']);
    expect(outermostSubtrees(['/a-b', '/a//', '/a', '/b'])).toEqual(['/a//', '/b']);
  });

  test('are found in a set exactly if they contain the other one', async () => {
    const path = fc
      .array(fc.constantFrom('/a', '/ab', '/a-b', '/b', '/.c'), { minLength: 1, maxLength: 3 })
      .map((segments) => segments.join(''));
    const inner = fc.oneof(
      path,
      path.map((text) => `${text}//`),
    );
    await fc.assert(
      fc.property(fc.uniqueArray(fc.oneof(inner, fc.constant(''))), inner, (all, one) => {
        const expected = all.filter((outer) => containsSubtree(outer, one));
        expect(new Set(new SubtreeSet(all).containing(one))).toEqual(new Set(expected));
      }),
      { numRuns: 1_000 },
    );
  });

  test('are reduced in linear time', () => {
    // Comparing all pairs would take minutes.
    const many = Array.from({ length: 50_000 }, (_, index) => `/app/${index}`);
    expect(outermostSubtrees(many)).toHaveLength(many.length);
  });
});

describe('ranges of subtrees', () => {
  const segment = fc.constantFrom('a', 'b', 'a-b', 'ü', '0', 'a.');
  const path = fc
    .array(segment, { maxLength: 4 })
    .map((segments) => segments.map((text) => `/${text}`).join(''));
  const key = fc.oneof(
    path,
    path.map((text) => `${text}/`),
    path.map((text) => text.slice(1)),
    anyText(),
  );
  const inRange = ({ key: from, end }: KeyRange, wanted: string): boolean =>
    end === '' ? wanted === from : end === '\0' ? wanted >= from : wanted >= from && wanted < end;

  test('contain each selected key exactly once, and lie inside the spanning range', async () => {
    await fc.assert(
      fc.property(fc.array(path, { minLength: 1, maxLength: 5 }), key, (subtrees, wanted) => {
        // etcd has no empty key.
        fc.pre(wanted !== '');
        const bytes = utf8ToByteString(wanted);
        const ranges = [...keyRanges(subtrees), ...slashlessRanges(subtrees)].sort((a, b) =>
          a.key < b.key ? -1 : 1,
        );
        const found = ranges.filter((range) => inRange(range, bytes)).length;
        expect(found).toBe(inKeyRanges(subtrees, wanted) ? 1 : 0);
        if (found > 0) expect(inRange(spanningRange(ranges), bytes)).toBe(true);
      }),
      { numRuns: 500 },
    );
  });

  test('are the key and its directory, without its siblings', () => {
    expect(keyRanges(['/a'])).toEqual([
      { key: '/a', end: '' },
      { key: '/a/', end: prefixEnd('/a/') },
    ]);
    expect(keyRanges(['/a/b', '/a', '/a-b'])).toHaveLength(4);
    expect(keyRanges(['', '/a'])).toEqual([{ key: '\0', end: '\0' }]);
  });
});
