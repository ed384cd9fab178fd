import { expect, test } from 'vitest';
import { FleetReports } from '../../../../src/fleet/daemon/reports.ts';
import { FleetStore } from '../../../../src/fleet/daemon/store.ts';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { MemberListResponse } from '../../../../src/proto/generated/etcd_rpc.ts';
import { RenderStatusResponse } from '../../../../src/proto/generated/render.ts';
import { briefOf } from '../../../support/brief-status.ts';
import { put, textAt } from '../../store/member/single-member.ts';
import { fleetStore } from '../support.ts';

async function singleMember() {
  const { clock, member, connect } = await fleetStore();
  const connection = connect();
  const cluster = { size: 1, notify: (): void => undefined };
  const local = {
    ...connection.api,
    memberList: async () =>
      MemberListResponse.fromPartial({ members: Array.from({ length: cluster.size }, () => ({})) }),
    hasUsers: () => Promise.resolve(false),
    onClusterChange(listener: () => void) {
      cluster.notify = listener;
      return () => undefined;
    },
  };
  const start = (): FleetReports => {
    const reports = new FleetReports({
      name: 'm1',
      version: '1.0.0',
      ttlMs: 3_600_000,
      store: new FleetStore({ member: local, source: { type: 'embedded' }, clock, log: silentLog }),
      member: local,
      render: { briefStatus: async () => briefOf(RenderStatusResponse.fromPartial({ filesKnown: true })) },
      log: silentLog,
    });
    reports.changed();
    return reports;
  };
  return { clock, member, connection, cluster, start };
}

test.each(['host', 'member'])(
  'a single member reports once another %s appears, without polling',
  async (other) => {
    const { clock, member, connection, cluster, start } = await singleMember();
    const reports = start();
    await clock.advance(60_000);
    expect([reports.reportedAs, connection.requests]).toEqual(['', 4]);
    if (other === 'host') await clock.until(member.put(put('/_confetd/alive/b', '1')));
    else {
      cluster.size++;
      cluster.notify();
    }
    await clock.advance(1_000);
    expect(reports.reportedAs).toBe('m1');
    expect(await textAt(clock, member, '/_confetd/hosts/m1')).toContain('up_to_date');
    await clock.until(reports.close());
  },
);

test('a single member reports if a restore has brought back the record of another member', async () => {
  const { clock, member, start } = await singleMember();
  await clock.until(member.put(put('/_confetd/members/m2', 'b')));
  const reports = start();
  await clock.advance(1_000);
  expect(reports.reportedAs).toBe('m1');
  await clock.until(reports.close());
});

test('a single member that is listed as stopped reports again when it is started', async () => {
  const { clock, cluster, start } = await singleMember();
  for (const size of [2, 1]) {
    cluster.size = size;
    const reports = start();
    await clock.advance(1_000);
    expect(reports.reportedAs).toBe('m1');
    await clock.until(reports.close());
  }
});
