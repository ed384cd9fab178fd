import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { inSubtree } from '../../../../src/backends/subtree.ts';
import { RecentChanges } from '../../../../src/render/status/recent-changes.ts';

const changeOf = (keys: readonly string[]) => new RecentChanges().changeOf({ from: 1, to: 1 }, keys);

test('a change has a key in exactly the subtrees that contain one', async () => {
  const path = fc
    .array(fc.constantFrom('/a', '/a-b', '/a0', '/b'), { minLength: 1, maxLength: 3 })
    .map((parts) => parts.join(''));
  const subtrees = fc.oneof(
    fc.constant(''),
    path,
    path.map((one) => `${one}//`),
  );
  await fc.assert(
    fc.property(fc.array(path, { minLength: 1 }), subtrees, (keys, subtree) => {
      expect(changeOf(keys).hasKeyIn(subtree)).toBe(keys.some((key) => inSubtree(subtree, key)));
    }),
  );
});

test('a change needs no memory for the directories of its keys', () => {
  const keys = Array.from({ length: 250 }, (_, at) => `/${at}${'/a'.repeat(990)}`);
  const before = process.memoryUsage().heapUsed;
  const changes = Array.from({ length: 20 }, () => changeOf(keys));
  expect(changes.every(({ hasKeyIn }) => hasKeyIn('/7/a'))).toBe(true);
  expect(process.memoryUsage().heapUsed - before).toBeLessThan(50e6);
});
