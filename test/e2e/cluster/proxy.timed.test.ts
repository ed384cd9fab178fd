import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { KINDS } from '../../compat/etcd/servers.ts';
import { Child } from '../../support/child.ts';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster, type ClusterOptions } from '../../support/cluster.ts';
import {
  claimPort,
  Daemon,
  eventually,
  runConfetctl,
  scratch,
  spawnConfetd,
  writeFiles,
} from '../../support/daemon.ts';
import { PROXY_CUT_OFF, STILL_A_PROXY } from '../../support/messages.ts';
import { peer } from '../../support/peers.ts';
import { expectFasterThan } from '../../support/timing.ts';

describe.skipIf(peer('etcdctl') === undefined).each(KINDS)(
  'a proxy in front of three members of %s',
  (kind) => {
    const directory = scratch();
    const out = join(directory, 'app.conf');
    let cluster: Cluster;
    let port: number;
    let proxy: Child;
    const put: string[] = [];

    beforeAll(async () => {
      writeFiles(directory, {
        'templates/app.tmpl': '{{range gets "/app/*"}}{{.Value}} {{end}}',
        'conf.d/app.toml': `[template]\nsrc = "app.tmpl"\ndest = "${out}"\nkeys = ["/app"]\n`,
      });
      const options: ClusterOptions = { kind, electionMs: 1_000 };
      cluster = await Cluster.start(options);
      port = await claimPort();
      proxy = start(cluster.initialCluster);
      await healthy();
    }, CLUSTER_TEST_TIMEOUT_MS);

    afterAll(async () => {
      await proxy?.end('SIGKILL');
      await cluster?.close();
    });

    function start(initialCluster: string, ...more: readonly string[]): Child {
      return spawnConfetd([
        ...['--proxy', 'on', '--initial-cluster', initialCluster, '--data-dir', join(directory, 'data')],
        ...['--listen-client-urls', `http://127.0.0.1:${port}`, '--confdir', directory],
        ...['--proxy-failure-wait', '300', '--proxy-refresh-interval', '1000', ...more],
      ]);
    }

    const get = (path: string) =>
      fetch(`http://127.0.0.1:${port}${path}`, { signal: AbortSignal.timeout(10_000) });

    async function healthy(): Promise<void> {
      const isHealthy = async () => expect(await (await get('/health')).text()).toContain('"true"');
      await eventually(isHealthy, { timeoutMs: 30_000, what: () => proxy.output });
    }

    function etcdctl(...args: readonly string[]): Child {
      return new Child(peer('etcdctl') ?? '', ['--endpoints', `127.0.0.1:${port}`, ...args], {
        env: { ETCDCTL_API: '3' },
      });
    }

    /** Collects the values under /app by long-polling etcd's v2 API. */
    async function poll(seen: Set<string>, stop: AbortSignal): Promise<void> {
      for (let index = 1; !stop.aborted;) {
        try {
          const target = `/v2/keys/app?wait=true&recursive=true&waitIndex=${index}`;
          const { node } = (await (
            await fetch(`http://127.0.0.1:${port}${target}`, { signal: stop })
          ).json()) as {
            readonly node: { readonly value: string; readonly modifiedIndex: number };
          };
          seen.add(node.value);
          index = node.modifiedIndex + 1;
        } catch {
          // The member behind the proxy was killed, or none is available at the moment.
          await new Promise((resolve) => setTimeout(resolve, 50));
        }
      }
    }

    /** Puts the next value and waits until it is in this host's file. */
    async function putNext(): Promise<void> {
      const value = `v${String(put.length).padStart(2, '0')}`;
      put.push(value);
      await eventually(
        async () => {
          const { code } = await etcdctl('--command-timeout', '3s', 'put', `/app/${value}`, value).exited;
          expect(code).toBe(0);
        },
        { timeoutMs: 30_000, what: () => cluster.output },
      );
      await eventually(() => expect(readFileSync(out, 'utf8')).toBe(`${put.join(' ')} `), {
        timeoutMs: 20_000,
        what: () => proxy.output,
      });
    }

    test(
      "puts, watches and this host's files survive the loss of any member",
      async () => {
        const stop = new AbortController();
        const polled = new Set<string>();
        // Current versions of etcd don't have the v2 API.
        const polling = kind === 'confetd' ? poll(polled, stop.signal) : undefined;
        const watch = etcdctl('watch', '--prefix', '--rev', '1', '/app/');
        await putNext();
        await eventually(() => expect(watch.output).toContain('v00'));
        for (const member of cluster.members) {
          await member.kill();
          for (let count = 0; count < 3; count++) await putNext();
          member.start('existing');
          await cluster.waitForStableLeader();
        }
        const seen = () => [...watch.output.matchAll(/^v\d+$/gm)].map(([value]) => value);
        await eventually(() => expect(new Set(seen())).toEqual(new Set(put)), { what: () => watch.output });
        // A put that is repeated because its outcome was unknown may be seen twice, but never out of order.
        expect([...new Set(seen())]).toEqual(put);
        await watch.end('SIGKILL');
        if (polling !== undefined) await eventually(() => expect([...polled]).toEqual(put));
        stop.abort();
        await polling;
      },
      2 * CLUSTER_TEST_TIMEOUT_MS,
    );

    test('serves the render API of its own host on the same port', async () => {
      const waited = await runConfetctl([
        ...['--endpoints', `127.0.0.1:${port}`, 'put', '--wait', '--local', '/app/v99', 'last'],
      ]);
      expect(waited, proxy.output).toMatchObject({ code: 0, stdout: expect.stringContaining(out) });
      put.push('last');
      expect(readFileSync(out, 'utf8')).toContain('last');
      const status = await runConfetctl(['--endpoints', `127.0.0.1:${port}`, 'status', '--local']);
      expect(status.stdout).toMatch(/^up to date /m);
      expect([await (await get('/readyz/render')).text(), (await get('/livez')).status]).toEqual([
        'ok\n',
        200,
      ]);
      expect(await (await get('/metrics')).text()).toMatch(/^confetd_proxy_members\{state="available"\} 3$/m);
    });

    test(
      'with all members down, it fails fast, keeps the files and recovers by itself, even after a restart',
      async () => {
        await Promise.all(cluster.members.map((member) => member.kill()));
        await eventually(async () => expect((await get('/version')).status).toBe(503));
        const startMs = Date.now();
        const { stderr } = await runConfetctl(['--endpoints', `127.0.0.1:${port}`, 'put', 'a', 'b']);
        expect(stderr).toContain(PROXY_CUT_OFF);
        expectFasterThan(4_000, Date.now() - startMs);
        expect(readFileSync(out, 'utf8')).toContain('last');

        // The proxy must use the members that it has saved, because this address is unreachable.
        await proxy.end('SIGTERM');
        proxy = start('x=http://127.0.0.1:1');
        await eventually(async () => expect((await get('/version')).status).toBe(503), { timeoutMs: 20_000 });
        for (const member of cluster.members) member.start('existing');
        await healthy();
        await etcdctl('put', '/app/v99', 'again').exited;
        await eventually(() => expect(readFileSync(out, 'utf8')).toContain('again'), { timeoutMs: 20_000 });
      },
      2 * CLUSTER_TEST_TIMEOUT_MS,
    );
  },
);

test(
  'a daemon that discovers a full cluster becomes a proxy, and stays one after a restart',
  async () => {
    const service = await Daemon.start({ args: ['--no-render'] });
    const token = `${service.url}/v2/keys/discovery/t`;
    const size = new URLSearchParams({ value: '1' });
    expect((await fetch(`${token}/_config/size`, { method: 'PUT', body: size })).status).toBe(201);
    const member = await Daemon.start({ args: ['--no-render', '--discovery', token] });
    const late = await Daemon.spawn({ args: ['--no-render', '--discovery', token] });
    await late.healthy();
    expect(late.process.output).toContain('this daemon becomes a proxy (--discovery-fallback)');
    expect((await late.confetctl('put', 'a', 'b')).code).toBe(0);
    expect((await member.confetctl('get', 'a')).stdout).toBe('a\nb\n');

    // The discovery service is no longer needed, and neither is the flag.
    await service.stop();
    await late.stop();
    await late.restart();
    expect((await late.confetctl('get', 'a')).stdout).toBe('a\nb\n');
    expect(late.process.output).toContain(`${STILL_A_PROXY}, because it was one before`);

    await Promise.all([member.stop(), late.stop()]);
  },
  2 * CLUSTER_TEST_TIMEOUT_MS,
);

test(
  "a proxy that has lost its members doesn't query the default peer URL, where any account may listen",
  async () => {
    const [real, planted] = await Promise.all([
      Daemon.start({ args: ['--no-render'] }),
      Daemon.start({ args: ['--no-render'] }),
    ]);
    const peerUrl = `http://127.0.0.1:${await claimPort()}`;
    const members = JSON.stringify([{ peerURLs: [peerUrl], clientURLs: [planted.url] }]);
    const squatter = createServer((_request, response) => response.end(members));
    await once(squatter.listen(Number(new URL(peerUrl).port), '127.0.0.1'), 'listening');
    onTestFinished(() => void squatter.close());

    const url = `http://127.0.0.1:${await claimPort()}`;
    const args = ['--no-render', '--proxy=on', '--data-dir', scratch(), '--listen-client-urls', url];
    const start = (...more: readonly string[]) =>
      spawnConfetd([...args, '--initial-advertise-peer-urls', peerUrl, ...more], { cwd: scratch() });
    const first = start(`--initial-cluster=a=http://127.0.0.1:${real.peerPort}`);
    await eventually(async () => expect((await runConfetctl(['--endpoints', url, 'get', 'a'])).code).toBe(0));
    await Promise.all([first.end('SIGTERM'), real.stop()]);

    const second = start();
    const response = await eventually(() => fetch(`${url}/version`));
    await Promise.all([second.end('SIGTERM'), planted.stop()]);
    expect(response.status).toBe(503);
  },
  CLUSTER_TEST_TIMEOUT_MS,
);
