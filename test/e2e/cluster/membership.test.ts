import { rmSync } from 'node:fs';
import { afterEach, describe, expect, test } from 'vitest';
import { ClusterService } from '../../../src/proto/generated/etcd_rpc.js';
import { CLUSTER_KIND, CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.js';
import type { ClusterMember } from '../../support/cluster-member.js';
import { eventually } from '../../support/daemon.js';
import { peer } from '../../support/peers.js';
import { verify } from './verify.js';
import { Workload } from './workload.js';

describe('membership changes', { timeout: CLUSTER_TEST_TIMEOUT_MS }, () => {
  let cluster: Cluster;
  afterEach(() => cluster?.close());

  test('a dead leader is replaced by a new member, and can’t rejoin with its old data', async () => {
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

  test.skipIf(CLUSTER_KIND === 'etcd')(
    'a learner can be added before the dead leader is removed, and then replaces it (etcd rejects this)',
    async () => {
      cluster = await Cluster.start();
      const workload = await new Workload(cluster).start();
      const dead = await cluster.leader();
      await dead.kill();
      const leader = await cluster.waitForStableLeader();
      await workload.writes(100);
      const added = await cluster.add('m4', leader, true);
      added.start('existing');
      await cluster.remove(dead, leader);
      const ID = await eventually(() => cluster.idOf(added, leader), { timeoutMs: 20_000 });
      await eventually(() => leader.call(ClusterService.memberPromote, { ID }), { timeoutMs: 20_000 });
      await added.ready();
      await workload.writes(100);
      await cluster.waitForStableLeader();
      await workload.stop();
      await verify('a member replaced by way of a learner', cluster, workload);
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
