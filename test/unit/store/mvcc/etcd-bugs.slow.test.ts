import { setImmediate } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import { runToCompletion } from '../../../../src/lib/sliced.ts';
import type { Store } from '../../../../src/store/mvcc/store.ts';
import type { RangeResult } from '../../../../src/store/mvcc/types.ts';
import { MemoryBackend } from '../../../support/memory-backend.ts';
import { entry, openStore, put, query, Recorder, remove, show } from './harness.ts';

// One test for each bug that etcd's store once had; the number is that of etcd's issue.

function compact(store: Store, revision: number): Promise<void> {
  return entry(store, (txn) => txn.compact(revision));
}

function watch(store: Store, startRevision: number, sink: Recorder, key = '', end = '\0') {
  return store.watch({ key, end, startRevision, noPut: false, noDelete: false }, sink);
}

async function pairs(store: Store, revision: number): Promise<string[]> {
  const result: RangeResult = await store.range(query('', '\0', { revision }));
  return result.kvs.map(show);
}

describe('bugs that etcd had', () => {
  test('#17780: the revision does not decrease when a crash interrupts a compaction', async () => {
    const backend = new MemoryBackend();
    const store = openStore(backend);
    put(store, 'a');
    put(store, 'a');
    // The newest revision is a delete, all of whose traces compaction may remove.
    remove(store, 'a');
    void compact(store, 4);
    await store.flush();
    await store.stopWithoutFlush();

    const again = openStore(backend);
    expect(again.revision).toBe(4);
    expect(again.compactedRevision).toBe(4);
    await setImmediate();
    await again.flush();
    await again.stopWithoutFlush();
    const third = openStore(backend);
    expect(third.revision).toBe(4);
    put(third, 'b');
    expect(third.revision).toBe(5);
  });

  test('#18089: a watch from the compacted revision receives the delete at that revision', async () => {
    const store = openStore();
    put(store, 'a');
    remove(store, 'a');
    put(store, 'b');
    await compact(store, 3);
    const sink = new Recorder();
    watch(store, 3, sink);
    await sink.has(2);
    expect(sink.events).toEqual(['delete a 3', 'put b=b 4/4/1']);
  });

  test('#19179: a key deleted at the compacted revision stays deleted, and its hash is that of a member whose compactor is behind', async () => {
    const stores = [openStore(), openStore()] as const;
    const done = stores.map((store) => {
      put(store, 'a', '1');
      put(store, 'a', '2');
      remove(store, 'a');
      put(store, 'b');
      return compact(store, 4);
    });
    const [compacted, behind] = stores;
    await done[0];
    expect(compacted.tables.range('past', { start: '', end: undefined, limit: 9 })).toEqual([]);
    await done[1];
    expect(await behind.hash(0)).toEqual(await compacted.hash(0));
    expect(await pairs(compacted, 4)).toEqual([]);
    expect(await pairs(compacted, 5)).toEqual(['b=b 5/5/1']);
  });

  test('#18667: a range at a compacted revision inside a transaction is rejected, and does not halt the store', async () => {
    const store = openStore();
    put(store, 'a', '1');
    put(store, 'a', '2');
    put(store, 'a', '3');
    await compact(store, 3);
    const txn = store.begin();
    expect(() => runToCompletion(txn.range(query('a', '', { revision: 2 })))).toThrow(
      'etcdserver: mvcc: required revision has been compacted',
    );
    expect(() => runToCompletion(txn.range(query('a', '', { revision: 5 })))).toThrow(
      'etcdserver: mvcc: required revision is a future revision',
    );
    txn.put('a', Buffer.from('4'), 0n);
    expect(runToCompletion(txn.range(query('a', '', { revision: 4 }))).kvs.map(show)).toEqual(['a=3 2/4/3']);
    txn.end(store.applied.index + 1, 1);
    expect(await pairs(store, 0)).toEqual(['a=4 2/5/4']);
  });

  test('#15271: a watch does not go back in time when the state is replaced by a snapshot', async () => {
    const leader = openStore();
    const follower = openStore();
    for (const store of [leader, follower]) {
      put(store, 'a', '1');
      put(store, 'a', '2');
    }
    const sink = new Recorder();
    const future = new Recorder();
    const watcher = watch(follower, 2, sink);
    watch(follower, 5, future);
    await sink.has(2);
    // Delivered live, so the watcher's position advances implicitly.
    for (const store of [leader, follower]) put(store, 'a', '3');
    put(leader, 'a', '4');
    const copy = await leader.copy();
    await follower.restore(await MemoryBackend.import(copy.chunks()));
    await sink.has(4);
    await future.has(1);
    put(follower, 'a', '5');
    expect(sink.revisions).toEqual([2, 3, 4, 5, 6]);
    expect(future.revisions).toEqual([5, 6]);
    expect(watcher.position).toBe(7);
  });

  test('#17529: a starving watcher loses nothing', async () => {
    const store = openStore();
    const slow = new Recorder(1);
    const fast = new Recorder();
    const watcher = watch(store, 0, slow, 'a', 'b');
    watch(store, 0, fast, 'a', 'b');
    for (let at = 0; at < 2_000; at++) put(store, `a${at % 7}`, String(at));
    expect(slow.batches).toHaveLength(1);
    expect(watcher.synced).toBe(false);
    // The watcher catches up in small steps while more is written.
    for (let at = 0; !watcher.synced; at++) {
      if (at < 500) put(store, 'a', String(at));
      slow.credit = 10;
      watcher.resume();
      await setImmediate();
    }
    expect(slow.events).toEqual(fast.events);
    expect(slow.batches.length).toBeGreaterThan(2_000);
  });

  test('#20221: a watch on a future revision receives nothing before it', async () => {
    const store = openStore();
    put(store, 'a', '1');
    const sink = new Recorder();
    const watcher = watch(store, 5, sink, 'a', '');
    expect(watcher.synced).toBe(true);
    expect(watcher.position).toBe(5);
    put(store, 'a', '2');
    put(store, 'a', '3');
    await setImmediate();
    expect(sink.revisions).toEqual([]);
    put(store, 'a', '4');
    put(store, 'a', '5');
    expect(sink.revisions).toEqual([5, 6]);
    expect(watcher.position).toBe(7);
  });

  test('#13766: the applied index and the effects of its entries become durable together', async () => {
    const batches: { index: number; puts: number }[] = [];
    const backend = new MemoryBackend({ writing: () => setImmediate() });
    const write = backend.write.bind(backend);
    backend.write = async (writes) => {
      await write(writes);
      const applied = JSON.parse(backend.get('meta', 'applied')?.toString() ?? '{}') as { index: number };
      const { length } = backend.range('events', { start: '', end: undefined, limit: 10_000 });
      batches.push({ index: applied.index, puts: length });
    };
    const store = openStore(backend);
    for (let at = 0; at < 5_000; at++) {
      entry(store, (txn) => {
        txn.put(`a${at}`, Buffer.from('1'), 0n);
        txn.put(`b${at}`, Buffer.from('1'), 0n);
      });
      if (at % 100 === 0) await setImmediate();
    }
    await store.flush();
    expect(batches.length).toBeGreaterThan(2);
    for (const { index, puts } of batches) expect(puts).toBe(2 * index);
    expect(store.flushedIndex).toBe(5_000);
  });

  test("#15220: a watcher is synced only when every event up to the store's revision has been delivered", async () => {
    const store = openStore();
    for (let at = 0; at < 3_000; at++) put(store, 'a', String(at));
    const sink = new Recorder();
    const watcher = watch(store, 2, sink, 'a', '');
    let iterations = 0;
    while (!watcher.synced) {
      expect(watcher.position).toBeLessThanOrEqual(store.revision);
      expect(sink.revisions.at(-1) ?? 1).toBe(watcher.position - 1);
      if (iterations++ % 2 === 0) put(store, 'a', 'more');
      await setImmediate();
    }
    expect(iterations).toBeGreaterThan(1);
    expect(sink.revisions.at(-1)).toBe(store.revision);
    expect(sink.revisions).toEqual(Array.from({ length: store.revision - 1 }, (_, at) => at + 2));
  });
});
