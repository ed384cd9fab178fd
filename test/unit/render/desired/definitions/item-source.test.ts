import { expect, test } from 'vitest';
import { Mirror } from '../../../../../src/backends/mirror.ts';
import { otherSource } from '../../../../../src/render/desired/definitions/item-source.ts';

test.each([
  ['a restored cluster', 'c1', 'c1-2', undefined],
  ['another cluster', 'c1', 'c2', 'remote'],
  ['the same addresses in another order', 'redis:a:1, b:1', 'redis:b:1, a:1', undefined],
  ['another backend at the same address', 'consul:a:1', 'vault:a:1', 'remote'],
  ['the same files in another order', 'file:/a,/b', 'file:/b,/a', 'local'],
  ['another directory', 'directory:/a', 'directory:/b', 'local'],
  ['variables', 'env', 'env', 'local'],
  ['standard input', 'file:/a,/dev/stdin', 'file:/a,/dev/stdin', 'local'],
  ['a descriptor of another process', 'file:/proc/7/fd/3', 'file:/proc/7/fd/3', 'local'],
  ['a record that names no source', undefined, 'c1', 'local'],
])('%s', (_, itemSource, origin, expected) => {
  expect(otherSource({ itemSource }, [new Mirror({ origin, revision: 1, pairs: [] })])).toBe(expected);
});

test.each([
  ['namespace a', undefined],
  ['namespace b', 'remote'],
  [undefined, 'remote'],
])('a store is the same only in the same namespace (recorded: %s)', (itemFilter, expected) => {
  const layer = new Mirror({ origin: 'vault:a', filter: 'namespace a', revision: 1, pairs: [] });
  expect(otherSource({ itemSource: 'vault:a', itemFilter }, [layer])).toBe(expected);
});
