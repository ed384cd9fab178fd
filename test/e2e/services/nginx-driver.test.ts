import { once } from 'node:events';
import { chmodSync, existsSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { linuxOs } from '../../../src/services/os/linux/operating-system.ts';
import { createServices } from '../../../src/services/services.ts';
import { shownConflicts } from '../../support/activate.ts';
import { Child } from '../../support/child.ts';
import { claimPort, eventually, runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { SERVICE_RELOAD_FAILED } from '../../support/messages.ts';
import { peer } from '../../support/peers.ts';
import { startManagedProxy } from './managed-proxy.ts';
import { NGINX, resourceFiles } from './proxies.ts';

const server = (listen: number | string, text: string): string =>
  `server { listen ${listen}; return 200 ${text}; }`;

/** An nginx that includes enabled/*. The value of /site is linked there, and that of /draft isn't. */
async function startWithSite(allowsRestart = false) {
  return startManagedProxy(NGINX, {
    sites: (port) => `${server(`127.0.0.1:${port}`, 'main')} include enabled/*;`,
    files: (directory, service) => {
      writeFiles(directory, { site: '#\n' });
      mkdirSync(`${directory}/enabled`);
      symlinkSync('../site', `${directory}/enabled/site`);
      const settings = `service = ${service.replace(/ }$/, `, allow_restart = ${allowsRestart} }`)}`;
      const fragment = (name: string) =>
        resourceFiles(directory, name, `{{getv "/${name}" "#"}}\n`, [`/${name}`], settings);
      return { ...fragment('site'), ...fragment('draft') };
    },
  });
}

describe.skipIf(peer('nginx') === undefined)('nginx', () => {
  test("needs no listener for a comment, a string or a file that it doesn't include", async () => {
    const nginx = await startWithSite();
    const [port, unused] = [await claimPort(), await claimPort()];
    const text = `# server { listen ${unused}; }\n${server(`127.0.0.1:${port}`, `"; listen ${unused};"`)}`;
    expect(await nginx.put('/site', text)).toMatchObject({ code: 0 });
    expect(await nginx.page('', port)).toContain('listen');
    await nginx.put('/draft', server(unused, 'draft'));
    expect(readFileSync(`${nginx.directory}/draft`, 'utf8')).toContain('draft');
  });

  test("isn't up to date while a socket keeps an option that was removed", async () => {
    const nginx = await startWithSite();
    const port = await claimPort();
    const put = (options: string, text: string) =>
      nginx.put('/site', server(`127.0.0.1:${port} ${options}`, text));
    expect(await put('so_keepalive=on', 'one')).toMatchObject({ code: 0 });
    expect(await put('', 'two')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('so_keepalive=on'),
    });
    expect(await put('', 'three')).toMatchObject({ code: 1 });
    expect(await nginx.page('', port)).toBe('three');
    expect(await put('so_keepalive=off', 'four')).toMatchObject({ code: 0 });
  });

  test("applies a new reuseport, but isn't up to date after its removal", async () => {
    const nginx = await startWithSite();
    const port = await claimPort();
    const put = (options: string) => nginx.put('/site', server(`127.0.0.1:${port} ${options}`, 'a'));
    expect(await put('')).toMatchObject({ code: 0 });
    expect(await put('reuseport')).toMatchObject({ code: 0 });
    expect(await put('')).toMatchObject({ code: 1, stderr: expect.stringContaining('reuseport') });
    expect(await put('reuseport')).toMatchObject({ code: 0 });
  });

  const zone = (key: string): string => `limit_req_zone ${key} zone=one:1m rate=1r/s;`;
  describe.each([
    [
      'a port that moves to one address',
      (port: number) => [server(port, 'old'), server(`127.0.0.1:${port}`, 'new')],
    ],
    [
      'another key of a zone',
      (port: number) => [zone('$host') + server(port, 'old'), zone('$uri') + server(port, 'new')],
    ],
  ])('with %s', (_title, versions) => {
    test.each([false, true])('takes a restart: allow_restart = %s', async (allowsRestart) => {
      const nginx = await startWithSite(allowsRestart);
      onTestFinished(() => {
        const pid = Number(readFileSync(`${nginx.directory}/run/nginx.pid`, 'utf8'));
        if (pid > 0 && pid !== nginx.master.pid) process.kill(pid);
      });
      const port = await claimPort();
      const [before = '', after = ''] = versions(port);
      expect(await nginx.put('/site', before)).toMatchObject({ code: 0 });
      expect(await nginx.put('/site', after)).toMatchObject(
        allowsRestart
          ? { code: 0 }
          : {
              code: 1,
              stderr: expect.stringMatching(
                new RegExp(`${SERVICE_RELOAD_FAILED}.*set allow_restart = true`, 's'),
              ),
            },
      );
      expect(await nginx.page('', port)).toBe(allowsRestart ? 'new' : 'old');
    });
  });

  test('may listen for UDP on a port that is taken for TCP', async () => {
    const other = createServer().listen(0, '127.0.0.1');
    onTestFinished(() => void other.close());
    await once(other, 'listening');
    const { port } = other.address() as AddressInfo;
    const nginx = await startWithSite();
    // This nginx may lack HTTP/3, so the change is only prepared.
    const conflictOf = async (listen: string) => {
      const dest = `${nginx.directory}/site`;
      const service = createServices(linuxOs(new NodeClock()))({
        name: 'nginx',
        id: nginx.directory,
        driver: 'nginx',
        config: `${nginx.directory}/nginx.conf`,
        programs: ['nginx'],
        pidFile: undefined,
        unit: undefined,
        logFile: undefined,
        reload: { signal: 'SIGHUP' },
        restartFor: [],
        startCmd: undefined,
        listen: [],
        proof: { type: 'workers', title: '^nginx: worker process$' },
        probe: undefined,
        reloadTimeoutMs: 30_000,
        proofTimeoutMs: 3_000,
        healthyForMs: 0,
      });
      const after = Buffer.from(server(listen, 'new'));
      return shownConflicts(await service.prepare([{ dest, before: readFileSync(dest), after }])).get(dest);
    };
    expect(await conflictOf(`${port}`)).toContain('is in use');
    expect(await conflictOf(`${port} quic`)).toBeUndefined();
  });
});

describe.skipIf(peer('nginx') === undefined)('an nginx whose resource states no paths', () => {
  /** The main file is rendered from the variables TOP and TEXT, by one-shots. */
  async function start(top: string, args: readonly string[] = [], globals = '') {
    const cwd = scratch();
    chmodSync(cwd, 0o755);
    const port = await claimPort();
    const config = (head: string, text: string): string =>
      NGINX.config(server(`127.0.0.1:${port}`, text)).replace(/pid .*\nerror_log .*/, head);
    const service = `service = { name = "nginx", config = "${cwd}/nginx.conf" }`;
    writeFiles(cwd, {
      'nginx.conf': config(top, 'old'),
      // At the paths that confetd would otherwise assume.
      'error.log': 'an old line\n',
      'nginx.pid': '',
      'run/.keep': '',
      ...resourceFiles(
        cwd,
        'nginx.conf',
        config('{{getenv "TOP"}}', '{{getenv "TEXT" | raw}}'),
        ['/'],
        service,
      ),
    });
    const master = new Child(
      peer('nginx') ?? 'nginx',
      ['-p', cwd, '-c', 'nginx.conf', ...args, '-g', `daemon off; ${globals}`],
      { cwd },
    );
    onTestFinished(async () => {
      await master.end('SIGTERM');
    });
    const page = async () =>
      (await fetch(`http://127.0.0.1:${port}/`, { headers: { connection: 'close' } })).text();
    await eventually(page, { what: () => master.output });
    const render = (TOP: string, TEXT: string) =>
      runConfetd(['env', '--onetime', '--confdir', cwd], { cwd, env: { TOP, TEXT } });
    return { cwd, master, service, page, render };
  }

  test.each([
    ['its file', 'pid run/a.pid; error_log run/a.log;', [], ''],
    ['its command line', '', ['-e', 'run/a.log'], 'pid run/a.pid;'],
  ])('is found by the paths in %s, and its log is quoted', async (_title, top, args, globals) => {
    const { cwd, page, render } = await start(top, args, globals);
    const zone = (key: string): string =>
      `new; } limit_req_zone ${key} zone=one:1m rate=1r/s; upstream u { server 127.0.0.1`;
    expect(await render(top, zone('$host'))).toMatchObject({ code: 0 });
    expect(await page()).toBe('new');
    expect(await render(top, zone('$uri'))).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('while previously it used'),
    });
    expect(readFileSync(`${cwd}/error.log`, 'utf8')).toBe('an old line\n');
  });

  test('is reloaded by a change that moves its PID file and its log', async () => {
    const { cwd, master, page, render } = await start('pid run/a.pid; error_log run/a.log;');
    expect(await render('pid run/b.pid; error_log run/b.log;', 'new')).toMatchObject({ code: 0 });
    expect([await page(), Number(readFileSync(`${cwd}/run/b.pid`, 'utf8'))]).toEqual(['new', master.pid]);
  });

  test.skipIf(process.geteuid?.() !== 0).each([
    ['user daemon;', 'daemon', 0],
    ['user daemon bin;', 'bin', 0],
    ['user daemon;', 'bin', 1],
  ])('with "%s", a password file of the group %s has the exit code %i', async (user, group, code) => {
    const top = `${user} pid run/a.pid; error_log run/a.log;`;
    const { cwd, service, render } = await start(top);
    writeFiles(
      cwd,
      resourceFiles(cwd, 'htpasswd', 'a:b\n', ['/'], `mode = "0640"\ngroup = "${group}"\n${service}`),
    );
    expect(await render(top, 'old')).toMatchObject({ code });
  });
});

const MODULE = 'modules/ndk_http_module.so';

test.skipIf(peer('nginx') === undefined || !existsSync(`/usr/share/nginx/${MODULE}`))(
  'an nginx without -p finds a relative module, before its first start and while it runs',
  async () => {
    const cwd = scratch();
    const port = await claimPort();
    const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
      (name) => `${name}_temp_path ${cwd}/tmp;`,
    );
    const template = `load_module ${MODULE}; pid ${cwd}/a.pid; error_log ${cwd}/a.log; events {}
      http { access_log off; ${paths.join(' ')} ${server(`127.0.0.1:${port}`, '{{getenv "TEXT"}}')} }`;
    writeFiles(cwd, resourceFiles(cwd, 'nginx.conf', template, ['/'], 'service = "nginx"'));
    const render = (TEXT: string) =>
      runConfetd(['env', '--onetime', '--confdir', cwd], { cwd, env: { TEXT } });
    const page = async () =>
      (await fetch(`http://127.0.0.1:${port}/`, { headers: { connection: 'close' } })).text();
    expect(await render('old')).toMatchObject({ code: 0 });
    const master = new Child(peer('nginx') ?? 'nginx', ['-c', `${cwd}/nginx.conf`, '-g', 'daemon off;'], {
      cwd,
    });
    onTestFinished(async () => {
      await master.end('SIGTERM');
    });
    await eventually(page, { what: () => master.output });
    expect(await render('new')).toMatchObject({ code: 0 });
    await expect.poll(page).toBe('new');
  },
);
