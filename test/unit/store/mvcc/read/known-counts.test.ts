import { expect, test, vi } from 'vitest';
import type { Store } from '../../../../../src/store/mvcc/store.ts';
import { MemoryBackend } from '../../../../support/memory-backend.ts';
import { entry, openStore, put, query, remove } from '../harness.ts';

const name = (at: number): string => `k${String(at).padStart(5, '0')}`;

function filled(count: number, backend = new MemoryBackend()): Store {
  const store = openStore(backend);
  entry(store, (txn) => {
    for (let at = 0; at < count; at++) txn.put(name(at), Buffer.from('v'), 0n);
  });
  return store;
}

test.each([
  ['at the newest revision', false],
  ['at one revision, among writes', true],
])('reading a range in pages %s counts its keys once', async (_name, hasWrites) => {
  const store = filled(4_000);
  const revision = hasWrites ? store.revision : 0;
  const chunk = vi.spyOn(store.tables, 'chunk');
  for (let at = 0; at < 4_000; at += 100) {
    const page = await store.range(
      query(at === 0 ? 'k' : `${name(at - 1)}\0`, 'l', { limit: 100, revision }),
    );
    expect(page).toMatchObject({ count: 4_000 - at, more: at < 3_900, kvs: { length: 100 } });
    expect(page.kvs[0]?.key).toBe(name(at));
    if (hasWrites) put(store, `k9-${at}`);
  }
  const rowsRead = chunk.mock.results.reduce((sum, { value }) => sum + value.rows.length, 0);
  expect(rowsRead).toBeLessThan(3 * 4_000);
});

test('a count is reused only for the same revision, end and state', async () => {
  const store = filled(50);
  const count = async (end: string, options = {}) =>
    (await store.range(query(name(10), end, { limit: 10, ...options }))).count;
  await store.range(query('k', 'l', { limit: 10, skipCount: true }));
  expect([await count('l'), await count('l', { countOnly: true })]).toEqual([40, 40]);
  expect(await count(name(30))).toBe(20);
  remove(store, name(49));
  expect([await count('l'), await count('l', { revision: 2 })]).toEqual([39, 40]);

  const backend = new MemoryBackend();
  const other = filled(70, backend);
  await other.flush();
  await store.restore(backend);
  expect(await count('l')).toBe(60);
});

test('a known count shortens no result', async () => {
  const store = filled(50);
  put(store, name(45));
  await store.range(query('k', 'l', { limit: 10 }));
  const read = async (options: object) => {
    const { kvs, count, more } = await store.range(query('k', 'l', options));
    return [kvs.length, kvs.at(-1)?.key, count, more];
  };
  expect(await read({})).toEqual([50, name(49), 50, false]);
  expect(await read({ limit: 1, order: 'descend' })).toEqual([1, name(49), 50, true]);
  expect(await read({ limit: 1, minModRevision: 3 })).toEqual([1, name(45), 50, false]);
});
