// The steps that free space in docs/how-to/recover.md, on a disk that is full too.
import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { KVService } from '../../../../src/proto/generated/etcd_rpc.ts';
import { putOp } from '../../../../src/proto/index.ts';
import { put, Rpc } from '../../../compat/etcd/rpc.ts';
import { Daemon } from '../../../support/daemon.ts';
import { DISK_FULL } from '../../../support/messages.ts';
import { fillDisk, smallDisk } from '../../../support/small-disk.ts';

const QUOTA_BYTES = 16 * 2 ** 20;
const disk = smallDisk(300);

describe.skipIf(disk === undefined)('a full store', () => {
  const mounted = disk ?? '';
  afterAll(() => {
    execFileSync('umount', ['-l', mounted]);
  });

  test.each([
    ['deletion', 10_000],
    ['deletion', 1_000],
    ['revocation', 1_000],
    ['deletion', 20],
  ])('recovers by the %s of all values of %i bytes', async (how, valueBytes) => {
    const [dataDir, filler] = [join(mounted, 'data'), join(mounted, 'filler')];
    const daemon = await Daemon.start({
      dataDir,
      args: ['--no-render', `--quota-backend-bytes=${QUOTA_BYTES}`],
    });
    const rpc = new Rpc(daemon.endpoint);
    onTestFinished(async () => {
      rpc.close();
      await daemon.kill();
      for (const path of [dataDir, filler]) rmSync(path, { recursive: true, force: true });
    });
    const confetctl = async (...args: string[]): Promise<string> => {
      const { code, stdout, stderr } = await daemon.confetctl('--command-timeout=1m', ...args);
      expect(code, stderr).toBe(0);
      return stdout;
    };
    const [, id = ''] = (await confetctl('lease', 'grant', '3600')).split(' ');
    const lease = how === 'revocation' ? BigInt(`0x${id}`) : 0n;
    for (let keys = 0, isFull = false; !isFull; keys += 100) {
      const success = Array.from({ length: 100 }, (_, index) =>
        putOp({
          ...put(`/old/services/production/web/instances/${index}/${keys}`, 'x'.repeat(valueBytes)),
          lease,
        }),
      );
      isFull = !('response' in (await rpc.outcome(KVService.txn, { compare: [], success, failure: [] })));
    }
    expect(await confetctl('alarm', 'list')).toContain('NOSPACE');
    fillDisk(mounted);

    await (how === 'revocation' ? confetctl('lease', 'revoke', id) : confetctl('del', '--prefix', '/old/'));
    await confetctl('compaction', '--latest', '--physical');
    await confetctl('alarm', 'disarm');
    await confetctl('put', '/new', 'value');
    await daemon.stop();
    expect(daemon.process.output).not.toContain(`${DISK_FULL} for the state`);
    await daemon.restart();
    expect(await confetctl('get', '--prefix', '/')).toBe('/new\nvalue\n');
  });
});
