import { expect, test } from 'vitest';
import { threadsForFiles } from '../../../src/lib/thread-pool.ts';

test.each([
  [undefined, 28],
  ['64', 60],
  ['8 threads', 4],
  ['5', 1],
  ['4', 1],
  ['0', 1],
  ['', 1],
  ['many', 1],
  ['5000', 1_020],
])('with UV_THREADPOOL_SIZE=%s, files get %i threads', (size, threads) => {
  expect(threadsForFiles({ UV_THREADPOOL_SIZE: size })).toBe(threads);
});
