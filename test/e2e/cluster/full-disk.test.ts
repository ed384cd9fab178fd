import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { KVService, MaintenanceService, StatusRequest } from '../../../src/proto/generated/etcd_rpc.ts';
import { put } from '../../compat/etcd/rpc.ts';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.ts';
import type { ClusterMember } from '../../support/cluster-member.ts';
import { fillDisk, smallDisk } from '../../support/small-disk.ts';
import { channelTo, unary } from '../../support/unary.ts';
import { verify } from './verify.ts';
import { Workload } from './workload.ts';

const disk = smallDisk(300);

describe.skipIf(disk === undefined)('a full disk on the leader', { timeout: CLUSTER_TEST_TIMEOUT_MS }, () => {
  const mounted = disk ?? '';
  let cluster: Cluster;
  afterAll(async () => {
    await cluster?.close();
    execFileSync('umount', ['-l', mounted]);
  });

  test('the leader steps down, the others keep serving, and it rejoins once there is space', async () => {
    cluster = await Cluster.start({
      dataDir: (name) => (name === 'm1' ? join(mounted, 'data') : undefined),
    });
    const full = cluster.member('m1');
    const leader = await cluster.leader();
    if (leader !== full) {
      await leader.call(MaintenanceService.moveLeader, { targetID: await cluster.idOf(full, leader) });
    }
    expect(await cluster.waitForStableLeader()).toBe(full);
    const workload = await new Workload(cluster).start();
    fillDisk(mounted);
    // Large values make it run out of space quickly.
    const channel = channelTo(full.endpoint);
    for (let number = 0; number < 1_000 && (await isLeader(full)); number++) {
      await unary(channel, KVService.put, put(`/large/${number % 10}`, 'x'.repeat(300_000)), 2_000);
    }
    channel.close();
    expect(await isLeader(full), 'the disk was never full').toBe(false);
    expect(full.process?.output).toMatch(/no space left|too full|no room/i);
    expect(full.process?.output).not.toContain('Node.js v');
    expect(cluster.others(full)).toContain(await cluster.waitForStableLeader(cluster.others(full)));
    await workload.writes(200);

    rmSync(join(mounted, 'filler'));
    // The member exits if a WAL write fails, because the state of the file is then unknown.
    if (!full.running) await full.restart();
    await cluster.waitForStableLeader();
    await workload.writes(100);
    await workload.stop();
    await verify('a full disk on the leader', cluster, workload);
  });
});

/** Returns whether the member responds and reports itself as the leader. */
async function isLeader(member: ClusterMember): Promise<boolean> {
  const result = await member.tryCall(MaintenanceService.status, StatusRequest.create(), 2_000);
  return 'response' in result && result.response.leader === result.response.header?.memberId;
}
