// Checked changes of one service end as if they had run one after another.

import { describe, expect, onTestFinished, test } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { confetctl } from '../../support/confetctl.ts';
import { Daemon, directoryWith, eventually } from '../../support/daemon.ts';

/** A configuration whose check fails without a server. */
const site = (suffix = '') =>
  directoryWith({
    'templates/web.tmpl': `{{range gets "/web/*/*"}}{{if ne .Value "off"}}server {{.Value}}\n{{end}}{{end}}${suffix}`,
    'conf.d/web.toml':
      '[template]\nsrc = "web.tmpl"\ndest = "web.conf"\nkeys = ["/web"]\nmin_entries = 0\nrender_timeout = "1m"\ncheck_cmd = "grep -q server {{.src}}"\n',
  });

async function oneMember(suffix?: string): Promise<readonly string[]> {
  const directory = site(suffix);
  const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
  onTestFinished(async () => {
    await daemon.kill();
  });
  return [daemon.endpoint];
}

async function twoMembers(...flags: readonly string[]): Promise<readonly string[]> {
  const cluster = await Cluster.start({
    size: 2,
    renders: true,
    args: () => ['--confdir', site(), ...flags],
  });
  onTestFinished(() => cluster.close());
  return cluster.members.map(({ endpoint }) => endpoint);
}

/** Runs a command at one of the endpoints, which `index` chooses. */
const runnerFor =
  (endpoints: readonly string[]) =>
  (line: string, index = 0, stdin = '') =>
    confetctl(['--endpoints', endpoints[index % endpoints.length] ?? '', ...line.split(' ')], stdin);

const keysOf = (count: number) => Array.from({ length: count }, (_, index) => `/web/${index}/server`);
const fileOf = (keys: readonly string[], value: string) => keys.map((key) => `${key}: "${value}"\n`).join('');
const codesOf = (runs: readonly { exitCode: number }[]) =>
  runs.map(({ exitCode }) => exitCode).toSorted((a, b) => a - b);

describe.each([
  ['one member', oneMember],
  ['two members', twoMembers],
])('through %s', (_name, start) => {
  test('of two changes that are each fine, but not together, one is refused', async () => {
    const ctl = runnerFor(await start());
    const keys = keysOf(2);
    for (const remove of [
      (key: string, index: number) => ctl(`del --check ${key}`, index),
      (key: string, index: number) => ctl('apply -', index, fileOf([key], 'off')),
      (key: string, index: number) => ctl(`put --wait ${key} off`, index),
      (key: string, index: number) => ctl('txn --wait', index, `\ndel ${key}\n\n\n`),
    ]) {
      expect(await ctl('apply - --wait', 0, fileOf(keys, 'on'))).toMatchObject({ exitCode: 0 });
      expect(codesOf(await Promise.all(keys.map(remove)))).toEqual([0, 1]);
      expect((await ctl('get --prefix /web/')).stdout).toMatch(/^on$/m);
    }
    expect((await ctl('get --prefix /_confetd/turns/')).stdout).toBe('');
  });

  test('a turn that is no longer renewed holds others up for a few seconds, and only its client can end it', async () => {
    const endpoints = await start();
    const ctl = runnerFor(endpoints);
    const turn = async (secret: string, fields: object) => {
      const body = JSON.stringify({ secret: btoa(secret.repeat(16)), ...fields });
      const url = `http://${endpoints[0]?.replace('http://', '')}/v3/render/turn`;
      return await (await fetch(url, { method: 'POST', body })).json();
    };
    expect(await ctl('put --wait /web/0/server on')).toMatchObject({ exitCode: 0 });
    expect(await turn('a', { keys: [btoa('/web/0/server')] })).toMatchObject({ is_held: true });
    await turn('b', { ends: true });
    expect(await ctl('put --wait /other 1', 1)).toMatchObject({ exitCode: 0 });
    expect(await ctl('put --check --timeout 1s /web/1/server on', 1)).toMatchObject({
      exitCode: 1,
      stderr: expect.stringMatching(/nothing was stored: .*other changes.*--check=false/s),
    });
    expect(await ctl('put --check /web/1/server on', 1)).toMatchObject({ exitCode: 0 });
  });
});

test('forty jobs with narrow roles all succeed, except the one that would remove the last server', async () => {
  const ctl = runnerFor(await twoMembers());
  const keys = keysOf(40);
  expect(await ctl('apply - --wait', 0, fileOf(keys, 'on'))).toMatchObject({ exitCode: 0 });
  for (const line of ['user add root:secret', 'user grant-role root root']) await ctl(line);
  for (const team of [0, 1]) {
    await ctl(`role add team${team}`);
    for (const key of keys.filter((_, index) => index % 2 === team))
      await ctl(`role grant-permission team${team} readwrite ${key}`);
    await ctl(`user add team${team}:secret`);
    await ctl(`user grant-role team${team} team${team}`);
  }
  await ctl('auth enable');
  const runs = await Promise.all(
    keys.map((key, index) => ctl(`del --check ${key} --user team${index % 2}:secret`, index)),
  );
  expect(runs.filter(({ exitCode }) => exitCode !== 0)).toMatchObject([
    { stderr: expect.stringContaining('nothing was written') },
  ]);
  expect((await ctl('get --prefix /web/ --print-value-only --user root:secret')).stdout).toBe('on\n');
}, 90_000);

test('jobs that wait for their turn go on when the leader dies, and leave the last server', async () => {
  const cluster = await Cluster.start({ size: 3, renders: true, args: () => ['--confdir', site()] });
  onTestFinished(() => cluster.close());
  const ctl = runnerFor([cluster.endpoints]);
  const keys = keysOf(8);
  expect(await ctl('apply - --wait', 0, fileOf(keys, 'on'))).toMatchObject({ exitCode: 0 });
  const leader = await cluster.leader();
  const jobs = Promise.all(keys.map((key) => ctl(`del --check ${key}`)));
  await eventually(async () => {
    const turns = (await ctl('get --prefix --keys-only /_confetd/turns/')).stdout.match(/turns/g);
    expect(turns?.length).toBeGreaterThan(2);
  });
  await leader.kill();
  const failures = (await jobs).filter(({ exitCode }) => exitCode !== 0).map(({ stderr }) => stderr);
  // The job that had its turn may have lost the answer to its write.
  expect(failures.filter((text) => !text.includes('nothing was written')).length).toBeLessThan(2);
  expect((await ctl('get --prefix /web/ --print-value-only')).stdout).toBe('on\n');
});

test('a checked deletion proceeds in a full store', async () => {
  const ctl = runnerFor(await twoMembers('--quota-backend-bytes', '1000000'));
  expect(await ctl('apply - --wait', 0, fileOf(keysOf(2), 'on'))).toMatchObject({ exitCode: 0 });
  await eventually(async () => {
    expect((await ctl('put /large', 0, 'x'.repeat(400_000))).stderr).toContain('space exceeded');
  });
  expect(await ctl('del --check /web/0/server')).toMatchObject({ exitCode: 0 });
});

test('a daemon that stays silent is no pass, however short --timeout is', async () => {
  const endless = '{{range seq 1 1000}}'.repeat(4) + '{{end}}'.repeat(4);
  const ctl = runnerFor(await oneMember(`{{if eq (getv "/web/0/server" "") "slow"}}${endless}{{end}}`));
  expect(await ctl('put --wait /web/0/server on')).toMatchObject({ exitCode: 0 });
  expect(await ctl('put --wait --timeout 1s /web/0/server slow')).toMatchObject({
    exitCode: 1,
    stderr: expect.stringMatching(/nothing was stored: .*did not respond within 15s.*--check=false/s),
  });
  expect((await ctl('get /web/0/server --print-value-only')).stdout).toBe('on\n');
}, 60_000);
