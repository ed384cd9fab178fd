import { beforeEach, expect, test } from 'vitest';
import { ProcessLeases } from '../../../../src/fleet/registration/process-leases.js';
import { RegistrationSet } from '../../../../src/fleet/registration/registration-set.js';
import { silentLog } from '../../../../src/lib/io/log.js';
import type { Register } from '../../../../src/render/confdir/types.js';
import { Prng } from '../../../../src/store/raft/prng.js';
import { VirtualClock } from '../../../sim/clock.js';
import { SimulatedStore } from './fake-store.js';

let clock: VirtualClock;
let store: SimulatedStore;
beforeEach(() => {
  clock = new VirtualClock();
  store = new SimulatedStore(clock);
});

function start(pid: number): RegistrationSet {
  const leases = new ProcessLeases({ pid, host: 7, isRunning: () => false }, pid);
  const check = () => async () => undefined;
  return new RegistrationSet({ store, leases, clock, random: new Prng(1), log: silentLog, check });
}

function register(key: string, value: string, line = 1): Register {
  const position = { file: '/a.toml', line, column: 1 };
  const probe = { http: 'http://127.0.0.1/', tcp: undefined, command: undefined, timeoutMs: 2_000 };
  return { name: `a#${line}`, position, key, value, ttl: 10, probe, checkIntervalMs: 2_000 };
}

const found = (...keys: readonly string[]) =>
  keys.map((key) => {
    const pair = store.get(key);
    return pair && `${String(pair.value)} ${pair.modRevision}`;
  });

test('a new conf.d removes, replaces and adds keys, and leaves unchanged ones alone', async () => {
  const set = start(1);
  set.set([register('/a', '1'), register('/b', '1'), register('/c', '1')]);
  await clock.advance(1_000);
  expect(found('/a', '/b', '/c')).toEqual(['1 2', '1 3', '1 4']);
  set.set([register('/d', '1'), register('/b', '2'), register('/a', '1', 9)]);
  for (let ms = 0; ms < 1_000; ms++) {
    await clock.advance(1);
    // The key whose value has changed is there all the time.
    expect(store.get('/b')).toBeDefined();
  }
  expect(found('/a', '/b', '/c', '/d')).toEqual([
    '1 2',
    expect.stringMatching(/^2 /),
    undefined,
    expect.any(String),
  ]);
  expect(set.states().map(({ key, status }) => [key, status])).toEqual(
    expect.arrayContaining([
      ['/a', 'registered'],
      ['/b', 'registered'],
      ['/d', 'registered'],
    ]),
  );
  await clock.advance(60_000);
  expect(found('/a')).toEqual(['1 2']);
});

test('after a restart of the daemon, the keys are still there', async () => {
  const previous = start(1);
  previous.set([register('/a', '1')]);
  await clock.advance(3_000);
  await clock.until(previous.close('detach'));
  await clock.advance(9_900);
  const next = start(2);
  next.set([register('/a', '1')]);
  for (let ms = 0; ms < 20_000; ms += 50) {
    await clock.advance(50);
    expect(store.get('/a')).toBeDefined();
  }
  expect(next.states()).toEqual([{ key: '/a', status: 'registered', reason: '' }]);
});

test('an unreachable store delays neither new registrations nor closing for long', async () => {
  const set = start(1);
  set.set([register('/a', '1')]);
  await clock.advance(1_000);
  store.condition = 'partitioned';
  set.set([register('/b', '1')]);
  await clock.advance(6_000);
  store.condition = 'up';
  await clock.advance(3_100);
  expect(store.get('/b')).toBeDefined();
  store.condition = 'partitioned';
  const startMs = clock.monotonicMs();
  await clock.until(set.close('detach'));
  expect(clock.monotonicMs() - startMs).toBeLessThanOrEqual(1_000);
});

test('services that exit with the daemon are removed from the store at once', async () => {
  const set = start(1);
  set.set([register('/a', '1'), register('/b', '1')]);
  await clock.advance(3_000);
  await clock.until(set.close('remove'));
  expect(found('/a', '/b')).toEqual([undefined, undefined]);
});
