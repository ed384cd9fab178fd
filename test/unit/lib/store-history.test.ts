import { expect, test } from 'vitest';
import {
  clusterOf,
  firstForcedTerm,
  firstTermAfter,
  isSameHistory,
  storeOrigin,
} from '../../../src/lib/store-history.ts';

test('a restored cluster is told from the lost one, and from one that was restored from another snapshot', () => {
  const first = firstTermAfter({ index: 40n, term: 2n });
  const second = firstTermAfter({ index: 41n, term: 2n });
  expect(Number.isSafeInteger(first)).toBe(true);
  expect(firstTermAfter({ index: 40n, term: 2n })).toBe(first);
  expect([isSameHistory(2, first), isSameHistory(first, second), isSameHistory(first, first + 9)]).toEqual([
    false,
    false,
    true,
  ]);
  const [lost, restored] = [storeOrigin(0xabcn, 7), storeOrigin(0xabcn, first)];
  expect(lost).toBe('abc');
  expect(restored).toMatch(/^abc-\d+$/);
  expect([clusterOf(lost), clusterOf(restored)]).toEqual(['abc', 'abc']);
});

test('each forced cluster begins a history above the present term, and two survivors begin different ones', () => {
  let term = 1e15 + 7;
  for (let count = 0; count < 800; count++) {
    const next = firstForcedTerm(1n, 40, term);
    expect([next > term, isSameHistory(term, next), Number.isSafeInteger(next)]).toEqual([true, false, true]);
    term = next;
  }
  expect(isSameHistory(firstForcedTerm(1n, 40, 2), firstForcedTerm(2n, 40, 2))).toBe(false);
});
