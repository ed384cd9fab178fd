import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Child } from '../../support/child.ts';
import { claimPort, eventually } from '../../support/daemon.ts';
import { newestNginx, nginxModules, peer } from '../../support/peers.ts';
import { startManagedProxy } from './managed-proxy.ts';
import { NGINX, type ProxyKind } from './proxies.ts';

const WORKERS = 2;

/** Starts an nginx with two workers, whose log shows each signal. `top` and `http` are further directives. */
async function start(program: string, { top = '', http = '', listen = '' } = {}) {
  const kind: ProxyKind = {
    ...NGINX,
    config: (sites) =>
      top +
      NGINX.config(sites)
        .replace('worker_processes 1', `user root; worker_processes ${WORKERS}`)
        .replace('error.log', 'error.log notice')
        .replace('run/nginx.pid', 'nginx.pid'),
    // Without -e, conda-forge's build needs a directory for its default log.
    service: (directory) =>
      NGINX.service(directory).replace('run/', '').replace('" }', ` -e stderr", program = "${program}" }`),
    start: (directory) =>
      new Child(program, [
        '-p',
        directory,
        '-e',
        'stderr',
        '-c',
        `${directory}/nginx.conf`,
        '-g',
        'daemon off;',
      ]),
  };
  const nginx = await startManagedProxy(kind, {
    sites: (port) => `${http} server {
  listen 127.0.0.1:${port} ${listen};
  {{getv "/main/more" "" | raw}}
  return 200 "{{getv "/main/text" "0"}}";
}`,
  });
  const { pid } = nginx.master;
  const log = (): string => readFileSync(join(nginx.directory, 'error.log'), 'utf8');
  const count = (pattern: RegExp): number => log().match(pattern)?.length ?? 0;
  return {
    ...nginx,
    log,
    count,
    /** The master itself sends its workers no signal. */
    quitSignals: () => count(/\(SIGQUIT\) received/g),
    /** Resolves once only the current workers are left. */
    workers: () =>
      eventually(() => {
        const workers = (
          readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? []
        ).filter((child) => !readFileSync(`/proc/${child}/cmdline`, 'utf8').includes('cache'));
        expect(workers).toHaveLength(WORKERS);
        return workers.map(Number);
      }),
  };
}

describe.for([
  ["Debian's nginx", peer('nginx')],
  ['the newest nginx', newestNginx()],
] as const)('with %s', ([, program = '']) => {
  test.skipIf(program === '').for([
    ['a shared socket', {}],
    ['reuseport and a cache', { listen: 'reuseport', http: 'proxy_cache_path cache keys_zone=one:1m;' }],
  ] as const)(
    'old workers quit early, and none is replaced: %s',
    { timeout: 120_000 },
    async ([, options]) => {
      const nginx = await start(program, options);
      // On a busy machine, the master may be first.
      for (let change = 1; change <= 3 || nginx.quitSignals() === 0; change++) {
        expect(change).toBeLessThan(100);
        expect(await nginx.put('/main/text', `${change}`)).toMatchObject({ code: 0 });
        expect(await nginx.page()).toBe(`${change}`);
      }
      await nginx.workers();
      expect(nginx.count(/start worker process \d/g)).toBe(WORKERS * nginx.count(/start worker processes/g));
      expect(nginx.log()).not.toMatch(/\[(?:alert|emerg|crit|error)\]/);
    },
  );

  test.skipIf(program === '')(
    'a crash during a reload that nginx rejects ends no other worker',
    async () => {
      const nginx = await start(program);
      const [crashing = Number.NaN, surviving] = await nginx.workers();
      const port = await claimPort();
      const occupant = createServer().listen(port, '127.0.0.1');
      onTestFinished(() => void occupant.close());
      await once(occupant, 'listening');
      // confetd would refuse a port that it sees is taken, but it doesn't resolve the name.
      const put = nginx.put('/main/more', `listen localhost:${port};`);
      // The master now sleeps with its signals blocked, as it does in its pause.
      await eventually(() => expect(nginx.log()).toContain('try again to bind()'));
      process.kill(crashing, 'SIGKILL');
      expect(await put).toMatchObject({ code: 1 });
      const [rejected = ''] = nginx.log().split('still could not bind()');
      expect(rejected).not.toMatch(new RegExp(`SIGQUIT|${surviving}#\\d+: gracefully`));
      await nginx.workers();
      expect(await nginx.page()).toBe('0');
    },
    120_000,
  );
});

const lua = peer('nginx') && nginxModules('ndk_http', 'ngx_http_lua');
test.skipIf(lua === undefined)(
  'workers that can run Lua get no signal, which would interrupt a blocking call',
  async () => {
    const nginx = await start(peer('nginx') ?? '', { top: lua ?? '' });
    for (const text of ['1', '2', '3', '4', '5'])
      expect(await nginx.put('/main/text', text)).toMatchObject({ code: 0 });
    expect(nginx.quitSignals()).toBe(0);
  },
  120_000,
);
