import { expect, test, vi } from 'vitest';
import { OnDemandLease, renewUntilLost } from '../../../../src/fleet/leases/lease.ts';
import { VirtualClock } from '../../../sim/clock.ts';
import { SimulatedStore } from '../registration/fake-store.ts';

test('a lease is kept through an outage, and replaced after a loss', async () => {
  const clock = new VirtualClock();
  const api = new SimulatedStore(clock);
  let lastId = 0n;
  const lease = new OnDemandLease(10, { api, leases: { next: () => ++lastId, unpredictable: () => -1n } });
  expect(await clock.until(lease.acquire())).toBe(1n);
  api.condition = 'no quorum';
  await expect(clock.until(lease.renew())).rejects.toMatchObject({ code: 'deadline_exceeded' });
  api.condition = 'up';
  expect(await clock.until(lease.acquire())).toBe(1n);
  api.revokeAllLeases();
  expect(await clock.until(lease.renew())).toBe(false);
  expect(await clock.until(lease.acquire())).toBe(2n);
});

test("renewals continue after a failure, which doesn't count as one, and end at a loss", async () => {
  const clock = new VirtualClock();
  const startMs = clock.monotonicMs();
  const leaseKeepAlive = vi
    .fn<() => Promise<number>>()
    .mockResolvedValueOnce(5)
    .mockRejectedValueOnce(new Error('no leader'))
    .mockResolvedValueOnce(5)
    .mockResolvedValueOnce(0);
  const api = { leaseKeepAlive };
  const times: number[] = [];
  const renewals = {
    id: 1n,
    intervalMs: 1_000,
    onRenewed: (atMs: number) => void times.push(atMs - startMs),
  };
  await clock.until(renewUntilLost(renewals, { api, clock }, new AbortController().signal));
  expect(times).toEqual([1_000, 3_000]);
});
