import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Child } from '../../support/child.ts';
import { eventually, scratch, spawnConfetctl, spawnConfetd, writeFiles } from '../../support/daemon.ts';
import { NOTHING_TO_ACCEPT, UNKNOWN_TARGET } from '../../support/messages.ts';
import { checkFailed } from '../../support/reasons.ts';
import { eachStore, type Store } from '../../support/stores.ts';

const TEST_TIMEOUT_MS = 120_000;
/** More sites than any list in a record has room for. */
const SITES = 60;

/** `web.conf` may read any key, but only does read `/web`. */
const FILES = {
  'conf.d/all.toml': `[[template]]
src = "site.tmpl"
for_each = "/sites/*"
dest = "out/{{name}}.conf"
keys = ["/sites/{{name}}"]
check_cmd = "! grep bad {{.src}}"

[[template]]
src = "web.tmpl"
dest = "out/web.conf"
keys = ["/"]
check_cmd = "while test -e hold; do sleep 0.05; done; ! grep bad {{.src}}"
`,
  'templates/site.tmpl': '{{range getvs "/sites/*"}}{{.}}{{end}}\n',
  'templates/web.tmpl': '{{getv "/web" "none"}}\n',
  'out/.keep': '',
};

describe.each(eachStore())('a wait for the fleet on $name', { timeout: TEST_TIMEOUT_MS }, ({ start }) => {
  let store: Store;
  const hosts = new Map<string, { readonly directory: string; readonly process: Child }>();
  const ctl = (...args: readonly string[]) => store.confetctl(...args);
  const put = (key: string, value: string, ...flags: readonly string[]) =>
    ctl('put', '--wait', key, value, ...flags);
  const directoryOf = (name: string) => hosts.get(name)?.directory ?? '';
  const textOn = (name: string) => readFileSync(join(directoryOf(name), 'out/web.conf'), 'utf8');

  function startHost(name: string, ...more: readonly string[]): void {
    const directory = directoryOf(name) || scratch();
    if (!hosts.has(name)) writeFiles(directory, FILES);
    const flags = ['--name', name, '--confdir', directory, '--state-dir', join(directory, 'state')];
    hosts.set(name, {
      directory,
      process: spawnConfetd([...store.backendFlags, ...flags, ...more], { cwd: directory }),
    });
  }

  const allAnswer = () =>
    eventually(async () => expect((await ctl('wait')).stdout).toBe('a  up to date\nb  up to date\n'), {
      timeoutMs: TEST_TIMEOUT_MS,
      what: () => [...hosts.values()].map(({ process }) => process.output).join('\n'),
    });

  beforeAll(async () => {
    store = await start();
    await ctl('put', '/web', '0');
    for (let site = 0; site < SITES; site++) await ctl('put', `/sites/s${site}`, 'good');
    for (const name of ['a', 'b']) startHost(name);
    await allAnswer();
  }, TEST_TIMEOUT_MS);

  afterAll(async () => {
    await Promise.all([...hosts.values()].map(({ process }) => process.end('SIGKILL')));
    await store?.stop();
  });

  test('succeeds when the file is there on every host', async () => {
    expect(await put('/web', '1', '--strict')).toEqual({
      exitCode: 0,
      stdout: 'OK\na  up to date\nb  up to date\n',
      stderr: '',
    });
    expect([textOn('a'), textOn('b')]).toEqual(['1\n', '1\n']);
    expect(JSON.parse((await put('/web', '2', '-w', 'json')).stdout).wait).toMatchObject({
      hosts: ['a', 'b'].map((name) => ({ name, state: 'up_to_date', message: 'up to date' })),
    });
  });

  test('leaves a status that agrees, and a slow host is pending after a failure or a deletion', async () => {
    const totals = async () => (await ctl('status')).stdout.split('\n')[0];
    expect(await put('/web', 'bad')).toMatchObject({ exitCode: 1 });
    expect(await totals()).toBe('2 hosts: 2 failed');
    for (const change of [
      ['put', '/web', 'good'],
      ['del', '/web'],
    ]) {
      writeFiles(directoryOf('b'), { hold: '' });
      const waited = ctl(...change, '--wait');
      await eventually(async () => expect(await totals()).toBe('2 hosts: 1 pending, 1 up to date'));
      rmSync(join(directoryOf('b'), 'hold'));
      expect(await waited).toMatchObject({ exitCode: 0 });
      expect(await totals()).toBe('2 hosts: 2 up to date');
    }
    await put('/web', '2');
  });

  test('withdraws its request at Ctrl-C, and then ends by that signal', async () => {
    const requests = async () => (await ctl('get', '--prefix', '/_confetd/requests/')).stdout;
    const undeployed = scratch();
    writeFiles(undeployed, { ...FILES, 'templates/web.tmpl': 'other' });
    const wait = spawnConfetctl(['--endpoints', store.endpoint, 'wait', '--confdir', undeployed]);
    await eventually(async () => expect(await requests()).not.toBe(''));
    expect(await wait.end('SIGINT')).toEqual({ code: null, signal: 'SIGINT' });
    expect([await requests(), wait.output]).toEqual(['', '']);
  });

  test('fails for a new item that is rejected, whose file then fails no other change', async () => {
    expect(await put('/sites/new', 'bad')).toMatchObject({
      exitCode: 1,
      stdout: expect.stringMatching(/^OK\na +failed: \S+new.conf\nb +failed: \S+new.conf\n$/),
      stderr: expect.stringMatching(
        new RegExp(
          `^[^\\n]*new.conf.*\\sa,\\s+b\\n +${checkFailed('exit 1')}: bad\\n.*2 of 2 hosts haven't`,
          's',
        ),
      ),
    });
    expect(await put('/web', '3', '--strict')).toMatchObject({
      exitCode: 0,
      stderr: '',
    });
    expect(await ctl('wait')).toMatchObject({ exitCode: 1 });
    expect(await ctl('del', '--wait', '--prefix', '/sites/new')).toMatchObject({ exitCode: 0 });
  });

  test('says that no host reads a key, and that the name of an item is skipped', async () => {
    const note = 'note: no file or hook on any host reads "/other"\n';
    expect(await put('/other', '1')).toMatchObject({ exitCode: 0, stderr: note });
    expect((await put('/wbe', '1')).stderr).toBe('warning: no file or hook on any host reads "/wbe"\n');
    expect(await put('/other', '2', '--strict')).toMatchObject({ exitCode: 1 });
    expect(await ctl('del', '--wait', '--strict', '/other')).toMatchObject({ exitCode: 0, stderr: '' });
    expect(await put('/sites/-x', 'good')).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining('a value is skipped on a, b'),
    });
    await ctl('del', '/sites/-x');
  });

  test('fails only for the keys of a template that fails on one host, and names it for an unread key', async () => {
    writeFiles(directoryOf('a'), { 'templates/web.tmpl': '{{getv "/missing"}}{{getv "/later"}}' });
    expect(await ctl('wait')).toMatchObject({ exitCode: 1 });
    expect(await put('/sites/s1', 'better', '--strict')).toMatchObject({ exitCode: 0 });
    expect(await put('/web', '3')).toMatchObject({ exitCode: 1 });
    expect(await put('/later', '1')).toMatchObject({
      exitCode: 0,
      stderr: expect.stringMatching(/on any host reads "\/later", except perhaps \S*web\.conf,/),
    });
    writeFiles(directoryOf('a'), FILES);
    await allAnswer();
  });

  test('covers a deployment of templates', async () => {
    const deploy = (name: string, text: string) =>
      writeFiles(directoryOf(name), { 'templates/web.tmpl': text });
    deploy('a', 'bad\n');
    expect(await ctl('wait')).toMatchObject({
      exitCode: 1,
      stdout: expect.stringMatching(/^a +failed: \S+web.conf\nb +up to date\n$/),
    });
    const good = 'new {{getv "/web"}}\n';
    deploy('a', good);
    expect(await ctl('wait', '--confdir', directoryOf('a'), '--timeout', '1s')).toMatchObject({
      exitCode: 1,
      stdout: expect.stringMatching(
        /\nb\s+pending: has the configuration \w{12}, not \w{12}:\s+templates\/web\.tmpl\s+differs\n$/,
      ),
    });
    const waited = ctl('wait', '--confdir', directoryOf('a'));
    deploy('b', good);
    expect(await waited).toMatchObject({ exitCode: 0 });
    expect(textOn('b')).toBe('new 3\n');
  });

  test('fails for a suspended host, even if it does not read the key, unless --hosts leaves it out', async () => {
    const signal = (name: NodeJS.Signals) => hosts.get('b')?.process.signal(name);
    signal('SIGSTOP');
    try {
      expect(await put('/other', '3', '--timeout', '1s')).toMatchObject({
        exitCode: 1,
        stdout: expect.stringMatching(/\nb +(no answer|offline)/),
      });
      expect(await put('/web', '4', '--hosts', '!b')).toEqual({
        exitCode: 0,
        stdout: 'OK\na  up to date\n',
        stderr: 'hosts not counted because --hosts leaves them out: b\n',
      });
      expect(await put('/web', '5', '--hosts', '!*')).toMatchObject({
        exitCode: 1,
        stderr: expect.stringContaining('because none was counted'),
      });
    } finally {
      signal('SIGCONT');
    }
    await allAnswer();
  });

  test('names a host that was stopped, and counts it again when it is back', async () => {
    await hosts.get('b')?.process.end('SIGTERM');
    expect(await put('/web', '6')).toEqual({
      exitCode: 0,
      stdout: 'OK\na  up to date\n',
      stderr: 'hosts not counted because their confetd is stopped: b\n',
    });
    startHost('b');
    await allAnswer();
    expect(textOn('b')).toBe('new 6\n');
  });

  test('accept --hosts fails if no host has the file', async () => {
    expect(await ctl('accept', '--all', '--hosts', '*')).toMatchObject({
      exitCode: 0,
      stdout: ['a', 'b'].map((name) => `${name}  ${NOTHING_TO_ACCEPT}\n`).join(''),
    });
    expect(await ctl('accept', '--hosts', '*', '/nowhere')).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining(`b  ${UNKNOWN_TARGET} /nowhere`),
    });
  });

  test('a user who may not ask is told so before the write, and may wait without being allowed to accept', async () => {
    for (const command of [
      'user add root:secret',
      'role add root',
      'user grant-role root root',
      'role add ci',
      'role grant-permission ci readwrite /web',
      'role grant-permission ci read /_confetd/ --prefix',
      'user add ci:secret',
      'user grant-role ci ci',
    ])
      await ctl(...command.split(' '));
    await hosts.get('b')?.process.end('SIGTERM');
    await hosts.get('a')?.process.end('SIGTERM');
    await ctl('auth', 'enable');
    startHost('a', '--basic-auth', '--username', 'root', '--password', 'secret');
    const [asRoot, asCi] = [
      ['--user', 'root:secret'],
      ['--user', 'ci:secret'],
    ];
    await eventually(async () => expect((await ctl('wait', ...asRoot)).exitCode).toBe(0), {
      timeoutMs: TEST_TIMEOUT_MS,
    });
    expect(await put('/web', '7', ...asCi)).toMatchObject({
      exitCode: 1,
      stdout: '',
      stderr: expect.stringMatching(
        /nothing was stored: .*ROLE write \/_confetd\/requests\/wait\/ROLE\/ --prefix.*--local/s,
      ),
    });
    await ctl(
      'role',
      'grant-permission',
      'ci',
      'write',
      '/_confetd/requests/wait/ci/',
      '--prefix',
      ...asRoot,
    );
    expect(await put('/web', '7', ...asCi)).toMatchObject({ exitCode: 0, stdout: 'OK\na  up to date\n' });
    expect(await ctl('accept', '--all', '--hosts', '*', ...asCi)).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining('/_confetd/requests/control/'),
    });
  });
});
