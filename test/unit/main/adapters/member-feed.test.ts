import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { FeedMessage } from '../../../../src/backends/embedded/feed.ts';
import { FeedServer } from '../../../../src/backends/embedded/feed-server.ts';
import { EmbeddedSource } from '../../../../src/backends/embedded/source.ts';
import { Mirror } from '../../../../src/backends/mirror.ts';
import type { ChangeOrigin, Snapshot } from '../../../../src/backends/source.ts';
import { ConfetdError } from '../../../../src/lib/errors.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { type FeedMember, memberFeed } from '../../../../src/main/adapters/member-feed.ts';
import { V2Record } from '../../../../src/proto/generated/store.ts';
import { formatId } from '../../../../src/store/cluster/identity.ts';
import type { Store } from '../../../../src/store/mvcc/store.ts';
import type { WriteTxn } from '../../../../src/store/mvcc/write-txn.ts';
import { MemoryBackend } from '../../../support/memory-backend.ts';
import { UNTIL_CAUGHT_UP } from '../../../support/messages.ts';
import { entry, openStore, query } from '../../store/mvcc/harness.ts';

const clock = new NodeClock();
const IDENTITY = { memberId: 1n, clusterId: 0xabcn, directoryId: 5n, name: 'm' };

/** A member over a store, as far as a feed sees it. */
function fakeMember(store: Store, more: Partial<FeedMember> = {}): FeedMember {
  return {
    identity: IDENTITY,
    leader: 1n,
    term: 2,
    isCorrupt: false,
    stallCause: undefined,
    onHealthChange: () => () => {},
    caughtUp: true,
    nameOf: (id) => (id === 1n ? 'm' : formatId(id)),
    grantedTtl: () => undefined,
    linearizable: () => Promise.reject(new ConfetdError('unavailable', 'etcdserver: request timed out')),
    readApplied: (asked) => store.range(asked),
    watch: (spec, sink) => store.watch(spec, sink),
    ...more,
  };
}

/** A source that follows a member through a channel that can be paused, like that of a busy worker. */
class Reader {
  readonly mirror = new Mirror();
  readonly snapshots: Snapshot[] = [];
  /** The revision of each change, and the negated revision of each snapshot in between. */
  readonly told: number[] = [];
  readonly losses: string[] = [];
  readonly origins: (readonly [number, ChangeOrigin])[] = [];
  readonly #server: FeedServer;
  readonly #source: EmbeddedSource;
  #queue: FeedMessage[] = [];
  #held = false;

  constructor(member: FeedMember, subtree = '/k') {
    this.#server = new FeedServer(memberFeed(member), {
      post: (message) => {
        this.#queue.push(message);
        setImmediate(() => this.#pass());
      },
      clock,
    });
    this.#source = new EmbeddedSource({
      post: (request) => setImmediate(() => this.#server.receive(request)),
    });
    this.#source.subscribe([subtree], {
      snapshot: (snapshot) => {
        this.snapshots.push(snapshot);
        this.told.push(-snapshot.revision);
        this.mirror.load(snapshot);
      },
      changes: (batch) => {
        for (const change of batch.changes) {
          this.told.push(change.type === 'put' ? change.pair.modRevision : change.modRevision);
        }
        this.origins.push(...(batch.origins ?? []));
        this.mirror.apply(batch);
      },
      connected: () => {},
      disconnected: (reason) => this.losses.push(reason),
    });
  }

  hold(held: boolean): void {
    this.#held = held;
    this.#pass();
  }

  async at(revision: number): Promise<void> {
    for (let turn = 0; this.mirror.revision < revision; turn++) {
      if (turn > 2_000) throw new Error(`still at ${this.mirror.revision}, not at ${revision}`);
      await clock.yield();
    }
  }

  async close(): Promise<void> {
    await this.#source.close();
    this.#server.close();
  }

  #pass(): void {
    if (this.#held) return;
    const messages = this.#queue;
    this.#queue = [];
    for (const message of messages) this.#source.receive(message);
  }
}

async function runEventLoop(count = 30): Promise<void> {
  for (let turn = 0; turn < count; turn++) await clock.yield();
}

describe('boot', () => {
  const filled = (): Store => {
    const store = openStore();
    entry(store, (txn) => txn.put('/k/a', Buffer.from('1'), 0n));
    return store;
  };

  test('a member that has ever caught up is rendered at once, without a quorum', async () => {
    const linearizable = (): Promise<void> => new Promise(() => {});
    const reader = new Reader(fakeMember(filled(), { leader: 0n, linearizable }));
    await reader.at(2);
    expect(reader.snapshots).toMatchObject([{ origin: 'abc', pairs: [{ key: '/k/a', value: '1' }] }]);
    await reader.close();
  });

  test('a member that has never caught up is rendered after a ReadIndex, which is retried until there is a leader', async () => {
    let asked = 0;
    let led = false;
    const store = filled();
    const linearizable = (): Promise<void> => {
      asked++;
      if (!led) return Promise.reject(new ConfetdError('unavailable', 'etcdserver: request timed out'));
      // The missing entries are applied by then.
      entry(store, (txn) => txn.put('/k/b', Buffer.from('2'), 0n));
      return Promise.resolve();
    };
    const reader = new Reader(fakeMember(store, { caughtUp: false, linearizable }));
    while (asked < 3) await new Promise((wake) => setTimeout(wake, 5));
    expect(reader.snapshots).toEqual([]);
    expect(reader.losses).toEqual([`nothing is rendered ${UNTIL_CAUGHT_UP}: etcdserver: request timed out`]);
    led = true;
    while (reader.snapshots.length === 0) await new Promise((wake) => setTimeout(wake, 5));
    expect(reader.snapshots[0]?.pairs.map(({ key }) => key)).toEqual(['/k/a', '/k/b']);
    await reader.close();
  });
});

test('changes come with their authors, by the names of their members', async () => {
  const store = openStore();
  entry(store, (txn) => txn.put('/k/a', Buffer.from('1'), 0n));
  const reader = new Reader(fakeMember(store));
  await reader.at(2);
  const by = (user: string, member: bigint, key: string): void => {
    const txn = store.begin({
      timeMs: 1_000 * store.revision,
      user,
      certificate: '',
      member,
      isInternal: false,
    });
    txn.put(key, Buffer.from('2'), 0n);
    txn.end(store.applied.index + 1, 1);
  };
  by('alice', 1n, '/k/a');
  by('bob', 1n, '/elsewhere');
  by('', 0xbn, '/k/a');
  await reader.at(5);
  expect(reader.origins).toEqual([
    [3, { changedBy: { user: 'alice', certificate: '', isInternal: false, member: 'm' }, changedAt: 2_000 }],
    [5, { changedBy: { user: '', certificate: '', isInternal: false, member: 'b' }, changedAt: 4_000 }],
  ]);
  await reader.close();
});

test('a revision that changes no key is reached too', async () => {
  const store = openStore();
  const makeDirectory = () => entry(store, (txn) => txn.setV2Record(V2Record.fromPartial({ action: 'set' })));
  makeDirectory();
  const reader = new Reader(fakeMember(store), '');
  await reader.at(2);
  makeDirectory();
  await reader.at(3);
  expect(reader.told).toEqual([-2]);
  await reader.close();
});

type Op = (txn: WriteTxn) => void;

/** A model of a cluster: a leader's history, and a reader that applies it entry by entry or takes a snapshot. */
class Cluster {
  readonly leader = openStore();
  readonly reader = openStore();
  readonly #log: Op[] = [];
  /** The revisions that change watched keys, once for each key. */
  readonly relevant: number[] = [];
  readonly #from = this.leader.applied.index;

  write(keys: readonly number[]): void {
    const revision = this.leader.revision + 1;
    for (const key of keys) if (key < 4) this.relevant.push(revision);
    this.#run((txn) => {
      for (const key of keys) {
        txn.put(key < 4 ? `/k/${key}` : `/other/${key}`, Buffer.from(String(revision)), 0n);
      }
    });
  }

  compact(back: number): void {
    const at = this.leader.revision - back;
    if (at > this.leader.compactedRevision) this.#run((txn) => void txn.compact(at));
  }

  apply(count: number): void {
    const next = this.reader.applied.index - this.#from;
    for (const op of this.#log.slice(next, next + count)) entry(this.reader, op);
  }

  async install(): Promise<void> {
    const copy = await this.leader.copy();
    await this.reader.restore(await MemoryBackend.import(copy.chunks()));
    await copy.close();
  }

  #run(op: Op): void {
    this.#log.push(op);
    entry(this.leader, op);
  }
}

describe('a member that lags, takes snapshots and compacts', () => {
  const step = fc.oneof(
    { weight: 5, arbitrary: fc.record({ write: fc.uniqueArray(fc.nat(5), { minLength: 1, maxLength: 3 }) }) },
    { weight: 4, arbitrary: fc.record({ apply: fc.integer({ min: 1, max: 6 }) }) },
    { weight: 2, arbitrary: fc.constant('install' as const) },
    { weight: 2, arbitrary: fc.record({ compact: fc.nat(2) }) },
    { weight: 2, arbitrary: fc.constantFrom('hold' as const, 'go on' as const) },
    { weight: 4, arbitrary: fc.constant('turns' as const) },
  );

  test('each change is delivered exactly once and in order, or is covered by a later snapshot', async () => {
    let jumps = 0;
    let starts = 0;
    await fc.assert(
      fc.property(fc.array(step, { minLength: 10, maxLength: 80 }), async (steps) => {
        const cluster = new Cluster();
        const reader = new Reader(fakeMember(cluster.reader));
        await runEventLoop(4);
        for (const one of steps) {
          if (one === 'install') {
            await cluster.install();
            jumps++;
          } else if (one === 'turns') await runEventLoop(4);
          else if (typeof one === 'string') reader.hold(one === 'hold');
          else if ('write' in one) cluster.write(one.write);
          else if ('apply' in one) cluster.apply(one.apply);
          else cluster.compact(one.compact);
        }
        reader.hold(false);
        await runEventLoop(6);
        cluster.write([0]);
        cluster.apply(Number.POSITIVE_INFINITY);
        await reader.at(cluster.leader.revision);
        starts += reader.snapshots.length;

        // A snapshot covers everything up to its revision; after that, each change is delivered.
        let known = 0;
        for (const told of reader.told) {
          if (told < 0) {
            expect(-told).toBeGreaterThanOrEqual(known);
            known = -told;
          }
        }
        const expected: number[] = [];
        for (const [at, snapshot] of reader.snapshots.entries()) {
          const end = reader.snapshots[at + 1]?.revision ?? Number.POSITIVE_INFINITY;
          const toldHere = reader.told.slice(
            reader.told.indexOf(-snapshot.revision) + 1,
            end === Number.POSITIVE_INFINITY ? undefined : reader.told.indexOf(-end),
          );
          const all = cluster.relevant.filter((revision) => revision > snapshot.revision);
          // Whole revisions from the snapshot on, and to the end where none comes after it.
          expect(toldHere).toEqual(all.slice(0, toldHere.length));
          if (end === Number.POSITIVE_INFINITY) expect(toldHere).toHaveLength(all.length);
          expected.push(...toldHere);
        }
        expect(reader.told.filter((told) => told > 0)).toEqual(expected);
        const { kvs } = await cluster.leader.range(query('/k', '/l'));
        expect(reader.mirror.withPrefix('').map(({ key, value }) => `${key}=${value}`)).toEqual(
          kvs.map(({ key, value }) => `${key}=${value.toString()}`),
        );
        expect(reader.losses).toEqual([]);
        await reader.close();
        await Promise.all([cluster.leader.close(), cluster.reader.close()]);
      }),
      { numRuns: 400 },
    );
    // The runs have included the interleavings that matter.
    expect(jumps).toBeGreaterThan(100);
    expect(starts).toBeGreaterThan(40);
  });
});
