// Which members of a cluster `--wait` waits for, and what `status` says of them.

import { mkdir, readdir } from 'node:fs/promises';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster, NO_RECONFIG_CHECK } from '../../support/cluster.ts';
import { confetctl } from '../../support/confetctl.ts';
import { Daemon, directoryWith, eventually, spawnConfetd } from '../../support/daemon.ts';

function confdir(): string {
  const dest = `${directoryWith({})}/web.conf`;
  return directoryWith({
    'conf.d/web.toml': `[template]\nsrc = "web.tmpl"\ndest = "${dest}"\nkeys = ["/web"]\n`,
    'templates/web.tmpl': '{{getv "/web" "none"}}\n',
  });
}

test('a renamed member leaves no stopped host behind', { timeout: CLUSTER_TEST_TIMEOUT_MS }, async () => {
  const args = ['--confdir', confdir(), '--name=b'];
  const member = await Daemon.start({ args });
  const flags = [
    '--backend=etcdv3',
    `--node=${member.url}`,
    '--watch',
    '--name=other',
    '--confdir',
    confdir(),
  ];
  const other = spawnConfetd(flags);
  onTestFinished(async () => {
    await Promise.all([other.end('SIGKILL'), member.stop()]);
  });
  const records = async () => (await member.confetctl('get', '--prefix', '--keys-only', '/_confetd/')).stdout;
  await eventually(async () => expect(await records()).toContain('members/b'));
  await member.stop();
  args.splice(-1, 1, '--name=lb2');
  await member.restart();
  await eventually(async () => expect(await records()).toContain('members/lb2'));
  expect(await records()).not.toMatch(/\/b$/m);
});

describe('two members that report, one that does not, and one without files', {
  timeout: CLUSTER_TEST_TIMEOUT_MS,
}, () => {
  const backups = `${directoryWith({})}/backups`;
  const schedule = ['--snapshot-dir', backups, '--snapshot-every=1s'];
  const FLAGS: Readonly<Record<string, readonly string[]>> = {
    m2: schedule,
    m3: ['--report=false'],
    m4: ['--no-render', ...schedule],
  };
  let cluster: Cluster;
  const ctl = (line: string, endpoints = cluster.member('m1').endpoint) =>
    confetctl(['--endpoints', endpoints, ...line.split(' ')]);

  beforeAll(async () => {
    const args = (name: string) => ['--confdir', confdir(), ...NO_RECONFIG_CHECK, ...(FLAGS[name] ?? [])];
    cluster = await Cluster.start({ kind: 'confetd', size: 4, renders: true, args });
  }, CLUSTER_TEST_TIMEOUT_MS);
  afterAll(() => cluster?.close());

  test('the one that does not report has to be left out', async () => {
    expect(await ctl('put --wait --hosts !m3 /web 1')).toMatchObject({
      exitCode: 0,
      stdout: 'OK\nm1  up to date\nm2  up to date\n',
    });
    expect(await ctl('put --wait /web 2')).toMatchObject({
      exitCode: 1,
      stdout: '',
      stderr: expect.stringMatching(/nothing was stored: m3 .*--report=false.*--hosts '!m3'/),
    });
  });

  test('--local reaches it, but picks none of several endpoints', async () => {
    const line = 'put --wait --local /web 3';
    expect(await ctl(line, cluster.endpoints)).toMatchObject({ exitCode: 128, stdout: '' });
    expect(await ctl(line, cluster.member('m3').endpoint)).toMatchObject({
      exitCode: 0,
      stdout: expect.stringContaining('web.conf'),
    });
  });

  test('backups that fail are an error in the status until they succeed, but fail no health check', async () => {
    const told = async (line: string, endpoint?: string) => {
      const { exitCode, stdout } = await ctl(line, endpoint);
      return [
        exitCode,
        ...(stdout.match(/^\w+: members? [m\d, ]+(?=: no snapshot was saved: the\sdir)/gm) ?? []),
      ];
    };
    expect(await told('status')).toEqual([1, 'error: members m2, m4']);
    expect(await told('status --local', cluster.member('m2').endpoint)).toEqual([0, 'warning: member m2']);
    expect(await told('status --local')).toEqual([0]);
    await mkdir(backups);
    await eventually(async () => expect(await told('status')).toEqual([0]));
    expect(await readdir(backups)).not.toEqual([]);
  });

  test('drains and strict waits count a removed member until it is forgotten', async () => {
    await cluster.member('m2').kill();
    await cluster.waitForStableLeader(cluster.others(cluster.member('m2')));
    const removal = await ctl('member remove m2');
    expect(removal).toMatchObject({ exitCode: 0, stderr: expect.stringContaining('confetctl forget m2 ') });
    expect(await ctl('put --wait --hosts !m3 /web 4')).toMatchObject({
      exitCode: 0,
      stdout: 'OK\nm1  up to date\n',
      stderr: expect.stringContaining('were removed: m2'),
    });
    const expectCounted = async (): Promise<void> => {
      for (const flag of ['--drain=127.0.0.1:1', '--strict'])
        expect(await ctl(`wait ${flag} --hosts !m3 --timeout 1s`)).toMatchObject({
          exitCode: 1,
          stdout: expect.stringMatching(/^m2 /m),
        });
    };
    await expectCounted();
    // Ends the report as --report-ttl would.
    for (const kind of ['alive', 'hosts']) await ctl(`del /_confetd/${kind}/m2`);
    await expectCounted();
    expect((await ctl('status')).stdout).toMatch(/^OFFLINE +m2/m);

    expect(await ctl('forget m2')).toMatchObject({ exitCode: 0 });
    expect(await ctl('wait --strict --hosts !m3')).toMatchObject({ exitCode: 0 });
    expect((await ctl('status')).stdout).not.toContain('m2');
  });
});
