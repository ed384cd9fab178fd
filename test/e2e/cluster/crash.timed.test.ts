import { afterEach, describe, expect, test } from 'vitest';
import { CLUSTER_KIND, CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.ts';
import { CONNECTIONS_CUT } from '../../support/messages.ts';
import { expectFasterThan } from '../../support/timing.ts';
import { MemberHistory } from './member-history.ts';
import { verify } from './verify.ts';
import { Workload } from './workload.ts';

/** After a graceful shutdown, etcd re-raises the signal that it received. */
const GRACEFUL_EXIT = CLUSTER_KIND === 'etcd' ? { code: null, signal: 'SIGTERM' } : { code: 0, signal: null };

describe('member crashes and restarts', { timeout: CLUSTER_TEST_TIMEOUT_MS }, () => {
  let cluster: Cluster;
  afterEach(() => cluster?.close());

  test('kill -9 of the leader under load: the others keep serving, and it catches up after a restart', async () => {
    cluster = await Cluster.start();
    const workload = await new Workload(cluster).start();
    const leader = await cluster.leader();
    // A watch on a surviving member must deliver every event once and in order.
    const live = await Promise.all(cluster.others(leader).map((member) => MemberHistory.open(member)));
    await leader.kill();
    await workload.writes(300);
    await leader.restart();
    await workload.writes(300);
    await workload.stop();
    await verify('kill -9 of the leader', cluster, workload, live);
    expectFasterThan(5_000, workload.longestGapMs);
  });

  test('kill -9 of all three members under load loses no acknowledged write', async () => {
    cluster = await Cluster.start();
    const workload = await new Workload(cluster).start();
    await workload.writes(300);
    await Promise.all(cluster.members.map((member) => member.kill()));
    for (const member of cluster.members) member.start('new');
    await cluster.waitForStableLeader();
    await workload.writes(300);
    await workload.stop();
    await verify('kill -9 of all three', cluster, workload);
  });

  test('a rolling restart with SIGTERM transfers leadership first, so writes barely pause', async () => {
    // The election timeout also limits the transfer.
    cluster = await Cluster.start({ heartbeatMs: 100, electionMs: 5_000 });
    const workload = await new Workload(cluster).start();
    const leader = await cluster.leader();
    // Stop the leader in the middle. Without a transfer, the others would have no leader when it has exited.
    for (const member of [
      ...cluster.others(leader).slice(1),
      leader,
      ...cluster.others(leader).slice(0, 1),
    ]) {
      expect(await member.stop()).toEqual(GRACEFUL_EXIT);
      const states = await Promise.all(cluster.others(member).map((other) => other.status()));
      expect(states.some(({ header, leader: id }) => header?.memberId === id)).toBe(true);
      // Shutdown doesn't wait for the other members to close their connections.
      expect(member.process?.output).not.toContain(CONNECTIONS_CUT);
      await workload.writes(100);
      await member.restart();
      await cluster.waitForStableLeader();
      await workload.writes(100);
    }
    await workload.stop();
    await verify('a rolling restart', cluster, workload);
    expectFasterThan(1_000, workload.longestGapMs);
  });
});
