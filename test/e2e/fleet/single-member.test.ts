// A single member is a fleet of one.

import { expect, onTestFinished, test } from 'vitest';
import { confetctl } from '../../support/confetctl.ts';
import { Daemon, directoryWith, eventually } from '../../support/daemon.ts';

const files = (setting = 'check_cmd = "! grep bad {{.src}}"') => ({
  'conf.d/web.toml': `[template]\nsrc = "web.tmpl"\ndest = "web.conf"\nkeys = ["/web"]\n${setting}\n`,
  'templates/web.tmpl': '{{getv "/web/a" "none"}}\n',
});

async function start(directory = directoryWith(files()), ...flags: readonly string[]) {
  const daemon = await Daemon.start({
    cwd: directory,
    args: ['--name', 'solo', '--confdir', directory, ...flags],
  });
  onTestFinished(async () => {
    await daemon.kill();
  });
  const ctl = (line: string, stdin = '') =>
    confetctl(['--endpoints', daemon.endpoint, ...line.split(' ')], stdin);
  return { daemon, directory, ctl };
}

const fails = (pattern: RegExp) => ({ exitCode: 1, stderr: expect.stringMatching(pattern) });

test('the commands of the fleet show it and wait for it, although it stores no report', async () => {
  const { ctl, directory } = await start();
  expect((await ctl('put --wait /web/a good')).stdout).toMatch(/^OK\n\S*web.conf {2}rev 2 /);
  expect(await ctl('status')).toMatchObject({
    exitCode: 0,
    stdout: expect.stringMatching(/^host solo\nup to date \S*web.conf\s+rev 2\n$/),
  });
  const other = directoryWith(files(''));
  for (const hosts of ['', ' --hosts solo', ' --local']) {
    expect(await ctl(`wait --confdir ${directory}${hosts}`)).toEqual({
      exitCode: 0,
      stdout: expect.stringMatching(hosts.includes('solo') ? /^solo {2}up to date\n$/ : /^host solo\n/),
      stderr: '',
    });
    const differing = await ctl(`wait --confdir ${other} --timeout 100ms -w json${hosts}`);
    expect(differing.stdout + differing.stderr).toMatch(/(conf\.d|templates)\/\S+ differs/);
    expect(differing).toMatchObject({
      exitCode: 1,
      stdout: expect.stringContaining('has the configuration'),
    });
  }
  expect(await ctl('put --wait --hosts other /web/a 1')).toMatchObject(
    fails(/nothing was stored: .*only one is solo/),
  );

  expect(await ctl('put --wait --check=false --hosts solo /web/a bad')).toMatchObject(
    fails(/revision \d+ is stored, but/),
  );
  for (const line of ['status', 'wait --hosts solo'])
    expect(await ctl(line)).toMatchObject({ exitCode: 1, stdout: expect.stringContaining('web.conf') });
  // --hosts sends the request through the store, as with several hosts.
  for (const line of ['wait', 'put --wait /web/a bad']) {
    const hostsOf = async (flags: string) =>
      JSON.parse((await ctl(`${line} -w json${flags}`)).stdout).wait.hosts;
    const [direct] = await hostsOf('');
    expect(direct).toMatchObject({ name: 'solo', state: 'failed', errors: [{ previous_file: 'in_place' }] });
    expect(await hostsOf(' --hosts solo')).toEqual([{ ...direct, latency_ms: expect.any(Number) }]);
  }
  expect((await ctl('why')).stdout).toMatch(/solo.*exit 1/s);
  expect((await ctl('get --prefix /_confetd/')).stdout).toBe('');
});

test('a restricted user waits without further permission, and is never told that a hidden file is up to date', async () => {
  const { ctl, daemon } = await start();
  for (const line of [
    'put --wait --check=false /web/a bad',
    'user add root:secret',
    'user grant-role root root',
    'role add ci',
    'role grant-permission ci readwrite /other',
    'user add ci:secret',
    'user grant-role ci ci',
    'auth enable',
  ])
    await ctl(line);
  const asCi = (line: string) => ctl(`${line} --user ci:secret`);
  expect(await asCi('put --wait /other 1')).toMatchObject({ exitCode: 0 });
  const post = (path: string, body: object, authorization = '') =>
    fetch(`${daemon.url}/v3/${path}`, {
      method: 'POST',
      headers: { authorization },
      body: JSON.stringify(body),
    });
  const { token } = (await (await post('auth/authenticate', { name: 'ci', password: 'secret' })).json()) as {
    token: string;
  };
  expect((await post('render/host', { records: true }, token)).status).toBe(403);
  expect(await asCi('status')).toMatchObject({
    exitCode: 1,
    stdout: expect.stringMatching(/^error: .*permission\s+to\s+read/s),
  });
  for (const line of ['wait', 'wait --local'])
    expect(await asCi(line)).toMatchObject(fails(/web.conf: .*may not see/));
  expect(JSON.parse((await asCi('status --local -w json')).stdout)).toMatchObject({ hidden_files: 1 });
  const grants =
    (await asCi('wait --hosts solo')).stderr.match(/role grant-permission ROLE \S+ \S+ --prefix/g) ?? [];
  for (const grant of grants) await ctl(`${grant.replace('ROLE', 'ci')} --user root:secret`);
  expect((await asCi('wait --hosts solo')).stdout).toMatch(/^solo {2}failed/);
  expect((await asCi('status')).stdout).toMatch(/^FAILED +solo/m);
});

test('apply --drain can be repeated, and still waits, but put and del need something to drain', async () => {
  const { ctl } = await start();
  for (let run = 0; run < 2; run++)
    expect(await ctl('apply - --drain', '/web/a: good')).toMatchObject({
      exitCode: 0,
      stdout: expect.stringContaining('drained nothing'),
    });
  expect(await ctl('apply - --drain --check=false', '/web/a: bad')).toMatchObject(fails(/is stored, but/));
  for (const line of ['put --drain /web/b 127.0.0.1:1', 'del --drain /web/b'])
    expect(await ctl(line)).toMatchObject(fails(/nothing was stored/));
  expect(await ctl('del --drain=127.0.0.1:1 /web/a')).toMatchObject(
    fails(/is stored, but.*even if they never had it.*To wait again, run: .*wait --drain=127.0.0.1:1/s),
  );
});

test('apply --wait --strict of a list that is empty already succeeds', async () => {
  const { ctl } = await start();
  expect(await ctl('apply - --wait --strict', 'web: []')).toMatchObject({ exitCode: 0, stderr: '' });
});

test("apply --drain claims nothing for a server that it can't observe, or a deleted value that is no address", async () => {
  const { ctl } = await start();
  const apply = (list: string) => ctl('apply - --prefix /web/ --prune --drain --strict', list);
  await ctl('put /web/old 127.0.0.1:1');
  expect(await apply('/web/a: 127.0.0.1:1 weight=2')).toMatchObject({
    exitCode: 1,
    stderr: expect.stringMatching(/may still be in use.*--drain=127.0.0.1:1/s),
  });
  await ctl('put /web/a web1');
  await ctl('put /web/b web2');
  expect(await apply('/web/a: web3')).toMatchObject(fails(/nothing is drained for "\/web\/b":.*unverified/s));
});

test('a misspelt name in --hosts is refused before the write', async () => {
  const { ctl } = await start();
  const lines = ['put --wait /web/a 1', 'put --drain=127.0.0.1:1 /web/a 1', 'wait'];
  for (const run of await Promise.all(lines.map((line) => ctl(`${line} --hosts solo,lb-2`))))
    expect(run).toMatchObject(fails(/no host that reports matches lb-2/));
  expect((await ctl('get /web/a')).stdout).toBe('');
});

test('a wait that a shutdown ends does not claim a timeout', async () => {
  const { ctl, daemon } = await start(directoryWith(files('debounce = "1m"')));
  await ctl('wait --local');
  const waited = ctl('put --wait /web/a 1');
  await eventually(async () => expect((await ctl('status --local')).stdout).toContain('pending'));
  await ctl('wait --local --timeout 200ms');
  await daemon.stop();
  expect(await waited).toMatchObject(fails(/revision 2 is stored, but .*has stopped/));
});
