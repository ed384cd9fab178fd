import { describe, expect, test } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.js';
import { LayerStack } from '../../../../src/render/backends/layered/stack.js';
import type { Change, ChangeBatch, Pair } from '../../../../src/render/backends/source.js';
import type { Hook } from '../../../../src/render/confdir/types.js';
import { Backlog } from '../../../../src/render/hooks/backlog.js';
import type { Checkpoint } from '../../../../src/render/hooks/checkpoints.js';
import { GuardedFeed } from '../../../../src/render/hooks/guarded-feed.js';
import { HeldChanges } from '../../../../src/render/hooks/held-changes.js';
import { VirtualClock } from '../../../sim/clock.js';
import { put as putEvent } from './events.js';
import { hook } from './rig.js';

const pair = (name: string, value = 'v'): Pair => ({ key: `/a/${name}`, value, modRevision: 1 });
const leased = (name: string): Pair => ({ ...pair(name), lease: { id: name, ttlMs: 9_000 } });
const THREE = ['1', '2', '3'];

/** A hook on /a that has seen `pairs`. The origin `c` is a store with a history. */
function setup(origin: string, pairs: readonly Pair[], settings: Partial<Hook> = {}, start?: Checkpoint) {
  const clock = new VirtualClock();
  const seen: string[] = [];
  const feed = new GuardedFeed({
    hook: () => hook('a', ['/a'], settings),
    start: start && JSON.parse(JSON.stringify(start)),
    source: { canResume: origin === 'c' },
    clock,
    log: silentLog,
    onBatch: ({ gap, events }) =>
      seen.push(
        ...(gap ? [gap.cause] : []),
        ...events.map(({ type, change = type, key, previous }) => `${change} ${key} ${previous ?? '-'}`),
      ),
    onBlockChange: () => {},
  });
  let revision = start?.revision ?? 1;
  const apply = (changes: readonly Change[], more: Partial<ChangeBatch> = {}) =>
    feed.changes({ revision, changes, committedAtMs: undefined, ...more });
  const deletions = (names: readonly string[]): Change[] => {
    revision++;
    return names.map((name) => ({ type: 'delete', key: `/a/${name}`, modRevision: revision }));
  };
  feed.snapshot({ origin, revision, pairs });
  return {
    clock,
    feed,
    seen,
    restart: (now: readonly Pair[]) => setup(origin, now, settings, feed.checkpoint),
    reconnect: (now: readonly Pair[]) => feed.snapshot({ origin, revision: ++revision, pairs: now }),
    put: (one: Pair) => apply([{ type: 'put', pair: { ...one, modRevision: ++revision } }]),
    remove: (...names: string[]) => apply(deletions(names)),
    expire: (name: string) => {
      const changedBy = { user: '', certificate: '', member: 'm', isInternal: true };
      apply(deletions([name]), { origins: new Map([[revision, { changedBy, changedAt: 0 }]]) });
    },
  };
}

test('events say what has happened, as far as it is known, and a put that changes nothing is left out', async () => {
  const { clock, seen, put, remove } = setup('c', [pair('1'), leased('2')]);
  put(pair('1'));
  put(pair('1', 'w'));
  put(pair('3'));
  remove('1');
  remove('2');
  await clock.advance(0);
  expect(seen).toEqual(['changed /a/1 v', 'created /a/3 -', 'deleted /a/1 w', 'delete /a/2 v']);
});

test('a hook can ask for puts that change nothing', () => {
  const { seen, put } = setup('c', [pair('1')], { onUnchanged: 'run' });
  put(pair('1'));
  expect(seen).toEqual(['unchanged /a/1 v']);
});

test('a cluster hook gets a key that returns, since another host may have delivered its deletion', () => {
  const { seen, put, remove } = setup('c', [pair('1')], { once: 'cluster', minEntries: 1 });
  remove('1');
  put(pair('1'));
  expect(seen).toEqual(['created /a/1 -']);
});

describe('a source that has lost its keys', () => {
  const pairs = THREE.map((name) => pair(name));

  test('blocks the hook until each is back, and only differences are delivered', () => {
    const { feed, seen, reconnect, put } = setup('redis:x', pairs);
    reconnect([pair('1')]);
    expect(feed.block).toMatchObject({ kind: 'vanished', paths: ['/a'], held: 2 });
    put(pair('2'));
    put(pair('4'));
    expect(feed.holds(['/a/3'], 1)).toBe(true);
    put(pair('3', 'w'));
    expect([feed.block, seen]).toEqual([undefined, ['created /a/4 -', 'changed /a/3 v']]);
  });

  test('differs from one that lacks a few', () => {
    const { seen, reconnect } = setup('redis:x', pairs);
    reconnect(pairs.slice(1));
    expect(seen).toEqual(['delete /a/1 v']);
  });

  test.each([
    [undefined, 0],
    [0, 3],
  ])('while it was connected: with min_entries = %s, there are %i events', (minEntries, count) => {
    const { seen, remove } = setup('redis:x', pairs, { minEntries });
    remove(...THREE);
    expect(seen).toHaveLength(count);
  });

  test('blocks it after a restart too, until that is accepted', () => {
    const first = setup('redis:x', pairs);
    first.reconnect([]);
    const { feed, seen } = first.restart([pair('1')]);
    expect(seen).toEqual([]);
    expect([feed.accept(), feed.accept()]).toEqual([true, false]);
    expect(seen).toEqual(['no_history', 'delete /a/2 v', 'delete /a/3 v']);
  });

  test('while confetd was stopped delays the gap until there is a key', () => {
    const { feed, seen, put } = setup('redis:x', pairs).restart([]).restart([]);
    expect([seen, feed.block?.kind]).toEqual([[], 'vanished']);
    put(pair('1'));
    expect([seen, feed.block]).toEqual([['no_history', 'created /a/1 -'], undefined]);
  });

  test('leaves no value of a sensitive hook in its checkpoint', () => {
    const { feed, reconnect } = setup('vault:x', [pair('1', 'hunter2')], { sensitive: true });
    reconnect([]);
    expect(feed.checkpoint?.guard?.held).toHaveLength(1);
    expect(JSON.stringify(feed.checkpoint)).not.toContain('hunter2');
  });

  test('in one layer doesn’t reset keys to their defaults', () => {
    const stack = new LayerStack(2, -1, ['/a']);
    const load = (index: number, ...own: Pair[]) =>
      stack.load(index, { origin: `file:${index}`, revision: 1, pairs: own });
    load(0, pair('1', 'default'));
    load(1, pair('1'), pair('2'));
    const { feed, seen } = setup(stack.position.origin, []);
    feed.snapshot(stack.snapshot());
    seen.length = 0;
    load(1);
    feed.snapshot(stack.snapshot());
    expect(feed.block).toMatchObject({ origin: 'file:1', held: 2 });
    load(1, pair('1'), pair('2'));
    feed.snapshot(stack.snapshot());
    expect([seen, feed.block]).toEqual([[], undefined]);
  });
});

describe('leases', () => {
  async function outage() {
    const rig = setup('c', THREE.map(leased));
    for (const name of THREE) {
      rig.expire(name);
      await rig.clock.advance(1_500);
    }
    await rig.clock.advance(100_000);
    return rig;
  }

  test('that expire together are held, and those that don’t return with the others follow', async () => {
    const first = await outage();
    expect([first.seen, first.feed.block]).toMatchObject([[], { kind: 'expired', paths: ['/a'], held: 3 }]);
    const { clock, feed, seen, put } = first.restart([]);
    await clock.advance(100_000);
    put(leased('1'));
    await clock.advance(5_000);
    put(leased('2'));
    expect(seen).toEqual([]);
    await clock.advance(5_000);
    expect([seen, feed.block]).toEqual([['expired /a/3 v'], undefined]);
  });

  test('that expire alone are delivered after a wait, which the checkpoint doesn’t pass', async () => {
    const { clock, feed, seen, expire } = setup('c', THREE.map(leased));
    expire('1');
    expect([seen, feed.checkpoint?.revision]).toEqual([[], 1]);
    await clock.advance(4_000);
    expect([seen, feed.checkpoint?.revision]).toEqual([['expired /a/1 v'], 2]);
  });

  test('delay no put', () => {
    const { seen, expire, put } = setup('c', THREE.map(leased));
    expire('1');
    put(pair('4'));
    expect(seen).toEqual(['expired /a/1 v', 'created /a/4 -']);
  });
});

test('min_entries also holds a gap, after which the command would find too few keys', () => {
  const { seen, remove, reconnect, put } = setup(
    'c',
    THREE.map((name) => pair(name)),
    { minEntries: 3 },
  );
  remove('1');
  reconnect([pair('2'), pair('3')]);
  expect(seen).toEqual([]);
  put(pair('1'));
  expect(seen).toEqual(['compacted']);
});

test('min_entries holds deletions until there are enough keys', () => {
  const { feed, seen, remove, put } = setup(
    'c',
    THREE.map((name) => pair(name)),
    { minEntries: 2 },
  );
  remove('1');
  remove('2');
  expect([seen, feed.block]).toMatchObject([['deleted /a/1 v'], { kind: 'tooFew', count: 1 }]);
  put(pair('4'));
  expect(seen.slice(1)).toEqual(['deleted /a/2 v', 'created /a/4 -']);
});

describe('a store that is replaced by an empty one delays the gap until there is a key', () => {
  test.each([
    ['another cluster', 'd'],
    ['the same cluster ID', 'c'],
  ])('with %s', (_, origin) => {
    const { feed, seen, put } = setup('c', []);
    put(pair('1'));
    seen.length = 0;
    feed.snapshot({ origin, revision: 1, pairs: [] });
    feed.newest(1);
    expect([seen, feed.block?.kind]).toEqual([[], 'vanished']);
    // Any change may be among those that the gap stands for.
    expect(feed.holds(['/a/other'], 1)).toBe(true);
    put(pair('2'));
    expect([seen, feed.block]).toEqual([['replaced', 'created /a/2 -'], undefined]);
  });
});

test('a batch doesn’t read the changes that are held', () => {
  let reads = 0;
  const hold = { kind: 'vanished', path: '/a', origin: 'redis:x' } as const;
  const held = Array.from({ length: 1_000 }, (_, index) => ({
    event: { type: 'delete', key: `/a/${index}`, value: '', modRevision: 0 } as const,
    get hold() {
      reads++;
      return hold;
    },
  }));
  const changes = new HeldChanges(held);
  reads = 0;
  changes.pass(putEvent('/a/1', 2), undefined);
  expect([changes.release(({ kind }) => kind === 'tooFew'), changes.holds]).toEqual([[], [hold]]);
  expect(reads).toBeLessThan(5);
});

describe('the cluster’s position', () => {
  const late = (key: string) => ({ ...putEvent(key, 2), isLate: true });
  const checkpoint = { origin: 'c', revision: 9, subtrees: [] };
  const remaining = (backlog: Backlog) => {
    backlog.discardThrough(9);
    return backlog.begin(checkpoint)?.input.events;
  };

  test('discards a released event only together with a later one of its key', () => {
    const backlog = new Backlog();
    backlog.add({ revision: 9, events: [putEvent('/a', 1), late('/a'), late('/b'), putEvent('/b', 9)] });
    expect(remaining(backlog)).toEqual([late('/a')]);
  });

  test('does so too if a run with the released event has failed', () => {
    const backlog = new Backlog();
    backlog.add({ revision: 8, events: [late('/b')] });
    backlog.begin(checkpoint);
    backlog.rollBack();
    backlog.add({ revision: 9, events: [putEvent('/b', 9)] });
    expect(remaining(backlog)).toBeUndefined();
  });
});
