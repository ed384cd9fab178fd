// A member that can't apply entries, because its disk is full or hangs.

import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { KVService, MaintenanceService } from '../../../../src/proto/generated/etcd_rpc.ts';
import { SEGMENT_BYTES } from '../../../../src/store/wal/index.ts';
import { put } from '../../../compat/etcd/rpc.ts';
import { CLUSTER_KIND, Cluster } from '../../../support/cluster.ts';
import {
  Daemon,
  eventually,
  runConfetctl,
  scratch,
  waitForFile,
  writeFiles,
} from '../../../support/daemon.ts';
import { FaultyDisk, hasCompiler } from '../../../support/faulty-disk.ts';
import { exportedProblems } from '../../../support/metrics.ts';
import { channelTo, unary } from '../../../support/unary.ts';

const FULL = /the disk of \S+ is full, or its quota is exceeded/;
const HANGS = /a write to the disk of \S+ has hung/;
const FAULTS = {
  'a full disk for the state': ['quota', '*/snap/*', FULL],
  'a full disk for the log': ['quota', '*/wal/*', FULL],
  'a write that hangs': ['hanging-sync', '*/state.db-wal', HANGS],
} as const;

function createHost(): { confdir: string; file: string } {
  const confdir = scratch();
  const file = join(confdir, 'out');
  writeFiles(confdir, {
    'conf.d/app.toml': `[template]\nsrc = "app.tmpl"\ndest = "${file}"\nkeys = ["/app"]\n`,
    'templates/app.tmpl': '{{getv "/app" "none"}}',
  });
  return { confdir, file };
}

const confetctl = (endpoint: string, ...args: string[]) => runConfetctl([`--endpoints=${endpoint}`, ...args]);
const get = (endpoint: string, path: string) => fetch(`http://${endpoint}${path}`);
const unwrapped = (text: string): string => text.replaceAll(/\s+/g, ' ');

/**
 * Writes up to `megabytes` through `via`, until the member at `endpoint` isn't ready. Returns the error of the last write
 * that failed. A member goes on applying entries until 32 MiB wait for its disk, so a write that fails before that, as
 * during an election, is repeated.
 */
async function writeUntilStalled(via: string, endpoint: string, megabytes = 100): Promise<unknown> {
  const channel = channelTo(via);
  onTestFinished(() => channel.close());
  const isReady = async (): Promise<boolean> => (await get(endpoint, '/readyz/render')).ok;
  let failure: unknown;
  for (let count = 0; count < megabytes && (await isReady()); count++) {
    const request = put(`/large/${count}`, 'x'.repeat(1_000_000));
    await eventually(async () => {
      const result = await unary(channel, KVService.put, request, 5_000);
      if ('response' in result) return;
      failure = result;
      if (await isReady())
        throw new Error(`the member is ready, but a write fails: ${JSON.stringify(result)}`);
    });
  }
  await eventually(async () => expect((await get(endpoint, '/readyz/render')).status).toBe(503), {
    timeoutMs: 15_000,
  });
  return failure;
}

async function expectStalled(endpoint: string, cause: RegExp): Promise<void> {
  expect(await (await get(endpoint, '/readyz/render')).text()).toContain('source lost');
  expect(await (await get(endpoint, '/health')).text()).toMatch(cause);
  expect(await exportedProblems(endpoint)).toContain('critical MemberStalled');
  for (const args of [['status'], ['status', '--local'], ['put', '/app', 'refused']]) {
    const { code, stdout, stderr } = await confetctl(endpoint, ...args);
    expect([code, unwrapped(stdout + stderr)], args.join(' ')).toEqual([1, expect.stringMatching(cause)]);
  }
}

async function expectRecovery(endpoint: string, file: string): Promise<void> {
  const succeeds = (...args: string[]) =>
    eventually(async () => expect(await confetctl(endpoint, ...args)).toMatchObject({ code: 0 }), {
      timeoutMs: 40_000,
    });
  await succeeds('put', '/app', 'recovered');
  await waitForFile(file, (text) => text === 'recovered');
  await succeeds('status');
  expect((await get(endpoint, '/readyz/render')).status).toBe(200);
}

describe.skipIf(!hasCompiler || CLUSTER_KIND === 'etcd')('a stalled member', { timeout: 150_000 }, () => {
  test.each(Object.entries(FAULTS))(
    'alone, with %s, names it and recovers',
    async (_, [fault, files, cause]) => {
      const disk = new FaultyDisk(scratch());
      const { confdir, file } = createHost();
      const dataDir = join(disk.directory, 'data');
      const daemon = await Daemon.start({ dataDir, args: ['--confdir', confdir], env: disk.env });
      onTestFinished(async () => {
        await daemon.kill();
      });
      const { endpoint } = daemon;
      await expectRecovery(endpoint, file);
      disk.begin(fault, files);
      const failure = await writeUntilStalled(endpoint, endpoint);
      // The write that is the first to meet a full disk names it too.
      if (fault === 'quota') expect(JSON.stringify(failure)).toMatch(cause);
      await expectStalled(endpoint, cause);
      disk.end(fault);
      await expectRecovery(endpoint, file);
    },
  );

  test.each([
    ['follower', 'a full disk for the state'],
    ['leader', 'a write that hangs'],
  ] as const)('that is the %s, with %s, is offline for the others', async (role, name) => {
    const [fault, files, cause] = FAULTS[name];
    const disk = new FaultyDisk(scratch());
    const { confdir, file } = createHost();
    const cluster = await Cluster.start({
      renders: true,
      args: (member) => ['--confdir', member === 'm1' ? confdir : createHost().confdir],
      dataDir: (member) => (member === 'm1' ? join(disk.directory, 'data') : undefined),
      env: disk.env,
    });
    onTestFinished(() => cluster.close());
    const [stalled, other] = [cluster.member('m1'), cluster.member('m2')];
    const wanted = role === 'leader' ? stalled : other;
    const leader = await cluster.leader();
    await leader.call(MaintenanceService.moveLeader, { targetID: await cluster.idOf(wanted, leader) });
    await expectRecovery(stalled.endpoint, file);
    disk.begin(fault, files);
    await writeUntilStalled(other.endpoint, stalled.endpoint, 40);
    await expectStalled(stalled.endpoint, cause);
    expect((await confetctl(stalled.endpoint, 'get', '/app')).stderr).toMatch(cause);
    await eventually(
      async () => {
        const { code, stdout } = await confetctl(other.endpoint, 'status');
        expect([code, stdout]).toEqual([1, expect.stringContaining('1 offline')]);
        expect(unwrapped(stdout)).toMatch(cause);
      },
      { timeoutMs: 30_000 },
    );
    disk.end(fault);
    await expectRecovery(stalled.endpoint, file);
  });

  test("that has no space for the leader's snapshot names the disk and recovers", async () => {
    const disk = new FaultyDisk(scratch());
    const { confdir, file } = createHost();
    const cluster = await Cluster.start({
      renders: true,
      args: (member) => [
        '--snapshot-count=10',
        ...(member === 'm1' ? ['--confdir', confdir] : ['--no-render']),
      ],
      dataDir: (member) => (member === 'm1' ? join(disk.directory, 'data') : undefined),
      env: disk.env,
    });
    onTestFinished(() => cluster.close());
    const [stalled, other] = [cluster.member('m1'), cluster.member('m2')];
    await expectRecovery(stalled.endpoint, file);
    await stalled.stop();
    // The others retain the oldest segment of their logs.
    await cluster.waitForStableLeader(cluster.others(stalled));
    for (let count = 0; count < (2.25 * SEGMENT_BYTES) / 1_000_000; count++)
      await other.call(KVService.put, put('/large', 'x'.repeat(1_000_000)));
    disk.begin('quota', '*/db.tmp*');
    await stalled.restart();
    await eventually(async () => expect(await (await get(stalled.endpoint, '/health')).text()).toMatch(FULL));
    await expectStalled(stalled.endpoint, FULL);
    disk.end('quota');
    await expectRecovery(stalled.endpoint, file);
  });
});
