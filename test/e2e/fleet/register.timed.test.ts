import { cpSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { KVService, RangeRequest } from '../../../src/proto/generated/etcd_rpc.ts';
import { Child } from '../../support/child.ts';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.ts';
import {
  claimPort,
  Daemon,
  eventually,
  scratch,
  spawnConfetctl,
  waitForFile,
  writeFiles,
} from '../../support/daemon.ts';
import { NPM_PATH } from '../../support/programs.ts';
import { expectFasterThan } from '../../support/timing.ts';

const ROOT = resolve(import.meta.dirname, '../../..');

/** A web server that saves a copy of the rendered files when it receives SIGTERM. */
const SERVER = `
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
const [port, saved] = process.argv.slice(2);
createServer((_request, response) => response.end('well')).listen(port, '127.0.0.1');
process.on('SIGTERM', () => {
  const files = ['nginx.conf', 'haproxy.cfg', 'slow.conf'];
  writeFileSync(saved, files.map((name) => readFileSync('out/' + name, 'utf8')).join(''));
  // As Java does.
  process.exit(143);
});
console.log(\`server \${process.pid}\`);
`;

describe('registered web servers', () => {
  let directory: string;
  let daemon: Daemon;
  beforeAll(async () => {
    directory = scratch();
    for (const name of ['conf.d', 'templates'])
      cpSync(join(ROOT, name), join(directory, name), { recursive: true });
    writeFiles(directory, {
      'server.mjs': SERVER,
      'conf.d/slow.toml':
        '[template]\nsrc = "slow.tmpl"\ndest = "out/slow.conf"\nkeys = ["/services"]\nwait = { min = "4s", max = "4s" }\n',
      'templates/slow.tmpl': '{{range gets "/services/web/*"}}{{.Value}}\n{{end}}',
    });
    daemon = await Daemon.start({ cwd: directory, args: ['--demo', '--confdir', '.'] });
  });
  afterAll(() => daemon?.stop());

  const files = (): string =>
    ['nginx.conf', 'haproxy.cfg'].map((name) => readFileSync(join(directory, 'out', name), 'utf8')).join('');
  const occurrences = (port: number): number => files().split(`127.0.0.1:${port}`).length - 1;

  /** Starts a registered server, and resolves when it is in both files. */
  async function start(name: string, ttl: number): Promise<{ child: Child; port: number; pid: number }> {
    const port = await claimPort();
    const child = spawnConfetctl(
      [
        ...['--endpoints', daemon.endpoint, 'register', `/services/web/${name}`, `127.0.0.1:${port}`],
        ...['--ttl', `${ttl}s`, '--probe-http', `http://127.0.0.1:${port}/`],
        ...['--', process.execPath, 'server.mjs', `${port}`, `${name}.saved`],
      ],
      { cwd: directory },
    );
    const pid = Number((await child.printed(/server \d+/)).split(' ')[1]);
    await eventually(() => expect(occurrences(port)).toBe(2), { what: () => child.output + files() });
    return { child, port, pid };
  }

  test('a stopping server is removed from all files before it is signaled, even if that takes longer than --stop-delay', async () => {
    const [a, b] = [await start('a', 10), await start('b', 10)];
    await waitForFile(join(directory, 'out/slow.conf'), (text) =>
      text.includes(`${a.port}\n127.0.0.1:${b.port}`),
    );
    expect(await a.child.end('SIGTERM')).toEqual({ code: 0, signal: null });
    const saved = readFileSync(join(directory, 'a.saved'), 'utf8');
    expect(saved).not.toContain(`127.0.0.1:${a.port}`);
    expect(saved.split(`127.0.0.1:${b.port}`).length).toBe(4);
    await b.child.end('SIGTERM');
  });

  test('a server started through npx is stopped when npx is killed without forwarding the signal', async () => {
    const port = await claimPort();
    const script = 'console.log("server", process.pid); setInterval(() => {}, 1e9)';
    const command = ['--', process.execPath, '-e', script];
    const register = ['register', '/services/web/npx', `127.0.0.1:${port}`, '--stop-delay', '0s'];
    const npx = new Child('npx', ['confetctl', '--endpoints', daemon.endpoint, ...register, ...command], {
      cwd: ROOT,
      env: { PATH: NPM_PATH },
    });
    const pid = Number((await npx.printed(/server \d+/)).split(' ')[1]);
    await eventually(() => expect(occurrences(port)).toBe(2));
    await npx.end('SIGTERM');
    await eventually(() => expect(occurrences(port)).toBe(0));
    await eventually(() => expect(() => process.kill(pid, 0)).toThrow('ESRCH'));
  });

  test('a killed server is removed at once, and the exit code reports the signal', async () => {
    const [a, b] = [await start('a', 60), await start('b', 60)];
    process.kill(a.pid, 'SIGKILL');
    // The wait is shorter than the TTL.
    await eventually(() => expect([occurrences(a.port), occurrences(b.port)]).toEqual([0, 2]));
    expect(await a.child.exited).toEqual({ code: 137, signal: null });
    await b.child.end('SIGTERM');
  });

  test('a server whose host dies is removed within its TTL plus a second', async () => {
    const [a, b] = [await start('a', 3), await start('b', 3)];
    const startMs = Date.now();
    a.child.signal('SIGKILL');
    process.kill(a.pid, 'SIGKILL');
    await eventually(() => expect(occurrences(a.port)).toBe(0));
    expectFasterThan(4_000, Date.now() - startMs);
    expect(occurrences(b.port)).toBe(2);
    await b.child.end('SIGTERM');
  });

  test("another host's key isn't overwritten, but a restarted server reclaims its own at once", async () => {
    await daemon.confetctl('put', '/services/web/c', '10.0.0.6:8001');
    const register = (value: string): Child =>
      spawnConfetctl(['--endpoints', daemon.endpoint, 'register', '/services/web/c', value, '--ttl', '60s']);
    const blocked = register('127.0.0.1:9');
    await blocked.printed(
      '/services/web/c: not registered: the key has the value "10.0.0.6:8001" without a lease',
    );
    await daemon.confetctl('del', '/services/web/c');
    await blocked.printed('/services/web/c: registered');
    await blocked.end('SIGKILL');
    const next = register('127.0.0.1:10');
    await next.printed('/services/web/c: registered');
    await next.end('SIGTERM');
    await waitForFile(join(directory, 'out/nginx.conf'), (text) => !text.includes('127.0.0.1:10'));
  });
});

test(
  'a registration survives the loss of its endpoint, which is the leader, and then the loss of quorum',
  async () => {
    const cluster = await Cluster.start();
    const leader = await cluster.leader();
    const [second, third] = cluster.others(leader);
    if (second === undefined || third === undefined) throw new Error('three members');
    const endpoints = [leader, second, third].map(({ endpoint }) => endpoint).join(',');
    const child = spawnConfetctl(['--endpoints', endpoints, 'register', '/a', 'b', '--ttl', '3s']);
    const request = RangeRequest.fromPartial({ key: Buffer.from('/a') });
    const read = async () => (await second.call(KVService.range, request)).kvs[0];
    const waitForTtl = (): Promise<void> => new Promise((done) => setTimeout(done, 4_000));
    const lastLine = (): string => child.stderr.trimEnd().split('\n').at(-1) ?? '';
    await child.printed('/a: registered');
    const before = await read();
    expect(before?.lease).toBeGreaterThan(0n);
    await leader.kill();
    await waitForTtl();
    expect(await read()).toEqual(before);

    third.pause();
    await waitForTtl();
    await child.until(() => lastLine().includes("the store doesn't respond"), 'the loss');
    third.resume();
    await child.until(() => lastLine() === '/a: registered', 'its return');
    expect((await read())?.value.toString()).toBe('b');
    expect(await child.end('SIGINT')).toEqual({ code: 0, signal: null });
    expect(await read()).toBeUndefined();
    await cluster.close();
  },
  CLUSTER_TEST_TIMEOUT_MS,
);
