import { describe, expect, test } from 'vitest';
import type { FeedMessage, FeedRequest } from '../../../../src/backends/embedded/feed.ts';
import { FeedServer } from '../../../../src/backends/embedded/feed-server.ts';
import { PARTITIONED_AFTER_MS } from '../../../../src/backends/embedded/leader-monitor.ts';
import { EmbeddedSource } from '../../../../src/backends/embedded/source.ts';
import { Mirror } from '../../../../src/backends/mirror.ts';
import type { ChangeBatch, Snapshot } from '../../../../src/backends/source.ts';
import type { Clock } from '../../../../src/lib/io/clock.ts';
import { VirtualClock } from '../../../sim/clock.ts';
import { UNTIL_CAUGHT_UP } from '../../../support/messages.ts';
import { FeedStore } from './feed-store.ts';

/**
 * The wait for a leader ends when a test advances the time; all other timers fire in the next iteration of the event
 * loop.
 */
const time = new VirtualClock();
const clock: Clock = {
  monotonicMs: () => time.monotonicMs(),
  wallMs: () => 1_000_000 + time.monotonicMs(),
  schedule: (delayMs, task) => {
    if (delayMs === PARTITIONED_AFTER_MS) return time.schedule(delayMs, task);
    const timer = setImmediate(task);
    return { cancel: () => clearImmediate(timer) };
  },
  yield: () =>
    new Promise((resolve) => {
      setImmediate(resolve);
    }),
};

async function runEventLoop(count = 20): Promise<void> {
  for (let iteration = 0; iteration < count; iteration++) await clock.yield();
}

async function advance(ms: number): Promise<void> {
  await time.advance(ms);
  await runEventLoop();
}

/** A server and a source with a channel between them that can be paused. */
class Channel {
  readonly store = new FeedStore();
  readonly messages: FeedMessage[] = [];
  readonly #toSource: FeedMessage[] = [];
  paused = false;
  readonly server: FeedServer;
  readonly source: EmbeddedSource;
  readonly mirror = new Mirror();
  readonly snapshots: Snapshot[] = [];
  readonly batches: ChangeBatch[] = [];
  /** The reported changes of the connection. */
  readonly connectionEvents: string[] = [];

  constructor() {
    const post = (message: FeedMessage): void => {
      this.messages.push(structuredClone(message));
      this.#toSource.push(message);
      if (!this.paused) setImmediate(() => this.flush());
    };
    this.server = new FeedServer(this.store, { post, clock });
    this.source = new EmbeddedSource({
      post: (request: FeedRequest) => setImmediate(() => this.server.receive(request)),
    });
  }

  /** Delivers the messages in flight. */
  flush(): void {
    for (const message of this.#toSource.splice(0)) this.source.receive(message);
  }

  subscribe(...subtrees: string[]) {
    return this.source.subscribe(subtrees, {
      snapshot: (snapshot) => {
        this.snapshots.push(snapshot);
        this.mirror.load(snapshot);
      },
      changes: (batch) => {
        this.batches.push(batch);
        this.mirror.apply(batch);
      },
      connected: () => this.connectionEvents.push('connected'),
      disconnected: (reason, sinceMs = 0) =>
        this.connectionEvents.push(`${reason} since ${sinceMs - 1_000_000}`),
    });
  }

  /** The pairs that the mirror should contain. */
  expected(prefix: string): [string, string][] {
    return [...this.store.at(this.store.revision)]
      .map(([key, value]) => [Buffer.from(key, 'latin1').toString(), value.toString()] as [string, string])
      .filter(([key]) => key.startsWith(prefix))
      .sort(([a], [b]) => (a < b ? -1 : 1));
  }

  actual(prefix: string): [string, string][] {
    return this.mirror.withPrefix(prefix).map(({ key, value }) => [key, value]);
  }
}

describe('the embedded source', () => {
  test('reports the newest revision of the cluster once a leader responds', async () => {
    const channel = new Channel();
    channel.store.put({ '/a': '1' });
    channel.store.leaderKnown = false;
    const newest = (): unknown[] => channel.messages.filter(({ type }) => type === 'newest');
    channel.subscribe('');
    await runEventLoop();
    expect(channel.snapshots).toHaveLength(1);
    expect(newest()).toEqual([]);
    channel.store.leaderKnown = true;
    channel.store.put({ '/a': '2' });
    await runEventLoop();
    expect(newest()).toEqual([{ type: 'newest', id: 1, revision: 2 }]);
  });

  test('sends no record of a host to the renderer, but its revision', async () => {
    const channel = new Channel();
    channel.store.put({ '/_confetd/hosts/a': '1', '/A': '1', '/a': '1' });
    channel.subscribe('');
    await runEventLoop();
    channel.store.put({ '/_confetd/hosts/b': '1' });
    await runEventLoop();
    expect(JSON.stringify(channel.messages)).not.toContain('_confetd');
    expect([channel.actual('').length, channel.mirror.revision]).toEqual([2, channel.store.revision]);
  });

  test('delivers the keys of a subtree that lack the leading slash', async () => {
    const channel = new Channel();
    channel.store.put({ 'user.rpc/1': 'a', 'user.rpcs/1': 'x' });
    channel.subscribe('/user.rpc');
    await runEventLoop();
    channel.store.put({ 'user.rpc/2': 'b', 'user.rpcs/2': 'x' });
    await runEventLoop();
    expect(channel.actual('')).toEqual([
      ['/user.rpc/1', 'a'],
      ['/user.rpc/2', 'b'],
    ]);
  });

  test('delivers a snapshot at one revision in pages, and then every change, decoded as UTF-8', async () => {
    const channel = new Channel();
    const many = Object.fromEntries(Array.from({ length: 2500 }, (_, at) => [`/s/${at}`, `v${at}`]));
    channel.store.put(many);
    channel.store.put({ '/other': 'x', '/s': 'own', '/s/ä': 'ö' });
    let once = true;
    channel.store.beforePage = () => {
      // This write happens in the middle of the snapshot, which must not include it.
      if (channel.store.pages === 3 && once) {
        once = false;
        channel.store.put({ '/s/0': 'later', '/s/zz': 'later' });
      }
    };
    channel.subscribe('/s');
    await runEventLoop(40);
    expect(channel.snapshots).toHaveLength(1);
    expect(channel.snapshots[0]).toMatchObject({ origin: 'abc', revision: 2 });
    expect(channel.snapshots[0]?.pairs).toHaveLength(2502);
    expect(channel.snapshots[0]?.pairs.find(({ key }) => key === '/s/0')?.value).toBe('v0');
    expect(
      Math.max(...channel.messages.map((message) => (message.type === 'pairs' ? message.pairs.length : 0))),
    ).toBe(1000);
    channel.store.put({ '/s/1': null, '/s/ö': 'ü' });
    await runEventLoop();
    expect(channel.actual('/s')).toEqual(channel.expected('/s'));
    expect(channel.mirror.revision).toBe(4);
  });

  test('loads an earlier revision, unless it is compacted', async () => {
    const channel = new Channel();
    channel.store.put({ '/s/a': '1' });
    channel.store.put({ '/s/a': '2' });
    const load = (revision: number) => channel.source.load(['/s'], new AbortController().signal, revision);
    expect(await load(1)).toMatchObject({ revision: 1, pairs: [{ key: '/s/a', value: '1' }] });
    channel.store.install(1, {});
    await expect(load(1)).rejects.toThrow('embedded: compacted');
  });

  test('delivers revisions outside its subtrees with only one message in flight', async () => {
    const channel = new Channel();
    channel.subscribe('/s');
    await runEventLoop();
    channel.paused = true;
    for (let count = 0; count < 1000; count++) {
      channel.store.put({ '/other': 'x' });
      await Promise.resolve();
    }
    const sent = channel.messages.filter(({ type }) => type === 'changes').length;
    expect(sent).toBe(1);
    channel.paused = false;
    channel.flush();
    await runEventLoop();
    expect(channel.mirror.revision).toBe(1000);
    expect(channel.batches).toHaveLength(2);
  });

  test('merges changes beyond 64 unacknowledged batches, keeping whole revisions in order', async () => {
    const channel = new Channel();
    channel.subscribe('/s');
    await runEventLoop();
    channel.paused = true;
    for (let count = 0; count < 500; count++) {
      channel.store.put({ '/s/a': `${count}`, '/s/b': `${count}` });
      await Promise.resolve();
    }
    expect(channel.messages.filter(({ type }) => type === 'changes')).toHaveLength(64);
    channel.paused = false;
    channel.flush();
    await runEventLoop(100);
    expect(channel.batches).toHaveLength(65);
    expect(channel.batches.map(({ changes }) => changes.length % 2)).toEqual(channel.batches.map(() => 0));
    expect(channel.actual('/s')).toEqual(channel.expected('/s'));
    expect(channel.mirror.revision).toBe(500);
  });

  test("buffers at most 8 MiB for a worker that doesn't acknowledge, and loses nothing", async () => {
    const channel = new Channel();
    channel.subscribe('/s');
    await runEventLoop();
    channel.paused = true;
    const value = 'x'.repeat(1024 * 1024);
    for (let count = 0; count < 40; count++) {
      channel.store.put({ [`/s/${count}`]: value });
      await Promise.resolve();
    }
    expect(channel.messages.filter(({ type }) => type === 'changes').length).toBeLessThanOrEqual(9);
    channel.paused = false;
    channel.flush();
    await runEventLoop(200);
    expect(channel.actual('/s')).toHaveLength(40);
    expect(channel.mirror.revision).toBe(40);
  });

  test('starts over if history is compacted before it is delivered', async () => {
    const channel = new Channel();
    channel.subscribe('/s');
    await runEventLoop();
    channel.paused = true;
    const value = 'x'.repeat(1024 * 1024);
    for (let count = 0; count < 20; count++) {
      channel.store.put({ [`/s/${count}`]: value, '/s/last': `${count}` });
      await Promise.resolve();
    }
    channel.store.compacted = 20;
    channel.paused = false;
    channel.flush();
    await runEventLoop(200);
    expect(channel.snapshots.length).toBe(2);
    expect(channel.actual('/s')).toEqual(channel.expected('/s'));
    expect(channel.mirror.revision).toBe(20);
  });

  test('starts over if the member installs a snapshot, which includes the undelivered revisions', async () => {
    const channel = new Channel();
    channel.subscribe('/s');
    await runEventLoop();
    channel.paused = true;
    channel.store.put({ '/s/a': '1' });
    await Promise.resolve();
    // This revision is outside the subtree, so it waits until the previous one is acknowledged.
    channel.store.put({ '/other': '1' });
    await Promise.resolve();
    channel.store.install(10, { '/s/a': '2', '/s/b': '2' });
    await runEventLoop();
    channel.paused = false;
    channel.flush();
    await runEventLoop(40);
    expect(channel.snapshots.map(({ revision }) => revision)).toEqual([0, 12]);
    expect(channel.batches.map(({ revision }) => revision)).toEqual([1]);
    channel.store.put({ '/s/b': '3' });
    await runEventLoop();
    expect(channel.actual('/s')).toEqual(channel.expected('/s'));
    expect([channel.mirror.revision, channel.connectionEvents]).toEqual([13, ['connected']]);
  });

  test('restarts a snapshot that was compacted while it was read', async () => {
    const channel = new Channel();
    channel.store.put(Object.fromEntries(Array.from({ length: 3000 }, (_, at) => [`/s/${at}`, 'v'])));
    let once = true;
    channel.store.beforePage = () => {
      if (channel.store.pages !== 3 || !once) return;
      once = false;
      channel.store.put({ '/s/0': 'w' });
      channel.store.compacted = 2;
    };
    channel.subscribe('/s');
    await runEventLoop(60);
    expect(channel.snapshots.map(({ revision, pairs }) => [revision, pairs.length])).toEqual([[2, 3000]]);
    expect(channel.connectionEvents).toEqual(['connected']);
  });

  test('reports a failure once, and recovers', async () => {
    const channel = new Channel();
    channel.store.broken = 'no leader';
    channel.subscribe('/s');
    await runEventLoop(30);
    expect(channel.connectionEvents).toEqual([`no leader since ${time.monotonicMs()}`]);
    channel.store.broken = '';
    await runEventLoop(30);
    expect(channel.snapshots).toHaveLength(1);
    expect(channel.connectionEvents.slice(1)).toEqual(['connected']);
  });

  test('delivers nothing before a new member has caught up, and reports why', async () => {
    const channel = new Channel();
    channel.store.put({ '/s/a': 'stale' });
    channel.store.unready = 'etcdserver: request timed out';
    channel.subscribe('/s');
    await runEventLoop(30);
    expect([channel.snapshots, channel.store.pages]).toEqual([[], 0]);
    expect(channel.connectionEvents).toHaveLength(1);
    expect(channel.connectionEvents[0]).toContain(`${UNTIL_CAUGHT_UP}: etcdserver: request`);
    channel.store.put({ '/s/a': 'new' });
    channel.store.unready = '';
    await runEventLoop(30);
    expect(channel.snapshots).toMatchObject([{ revision: 2, pairs: [{ value: 'new' }] }]);
  });

  test('without a leader, delivers the local state at once, and reports the outage, its start and its end', async () => {
    const channel = new Channel();
    channel.store.put({ '/s/a': '1' });
    channel.store.leaderKnown = false;
    const bootMs = time.monotonicMs();
    channel.subscribe('/s');
    await runEventLoop();
    expect(channel.snapshots).toHaveLength(1);
    // Nothing is reported yet, because this may be an election.
    expect(channel.connectionEvents).toEqual([]);
    await advance(PARTITIONED_AFTER_MS + 10_000);
    expect(channel.connectionEvents).toEqual([`cut off from the leader since ${bootMs}`]);
    channel.store.leaderKnown = true;
    await advance(0);
    expect(channel.connectionEvents.slice(1)).toEqual(['connected']);
    // An election isn't reported.
    channel.store.leaderKnown = false;
    await advance(PARTITIONED_AFTER_MS - 1);
    channel.store.leaderKnown = true;
    await advance(1);
    expect(channel.connectionEvents).toHaveLength(2);
    const cutMs = time.monotonicMs();
    channel.store.leaderKnown = false;
    await advance(PARTITIONED_AFTER_MS);
    expect(channel.connectionEvents.slice(2)).toEqual([`cut off from the leader since ${cutMs}`]);
    // Entries that the member still applies are delivered, but don't end the outage.
    channel.store.put({ '/s/a': '2' });
    await runEventLoop();
    expect([channel.actual('/s'), channel.connectionEvents.length]).toEqual([[['/s/a', '2']], 3]);
  });

  test('reports when a change was committed', async () => {
    const channel = new Channel();
    channel.subscribe('/s');
    await runEventLoop();
    channel.store.put({ '/s/a': '1' });
    await runEventLoop();
    expect(channel.batches[0]?.committedAtMs).toBe(101);
  });

  test('delivers nothing after the subscription is closed, on either side', async () => {
    const channel = new Channel();
    const subscription = channel.subscribe('/s');
    await runEventLoop();
    await subscription.close();
    await runEventLoop();
    const before = channel.messages.length;
    channel.store.put({ '/s/a': '1' });
    await runEventLoop();
    expect([channel.messages.length, channel.batches]).toEqual([before, []]);
  });

  test('loads one snapshot, or fails with the last reason when the signal aborts', async () => {
    const channel = new Channel();
    channel.store.put({ '/s/a': '1' });
    expect(await channel.source.load(['/s'], new AbortController().signal)).toMatchObject({
      revision: 1,
      pairs: [{ key: '/s/a', value: '1' }],
    });
    channel.store.broken = 'no leader';
    const abort = new AbortController();
    const loading = channel.source.load(['/s'], abort.signal);
    await runEventLoop();
    abort.abort();
    await expect(loading).rejects.toThrow('embedded: no leader');
  });
});

describe('a snapshot of many subtrees', () => {
  test('is read in several iterations of the event loop', async () => {
    const channel = new Channel();
    channel.store.put({ '/app/7/key': 'value' });
    channel.subscribe(...Array.from({ length: 200 }, (_, index) => `/app/${index}`));
    while (channel.snapshots.length === 0) {
      const before = channel.store.pages;
      await clock.yield();
      expect(channel.store.pages - before).toBeLessThan(200);
    }
    expect(channel.snapshots[0]?.pairs).toHaveLength(1);
  });
});
