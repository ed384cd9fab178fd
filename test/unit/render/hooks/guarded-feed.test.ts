import { describe, expect, test } from 'vitest';
import { LayerStack } from '../../../../src/backends/layered/stack.ts';
import type { ChangeBatch, DeletionCause, KeyUpdate, Pair } from '../../../../src/backends/source.ts';
import { silentLog } from '../../../../src/lib/io/log.ts';
import type { Hook } from '../../../../src/render/confdir/types.ts';
import type { Checkpoint } from '../../../../src/render/hooks/checkpoints.ts';
import { GuardedFeed } from '../../../../src/render/hooks/guarded-feed.ts';
import { hook } from './rig.ts';

const pair = (name: string, value = 'v'): Pair => ({ key: `/a/${name}`, value, modRevision: 1 });
const leased = (name: string): Pair => ({ ...pair(name), lease: { id: name, ttlMs: 9_000 } });
const OTHER: Pair = { key: '/b/1', value: 'v', modRevision: 1 };
const THREE = ['1', '2', '3'];

/** A hook on /a that has seen `pairs`. The origin `c` is a store with a history. */
function setup(origin: string, pairs: readonly Pair[], settings: Partial<Hook> = {}, start?: Checkpoint) {
  const seen: string[] = [];
  const feed = new GuardedFeed({
    hook: () => hook('a', ['/a'], settings),
    start: start && JSON.parse(JSON.stringify(start)),
    source: { canResume: origin === 'c' },
    log: silentLog,
    onBatch: ({ gap, events }) =>
      seen.push(
        ...(gap ? [gap.cause] : []),
        ...events.map(({ type, change = type, key, previous }) => `${change} ${key} ${previous ?? '-'}`),
      ),
    onChanges: () => {},
    onChange: () => {},
  });
  let revision = (start?.guard?.blockage?.received ?? start)?.revision ?? 1;
  const apply = (changes: readonly KeyUpdate[], more: Partial<ChangeBatch> = {}) =>
    feed.changes({ revision, changes, committedAtMs: undefined, ...more });
  const deletions = (names: readonly string[]): KeyUpdate[] => {
    revision++;
    return names.map((name) => ({ type: 'delete', key: `/a/${name}`, modRevision: revision }));
  };
  feed.snapshot({ origin, revision, pairs });
  return {
    feed,
    seen,
    restart: (now: readonly Pair[]) => setup(origin, now, settings, feed.checkpoint),
    reconnect: (now: readonly Pair[]) => feed.snapshot({ origin, revision: ++revision, pairs: now }),
    put: (one: Pair) => apply([{ type: 'put', pair: { ...one, modRevision: ++revision } }]),
    remove: (...names: string[]) => apply(deletions(names)),
    /** As a source without a history reports it. */
    removeAtOnce: (cause: DeletionCause, ...names: string[]) =>
      apply(deletions(names), { deletions: new Map(names.map((name) => [`/a/${name}`, cause])) }),
    expire: (name: string) => {
      const changedBy = { user: '', certificate: '', member: 'm', isInternal: true };
      apply(deletions([name]), { origins: new Map([[revision, { changedBy, changedAt: 0 }]]) });
    },
  };
}

test('events say what has happened, as far as it is known, and a put that changes nothing is left out', () => {
  const { seen, put, remove } = setup('c', [pair('1'), leased('2')]);
  put(pair('1'));
  put(pair('1', 'w'));
  put(pair('3'));
  remove('1');
  remove('2');
  expect(seen).toEqual(['changed /a/1 v', 'created /a/3 -', 'deleted /a/1 w', 'delete /a/2 v']);
});

test('a hook can ask for puts that change nothing', () => {
  const { seen, put } = setup('c', [pair('1')], { onUnchanged: 'run' });
  put(pair('1'));
  expect(seen).toEqual(['unchanged /a/1 v']);
});

test.each([true, false])(
  'a file of keys without those of a hook blocks it unless it is intact: %s',
  (isIntact) => {
    const { feed } = setup('file:a', [pair('1')]);
    feed.snapshot({ origin: 'file:a', revision: 2, pairs: [], isIntact });
    expect(feed.block?.kind).toBe(isIntact ? undefined : 'vanished');
  },
);

test('a checkpoint in which keys selected by their text still shows that the hook had keys', () => {
  const stored = { origin: 'consul:a', revision: 1, subtrees: ['/a//'], guard: { populated: ['/a//'] } };
  expect(setup('consul:a', [], {}, stored).feed.block?.kind).toBe('vanished');
  expect(setup('consul:a', [pair('1')], {}, stored).feed.block).toBeUndefined();
});

describe('a source that has lost its keys', () => {
  const pairs = THREE.map((name) => pair(name));

  type Rig = ReturnType<typeof setup>;
  const LOSSES: readonly (readonly [string, (rig: Rig) => void])[] = [
    ['while it was disconnected', ({ reconnect }) => reconnect([])],
    ['at once', ({ remove }) => remove(...THREE)],
  ];

  describe.each(LOSSES)('%s', (_, lose) => {
    const lost = (settings: Partial<Hook> = {}) => {
      const rig = setup('redis:x', pairs, settings);
      lose(rig);
      return rig;
    };

    test('blocks the hook until the first new key, which it gets with a gap and without the deletions', () => {
      const { feed, seen, put } = lost();
      expect([seen, feed.block, feed.checkpoint?.revision]).toMatchObject([
        [],
        { kind: 'vanished', missing: 3 },
        1,
      ]);
      put(pair('4'));
      expect([feed.block, seen]).toEqual([undefined, ['blocked', 'created /a/4 -']]);
      expect(feed.accept()).toBe(false);
    });

    test('gives the hook only the differences of the keys that return', () => {
      const { feed, seen, reconnect } = lost();
      reconnect([pair('1'), pair('2', 'w')]);
      expect([feed.block, seen]).toEqual([undefined, ['blocked', 'changed /a/2 v']]);
    });

    test('has its deletions delivered if that is accepted', () => {
      const { feed, seen } = lost();
      expect([feed.accept(), feed.accept(), feed.block]).toEqual([true, false, undefined]);
      expect(seen).toEqual(['blocked', ...THREE.map((name) => `delete /a/${name} v`)]);
    });

    test('blocks the hook after a restart too, until there is a key', () => {
      const { feed, seen, put } = lost().restart([]);
      expect([seen, feed.block?.missing]).toEqual([[], 3]);
      put(pair('4'));
      expect([feed.block, seen]).toEqual([undefined, ['no_history', 'created /a/4 -']]);
    });

    test("doesn't block the hook after a restart if a key has arrived", () => {
      const { feed, seen } = lost().restart([pair('4')]);
      expect([seen, feed.block]).toEqual([['no_history'], undefined]);
    });

    test('blocks a hook with min_entries until there are enough keys', () => {
      const { feed, seen, put } = lost({ minEntries: 2 });
      put(pair('4'));
      expect([seen, feed.block]).toMatchObject([[], { kind: 'tooFew', count: 1 }]);
      put(pair('5'));
      expect([feed.block, seen]).toEqual([undefined, ['blocked', 'created /a/4 -', 'created /a/5 -']]);
    });

    test("isn't doubted with min_entries = 0", () => {
      const { feed, seen } = lost({ minEntries: 0 });
      expect([feed.block, seen]).toEqual([undefined, THREE.map((name) => `delete /a/${name} v`)]);
    });

    test('has its deletions delivered when an edit sets min_entries = 0', () => {
      const settings = {};
      const { feed, seen } = lost(settings);
      Object.assign(settings, { minEntries: 0 });
      feed.refresh();
      expect([feed.block, seen.length]).toEqual([undefined, 4]);
    });

    test("isn't doubted while another entry of `keys` has a key", () => {
      const rig = setup('redis:x', [...pairs, OTHER], { subtrees: ['/a', '/b'] });
      lose({ ...rig, reconnect: () => rig.reconnect([OTHER]) });
      expect([rig.feed.block, rig.seen.length]).toEqual([undefined, 3]);
    });

    test("keeps the hook blocked if a new key doesn't match its pattern", () => {
      const { feed, seen, put } = lost({ patterns: ['/a/?'] });
      put(pair('other'));
      expect([seen, feed.block?.kind]).toEqual([[], 'vanished']);
      put(pair('4'));
      expect(seen).toEqual(['blocked', 'created /a/4 -']);
    });
  });

  test('differs from one that has any key left', () => {
    const { seen, reconnect } = setup('redis:x', pairs);
    reconnect(pairs.slice(2));
    expect(seen).toEqual(['delete /a/1 v', 'delete /a/2 v']);
  });

  test('differs from one whose keys go one by one', () => {
    const { feed, seen, remove } = setup('redis:x', pairs);
    for (const name of THREE) remove(name);
    expect([feed.block, seen.length]).toEqual([undefined, 3]);
  });

  test.each([
    ['another entry of `keys` has a key', { subtrees: ['/a', '/b'] }, [OTHER]],
    ['min_entries is 0', { minEntries: 0 }, []],
  ])("while confetd was stopped isn't doubted if %s", (_, settings, left) => {
    const { feed, seen } = setup('redis:x', [...pairs, ...left], settings).restart(left);
    expect([seen, feed.block]).toEqual([['no_history'], undefined]);
  });

  test('while confetd was stopped is trusted again with a key in any entry of `keys`', () => {
    const { feed, put } = setup('redis:x', pairs, { subtrees: ['/a', '/b'] }).restart([]);
    expect(feed.block?.kind).toBe('vanished');
    put(OTHER);
    expect(feed.block).toBeUndefined();
  });

  test("isn't trusted again because a lagging member still has the keys", () => {
    const first = setup('c', pairs);
    first.reconnect([]);
    const { feed, seen } = first.restart([]);
    feed.snapshot({ origin: 'c', revision: 1, pairs });
    expect([seen, feed.block?.kind]).toEqual([[], 'vanished']);
  });

  test('while confetd was stopped delays the gap until there is a key', () => {
    const { feed, seen, put } = setup('redis:x', pairs).restart([]).restart([]);
    expect([seen, feed.block?.kind]).toEqual([[], 'vanished']);
    put(pair('1'));
    expect([seen, feed.block]).toEqual([['no_history', 'created /a/1 -'], undefined]);
  });

  test('leaves no value in the checkpoint', () => {
    const { feed, reconnect } = setup('vault:x', [pair('1', 'hunter2')]);
    reconnect([]);
    expect(feed.checkpoint?.guard?.blockage?.losses).toMatchObject([{ keys: ['/a/1'] }]);
    expect(JSON.stringify(feed.checkpoint)).not.toContain('hunter2');
  });

  test("in one layer doesn't reset keys to their defaults", () => {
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
    expect(feed.block).toMatchObject({ origin: 'file:1', missing: 2 });
    load(1, pair('3'));
    feed.snapshot(stack.snapshot());
    expect([seen, feed.block]).toEqual([['blocked', 'created /a/3 -'], undefined]);
  });
});

describe('an expiry', () => {
  test.each([
    ['expire', 'expired'],
    ['remove', 'delete'],
  ] as const)('is delivered at once, even if all leases end (%s)', (end, change) => {
    const rig = setup('c', THREE.map(leased));
    for (const [index, name] of THREE.entries()) {
      rig[end](name);
      expect([rig.seen.slice(index), rig.feed.block]).toEqual([[`${change} /a/${name} v`], undefined]);
    }
    rig.put(pair('4'));
    expect(rig.seen.slice(3)).toEqual(['created /a/4 -']);
  });

  test.each([
    ['expired', 'expired'],
    ['either', 'delete'],
  ] as const)('of all keys at once is no loss if a source without a history reports %s', (cause, change) => {
    const { feed, seen, removeAtOnce } = setup('etcd:x', [pair('1'), pair('2')]);
    removeAtOnce(cause, '1', '2');
    expect([seen, feed.block]).toEqual([[`${change} /a/1 v`, `${change} /a/2 v`], undefined]);
  });

  test('counts for min_entries', () => {
    const { feed, seen, expire, put } = setup('c', THREE.map(leased), { minEntries: 2 });
    for (const name of THREE) expire(name);
    expect([seen, feed.block]).toMatchObject([['expired /a/1 v'], { kind: 'tooFew', missing: 2 }]);
    put(leased('2'));
    put(leased('4'));
    expect(seen.slice(1)).toEqual(['blocked', 'expired /a/3 v', 'created /a/4 -']);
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

test('min_entries blocks the hook until there are enough keys', () => {
  const { feed, seen, remove, put } = setup(
    'c',
    THREE.map((name) => pair(name)),
    { minEntries: 2 },
  );
  remove('1');
  remove('2');
  expect([seen, feed.block]).toMatchObject([['deleted /a/1 v'], { kind: 'tooFew', count: 1 }]);
  put(pair('4'));
  expect(seen.slice(1)).toEqual(['blocked', 'deleted /a/2 v', 'created /a/4 -']);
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
    put(pair('2'));
    expect([seen, feed.block]).toEqual([['replaced', 'created /a/2 -'], undefined]);
  });
});
