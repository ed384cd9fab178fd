import { afterEach, describe, expect, test } from 'vitest';
import { KVService } from '../../../src/proto/generated/etcd_rpc.js';
import { put } from '../../compat/etcd/rpc.js';
import { CLUSTER_KIND, CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.js';
import type { ClusterMember } from '../../support/cluster-member.js';
import { channelTo, unary } from '../../support/unary.js';
import { verify } from './verify.js';
import { Workload } from './workload.js';

const RETAINED_ENTRIES = 500;
/** etcd always retains 5,000 log entries; confetd retains as many as --snapshot-count says. */
const LAG_ENTRIES = CLUSTER_KIND === 'etcd' ? 7_000 : 3_000;

describe('a follower that lags behind the compacted log', { timeout: CLUSTER_TEST_TIMEOUT_MS }, () => {
  let cluster: Cluster;
  afterEach(() => cluster?.close());

  test('catches up from a snapshot under load, even if it is killed during the transfer', async () => {
    cluster = await Cluster.start({ args: () => ['--snapshot-count', String(RETAINED_ENTRIES)] });
    const leader = await cluster.leader();
    const [follower] = cluster.others(leader) as [ClusterMember, ClusterMember];
    await follower.kill();
    await fill(leader, LAG_ENTRIES);
    const workload = await new Workload(cluster).start();
    follower.start('existing');
    // Kill it at some point during the catch-up, which can't be observed from outside.
    await new Promise((resolve) => setTimeout(resolve, 300));
    await follower.kill();
    await workload.writes(100);
    await follower.restart();
    await workload.writes(100);
    await cluster.waitForStableLeader();
    await workload.stop();
    await verify('a follower caught up by snapshot', cluster, workload);
    expect((await follower.status()).raftIndex).toBeGreaterThan(LAG_ENTRIES);
  });
});

async function fill(member: ClusterMember, count: number): Promise<void> {
  const channel = channelTo(member.endpoint);
  let number = 0;
  const writer = async (): Promise<void> => {
    while (number < count) {
      const key = `/fill/${number++}`;
      const result = await unary(channel, KVService.put, put(key, 'f'.repeat(200)), 10_000);
      if (!('response' in result)) throw new Error(`${key}: ${result.details}`);
    }
  };
  await Promise.all(Array.from({ length: 100 }, writer));
  channel.close();
}
