import { createServer } from 'node:net';
import { afterEach, describe, expect, test } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { RenderStatusResponse, ResourceStatus } from '../../../../src/proto/generated/render.ts';
import type { RenderControl } from '../../../../src/server/methods/render-control.ts';
import { parseMetricsAddress } from '../../../../src/server/metrics/addresses.ts';
import { type MetricsListener, openMetricsListeners } from '../../../../src/server/metrics/listener.ts';
import { Registry } from '../../../../src/server/metrics-registry/registry.ts';
import { briefOf } from '../../../support/brief-status.ts';
import { failed, pending, upToDate } from '../../../support/file-status.ts';
import { KEYS_NOT_LOADED, PORT_IN_USE } from '../../../support/messages.ts';
import { FakeMember } from '../../server/fake-member.ts';

const clock = new NodeClock();
let listener: MetricsListener | undefined;
afterEach(() => listener?.close());

/** A renderer whose status comes from `status`. */
function renderer(status: () => Promise<Partial<RenderStatusResponse>>): RenderControl {
  const unused = () => Promise.reject(new Error('not used'));
  return {
    status: async () => RenderStatusResponse.fromPartial(await status()),
    briefStatus: async () => briefOf(RenderStatusResponse.fromPartial(await status())),
    wait: unused,
    why: unused,
    host: unused,
    origins: unused,
    pause: unused,
    resume: unused,
    accept: unused,
    refresh: async () => ({ revision: 0, beganAt: 0 }),
    turn: async () => ({ isHeld: false, isWaiting: false }),
    validate: async () => [],
    retry: unused,
    describeChange: unused,
  };
}

async function open(render: RenderControl | undefined, registry?: Registry, hasStoreCredentials = false) {
  [listener] = await openMetricsListeners('127.0.0.1:0', [], {
    render,
    registry,
    clock,
    log: silentLog,
    hasStoreCredentials,
  });
  const url = `http://${listener?.address}`;
  return async (path: string) => {
    const response = await fetch(url + path);
    return [response.status, await response.text()] as const;
  };
}

const healthy = { source: 'etcdv3', sourceState: 'connected', sourceWhere: 'h:2379', filesKnown: true };

describe('--metrics-addr', () => {
  test('reports a live process, a reachable backend and files that are up to date', async () => {
    const resources = [ResourceStatus.fromPartial({ name: 'a', dest: '/a', status: upToDate() })];
    const get = await open(renderer(async () => ({ ...healthy, sourceRevision: 7, resources })));
    expect(await get('/health')).toEqual([200, 'ok']);
    expect(await get('/ready')).toEqual([200, 'ok']);
    expect(await get('/readyz/render')).toEqual([200, 'ok\n']);
    const [status, text] = await get('/ready/detailed');
    expect([status, JSON.parse(text)]).toEqual([
      200,
      {
        healthy: true,
        message: 'etcdv3 backend is healthy',
        duration_ms: expect.any(Number),
        checked_at: expect.stringMatching(/^\d{4}-.*Z$/),
        details: { backend: 'etcdv3', endpoint: 'h:2379', revision: '7' },
      },
    ]);
    const [, series] = await get('/metrics');
    expect(series).toContain('\nconfetd_render_source_revision 7\n');
    expect(series).toContain('process_cpu_user_seconds_total');
    expect((await get('/v2/keys'))[0]).toBe(404);
  });

  test('is not ready while the backend is unreachable, and lists the files that are not up to date', async () => {
    const resources = [
      ResourceStatus.fromPartial({ dest: '/a', status: upToDate() }),
      ResourceStatus.fromPartial({ dest: '/b', status: failed('one\n  two') }),
      ResourceStatus.fromPartial({ dest: '/c', status: pending() }),
    ];
    const lost = { ...healthy, sourceState: 'lost', sourceError: 'connection refused', resources };
    const get = await open(renderer(async () => lost));
    expect(await get('/health')).toEqual([200, 'ok']);
    expect(await get('/ready')).toEqual([503, 'backend unhealthy: connection refused']);
    expect((await get('/ready/detailed'))[0]).toBe(503);
    expect(await get('/readyz/render')).toEqual([
      503,
      '/b\tfailed\tCheckFailed\n/c\tpending\tApplying\nsource lost\tsee confetctl status\n',
    ]);
  });

  test('is not ready before the keys were loaded, nor with a renderer that has ended', async () => {
    let status = () => Promise.resolve({ ...healthy, filesKnown: false });
    const get = await open(renderer(() => status()));
    expect(await get('/readyz/render')).toEqual([503, `${KEYS_NOT_LOADED}\n`]);
    status = () => Promise.reject(new Error('the renderer is not running'));
    expect(await get('/readyz/render')).toEqual([503, 'see confetctl status\n']);
    expect(await get('/ready')).toEqual([503, 'backend unhealthy: the renderer is not running']);
    expect(await get('/health')).toEqual([200, 'ok']);
  });

  test("shows a member's series, and of a plain store nothing about files", async () => {
    const registry = new Registry();
    registry.gauge({ name: 'of_member', help: 'A series.' }, () => [[1]]);
    const get = await open(undefined, registry);
    const [status, series] = await get('/metrics');
    expect(status).toBe(200);
    expect(series).toContain('\nof_member 1\n');
    expect(series).not.toContain('confetd_');
    expect(await get('/ready')).toEqual([200, 'ok']);
    expect((await get('/readyz/render'))[0]).toBe(404);
  });

  test.each([
    [':9100', '', 9100],
    ['127.0.0.1:0', '127.0.0.1', 0],
    ['localhost:65535', 'localhost', 65_535],
    ['[::1]:80', '::1', 80],
  ])('%s is an address', (text, host, port) => {
    expect(parseMetricsAddress(text)).toEqual({ host, port });
  });

  test.each(['9100', 'http://a:1', ':65536', '::1:80', 'a:b', ':'])('%s is not an address', (text) => {
    expect(() => parseMetricsAddress(text)).toThrow(`--metrics-addr ${text}: expected HOST:PORT or :PORT`);
  });

  test('rejects a port that is in use, and an address of another host', async () => {
    const other = createServer();
    await new Promise<void>((resolve) => {
      other.listen(0, '127.0.0.1', resolve);
    });
    const { port } = other.address() as { port: number };
    const options = {
      render: undefined,
      registry: undefined,
      clock,
      log: silentLog,
      hasStoreCredentials: false,
    };
    await expect(openMetricsListeners(`127.0.0.1:${port}`, [], options)).rejects.toMatchObject({
      code: 'port_in_use',
      message: `--metrics-addr 127.0.0.1:${port}: ${PORT_IN_USE}: choose another port, or stop the process that uses it`,
    });
    await expect(openMetricsListeners('192.0.2.1:1', [], options)).rejects.toMatchObject({
      code: 'unavailable',
    });
    other.close();
  });

  test("doesn't say why a file isn't ready, with or without users", async () => {
    const member = new FakeMember();
    const resources = [ResourceStatus.fromPartial({ dest: '/a', status: failed('secret') })];
    const render = renderer(async () => ({ ...healthy, resources }));
    [listener] = await openMetricsListeners('127.0.0.1:0', [], {
      render,
      registry: undefined,
      member,
      clock,
      log: silentLog,
      hasStoreCredentials: false,
    });
    const ready = async () => (await fetch(`http://${listener?.address}/readyz/render`)).text();
    expect(await ready()).toBe('/a\tfailed\tCheckFailed\n');
    member.authRules.set('root', []);
    expect(await ready()).not.toContain('secret');
  });

  test("has etcd's /health and probes on --listen-metrics-urls", async () => {
    const member = new FakeMember();
    const options = {
      render: undefined,
      registry: new Registry(),
      member,
      clock,
      log: silentLog,
      hasStoreCredentials: false,
    };
    const [fork, etcd] = await openMetricsListeners('127.0.0.1:0', ['http://127.0.0.1:0'], options);
    const health = async (of: MetricsListener | undefined) =>
      (await fetch(`http://${of?.address}/health`)).text();
    expect([await health(fork), await health(etcd)]).toEqual(['ok', '{"health":"true"}']);
    for (const probe of ['livez', 'readyz'])
      expect((await fetch(`http://${etcd?.address}/${probe}`)).status, probe).toBe(200);
    member.leader = 0n;
    expect(await health(fork)).toBe('ok');
    expect(await health(etcd)).toContain('{"health":"false"');
    await Promise.all([fork?.close(), etcd?.close()]);
  });

  test('also listens on --listen-metrics-urls, or on none of the addresses', async () => {
    const options = {
      render: undefined,
      registry: new Registry(),
      clock,
      log: silentLog,
      hasStoreCredentials: false,
    };
    const opened = await openMetricsListeners('127.0.0.1:0', ['http://127.0.0.1:0'], options);
    for (const { address } of opened) expect((await fetch(`http://${address}/health`)).status).toBe(200);
    const [free = '', taken = ''] = opened.map(({ address }) => address);
    await opened[0]?.close();
    await expect(openMetricsListeners(free, [`http://${taken}`], options)).rejects.toThrow(
      `--listen-metrics-urls ${taken}: ${PORT_IN_USE}`,
    );
    await expect(openMetricsListeners('', ['ftp://a:1'], options)).rejects.toThrow(
      '--listen-metrics-urls ftp://a:1: expected http://HOST:PORT or https://HOST:PORT',
    );
    // The first one was closed again.
    [listener] = await openMetricsListeners(free, [], options);
    await opened[1]?.close();
  });
});

test('a daemon that logs in to its store shows no text of an error on any path', async () => {
  const sourceError = 'the user secret needs read access to "/secret" (etcdserver: permission denied)';
  const resources = [ResourceStatus.fromPartial({ dest: '/a', status: failed('secret') })];
  let status = async () => ({
    sourceState: 'lost',
    sourceError,
    sourceAuthError: 'etcdserver: permission denied',
    resources,
    filesKnown: true,
  });
  const get = await open(
    renderer(() => status()),
    undefined,
    true,
  );
  const all = async () =>
    (await Promise.all(['/ready', '/ready/detailed', '/readyz/render', '/metrics'].map(get))).join();
  expect(await all()).not.toContain('secret');
  expect((await get('/readyz/render'))[1]).toContain('etcdserver: permission denied');
  status = () => Promise.reject(new Error('secret'));
  expect(await all()).not.toContain('secret');
});
