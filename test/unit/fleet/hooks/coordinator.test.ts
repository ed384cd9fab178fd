import { expect, test } from 'vitest';
import { StoreHookCoordinator } from '../../../../src/fleet/hooks/coordinator.ts';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { put } from '../../store/member/single-member.ts';
import { readQueue } from '../queue/read-queue.ts';
import { queueDeps } from '../queue/support.ts';
import { fleetStore } from '../support.ts';

const PREFIX = '/_confetd/hooks/locks/h/';
const REQUEST = { after: { origin: 'c', revision: 1 }, limitMs: 60_000, failures: 0, knownHolder: undefined };

async function setup() {
  const store = await fleetStore();
  const { clock } = store;
  const connection = store.connect();
  const a = new StoreHookCoordinator(() => 'a', {
    ...queueDeps(connection.api, clock, 0),
    log: silentLog,
    members: async () => [],
  });
  const b = new StoreHookCoordinator(() => 'b', {
    ...queueDeps(store.api, clock, 1),
    log: silentLog,
    members: async () => [],
  });
  for (let revision = 0; revision < 10; revision++) await clock.until(store.member.put(put('/x', '')));
  return { ...store, connection, a, b };
}

test('a lock outlasts its TTL while it is renewed, but not its limit', async () => {
  const { clock, a, b } = await setup();
  expect(await clock.until(a.lock('h', REQUEST))).toEqual({ status: 'acquired' });
  await clock.advance(59_000);
  expect(await clock.until(b.lock('h', REQUEST))).toEqual({ status: 'held', host: 'a' });
  expect(await clock.until(b.lock('h', { ...REQUEST, knownHolder: 'a' }), 8_000)).toEqual({
    status: 'acquired',
  });
});

test('a holder that is cut off gives up before its lease expires', async () => {
  const { clock, api, connection, a } = await setup();
  await clock.until(a.lock('h', REQUEST));
  await clock.advance(2_500);
  connection.cut();
  await clock.until(a.lockEnded('h'));
  expect(await clock.until(readQueue(api, PREFIX))).toMatchObject({ slots: [{ value: 'a' }] });
});

test('a position never moves back', async () => {
  const { clock, a, b } = await setup();
  await clock.until(
    Promise.all([a.advance('h', { origin: 'c', revision: 8 }), b.advance('h', { origin: 'c', revision: 9 })]),
  );
  await clock.until(a.advance('h', { origin: 'c', revision: 7 }));
  expect(await clock.until(a.position('h'))).toMatchObject({ origin: 'c', revision: 9 });
});

test('a wait for the lock ends when the position moves, and fails when the store does', async () => {
  const { clock, connection, a, b } = await setup();
  await clock.until(b.lock('h', REQUEST));
  const first = a.lock('h', { ...REQUEST, knownHolder: 'b' });
  await clock.until(b.advance('h', { origin: 'c', revision: 2 }));
  expect(await clock.until(first, 100)).toEqual({ status: 'ended' });
  const second = a.lock('h', { ...REQUEST, after: { origin: 'c', revision: 2 }, knownHolder: 'b' });
  await clock.advance(100);
  connection.cut();
  await expect(clock.until(second, 100)).rejects.toMatchObject({ code: 'unavailable' });
});

test('a lock is taken over when it has lasted longer than any run, but not while it changes hands', async () => {
  const { clock, member, a } = await setup();
  const request = { ...REQUEST, knownHolder: 'x' };
  const statuses: string[] = [];
  await clock.until(member.leases.grant({ ID: 1n, TTL: 1_000_000 }));
  const changeHands = () => clock.until(member.put(put(`${PREFIX}slots/0`, 'x', 1n)));
  await changeHands();
  const acquired = (async () => {
    while (statuses.at(-1) !== 'acquired') statuses.push((await a.lock('h', request)).status);
  })();
  for (let turn = 0; turn < 3; turn++) {
    await clock.advance(59_000);
    await changeHands();
  }
  expect(statuses).not.toContain('acquired');
  await clock.until(acquired, 150_000);
});
