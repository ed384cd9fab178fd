import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { ClusterService, KVService, RangeRequest } from '../../../src/proto/generated/etcd_rpc.ts';
import { put } from '../../compat/etcd/rpc.ts';
import { CLUSTER_KIND, CLUSTER_TEST_TIMEOUT_MS, Cluster, NO_RECONFIG_CHECK } from '../../support/cluster.ts';
import type { ClusterMember } from '../../support/cluster-member.ts';
import { eventually } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { verify } from './verify.ts';
import { Workload } from './workload.ts';

describe('membership changes', { timeout: CLUSTER_TEST_TIMEOUT_MS }, () => {
  let cluster: Cluster;
  afterEach(() => cluster?.close());

  test("a dead leader is replaced by a new member, and can't rejoin with its old data", async () => {
    cluster = await Cluster.start();
    const workload = await new Workload(cluster).start();
    const dead = await cluster.leader();
    await dead.kill();
    const leader = await cluster.waitForStableLeader();
    await workload.writes(100);
    await cluster.remove(dead, leader);
    const added = await cluster.add('m4', leader);
    added.start('existing');
    await added.ready();
    await workload.writes(200);
    if (peer('etcdctl') !== undefined) {
      const { stdout } = await cluster.etcdctl(['member', 'list']);
      const started = stdout.split('\n').filter((line) => line.includes(', started, '));
      const names = started.map((line) => line.split(', ')[2]);
      expect(new Set(names)).toEqual(new Set(cluster.members.map(({ name }) => name)));
    }
    await cluster.waitForStableLeader();
    await workload.stop();
    await verify('a member replaced', cluster, workload);

    const restarted = dead.start('existing');
    await restarted.exited;
    // etcd logs this below the log level that the tests set.
    if (cluster.kind === 'confetd') expect(restarted.output).toMatch(/removed/i);
    expect(restarted.output).not.toContain('Node.js v');
    expect(await cluster.waitForStableLeader()).toBeDefined();
  });

  test('with one of four members down a member can be added, with one of three not even a learner', async () => {
    cluster = await Cluster.start({ size: 4 });
    const leader = await cluster.leader();
    const [first, second] = cluster.others(leader) as [ClusterMember, ClusterMember];
    await first.kill();
    await cluster.remove(await cluster.add('m5', leader), leader);
    await cluster.remove(first, leader);
    await second.kill();
    const request = { peerURLs: ['http://127.0.0.1:1'], isLearner: true };
    // The leader may not have noticed the second failure yet.
    await eventually(async () => {
      const result = await leader.tryCall(ClusterService.memberAdd, request);
      expect(result).toMatchObject({ details: 'etcdserver: unhealthy cluster' });
    });
  });

  test('the leader is removed through a follower, and a member through itself', async () => {
    cluster = await Cluster.start({ args: () => NO_RECONFIG_CHECK });
    const leader = await cluster.leader();
    const [follower] = cluster.others(leader) as [ClusterMember];
    await cluster.remove(leader, follower);
    await leader.process?.exited;
    const next = await cluster.waitForStableLeader();
    const [last] = cluster.others(next) as [ClusterMember];
    const id = (await cluster.idOf(next, last)).toString(16);
    // etcd has no v2 API, and may stop before it has responded.
    if (cluster.kind === 'etcd') return;
    const response = await fetch(`http://${next.endpoint}/v2/members/${id}`, { method: 'DELETE' });
    expect(response.status).toBe(204);
    await next.process?.exited;
    const { members } = await last.call(ClusterService.memberList, { linearizable: true });
    expect(members.map(({ name }) => name)).toEqual([last.name]);
  });

  test.each(['voter', 'learner'])(
    'a new %s answers nothing before it has caught up, also after a restart',
    async (role) => {
      cluster = await Cluster.start({ size: 1 });
      const first = await cluster.leader();
      for (let at = 0; at < 10; at++) await first.call(KVService.put, put(`large${at}`, 'x'.repeat(500_000)));
      await first.call(KVService.put, put('k', 'v'));
      const added = await cluster.add('m2', first, role === 'learner');
      const read = RangeRequest.fromPartial({ key: Buffer.from('k'), serializable: true });
      added.start('existing');
      await eventually(() => expect(existsSync(join(added.dataDir, 'member/wal'))).toBe(true));
      await added.kill();
      const child = added.start('existing');
      const { kvs } = await eventually(() => added.call(KVService.range, read), { timeoutMs: 30_000 });
      expect(kvs, child.output).toMatchObject([{ value: Buffer.from('v') }]);
      const { members } = await first.call(ClusterService.memberList, { linearizable: true });
      expect(members.some(({ isLearner }) => isLearner)).toBe(role === 'learner');
    },
  );

  test('a member ignores bootstrap flags when it restarts, and a new one joins with any token', async () => {
    let flags: readonly string[] = [];
    cluster = await Cluster.start({ args: () => flags });
    const leader = await cluster.leader();
    const [other] = cluster.others(leader) as [ClusterMember, ClusterMember];
    flags = ['--initial-cluster-token', 'another', '--initial-cluster', 'somebody=http://127.0.0.1:1'];
    await other.stop();
    other.start('new');
    await other.ready();
    flags = ['--initial-cluster-token', 'a third'];
    const added = await cluster.add('m4', leader);
    added.start('existing');
    await added.ready();
    await cluster.waitForStableLeader();
  });

  test('a wiped member that is started as new is rejected, because it might vote twice', async () => {
    cluster = await Cluster.start();
    const [wiped] = cluster.others(await cluster.leader()) as [ClusterMember, ClusterMember];
    await expectRejected(wiped, 'new', /has already been bootstrapped/);
  });

  test.skipIf(CLUSTER_KIND === 'etcd')(
    'a wiped member that is started as existing is rejected too (etcd lets it vote again)',
    async () => {
      cluster = await Cluster.start();
      const [wiped] = cluster.others(await cluster.leader()) as [ClusterMember, ClusterMember];
      await expectRejected(wiped, 'existing', /bootstrapped|another data directory|member remove/i);
    },
  );

  /** Wipes and restarts a member, and expects it to exit with the message without disturbing the others. */
  async function expectRejected(
    member: ClusterMember,
    state: 'new' | 'existing',
    message: RegExp,
  ): Promise<void> {
    await member.kill();
    rmSync(member.dataDir, { recursive: true });
    const child = member.start(state);
    const { code } = await child.exited;
    expect(child.output).toMatch(message);
    expect(child.output).not.toContain('Node.js v');
    expect(code).toBeGreaterThan(0);
    expect(cluster.others(member)).toContain(await cluster.waitForStableLeader());
  }
});
