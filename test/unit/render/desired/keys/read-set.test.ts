import { expect, test } from 'vitest';
import { Mirror } from '../../../../../src/backends/index.ts';
import { isInReadSet, readSetOf } from '../../../../../src/render/desired/keys/read-set.ts';
import { MirrorView } from '../../../../../src/render/desired/keys/view.ts';

test.each([
  ['/app[1]', 3],
  ['/app', 5_000],
])('a read set below %s stays small with %i lookups, and has all of them', (prefix, count) => {
  const view = new MirrorView(new Mirror(), { prefix, subtrees: [prefix] });
  for (let index = 0; index < count; index++) view.get(`/web/${index}/address`);
  view.get('/limit');
  view.ls('/db');
  view.glob('/zones/*/a');
  const set = readSetOf(prefix, view.dependencies);
  const read = ['/web/2/address', '/limit', '/db', '/db/x/y', '/zones/1/a'];
  expect([...read, '/dbx', '/other'].filter((key) => isInReadSet(set, prefix + key))).toEqual(read);
  expect(JSON.stringify(set).length).toBeLessThan(500);
});
