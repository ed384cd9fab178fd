import { expect, test } from 'vitest';
import { FleetSlots } from '../../../../src/fleet/daemon/rollout-slots.js';
import { FleetStore } from '../../../../src/fleet/daemon/store.js';
import { silentLog } from '../../../../src/lib/io/log.js';
import { memberKeys } from '../../../../src/main/adapters/member-keys.js';
import { RangeResponse } from '../../../../src/proto/generated/etcd_rpc.js';
import type { SlotRequest } from '../../../../src/render/engine/ports/rollout.js';
import type { MemberService } from '../../../../src/store/member/member-service.js';
import { VirtualClock } from '../../../sim/clock.js';

/** The turns of a member whose store is empty, and the keys that they have read. */
function turnsOfMember() {
  const clock = new VirtualClock();
  const read: string[] = [];
  const member = memberKeys({
    range: async ({ key }: { readonly key: Buffer }) => {
      read.push(key.toString());
      return RangeResponse.fromPartial({});
    },
    watch: () => ({ cancel: () => {} }),
  } as unknown as MemberService);
  const store = new FleetStore({ member, source: { type: 'embedded' }, clock, log: silentLog });
  return { clock, read, turns: new FleetSlots({ name: () => 'm1', store, clock, log: silentLog }) };
}

test('a turn from before the start can be ended although none was asked for', async () => {
  const { clock, read, turns } = turnsOfMember();
  await turns.release('web', 'refused');
  expect(read).toEqual(['/_confetd/turns/web/m1']);
  await clock.until(turns.close());
});

test('the first request for a turn reaches the store', async () => {
  const { clock, read, turns } = turnsOfMember();
  await clock.until(turns.acquire({ rollout: 'web', revision: 2, observedRevision: 2 } as SlotRequest));
  expect(read).toContain('/_confetd/rollouts/web');
  await clock.until(turns.close());
});
