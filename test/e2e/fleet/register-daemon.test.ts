import { rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { KVService, RangeRequest } from '../../../src/proto/generated/etcd_rpc.js';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.js';
import {
  claimPort,
  Daemon,
  eventually,
  scratch,
  spawnConfetctl,
  spawnConfetd,
  writeFiles,
} from '../../support/daemon.js';
import { eachStore } from '../../support/stores.js';

let web: Server;
let port: number;
beforeAll(async () => {
  port = await claimPort();
  web = createServer((_request, response) => response.end('well'));
  await new Promise<void>((resolve) => web.listen(port, '127.0.0.1', resolve));
});
afterAll(() => web.close());

const register = (key: string, ttl = '3s'): string =>
  `[[register]]\nkey = "${key}"\nvalue = "127.0.0.1:${port}"\nttl = "${ttl}"\nprobe = { http = "http://127.0.0.1:${port}/" }\n`;

test('a member registers its services, also with authentication, and follows changes to conf.d', async () => {
  const directory = scratch();
  writeFiles(directory, { 'conf.d/web.toml': register('/services/web/a'), 'templates/.keep': '' });
  const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
  const user = ['--user', 'root:secret'];
  const get = async (key: string): Promise<string> =>
    (await daemon.confetctl(...user, 'get', '--print-value-only', key)).stdout;
  const waitOptions = { what: () => daemon.process.output };
  for (const args of [
    ['user', 'add', 'root:secret'],
    ['user', 'grant-role', 'root', 'root'],
    ['auth', 'enable'],
  ])
    expect(await daemon.confetctl(...args)).toMatchObject({ code: 0 });
  await eventually(async () => expect(await get('/services/web/a')).toBe(`127.0.0.1:${port}\n`), waitOptions);
  const { stdout } = await daemon.confetctl(...user, 'render', 'status');
  expect(stdout).toContain('up to date /services/web/a  registered\n');

  await daemon.confetctl(...user, 'del', '/services/web/a');
  await eventually(async () => expect(await get('/services/web/a')).toBe(`127.0.0.1:${port}\n`), waitOptions);
  writeFiles(directory, { 'conf.d/other.toml': register('/services/web/b') });
  await eventually(async () => expect(await get('/services/web/b')).not.toBe(''), waitOptions);
  rmSync(join(directory, 'conf.d/other.toml'));
  await eventually(async () => expect(await get('/services/web/b')).toBe(''), waitOptions);
  const history = await daemon.confetctl(...user, 'history', '/services/web/a');
  expect(history.stdout).toContain('default itself');
  await daemon.stop();
});

test.each(eachStore())(
  'a daemon without a member registers in $name, and the key survives its restart',
  async ({ start }) => {
    const store = await start();
    const directory = scratch();
    writeFiles(directory, { 'conf.d/web.toml': register('/services/web/a', '60s'), 'templates/.keep': '' });
    const args = [...store.backendFlags, '--confdir', directory, '--state-dir', directory];
    const watch = spawnConfetctl(['--endpoints', store.endpoint, 'watch', '/services/web/a']);
    const first = spawnConfetd(args, { cwd: directory });
    await watch.printed('PUT\n');
    expect(await first.end('SIGTERM')).toMatchObject({ code: 0 });
    const second = spawnConfetd(args, { cwd: directory });
    await watch.until(() => watch.stdout.split('PUT\n').length === 3, 'the second registration');
    await second.end('SIGTERM');
    expect(watch.stdout).not.toContain('DELETE');
    await watch.end('SIGTERM');
    await store.stop();
  },
);

test(
  'each member and a proxy register their host’s service, and only a dead host’s key disappears',
  async () => {
    const host = (name: string): string => {
      const directory = scratch();
      writeFiles(directory, { 'conf.d/web.toml': register(`/services/web/${name}`), 'templates/.keep': '' });
      return directory;
    };
    const cluster = await Cluster.start({
      kind: 'confetd',
      renders: true,
      args: (name) => ['--confdir', host(name)],
    });
    const url = `http://127.0.0.1:${await claimPort()}`;
    const proxy = spawnConfetd([
      ...['--proxy', 'on', '--initial-cluster', cluster.initialCluster, '--data-dir', scratch()],
      ...['--listen-client-urls', url, '--confdir', host('proxy')],
    ]);
    const leader = await cluster.leader();
    const [dead, witness] = cluster.others(leader);
    if (dead === undefined || witness === undefined) throw new Error('three members');
    const names = async (): Promise<string[]> => {
      const request = RangeRequest.fromPartial({
        key: Buffer.from('/services/'),
        rangeEnd: Buffer.from('/services0'),
      });
      const { kvs } = await witness.call(KVService.range, request);
      return kvs.map(({ key }) => key.toString().replace('/services/web/', ''));
    };
    const waitOptions = { timeoutMs: 30_000, what: () => proxy.output + cluster.output };
    await eventually(async () => expect(await names()).toEqual(['m1', 'm2', 'm3', 'proxy']), waitOptions);
    await dead.kill();
    const rest = ['m1', 'm2', 'm3', 'proxy'].filter((name) => name !== dead.name);
    await eventually(async () => expect(await names()).toEqual(rest), waitOptions);
    await proxy.end('SIGTERM');
    await cluster.close();
  },
  CLUSTER_TEST_TIMEOUT_MS,
);

test('warns if the backend doesn’t support registration', async () => {
  const directory = scratch();
  writeFiles(directory, { 'conf.d/web.toml': register('/a'), 'templates/.keep': '' });
  const daemon = spawnConfetd(['--backend', 'env', '--confdir', directory], { cwd: directory });
  await daemon.printed("[[register]] needs a store with etcd's API, so it is ignored with --backend env");
  await daemon.end('SIGTERM');
});

test.each(eachStore())(
  'a supervised service is deregistered in $name when the daemon stops or the service crashes',
  async (kind) => {
    const store = await kind.start();
    const directory = scratch();
    writeFiles(directory, { 'conf.d/web.toml': register('/services/web/a', '60s'), 'templates/.keep': '' });
    const args = [...store.backendFlags, '--confdir', directory, '--state-dir', directory];
    const command = ['sh', '-c', 'while [ ! -e crash ]; do sleep 0.1; done; exit 7'];
    const start = () => spawnConfetd([...args, '--', ...command], { cwd: directory });
    const get = async () => (await store.confetctl('get', '--print-value-only', '/services/web/a')).stdout;
    const registered = () => eventually(async () => expect(await get()).not.toBe(''));
    const first = start();
    await registered();
    await first.end('SIGTERM');
    expect(await get()).toBe('');
    const second = start();
    await registered();
    writeFiles(directory, { crash: '' });
    expect(await second.exited).toMatchObject({ code: 7 });
    expect(await get()).toBe('');
    await store.stop();
  },
);
