import { expect, test } from 'vitest';
import { FleetSlots } from '../../../../src/fleet/daemon/rollout-slots.js';
import { FleetStore } from '../../../../src/fleet/daemon/store.js';
import { silentLog } from '../../../../src/lib/io/log.js';
import { memberKeys } from '../../../../src/main/adapters/member-keys.js';
import { RangeResponse } from '../../../../src/proto/generated/etcd_rpc.js';
import type { SlotRequest } from '../../../../src/render/engine/controller/rollout-slots.js';
import type { MemberService } from '../../../../src/store/member/member-service.js';
import { VirtualClock } from '../../../sim/clock.js';

/** The slots of a member whose store is empty, and the keys that they have read. */
function slotsOnMember() {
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
  return { clock, read, slots: new FleetSlots({ name: () => 'm1', store, clock, log: silentLog }) };
}

test('a slot from before a restart can be released without a prior acquire', async () => {
  const { clock, read, slots } = slotsOnMember();
  await slots.release('web', 'refused');
  expect(read).toEqual(['/_confetd/slots/web/m1']);
  await clock.until(slots.close());
});

test('the first request for a slot reaches the store', async () => {
  const { clock, read, slots } = slotsOnMember();
  await clock.until(slots.acquire({ rollout: 'web', revision: 2, observedRevision: 2 } as SlotRequest));
  expect(read).toContain('/_confetd/rollouts/web');
  await clock.until(slots.close());
});
