import { expect, test } from 'vitest';
import type { ChangeBatch, Pair, Snapshot } from '../../../../src/backends/source.ts';
import type { Checkpoint } from '../../../../src/render/hooks/checkpoints.ts';
import { HookFeed } from '../../../../src/render/hooks/feed.ts';
import type { HookBatch } from '../../../../src/render/hooks/input.ts';
import { isHookKey } from '../../../../src/render/hooks/keys.ts';

const pair = (key: string, value: string, modRevision: number): Pair => ({ key, value, modRevision });

function setup(canResume: boolean, start?: Checkpoint) {
  const seen: string[] = [];
  const inner = new HookFeed({ keys: { subtrees: ['/a'] }, start, canResume });
  const record = (batch?: HookBatch) =>
    seen.push(...(batch?.gap ? [batch.gap.cause] : []), ...(batch?.events ?? []).map(({ key }) => key));
  const feed = {
    snapshot: (snapshot: Snapshot) => record(inner.snapshot(snapshot)),
    changes: (batch: ChangeBatch) => record(inner.changes(batch)),
    newest: (revision: number) => record(inner.newest(revision)),
    get checkpoint() {
      return inner.checkpoint;
    },
  };
  const snapshot = (revision: number, ...pairs: Pair[]) => feed.snapshot({ origin: 'c', revision, pairs });
  const put = (key: string, revision: number) =>
    feed.changes({
      revision,
      changes: [{ type: 'put', pair: pair(key, 'v', revision) }],
      committedAtMs: undefined,
    });
  return { seen, feed, snapshot, put };
}

test.each([
  [false, []],
  [true, ['compacted']],
])('changes during a disconnection are found in the next snapshot (history: %s)', (canResume, gap) => {
  const { seen, snapshot } = setup(canResume);
  snapshot(5, pair('/a/1', 'v', 3), pair('/a/2', 'v', 4), pair('/a/3', 'v', 5));
  snapshot(9, pair('/a/1', 'v', 3), pair('/a/2', 'w', 8), pair('/a/4', 'v', 9));
  expect(seen).toEqual([...gap, '/a/2', '/a/4', '/a/3']);
});

test('the keys of another cluster are a gap, not changes', () => {
  const { seen, feed, snapshot } = setup(true);
  snapshot(5, pair('/a/1', 'v', 3));
  feed.snapshot({ origin: 'other', revision: 2, pairs: [pair('/a/9', 'v', 2)] });
  expect(seen).toEqual(['replaced']);
  expect(feed.checkpoint).toMatchObject({ origin: 'other', revision: 2 });
});

test('a store that continues the history of the checkpoint is no gap', () => {
  const { seen, feed, put } = setup(true, { origin: 'old', revision: 7, subtrees: ['/a'] });
  feed.snapshot({ origin: 'new', predecessor: 'old', revision: 7, currentRevision: 9, pairs: [] });
  put('/a/8', 8);
  expect(seen).toEqual(['/a/8']);
  expect(feed.checkpoint).toMatchObject({ origin: 'new', revision: 8 });
});

test('a member that lags behind the checkpoint repeats nothing', () => {
  const { seen, feed, snapshot, put } = setup(true, { origin: 'c', revision: 7, subtrees: ['/a'] });
  snapshot(5);
  put('/a/6', 6);
  feed.newest(7);
  put('/a/7', 7);
  put('/a/8', 8);
  expect(seen).toEqual(['/a/8']);
});

test('a store that was restored to an earlier revision is a gap, and its next changes count', () => {
  const { seen, feed, snapshot, put } = setup(true, { origin: 'c', revision: 70, subtrees: ['/a'] });
  snapshot(5);
  feed.newest(5);
  put('/a/6', 6);
  expect(seen).toEqual(['replaced', '/a/6']);
});

test.each([
  [{ subtrees: ['/a'] }, ['/a', '/a/x', 'a/x'], ['/ab']],
  [{ subtrees: [''] }, ['/a'], ['/_confetd/hooks/positions/a']],
  [
    { subtrees: ['/s'], patterns: ['/s/*/cert'] },
    ['/s/a/cert', 's/a/cert/chain'],
    ['/s/a', '/s/a/certs', '/s/a/b/cert'],
  ],
])('a hook with %j gets %j, but not %j', (keys, own, others) => {
  expect([...own, ...others].filter((key) => isHookKey(keys, key))).toEqual(own);
});

test('other keys at the same revision are a gap: the store was restored', () => {
  const { seen, snapshot } = setup(true);
  snapshot(5, pair('/a/1', 'v', 3), pair('/a/2', 'v', 5));
  snapshot(5, pair('/a/1', 'v', 3), pair('/a/2', 'v', 5));
  expect(seen).toEqual([]);
  snapshot(5, pair('/a/1', 'v', 3));
  expect(seen).toEqual(['replaced']);
});

test('a change that the source reports late is delivered', () => {
  const { seen, feed, snapshot, put } = setup(true);
  snapshot(5);
  put('/a/8', 8);
  const changes = [
    { type: 'put', pair: pair('/a/brief', 'v', 6) },
    { type: 'delete', key: '/a/brief', modRevision: 7 },
  ] as const;
  feed.changes({ revision: 8, changes, committedAtMs: undefined });
  expect(seen).toEqual(['/a/8', '/a/brief', '/a/brief']);
});

test.each([
  ['a source without history', false, 'c'],
  ['another store', true, 'other'],
])(
  'a new hook gets no gap if it was declared at a position that means nothing to %s',
  (_, canResume, origin) => {
    const declaredAt = { origin, revision: 3 };
    const feed = new HookFeed({ keys: { subtrees: ['/a'] }, start: undefined, declaredAt, canResume });
    const batch = feed.snapshot({ origin: 'c', revision: 5, pairs: [pair('/a/1', 'v', 4)] });
    expect(batch).toEqual({ revision: 5, events: [] });
  },
);
