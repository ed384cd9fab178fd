// What nginx and HAProxy have to say about files that they accept: their warnings, and that they don't include a file.

import { chmodSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { get } from 'node:http';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Child } from '../../support/child.ts';
import { claimPort, Daemon, runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { peer, peers } from '../../support/peers.ts';
import { reasonText } from '../../support/reasons.ts';
import { mainFile } from '../how-to/nginx-host.ts';
import { HAPROXY, NGINX, resourceFiles } from './proxies.ts';

const warns = (service: string, output: string, isRemark = false): string =>
  reasonText({ code: 'ServiceWarning', service, output, since: 0, isRemark });
const CONFLICT = warns('nginx', 'conflicting server name "shop.test"');

/** A daemon that can be restarted with the same data. */
async function startDaemon(directory: string) {
  const args = ['--confdir', directory, '--data-dir', join(directory, 'data')];
  let daemon = await Daemon.start({ cwd: directory, args });
  onTestFinished(async () => {
    await daemon.stop();
  });
  const confetctl = (...words: string[]) => daemon.confetctl(...words);
  return {
    confetctl,
    put: (key: string, value: string, ...flags: string[]) => confetctl('put', '--wait', ...flags, key, value),
    status: async () => (await confetctl('status', '--local')).stdout.replace(/\s+/g, ' '),
    log: () => daemon.process.output,
    restart: async () => {
      await daemon.stop();
      daemon = await Daemon.start({ cwd: directory, args });
      await confetctl('wait', '--local');
    },
  };
}

/** A running nginx that includes `enabled/*`, and a resource for each of the files `a` and `b`, which are in `place`. */
async function nginxHost(place: 'enabled' | 'sites-available', settings = '') {
  const directory = scratch();
  // A file that others can't read is sensitive.
  chmodSync(directory, 0o755);
  const port = await claimPort();
  const site = (name: string, more = ''): string =>
    `${more}server { listen 127.0.0.1:${port}; server_name ${name}; }\n`;
  const resource = (name: string): string => `[[template]]
src = "${name}.tmpl"
dest = "${directory}/${place}/${name}"
keys = ["/${name}"]
service = { name = "nginx", config = "${directory}/nginx.conf" }
min_reload_interval = "0s"
${settings}
`;
  mkdirSync(join(directory, 'sites-available'));
  writeFiles(directory, {
    'nginx.conf': mainFile(directory, 'include enabled/*;'),
    // This warning is older than confetd.
    'enabled/old': site('old.test', 'gzip_types text/html;\n'),
    'conf.d/sites.toml': resource('a') + resource('b'),
    'templates/a.tmpl': '{{getv "/a" ""}}',
    'templates/b.tmpl': '{{getv "/b" ""}}',
  });
  const args = ['-p', directory, '-c', `${directory}/nginx.conf`, '-g', 'daemon off;'];
  const master = new Child(peer('nginx') ?? '', args);
  onTestFinished(async () => {
    await master.end('SIGTERM');
  });
  await expect.poll(() => fetch(`http://127.0.0.1:${port}/`).then(() => true)).toBe(true);
  const reload = (): void =>
    void process.kill(Number(readFileSync(join(directory, 'nginx.pid'), 'utf8')), 'SIGHUP');
  return { directory, port, site, reload };
}

describe.skipIf(!peers('nginx'))('a warning of nginx', () => {
  test('is reported with the change that brings it, by the status until it is corrected, and by no other change', async () => {
    const { directory, site } = await nginxHost('enabled');
    const { confetctl, put, status, log } = await startDaemon(directory);
    const quiet = { code: 0, stderr: '' };
    expect(await put('/a', site('shop.test'), '--strict')).toMatchObject(quiet);

    const second = site('shop.test', '\n');
    const checked = await confetctl('put', '--check', '--strict', '/b', second);
    expect(checked).toMatchObject({ code: 1, stderr: expect.stringContaining('has a new warning') });
    expect(checked.stdout + checked.stderr).toContain(`check passed: ${CONFLICT}`);
    expect(checked.stdout + checked.stderr).not.toContain('MIME');

    const warned = await put('/b', second);
    expect([warned.code, warned.stderr.split('\n').length]).toEqual([0, 2]);
    expect(warned.stderr).toContain(`enabled/b: ${CONFLICT}`);
    expect(log()).toContain(warns('nginx', 'conflicting server name'));
    const why = await confetctl('why', '--local', `${directory}/enabled/b`);
    expect(why.stdout.replace(/\s+/g, ' ')).toContain(CONFLICT);

    expect(await put('/a', site('shop.test', '\n'), '--strict')).toMatchObject(quiet);
    expect((await status()).match(/nginx warns/g)).toHaveLength(1);
    expect(await put('/b', `\n${second}`, '--strict')).toMatchObject({ code: 1 });
    expect(await put('/b', site('b.test'), '--check', '--strict')).toMatchObject(quiet);
    expect(await status()).not.toContain('warns');
  });

  test('ends with a check of another file that no longer prints it, and can return', async () => {
    const { directory, site } = await nginxHost('enabled');
    const { put, status } = await startDaemon(directory);
    await put('/a', site('shop.test'));
    await put('/b', site('shop.test'));
    expect(await status()).toContain(CONFLICT);
    expect(await put('/a', site('other.test'), '--strict')).toMatchObject({ code: 0, stderr: '' });
    expect(await status()).not.toContain('warns');
    expect(await put('/a', site('shop.test'), '--strict')).toMatchObject({ code: 1 });
  });

  test('fails each repetition of its change, also after a restart, until its cause is gone', async () => {
    const { directory, site, reload } = await nginxHost('enabled');
    const { confetctl, put, restart } = await startDaemon(directory);
    const warned = { code: 1, stderr: expect.stringContaining('conflicting server name "old.test"') };
    writeFiles(directory, { 'keys.json': JSON.stringify({ a: site('old.test') }) });
    const apply = () => confetctl('apply', '--wait', '--strict', '--prefix', '/', `${directory}/keys.json`);
    expect(await put('/a', site('old.test'), '--strict')).toMatchObject(warned);
    expect((await confetctl('get', '/a')).stdout).toBe('');
    expect(await put('/a', site('old.test'), '--strict', '--check=false')).toMatchObject(warned);
    expect(await put('/a', site('old.test'), '--strict')).toMatchObject(warned);

    await restart();
    expect(await put('/b', site('b.test'), '--strict')).toMatchObject({ code: 0, stderr: '' });
    expect(await apply()).toMatchObject(warned);

    rmSync(join(directory, 'enabled/old'));
    reload();
    await expect.poll(apply).toMatchObject({ code: 0 });
  });

  test("about files of others isn't new after a start, of a one-shot or of a daemon", async () => {
    const { directory, site } = await nginxHost('enabled');
    writeFiles(directory, {
      'enabled/twin': site('old.test'),
      'keys.json': JSON.stringify({ a: site('a.test'), b: '' }),
    });
    const once = ['file', '--file', 'keys.json', '--onetime', '--strict', '--confdir', directory];
    expect(await runConfetd(once, { cwd: directory })).toMatchObject({ code: 0 });
    const { put, restart } = await startDaemon(directory);
    await put('/a', site('a.test'));
    await restart();
    expect(await put('/b', site('c.test'), '--strict')).toMatchObject({ code: 0, stderr: '' });
  });

  test('is redacted if a file is sensitive', async () => {
    const { directory, site } = await nginxHost('enabled', 'sensitive = true');
    const { confetctl, put, status, log } = await startDaemon(directory);
    const { stdout, stderr } = await put('/a', site('shop.test') + site('shop.test'), '--check');
    expect(stderr).toContain(warns('nginx', '[redacted'));
    expect(stdout + stderr + (await status()) + log()).not.toContain('shop.test');
    const state = readdirSync(join(directory, 'data/render'), { recursive: true, withFileTypes: true })
      .filter(({ name }) => name.endsWith('.json'))
      .map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'utf8'));
    expect(state.join()).toMatch(/^(?!.*conflicting server name).*redacted/s);
    const why = await confetctl('why', '--local', '--reveal', `${directory}/enabled/a`);
    expect(why.stdout.replace(/\s+/g, ' ')).toContain(CONFLICT);
  });

  test('reaches validate and a one-shot, and fails them with --strict', async () => {
    const { directory, site } = await nginxHost('enabled');
    writeFiles(directory, { 'keys.json': JSON.stringify({ a: site('shop.test'), b: site('shop.test') }) });
    for (const command of [
      ['validate', '--mock', 'keys.json'],
      ['file', '--file', 'keys.json', '--onetime', '--state-dir', 'state'],
    ]) {
      const run = (...flags: string[]) =>
        runConfetd([...command, '--confdir', directory, ...flags], { cwd: directory });
      const { code, stdout, stderr } = await run();
      expect([code, stdout + stderr]).toEqual([
        0,
        expect.stringContaining(warns('nginx', 'conflicting server name')),
      ]);
      expect(stdout + stderr).not.toContain('MIME');
      expect((await run('--strict')).code).toBe(1);
    }
  });
});

describe.skipIf(!peers('nginx'))('a site before the catch-all server of its address', () => {
  const DISPLACED = warns('nginx', '"staging.test" comes before the catch-all server in ', true);

  /** `enabled/main` has the catch-all server, and so follows the managed files `a` and `b`. */
  async function start() {
    const { directory, port, reload } = await nginxHost('enabled');
    const server = (name: string, status: number, options = ''): string =>
      `server { listen 127.0.0.1:${port} ${options}; server_name ${name}; return ${status}; }\n`;
    const statusOfOtherNames = () =>
      new Promise((resolve, reject) => {
        const request = { host: '127.0.0.1', port, agent: false };
        get(request, (response) => resolve(response.resume().statusCode)).on('error', reject);
      });
    const setMain = async (status: number, options = ''): Promise<void> => {
      writeFiles(directory, { 'enabled/main': server('_', status, options) });
      reload();
      await expect.poll(statusOfOtherNames).toBe(status);
    };
    await setMain(201);
    return { ...(await startDaemon(directory)), directory, server, statusOfOtherNames, setMain };
  }

  test('gets a warning from the check and from the wait, until a reload by hand has brought a default_server', async () => {
    const { confetctl, put, status, directory, server, statusOfOtherNames, setMain } = await start();
    const staging = server('staging.test', 202);
    const checked = await confetctl('put', '--check', '--strict', '/b', staging);
    expect(checked).toMatchObject({
      code: 1,
      stdout: expect.stringContaining(`${DISPLACED}${directory}/enabled/main`),
    });
    await expect.poll(statusOfOtherNames).toBe(201);

    const warned = { code: 1, stderr: expect.stringContaining(`enabled/b: ${DISPLACED}`) };
    expect(await put('/b', staging, '--strict', '--check=false')).toMatchObject(warned);
    await expect.poll(statusOfOtherNames).toBe(202);
    // This site takes the requests from a named one.
    const quiet = { code: 0, stderr: '' };
    expect(await put('/a', server('a.test', 203), '--check', '--strict')).toMatchObject(quiet);
    expect(await put('/b', staging, '--strict')).toMatchObject(warned);

    await setMain(200, 'default_server');
    await expect.poll(() => put('/b', staging, '--strict')).toMatchObject(quiet);
    expect(await status()).not.toContain('warns');
  });

  test('is silent if that server has default_server', async () => {
    const { put, server, statusOfOtherNames, setMain } = await start();
    await setMain(200, 'default_server');
    expect(await put('/b', server('staging.test', 202), '--check', '--strict')).toMatchObject({
      code: 0,
      stderr: '',
    });
    expect(await statusOfOtherNames()).toBe(200);
  });
});

test.skipIf(!peers('nginx'))(
  "a file that nginx doesn't include is reported for as long as that is so",
  async () => {
    const { directory, site, reload } = await nginxHost('sites-available');
    const { confetctl, put, status, log, restart } = await startDaemon(directory);
    const statusOfA = async () => /available\/a (.*?)up to date/.exec(await status())?.[1];
    const notIncluded = expect.stringMatching(/^(?!.*loaded by).*nginx doesn't include this file/s);

    expect(await put('/a', '} not valid')).toMatchObject({ code: 1, stderr: notIncluded });
    const onNewPort = `server { listen 127.0.0.1:${await claimPort()}; }`;
    expect(await put('/a', onNewPort, '--strict')).toMatchObject({ code: 1, stderr: notIncluded });
    expect(readFileSync(join(directory, 'sites-available/a'), 'utf8')).toBe(onNewPort);
    expect(await statusOfA()).toEqual(notIncluded);
    expect(log()).not.toContain('uses the files');
    expect((await confetctl('why', '--local', `${directory}/sites-available/a`)).stdout).not.toContain(
      'uses the file',
    );

    await restart();
    expect(await statusOfA()).toEqual(notIncluded);

    const link = join(directory, 'enabled/other-name');
    symlinkSync('../sites-available/a', link);
    await expect.poll(statusOfA).toMatch(/^(?!.*include).*loaded by nginx/);
    await expect.poll(log, { message: 'only a reload has nginx read the link' }).toContain('uses the files');
    expect(await put('/a', site('a.test'), '--strict')).toMatchObject({ code: 0, stderr: '' });

    rmSync(link);
    reload();
    await expect.poll(statusOfA).toEqual(notIncluded);
  },
);

describe.skipIf(!peers('nginx'))('a site in sites-available', () => {
  test('fails a change or a one-shot only if no loaded file has the change too', async () => {
    const { directory } = await nginxHost('sites-available');
    const template = '# {{getv "/a" "none"}}\n';
    writeFiles(directory, { 'templates/a.tmpl': template });
    const once = (A: string) =>
      runConfetd(['--onetime', '--backend', 'env', '--confdir', directory], { env: { A } });
    expect(await once('1')).toMatchObject({ code: 1 });
    expect(await once('1'), 'nothing is written').toMatchObject({ code: 0 });
    const { confetctl, put } = await startDaemon(directory);
    const failed = { code: 1, stderr: expect.stringContaining('no loaded file reads the change') };
    expect(await put('/a', '2')).toMatchObject(failed);
    expect(await put('/a', '2', '--hosts', '*')).toMatchObject(failed);

    const service = `service = { name = "nginx", config = "${directory}/nginx.conf" }`;
    writeFiles(directory, {
      'templates/c.tmpl': template,
      'conf.d/c.toml': `[template]\nsrc = "c.tmpl"\ndest = "${directory}/enabled/c"\n${service}\n`,
    });
    const warned = { code: 0, stderr: expect.stringContaining("doesn't include this file") };
    expect(await confetctl('wait')).toMatchObject(warned);
    expect(await put('/a', '3')).toMatchObject(warned);
    expect(await put('/a', '4', '--hosts', '*')).toMatchObject(warned);
  });

  test("is reloaded if its link was gone during somebody else's reload", async () => {
    const { directory, reload } = await nginxHost('sites-available');
    const link = (name: string) =>
      symlinkSync(`../sites-available/${name}`, join(directory, 'enabled', name));
    const { confetctl, put } = await startDaemon(directory);
    await confetctl('wait');
    for (const name of ['a', 'b']) link(name);
    const port = await claimPort();
    const isServed = () =>
      fetch(`http://127.0.0.1:${port}/`, { headers: { connection: 'close' } }).then(
        () => true,
        () => false,
      );
    expect(await put('/a', `server { listen 127.0.0.1:${port}; }`)).toMatchObject({ code: 0 });
    expect(await confetctl('wait', '--strict')).toMatchObject({ code: 0 });

    rmSync(join(directory, 'enabled/a'));
    reload();
    await expect.poll(isServed).toBe(false);
    link('a');
    expect(await confetctl('wait', '--strict')).toMatchObject({ code: 0 });
    expect(await isServed()).toBe(true);
  });
});

describe.skipIf(!peers('nginx')).each([[['--local']], [[]]])(
  '`confetctl wait` with the flags %j',
  (flags) => {
    /** Returns the status code with which the site answers. */
    const statusCode = async (port: number) => (await fetch(`http://127.0.0.1:${port}/`)).status;
    const answering = (port: number): string => `server { listen 127.0.0.1:${port}; return 204; }`;

    async function start(directory: string) {
      const daemon = await startDaemon(directory);
      const wait = () => daemon.confetctl('wait', '--strict', ...flags);
      /** Expects that a loop of waits ends with `code` each time, and causes no reload. */
      const expectIdleLoop = async (code: number): Promise<void> => {
        const reloads = async (): Promise<unknown> => {
          const { resources } = JSON.parse(
            (await daemon.confetctl('status', '--local', '-w', 'json')).stdout,
          );
          return resources.map((one: Record<string, number>) => [one.swaps, one.reloads, one.failed_reloads]);
        };
        const before = await reloads();
        for (let count = 0; count < 5; count++) expect(await wait()).toMatchObject({ code });
        expect(await reloads()).toEqual(before);
      };
      return { ...daemon, wait, expectIdleLoop };
    }

    test('succeeds as soon as a missing directory exists, and once a site is linked', async () => {
      const { directory } = await nginxHost('sites-available');
      rmSync(join(directory, 'sites-available'), { recursive: true });
      const { confetctl, wait, expectIdleLoop } = await start(directory);
      const port = await claimPort();
      await confetctl('put', '/a', answering(port));
      // Each failure doubles the delay of the timer, so it can't be the timer that writes the files below.
      await expectIdleLoop(1);

      mkdirSync(join(directory, 'sites-available'));
      const written = await confetctl('wait', ...flags);
      expect(written).toMatchObject({
        code: 0,
        stderr: expect.stringContaining("doesn't include this file"),
      });
      await expectIdleLoop(1);

      symlinkSync('../sites-available/a', join(directory, 'enabled/a'));
      symlinkSync('../sites-available/b', join(directory, 'enabled/b'));
      expect(await wait()).toMatchObject({ code: 0, stderr: '' });
      expect(await statusCode(port)).toBe(204);
      await expectIdleLoop(0);

      rmSync(join(directory, 'enabled/a'));
      expect(await wait()).toMatchObject({ code: 1, stderr: expect.stringContaining("doesn't include") });
    });

    test('fails once an invalid site is linked', async () => {
      const { directory } = await nginxHost('sites-available');
      const { confetctl, put, expectIdleLoop } = await start(directory);
      await put('/a', 'server { nonsense on; }');
      symlinkSync('../sites-available/a', join(directory, 'enabled/a'));
      const { code, stdout, stderr } = await confetctl('wait', ...flags);
      expect([code, stdout + stderr]).toEqual([1, expect.stringContaining('nonsense')]);
      await expectIdleLoop(1);
    });

    test('repeats a check that has failed before the swap, but not a change that was rolled back', async () => {
      const gate = join(scratch(), 'gate');
      const attempts = join(scratch(), 'attempts');
      const commands = `check_cmd = "test -e ${gate} -a -e {{.src}}"\nverify_cmd = "echo >> ${attempts}; ! grep -q wrong {{.dest}}"`;
      const { directory } = await nginxHost('enabled', commands);
      const { put, wait, expectIdleLoop } = await start(directory);
      await expectIdleLoop(1);
      writeFiles(dirname(gate), { gate: '' });
      expect(await wait()).toMatchObject({ code: 0 });

      expect(await put('/a', '# wrong', '--check=false')).toMatchObject({ code: 1 });
      const before = readFileSync(attempts, 'utf8');
      await expectIdleLoop(1);
      expect(readFileSync(attempts, 'utf8')).toBe(before);
    });
  },
);

test.skipIf(!peers('haproxy'))(
  'a warning of HAProxy stays the same although its line and its file move',
  async () => {
    const directory = scratch();
    chmodSync(directory, 0o755);
    writeFiles(directory, {
      'conf.d/haproxy.toml': '[template]\nsrc = "h.tmpl"\ndest = "haproxy.cfg"\nservice = "haproxy"\n',
      'templates/h.tmpl': `defaults
  mode http
  timeout connect 5s
  timeout client 5s
  timeout server 5s
{{getv "/above" ""}}
frontend front
  bind 127.0.0.1:${await claimPort()}
  use_backend web
{{getv "/rule" ""}}
backend web
`,
    });
    const { put, status, restart } = await startDaemon(directory);
    const warning = new RegExp(
      warns('haproxy', String.raw`parsing \[\S+/haproxy.cfg:\d+\] : a 'http-request' rule placed after`),
    );
    await put('/rule', '');
    expect((await put('/rule', '  http-request deny')).stderr).toMatch(warning);
    expect(await status()).toMatch(warning);
    await restart();
    const { stdout, stderr } = await put('/above', '\n\n', '--check');
    expect(stdout + stderr).not.toContain('warns');
    expect((await put('/rule', '  http-request deny')).stderr).toMatch(warning);
    await put('/rule', '');
    expect(await status()).not.toContain('warns');
    expect((await put('/rule', '  http-request deny')).stderr).toMatch(warning);
  },
);

test.skipIf(!peers('haproxy'))("a file that isn't on HAProxy's command line is reported", async () => {
  const directory = scratch();
  const port = await claimPort();
  writeFiles(directory, {
    [HAPROXY.file]: HAPROXY.config(`frontend f\n  bind 127.0.0.1:${port}\n  http-request return status 200`),
    ...resourceFiles(
      directory,
      'more.cfg',
      '{{getv "/more" ""}}',
      ['/more'],
      `service = ${HAPROXY.service(directory)}`,
    ),
  });
  const master = HAPROXY.start(directory);
  onTestFinished(async () => {
    await master.end('SIGTERM');
  });
  await expect.poll(async () => (await fetch(`http://127.0.0.1:${port}/`)).status).toBe(200);
  const { put, status } = await startDaemon(directory);
  expect(await put('/more', 'backend more', '--strict')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("haproxy doesn't include this file"),
  });
  expect(await status()).not.toContain('loaded by');
});

test.skipIf(!peers('nginx', 'haproxy')).each([
  {
    proxy: NGINX,
    file: 'a.htpasswd',
    text: 'server { listen ADDRESS; auth_basic_user_file PATH; return 200; }',
  },
  {
    proxy: HAPROXY,
    file: 'a.acl',
    text: 'frontend f\n  bind ADDRESS\n  acl a path -f PATH\n  http-request return status 200',
  },
])('an instance that is only assumed must be seen to use $file', async ({ proxy, file, text }) => {
  const directory = scratch();
  const address = `127.0.0.1:${await claimPort()}`;
  const main = proxy.config(text.replace('ADDRESS', address).replace('PATH', `${directory}/link`));
  const { name } = proxy;
  const resource = (key: string, dest: string, service: string) => ({
    [`conf.d/${key}.toml`]: `[template]\nsrc = "${key}.tmpl"\ndest = "${directory}/${dest}"\nkeys = ["/${key}"]\nservice = ${service}\nmin_reload_interval = "0s"\n`,
    [`templates/${key}.tmpl`]: key === 'main' ? main : `a:{{getv "/${key}" "0"}}\n`,
  });
  chmodSync(directory, 0o755);
  writeFiles(directory, {
    [proxy.file]: main,
    [file]: 'a:0\n',
    ...resource('main', proxy.file, proxy.service(directory)),
    ...resource('own', file, `"${name}"`),
    ...resource('foreign', `foreign-${file}`, `"${name}"`),
    ...resource('named', `named-${file}`, proxy.service(directory)),
  });
  symlinkSync(file, join(directory, 'link'));
  const master = proxy.start(directory);
  onTestFinished(async () => {
    await master.end('SIGTERM');
  });
  await expect.poll(async () => (await fetch(`http://${address}/`)).status).toBe(200);
  const { put, status, restart } = await startDaemon(directory);
  const advice = `If its main file isn't ${directory}/${proxy.file}, set the service's config`;
  expect(await put('/foreign', '1', '--strict')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(advice),
  });
  for (const key of ['/own', '/named'])
    expect(await put(key, '1', '--strict')).toMatchObject({ code: 0, stderr: '' });
  await restart();
  expect((await status()).match(/doesn't include this file/g)).toHaveLength(1);
});
