import { expect, test } from 'vitest';
import { changeRevision } from '../../../../src/fleet/rollout/change-revision.ts';
import { CompactionRequest, DeleteRangeRequest } from '../../../../src/proto/generated/etcd_rpc.ts';
import { bytes, put } from '../../store/member/single-member.ts';
import { fleetStore } from '../support.ts';

const CHANGES = [
  put('/web/a', 'x'), // 2
  put('/web/b', 'x'), // 3
  '/web/b', // 4
  put('/other', 'x'), // 5
  '/web/a', // 6
  put('/web/c', 'x'), // 7
  '/web/c', // 8
  put('/web/a', 'x'), // 9
  put('/other', 'x'), // 10
  put('/other', 'x'), // 11
];

/** The host has loaded one key at `observed`, and knows of no change. */
test.each<[string, { observed: number; rollout: number; compacted?: number }, number | undefined]>([
  ['lacks a key that is gone by now', { observed: 2, rollout: 3 }, undefined],
  ['has missed a key that was deleted again', { observed: 2, rollout: 4 }, 4],
  ['has missed a change of another directory', { observed: 2, rollout: 5 }, 5],
  ['started after a deletion', { observed: 5, rollout: 3 }, 5],
  ['started after a key was put and deleted', { observed: 5, rollout: 2 }, 2],
  ['has one key instead of another one', { observed: 7, rollout: 5 }, 7],
  ['has a key that was put again', { observed: 9, rollout: 2 }, 9],
  ['is ahead of a compacted revision', { observed: 11, rollout: 9, compacted: 11 }, 11],
  ['is behind a compacted revision, with current keys', { observed: 9, rollout: 10, compacted: 11 }, 11],
  ['is behind a compacted revision, with old keys', { observed: 7, rollout: 10, compacted: 11 }, undefined],
  ['has keys that a restore has lost', { observed: 12, rollout: 9 }, undefined],
])('a host that %s: %j', async (_what, { observed, rollout, compacted }, expected) => {
  const { clock, member, api } = await fleetStore();
  for (const change of CHANGES)
    await clock.until<unknown>(
      typeof change === 'string'
        ? member.deleteRange(DeleteRangeRequest.fromPartial({ key: bytes(change) }))
        : member.put(change),
    );
  if (compacted) await clock.until(member.compact(CompactionRequest.fromPartial({ revision: compacted })));
  const keys = {
    revision: 0,
    observedRevision: observed,
    watchedSince: observed,
    subtrees: ['/web'],
    keyCount: 1,
  };
  expect(await clock.until(changeRevision(api, keys, rollout, 11))).toBe(expected);
});
