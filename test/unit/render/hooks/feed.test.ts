import { expect, test } from 'vitest';
import type { Pair } from '../../../../src/render/backends/source.js';
import type { Checkpoint } from '../../../../src/render/hooks/checkpoints.js';
import { HookFeed, toHookBatch } from '../../../../src/render/hooks/feed.js';

const pair = (key: string, value: string, modRevision: number): Pair => ({ key, value, modRevision });

function setup(canResume: boolean, start?: Checkpoint) {
  const seen: string[] = [];
  const feed = new HookFeed({
    subtrees: ['/a'],
    start,
    canResume,
    onBatch: ({ gap, events }) => seen.push(...(gap ? [gap.cause] : []), ...events.map(({ key }) => key)),
  });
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

test('toHookBatch keeps only the changes in the hook’s subtrees', () => {
  const changes = [
    { type: 'put', pair: { key: '/a/x', value: '1', modRevision: 5 } },
    { type: 'put', pair: { key: '/ab', value: '2', modRevision: 5 } },
    { type: 'delete', key: '/a', modRevision: 6 },
  ] as const;
  expect(toHookBatch({ revision: 6, changes }, ['/a'])).toEqual({
    revision: 6,
    events: [
      { type: 'put', key: '/a/x', value: '1', modRevision: 5 },
      { type: 'delete', key: '/a', value: '', modRevision: 6 },
    ],
  });
});

test('a hook on all keys doesn’t get confetd’s own', () => {
  const changes = [{ type: 'put', pair: pair('/_confetd/hooks/positions/a', '', 5) }] as const;
  expect(toHookBatch({ revision: 5, changes }, ['']).events).toEqual([]);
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
