import { expect, test } from 'vitest';
import { StoreHookCoordinator } from '../../../../src/fleet/hooks/coordinator.js';
import { VirtualClock } from '../../../sim/clock.js';
import { SimulatedStore } from '../registration/fake-store.js';

function setup() {
  const clock = new VirtualClock();
  const store = new SimulatedStore(clock);
  let lease = 0n;
  const host = (name: string) =>
    new StoreHookCoordinator(() => name, { store, clock, leases: { next: () => ++lease } });
  const finish = async <Result>(task: Promise<Result>) => (await Promise.all([task, clock.advance(100)]))[0];
  return { clock, store, a: host('a'), b: host('b'), finish };
}

test('a lock outlasts its TTL while it is renewed, but not its limit', async () => {
  const { clock, a, b, finish } = setup();
  expect(await finish(a.lock('h', 60_000))).toEqual({ status: 'acquired' });
  await clock.advance(59_000);
  expect(await finish(b.lock('h', 60_000))).toEqual({ status: 'held', host: 'a' });
  await clock.advance(7_000);
  expect(await finish(b.lock('h', 60_000))).toEqual({ status: 'acquired' });
});

test('a holder that is cut off gives up before its lease expires', async () => {
  const { clock, store, a, finish } = setup();
  await finish(a.lock('h', 60_000));
  const holderAtEnd = a.lockEnded('h').then(() => store.get('/_confetd/hooks/locks/h')?.value.toString());
  await clock.advance(2_500);
  store.condition = 'partitioned';
  await clock.advance(10_000);
  expect(await holderAtEnd).toBe('a');
});

test('a position never moves back', async () => {
  const { store, a, b, finish } = setup();
  store.revision = 100;
  await finish(
    Promise.all([a.advance('h', { origin: 'c', revision: 8 }), b.advance('h', { origin: 'c', revision: 9 })]),
  );
  await finish(a.advance('h', { origin: 'c', revision: 7 }));
  expect(await finish(a.position('h'))).toEqual({ origin: 'c', revision: 9 });
});

test('keys that no host has written can’t stop a hook', async () => {
  const { store, a, finish } = setup();
  for (const value of ['{', '{"origin":"c","revision":999999}']) {
    store.set('/_confetd/hooks/positions/h', value);
    expect(await finish(a.position('h'))).toBeUndefined();
  }
  store.set('/_confetd/hooks/locks/h', 'without a lease');
  expect(await finish(a.lock('h', 1_000))).toEqual({ status: 'acquired' });
});

test('a lock is taken over when it has lasted longer than any run, but not while it changes hands', async () => {
  const { clock, store, a, finish } = setup();
  store.addLease(1_000n, 1_000_000);
  for (const host of ['x', 'y', 'z']) {
    store.set('/_confetd/hooks/locks/h', host, 1_000n);
    expect(await finish(a.lock('h', 60_000))).toEqual({ status: 'held', host });
    await clock.advance(59_000);
    expect(await finish(a.lock('h', 60_000))).toEqual({ status: 'held', host });
  }
  await clock.advance(7_000);
  expect(await finish(a.lock('h', 60_000))).toEqual({ status: 'acquired' });
});
