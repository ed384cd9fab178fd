import { createServer } from 'node:net';
import { describe, expect, it } from 'vitest';
import { ConfetdError } from '../../../../src/lib/errors.js';
import { openSource } from '../../../../src/render/backends/registry.js';
import { isUnreachable, withRetries } from '../../../../src/render/backends/retry.js';
import { ManualClock, ManualSource } from '../engine/rig.js';
import { deps as networkPorts } from './deps.js';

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
  it('is retried up to loadAttempts, with delays that double up to the maximum', async () => {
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

  it('returns the first successful attempt', async () => {
    const { source, count } = failing(2, unreachable);
    const retrying = withRetries(source, { loadAttempts: 3 }, deps);
    expect(await settled(retrying.load([], signal), deps.clock)).toMatchObject({ origin: 'c1' });
    expect(count()).toBe(3);
  });

  it('is not retried after a permission error, or once the signal has aborted', async () => {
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

  const relisting = { intervalMs: 1000, watch: false };
  it.each(['etcdv3', 'consul', 'redis', 'vault'] as const)(
    'is true for a refused connection to %s',
    async (type) => {
      const node = `127.0.0.1:${await refusingPort()}`;
      const specs = {
        etcdv3: { type: 'etcdv3', endpoints: [node] },
        consul: { type: 'consul', nodes: [node], scheme: 'http', token: '', ...relisting },
        redis: { type: 'redis', nodes: [node], username: '', password: '', separator: '/', ...relisting },
        vault: {
          type: 'vault',
          nodes: [`http://${node}`],
          login: { type: 'token', token: 't' },
          ...relisting,
        },
      } as const;
      const timing = { dialTimeoutMs: 300, readTimeoutMs: 2_000 };
      const source = await openSource({ ...specs[type], timing }, networkPorts);
      const error: unknown = await source
        .load(['/'], AbortSignal.timeout(5_000))
        .catch((reason: unknown) => reason);
      await source.close();
      expect(error).toMatchObject({ code: 'source' });
      expect(isUnreachable(error), String(error)).toBe(true);
    },
  );
});
