import { expect, test } from 'vitest';
import type { Watcher } from '../../../../src/store/mvcc/types.ts';
import { EventTranslator } from '../../../../src/store/v2/events.ts';
import type { V2Event, V2WatchSink } from '../../../../src/store/v2/types.ts';
import { NodeWatcher } from '../../../../src/store/v2/watch.ts';
import { entry, put as putKey, remove } from '../mvcc/harness.ts';
import { showEvent, V2Store } from './harness.ts';

class Sink implements V2WatchSink {
  readonly seen: string[] = [];
  compactedAt = 0;
  credit = Number.POSITIVE_INFINITY;
  #waiting: (() => void)[] = [];

  deliver(event: V2Event): boolean {
    this.seen.push(showEvent(event));
    this.credit--;
    this.#wake();
    return this.credit > 0;
  }

  compacted(revision: number): void {
    this.compactedAt = revision;
    this.#wake();
  }

  async until(test: () => boolean): Promise<void> {
    while (!test()) await new Promise<void>((done) => this.#waiting.push(done));
  }

  #wake(): void {
    for (const wake of this.#waiting.splice(0)) wake();
  }
}

interface Watch extends Sink {
  watcher: Watcher;
}

function watch({ store }: V2Store, path: string, recursive = false, startIndex = 0): Watch {
  const sink = new Sink();
  const watcher = new NodeWatcher(store, new EventTranslator(), { path, recursive, startIndex }, sink);
  return Object.assign(sink, { watcher });
}

/** Returns the first events that a watcher receives from history. */
async function replay(v2: V2Store, path: string, recursive: boolean, events: number): Promise<string[]> {
  const sink = watch(v2, path, recursive, 1);
  await sink.until(() => sink.seen.length >= events);
  sink.watcher.cancel();
  return sink.seen;
}

test('each change is one event, live and from history', async () => {
  const v2 = new V2Store();
  const live = watch(v2, '/', true);
  await v2.put('/a/f', { value: '1', ttl: 9 });
  await v2.put('/a/f', { value: '2' });
  await v2.put('/a/f', { value: '3', prevExist: true });
  await v2.put('/a/f', { value: '4', prevValue: '3' });
  await v2.delete('/a/f', { prevValue: '4' });
  await v2.post('/a', { value: 'job' });
  await v2.put('/d', { dir: true, ttl: 5 });
  await v2.put('/d', { dir: true, prevExist: true });
  await v2.delete('/d', { dir: true });
  await v2.put('/f', { value: '1' });
  await v2.put('/f', { dir: true });
  await v2.put('/f/_hidden', { value: '1' });
  await v2.put('/a/x', { prevExist: false, ttl: 7 });
  await v2.put('/a/x', { prevExist: true, refresh: true, ttl: 8 });
  await v2.delete('/a', { recursive: true });
  const expected = [
    'set /a/f=1 2/2 +9s @2',
    'set /a/f=2 3/3 was /a/f=1 2/2 +9s @3',
    'update /a/f=3 3/4 was /a/f=2 3/3 @4',
    'compareAndSwap /a/f=4 3/5 was /a/f=3 3/4 @5',
    'compareAndDelete /a/f 3/6 was /a/f=4 3/5 @6',
    'create /a/00000000000000000007=job 7/7 @7',
    'set /d/ 8/8 +5s @8',
    'update /d/ 8/9 was /d/ 8/8 +5s @9',
    'delete /d/ 8/10 was /d/ 8/8 @10',
    'set /f=1 11/11 @11',
    'set /f/ 12/12 was /f=1 11/11 @12',
    'create /a/x= 14/14 +7s @14',
    'delete /a/ 2/16 was /a/ 2/2 @16',
  ];
  expect(live.seen).toEqual(expected);
  expect(await replay(v2, '/', true, expected.length)).toEqual(expected);
});

test('changes through v3 are events of their keys', async () => {
  const v2 = new V2Store();
  const live = watch(v2, '/', true);
  await v2.apply(function* ({ txn, lessor }) {
    lessor.grant(txn, 7n, 60);
    yield;
    for (const key of ['/a', '/b', 'c']) txn.put(key, Buffer.from('1'), 7n);
  });
  putKey(v2.store, '/a', '2', 7n);
  remove(v2.store, '/b');
  await v2.apply(({ txn, lessor }) => lessor.revoke(txn, 7n));
  const expected = [
    'set /a=1 2/2 @2',
    'set /b=1 2/2 @2',
    'set /a=2 2/3 was /a=1 2/2 @3',
    'delete /b 2/4 was /b=1 2/2 @4',
    'expire /a 2/5 was /a=2 2/3 @5',
  ];
  expect(live.seen).toEqual(expected);
  expect(await replay(v2, '/', true, expected.length)).toEqual(expected);
});

test('a watcher sees its path, and below it only if it is recursive', async () => {
  const v2 = new V2Store();
  const single = watch(v2, '/foo');
  const all = watch(v2, '/foo', true);
  for (const path of ['/foobar', '/foo/a', '/fo']) await v2.put(path);
  expect(single.seen).toEqual([]);
  expect(all.seen).toEqual(['set /foo/a= 3/3 @3']);
});

test('deleting a directory notifies the watchers of everything below it', async () => {
  const v2 = new V2Store();
  await v2.put('/d/a/f');
  const watches = [
    watch(v2, '/d/a/f'),
    watch(v2, '/d/a', true),
    watch(v2, '/d/a/none'),
    watch(v2, '/d', true),
  ];
  const other = watch(v2, '/da', true);
  await v2.delete('/d', { recursive: true });
  const event = 'delete /d/ 2/3 was /d/ 2/2 @3';
  expect(watches.map(({ seen }) => seen)).toEqual(watches.map(() => [event]));
  expect(other.seen).toEqual([]);
  expect(await replay(v2, '/d/a/none', false, 1)).toEqual([event]);
});

test('hidden nodes are reported to watchers of their own paths only', async () => {
  const v2 = new V2Store();
  const watches = ['/', '/a', '/a/_h', '/a/_h/x'].map((path) => watch(v2, path, true));
  await v2.put('/a/_h/x');
  expect(watches.map(({ seen }) => seen.length)).toEqual([0, 0, 1, 1]);
});

test('a paused watcher gets the rest of a revision, and then what follows', async () => {
  const v2 = new V2Store();
  const sink = watch(v2, '/', true);
  sink.credit = 2;
  entry(v2.store, (txn) => {
    for (const key of ['/a', '/b', '/c', '/d', 'no path']) txn.put(key, Buffer.from('1'), 0n);
  });
  await v2.put('/e');
  expect(sink.seen).toHaveLength(2);
  expect(sink.watcher.position).toBe(2);
  sink.credit = 1;
  sink.watcher.resume();
  expect(sink.seen).toHaveLength(3);
  sink.credit = 9;
  sink.watcher.resume();
  await sink.until(() => sink.seen.length === 5);
  expect(sink.seen.at(-1)).toBe('set /e= 3/3 @3');
  expect(sink.watcher.synced).toBe(true);
});

test('a watch that starts before the compacted revision ends', async () => {
  const v2 = new V2Store();
  for (let at = 0; at < 5; at++) await v2.put('/a', { value: String(at) });
  entry(v2.store, (txn) => void txn.compact(4));
  const late = watch(v2, '/a', false, 3);
  await late.until(() => late.compactedAt === 4);
  const first = watch(v2, '/a', false, 4);
  await first.until(() => first.seen.length === 3);
  expect(first.seen[0]).toBe('set /a=2 4/4 @4');
});

test('a deletion of many keys is one event, whatever the slices', async () => {
  for (const sliceRows of [1, 2, 3, 100]) {
    const v2 = new V2Store({ sliceRows });
    entry(v2.store, (txn) => {
      for (let at = 0; at < 20; at++) txn.put(`/d/${at}`, Buffer.from('1'), 0n);
    });
    const live = watch(v2, '/d', true);
    await v2.delete('/d', { recursive: true });
    await v2.put('/d/x');
    const events = ['delete /d/ 2/3 was /d/ 2/2 @3', 'set /d/x= 4/4 @4'];
    await live.until(() => live.seen.length === 2);
    expect(live.seen).toEqual(events);
    const late = watch(v2, '/d', true, 3);
    await late.until(() => late.seen.length === 2);
    expect(late.seen).toEqual(events);
  }
});
