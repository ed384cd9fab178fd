import { execFileSync } from 'node:child_process';
import { appendFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, describe, expect, test } from 'vitest';
import { KVService } from '../../../src/proto/generated/etcd_rpc.ts';
import { put, range } from '../../compat/etcd/rpc.ts';
import { killChildren } from '../../support/child.ts';
import {
  CLUSTER_KIND,
  CLUSTER_TEST_TIMEOUT_MS,
  Cluster,
  type ClusterOptions,
} from '../../support/cluster.ts';
import { eventually, spawnConfetctl } from '../../support/daemon.ts';
import { DISK_FULL } from '../../support/messages.ts';
import { smallDisk } from '../../support/small-disk.ts';

const TTL = 3;
/** Longer than the TTL, so every lease would expire if the stall counted against it. */
const STALL_MS = (TTL + 2) * 1_000;
/** In etcd 3.6, a stall counts against leases. */
const isEtcd = CLUSTER_KIND === 'etcd';
const disk = isEtcd ? undefined : smallDisk(200);

describe.skipIf(isEtcd)(
  'registrations survive a stall of the store',
  {
    timeout: CLUSTER_TEST_TIMEOUT_MS,
  },
  () => {
    let cluster: Cluster | undefined;
    afterEach(async () => {
      await killChildren();
      await cluster?.close();
    });
    afterAll(() => {
      if (disk !== undefined) execFileSync('umount', ['-l', disk]);
    });

    /** Expects a live server to keep its key unchanged, and one that dies during the stall to lose its key afterwards. */
    async function expectRegistrationSurvives(
      options: ClusterOptions,
      stall: (stalled: Cluster) => Promise<void>,
    ): Promise<void> {
      const started = await Cluster.start(options);
      cluster = started;
      const read = async (name: string) =>
        (await started.member('m1').call(KVService.range, range(`/services/web/${name}`))).kvs;
      const register = async (name: string) => {
        const args = ['register', `/services/web/${name}`, '127.0.0.1:80', '--ttl', String(TTL)];
        const child = spawnConfetctl(['--endpoints', started.endpoints, ...args]);
        await eventually(async () => expect(await read(name)).toHaveLength(1), { timeoutMs: 30_000 });
        return child;
      };
      const [, dead] = await Promise.all([register('well'), register('dead')]);
      const before = await read('well');
      const stalled = stall(started);
      await dead.end('SIGKILL');
      await stalled;
      await eventually(async () => expect(await read('dead')).toEqual([]), { timeoutMs: 30_000 });
      await sleep(1_000);
      expect(await read('well')).toEqual(before);
    }

    test.each([1, 3])('all of %i members are suspended', (size) =>
      expectRegistrationSurvives({ size }, async ({ members }) => {
        for (const member of members) member.pause();
        await sleep(STALL_MS);
        for (const member of members) member.resume();
      }),
    );

    test.skipIf(disk === undefined)('the disk is full', () =>
      expectRegistrationSurvives({ size: 1, dataDir: () => join(disk ?? '', 'data') }, async (stalled) => {
        const filler = join(disk ?? '', 'filler');
        expect(() => {
          for (;;) appendFileSync(filler, Buffer.alloc(2 ** 20));
        }).toThrow('ENOSPC');
        const write = (key: string) =>
          stalled.member('m1').call(KVService.put, put(key, 'x'.repeat(1e6)), STALL_MS);
        await expect(async () => {
          for (let number = 0; number < 200; number++) await write(`k${number}`);
        }).rejects.toThrow();
        expect(stalled.member('m1').process?.output).toContain(DISK_FULL);
        await sleep(STALL_MS);
        rmSync(filler);
      }),
    );
  },
);
