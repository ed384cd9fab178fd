import { once } from 'node:events';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { issue } from '../../support/certificates.ts';
import { Child } from '../../support/child.ts';
import { claimPort, eventually, writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { startManagedProxy } from './managed-proxy.ts';
import { HAPROXY, NGINX, type ProxyKind, resourceFiles } from './proxies.ts';
import { issueKeyPair, servedSerial } from './tls.ts';

/** An nginx that includes the fragments a.site and b.site, which are the values of /a and /b. */
const startFragments = () =>
  startManagedProxy(NGINX, {
    sites: (port, directory) =>
      `server { listen 127.0.0.1:${port}; return 200 "main"; } include ${directory}/*.site;`,
    files: (directory, service) => {
      const fragment = (name: string) =>
        resourceFiles(
          directory,
          `${name}.site`,
          `{{getv "/${name}" "#"}}\n`,
          [`/${name}`],
          `service = ${service}`,
        );
      return { ...fragment('a'), ...fragment('b') };
    },
  });

const site = (port: number, text: string): string =>
  `server { listen 127.0.0.1:${port}; return 200 "${text}"; }`;

describe.skipIf(peer('nginx') === undefined)('a fragment that nginx -t rejects', () => {
  test('is not retried, unless an operator asks', async () => {
    const nginx = await startFragments();
    const port = await claimPort();
    const dest = join(nginx.directory, 'a.site');
    expect((await nginx.put('/a', site(port, '$greeting'))).code).toBe(1);
    const { state, retry_at: retryAt } = await nginx.status('a.site');
    expect([state, Boolean(retryAt)]).toEqual(['failed', false]);

    writeFiles(nginx.directory, { 'other.site': 'map $host $greeting { default hello; }' });
    await nginx.daemon.confetctl('retry', dest);
    await nginx.until(async () => expect(await nginx.page('', port)).toBe('hello'));
  }, 120_000);

  test('stays out until its missing certificate appears', async () => {
    const nginx = await startFragments();
    const [port, pair] = await Promise.all([claimPort(), issueKeyPair()]);
    const { code, stderr } = await nginx.put('/a', NGINX.tlsSite(port, join(nginx.directory, 'site.crt')));
    expect([code, stderr]).toEqual([1, expect.stringContaining('No such file or directory')]);
    const { swaps } = await nginx.status('a.site');
    expect((await nginx.daemon.confetctl('wait', '--local')).code).toBe(1);
    expect((await nginx.status('a.site')).swaps).toBe(swaps);
    writeFiles(nginx.directory, { 'site.crt': pair.crt, 'site.crt.key': pair.key });
    await nginx.until(async () => expect(await servedSerial(port)).toBe(pair.serial));
  }, 120_000);

  test('can be corrected while another one stays broken, which keeps its own reason', async () => {
    const nginx = await startFragments();
    expect((await nginx.put('/a', 'banana;')).code).toBe(1);
    expect((await nginx.put('/b', 'cherry;')).code).toBe(1);
    const port = await claimPort();
    expect((await nginx.put('/a', site(port, 'mended'))).code).toBe(0);
    expect((await nginx.status('b.site')).reason.message).toContain('cherry');
  }, 120_000);
});

/** An HAProxy that also reads the directory `sites`. */
const HAPROXY_WITH_SITES: ProxyKind = {
  ...HAPROXY,
  start(directory) {
    mkdirSync(`${directory}/sites`, { recursive: true });
    return new Child(peer('haproxy') ?? 'haproxy', [
      ...['-W', '-S', `unix@${directory}/master.sock`, '-p', `${directory}/haproxy.pid`],
      ...['-f', `${directory}/haproxy.cfg`, '-f', `${directory}/sites`],
    ]);
  },
};

describe.each([
  {
    kind: NGINX,
    main: (port: number, directory: string) => `${site(port, 'main')} include ${directory}/sites/*.cfg;`,
    servers: (port: number) => `upstream app { server 127.0.0.1:${port}; }\n`,
    front: (port: number) => `server { listen 127.0.0.1:${port}; location / { proxy_pass http://app; } }\n`,
    other: '# {{getv "/other" "0"}}\n',
  },
  {
    kind: HAPROXY_WITH_SITES,
    main: (port: number) =>
      `frontend main\n  bind 127.0.0.1:${port}\n  http-request return status 200 content-type text/plain string main`,
    servers: (port: number) => `backend app\n  server one 127.0.0.1:${port}\n`,
    front: (port: number) => `frontend shop\n  bind 127.0.0.1:${port}\n  default_backend app\n`,
    other: 'backend other{{getv "/other" "0"}}\n',
  },
])('the files of $kind.name', ({ kind, main, servers, front, other }) => {
  async function start() {
    const proxy = await startManagedProxy(kind, {
      sites: main,
      files: () => ({ 'sites/.keep': '', checks: '' }),
    });
    const { directory, daemon } = proxy;
    const path = (name: string) => join(directory, 'sites', `${name}.cfg`);
    return {
      ...proxy,
      path,
      /** Writes a resource and its template. */
      deploy: (name: string, template: string, dest = name): void => {
        const service = `service = ${kind.service(directory)}`;
        const files = resourceFiles(directory, name, template, ['/other'], service);
        const resource = `conf.d/${name}.toml`;
        files[resource] = files[resource]?.replace(`${directory}/${name}`, path(dest)) ?? '';
        writeFiles(directory, files);
      },
      /** Removes a resource, which leaves its file. */
      retire: (name: string) => rmSync(join(directory, `conf.d/${name}.toml`)),
      wait: async (...args: string[]) => (await daemon.confetctl('wait', ...args)).code,
    };
  }

  test.skipIf(peer(kind.name) === undefined)(
    'can be split, merged and renamed in either order',
    async () => {
      const [{ deploy, retire, wait, path, page, port, until, daemon }, shop] = await Promise.all([
        start(),
        claimPort(),
      ]);
      const whole = servers(port) + front(shop);
      const steps = async (first: () => void, second: () => void, ...args: string[]) => {
        first();
        expect(await wait('--local')).toBe(1);
        second();
        expect(await daemon.confetctl('wait', ...args)).toMatchObject({ code: 0 });
        expect(await page('', shop)).toBe('main');
      };
      const [useServers, addServers] = [
        () => deploy('shop', front(shop)),
        () => deploy('app', servers(port)),
      ];
      const removeServers = () => {
        retire('app');
        rmSync(path('app'));
      };
      deploy('shop', whole);
      expect(await wait('--local')).toBe(0);

      await steps(useServers, addServers, '--local');
      await steps(() => deploy('shop', whole), removeServers, '--local');
      await steps(addServers, useServers, '--local');
      removeServers();
      deploy('shop', whole);
      expect(await wait('--local')).toBe(0);

      await steps(
        () => deploy('shop', whole, 'store'),
        () => rmSync(path('shop')),
        '--hosts=*',
      );
      deploy('shop', whole);
      expect(await wait('--local')).toBe(1);
      rmSync(path('store'));
      await until(async () => expect(readFileSync(path('shop'), 'utf8')).toBe(whole));
    },
    120_000,
  );

  test.skipIf(peer(kind.name) === undefined)(
    'change without a reload and with one check for a site that stays broken',
    async () => {
      const { deploy, wait, put, directory, master, worker } = await start();
      // The daemon finds programs in this directory first.
      const script = `#!/bin/sh\necho >>${directory}/checks\nexec ${peer(kind.name)} "$@"\n`;
      writeFileSync(join(directory, kind.name), script, { mode: 0o755 });
      const checks = () => readFileSync(join(directory, 'checks'), 'utf8').length;
      const change = async (value: number) => {
        expect((await put('/other', String(value))).code).toBe(0);
        await wait('--local');
      };
      deploy('other', other);
      await wait('--local');
      await change(1);
      const before = checks();
      await change(2);
      const checksOfChange = checks() - before;

      deploy('broken', 'banana;\n');
      expect(await wait('--local')).toBe(1);
      await worker();
      const [earlier, log] = [
        checks(),
        () => (kind === NGINX ? readFileSync(join(directory, 'error.log'), 'utf8') : master.output),
      ];
      const logged = log().length;
      for (const value of [3, 4, 5]) await change(value);
      expect(checks() - earlier).toBe(3 * checksOfChange + 1);
      // The master would name the directive if it had been reloaded with it.
      expect(log().slice(logged)).not.toMatch(new RegExp(`(${master.pid}#|ALERT).*(banana|broken)`));
    },
    120_000,
  );
});

test.skipIf(peer('nginx') === undefined)(
  'nginx is reloaded again if somebody has reloaded it while a rejected certificate was in place',
  async () => {
    const [port, pair] = await Promise.all([claimPort(), issue('site', { serial: '01' })]);
    const nginx = await startManagedProxy(NGINX, {
      sites: (plain, directory) => site(plain, 'main') + NGINX.tlsSite(port, `${directory}/site.crt`),
      files: (directory, service) => ({
        'site.crt': pair.crt,
        'site.crt.key': pair.key,
        // The verification is when the certificate is known to be in place, so it stands for the other tool too.
        'verify.sh': `grep -q rejected site.crt || exit 0
master=$(cat run/nginx.pid) && worker=$(cat /proc/$master/task/$master/children) && kill -HUP $master || exit 1
while kill -0 $worker; do sleep 0.05; done
exit 1`,
        ...resourceFiles(
          directory,
          'site.crt',
          '{{getv "/crt"}}',
          ['/crt'],
          `service = ${service}\nverify_cmd = "cd ${directory} && sh verify.sh"`,
        ),
      }),
    });
    expect((await nginx.put('/crt', pair.crt)).code).toBe(0);
    const worker = await nginx.worker();
    const { crt } = await issue('site', { privateKey: pair.privateKey, serial: '02' });
    expect((await nginx.put('/crt', `${crt}rejected`)).code).toBe(1);
    expect(await nginx.worker()).not.toBe(worker);
    expect((await nginx.put('/crt', pair.crt)).code).toBe(0);
    await eventually(async () => expect(await servedSerial(port)).toBe(1));
  },
  120_000,
);

describe.each([
  [
    'nginx',
    NGINX,
    (port: number, more: string) => `server { listen 127.0.0.1:${port}; ${more} return 200 "main"; }`,
  ],
  [
    'HAProxy',
    HAPROXY,
    (port: number, more: string) =>
      `frontend web\n  bind 127.0.0.1:${port}\n  ${more}\n  http-request return status 200 content-type text/plain string main`,
  ],
])('a port that is busy for %s', (_title, kind, sites) => {
  test.skipIf(peer(kind.name) === undefined).each([
    ['before the swap', false],
    ['only at the reload', true],
  ])(
    'is bound once it is free, if that is found %s',
    async (_name, isHidden) => {
      const port = await claimPort();
      const other = createServer().listen(port, '127.0.0.1');
      onTestFinished(() => void other.close());
      await once(other, 'listening');
      const proxy = await startManagedProxy(kind, {
        sites: (own) => sites(own, '{{getv "/main/line" "" | raw}}'),
      });
      // confetd resolves no host names.
      const address = `${isHidden ? 'localhost' : '127.0.0.1'}:${port}`;
      const line = kind === NGINX ? `listen ${address};` : `bind ipv4@${address}`;
      expect((await proxy.put('/main/line', line)).code).toBe(1);
      expect((await proxy.status()).reason.code).toBe(isHidden ? 'ServiceRejected' : 'ServiceConflict');
      other.close();
      await proxy.until(async () => expect(await proxy.page('', port)).toBe('main'), 200_000);
    },
    240_000,
  );
});
