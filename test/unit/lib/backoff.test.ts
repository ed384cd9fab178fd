import { expect, test } from 'vitest';
import { backoffMs } from '../../../src/lib/backoff.ts';
import type { Random } from '../../../src/lib/io/random.ts';

const BACKOFF = { initialMs: 100, maxMs: 1_000 };

test('the delay doubles up to its maximum', () => {
  const delays = [0, 1, 2, 3, 4, 5_000].map((retries) => backoffMs(retries, BACKOFF));
  expect(delays).toEqual([100, 200, 400, 800, 1_000, 1_000]);
});

test('jitter takes off up to half of the delay', () => {
  const delays = [0, 0.5, 1].map((value) => backoffMs(1, BACKOFF, { float: () => value } as Random));
  expect(delays).toEqual([100, 150, 200]);
});
