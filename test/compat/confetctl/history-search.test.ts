import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { localTime } from '../../../src/cli/output/time.ts';
import { confetctl } from '../../support/confetctl.ts';
import { Daemon, scratch } from '../../support/daemon.ts';
import { eachEtcd } from '../../support/stores.ts';

const startProxy = (backendFlags: readonly string[]) =>
  Daemon.start({ args: [...backendFlags, '--proxy', 'on', '--report=false', '--confdir', scratch()] });

describe('times and authors', () => {
  let daemon: Daemon;
  const times = new Map<number, string>();
  const timeOf = (revision: number): string => times.get(revision) ?? '';
  const shown = (revision: number): string => localTime(Date.parse(timeOf(revision)));
  const as = (user: string, ...args: readonly string[]) =>
    confetctl(['--endpoints', daemon.endpoint, '--user', `${user}:pw`, ...args]);
  const root = (...args: readonly string[]) => as('root', ...args);
  const revisions = async (...args: readonly string[]): Promise<number[]> => {
    const { stdout, stderr } = await root('history', '-w', 'json', ...args);
    expect(stderr).toBe('');
    return (JSON.parse(stdout).changes ?? []).map(({ revision }: { revision: number }) => revision);
  };

  beforeAll(async () => {
    daemon = await Daemon.start({ args: ['--no-render'] });
    for (const command of [
      'user add root:pw',
      'user grant-role root root',
      'user add alice:pw',
      'role add web',
      'role grant-permission web readwrite /web --prefix',
      'user grant-role alice web',
      'auth enable',
    ])
      expect(await confetctl(['--endpoints', daemon.endpoint, ...command.split(' ')])).toMatchObject({
        exitCode: 0,
      });
    // Revisions 2 to 6.
    await root('put', '/web/a', 'two');
    await as('alice', 'put', '/web/a', 'three');
    await root('put', '/other', 'four');
    await as('alice', 'put', '/web/b', 'five');
    await root('put', '/web/a', 'six');
    for (const { revision, time } of JSON.parse((await root('history', '-w', 'json')).stdout).changes)
      times.set(revision, time);
  }, 60_000);
  afterAll(() => daemon?.stop());

  test('--since and --rev include both ends, as revisions or times', async () => {
    expect(await revisions('--since=3', '--rev=5')).toEqual([5, 4, 3]);
    expect(await revisions('--since', timeOf(3), '--rev', timeOf(5))).toEqual([5, 4, 3]);
    expect(await revisions('--since', timeOf(3), '/web/a')).toEqual([6, 3]);
    expect(await revisions('--rev=1h')).toEqual([]);
    expect((await root('history', '--since', timeOf(3))).stdout).not.toContain('begins');
  });

  test('--author selects before --limit counts, and a misspelt name lists the authors', async () => {
    expect(await revisions('--author=alice')).toEqual([5, 3]);
    expect(await revisions('--author=root', '--limit=2')).toEqual([6, 4]);
    expect((await root('history', '--author=alcie')).stdout).toBe(
      'no changes by "alcie", only by root, alice\n',
    );
  });

  test('a narrow user searches her keys, also through a store proxy', async () => {
    const proxy = await startProxy([
      '--backend=etcdv3',
      '--node',
      daemon.url,
      '--basic-auth',
      '--username=root',
      '--password=pw',
    ]);
    onTestFinished(async () => {
      await proxy.stop();
    });
    const args = ['--endpoints', proxy.endpoint, '--user=alice:pw', 'history', '--since', timeOf(4)];
    expect((await confetctl([...args, '--prefix', '/web/'])).stdout).toMatch(/^6 .*\n5 .*\n$/);
    expect((await confetctl(args)).stderr).toContain('so add a prefix');
  });

  test.each([
    ['history --since=9999-01-01', 'is in the future'],
    ['history --since=99', '--since 99 is a future revision'],
    ['history --since=1h --rev=2h', '--since is after --rev'],
    ['history --since=', 'expected a revision'],
    ['history --author=', '--author names nobody'],
    ['rollback /web --revision=9999-01-01', 'is in the future'],
    ['rollback /web --revision=0', 'must be at least 1'],
    ['rollback /web --revision=1h', 'the history begins at revision 2'],
  ])('%s fails', async (command, problem) => {
    const { exitCode, stdout, stderr } = await root(...command.split(' '));
    expect([exitCode > 0, stdout, stderr]).toEqual([true, '', expect.stringContaining(problem)]);
  });

  test('rollback prints the revision that it has chosen', async () => {
    const preview = await root('rollback', '/web', '--revision', timeOf(5), '--dry-run', '-w', 'json');
    expect(JSON.parse(preview.stdout)).toMatchObject({ chosen_revision: 5, revisions: [] });
    const justBefore = new Date(Date.parse(timeOf(5)) - 1);
    expect((await as('alice', 'rollback', '/web', '--revision', justBefore.toISOString())).stdout).toBe(
      `chose revision 4, which has the keys as they were at ${localTime(justBefore.getTime())}\nrevision 7: 1 put, 1 deleted\n`,
    );
    expect((await root('get', '--prefix', '/web/')).stdout).toBe('/web/a\nthree\n');
  });

  test('--since shows all that is left, and where the history begins', async () => {
    const puts = Array.from({ length: 120 }, (_, at) => `put /many/${at} 1\n`).join('');
    await confetctl(['--endpoints', daemon.endpoint, '--user=root:pw', 'txn'], `\n${puts}\n\n`);
    expect(await revisions('--since=1h', '--prefix', '/many/')).toHaveLength(120);
    expect((await root('history', '--since=1h', '/other')).stdout).toContain(
      `\nthe history begins at revision 2 (${shown(2)})\n`,
    );
    await root('compact', '--physical', '4');
    const beginning = `the history begins at revision 4 (${shown(4)})`;
    const { stdout, exitCode } = await root('history', '--since=1h', '/web/a');
    expect([exitCode, ...stdout.split('\n')]).toEqual([
      0,
      expect.stringMatching(/^7 /),
      expect.stringMatching(/^6 /),
      `${beginning}: the changes up to it were compacted`,
      '',
    ]);
    expect(JSON.parse((await root('history', '--since=1h', '-w', 'json')).stdout).begins).toEqual({
      revision: 4,
      time: timeOf(4),
    });
    expect(await root('rollback', '/web', '--revision', timeOf(3))).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining(beginning),
    });
    expect((await root('rollback', '/web', '--revision', timeOf(4))).stdout).toContain('chose revision 4,');
  });
});

// The proxy answers as an older member does: with changes, but without the position of a time.
test.for(eachEtcd({ cheap: true }))('with $name, only revisions can be asked for', async ({ start }) => {
  const store = await start();
  onTestFinished(async () => {
    await store.stop();
  });
  const proxy = await startProxy(store.backendFlags);
  onTestFinished(async () => {
    await proxy.stop();
  });
  for (const value of ['1', '2']) await store.confetctl('put', '/a', value);
  for (const { endpoint } of [store, proxy]) {
    const run = (command: string) => confetctl(['--endpoints', endpoint, ...command.split(' ')]);
    expect((await run('history --since=3')).stdout).toMatch(/^3 .*\n$/);
    for (const command of [
      'history --since=1h',
      'history --rev=1h',
      'history --author=a',
      'rollback /a --revision=1s',
    ])
      expect(await run(command), command).toEqual({
        exitCode: 1,
        stdout: '',
        stderr: expect.stringContaining("can't search by time or author"),
      });
  }
});
