import { beforeAll, describe, expect, test } from 'vitest';
import type { FleetApi } from '../../../../src/fleet/records/api.js';
import { type ObservedKeys, slotStore } from '../../../../src/fleet/rollout/slot-store.js';
import { Prng } from '../../../../src/lib/prng.js';
import { DeleteRangeRequest } from '../../../../src/proto/generated/etcd_rpc.js';
import { bytes, put, started } from '../../store/member/single-member.js';

let sameKeys: (known: ObservedKeys, revision: number) => Promise<boolean>;

beforeAll(async () => {
  const { clock, member } = await started();
  const changes = [
    put('/web/a', 'x'), // 2
    put('/web/b', 'x'), // 3
    '/web/b', // 4
    put('/other', 'x'), // 5
    '/web/a', // 6
    put('/web/c', 'x'), // 7
    '/web/c', // 8
    put('/web/a', 'x'), // 9
  ];
  for (const change of changes)
    await clock.until<unknown>(
      typeof change === 'string'
        ? member.deleteRange(DeleteRangeRequest.fromPartial({ key: bytes(change) }))
        : member.put(change),
    );
  const api = { range: (request) => clock.until(member.range(request)) } as FleetApi;
  const store = slotStore(api, clock, new Prng(1));
  sameKeys = (known, revision) => store.hasSameKeys(['/web'], known, revision);
});

describe('hasSameKeys', () => {
  test.each<[string, ObservedKeys, number, boolean]>([
    ['a key was put that is gone by now', { observedRevision: 2, keyCount: 1 }, 3, false],
    ['it was deleted again', { observedRevision: 2, keyCount: 1 }, 4, true],
    ['another directory has changed', { observedRevision: 2, keyCount: 1 }, 5, true],
    ['a key was deleted', { observedRevision: 5, keyCount: 1 }, 3, false],
    ['a key was put and deleted', { observedRevision: 5, keyCount: 1 }, 2, true],
    ['one key has replaced another one, and is gone by now', { observedRevision: 7, keyCount: 1 }, 5, false],
    ['a key was put again', { observedRevision: 9, keyCount: 1 }, 2, false],
  ])('%s: %j at %i', async (_change, known, revision, expected) => {
    expect(await sameKeys(known, revision)).toBe(expected);
  });
});
