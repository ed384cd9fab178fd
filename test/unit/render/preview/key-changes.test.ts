import { describe, expect, test } from 'vitest';
import type { History, Snapshot } from '../../../../src/backends/source.ts';
import {
  changedKeys,
  requireHistory,
  withDeletionRevisions,
} from '../../../../src/render/preview/key-changes.ts';
import { NEEDS_REVISIONS } from '../../../support/messages.ts';
import { sourceOf } from '../scenarios/support/rig.ts';

const snapshot = (revision: number, pairs: Readonly<Record<string, number>>): Snapshot => ({
  origin: 'c',
  revision,
  pairs: Object.entries(pairs).map(([key, modRevision]) => ({ key, value: 'v', modRevision })),
});

describe('changed keys', () => {
  test('include those that were put or deleted, and no others', () => {
    const before = snapshot(5, { '/kept': 2, '/put': 3, '/gone': 4 });
    const after = snapshot(9, { '/kept': 2, '/put': 7, '/new': 8 });
    expect(changedKeys(before, after)).toEqual([
      { key: '/gone', type: 'deleted', revision: undefined },
      { key: '/new', type: 'put', revision: 8 },
      { key: '/put', type: 'put', revision: 7 },
    ]);
  });

  test('get the revisions of at most 100 deletions looked up', async () => {
    const many = Object.fromEntries(
      Array.from({ length: 120 }, (_, n) => [`/${String(n).padStart(3, '0')}`, 2]),
    );
    const lookups: string[] = [];
    const history: History = {
      loadAt: () => Promise.reject(new Error('not used')),
      deletedAt: (key, from, to) => {
        lookups.push(`${key} ${from} ${to}`);
        return Promise.resolve(6);
      },
    };
    const changes = changedKeys(snapshot(5, many), snapshot(9, { '/new': 8 }));
    const { signal } = new AbortController();
    const result = await withDeletionRevisions(changes, history, { from: 5, to: 9, signal });
    expect(lookups).toHaveLength(100);
    expect(lookups[0]).toBe('/000 5 9');
    expect(result.filter(({ revision }) => revision === 6)).toHaveLength(100);
    expect(result.at(-1)).toEqual({ key: '/new', type: 'put', revision: 8 });
  });

  test('require a source with a history', () => {
    expect(() => requireHistory(sourceOf({}), '--between')).toThrow(
      `--between ${NEEDS_REVISIONS}, and manual has none: use etcdv3 or embedded`,
    );
  });
});
