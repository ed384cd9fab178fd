import { expect, test } from 'vitest';
import { FleetReports } from '../../../../src/fleet/daemon/reports.js';
import { FleetStore } from '../../../../src/fleet/daemon/store.js';
import { silentLog } from '../../../../src/lib/io/log.js';
import { memberKeys } from '../../../../src/main/adapters/member-keys.js';
import { MemberListResponse, RangeResponse } from '../../../../src/proto/generated/etcd_rpc.js';
import { RenderStatusResponse } from '../../../../src/proto/generated/render.js';
import { INTERNAL_PRINCIPAL, type Principal } from '../../../../src/store/auth/types.js';
import type { MemberService } from '../../../../src/store/member/member-service.js';
import { VirtualClock } from '../../../sim/clock.js';

test('a single member reports to hosts without one, also if authentication is enabled', async () => {
  const clock = new VirtualClock();
  let isPresent = false;
  const member = memberKeys({
    memberList: async () => MemberListResponse.fromPartial({ members: [{}] }),
    range: async (_request: unknown, principal?: Principal) => {
      if (principal !== INTERNAL_PRINCIPAL) throw new Error('etcdserver: user name is empty');
      return RangeResponse.fromPartial({ count: 1 });
    },
    leaseGrant: async () => {
      isPresent = true;
      return {};
    },
    leaseKeepAlive: async () => 15,
    leaseRevoke: async () => ({}),
    txn: async () => ({ succeeded: true }),
  } as unknown as MemberService);
  const reports = new FleetReports({
    name: 'm1',
    store: new FleetStore({ member, source: { type: 'embedded' }, clock, log: silentLog }),
    member,
    render: { status: async () => RenderStatusResponse.fromPartial({}) },
    log: silentLog,
  });
  reports.onEvent({ type: 'settled', revision: 5 });
  await clock.advance(20_000);
  expect(isPresent).toBe(true);
  await clock.until(reports.close());
});
