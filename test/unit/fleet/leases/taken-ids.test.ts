import { expect, test } from 'vitest';
import type { FleetApi } from '../../../../src/fleet/api.ts';
import { OnDemandLease } from '../../../../src/fleet/leases/lease.ts';
import { ProcessLeases } from '../../../../src/fleet/leases/process-leases.ts';
import { acquireSlot } from '../../../../src/fleet/queue/queue.ts';
import { Session } from '../../../../src/fleet/queue/session.ts';
import { Prng } from '../../../../src/store/raft/prng.ts';
import { fleetStore } from '../support.ts';

const PROCESS = { pid: 12, host: 5, isRunning: () => true };

/** A process for which another user is always first to take an ID that names the process. */
async function outrunProcess() {
  const { clock, member, random, connect } = await fleetStore();
  const leases = new ProcessLeases(PROCESS, new Prng(1));
  const sameProcess = new ProcessLeases(PROCESS, new Prng(2));
  const store = connect().api;
  const api: FleetApi = {
    ...store,
    async leaseGrant(request) {
      if (sameProcess.holder(request.ID) === undefined) await member.leases.grant(request);
      return await store.leaseGrant(request);
    },
  };
  return { api, leases, clock, random };
}

test('a process whose lease IDs are taken gets another one, and recognizes it as its own', async () => {
  const deps = await outrunProcess();
  const id = await deps.clock.until(new OnDemandLease(10, deps).acquire());
  expect(deps.leases.holder(id)).toBeUndefined();
  expect(deps.leases.holder(id + 1n)).toBe('another host or program');
});

test('a process whose lease IDs are taken gets a slot', async () => {
  const deps = await outrunProcess();
  const session = new Session(deps);
  const failure = new AbortController();
  const onError = (error: unknown) => failure.abort(error);
  const request = { prefix: '/_confetd/q/', order: 'a', value: '', parallel: 1, slotTtlSeconds: 10, onError };
  const slot = await deps.clock.until(acquireSlot(request, { ...deps, session }, failure.signal));
  expect(slot?.key).toContain('/_confetd/q/slots/');
  await deps.clock.until(session.close());
});
