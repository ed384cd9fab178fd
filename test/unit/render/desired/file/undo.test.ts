import { describe, expect, test } from 'vitest';
import { ChangedKey, type DeepPartial } from '../../../../../src/proto/generated/render.ts';
import { dirtyFrom, merge } from '../../../../../src/render/desired/file/dirty.ts';
import { UndoTracker, undoOf } from '../../../../../src/render/desired/file/undo.ts';

const change = (revision: number, ...keys: string[]) => ({ keys, revision });

describe('the rollback of a change', () => {
  const get = (key: string) => ({
    key,
    value: '',
    modRevision: 1,
    ...(key === '/leased' && { lease: { id: '1' } }),
  });
  const dirty = (changed: DeepPartial<ChangedKey>) => {
    const { key = '', revision = 0 } = changed;
    const range = { from: revision, to: revision };
    const of = () => ChangedKey.fromPartial(changed);
    return dirtyFrom(
      {
        type: 'keys',
        range,
        names: new Set([key]),
        isOtherHistory: false,
        committedAt: 0,
        committedAtMs: 0,
        of,
      },
      [key],
    );
  };
  const undo = (changes: readonly DeepPartial<ChangedKey>[], origin = 'c1') =>
    undoOf(changes.map(dirty).reduce(merge), { get, origin, hasPrefix: () => false });
  const puts = (...keys: string[]) => keys.map((key, index) => ({ key, revision: 7 + index }));
  const fifty = (name: (index: number) => string) => Array.from({ length: 50 }, (_, index) => name(index));

  test('restores its keys to the revision before the first, however many follow', () => {
    expect(undo(puts('/b', '/a'))).toEqual(change(6, '/a', '/b'));
    expect(undo(puts('/db/a', ...fifty(() => '/web/a')))).toEqual(change(6, '/db/a', '/web/a'));
  });

  test('restores the nearest directory of many keys, but never the root', () => {
    expect(undo(puts('/db/a', ...fifty((index) => `/sites/shop/${index}/port`)))).toEqual(
      change(6, '/db/a', '/sites/shop/'),
    );
    expect(undo(puts(...fifty((index) => `/${index}`)))).toBeUndefined();
  });

  test("doesn't exist for leases, other layers or other backends", () => {
    expect(
      undo([{ key: '/a', revision: 7, changedBy: { isInternal: true } }, ...puts('/leased')]),
    ).toBeUndefined();
    const expired = puts(...fifty((index) => `/web/${index % 15}`));
    expect(undo(expired.map((one) => ({ ...one, changedBy: { isInternal: true } })))).toBeUndefined();
    expect(undo([{ key: '/layer', revision: 0 }])).toBeUndefined();
    expect(undo(puts('/a'), 'consul:a')).toBeUndefined();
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
    "a rollback that hasn't helped isn't offered again",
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
    "keys aren't undone for a failure that began without them",
    [['UpToDate', a], ['Failed'], ['Failed', b]],
    [],
  ],
  [
    "a correction isn't undone",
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

test("after a restart, the wider rollback remains if the first one hasn't helped", () => {
  const tracker = new UndoTracker();
  tracker.record('Failed', aAgain, true);
  tracker.widen(both);
  expect(tracker.undos).toEqual([aAgain, both]);
  tracker.record('Failed', change(9, '/a'), true);
  expect(tracker.undos).toEqual([both]);
});
