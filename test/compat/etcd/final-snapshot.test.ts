import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { SourcePosition } from '../../../src/backends/source.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../src/lib/node/random.ts';
import { predecessorKey } from '../../../src/lib/store-history.ts';
import { run } from '../../support/child.ts';
import { Daemon, runConfetctl, scratch } from '../../support/daemon.ts';
import { type RealEtcd, startEtcdProgram } from '../../support/etcd.ts';
import { STORE_FROZEN } from '../../support/messages.ts';
import { newestEtcd, peer } from '../../support/peers.ts';
import { Recorder } from '../../unit/backends/recorder.ts';
import { etcdV3Source } from '../backends/relayed-source.ts';

const VERSIONS = [
  { name: '3.6', program: peer('etcd'), tool: peer('etcdutl') },
  { name: '3.7', program: newestEtcd('etcd'), tool: newestEtcd('etcdutl') },
].flatMap(({ name, program, tool }) => (program && tool ? [{ name, program, tool }] : []));

/** Returns the first snapshot of a subscription that resumes at a position. */
async function resume(endpoint: string, from: SourcePosition | undefined, username?: string) {
  const source = etcdV3Source({
    endpoints: [endpoint],
    clock: new NodeClock(),
    random: new NodeRandom(),
    ...(username === undefined ? {} : { credentials: { username, password: 'pw' } }),
  });
  const recorder = Object.assign(new Recorder(), { resumeFrom: () => from });
  source.subscribe(['/a'], recorder);
  await recorder.until(() => recorder.snapshots.length > 0);
  await source.close();
  return recorder.snapshots[0];
}

describe.skipIf(VERSIONS.length === 0)('snapshot save --final', () => {
  const file = join(scratch(), 'final.db');
  let daemon: Daemon;
  let origin: string;
  beforeAll(async () => {
    daemon = await Daemon.start({ args: ['--no-render'] });
    for (const value of ['2', '3', '4']) await daemon.confetctl('put', '/a', value);
    origin = (await resume(daemon.endpoint, undefined))?.origin ?? '';
    expect(await daemon.confetctl('snapshot', 'save', '--final', file)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('frozen at revision 4'),
    });
  });
  afterAll(() => daemon?.stop());

  test('keeps keys and users from changing until the alarm is disarmed', async () => {
    for (const command of ['put /a 5', 'role add web'])
      expect((await daemon.confetctl(...command.split(' '))).stderr).toContain(STORE_FROZEN);
    expect((await daemon.confetctl('alarm', 'disarm')).stdout).toContain('alarm:FROZEN');
    expect(await daemon.confetctl('put', '/a', '5')).toMatchObject({ code: 0 });
    const ordinary = join(scratch(), 'ordinary.db');
    await daemon.confetctl('snapshot', 'save', ordinary);
    const { stdout } = await runConfetctl(['snapshot', 'status', ordinary, '-w', 'json']);
    expect(JSON.parse(stdout)).toMatchObject({ revision: 5, totalKey: 1 });
  });

  describe.each(VERSIONS)('and etcd $name', ({ program, tool }) => {
    async function restored(): Promise<RealEtcd> {
      const dataDir = join(scratch(), 'restored');
      expect(await run(tool, ['snapshot', 'restore', file, '--data-dir', dataDir])).toMatchObject({
        code: 0,
      });
      const etcd = await startEtcdProgram(program, '--data-dir', dataDir, '--bcrypt-cost', '4');
      onTestFinished(() => etcd.stop());
      return etcd;
    }
    const at = ({ endpoint }: RealEtcd, command: string) =>
      runConfetctl(['--endpoints', endpoint, ...command.split(' ')]);

    test('a subscription continues from a position that the snapshot contains, and from no other', async () => {
      const etcd = await restored();
      for (const value of ['6', '7']) await at(etcd, `put /a ${value}`);
      const from = (position: SourcePosition) => resume(etcd.endpoint, position);
      expect(await from({ origin, revision: 3 })).toMatchObject({
        predecessor: origin,
        revision: 3,
        pairs: [{ value: '3' }],
      });
      const unrelated = async (position: SourcePosition, username?: string) => {
        const snapshot = await resume(etcd.endpoint, position, username);
        expect([snapshot?.predecessor, snapshot?.pairs[0]?.value]).toEqual([undefined, '7']);
      };
      // The old store has accepted this revision after it was disarmed.
      await unrelated({ origin, revision: 5 });
      await unrelated({ origin: 'ff', revision: 3 });
      // make-mirror would copy the key like this.
      await at(etcd, `put ${predecessorKey('ff')} 4`);
      await unrelated({ origin: 'ff', revision: 3 });

      await at(etcd, 'compaction 7');
      expect(await from({ origin, revision: 3 })).toMatchObject({ predecessor: origin, revision: 8 });
      for (const command of [
        'user add root:pw',
        'user grant-role root root',
        'role add web',
        'role grant-permission web read --prefix /a',
        'user add web:pw',
        'user grant-role web web',
        'auth enable',
      ])
        expect(await at(etcd, command)).toMatchObject({ code: 0 });
      await unrelated({ origin, revision: 3 }, 'web');
    });

    test("etcd can't be frozen, and is left without an alarm", async () => {
      const etcd = await restored();
      expect(await at(etcd, `snapshot save --final ${join(scratch(), 'etcd.db')}`)).toMatchObject({
        code: 1,
        stderr: expect.stringContaining("only confetd's own store can be frozen"),
      });
      expect(await at(etcd, 'alarm list')).toMatchObject({ code: 0, stdout: '' });
    });
  });
});
