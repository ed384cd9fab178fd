import { describe, expect, test, vi } from 'vitest';
import { ConfetdError } from '../../../../src/lib/errors.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { runToCompletion } from '../../../../src/lib/sliced.ts';
import { V2Record } from '../../../../src/proto/generated/store.ts';
import type { Backend } from '../../../../src/store/mvcc/backend/backend.ts';
import { MAX_ENCODED_KEY_BYTES } from '../../../../src/store/mvcc/keys.ts';
import { Store } from '../../../../src/store/mvcc/store.ts';
import { currentPair } from '../../../support/current-pair.ts';
import { MemoryBackend } from '../../../support/memory-backend.ts';
import { entry, openStore, put, query, Recorder, remove, show } from './harness.ts';

const name = (at: number): string => `k${String(at).padStart(5, '0')}`;

function filled(count: number) {
  const store = openStore();
  entry(store, (txn) => {
    for (let at = 0; at < count; at++) txn.put(name(at), Buffer.from(String(at)), 0n);
  });
  return store;
}

describe('store', () => {
  test('starts at revision 1, and advances only for entries that change keys', () => {
    const store = openStore();
    expect(store.revision).toBe(1);
    remove(store, 'a');
    entry(store, () => undefined);
    store.skip(store.applied.index + 1, 3);
    expect(store.revision).toBe(1);
    expect(store.applied).toMatchObject({ index: 3, term: 3 });
    put(store, 'a');
    expect(store.revision).toBe(2);
  });

  test("restarts a key's version after a delete", () => {
    const store = openStore();
    put(store, 'a', '1');
    put(store, 'a', '2');
    remove(store, 'a');
    put(store, 'a', '3');
    expect([currentPair(store, 'a')].map((kv) => kv && show(kv))).toEqual(['a=3 5/5/1']);
  });

  test('returns a short range synchronously, and a long one in slices', async () => {
    expect(filled(900).range(query('', '\0'))).not.toBeInstanceOf(Promise);
    const large = filled(5_000);
    const result = large.range(query('', '\0'));
    expect(result).toBeInstanceOf(Promise);
    expect((await result).kvs).toHaveLength(5_000);
  });

  test('reads a few large values in slices too', async () => {
    const store = openStore();
    for (let at = 0; at < 20; at++) put(store, name(at), 'v'.repeat(50_000));
    const result = store.range(query('', '\0'));
    expect(result).toBeInstanceOf(Promise);
    expect((await result).kvs).toHaveLength(20);
  });

  test('reads all slices at one revision, whatever is written or compacted meanwhile', async () => {
    const store = filled(5_000);
    put(store, 'x');
    await entry(store, (txn) => txn.compact(3));
    const before = store.range(query('k', 'l'));
    const counted = store.range(query('k', 'l', { limit: 1 }));
    // In descending order, so that compaction starts with the keys that the reads reach last.
    entry(store, (txn) => {
      for (let at = 4_999; at >= 0; at--) {
        if (at % 3 === 0) runToCompletion(txn.deleteRange(name(at), ''));
        else txn.put(name(at), Buffer.from('changed'), 0n);
      }
    });
    const compacted = entry(store, (txn) => txn.compact(store.revision));
    for (let at = 0; at < 20; at++) put(store, `new${at}`);
    const { kvs, count, revision } = await before;
    expect(kvs.map((kv) => kv.value.toString())).toEqual(
      Array.from({ length: 5_000 }, (_, at) => String(at)),
    );
    expect([count, revision]).toEqual([5_000, 3]);
    expect(await counted).toMatchObject({ count: 5_000, more: true, revision: 3 });
    await compacted;
    expect(() => store.range(query('', '\0', { revision: 3 }))).toThrow('has been compacted');
  });

  test('fails a read when the state is closed', async () => {
    const store = filled(5_000);
    const reading = store.range(query('', '\0'));
    await store.close();
    await expect(reading).rejects.toMatchObject({ code: 'unavailable' });
  });

  test('closes the backend although the last write fails, since its thread would keep the process alive', async () => {
    const backend = new MemoryBackend();
    const onFailure = vi.fn();
    const store = Store.open({ backend, clock: new NodeClock(), onFailure });
    put(store, 'a');
    vi.spyOn(backend, 'write').mockRejectedValue(new Error('EIO'));
    const close = vi.spyOn(backend, 'close');
    await store.close();
    expect(onFailure).toHaveBeenCalledExactlyOnceWith(expect.objectContaining({ code: 'disk' }));
    expect(close).toHaveBeenCalledOnce();
  });

  test("rejects a compaction at or below the compacted revision, or in the future, with etcd's errors", async () => {
    const store = openStore();
    put(store, 'a');
    put(store, 'a');
    const tryCompact = (revision: number): unknown =>
      entry(store, (txn) => {
        try {
          void txn.compact(revision);
          return 'accepted';
        } catch (error) {
          return error instanceof ConfetdError && [error.code, error.message];
        }
      });
    expect(tryCompact(4)).toEqual([
      'out_of_range',
      'etcdserver: mvcc: required revision is a future revision',
    ]);
    await entry(store, (txn) => txn.compact(2));
    expect(tryCompact(2)).toEqual(['out_of_range', 'etcdserver: mvcc: required revision has been compacted']);
    expect(tryCompact(3)).toBe('accepted');
  });

  test('compaction deletes every unreadable row', async () => {
    const backend = new MemoryBackend();
    const store = openStore(backend);
    for (let at = 0; at < 500; at++) {
      put(store, `a${at % 10}`, String(at));
      if (at % 7 === 0) remove(store, 'a', 'b');
    }
    remove(store, 'a', 'b');
    put(store, 'b');
    await entry(store, (txn) => txn.compact(store.revision));
    await store.flush();
    const rows = (table: 'latest' | 'past' | 'events') =>
      backend.range(table, { start: '', end: undefined, limit: 9_999 });
    expect(rows('past')).toEqual([]);
    expect(rows('latest').map(({ key }) => key)).toEqual(['b']);
    expect(rows('events')).toHaveLength(1);
  });

  test('rejects a key that is too long, with zero bytes counted twice, before it has any effect', () => {
    const store = openStore();
    const fits = ['k'.repeat(MAX_ENCODED_KEY_BYTES), '\0'.repeat(MAX_ENCODED_KEY_BYTES / 2)];
    for (const key of fits) put(store, key, 'v');
    for (const key of fits) put(store, key, 'w');
    for (const key of fits.map((longest) => `${longest}k`)) {
      entry(store, (txn) => expect(() => txn.put(key, Buffer.from('v'), 0n)).toThrow('key is too long'));
    }
    expect(store.revision).toBe(5);
    for (const key of fits) {
      expect(store.range(query(key, '', { revision: 3 }))).toMatchObject({
        kvs: [{ value: Buffer.from('v') }],
      });
    }
  });

  test('reads ranges whose bounds are longer than any key', () => {
    const store = openStore();
    for (const key of ['a', 'k'.repeat(MAX_ENCODED_KEY_BYTES), 'z']) put(store, key);
    const count = (key: string, end: string, revision = 0) => store.range(query(key, end, { revision }));
    for (const revision of [0, 3]) {
      const after = revision === 0 ? 1 : 0;
      expect(count('k'.repeat(5_000), '\0', revision)).toMatchObject({ count: after });
      expect(count('a', 'k'.repeat(5_000), revision)).toMatchObject({ count: 2 });
      expect(count('\0'.repeat(5_000), 'k'.repeat(1_900), revision)).toMatchObject({ count: 1 });
    }
  });

  test('opens a store without reading its keys', async () => {
    const backend = new MemoryBackend();
    const store = openStore(backend);
    for (let at = 0; at < 2_000; at++) put(store, name(at));
    await store.flush();
    await store.stopWithoutFlush();
    let reads = 0;
    const counting: Backend = {
      get: (table, key) => {
        reads++;
        return backend.get(table, key);
      },
      range: (table, range) => {
        reads++;
        return backend.range(table, range);
      },
      write: (writes) => backend.write(writes),
      regionOf: (table, key) => backend.regionOf(table, key),
      size: () => backend.size(),
      copy: () => backend.copy(),
      close: () => backend.close(),
    };
    const again = openStore(counting);
    expect(again.revision).toBe(2_001);
    expect(reads).toBeLessThan(5);
  });

  test('writes the rows of other modules in the batch of their entry', async () => {
    const backend = new MemoryBackend();
    const store = openStore(backend);
    entry(store, (txn) => {
      txn.table('members').put('m', Buffer.from('1'));
      expect(txn.table('members').get('m')?.toString()).toBe('1');
    });
    expect(store.revision).toBe(1);
    expect(backend.get('members', 'm')).toBeUndefined();
    await store.flush();
    expect(backend.get('members', 'm')?.toString()).toBe('1');
    expect(store.table('members').get('m')?.toString()).toBe('1');
    expect(store.flushedIndex).toBe(1);
  });
});

test('only watchers from the empty key on see a revision that changes no key, live and from history', async () => {
  const store = openStore();
  const watch = (key: string, startRevision: number): Recorder => {
    const recorder = new Recorder();
    store.watch({ key, end: '\0', startRevision, noPut: false, noDelete: false }, recorder);
    return recorder;
  };
  const live = { keys: watch('\0', 0), all: watch('', 0) };
  put(store, 'a');
  entry(store, (txn) => txn.setV2Record(V2Record.fromPartial({ action: 'set', path: Buffer.from('/d') })));
  expect(store.revision).toBe(3);
  put(store, 'b');
  const late = { keys: watch('\0', 1), all: watch('', 1) };
  await late.keys.has(2);
  await late.all.has(3);
  for (const { keys, all } of [live, late]) {
    expect(keys.events).toEqual(['put a=a 2/2/1', 'put b=b 4/4/1']);
    expect(all.events).toEqual(['put a=a 2/2/1', 'delete  3', 'put b=b 4/4/1']);
  }
});
