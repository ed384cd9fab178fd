import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { openSource } from '../../../src/backends/registry.ts';
import { isUnreachable, withRetries } from '../../../src/backends/retry.ts';
import { ConfetdError } from '../../../src/lib/errors.ts';
import { ManualClock } from '../../support/clocks.ts';
import { ManualSource } from '../render/scenarios/support/rig.ts';
import { deps as networkPorts } from './deps.ts';

/** Returns a source whose first loads fail, and the number of loads so far. */
function failing(times: number, error: Error) {
  let loads = 0;
  const source = new ManualSource();
  source.load = async () => {
    if (++loads <= times) throw error;
    return source.snapshotNow();
  };
  return { source, count: () => loads };
}

const unreachable = new ConfetdError('source', 'etcdv3: away', {
  cause: new ConfetdError('unavailable', 'away'),
});
const deps = { clock: new ManualClock(), random: { uint32: () => 0, float: () => 1 } };
const signal = new AbortController().signal;

async function settled(promise: Promise<unknown>, clock: ManualClock): Promise<unknown> {
  let result: unknown;
  promise.then(
    (value) => (result = value),
    (error: unknown) => (result = error),
  );
  for (let iteration = 0; iteration < 50 && result === undefined; iteration++) {
    await clock.yield();
    clock.advance(10_000);
  }
  return result;
}

describe('a load from an unreachable store', () => {
  test('is retried up to loadAttempts, with delays that double up to the maximum', async () => {
    const clock = new ManualClock();
    const { source, count } = failing(9, unreachable);
    const timing = { loadAttempts: 4, initialRetryMs: 100, maxRetryMs: 150 };
    const retrying = withRetries(source, timing, { ...deps, clock });
    const delays: number[] = [];
    const schedule = clock.schedule.bind(clock);
    clock.schedule = (delayMs, task) => {
      delays.push(delayMs);
      return schedule(delayMs, task);
    };
    expect(await settled(retrying.load([], signal), clock)).toBe(unreachable);
    expect([count(), delays]).toEqual([4, [100, 150, 150]]);
  });

  test('is retried twice a second if only time limits the attempts', async () => {
    const clock = new ManualClock();
    const { source } = failing(6, unreachable);
    const timing = { loadAttempts: Number.POSITIVE_INFINITY, initialRetryMs: 100, maxRetryMs: 5_000 };
    const schedule = vi.spyOn(clock, 'schedule');
    const load = withRetries(source, timing, { ...deps, clock }).load([], signal);
    expect(await settled(load, clock)).toMatchObject({ origin: 'c1' });
    expect(schedule.mock.calls.map(([delayMs]) => delayMs)).toEqual([100, 200, 400, 500, 500, 500]);
  });

  test('returns the first successful attempt', async () => {
    const { source, count } = failing(2, unreachable);
    const retrying = withRetries(source, { loadAttempts: 3 }, deps);
    expect(await settled(retrying.load([], signal), deps.clock)).toMatchObject({ origin: 'c1' });
    expect(count()).toBe(3);
  });

  test('is not retried after a permission error, or once the signal has aborted', async () => {
    const denied = new ConfetdError('source', 'vault: permission denied');
    const { source, count } = failing(9, denied);
    await expect(withRetries(source, { loadAttempts: 3 }, deps).load([], signal)).rejects.toBe(denied);
    expect(count()).toBe(1);
    const other = failing(9, unreachable);
    const load = withRetries(other.source, { loadAttempts: 3 }, deps).load([], AbortSignal.abort());
    await expect(load).rejects.toBe(unreachable);
    expect(other.count()).toBe(1);
    const late = new AbortController();
    const last = failing(9, unreachable);
    let loads = 0;
    last.source.load = async () => {
      if (++loads === 1) throw unreachable;
      late.abort();
      throw new ConfetdError('source', 'cut off');
    };
    const cut = withRetries(last.source, { loadAttempts: 3 }, deps).load([], late.signal);
    expect(await settled(cut, deps.clock)).toBe(unreachable);
  });
});

describe('isUnreachable', () => {
  /** A port that refuses connections. */
  async function refusingPort(): Promise<number> {
    const server = createServer();
    await new Promise<void>((resolve) => {
      server.listen(0, '127.0.0.1', resolve);
    });
    const { port } = server.address() as { port: number };
    await new Promise((resolve) => {
      server.close(resolve);
    });
    return port;
  }

  /** Returns the address of a server that does this with each request. */
  async function serve(onRequest: (socket: Socket) => void): Promise<string> {
    const server = createServer((socket) =>
      socket.on('error', () => {}).once('data', () => onRequest(socket)),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  const BACKENDS = ['etcdv3', 'etcd', 'consul', 'redis', 'vault'] as const;

  async function loadError(backend: (typeof BACKENDS)[number], node: string, readTimeoutMs = 30_000) {
    const relisting = { intervalMs: 1000, watch: false };
    const specs = {
      etcdv3: { type: 'etcdv3', endpoints: [node] },
      etcd: { type: 'etcdv3', endpoints: [node], v2: relisting },
      consul: { type: 'consul', nodes: [node], scheme: 'http', token: '', ...relisting },
      redis: { type: 'redis', nodes: [node], username: '', password: '', separator: '/', ...relisting },
      vault: { type: 'vault', nodes: [`http://${node}`], login: { type: 'token', token: 't' }, ...relisting },
    } as const;
    const timing = { dialTimeoutMs: backend === 'etcdv3' ? 100 : 30_000, readTimeoutMs };
    const source = await openSource({ ...specs[backend], timing }, networkPorts);
    const error: unknown = await source.load(['/a'], signal).catch((reason: unknown) => reason);
    await source.close();
    expect(error).toMatchObject({ code: 'source' });
    return error;
  }

  test.each(BACKENDS)('is true for a refused connection to %s', async (backend) => {
    expect(await loadError(backend, `127.0.0.1:${await refusingPort()}`)).toSatisfy(isUnreachable);
  });

  test.each(BACKENDS)('is true if a proxy in front of %s closes the connection', async (backend) => {
    expect(await loadError(backend, await serve((socket) => socket.end()))).toSatisfy(isUnreachable);
  });

  test.each(['consul', 'redis', 'vault'] as const)("is true if %s doesn't respond", async (backend) => {
    expect(await loadError(backend, await serve(() => {}), 100)).toSatisfy(isUnreachable);
  });

  test.each([
    ['etcdv3', 'unix:///nonexistent/socket'],
    ['redis', '/nonexistent/socket'],
  ] as const)("is true if the socket of %s doesn't exist", async (backend, node) => {
    expect(await loadError(backend, node)).toSatisfy(isUnreachable);
  });

  test.each([
    ['consul', 500, true],
    ['consul', 403, false],
    ['vault', 503, true],
    ['vault', 403, false],
    ['etcd', 503, true],
    ['etcd', 400, false],
  ] as const)('for %s and status %i is %s', async (backend, status, expected) => {
    const response = `HTTP/1.1 ${status} X\r\nconnection: close\r\ncontent-length: 0\r\n\r\n`;
    const error = await loadError(backend, await serve((socket) => socket.end(response)));
    expect(isUnreachable(error), String(error)).toBe(expected);
  });
});
