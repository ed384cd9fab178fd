import { afterEach, describe, expect, test } from 'vitest';
import {
  KVService,
  LeaseGrantRequest,
  LeaseService,
  type RangeResponse,
} from '../../../src/proto/generated/etcd_rpc.js';
import { put, Rpc, range } from '../../compat/etcd/rpc.js';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.js';
import type { ClusterMember } from '../../support/cluster-member.js';
import { eventually } from '../../support/daemon.js';

const TTL = 2;

describe('a lease across a leader failure', { timeout: CLUSTER_TEST_TIMEOUT_MS }, () => {
  let cluster: Cluster;
  afterEach(() => cluster?.close());

  test('doesn’t expire early, can be renewed through any survivor, and finally expires with its keys', async () => {
    cluster = await Cluster.start();
    const leader = await cluster.leader();
    const [one, two] = cluster.others(leader) as [ClusterMember, ClusterMember];
    const { ID } = await one.call(LeaseService.leaseGrant, LeaseGrantRequest.fromPartial({ TTL }));
    const rpc = new Rpc(two.endpoint);
    await one.call(KVService.put, put('leased', 'x', { lease: ID }));
    expect((await rpc.keepAlive(ID)).TTL).toBe(TTL);
    let renewed = performance.now();
    await leader.kill();
    await cluster.waitForStableLeader();

    const read = (): Promise<RangeResponse> => two.call(KVService.range, range('leased'));
    // A new leader resets every lease to its full TTL, because it doesn't know when the lease was last renewed.
    expect((await read()).kvs.length).toBe(1);
    for (let times = 0; times < 3; times++) {
      expect((await rpc.keepAlive(ID)).TTL).toBe(TTL);
      renewed = performance.now();
      expect((await read()).kvs.length).toBe(1);
    }
    let present = performance.now();
    await eventually(async () => {
      const asked = performance.now();
      if ((await read()).kvs.length > 0) {
        present = asked;
        throw new Error('it is there still');
      }
    });
    // The client may rely on a full TTL from the response to its last renewal.
    expect(performance.now() - renewed).toBeGreaterThanOrEqual(TTL * 1_000 - 100);
    expect(present - renewed).toBeLessThan(TTL * 1_000 + 4_000);
    expect((await rpc.keepAlive(ID)).TTL).toBe(0);
    rpc.close();
    await leader.restart();
    expect((await leader.call(KVService.range, range('leased'))).kvs.length).toBe(0);
  });
});
