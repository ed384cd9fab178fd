import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { run } from '../../support/child.ts';
import { Daemon } from '../../support/daemon.ts';
import { startEtcd } from '../../support/etcd.ts';
import { etcdctlWithApi2, peer } from '../../support/peers.ts';
import { etcdctl, KINDS, output, type Server, spawnEtcdctl } from '../etcd/servers.ts';

/** Starts a server that advertises the URL it listens on, which `--cluster` needs. */
async function start(kind: Server['kind']): Promise<Server & { stop(): Promise<void> }> {
  if (kind === 'etcd') {
    const etcd = await startEtcd();
    return { kind, endpoint: etcd.endpoint, stop: () => etcd.stop() };
  }
  const daemon = await Daemon.start({ args: ['--no-render'] });
  return {
    kind,
    endpoint: daemon.endpoint,
    stop: async () => {
      await daemon.stop();
    },
  };
}

/** The ways in which users write an endpoint. */
const FORMS: readonly (readonly [string, (endpoint: string) => string])[] = [
  ['HOST:PORT', (endpoint) => endpoint],
  ['http://HOST:PORT', (endpoint) => `http://${endpoint}`],
  ['http://HOST:PORT/', (endpoint) => `http://${endpoint}/`],
];

/** Some commands dial the URL verbatim, so it becomes the :authority of their requests. */
describe.skipIf(peer('etcdctl') === undefined).each(KINDS)('etcdctl on %s: endpoints', (kind) => {
  let real: Server & { stop(): Promise<void> };
  beforeAll(async () => {
    real = await start(kind);
  });
  afterAll(() => real?.stop());

  describe.each(FORMS)('written as %s', (_form, formatEndpoint) => {
    let server: Server;
    const ctl = (...args: readonly string[]) => output(server, ...args);
    beforeAll(() => {
      server = { kind, endpoint: formatEndpoint(real.endpoint) };
    });

    test('endpoint status, hashkv and health', async () => {
      const [status] = JSON.parse(await ctl('endpoint', 'status', '-w', 'json'));
      expect(status).toMatchObject({ Endpoint: server.endpoint, Status: { version: expect.any(String) } });
      const [hash] = JSON.parse(await ctl('endpoint', 'hashkv', '-w', 'json'));
      expect(hash).toMatchObject({ Endpoint: server.endpoint, HashKV: { hash: expect.any(Number) } });
      const [health] = JSON.parse(await ctl('endpoint', 'health', '-w', 'json'));
      expect(health).toMatchObject({ endpoint: server.endpoint, health: true });
    });

    test("endpoint status and hashkv --cluster, whose endpoints are the members' URLs", async () => {
      for (const command of ['status', 'hashkv']) {
        const responses = JSON.parse(await ctl('endpoint', command, '--cluster', '-w', 'json'));
        expect(responses).toMatchObject([{ Endpoint: `http://${real.endpoint}` }]);
      }
    });

    test('move-leader finds the leader, which rejects an unknown transferee', async () => {
      const { stderr } = await etcdctl(server, ['move-leader', '123']);
      expect(stderr).toContain('Error: etcdserver: bad leader transferee');
    });

    test('put, get, watch and lock', async () => {
      expect(await ctl('put', 'u', 'v')).toBe('OK\n');
      expect(await ctl('get', 'u')).toBe('u\nv\n');
      const { header } = JSON.parse(await ctl('get', 'u', '-w', 'json'));
      const watch = spawnEtcdctl(server, 'watch', 'u', '--rev', String(header.revision + 1));
      await ctl('put', 'u', 'w');
      await watch.until(() => watch.stdout === 'PUT\nu\nw\n', 'the change');
      await watch.end('SIGKILL');
      expect(await ctl('lock', 'l', 'echo', 'held')).toBe('held\n');
    });

    test('a client that is idle at first', async () => {
      // etcdctl connects at once, but gets its request from standard input a second later.
      const late = '(sleep 1; printf "\\nput idle first\\n\\n\\n") | "$@"';
      const program = peer('etcdctl') ?? 'etcdctl';
      const args = ['-c', late, 'sh', program, '--endpoints', server.endpoint, 'txn'];
      const { code, stderr } = await run('sh', args);
      expect([code, stderr]).toEqual([0, '']);
      expect(await ctl('get', 'idle')).toBe('idle\nfirst\n');
      await ctl('del', 'idle');
    });
  });
});

// Without TLS, etcdctl 3.4 sends the whole URL as :authority, and node:http2 resets such a stream: see docs/reference/compatibility/etcd.md.
const OLD_ETCDCTL = etcdctlWithApi2();

describe.skipIf(OLD_ETCDCTL === undefined)('etcdctl 3.4 on confetd', () => {
  const REJECTION = 'RST_STREAM with error code: PROTOCOL_ERROR';
  let daemon: Daemon;
  beforeAll(async () => {
    daemon = await Daemon.start({ args: ['--no-render'] });
  });
  afterAll(() => daemon?.stop());

  const ctl = (endpoint: string, line: string) =>
    run(OLD_ETCDCTL ?? '', ['--endpoints', endpoint, ...line.split(' ')], { env: { ETCDCTL_API: '3' } });

  test.each(['endpoint status', 'endpoint hashkv', 'defrag'])(
    '%s is rejected with a URL and with --cluster, and works with HOST:PORT',
    async (line) => {
      const rejected = { code: 1, stderr: expect.stringContaining(REJECTION) };
      expect(await ctl(daemon.url, line)).toMatchObject(rejected);
      expect(await ctl(daemon.endpoint, `${line} --cluster`)).toMatchObject(rejected);
      expect(await ctl(daemon.endpoint, line)).toMatchObject({ code: 0 });
    },
  );

  test('move-leader is rejected with a URL, and reaches the leader with HOST:PORT', async () => {
    expect((await ctl(daemon.url, 'move-leader 123')).stderr).toContain(REJECTION);
    expect((await ctl(daemon.endpoint, 'move-leader 123')).stderr).toContain('bad leader transferee');
  });

  test.each(['put a 1', 'get a', 'member list', 'endpoint health'])('%s works with a URL', async (line) => {
    expect(await ctl(daemon.url, line)).toMatchObject({ code: 0 });
  });

  test.each(['reference/compatibility/etcd.md', 'how-to/troubleshoot.md'])(
    'docs/%s has the error',
    (page) => {
      expect(readFileSync(`docs/${page}`, 'utf8')).toContain(REJECTION);
    },
  );
});
