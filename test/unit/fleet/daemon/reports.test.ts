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

test.each(['host', 'member'])(
  'a single member reports once another %s appears, without polling, also if authentication is enabled',
  async (other) => {
    const clock = new VirtualClock();
    let isPresent = false;
    let [hosts, members, reads] = [0, 1, 0];
    const notify = { host: () => {}, member: () => {} };
    const member = memberKeys({
      memberList: async () => MemberListResponse.fromPartial({ members: Array(members).fill({}) }),
      watch: (_spec: unknown, sink: { deliver(batch: object): void }) => {
        notify.host = () =>
          sink.deliver({ events: [{ type: 'put', kv: { key: '/_confetd/alive/b', value: Buffer.of() } }] });
        return { cancel: () => {} };
      },
      onHealthChange: (listener: () => void) => {
        notify.member = listener;
        return () => {};
      },
      range: async (_request: unknown, principal?: Principal) => {
        if (principal !== INTERNAL_PRINCIPAL) throw new Error('etcdserver: user name is empty');
        reads++;
        return RangeResponse.fromPartial({ header: {}, count: hosts });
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
    reports.onEvent({ type: 'processed', revision: 5 });
    await clock.advance(600_000);
    expect({ isPresent, reads }).toEqual({ isPresent: false, reads: 2 });
    if (other === 'host') hosts++;
    else members++;
    notify[other as keyof typeof notify]();
    await clock.advance(1_000);
    expect(isPresent).toBe(true);
    await clock.until(reports.close());
  },
);
