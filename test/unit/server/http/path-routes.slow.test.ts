import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import {
  AlarmRequest_AlarmAction,
  AlarmType,
  KVService,
  PutRequest,
} from '../../../../src/proto/generated/etcd_rpc.ts';
import { registerMetrics } from '../../../../src/server/metrics/member.ts';
import { Registry } from '../../../../src/server/metrics-registry/registry.ts';
import type { FakeMember } from '../fake-member.ts';
import { Harness } from '../harness.ts';

let harness: Harness;
const get = async (path: string, init?: RequestInit) => {
  const response = await fetch(`${harness.url}${path}`, init);
  return { status: response.status, body: await response.text() };
};

describe('HTTP paths', () => {
  beforeEach(async () => {
    harness = await Harness.start();
  });
  afterEach(() => harness.stop());

  test('is healthy with a leader, without alarms, when a quorum responds', async () => {
    expect(await get('/health')).toEqual({ status: 200, body: '{"health":"true"}' });
    expect(await get('/readyz')).toEqual({ status: 200, body: 'ok\n' });
    expect(await get('/livez')).toEqual({ status: 200, body: 'ok\n' });
    expect((await get('/livez?verbose')).body).toBe('[+]serializable_read ok\nok\n');
    expect((await get('/readyz?verbose&exclude=non_learner&exclude=other')).body).toBe(
      '[+]data_corruption ok\n[+]serializable_read ok\n[+]linearizable_read ok\nok\n',
    );
    expect(await get('/readyz/other')).toMatchObject({ status: 404 });
  });

  const timeoutMessage = 'no quorum responded within 1000 ms';
  const failures: Record<string, readonly [string, string, (member: FakeMember) => void]> = {
    'no leader': [
      'RAFT NO LEADER',
      'etcdserver: no leader',
      (member) => {
        member.leader = 0n;
      },
    ],
    'a failed read': [
      'RANGE ERROR:timed out',
      'timed out',
      (member) => void member.failures.set('linearizable', new Error('timed out')),
    ],
    'no quorum': [
      `RANGE ERROR:${timeoutMessage}`,
      timeoutMessage,
      (member) => {
        member.gate = new Promise(() => {});
      },
    ],
  };
  test.each(Object.entries(failures))(
    'is live, but not ready, and reports the reason: %s',
    async (_, [reason, detail, inject]) => {
      inject(harness.member);
      expect(await get('/health')).toEqual({
        status: 503,
        body: JSON.stringify({ health: 'false', reason }),
      });
      expect((await get('/health?serializable=true')).status).toBe(200);
      inject(harness.member);
      expect(await get('/readyz/linearizable_read')).toEqual({
        status: 503,
        body: `[-]linearizable_read failed: ${detail}\n`,
      });
      inject(harness.member);
      const { status, body } = await get('/readyz');
      expect(status).toBe(503);
      expect(body).toContain(`[+]serializable_read ok\n[-]linearizable_read failed: ${detail}\n`);
      expect((await get('/readyz?exclude=linearizable_read')).status).toBe(200);
      expect((await get('/livez')).status).toBe(200);
    },
  );

  test('is unhealthy with an alarm, unless the alarm is excluded, and not ready if its data is corrupt', async () => {
    const raise = (alarm: AlarmType) =>
      harness.member.alarm({ action: AlarmRequest_AlarmAction.Activate, memberID: 1n, alarm });
    await raise(AlarmType.Nospace);
    expect(await get('/health')).toEqual({
      status: 503,
      body: '{"health":"false","reason":"ALARM NOSPACE"}',
    });
    expect((await get('/health?exclude=NOSPACE')).status).toBe(200);
    expect((await get('/readyz')).status).toBe(200);
    await raise(AlarmType.Corrupt);
    expect(await get('/health?exclude=NOSPACE')).toMatchObject({ status: 503 });
    expect(await get('/readyz/data_corruption')).toEqual({
      status: 503,
      body: '[-]data_corruption failed: alarm activated: CORRUPT\n',
    });
  });

  test("rejects other paths and methods with etcd's responses", async () => {
    expect(await get('/v2/nothing?x=1')).toEqual({ status: 404, body: '404 page not found\n' });
    expect((await get('/metrics')).status).toBe(404);
    const rejected = await fetch(`${harness.url}/version`, { method: 'POST', body: 'x' });
    expect([rejected.status, rejected.headers.get('allow')]).toEqual([405, 'GET']);
    expect(await rejected.text()).toBe('Method Not Allowed\n');
    expect(await get('/version', { method: 'HEAD' })).toEqual({ status: 200, body: '' });
  });
});

describe('/metrics', () => {
  test("has etcd's names, and counts calls by their outcome", async () => {
    const registry = new Registry();
    harness = await Harness.start({ registry });
    const meters = registerMetrics(
      registry,
      harness.member,
      { pendingProposals: 3, failedProposals: 4 },
      2 ** 31,
    );
    meters.walFsync(0.003);
    meters.backendCommit(0.003);
    await harness.call(KVService.put, PutRequest.fromPartial({ key: Buffer.from('k') }));
    await harness.callError(KVService.put, PutRequest.fromPartial({}));
    await harness.callError(KVService.put, PutRequest.fromPartial({}));
    const { status, body } = await get('/metrics');
    await harness.stop();
    expect(status).toBe(200);
    const put = 'grpc_type="unary",grpc_service="etcdserverpb.KV",grpc_method="Put"';
    for (const line of [
      'etcd_server_has_leader 1',
      'etcd_server_is_leader 1',
      'etcd_server_proposals_pending 3',
      'etcd_server_proposals_failed_total 4',
      'etcd_server_leader_changes_seen_total 1',
      'etcd_server_proposals_committed_total 5',
      'etcd_disk_wal_fsync_duration_seconds_bucket{le="0.002"} 0',
      'etcd_disk_wal_fsync_duration_seconds_bucket{le="0.004"} 1',
      'etcd_disk_backend_commit_duration_seconds_bucket{le="0.004"} 1',
      `grpc_server_started_total{${put}} 3`,
      `grpc_server_handled_total{${put},grpc_code="OK"} 1`,
      `grpc_server_handled_total{${put},grpc_code="InvalidArgument"} 2`,
      `grpc_server_handled_total{${put},grpc_code="Unavailable"} 0`,
      `grpc_server_handling_seconds_count{${put}} 3`,
      'grpc_server_started_total{grpc_type="bidi_stream",grpc_service="etcdserverpb.Watch",grpc_method="Watch"} 0',
      'grpc_server_handled_total{grpc_type="bidi_stream",grpc_service="etcdserverpb.Watch",grpc_method="Watch",grpc_code="OK"} 0',
    ]) {
      expect(body).toContain(`${line}\n`);
    }
    expect(body).toContain('nodejs_eventloop_active_seconds_total');
    expect(body).toContain('process_cpu_seconds_total');
  });
});
