import { setImmediate } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import type { Store } from '../../../../../src/store/mvcc/store.ts';
import type { WatchBatch, Watcher, WatchSpec } from '../../../../../src/store/mvcc/types.ts';
import { MemoryBackend } from '../../../../support/memory-backend.ts';
import { entry, openStore, put, Recorder } from '../harness.ts';

const KEYS = 60;
const SLICE = 5;
const spec = (options: Partial<WatchSpec> = {}): WatchSpec => ({
  key: 'k',
  end: 'l',
  startRevision: 0,
  noPut: false,
  noDelete: false,
  ...options,
});

/** Commits one revision of sixty events, which takes a dozen slices to deliver. */
function commitLarge(store: Store, value = 'v'): void {
  entry(store, (txn) => {
    for (let at = 0; at < KEYS; at++) txn.put(`k${at + 10}`, Buffer.from(value), 0n);
  });
}

const open = (): Store => openStore(undefined, undefined, SLICE);

async function yieldTimes(count: number): Promise<void> {
  for (let at = 0; at < count; at++) await setImmediate();
}

describe('a revision of very many events', () => {
  test('is processed in slices and delivered once, completely, with its commit time', async () => {
    const store = open();
    const sink = new Recorder();
    const watcher = store.watch(spec(), sink);
    commitLarge(store);
    await yieldTimes(3);
    expect(sink.batches).toEqual([]);
    expect([watcher.synced, watcher.position]).toEqual([false, 2]);
    await sink.has(1);
    expect(sink.batches[0]?.events).toHaveLength(KEYS);
    expect(sink.batches[0]?.committedAtMs).toBeTypeOf('number');
    expect([watcher.synced, watcher.position]).toEqual([true, 3]);
  });

  test('is delivered before later revisions, and nothing is delivered twice', async () => {
    const store = open();
    const [wide, narrow] = [new Recorder(), new Recorder()];
    store.watch(spec(), wide);
    store.watch(spec({ key: 'k11', end: '' }), narrow);
    commitLarge(store);
    put(store, 'k11', 'second');
    await yieldTimes(2);
    put(store, 'k12', 'third');
    commitLarge(store, 'fourth');
    put(store, 'other');
    await wide.has(4);
    await narrow.has(3);
    await yieldTimes(3);
    put(store, 'k11', 'last');
    // The watchers are synced again, so the last put was delivered synchronously.
    expect(wide.revisions).toEqual([2, 3, 4, 5, 7]);
    expect(wide.batches.map(({ events }) => events.length)).toEqual([KEYS, 1, 1, KEYS, 1]);
    expect(narrow.revisions).toEqual([2, 3, 5, 7]);
    expect(narrow.events).toEqual([
      'put k11=v 2/2/1',
      'put k11=second 2/3/2',
      'put k11=fourth 2/5/3',
      'put k11=last 2/7/4',
    ]);
    await yieldTimes(30);
    expect(wide.batches).toHaveLength(5);
  });

  test('reaches watchers that are created meanwhile, according to their start revision', async () => {
    const store = open();
    store.watch(spec(), new Recorder());
    commitLarge(store);
    await yieldTimes(4);
    const sinks = [0, 1, 2, 3, 4].map((startRevision) => {
      const sink = new Recorder();
      return { sink, watcher: store.watch(spec({ startRevision }), sink) };
    });
    await yieldTimes(2);
    put(store, 'k11', 'after');
    put(store, 'k11', 'again');
    await yieldTimes(120);
    expect(sinks.map(({ sink }) => sink.revisions)).toEqual([[3, 4], [2, 3, 4], [2, 3, 4], [3, 4], [4]]);
    expect(sinks.every(({ watcher }) => watcher.synced)).toBe(true);
    put(store, 'k11', 'live');
    expect(sinks.every(({ sink }) => sink.revisions.at(-1) === 5)).toBe(true);
  });

  test('is not delivered to watchers that are cancelled meanwhile', async () => {
    const store = open();
    const [cancelled, replaying, stays] = [new Recorder(), new Recorder(), new Recorder()];
    const first = store.watch(spec(), cancelled);
    store.watch(spec(), stays);
    commitLarge(store);
    const second = store.watch(spec({ startRevision: 1 }), replaying);
    await yieldTimes(5);
    first.cancel();
    second.cancel();
    await stays.has(1);
    await yieldTimes(40);
    expect([cancelled.batches, replaying.batches]).toEqual([[], []]);
  });

  test('pauses a watcher that signals backpressure, which later resumes at its position', async () => {
    const store = open();
    const sink = new Recorder(1);
    const watcher = store.watch(spec(), sink);
    commitLarge(store);
    put(store, 'k11', 'more');
    await sink.has(1);
    await yieldTimes(20);
    expect(sink.revisions).toEqual([2]);
    sink.credit = 100;
    watcher.resume();
    await sink.has(2);
    expect(sink.revisions).toEqual([2, 3]);
  });

  test('is delivered to synced watchers even if it is compacted meanwhile', async () => {
    const store = open();
    const [sink, old] = [new Recorder(), new Recorder()];
    store.watch(spec(), sink);
    commitLarge(store);
    commitLarge(store, 'second');
    put(store, 'k11', 'third');
    store.watch(spec({ startRevision: 1 }), old);
    await yieldTimes(2);
    let compacted: Promise<void> = Promise.resolve();
    entry(store, (txn) => {
      compacted = txn.compact(4);
    });
    await sink.has(3);
    expect(sink.batches.map(({ events }) => events.length)).toEqual([KEYS, KEYS, 1]);
    await old.ended();
    expect(old.compactedAt).toBe(4);
    // The compaction continues after the delivery.
    await compacted;
    expect(store.tables.range('past', { start: '', end: undefined, limit: 1_000 })).toEqual([]);
  });

  test("is delivered from the new state's history if a snapshot replaces the state meanwhile", async () => {
    const leader = openStore();
    commitLarge(leader);
    put(leader, 'k11', 'second');
    const copy = await leader.copy();
    const store = open();
    const [sink, replaying] = [new Recorder(), new Recorder()];
    const watchers: Watcher[] = [store.watch(spec(), sink)];
    const later = new Recorder();
    store.watch(spec({ startRevision: 4 }), later);
    commitLarge(store);
    watchers.push(store.watch(spec({ startRevision: 1 }), replaying));
    await yieldTimes(4);
    await store.restore(await MemoryBackend.import(copy.chunks()));
    await Promise.all([sink.has(2), replaying.has(2)]);
    for (const recorder of [sink, replaying]) {
      expect(recorder.batches.map(({ revision, events }: WatchBatch) => [revision, events.length])).toEqual([
        [2, KEYS],
        [3, 1],
      ]);
    }
    await yieldTimes(20);
    expect(watchers.every(({ synced }) => synced)).toBe(true);
    put(store, 'k11', 'live');
    expect(sink.revisions).toEqual([2, 3, 4]);
    expect(later.batches.map(({ revision, events }) => [revision, events.length])).toEqual([[4, 1]]);
  });

  test('is not delivered after the store has halted', async () => {
    const store = open();
    const [sink, replaying] = [new Recorder(), new Recorder()];
    store.watch(spec(), sink);
    commitLarge(store);
    store.watch(spec({ startRevision: 1 }), replaying);
    await yieldTimes(4);
    await store.stopWithoutFlush();
    await yieldTimes(40);
    expect([sink.batches, replaying.batches]).toEqual([[], []]);
  });
});
