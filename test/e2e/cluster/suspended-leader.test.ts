import { afterEach, describe, expect, test } from 'vitest';
import { KVService } from '../../../src/proto/generated/etcd_rpc.ts';
import { put, range } from '../../compat/etcd/rpc.ts';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.ts';
import { channelTo, unary } from '../../support/unary.ts';
import { verify } from './verify.ts';
import { Workload } from './workload.ts';

describe('SIGSTOP of the leader', { timeout: CLUSTER_TEST_TIMEOUT_MS }, () => {
  let cluster: Cluster;
  afterEach(() => cluster?.close());

  test('after resuming, it serves no stale linearizable read, and no acknowledged write is lost (etcd #20418)', async () => {
    cluster = await Cluster.start();
    const workload = await new Workload(cluster).start();
    const old = await cluster.leader();
    await old.call(KVService.put, put('/pause', 'before'));
    const channel = channelTo(old.endpoint);
    const read = (): Promise<string> => readValue(channel, '/pause');
    expect(await read()).toBe('before');

    old.pause();
    const leader = await cluster.leader();
    expect(leader).not.toBe(old);
    await leader.call(KVService.put, put('/pause', 'after'));
    await workload.writes(200);
    // These requests queue in the socket, so the old leader sees them before any message from its peers.
    const reads = Array.from({ length: 50 }, read);
    const writes = Array.from({ length: 5 }, (_, at) =>
      unary(channel, KVService.put, put(`/pause/${at}`, 'late'), 5_000),
    );
    // Give the connected channel a few iterations of the event loop to write them.
    await new Promise((resolve) => setTimeout(resolve, 50));
    old.resume();
    const results = await Promise.all(reads);
    expect(results.filter((result) => result !== 'after' && !result.startsWith('failed'))).toEqual([]);
    // Writes sent during the suspension may fail, but acknowledged ones must be stored.
    for (const [at, result] of (await Promise.all(writes)).entries()) {
      if (!('response' in result)) continue;
      const { kvs } = await leader.call(KVService.range, range(`/pause/${at}`));
      expect(kvs[0]?.value.toString()).toBe('late');
    }
    await cluster.waitForStableLeader();
    expect(await read()).toBe('after');
    await workload.writes(200);
    await workload.stop();
    channel.close();
    await verify('SIGSTOP of the leader', cluster, workload);
  });
});

async function readValue(channel: Parameters<typeof unary>[0], key: string): Promise<string> {
  const outcome = await unary(channel, KVService.range, range(key), 5_000);
  if (!('response' in outcome)) return `failed: ${outcome.details}`;
  return outcome.response.kvs[0]?.value.toString() ?? '';
}
