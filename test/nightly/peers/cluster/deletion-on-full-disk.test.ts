// A deletion of more than a member's reserve, on disks without a free byte.
import { execFileSync } from 'node:child_process';
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { HashKVRequest, KVService, MaintenanceService } from '../../../../src/proto/generated/etcd_rpc.ts';
import { put, range } from '../../../compat/etcd/rpc.ts';
import { CLUSTER_KIND, CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../../support/cluster.ts';
import { confetctl } from '../../../support/confetctl.ts';
import { eventually } from '../../../support/daemon.ts';
import { DISK_FULL } from '../../../support/messages.ts';
import { fillDisk, smallDisk } from '../../../support/small-disk.ts';

const KEYS = 160;
const VALUE = 'x'.repeat(500_000);
const PATIENT = { timeoutMs: 30_000 };
const disks = CLUSTER_KIND === 'etcd' ? [] : [1, 2, 3].flatMap(() => smallDisk(320) ?? []);

describe.skipIf(disks.length < 3)('on full disks', { timeout: 2 * CLUSTER_TEST_TIMEOUT_MS }, () => {
  afterAll(() => {
    for (const disk of disks) execFileSync('umount', ['-l', disk]);
  });

  test.each([
    [1, 'range'],
    [1, 'lease'],
    [3, 'range'],
  ])('%i members start, delete a %s, survive a crash, and take puts again', async (size, kind) => {
    const cluster = await Cluster.start({
      size,
      dataDir: (name) => join(disks[Number(name.slice(1)) - 1] ?? '', 'data'),
      args: () => ['--auto-compaction-retention=0'],
    });
    onTestFinished(async () => {
      await cluster.close();
      for (const disk of disks)
        for (const name of readdirSync(disk)) rmSync(join(disk, name), { recursive: true });
    });
    const { members } = cluster;
    const run = async (...args: string[]): Promise<string> => {
      const result = await confetctl(['--endpoints', cluster.endpoints, '--command-timeout=30s', ...args]);
      expect(result.exitCode, result.stderr).toBe(0);
      return result.stdout;
    };
    const crash = async (): Promise<void> => {
      await Promise.all(members.map((member) => member.kill()));
      for (const disk of disks.slice(0, size)) fillDisk(disk);
      await Promise.all(members.map((member) => member.restart()));
      await cluster.waitForStableLeader();
    };
    const [, id = ''] = (await run('lease', 'grant', '3600')).split(' ');
    const leader = await cluster.leader();
    for (let at = 0; at < KEYS; at++)
      await leader.call(KVService.put, { ...put(`/old/${at}`, VALUE), lease: BigInt(`0x${id}`) }, 30_000);
    await crash();
    expect(await run('get', '--print-value-only', '/old/7')).toBe(`${VALUE}\n`);

    await (kind === 'lease' ? run('lease', 'revoke', id) : run('del', '--prefix', '/old/'));
    await crash();
    expect(await run('get', '--prefix', '/old/')).toBe('');
    const hashes = new Set<number>();
    for (const member of members) {
      const old = { ...range(`/old/${KEYS - 1}`), revision: KEYS + 1 };
      const { kvs } = await eventually(() => member.call(KVService.range, old), PATIENT);
      expect(kvs[0]?.value.toString()).toBe(VALUE);
      hashes.add((await member.call(MaintenanceService.hashKv, HashKVRequest.create(), 30_000)).hash);
    }
    expect(hashes.size).toBe(1);

    await run('compaction', '--latest', '--physical');
    for (const member of members) {
      // The compaction has waited only for the member that got the request.
      await eventually(() => member.call(KVService.put, put('/new', VALUE)), PATIENT);
    }
    await run('defrag');
    for (const member of members) {
      expect((await member.status()).dbSize).toBeLessThan(10_000_000);
      expect(member.process?.output).not.toContain(`${DISK_FULL} for the state`);
    }
  });
});
