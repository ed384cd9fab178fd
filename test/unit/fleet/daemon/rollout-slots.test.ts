import { expect, test } from 'vitest';
import { FleetSlots } from '../../../../src/fleet/daemon/rollout-slots.ts';
import { FleetStore, type FleetStoreOptions } from '../../../../src/fleet/daemon/store.ts';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { REPORT, REQUEST } from '../rollout/slot-request.ts';
import { fleetStore } from '../support.ts';

async function slotsOn(options?: Pick<FleetStoreOptions, 'member' | 'source'>) {
  const { clock, api, connect } = await fleetStore();
  const connection = connect();
  const member = { ...api, ...connection.api };
  const store = new FleetStore({ member, source: { type: 'embedded' }, clock, log: silentLog, ...options });
  return { clock, connection, slots: new FleetSlots({ name: () => 'm1', store, clock, log: silentLog }) };
}

test('a report reaches the store without a prior request, as after a restart', async () => {
  const { clock, connection, slots } = await slotsOn();
  await clock.until(slots.report({ ...REPORT, outcome: { type: 'passed' } }));
  expect(connection.requests).toBe(1);
  await clock.until(slots.close());
});

test('the first request for a slot reaches the store', async () => {
  const { clock, slots } = await slotsOn();
  expect(await clock.until(slots.acquire(REQUEST))).toMatchObject({
    reason: 'waits for a slot in the rollout of web',
  });
  await clock.until(slots.close());
});

test("a backend without etcd's API needs no slot", async () => {
  const { clock, slots } = await slotsOn({ member: undefined, source: { type: 'env' } });
  expect(await clock.until(slots.acquire(REQUEST))).toEqual({ status: 'granted' });
});
