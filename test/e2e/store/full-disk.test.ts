import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { KVService } from '../../../src/proto/generated/etcd_rpc.ts';
import { put, Rpc } from '../../compat/etcd/rpc.ts';
import { Daemon, eventually } from '../../support/daemon.ts';
import { DISK_FULL } from '../../support/messages.ts';
import { fillDisk, smallDisk } from '../../support/small-disk.ts';

const disk = smallDisk(300);

describe.skipIf(disk === undefined)('a full disk', () => {
  const mounted = disk ?? '';
  afterAll(() => {
    execFileSync('umount', ['-l', mounted]);
  });

  test('refuses puts, serves reads, is logged, and the member recovers by itself', {
    timeout: 90_000,
  }, async () => {
    const daemon = await Daemon.start({ dataDir: join(mounted, 'data'), args: ['--no-render'] });
    const acknowledged = new Map<string, number>();
    const rpc = new Rpc(daemon.endpoint);
    const write = async (number: number): Promise<boolean> => {
      const key = `k${number}`;
      const outcome = await rpc.outcome(KVService.put, put(key, 'x'.repeat(200_000)));
      if ('response' in outcome) acknowledged.set(key, outcome.response.header?.revision ?? 0);
      return 'response' in outcome;
    };
    const expectAllWrites = async (from: Rpc): Promise<void> => {
      for (const [key, revision] of acknowledged) {
        const [kv] = (await from.range(key)).kvs;
        expect([key, kv?.modRevision, kv?.value.length]).toEqual([key, revision, 200_000]);
      }
    };
    expect(await write(0)).toBe(true);
    fillDisk(mounted);
    let number = 1;
    while (number < 600 && (await write(number))) number++;
    expect(number, 'the disk was never full').toBeLessThan(600);
    expect(daemon.process.output).toMatch(new RegExp(`${DISK_FULL} for the reserve`));
    // The log has only complete lines, and no stack traces.
    expect(daemon.process.output).toMatch(/^(?:(?:\{.*\})?\n)+$/);
    const [kv] = (await rpc.range('k0', { serializable: true })).kvs;
    expect(kv?.value.length).toBe(200_000);

    rmSync(join(mounted, 'filler'));
    await eventually(
      async () => {
        if (!(await write(1_000))) throw new Error('refused');
      },
      { timeoutMs: 30_000, what: () => `no write was taken:\n${daemon.process.output}` },
    );
    await daemon.process.printed(/there is space for the reserve again/);
    await expectAllWrites(rpc);
    rpc.close();

    // The process never exited, and its data survives a crash.
    expect(daemon.process.running).toBe(true);
    await daemon.kill();
    await daemon.restart();
    const again = new Rpc(daemon.endpoint);
    await expectAllWrites(again);
    again.close();
    await daemon.stop();

    // Only without its reserve can't the member start.
    rmSync(join(mounted, 'data/member/reserve'));
    fillDisk(mounted);
    const failing = await Daemon.spawn({ dataDir: join(mounted, 'data'), args: ['--no-render'] });
    await failing.process.exited;
    expect(failing.process.output).toContain(
      `No space left on device, or in the disk quota: ${join(mounted, 'data')}`,
    );
  });
});
