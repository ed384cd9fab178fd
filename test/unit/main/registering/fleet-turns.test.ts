import { expect, test } from 'vitest';
import { silentLog } from '../../../../src/io/log.js';
import { FleetTurns } from '../../../../src/main/registering/fleet-turns.js';
import { OwnStore } from '../../../../src/main/registering/own-store.js';
import type { MemberService } from '../../../../src/member/types.js';
import { RangeResponse } from '../../../../src/proto/generated/etcd_rpc.js';
import { VirtualClock } from '../../../sim/clock.js';

test('a turn from before the start can be ended although none was asked for', async () => {
  const clock = new VirtualClock();
  const read: string[] = [];
  const member = {
    range: async ({ key }: { readonly key: Buffer }) => {
      read.push(key.toString());
      return RangeResponse.fromPartial({});
    },
  } as unknown as MemberService;
  const store = new OwnStore({ member, source: { type: 'embedded' }, clock, log: silentLog });
  const turns = new FleetTurns({ name: () => 'm1', store, log: silentLog });
  await turns.end('web', 'refused');
  expect(read).toEqual(['/_confetd/turns/web/m1']);
  await clock.until(turns.close());
});
