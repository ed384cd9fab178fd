import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Child, type Result, run } from '../../support/child.ts';
import { Daemon, eventually, runConfetctl, scratch } from '../../support/daemon.ts';
import { type RealEtcd, startEtcd, startEtcdProgram } from '../../support/etcd.ts';
import { etcdVersion, newestEtcd, type PeerName, peer, peers } from '../../support/peers.ts';
import { Rpc } from './rpc.ts';
import { delOp, putOp } from './txn-ops.ts';

const etcdctl = (...args: readonly string[]): Promise<Result> =>
  run(peer('etcdctl') as string, args, { env: { ETCDCTL_API: '3' } });

/** The program that restores and checks snapshots. Since 3.6, etcdctl no longer does. */
const tool: PeerName = etcdVersion()?.startsWith('3.4.') === true ? 'etcdctl' : 'etcdutl';
const snapshotTool = (...args: readonly string[]): Promise<Result> =>
  run(peer(tool) as string, ['snapshot', ...args], { env: { ETCDCTL_API: '3' } });

async function output(endpoint: string, ...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await etcdctl('--endpoints', endpoint, ...args);
  expect({ code, stderr }).toMatchObject({ code: 0 });
  return stdout;
}

/** Writes keys with several generations and revisions, some of them compacted, and one key with a lease. */
async function fill(endpoint: string): Promise<void> {
  const put = (key: string, value: string, ...flags: readonly string[]) =>
    output(endpoint, 'put', key, value, ...flags);
  await put('old', 'deleted before the compaction');
  await output(endpoint, 'del', 'old');
  for (const value of ['1', '2', '3']) await put('a', value);
  await put('b', 'written once, before the compaction');
  await put('c', 'deleted after the compaction');
  await output(endpoint, 'compact', '8');
  const lease = (await output(endpoint, 'lease', 'grant', '3000')).split(' ')[1] as string;
  await put('leased', 'value', `--lease=${lease}`);
  await put('a', '4');
  await output(endpoint, 'del', 'c');
  await put('c', 'a new life');
  await put('big', 'v'.repeat(100_000));
  await output(endpoint, 'del', 'b');
}

/** Returns all that a client can observe: every revision, the events since the compaction, and the leases. */
async function observableState(endpoint: string): Promise<unknown> {
  const read = async (revision: number) => {
    const { code, stdout } = await etcdctl(
      '--endpoints',
      endpoint,
      'get',
      '',
      '--prefix',
      `--rev=${revision}`,
      '-w=json',
    );
    return code === 0 ? JSON.parse(stdout).kvs : 'compacted';
  };
  const { header } = JSON.parse(await output(endpoint, 'get', 'x', '-w=json'));
  const revisions: unknown[] = [];
  for (let revision = 1; revision <= header.revision; revision++) revisions.push(await read(revision));
  const leases = (await output(endpoint, 'lease', 'list')).trim().split('\n').slice(1);
  const leaseKeys: string[] = [];
  for (const lease of leases) {
    const ttl = await output(endpoint, 'lease', 'timetolive', lease, '--keys');
    leaseKeys.push(ttl.replace(/remaining\(\d+s\)/, ''));
  }
  return {
    revision: header.revision,
    revisions,
    leaseKeys,
    history: await history(endpoint, 9),
  };
}

/** The events from a revision on, up to the last one of {@link fill}. */
async function history(endpoint: string, revision: number): Promise<string> {
  const args = ['--endpoints', endpoint, 'watch', '', '--prefix', `--rev=${revision}`];
  const watch = new Child(peer('etcdctl') as string, args, { env: { ETCDCTL_API: '3' } });
  // The empty value is a line too, which etcdctl writes separately.
  await watch.printed('DELETE\nb\n\n');
  await watch.end('SIGINT');
  return watch.stdout;
}

/** A restored member has the default identity, so it must advertise the default URLs. */
const advertise = { client: 'http://localhost:2379', peer: 'http://localhost:2380' };

describe.skipIf(!peers('etcd', 'etcdctl', tool))('snapshots and stock etcd', () => {
  const file = join(scratch(), 'snapshot.db');
  let daemon: Daemon;
  let etcd: RealEtcd;
  beforeAll(async () => {
    daemon = await Daemon.start({ args: ['--no-render'] });
    await fill(daemon.endpoint);
  });
  afterAll(async () => {
    await daemon?.stop();
    await etcd?.stop();
  });

  test('etcd restores a snapshot of confetd with the same revisions, history and leases', async () => {
    await output(daemon.endpoint, 'snapshot', 'save', file);
    const status = await runConfetctl(['snapshot', 'status', file, '-w', 'json']);
    expect(JSON.parse(status.stdout)).toMatchObject({ version: '3.6.0' });
    const dataDir = join(scratch(), 'restored');
    expect(await snapshotTool('restore', file, '--data-dir', dataDir)).toMatchObject({ code: 0 });
    etcd = await startEtcd('--data-dir', dataDir);
    expect(await observableState(etcd.endpoint)).toEqual(await observableState(daemon.endpoint));
  });

  test('a key that one transaction has deleted and put is a new key in etcd too', async () => {
    const source = await Daemon.start({ args: ['--no-render'] });
    const rpc = new Rpc(source.endpoint);
    await rpc.put('a');
    await rpc.txn({ success: [delOp('a', '\0'), putOp('a')] });
    rpc.close();
    const [saved, dataDir] = [join(scratch(), 'replaced.db'), join(scratch(), 'restored')];
    await output(source.endpoint, 'snapshot', 'save', saved);
    await source.stop();
    expect(await snapshotTool('restore', saved, '--data-dir', dataDir)).toMatchObject({ code: 0 });
    const restored = await startEtcd('--data-dir', dataDir);
    await output(restored.endpoint, 'put', 'a', 'again');
    const { kvs } = JSON.parse(await output(restored.endpoint, 'get', 'a', '-w=json'));
    await restored.stop();
    expect(kvs).toMatchObject([{ create_revision: 3, version: 2 }]);
  });

  test('saving a snapshot leaves no files in the data directory', async () => {
    await eventually(async () =>
      expect(await readdir(join(daemon.dataDir, 'member/snap'))).toEqual(['FORMAT', 'db']),
    );
  });

  test('confetd starts from a snapshot of etcd that confetctl saves, checks and restores', async () => {
    const saved = join(scratch(), 'etcd.db');
    const save = await runConfetctl(['--endpoints', etcd.endpoint, 'snapshot', 'save', saved]);
    expect(save).toMatchObject({ code: 0, stdout: expect.stringContaining(`Snapshot saved at ${saved}\n`) });
    const ours = await runConfetctl(['snapshot', 'status', saved, '-w', 'json']);
    const theirs = await snapshotTool('status', saved, '-w', 'json');
    const { hash, revision, totalSize } = JSON.parse(theirs.stdout);
    expect(JSON.parse(ours.stdout)).toMatchObject({ hash, revision, totalSize, totalKey: 4 });
    const dataDir = join(scratch(), 'restored');
    expect(await runConfetctl(['snapshot', 'restore', saved, '--data-dir', dataDir])).toMatchObject({
      code: 0,
      stdout: `Restored revision ${revision} to ${dataDir}\n`,
    });
    const restored = await Daemon.start({ dataDir, advertise, args: ['--no-render'] });
    expect(await observableState(restored.endpoint)).toEqual(await observableState(etcd.endpoint));
    expect(await output(restored.endpoint, 'put', 'goes', 'on')).toBe('OK\n');
    await restored.stop();
  });

  test('with --bump-revision, clients never see the revision decrease', async () => {
    const dataDir = join(scratch(), 'bumped');
    const flags = ['--bump-revision', '1000000', '--mark-compacted'];
    expect(await runConfetctl(['snapshot', 'restore', file, '--data-dir', dataDir, ...flags])).toMatchObject({
      code: 0,
    });
    const restored = await Daemon.start({ dataDir, advertise, args: ['--no-render'] });
    const { header, kvs } = JSON.parse(await output(restored.endpoint, 'get', 'c', '-w=json'));
    expect([header.revision, kvs[0].mod_revision]).toEqual([1_000_014, 12]);
    const old = await etcdctl('--endpoints', restored.endpoint, 'get', 'c', '--rev=14');
    expect(old.stderr).toContain('required revision has been compacted');
    // Save and restore again: this snapshot's newest change is older than its revision.
    const again = join(scratch(), 'again.db');
    await output(restored.endpoint, 'snapshot', 'save', again);
    await restored.stop();
    expect(
      await runConfetctl(['snapshot', 'restore', again, '--data-dir', `${dataDir}-again`]),
    ).toMatchObject({
      stdout: expect.stringContaining('Restored revision 1000014 '),
    });
  });

  test('rejects a corrupt, truncated or missing snapshot, and a data directory that is in use', async () => {
    const bytes = await readFile(file);
    const directory = scratch();
    const damaged = join(directory, 'damaged.db');
    const restore = async (path: string, ...flags: readonly string[]) => {
      const dataDir = join(directory, 'data');
      const { code, stderr } = await runConfetctl([
        'snapshot',
        'restore',
        path,
        '--data-dir',
        dataDir,
        ...flags,
      ]);
      return { code, stderr, created: await readdir(dataDir).catch(() => []) };
    };
    const rejectedWith = (reason: string) => ({
      code: 1,
      stderr: expect.stringContaining(reason),
      created: [],
    });
    await writeFile(
      damaged,
      Buffer.concat([bytes.subarray(0, 30_000), Buffer.from('?'), bytes.subarray(30_001)]),
    );
    expect(await restore(damaged)).toEqual(rejectedWith(`${damaged}: its SHA-256 doesn't match`));
    expect((await runConfetctl(['snapshot', 'status', damaged])).stderr).toContain(
      "its SHA-256 doesn't match",
    );
    await writeFile(damaged, bytes.subarray(0, 20_480));
    expect(await restore(damaged)).toEqual(rejectedWith(`${damaged}: it has no SHA-256 at its end`));
    expect(await restore(damaged, '--skip-hash-check')).toEqual(rejectedWith(`${damaged}: it is truncated`));
    expect(await restore(join(directory, 'none'))).toEqual(rejectedWith('there is no such file'));
    const { dataDir } = daemon;
    expect(await runConfetctl(['snapshot', 'restore', file, '--data-dir', dataDir])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('in use'),
    });
  });
});

const etcd37 = newestEtcd('etcd');

test.skipIf(etcd37 === undefined || !peers('etcdctl'))(
  'confetd starts from a snapshot of etcd 3.7, with its revisions, history, leases and users',
  async () => {
    const etcd = await startEtcdProgram(etcd37 as string, '--bcrypt-cost', '4');
    onTestFinished(() => etcd.stop());
    await fill(etcd.endpoint);
    const expected = await observableState(etcd.endpoint);
    for (const command of [
      'user add root:secret',
      'user grant-role root root',
      'role add web',
      'role grant-permission web read --prefix a',
      'user add web:w',
      'user grant-role web web',
      'auth enable',
    ])
      await output(etcd.endpoint, ...command.split(' '));
    const [saved, dataDir] = [join(scratch(), 'etcd.db'), join(scratch(), 'restored')];
    const save = await runConfetctl([
      '--endpoints',
      etcd.endpoint,
      '--user=root:secret',
      'snapshot',
      'save',
      saved,
    ]);
    expect(save).toMatchObject({ code: 0 });
    expect((await runConfetctl(['snapshot', 'status', saved])).stdout).toMatch(/, 3\.7\.0\n$/);
    expect(await runConfetctl(['snapshot', 'restore', saved, '--data-dir', dataDir])).toMatchObject({
      code: 0,
    });

    const restored = await Daemon.start({ dataDir, advertise, args: ['--no-render'] });
    onTestFinished(async () => {
      await restored.stop();
    });
    const asWeb = (...args: readonly string[]) =>
      etcdctl('--endpoints', restored.endpoint, '--user=web:w', ...args);
    expect(await asWeb('get', 'a')).toMatchObject({ stdout: 'a\n4\n' });
    for (const denied of [await asWeb('get', 'c'), await asWeb('put', 'a', '5')])
      expect(denied.stderr).toContain('permission denied');
    await output(restored.endpoint, '--user=root:secret', 'auth', 'disable');
    expect(await observableState(restored.endpoint)).toEqual(expected);
  },
);
