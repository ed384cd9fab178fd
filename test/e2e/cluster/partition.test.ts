import { afterEach, describe, expect, test } from 'vitest';
import { KVService } from '../../../src/proto/generated/etcd_rpc.ts';
import { put, range } from '../../compat/etcd/rpc.ts';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.ts';
import type { ClusterMember } from '../../support/cluster-member.ts';
import { eventually } from '../../support/daemon.ts';
import { NIGHTLY } from '../../support/nightly.ts';
import { verify } from './verify.ts';
import { Workload } from './workload.ts';

describe.skipIf(process.platform !== 'linux')(
  'network partitions',
  { timeout: CLUSTER_TEST_TIMEOUT_MS },
  () => {
    let cluster: Cluster;
    afterEach(() => cluster?.close());

    test.each(NIGHTLY ? (['stalled', 'reset'] as const) : (['stalled'] as const))(
      "between the leader and one follower, %s: leader and term don't change (Raft thesis, 9.6)",
      async (state) => {
        cluster = await Cluster.start({ proxied: true });
        const workload = await new Workload(cluster).start();
        const leader = await cluster.leader();
        const { raftTerm } = await leader.status();
        const [follower] = cluster.others(leader) as [ClusterMember, ClusterMember];
        cluster.network.cut(leader.name, follower.name, state);
        // Wait until the follower has lost its leader, and so asks the other follower for a pre-vote.
        await eventually(async () => {
          if ((await follower.status()).leader !== 0n) throw new Error('it has a leader still');
        });
        await workload.writes(300);
        cluster.network.healAll();
        await cluster.waitForStableLeader();
        expect(await cluster.leader()).toBe(leader);
        expect((await follower.status()).raftTerm).toBe(raftTerm);
        await workload.stop();
        await verify(`the leader cut from one follower (${state})`, cluster, workload);
      },
    );

    const PARTITIONS = [
      ['both ways, reset', 'reset', 'reset'],
      ['inbound stalled', 'open', 'stalled'],
      ['outbound stalled', 'stalled', 'open'],
      ['both ways, stalled', 'stalled', 'stalled'],
    ] as const;

    test.each(NIGHTLY ? PARTITIONS : PARTITIONS.slice(0, 2))(
      'between the leader and both followers, %s: it steps down without stale reads, and they elect another',
      async (what, outbound, inbound) => {
        cluster = await Cluster.start({ proxied: true });
        const workload = await new Workload(cluster).start();
        const old = await cluster.leader();
        await old.call(KVService.put, put('/cut', 'before'));
        for (const other of cluster.others(old)) {
          cluster.network.set(old.name, other.name, outbound);
          cluster.network.set(other.name, old.name, inbound);
        }
        const leader = await cluster.waitForStableLeader(cluster.others(old));
        await leader.call(KVService.put, put('/cut', 'after'));
        // These reads must fail, or complete after the partition heals. They must never return the stale value.
        const reads = Promise.allSettled(
          Array.from({ length: 10 }, () => old.call(KVService.range, range('/cut'), 3_000)),
        );
        await eventually(async () => {
          if ((await old.status()).leader === (await old.status()).header?.memberId)
            throw new Error('it leads still');
        });
        await workload.writes(200);
        cluster.network.healAll();
        for (const result of await reads) {
          if (result.status === 'fulfilled') expect(result.value.kvs[0]?.value.toString()).toBe('after');
        }
        await cluster.waitForStableLeader();
        await workload.writes(200);
        await workload.stop();
        await verify(`the leader cut from both followers (${what})`, cluster, workload);
      },
    );
  },
);
