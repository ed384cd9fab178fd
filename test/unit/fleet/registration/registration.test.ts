import * as fc from 'fast-check';
import { beforeEach, describe, expect, test } from 'vitest';
import { ProcessLeases } from '../../../../src/fleet/leases/process-leases.ts';
import {
  Registration,
  type RegistrationDeps,
  type RegistrationOptions,
} from '../../../../src/fleet/registration/registration.ts';
import { describeFailedRemoval, describeRegistration } from '../../../../src/fleet/registration/state.ts';
import { ConfetdError } from '../../../../src/lib/errors.ts';
import { etcdError } from '../../../../src/lib/etcd-errors.ts';
import { Prng } from '../../../../src/store/raft/prng.ts';
import { VirtualClock } from '../../../sim/clock.ts';
import { SimulatedStore } from './fake-store.ts';

const KEY = '/services/web/a';
const VALUE = '10.0.0.5:8001';
const TTL = 10;

let clock: VirtualClock;
let store: SimulatedStore;
/** The running processes of two hosts. */
let running: Set<number>;
beforeEach(() => {
  clock = new VirtualClock();
  store = new SimulatedStore(clock);
  running = new Set([100, 200]);
});

let starts = 0;
function leasesOf(pid: number, host = 7): ProcessLeases {
  starts++;
  return new ProcessLeases({ pid, host, isRunning: (other) => running.has(other) }, new Prng(starts));
}

function register(
  options: Partial<RegistrationOptions> = {},
  {
    leases = leasesOf(100),
    prng = new Prng(1),
    onChange = () => undefined,
  }: { leases?: ProcessLeases; prng?: Prng; onChange?: RegistrationDeps['onChange'] } = {},
): Registration {
  return new Registration(
    { key: KEY, value: VALUE, ttl: TTL, check: undefined, checkIntervalMs: 2_000, ...options },
    { api: store, leases, clock, random: prng, onChange },
  );
}

const value = (): string | undefined => store.get(KEY)?.value.toString();

/** A service whose check succeeds or fails as the test sets it. */
function service(error?: string) {
  const self = { error, check: async (): Promise<string | undefined> => self.error };
  return self;
}

describe('a registration', () => {
  test('puts the key with a lease, keeps it beyond the TTL, and removes it on closing', async () => {
    const registration = register();
    await clock.advance(50);
    expect(store.get(KEY)).toEqual({ value: Buffer.from(VALUE), lease: expect.any(BigInt), modRevision: 2 });
    expect(store.get(KEY)?.lease).toBeGreaterThan(0n);
    expect(registration.state).toEqual({ status: 'registered', reason: '' });
    await clock.advance(100_000);
    expect(store.get(KEY)?.modRevision).toBe(2);
    expect(store.requests.filter((name) => name === 'renew').length).toBeLessThan(40);
    expect(await clock.until(registration.remove(5_000))).toBe(3);
    expect(value()).toBeUndefined();
  });

  test('sends no requests after it is closed', async () => {
    const registration = register({ check: service().check });
    await clock.advance(1_000);
    await clock.until(registration.remove(5_000));
    const { length } = store.requests;
    await clock.advance(100_000);
    expect(store.requests.length).toBe(length);
  });

  test('registers when the check succeeds, deregisters after 3 failures, and returns with the next success', async () => {
    const web = service('connection refused');
    const registration = register({ check: web.check });
    await clock.advance(5_000);
    expect(value()).toBeUndefined();
    expect(registration.state).toEqual({ status: 'starting', reason: 'connection refused' });
    web.error = undefined;
    await clock.advance(1_100);
    expect(value()).toBe(VALUE);
    web.error = 'HTTP 500';
    await clock.advance(3_000);
    expect(value()).toBe(VALUE);
    await clock.advance(1_100);
    expect(value()).toBeUndefined();
    expect(registration.state).toEqual({ status: 'unhealthy', reason: 'HTTP 500' });
    web.error = undefined;
    await clock.advance(1_100);
    expect(value()).toBe(VALUE);
  });

  test('reports that the key remains until the store has actually removed it', async () => {
    const web = service();
    const registration = register({ check: web.check });
    await clock.advance(100);
    store.condition = 'no quorum';
    web.error = 'HTTP 500';
    await clock.advance(20_000);
    const kept =
      /^its probe fails, but the key remains .*: HTTP 500; 10\.0\.0\.1:2379 did not respond within 2s$/;
    expect([value(), describeRegistration(registration.state)]).toEqual([VALUE, expect.stringMatching(kept)]);
    store.condition = 'up';
    await clock.advance(3_100);
    expect([value(), registration.state.status]).toEqual([undefined, 'unhealthy']);
  });

  test('reports a failing check once however it is worded, and keeps the newest wording in its state', async () => {
    const reported: string[] = [];
    const web = service('port 1001');
    const registration = register({ check: web.check }, { onChange: ({ status }) => reported.push(status) });
    const fail = async (): Promise<void> => {
      for (let port = 1002; port < 1010; port++) {
        web.error = `port ${port}`;
        await clock.advance(1_000);
      }
      expect(registration.state.reason).toBe('port 1009');
    };
    await fail();
    web.error = undefined;
    await clock.advance(3_000);
    await fail();
    expect(reported).toEqual(['starting', 'registered', 'unhealthy']);
  });

  test('survives a single failed check', async () => {
    const web = service();
    register({ check: web.check });
    await clock.advance(100);
    web.error = 'busy';
    await clock.advance(2_500);
    web.error = undefined;
    await clock.advance(20_000);
    expect(store.get(KEY)?.modRevision).toBe(2);
  });

  test('returns soon after minutes without a quorum, with the same lease or a new one', async () => {
    const registration = register();
    await clock.advance(100);
    store.condition = 'no quorum';
    await clock.advance(300_000);
    expect(registration.state).toEqual({
      status: 'unreachable',
      reason: expect.stringContaining('10.0.0.1'),
    });
    store.condition = 'up';
    await clock.advance(3_100);
    expect([value(), registration.state.status]).toEqual([VALUE, 'registered']);
    store.condition = 'partitioned';
    await clock.advance(300_000);
    expect(value()).toBeUndefined();
    store.condition = 'up';
    await clock.advance(3_100);
    expect(value()).toBe(VALUE);
  });

  test('retries an unreachable store about once a second', async () => {
    store.condition = 'no quorum';
    register();
    await clock.advance(300_000);
    expect(store.requests.length).toBeGreaterThan(300 / 3.1);
    expect(store.requests.length).toBeLessThan(300);
  });

  test('puts the key again if it is deleted, its lease revoked or the cluster restored from a backup', async () => {
    store.backUp();
    register();
    const repairs = async (damage: () => void): Promise<void> => {
      await clock.advance(5_000);
      damage();
      await clock.advance((TTL * 1_000) / 3 + 100);
      expect(value()).toBe(VALUE);
    };
    await repairs(() => store.delete(KEY));
    await repairs(() => store.revokeAllLeases());
    await repairs(() => store.restore());
    store.backUp();
    await repairs(() => store.revokeAllLeases());
    await repairs(() => store.restore());
    // The restored key had an earlier lease, which expires now.
    for (let ms = 0; ms < 2 * TTL * 1_000; ms += 100) {
      await clock.advance(100);
      expect(value()).toBe(VALUE);
    }
  });

  test('reports no removal if the store has rejected every put', async () => {
    store.txn = () => Promise.reject(etcdError('permissionDenied'));
    const registration = register();
    await clock.advance(1_000);
    expect(registration.state.status).toBe('rejected');
    expect(await clock.until(registration.remove(5_000))).toBe(0);
  });

  test('assumes that the key may exist if the put has timed out', async () => {
    store.txn = () => Promise.reject(new ConfetdError('deadline_exceeded', 'no response'));
    const registration = register();
    await clock.advance(1_000);
    expect(await clock.until(registration.remove(5_000))).toBeGreaterThan(0);
  });

  test('explains on closing why the key remains', async () => {
    const registration = register();
    await clock.advance(100);
    store.leaseRevoke = () =>
      Promise.reject(new ConfetdError('invalid_argument', 'etcdserver: user name is empty'));
    expect(await clock.until(registration.remove(5_000))).toBeUndefined();
    expect(describeFailedRemoval(registration.state)).toBe(
      'the store rejects the removal of the key, which remains until its lease expires: etcdserver: user name is empty',
    );
  });

  test('gives up the removal at the timeout if the store is unreachable; the key then expires', async () => {
    const registration = register();
    await clock.advance(100);
    store.condition = 'partitioned';
    expect(await clock.until(registration.remove(5_000))).toBeUndefined();
    await clock.advance(2_000);
    const { length } = store.requests;
    await clock.advance(100_000);
    expect([value(), store.requests.length]).toEqual([undefined, length]);
  });
});

describe('a key that exists already', () => {
  test('is left alone if another host owns it, with the owner in the state, and is taken over once it is free', async () => {
    store.addLease(5n, 3);
    store.set(KEY, '10.0.0.6:8001', 5n);
    const registration = register();
    await clock.advance(2_000);
    expect(value()).toBe('10.0.0.6:8001');
    expect(registration.state).toEqual({
      status: 'conflict',
      reason: 'the key is registered by another host or program, with the value "10.0.0.6:8001"',
    });
    await clock.advance(2_100);
    expect(value()).toBe(VALUE);
  });

  test('is taken over at once, even with another value, if its owner on this host has exited', async () => {
    const previous = leasesOf(200).next();
    store.addLease(previous, 60);
    store.set(KEY, '10.0.0.5:8000', previous);
    const next = register();
    await clock.advance(20_000);
    expect(value()).toBe('10.0.0.5:8000');
    expect(next.state.reason).toContain('process 200 on this host');
    running.delete(200);
    await clock.advance(1_100);
    expect(value()).toBe(VALUE);
  });

  test('is taken over at once if it has the same value, as after a crash of another container', async () => {
    const previous = register({}, { leases: leasesOf(200, 8) });
    await clock.advance(100);
    const next = register();
    await clock.advance(100);
    expect(next.state.status).toBe('registered');
    // The previous registration turns out to be alive. Only one of them keeps the key.
    await clock.advance(60_000);
    expect([previous.state.status, next.state.status, store.get(KEY)?.modRevision]).toEqual([
      'conflict',
      'registered',
      3,
    ]);
    await clock.until(next.remove(1_000));
    await clock.advance(1_100);
    expect([value(), previous.state.status]).toEqual([VALUE, 'registered']);
  });

  test('gets a lease if it was put by hand with the same value, and stays as it is otherwise', async () => {
    store.set(KEY, 'maintenance');
    const registration = register();
    await clock.advance(60_000);
    expect(value()).toBe('maintenance');
    expect(registration.state.reason).toContain('"maintenance" without a lease');
    store.set(KEY, VALUE);
    await clock.advance(1_100);
    expect(store.get(KEY)?.lease).toBeGreaterThan(0n);
  });
});

const EVENTS = [
  ...['healthy', 'unhealthy', 'up', 'up', 'up', 'partitioned', 'no quorum', 'responses lost'],
  ...['delete', 'revoke', 'back up', 'restore'],
] as const;
type Event = (typeof EVENTS)[number];

describe('in any history', () => {
  test('within TTL + 1 s, the key exists if and only if the service is healthy and the store reachable', async () => {
    const step = fc.tuple(fc.constantFrom(...EVENTS), fc.integer({ min: 0, max: 30_000 }));
    await fc.assert(
      fc.property(fc.array(step, { minLength: 1, maxLength: 25 }), fc.integer(), async (steps, seed) => {
        const prng = new Prng(seed);
        clock = new VirtualClock();
        store = new SimulatedStore(clock, () => prng.chance(0.5));
        const web = service();
        const registration = register({ check: web.check }, { prng });
        for (const [event, ms] of steps) {
          apply(event, web);
          const sinceMs = clock.monotonicMs();
          for (let left = ms; left > 0; left -= 250) {
            await clock.advance(Math.min(left, 250));
            if (store.get(KEY)?.lease === 0n) throw new Error('a key without a lease');
            if (clock.monotonicMs() - sinceMs <= TTL * 1_000 + 1_000) continue;
            // Without a quorum nothing changes, and without responses the outcome is unknown.
            if (store.condition === 'no quorum' || store.condition === 'responses lost') continue;
            expect(value()).toBe(web.error === undefined && store.condition === 'up' ? VALUE : undefined);
          }
        }
        store.condition = 'up';
        await clock.until(registration.remove(10_000));
        // A restored backup may contain the key with an earlier lease.
        await clock.advance(TTL * 1_000);
        expect(value()).toBeUndefined();
      }),
      { numRuns: 150 },
    );
  });

  function apply(event: Event, web: { error: string | undefined }): void {
    if (event === 'healthy' || event === 'unhealthy') web.error = event === 'healthy' ? undefined : 'down';
    else if (event === 'delete') store.delete(KEY);
    else if (event === 'revoke') store.revokeAllLeases();
    else if (event === 'back up') store.backUp();
    else if (event === 'restore') store.restore();
    else store.condition = event;
  }
});
