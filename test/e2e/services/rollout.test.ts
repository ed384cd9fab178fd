import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Child, run } from '../../support/child.ts';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.ts';
import { confetctl } from '../../support/confetctl.ts';
import { claimPort, eventually, scratch, spawnConfetd, writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';

const HEALTHY_FOR_MS = 500;
const MEMBERS = ['m1', 'm2', 'm3'];
/** Hosts that reach the cluster through etcd's API. */
const OTHERS = ['h4', 'h5'];

interface Host {
  readonly directory: string;
  readonly port: number;
}

describe.skipIf(peer('nginx') === undefined)('a rollout over five hosts with nginx', () => {
  const hosts = new Map<string, Host>();
  const others: Child[] = [];
  let cluster: Cluster;
  let old: Backend;

  beforeAll(async () => {
    old = await Backend.start('old');
    for (const name of [...MEMBERS, ...OTHERS]) {
      const directory = scratch();
      const port = await claimPort();
      hosts.set(name, { directory, port });
      writeFiles(directory, {
        'templates/nginx.tmpl': `worker_processes 1;
pid nginx.pid;
error_log error.log;
events {}
http {
  access_log off;
  client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
  server {
    listen 127.0.0.1:${port};
    location / { return 200 '{{getv "/web/text" "none"}}'; }
    location /backend { proxy_pass http://127.0.0.1:{{getv "/web/backend" "${old.port}"}}/${name}; }
  }
}
`,
        'conf.d/nginx.toml': `[template]
src = "nginx.tmpl"
dest = "${directory}/nginx.conf"
keys = ["/web"]
service = { name = "nginx", config = "${directory}/nginx.conf", pid_file = "${directory}/nginx.pid", log_file = "${directory}/error.log", options = "-p ${directory}" }
probe = { http = "http://127.0.0.1:${port}/backend", host = "localhost", timeout = "1s" }
rollout = { parallel = 1, healthy_for = "${HEALTHY_FOR_MS}ms" }
`,
      });
    }
    const directoryOf = (name: string) => hosts.get(name)?.directory ?? '';
    const args = (name: string) => ['--confdir', directoryOf(name)];
    cluster = await Cluster.start({ kind: 'confetd', renders: true, args });
    const nodes = cluster.members.flatMap(({ endpoint }) => ['--node', `http://${endpoint}`]);
    for (const name of OTHERS)
      others.push(
        spawnConfetd([
          ...['--backend', 'etcdv3', ...nodes, '--name', name, '--state-dir', scratch()],
          ...args(name),
        ]),
      );
    // A host that has applied no file yet needs no slot. That the file exists doesn't show that it has been applied.
    await eventually(
      async () => {
        const { stdout } = await ctl('status');
        for (const name of hosts.keys()) expect(stdout).toContain(name);
        expect(await ctl('wait')).toMatchObject({ exitCode: 0 });
      },
      { timeoutMs: 60_000, what: output },
    );
    for (const { directory } of hosts.values())
      expect((await run('nginx', ['-p', directory, '-c', 'nginx.conf'])).code).toBe(0);
  }, CLUSTER_TEST_TIMEOUT_MS);

  afterAll(async () => {
    await Promise.all(others.map((child) => child.end('SIGTERM')));
    for (const { directory } of hosts.values())
      await run('nginx', ['-p', directory, '-c', 'nginx.conf', '-s', 'stop']);
    await cluster?.close();
    old?.close();
  });

  const output = (): string =>
    [cluster.output, ...others.map((child) => child.output.slice(-3_000))].join('\n');

  const ctl = (...words: readonly string[]) =>
    confetctl(['--endpoints', cluster.members[0]?.endpoint ?? '', ...words]);

  /** Returns each host's response. */
  async function texts(path = ''): Promise<readonly string[]> {
    const responses = [...hosts.values()].map(async ({ port }) =>
      (await fetch(`http://127.0.0.1:${port}/${path}`, { headers: { connection: 'close' } })).text(),
    );
    return Promise.all(responses);
  }

  const all = (text: string): readonly string[] => [...hosts].map(() => text);

  test(
    'hosts change one after another',
    async () => {
      const startMs = performance.now();
      await ctl('put', '/web/text', 'one');
      const seen = new Set<number>();
      await eventually(
        async () => {
          const changed = (await texts()).filter((text) => text === 'one').length;
          seen.add(changed);
          expect(changed).toBe(5);
        },
        { timeoutMs: 60_000, what: output },
      );
      // On a busy machine, the requests may miss a step.
      expect([...seen]).toEqual([...seen].sort((a, b) => a - b));
      expect(seen.size).toBeGreaterThan(3);
      // The last host may still be within its healthy_for period.
      expect(performance.now() - startMs, output()).toBeGreaterThan(4 * HEALTHY_FOR_MS);
      await eventually(
        async () =>
          expect((await ctl('rollout', 'status')).stdout).toMatch(
            /^nginx {2}rev \d+ {2}no host is changing\n$/,
          ),
        { timeoutMs: 60_000, what: output },
      );
    },
    CLUSTER_TEST_TIMEOUT_MS,
  );

  test(
    'a change that fails on the third host reaches no further host, and undoing it makes all hosts converge',
    async () => {
      const before = JSON.parse((await ctl('get', '/web', '--prefix', '-w', 'json')).stdout) as {
        readonly header: { readonly revision: number };
      };
      const next = await Backend.start('new', 2);
      await ctl('put', '/web/backend', String(next.port));
      await eventually(async () => expect((await ctl('rollout', 'status')).stdout).toContain('HALTED'), {
        timeoutMs: 60_000,
        what: output,
      });
      const [first, second, third = '', ...more] = next.clients;
      expect(more).toEqual([]);
      const expected = [...hosts.keys()].map((name) => (name === first || name === second ? 'new' : 'old'));
      expect(await texts('backend')).toEqual(expected);
      await eventually(
        async () => {
          const why = (await ctl('why', third)).stdout;
          expect(why).toContain(third === 'm1' ? 'nginx.conf: failed' : `nginx.conf failed on ${third}\n`);
          expect(why).toContain('503');
          const status = (await ctl('status')).stdout.replace(/\s+/g, ' ');
          expect(status).toMatch(/blocked on \S+, \S+(: the rollout was halted| as a result of)/);
        },
        { timeoutMs: 30_000, what: output },
      );

      // The init container of a new pod.
      const [directory, pod] = [hosts.get(third)?.directory ?? '', scratch()];
      for (const file of ['templates/nginx.tmpl', 'conf.d/nginx.toml'])
        writeFiles(pod, { [file]: readFileSync(`${directory}/${file}`, 'utf8').replaceAll(directory, pod) });
      const node = `http://${cluster.members[0]?.endpoint}`;
      const init = spawnConfetd(['--backend', 'etcdv3', '--node', node, '--onetime', '--confdir', pod]);
      expect(await init.exited, init.output).toMatchObject({ code: 0 });
      expect(init.output).toContain('nginx.conf stays at the last good revision');
      expect(readFileSync(`${pod}/nginx.conf`, 'utf8')).toContain(`127.0.0.1:${old.port}/`);

      await ctl('rollback', '/web', '--revision', String(before.header.revision));
      expect(await ctl('wait')).toMatchObject({ exitCode: 0 });
      expect(await texts('backend')).toEqual(all('old'));
      next.close();
    },
    CLUSTER_TEST_TIMEOUT_MS,
  );

  test(
    'an operator pauses a rollout, and lets all hosts change at once',
    async () => {
      expect(await ctl('rollout', 'pause', 'nginx')).toMatchObject({ exitCode: 0 });
      await ctl('put', '/web/text', 'three');
      await eventually(
        async () =>
          expect((await ctl('status', '--local')).stdout).toContain('the rollout was paused by account '),
        { timeoutMs: 30_000 },
      );
      expect(await texts()).toEqual(all('one'));
      expect(await ctl('rollout', 'now', 'nginx')).toMatchObject({ exitCode: 0 });
      await eventually(async () => expect(await texts()).toEqual(all('three')), {
        timeoutMs: 30_000,
        what: output,
      });
    },
    CLUSTER_TEST_TIMEOUT_MS,
  );
});

/** A service behind nginx that admits only the first hosts that send a request. */
class Backend {
  readonly #server: Server;
  /** The hosts that have sent a request, in order. */
  readonly clients = new Set<string>();

  private constructor(text: string, admitted: number) {
    this.#server = createServer(({ url = '' }, response) => {
      this.clients.add(url.slice(1));
      const isAdmitted = [...this.clients].indexOf(url.slice(1)) < admitted;
      response.writeHead(isAdmitted ? 200 : 503).end(text);
    });
  }

  static async start(text: string, admitted = Number.POSITIVE_INFINITY): Promise<Backend> {
    const backend = new Backend(text, admitted);
    backend.#server.listen(0, '127.0.0.1');
    await once(backend.#server, 'listening');
    return backend;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  close(): void {
    this.#server.close();
  }
}
