// A change that takes the last server from an upstream of nginx or a backend of HAProxy.

import { chmodSync, mkdirSync, readFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { RunningCommand } from '../../support/confetctl.ts';
import { claimPort, Daemon, runConfetd, scratch, spawnConfetd, writeFiles } from '../../support/daemon.ts';
import { peers } from '../../support/peers.ts';
import { HAPROXY, NGINX, type ProxyKind, resourceFiles } from './proxies.ts';

const SERVER = '127.0.0.1:9';

/** `web` is in use, unless the key /active names another list. */
const SITES = {
  nginx: (port: number) =>
    ['web', 'idle']
      .map(
        (name) => `upstream ${name} {
{{range gets "/${name}/*"}}server {{.Value}};
{{else}}server 127.0.0.1:1 down;
{{end}}}
`,
      )
      .join('')
      .concat(
        `server { listen 127.0.0.1:${port}; location / { proxy_pass http://{{getv "/active" "web"}}; } }`,
      ),
  haproxy: (port: number) =>
    ['web', 'idle']
      .map(
        (name) => `backend ${name}
{{range gets "/${name}/*"}}    server {{base .Key}} {{.Value}} weight {{getv "/weight" "1"}}
{{end}}`,
      )
      .join('')
      .concat(`frontend main\n    bind 127.0.0.1:${port}\n    default_backend {{getv "/active" "web"}}`),
};

async function startProxy(kind: ProxyKind, settings = '', sites = SITES[kind.name], keys = ['/']) {
  const directory = scratch();
  chmodSync(directory, 0o755);
  mkdirSync(`${directory}/run`);
  const port = await claimPort();
  const template = kind.config(`${sites(port)}\n# {{getv "/note" "none"}}`);
  const service = `service = ${kind.service(directory)}\nmin_reload_interval = "0s"\n${settings}`;
  writeFiles(directory, resourceFiles(directory, kind.file, template, keys, service));
  const once = (env: Record<string, string>) =>
    runConfetd(['--onetime', '--backend', 'env', '--confdir', directory], { env });
  expect(await once({ WEB_A: SERVER, IDLE_A: SERVER })).toMatchObject({ code: 0 });
  const master = kind.start(directory);
  onTestFinished(async () => {
    await master.end('SIGTERM');
  });
  await expect
    .poll(() => fetch(`http://127.0.0.1:${port}/`, { method: 'HEAD' }).then(() => true), { timeout: 10_000 })
    .toBe(true);
  return { directory, once, text: () => readFileSync(`${directory}/${kind.file}`, 'utf8') };
}

async function start(kind: ProxyKind, settings = '', sites = SITES[kind.name], keys = ['/']) {
  const { directory, text } = await startProxy(kind, settings, sites, keys);
  const args = ['--confdir', directory, '--data-dir', `${directory}/data`];
  const daemon = await Daemon.start({ cwd: directory, args });
  onTestFinished(async () => {
    await daemon.stop();
  });
  const ctl = (...words: string[]) => daemon.confetctl(...words);
  writeFiles(directory, { 'keys.yaml': `/web/a: ${SERVER}\n/idle/a: ${SERVER}\n`, 'none.yaml': '{}\n' });
  expect(await ctl('apply', `${directory}/keys.yaml`, '--wait')).toMatchObject({ code: 0 });
  return { directory, ctl, text };
}

describe.each([NGINX, HAPROXY])('the last server of $name', (kind) => {
  const it = test.skipIf(!peers(kind.name));
  const emptied = /(upstream|backend) web is in use, and has no server left/;

  it('survives two drains at the same time', async () => {
    const { ctl } = await start(kind);
    expect(await ctl('put', '--wait', '/web/b', '127.0.0.1:10')).toMatchObject({ code: 0 });
    const runs = await Promise.all(['/web/a', '/web/b'].map((key) => ctl('del', '--drain', key)));
    expect(runs.filter(({ code }) => code !== 0)).toMatchObject([{ stderr: expect.stringMatching(emptied) }]);
  });

  it('is named to a narrow user in the same words by a check and by a wait', async () => {
    const { ctl } = await start(kind, '', SITES[kind.name], ['/web', '/idle', '/active', '/note', '/weight']);
    for (const line of [
      'user add root:pw',
      'user grant-role root root',
      ...['deploy', 'register'].flatMap((name) => [
        `role add ${name} --${name} /web --${name} /idle --${name} /active --${name} /note --${name} /weight`,
        `user add ${name}:pw`,
        `user grant-role ${name} ${name}`,
      ]),
      'auth enable',
    ])
      expect(await ctl(...line.split(' ')), line).toMatchObject({ code: 0 });
    for (const user of ['deploy', 'register'])
      for (const flag of ['--check', '--wait']) {
        const { stdout, stderr } = await ctl('--user', `${user}:pw`, 'del', '/web/a', flag);
        expect(stdout + stderr, `${user} ${flag}`).toMatch(emptied);
      }
  });

  it('is removed only with --check=false, and the wait then fails while it is gone', async () => {
    const { directory, ctl, text } = await start(kind);
    for (const words of [
      ['del', '/web/a', '--wait'],
      ['del', '/web/', '--prefix', '--drain'],
      ['apply', `${directory}/none.yaml`, '--prefix', '/web/', '--prune'],
      ['rollback', '/web', '--revision', '1', '--wait'],
    ]) {
      const { code, stdout, stderr } = await ctl(...words);
      expect([code, stdout + stderr], words.join(' ')).toEqual([1, expect.stringMatching(emptied)]);
      expect(stderr).toMatch(/nothing was (stored|written).*--check=false/s);
    }
    expect((await ctl('get', '/web/a')).stdout).toContain(SERVER);
    expect(await ctl('del', '/idle/a', '--wait')).toMatchObject({ code: 0 });

    const failed = { code: 1, stderr: expect.stringMatching(emptied) };
    expect(await ctl('del', '/web/a', '--wait', '--check=false')).toMatchObject(failed);
    expect(text()).not.toContain(SERVER);
    expect(await ctl('del', '/web/a', '--wait', '--hosts', '*'), 'a repetition').toMatchObject(failed);
    expect(await ctl('put', '/note', 'other', '--wait')).toMatchObject({ code: 0 });
    expect(await ctl('wait')).toMatchObject({ ...failed, code: 0 });
    expect(await ctl('put', '/web/b', SERVER, '--wait')).toMatchObject({ code: 0 });
    expect((await ctl('wait')).stderr).not.toMatch(emptied);

    // One change may empty a list and take it out of use.
    writeFiles(directory, { 'keys.yaml': `/idle/a: ${SERVER}\n/active: idle\n` });
    expect(await ctl('apply', `${directory}/keys.yaml`, '--prefix', '/', '--prune', '--wait')).toMatchObject({
      code: 0,
    });
  });

  it('fails the one-shot that removes it', async () => {
    const { once } = await startProxy(kind);
    const { code, stdout, stderr } = await once({ IDLE_A: SERVER });
    expect([code, stdout + stderr]).toEqual([1, expect.stringMatching(emptied)]);
  });
});

test.skipIf(!peers('haproxy'))('a server with the weight 0 is none', async () => {
  const { ctl } = await start(HAPROXY);
  const failed = {
    code: 1,
    stderr: expect.stringContaining('backend web is in use, and has no server left'),
  };
  expect(await ctl('put', '/weight', '0', '--wait')).toMatchObject({ ...failed, stdout: '' });
  expect(await ctl('put', '/weight', '0', '--wait', '--check=false')).toMatchObject(failed);
  expect(await ctl('put', '/weight', '2', '--wait')).toMatchObject({ code: 0 });
});

test.skipIf(!peers('haproxy'))('a server with the weight 0 is one if `use-server` names it', async () => {
  const { ctl } = await start(HAPROXY, '', (port) =>
    SITES.haproxy(port).replace('backend web\n', '$&    use-server a if TRUE\n'),
  );
  expect(await ctl('put', '/weight', '0', '--wait')).toMatchObject({ code: 0 });
});

describe('a switch to an idle list without a server', () => {
  test.skipIf(!peers('haproxy'))(
    'fails for HAProxy, unless the backend is new or answers itself',
    async () => {
      const others = `
backend closed
    http-request return status 200
{{if exists "/new"}}backend new{{end}}`;
      const { directory, ctl } = await start(HAPROXY, '', (port) => SITES.haproxy(port) + others);
      const failed = {
        code: 1,
        stderr: expect.stringContaining('backend idle is in use, and has no server'),
      };
      expect(await ctl('del', '/idle/a', '--wait')).toMatchObject({ code: 0 });
      expect(await ctl('put', '/active', 'idle', '--wait')).toMatchObject({ ...failed, stdout: '' });
      expect(await ctl('put', '/active', 'idle', '--wait', '--check=false')).toMatchObject(failed);
      expect(await ctl('put', '/active', 'closed', '--wait')).toMatchObject({ code: 0 });
      writeFiles(directory, { 'keys.yaml': '/new: x\n/active: new\n' });
      expect(await ctl('apply', `${directory}/keys.yaml`, '--wait')).toMatchObject({ code: 0 });
    },
  );

  test.skipIf(!peers('nginx'))('is a doubt for nginx', async () => {
    const { ctl } = await start(NGINX);
    const stderr = expect.stringContaining('upstream "idle" has come into use, but has no server');
    expect(await ctl('del', '/idle/a', '--wait')).toMatchObject({ code: 0 });
    expect(await ctl('put', '/active', 'idle', '--wait')).toMatchObject({ code: 0, stderr });
    expect(await ctl('put', '/active', 'idle', '--wait', '--strict')).toMatchObject({ code: 1, stderr });
    expect(await ctl('put', '/idle/a', SERVER, '--wait', '--strict')).toMatchObject({ code: 0, stderr: '' });
  });
});

test.skipIf(!peers('nginx'))('min_entries = 0 lets an upstream scale to zero', async () => {
  const { ctl } = await start(NGINX, 'min_entries = 0');
  expect(await ctl('del', '/web/a', '--wait', '--strict')).toMatchObject({ code: 0, stderr: '' });
});

test.skipIf(!peers('nginx'))('on another host, the removal fails the drain, but not `register`', async () => {
  const { directory, text } = await startProxy(NGINX);
  const store = await Daemon.start({ cwd: scratch(), args: ['--no-render'] });
  onTestFinished(async () => {
    await store.stop();
  });
  await store.confetctl('put', '/web/a', SERVER);
  const flags = ['--backend', 'etcdv3', '--node', store.endpoint, '--watch', '--name', 'lb'];
  const host = spawnConfetd([...flags, '--confdir', directory, '--state-dir', `${directory}/state`], {
    cwd: directory,
  });
  onTestFinished(async () => {
    await host.end('SIGTERM');
  });
  await expect
    .poll(async () => (await store.confetctl('wait')).stdout, { timeout: 20_000 })
    .toMatch(/^lb +up/m);

  expect(await store.confetctl('del', '/web/a', '--drain')).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/is stored, but the last server .* on lb/),
  });
  expect(text()).not.toContain(SERVER);

  const words = ['register', '--stop-delay=0s', '/web/b', SERVER, '--', 'sleep', '3600'];
  const register = new RunningCommand(['--endpoints', store.endpoint, ...words]);
  await register.printedOnStderr('registered');
  await store.confetctl('wait');
  register.signal('SIGTERM');
  expect(await register.result).toMatchObject({
    exitCode: 0,
    stderr: expect.stringMatching(/warning: lb: this was the last server.*\n\/web\/b: drained\n$/),
  });
});
