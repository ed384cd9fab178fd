import { describe, expect, test } from 'vitest';
import { type DeepPartial, RenderCause } from '../../../../../src/proto/generated/render.js';
import { UndoTracker, undoOf } from '../../../../../src/render/desired/file/undo.js';

const change = (revision: number, ...keys: string[]) => ({ keys, revision });

describe('the rollback of a change', () => {
  const get = (key: string) => ({
    key,
    value: '',
    modRevision: 1,
    ...(key === '/leased' && { lease: { id: '1' } }),
  });
  const undo = (cause: DeepPartial<RenderCause>, subtrees = [''], origin = 'c1') =>
    undoOf(RenderCause.fromPartial(cause), subtrees, { get, origin });

  test('restores its keys to the revision before the first', () => {
    expect(
      undo({
        keys: [
          { key: '/b', revision: 9 },
          { key: '/a', revision: 7 },
        ],
      }),
    ).toEqual(change(6, '/a', '/b'));
  });

  test('restores a directory if not all keys are known, but never the root', () => {
    const cause = { count: 50, keys: [{ key: '/web/servers/a', revision: 7 }] };
    expect(undo(cause, ['/db', '/web/servers'])).toEqual(change(6, '/web/servers/'));
    expect(undo(cause)).toEqual(change(6, '/web/'));
  });

  test('doesn’t exist for leases, other layers or other backends', () => {
    const expired = { key: '/a', revision: 7, changedBy: { isInternal: true } };
    expect(
      undo({ keys: [expired, { key: '/leased', revision: 7 }, { key: '/layer', revision: 0 }] }),
    ).toBeUndefined();
    expect(undo({ keys: [{ key: '/a', revision: 7 }] }, [''], 'consul:a')).toBeUndefined();
  });
});

type Reconcile = readonly [Parameters<UndoTracker['record']>[0], ReturnType<typeof change>?];
const [a, b, aAgain] = [change(1, '/a'), change(2, '/b'), change(3, '/a')];
const both = change(1, '/a', '/b');

test.each<[string, Reconcile[], unknown[]]>([
  ['a retry changes nothing', [['Failed', a], ['Failed']], [a]],
  [
    'a later change gets a second rollback',
    [
      ['Failed', a],
      ['Failed', b],
    ],
    [a, both],
  ],
  [
    'a rollback that hasn’t helped isn’t offered again',
    [
      ['Failed', a],
      ['Failed', b],
      ['Failed', aAgain],
    ],
    [both],
  ],
  [
    'changes that were first tried together are undone together',
    [['Untried', a], ['Untried', b], ['Failed']],
    [both],
  ],
  [
    'keys aren’t undone for a failure that began without them',
    [['UpToDate', a], ['Failed'], ['Failed', b]],
    [],
  ],
  [
    'a correction isn’t undone',
    [
      ['Failed', a],
      ['UpToDate', aAgain],
    ],
    [],
  ],
  ['the last change is remembered for a crash', [['UpToDate', a], ['UpToDate', b], ['UpToDate']], [b]],
])('%s', (_, reconciles, expected) => {
  const tracker = new UndoTracker();
  for (const [ending, undo] of reconciles) tracker.record(ending, undo, undo !== undefined);
  expect(tracker.undos).toEqual(expected);
});
