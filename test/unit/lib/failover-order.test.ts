import { expect, test } from 'vitest';
import { FailoverOrder } from '../../../src/lib/failover-order.ts';

test('a late failure of an earlier server does not move the client away from one that works', () => {
  const order = new FailoverOrder(['a', 'b', 'c'], String);
  for (const failed of ['a', 'b', 'a', 'unknown']) order.demote(failed);
  expect(order.all).toEqual(['c', 'b', 'a']);
});

test('new servers keep the current one first, and the same ones keep their order', () => {
  const order = new FailoverOrder(['a', 'b', 'c'], String);
  expect([order.replace(['c', 'b', 'a']), order.all]).toEqual([[], ['a', 'b', 'c']]);
  expect([order.replace(['d', 'a', 'b']), order.all]).toEqual([['c'], ['a', 'b', 'd']]);
  expect([order.replace(['d', 'b']), order.all]).toEqual([['a'], ['d', 'b']]);
});
