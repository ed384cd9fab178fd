import { existsSync, mkdirSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { onFinished } from '../../support/cleanups.ts';
import { claimPort, Daemon, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { NGINX } from '../services/proxies.ts';
import { get, SAYS, Servers } from './http.ts';
import { readIfPresent, Service } from './services.ts';
import { createTargets, createTls, type Keys, SNIPPET, type Target, TLS_NAME } from './targets.ts';

/** The line of nginx.conf that includes the sites. */
export const INCLUDE_SITES = 'include sites-enabled/*;';

export type Host = Awaited<ReturnType<typeof startHost>>;

/** Starts confetd, nginx and HAProxy in one directory, with all targets up to date. Everything ends with the test. */
export async function startHost() {
  const directory = scratch();
  const nginx = new Service('nginx', directory, await claimPort());
  const haproxy = new Service('haproxy', directory, await claimPort());
  const backends = new Servers();
  const tls = await createTls();
  const named = await createTargets(directory, nginx, haproxy, backends, tls);
  const targets: readonly Target[] = Object.values(named);
  const store = new Map<string, string>();
  const path = (name: string): string => join(directory, name);

  for (const name of ['templates', 'run', 'sites-available', 'sites-enabled']) mkdirSync(path(name));
  writeFiles(directory, {
    [NGINX.file]: NGINX.config(
      `server { listen 127.0.0.1:${nginx.port}; add_header ${SAYS} $pid; return 200; }
server {
  listen 127.0.0.1:${tls.sitePort} ssl;
  server_name ${TLS_NAME};
  ssl_certificate ${named.cert.dest};
  ssl_certificate_key ${path('cert.key')};
}
${INCLUDE_SITES}`,
    ),
    [SNIPPET]: 'server_tokens off;\n',
    'routes.map': '',
    'ca.pem': tls.authority.crt,
    'cert.pem': tls.site.crt,
    'cert.key': tls.site.key,
    ...named.hook.sources,
  });
  const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });

  const host = {
    ...named,
    targets,
    sites: [named.shop, named.blog, named.wiki, named.pool],
    nginx,
    haproxy,
    daemon,
    backends,
    /** The only server of a backend with health checks. */
    application: {
      start: () => backends.open(tls.applicationPort, tls.application),
      stop: () => backends.close(tls.applicationPort),
      isRunning: () => backends.has(tls.applicationPort),
      /** Whether HAProxy runs, and takes the server for down. */
      isMarkedDown: async () => (await get(haproxy.port, '/up'))?.says === '0',
    },
    /** Other programs, on ports that a service is going to need. */
    strangers: new Servers(),
    paused: new Set<Target>(),
    /** The test's copy of confetd's keys. */
    store,
    keysOf({ name }: Target): Keys {
      const own = [...store].filter(([key]) => key.startsWith(`/${name}/`));
      return new Map(own.map(([key, value]) => [key.slice(name.length + 2), value]));
    },

    path,
    has: (name: string): boolean => existsSync(path(name)),
    read: (name: string): string => readIfPresent(path(name)),
    remove: (name: string): void => rmSync(path(name), { force: true }),
    /** Replaces the file by renaming, so that nobody reads half of it. */
    write(name: string, text: string): void {
      writeFiles(directory, { 'next-file': text });
      renameSync(path('next-file'), path(name));
    },
    link: ({ name, dest }: Target): void => symlinkSync(dest, path(`sites-enabled/${name}`)),
  };
  onFinished(async () => {
    await daemon.kill();
    await Promise.all([nginx.kill(), haproxy.kill(), backends.closeAll(), host.strangers.closeAll()]);
  });

  const succeeds = async (...args: string[]): Promise<void> => {
    const { code, stdout, stderr } = await daemon.confetctl(...args);
    expect(code, stdout + stderr).toBe(0);
  };
  for (const { name, firstKeys } of targets)
    for (const [key, value] of Object.entries(firstKeys)) store.set(`/${name}/${key}`, value);
  for (const [key, value] of store) await succeeds('put', key, value);
  for (const { sources } of targets)
    for (const [name, text] of Object.entries(sources)) host.write(name, text);
  await eventually(() => succeeds('wait'));
  for (const site of host.sites) host.link(site);
  await host.application.start();
  await nginx.start();
  await haproxy.start();
  await eventually(() => succeeds('wait', '--strict'));
  return host;
}
