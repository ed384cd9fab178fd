import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Prng } from '../../../src/lib/prng.js';
import { Child, run } from '../../support/child.js';
import { Cluster } from '../../support/cluster.js';
import { claimPort, eventually, scratch, waitForFile, writeFiles } from '../../support/daemon.js';
import { NIGHTLY, SEED } from '../../support/nightly.js';
import { peer, peers } from '../../support/peers.js';
import { Load, type LoadResult } from './load.js';

/** TEST_TRAFFIC_MINUTES=60 reproduces the longest soak test. */
const SECONDS = Number(process.env.TEST_TRAFFIC_MINUTES ?? 0) * 60 || (NIGHTLY ? 120 : 10);
const REQUESTS_PER_SECOND = 50;
const UPSTREAMS = 4;

/** A host's nginx and HAProxy, both in front of the same web servers. */
interface Host {
  readonly directory: string;
  readonly ports: { readonly nginx: number; readonly haproxy: number };
  haproxy?: Child;
}

const TEMPLATES = {
  'nginx.tmpl': `worker_processes 1;
pid nginx.pid;
error_log error.log;
events {}
http {
  access_log off;
  client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
  upstream web {
{{- range gets "/web/*"}}
    server {{.Value}};
{{- end}}
  }
  server { listen 127.0.0.1:{{getenv "NGINX_PORT"}}; location / { proxy_pass http://web; } }
  {{getv "/nginx" ""}}
}
`,
  'haproxy.tmpl': `defaults
    mode http
    timeout connect 5s
    timeout client 30s
    timeout server 30s
frontend f
    bind 127.0.0.1:{{getenv "HAPROXY_PORT"}}
    default_backend web
backend web
{{- range gets "/web/*"}}
    server {{base .Key}} {{.Value}}
{{- end}}
{{getv "/haproxy" ""}}
`,
};

describe.skipIf(!peers('nginx', 'haproxy'))('three hosts with nginx and HAProxy under load', () => {
  const hosts = new Map<string, Host>();
  const upstreams: string[] = [];
  const portHolder = createServer().listen(0, '127.0.0.1');
  let web: Child;
  let cluster: Cluster;

  beforeAll(async () => {
    const ports = [];
    for (let at = 0; at < UPSTREAMS; at++) ports.push(await claimPort());
    upstreams.push(...ports.map((port) => `127.0.0.1:${port}`));
    const frontends = ports.map(
      (port) => `frontend u${port}\n    bind 127.0.0.1:${port}\n    http-request return status 200\n`,
    );
    const path = join(scratch(), 'web.cfg');
    writeFileSync(path, `defaults\n    mode http\n    timeout client 30s\n${frontends.join('')}`);
    web = new Child(peer('haproxy') ?? 'haproxy', ['-f', path]);

    for (const name of ['m1', 'm2', 'm3']) {
      const directory = scratch();
      const [nginx, haproxy] = [await claimPort(), await claimPort()];
      hosts.set(name, { directory, ports: { nginx, haproxy } });
      const texts = Object.entries(TEMPLATES).map(([file, text]) => [
        `templates/${file}`,
        text
          .replace('{{getenv "NGINX_PORT"}}', String(nginx))
          .replace('{{getenv "HAPROXY_PORT"}}', String(haproxy)),
      ]);
      writeFiles(directory, {
        ...Object.fromEntries(texts),
        'conf.d/nginx.toml': `[template]
src = "nginx.tmpl"
dest = "${directory}/nginx.conf"
keys = ["/web", "/nginx"]
service = { name = "nginx", config = "${directory}/nginx.conf", pid_file = "${directory}/nginx.pid", log_file = "${directory}/error.log", options = "-p ${directory}" }
probe = { tcp = "127.0.0.1:${nginx}" }
`,
        'conf.d/haproxy.toml': `[template]
src = "haproxy.tmpl"
dest = "${directory}/haproxy.cfg"
keys = ["/web", "/haproxy"]
service = { name = "haproxy", config = "${directory}/haproxy.cfg", pid_file = "${directory}/haproxy.pid", unit = "" }
`,
      });
    }
    cluster = await Cluster.start({
      kind: 'confetd',
      renders: true,
      args: (name) => ['--confdir', hosts.get(name)?.directory ?? ''],
    });
    await put('/web/always', upstreams[0] ?? '');
    for (const host of hosts.values()) {
      const { directory, ports } = host;
      for (const file of ['nginx.conf', 'haproxy.cfg'])
        await waitForFile(join(directory, file), (text) => text.includes(upstreams[0] ?? ''));
      await eventually(async () =>
        expect((await run('nginx', ['-p', directory, '-c', 'nginx.conf'])).code).toBe(0),
      );
      const words = ['-W', '-S', `unix@${directory}/master.sock`, '-p', `${directory}/haproxy.pid`];
      await eventually(() => expect(haproxyAccepts(directory)).resolves.toBe(true));
      host.haproxy = new Child(peer('haproxy') ?? 'haproxy', [...words, '-f', `${directory}/haproxy.cfg`]);
      for (const port of [ports.nginx, ports.haproxy])
        await eventually(async () => expect((await fetch(`http://127.0.0.1:${port}/`)).status).toBe(200));
    }
  });

  afterAll(async () => {
    for (const { directory, haproxy } of hosts.values()) {
      await run('nginx', ['-p', directory, '-c', 'nginx.conf', '-s', 'stop']);
      await haproxy?.end('SIGTERM');
    }
    await cluster?.close();
    await web?.end('SIGTERM');
    portHolder.close();
  });

  async function haproxyAccepts(directory: string): Promise<boolean> {
    return (await run('haproxy', ['-c', '-f', `${directory}/haproxy.cfg`])).code === 0;
  }

  const put = (key: string, value: string): Promise<unknown> => cluster.etcdctl(['put', '--', key, value]);

  test(
    `random good and bad changes during ${SECONDS} s fail no request`,
    async () => {
      const usedPort = (portHolder.address() as AddressInfo).port;
      const prng = new Prng(SEED);
      const pick = <T>(of: readonly T[]): T => of[prng.below(of.length)] as T;
      const bad = {
        '/nginx': [
          'nonsense;',
          'include missing.conf;',
          `server { listen 127.0.0.1:${usedPort}; }`,
          'server { listen unix:/nowhere/a.sock; }',
          'server {',
        ],
        '/haproxy': ['nonsense', `frontend g\n    bind 127.0.0.1:${usedPort}`, 'backend web\n    server'],
      };
      const changes = [
        () => put(`/web/${pick(['a', 'b', 'c'])}`, pick(upstreams)),
        () => cluster.etcdctl(['del', `/web/${pick(['a', 'b', 'c'])}`]),
        () => put('/nginx', pick(bad['/nginx'])),
        () => put('/haproxy', pick(bad['/haproxy'])),
        () => put(pick(['/nginx', '/haproxy']), ''),
      ];
      const loads = [...hosts].flatMap(([name, { ports }]) =>
        Object.entries(ports).map(
          ([service, port]) => [`${service} of ${name}`, new Load(port, REQUESTS_PER_SECOND)] as const,
        ),
      );
      const until = performance.now() + SECONDS * 1000;
      let count = 0;
      for (; performance.now() < until; count++) {
        await pick(changes)();
        await sleep(prng.below(1_500));
      }
      const results: Record<string, LoadResult> = {};
      for (const [name, load] of loads) results[name] = await load.stop();
      console.log(
        `seed ${SEED}: ${count} changes;`,
        Object.values(results).reduce((sum, { requests }) => sum + requests, 0),
        'requests',
      );
      for (const [name, { failures }] of Object.entries(results))
        expect([name, failures]).toEqual([name, []]);

      // Finally, all hosts must converge on the keys.
      for (const key of ['/nginx', '/haproxy']) await put(key, '');
      await put('/web/last', upstreams[1] ?? '');
      for (const member of cluster.members) {
        await eventually(
          async () => {
            const words = ['--endpoints', member.endpoint, 'render', 'status'];
            const { confetctl } = await import('../../support/confetctl.js');
            const { stdout } = await confetctl(words);
            expect(stdout.match(/^up to date .* loaded by (?:nginx|haproxy)$/gm) ?? stdout).toHaveLength(2);
          },
          { timeoutMs: 30_000, what: () => member.process?.output.slice(-3_000) ?? '' },
        );
      }
    },
    SECONDS * 1000 + 120_000,
  );
});
