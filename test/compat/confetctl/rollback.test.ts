import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { listSyncKey } from '../../../src/fleet/keys.ts';
import { confetctl } from '../../support/confetctl.ts';
import { type RealEtcd, startEtcd } from '../../support/etcd.ts';
import { peers } from '../../support/peers.ts';

describe.skipIf(!peers('etcd'))('rollback against a real etcd', () => {
  let etcd: RealEtcd;
  let prefix = '';
  let number = 0;
  beforeAll(async () => {
    etcd = await startEtcd();
  });
  afterAll(() => etcd.stop());
  beforeEach(() => {
    prefix = `/p${++number}/`;
  });
  const ctl = (...args: readonly string[]) => confetctl([`--endpoints=${etcd.endpoint}`, ...args]);
  async function put(key: string, value: string, ...flags: readonly string[]): Promise<number> {
    const { stdout } = await ctl('put', `${prefix}${key}`, value, '-w', 'json', ...flags);
    return (JSON.parse(stdout) as { header: { revision: number } }).header.revision;
  }
  const all = async (): Promise<string[]> =>
    (await ctl('get', '--prefix', prefix)).stdout.trim().replaceAll(prefix, '').split('\n');
  const grant = async () => /lease ([0-9a-f]+) /.exec((await ctl('lease', 'grant', '600')).stdout)?.[1] ?? '';
  const leaseOf = async (key: string) =>
    BigInt(/"Lease" : (\d+)/.exec((await ctl('get', `${prefix}${key}`, '-w', 'fields')).stdout)?.[1] ?? -1);

  test('restores changed and deleted keys and deletes newer ones, in one revision', async () => {
    await put('a', '1');
    await put('b', '1');
    const revision = await put('c', '1');
    await put('a', '2');
    await ctl('del', `${prefix}b`);
    await put('d', 'new');
    await ctl('put', `${prefix.slice(0, -1)}-other`, 'left alone');
    const dry = await ctl('rollback', prefix, `--revision=${revision}`, '--dry-run');
    expect(dry.stdout).toMatch(
      /^~ \S+a {2}"2" .+ "1"\n\+ \S+b {2}"1"\n- \S+d {2}"new"\n\nnothing was checked/,
    );
    expect(await all()).toEqual(['a', '2', 'c', '1', 'd', 'new']);
    const run = await ctl('rollback', prefix, `--revision=${revision}`);
    expect(run).toMatchObject({ exitCode: 0, stderr: '' });
    expect(run.stdout).toMatch(/^revision \d+: 2 put, 1 deleted\n$/);
    expect(await all()).toEqual(['a', '1', 'b', '1', 'c', '1']);
    expect((await ctl('get', '--print-value-only', `${prefix.slice(0, -1)}-other`)).stdout).toBe(
      'left alone\n',
    );
    const again = await ctl('rollback', prefix, `--revision=${revision}`);
    expect(again.stdout).toBe('nothing to do: the keys already match that revision\n');
  });

  test('restores several keys together, and no key whose name only begins like theirs', async () => {
    await put('a/b', '1');
    const revision = await put('port', '1');
    for (const key of ['a/b', 'port', 'port2']) await put(key, '2');
    const run = await ctl(
      'rollback',
      ...['port', 'a', 'a/b', 'por'].map((key) => prefix + key),
      `--revision=${revision}`,
    );
    expect(run.stdout).toMatch(/^revision \d+: 2 put, 0 deleted\n$/);
    expect(run.stderr).toContain(`no key at or below ${prefix}por,`);
    expect(await all()).toEqual(['a/b', '1', 'port', '1', 'port2', '2']);
  });

  test('warns if a list sync is going to undo it', async () => {
    const revision = await put('followed/a', '1');
    await put('other', '1');
    await put('followed/a', '2');
    const listSync = { by: 'root@lb1', prefix: `${prefix}followed/`, prunes: true };
    await ctl('put', '--ttl=600', listSyncKey(listSync.prefix), listSync.by);
    await ctl('put', '--ttl=600', `${listSyncKey(listSync.prefix)}current`, '1');
    await ctl('put', `${listSyncKey(listSync.prefix)}followed`, JSON.stringify(listSync));
    const stderr = async (key: string) =>
      (await ctl('rollback', prefix + key, `--revision=${revision}`)).stderr;
    expect(await stderr('followed/a')).toContain(`warning: ${prefix}followed/ follows a source`);
    expect(await stderr('other')).toBe('');
    await ctl('del', '--prefix', listSyncKey(listSync.prefix));
  });

  test('uses several transactions if --max-txn-ops requires it, and reports their revisions', async () => {
    let revision = 0;
    for (let at = 0; at < 25; at++) revision = await put(`k${String(at).padStart(2, '0')}`, 'old');
    await ctl('del', '--prefix', prefix);
    const run = await ctl('rollback', prefix, `--revision=${revision}`, '--max-txn-ops=9', '-w', 'json');
    const { put: count, deleted, revisions } = JSON.parse(run.stdout) as Record<string, number[]>;
    expect([count, deleted, revisions?.length]).toEqual([25, 0, 3]);
    expect((await all()).length).toBe(50);
  });

  test('splits values that together exceed the request size limit', async () => {
    const big = 'x'.repeat(800_000);
    await put('a', big);
    const revision = await put('b', big);
    await ctl('del', '--prefix', prefix);
    const run = await ctl('rollback', prefix, `--revision=${revision}`);
    expect(run.stdout).toMatch(/^revisions \d+ to \d+: 2 put, 0 deleted\n$/);
  });

  test('keeps the lease of an existing key, and skips a key whose lease is gone', async () => {
    const [kept, revoked] = [await grant(), await grant()];
    await put('here', '1', `--lease=${kept}`);
    const revision = await put('gone', '1', `--lease=${revoked}`);
    await put('here', '2', `--lease=${kept}`);
    await ctl('lease', 'revoke', revoked);
    const run = await ctl('rollback', prefix, `--revision=${revision}`);
    expect(run.stderr).toBe(`${prefix}gone was attached to a lease that is gone: it is not restored\n`);
    expect(await all()).toEqual(['here', '1']);
    expect(await leaseOf('here')).toBe(BigInt(`0x${kept}`));
  });

  test('gives each key back its lease, or its lack of one, also if its value is the same', async () => {
    const [first, second] = [await grant(), await grant()];
    await put('permanent', '1');
    await put('same', '1');
    await put('deleted', '1', `--lease=${first}`);
    await put('detached', '1', `--lease=${first}`);
    const revision = await put('moved', '1', `--lease=${first}`);
    await put('permanent', '2', `--lease=${second}`);
    await put('same', '1', `--lease=${second}`);
    await ctl('del', `${prefix}deleted`);
    await put('detached', '2');
    await put('moved', '2', `--lease=${second}`);
    const { stdout } = await ctl('rollback', prefix, `--revision=${revision}`, '--dry-run');
    const preview = Buffer.from(stdout, 'latin1').toString();
    expect(preview).toContain(`same  "1" → "1", lease ${second} → none\n`);
    expect(preview).toContain(`moved  "2" → "1", lease ${second} → ${first}\n`);
    const run = await ctl('rollback', prefix, `--revision=${revision}`);
    expect(run).toMatchObject({ exitCode: 0, stderr: '', stdout: expect.stringContaining('5 put') });
    const id = BigInt(`0x${first}`);
    const keys = ['permanent', 'same', 'deleted', 'detached', 'moved'];
    expect(await Promise.all(keys.map(leaseOf))).toEqual([0n, 0n, id, id, id]);
  });

  test('refuses if only keys whose lease has ended are left, but not for one that has registered again', async () => {
    const ended = await grant();
    await put('again', 'up', `--lease=${ended}`);
    const revision = await put('changed', '1', `--lease=${ended}`);
    await ctl('lease', 'revoke', ended);
    await put('again', 'up', '--ttl=600');
    await put('changed', '2');
    const run = await ctl('rollback', prefix, `--revision=${revision}`);
    expect(run.exitCode).toBe(1);
    expect(run.stderr).toMatch(/^\S+changed was attached to a lease that is gone.*\n.*nothing was restored/);
    expect(await all()).toEqual(['again', 'up', 'changed', '2']);
    expect(await ctl('rollback', `${prefix}again`, `--revision=${revision}`)).toMatchObject({ exitCode: 0 });
  });

  test('leaves a leased key that is newer than the revision, such as a registered service', async () => {
    const revision = await put('a', '1');
    await put('a', '2');
    await put('server', 'up', '--ttl=600');
    const run = await ctl('rollback', prefix, `--revision=${revision}`);
    expect(run.stderr).toBe(`${prefix}server is attached to a lease: it is not deleted\n`);
    expect(await all()).toEqual(['a', '1', 'server', 'up']);
  });

  test("reports missing arguments and the server's errors", async () => {
    expect((await ctl('rollback', prefix)).stderr).toContain('found no change at or below');
    expect((await ctl('rollback', '--revision=3')).stderr).toContain('rollback needs a key or a prefix');
    const future = await ctl('rollback', prefix, '--revision=999999');
    expect(future).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining('required revision is a future revision'),
    });
    const revision = await put('a', '1');
    await put('a', '2');
    await put('a', '3');
    await ctl('compaction', String(revision + 2));
    const past = await ctl('rollback', prefix, `--revision=${revision}`);
    expect(past.stderr).toContain('required revision has been compacted');
  });
});
