import { afterEach, describe, expect, test } from 'vitest';
import {
  KVService,
  LeaseGrantRequest,
  LeaseService,
  type RangeResponse,
} from '../../../src/proto/generated/etcd_rpc.ts';
import { put, Rpc, range } from '../../compat/etcd/rpc.ts';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.ts';
import type { ClusterMember } from '../../support/cluster-member.ts';
import { eventually } from '../../support/daemon.ts';
import { expectFasterThan } from '../../support/timing.ts';

const TTL = 2;

describe('a lease across a leader failure', { timeout: CLUSTER_TEST_TIMEOUT_MS }, () => {
  let cluster: Cluster;
  afterEach(() => cluster?.close());

  test("doesn't expire early, can be renewed through any survivor, and finally expires with its keys", async () => {
    cluster = await Cluster.start();
    const leader = await cluster.leader();
    const [follower1, follower2] = cluster.others(leader) as [ClusterMember, ClusterMember];
    const { ID } = await follower1.call(LeaseService.leaseGrant, LeaseGrantRequest.fromPartial({ TTL }));
    const rpc = new Rpc(follower2.endpoint);
    await follower1.call(KVService.put, put('leased', 'x', { lease: ID }));
    expect((await rpc.keepAlive(ID)).TTL).toBe(TTL);
    let renewedAt = performance.now();
    await leader.kill();
    await cluster.waitForStableLeader();

    const read = (): Promise<RangeResponse> => follower2.call(KVService.range, range('leased'));
    // A new leader resets every lease to its full TTL, because it doesn't know when the lease was last renewed.
    expect((await read()).kvs.length).toBe(1);
    for (let times = 0; times < 3; times++) {
      renewedAt = performance.now();
      expect((await rpc.keepAlive(ID)).TTL).toBe(TTL);
      expect((await read()).kvs.length).toBe(1);
    }
    let lastSeenAt = performance.now();
    await eventually(async () => {
      const requestedAt = performance.now();
      if ((await read()).kvs.length > 0) {
        lastSeenAt = requestedAt;
        throw new Error('it is there still');
      }
    });
    // The client may rely on a full TTL from its last renewal.
    expect(performance.now() - renewedAt).toBeGreaterThanOrEqual(TTL * 1_000 - 100);
    expectFasterThan(TTL * 1_000 + 4_000, lastSeenAt - renewedAt);
    expect((await rpc.keepAlive(ID)).TTL).toBe(0);
    rpc.close();
    await leader.restart();
    expect((await leader.call(KVService.range, range('leased'))).kvs.length).toBe(0);
  });
});
