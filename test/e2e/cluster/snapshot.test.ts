import { closeSync, openSync, readFileSync, watch, writeSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, onTestFinished, test } from 'vitest';
import { KVService, TxnRequest } from '../../../src/proto/generated/etcd_rpc.ts';
import { SEGMENT_BYTES } from '../../../src/store/wal/index.ts';
import { put, range } from '../../compat/etcd/rpc.ts';
import { CLUSTER_KIND, CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.ts';
import type { ClusterMember } from '../../support/cluster-member.ts';
import { channelTo, unary } from '../../support/unary.ts';
import { verify } from './verify.ts';
import { Workload } from './workload.ts';

const RETAINED_ENTRIES = 500;
/** etcd always retains 5,000 log entries; confetd retains as many as --snapshot-count says. */
const LAG_ENTRIES = CLUSTER_KIND === 'etcd' ? 7_000 : 3_000;
/** confetd also retains the rest of the WAL's oldest segment, so the entries have to fill more than two segments. */
const LAG_BYTES = CLUSTER_KIND === 'etcd' ? 0 : 2.25 * SEGMENT_BYTES;
const PADDING_BYTES = 1_000_000;

describe('a follower that lags behind the compacted log', { timeout: CLUSTER_TEST_TIMEOUT_MS }, () => {
  let cluster: Cluster;
  afterEach(() => cluster?.close());

  test('catches up from a snapshot under load, even if it is killed during the transfer', async () => {
    cluster = await Cluster.start({ args: () => ['--snapshot-count', String(RETAINED_ENTRIES)] });
    const leader = await cluster.leader();
    const [follower] = cluster.others(leader) as [ClusterMember, ClusterMember];
    await follower.kill();
    await padLog(leader, LAG_BYTES);
    await fill(leader, LAG_ENTRIES);
    const workload = await new Workload(cluster).start();
    follower.start('existing');
    // The transfer to a member of etcd can't be observed in the same way.
    await (CLUSTER_KIND === 'etcd' ? follower.ready() : transferStarted(follower));
    await follower.kill();
    await workload.writes(100);
    await follower.restart();
    await workload.writes(100);
    await cluster.waitForStableLeader();
    await workload.stop();
    await verify('a follower caught up by snapshot', cluster, workload);
    expect((await follower.status()).raftIndex).toBeGreaterThan(LAG_ENTRIES);
    if (CLUSTER_KIND === 'confetd') {
      const logs = cluster.others(follower).map(({ process }) => process?.output);
      expect(logs.join('')).toMatch(/"succeeded":true.*finished sending a snapshot/);
    }
  });

  test.runIf(CLUSTER_KIND === 'confetd')(
    'gets nothing from a damaged leader, and catches up from the next',
    async () => {
      cluster = await Cluster.start({ args: () => ['--snapshot-count', String(RETAINED_ENTRIES)] });
      const first = await cluster.leader();
      const [follower] = cluster.others(first) as [ClusterMember, ClusterMember];
      await follower.kill();
      // The middle of so long a value has a page of its own, which no later write replaces.
      const value = `${'.'.repeat(10_000)}intact${'.'.repeat(10_000)}`;
      await first.call(KVService.put, put('/value', value));
      await padLog(first, LAG_BYTES);
      await fill(first, LAG_ENTRIES);
      const leader = await cluster.leader();
      await overwrite(join(leader.dataDir, 'member/snap/db/state.db'), 'intact', 'broken');

      await follower.restart();
      expect(await leader.process?.exited).toMatchObject({ code: 78 });
      const read = async () =>
        (await follower.call(KVService.range, range('/value'))).kvs[0]?.value.toString();
      await expect.poll(read, { timeout: CLUSTER_TEST_TIMEOUT_MS }).toBe(value);
      expect(follower.process?.output.match(/receiving the state from the leader/g)).toHaveLength(1);
    },
  );
});

/** Waits until a file contains a text, and replaces that text in place. */
async function overwrite(path: string, text: string, replacement: string): Promise<void> {
  await expect.poll(() => readFileSync(path).includes(text)).toBe(true);
  const fd = openSync(path, 'r+');
  writeSync(fd, replacement, readFileSync(path).indexOf(text));
  closeSync(fd);
}

/** Resolves once the member has begun to write a snapshot that it receives. */
function transferStarted({ dataDir }: ClusterMember): Promise<void> {
  return new Promise((resolve) => {
    const watcher = watch(join(dataDir, 'member/snap'), (_event, name) => {
      if (name === 'db.tmp') resolve();
    });
    onTestFinished(() => watcher.close());
  });
}

/** Adds bytes to the log but not to the history, which `verify` reads: a transaction's other branch is only logged. */
async function padLog(member: ClusterMember, bytes: number): Promise<void> {
  const requestPut = put('/padding', 'p'.repeat(PADDING_BYTES));
  const txn = TxnRequest.fromPartial({ failure: [{ request: { $case: 'requestPut', value: requestPut } }] });
  for (let written = 0; written < bytes; written += PADDING_BYTES) await member.call(KVService.txn, txn);
}

async function fill(member: ClusterMember, count: number): Promise<void> {
  const channel = channelTo(member.endpoint);
  let number = 0;
  const writer = async (): Promise<void> => {
    while (number < count) {
      const key = `/fill/${number++}`;
      const result = await unary(channel, KVService.put, put(key, 'f'.repeat(2_000)), 10_000);
      if (!('response' in result)) throw new Error(`${key}: ${result.details}`);
    }
  };
  await Promise.all(Array.from({ length: 100 }, writer));
  channel.close();
}
