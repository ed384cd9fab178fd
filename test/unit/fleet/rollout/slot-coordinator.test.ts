import { describe, expect, test } from 'vitest';
import { ProcessLeases } from '../../../../src/fleet/registration/process-leases.js';
import {
  controlRollout,
  parseRollout,
  type RolloutRecord,
  updateRollout,
} from '../../../../src/fleet/rollout/record.js';
import { SlotCoordinator } from '../../../../src/fleet/rollout/slot-coordinator.js';
import { ConfetdError } from '../../../../src/lib/errors.js';
import { Prng } from '../../../../src/lib/prng.js';
import type { SlotRequest } from '../../../../src/render/engine/controller/rollout-slots.js';
import { VirtualClock } from '../../../sim/clock.js';
import { SimulatedSlotStore } from './fake-slot-store.js';
import { LIMIT_MS, REQUEST } from './slot-request.js';

const RUNNING: RolloutRecord = {
  revision: 5,
  state: 'running',
  reason: '',
  failed: '',
  slotHolders: [],
  slotsGranted: 0,
};

function fleet(parallel = 1) {
  const clock = new VirtualClock();
  const store = new SimulatedSlotStore(clock);
  const start = (host: string, pid = 1) =>
    new SlotCoordinator(() => host, {
      store,
      clock,
      leases: new ProcessLeases({ host: 1, isRunning: () => true, pid }, 0),
      random: new Prng(1),
    });
  const acquire = (slots: SlotCoordinator, revision: number) =>
    clock.until(slots.acquire({ ...REQUEST, revision, parallel }));
  return { clock, store, start, acquire };
}

test('an operator can pause, resume and open a rollout', async () => {
  const clock = new VirtualClock();
  const store = new SimulatedSlotStore(clock);
  const leases = new ProcessLeases({ pid: 1, host: 1, isRunning: () => true }, 0);
  const slots = (host: string) =>
    new SlotCoordinator(() => host, { store, clock, leases, random: new Prng(1) });
  const acquire = (host: string, revision = 5) => clock.until(slots(host).acquire({ ...REQUEST, revision }));
  const set = (state: 'running' | 'paused' | 'open') =>
    clock.until(updateRollout(store, 'web', (record) => record && { ...record, state }));

  expect(await acquire('a')).toMatchObject({ status: 'granted' });
  expect(await acquire('b')).toMatchObject({
    status: 'pending',
    reason: 'waits for a slot in the rollout of web',
  });
  await set('paused');
  expect(await acquire('b')).toMatchObject({
    status: 'blocked',
    reason: { code: 'RolloutPaused', rollout: 'web' },
  });
  // A newer change doesn't end the pause.
  expect(await acquire('b', 7)).toMatchObject({ status: 'blocked' });
  await set('open');
  expect(await acquire('b')).toMatchObject({ status: 'granted' });
  await set('running');
  await clock.advance(LIMIT_MS);
  expect(await acquire('b')).toMatchObject({ status: 'granted' });
});

describe('a slot is only granted for the keys of the rollout’s revision', () => {
  const at9 = { ...RUNNING, revision: 9 };

  async function rollout(changes: readonly number[]) {
    const { clock, store, start } = fleet();
    store.changes.push(...changes);
    await clock.until(updateRollout(store, 'web', () => at9));
    const slots = start('a');
    const acquire = (more: Partial<SlotRequest>) => clock.until(slots.acquire({ ...REQUEST, ...more }));
    const record = async () => parseRollout(String(store.get('/_confetd/rollouts/web')?.value));
    return { clock, store, start, acquire, record };
  }

  test('a host that has watched all changes since then needs no comparison', async () => {
    const { acquire, store } = await rollout([9]);
    expect(await acquire({ watchedSince: 9, observedRevision: 20 })).toEqual({
      status: 'granted',
      revision: 9,
    });
    expect(store.requests).not.toContain('hasSameKeys');
  });

  test('a host at an older revision gets the slot if its keys haven’t changed since', async () => {
    const { acquire } = await rollout([]);
    expect(await acquire({ watchedSince: 1, observedRevision: 6 })).toEqual({
      status: 'granted',
      revision: 9,
    });
  });

  test('a host that lacks a change waits for it', async () => {
    const { acquire, record } = await rollout([8]);
    expect(await acquire({ watchedSince: 1, observedRevision: 6 })).toMatchObject({
      status: 'pending',
      reason: 'a newer change is on its way',
    });
    expect(await record()).toEqual(at9);
    expect(await acquire({ watchedSince: 1, observedRevision: 9 })).toMatchObject({ status: 'granted' });
  });

  test('a host that started later gets the slot if its keys haven’t changed in between', async () => {
    const { acquire } = await rollout([9]);
    expect(await acquire({ watchedSince: 12, observedRevision: 12 })).toEqual({
      status: 'granted',
      revision: 9,
    });
  });

  test('a host with newer keys, such as after a deletion before its start, supersedes the rollout', async () => {
    const { acquire } = await rollout([11]);
    expect(await acquire({ watchedSince: 12, observedRevision: 13 })).toMatchObject({ status: 'pending' });
    expect(await acquire({ watchedSince: 12, observedRevision: 14 })).toEqual({
      status: 'granted',
      revision: 13,
    });
  });

  test('the rollout halts if its revision was compacted', async () => {
    const { clock, acquire, store, start } = await rollout([]);
    store.compacted = 11;
    expect(await acquire({ watchedSince: 12, observedRevision: 12 })).toMatchObject({ status: 'pending' });
    const blocked = {
      status: 'blocked',
      reason: {
        code: 'RolloutHalted',
        host: '',
        detail:
          'its revision 9 was compacted before a had changed, so it can only continue with the newest keys',
      },
    };
    expect(await acquire({ watchedSince: 12, observedRevision: 12 })).toMatchObject(blocked);
    expect(await clock.until(start('b', 2).acquire(REQUEST))).toMatchObject(blocked);
    await clock.until(controlRollout(store, 'web', 'resume'));
    expect(await acquire({ watchedSince: 12, observedRevision: 12 })).toEqual({
      status: 'granted',
      revision: 12,
    });
  });

  test('compaction doesn’t matter if only the host’s own configuration has changed', async () => {
    const { acquire, store } = await rollout([]);
    store.compacted = 11;
    const request = { watchedSince: 12, observedRevision: 12, hasKeyChange: false };
    expect(await acquire(request)).toMatchObject({ status: 'pending' });
    expect(await acquire(request)).toEqual({ status: 'granted', revision: 12 });
  });
});

describe('a host that waits', () => {
  async function waiting() {
    const { clock, store, start, acquire } = fleet();
    const [a, b] = [start('a'), start('b', 2)];
    const notified: string[] = [];
    b.onAvailable((rollout) => notified.push(rollout));
    expect(await acquire(a, 5)).toMatchObject({ status: 'granted' });
    // The first request starts the watch, and so gets a short retry delay.
    await acquire(b, 5);
    const decision = await acquire(b, 5);
    return { clock, store, acquire, a, b, notified, decision };
  }

  test('is notified when a slot may be available, and rarely retries', async () => {
    const { clock, store, a, b, notified, decision } = await waiting();
    expect(decision).toMatchObject({
      status: 'pending',
      retryMs: expect.toSatisfy((ms: number) => ms >= 15_000),
    });
    await clock.advance(20_000);
    expect(notified).toEqual([]);
    await clock.until(a.release('web', ''));
    await clock.advance(500);
    expect(notified).toEqual(['web']);
    expect(store.watches).toBe(2);
    await clock.until(Promise.all([a.close(), b.close()]));
    expect(store.watches).toBe(0);
  });

  test('is notified when the rollout halts', async () => {
    const { clock, acquire, a, b, notified } = await waiting();
    await clock.until(a.release('web', 'rejected'));
    await clock.advance(500);
    expect(notified).toEqual(['web']);
    expect(await acquire(b, 5)).toMatchObject({ status: 'blocked' });
  });

  test('isn’t notified if another host was faster', async () => {
    const { clock, store, a, notified } = await waiting();
    await clock.until(a.release('web', ''));
    await clock.until(updateRollout(store, 'web', (record) => record && { ...record, slotHolders: ['c'] }));
    await clock.advance(500);
    expect(notified).toEqual([]);
  });
});

test('only one host gets the slot if a former holder, whose slot has expired, competes for it', async () => {
  const { clock, store, start, acquire } = fleet();
  // Its slot has expired, but nobody has changed the record since.
  await clock.until(updateRollout(store, 'web', () => ({ ...RUNNING, slotHolders: ['b'] })));
  const decisions = await Promise.all([acquire(start('a'), 5), acquire(start('b', 2), 5)]);
  expect(decisions.filter(({ status }) => status === 'granted')).toHaveLength(1);
});

test('a newer change starts when all slots of the previous one have been released', async () => {
  const { clock, start, acquire } = fleet(2);
  const a = start('a');
  expect(await acquire(a, 5)).toMatchObject({ status: 'granted' });
  expect(await acquire(start('b', 2), 6)).toMatchObject({
    status: 'pending',
    reason: 'waits for a slot in the rollout of web',
  });
  await clock.until(a.release('web', ''));
  expect(await acquire(start('b', 2), 6)).toMatchObject({ status: 'granted' });
  expect(await acquire(start('c', 3), 6)).toMatchObject({ status: 'granted' });
});

test('the failed host may retry with a corrected template, and the rollout then continues', async () => {
  const { clock, start, acquire } = fleet();
  const a = start('a');
  const b = start('b', 2);
  expect(await acquire(a, 5)).toMatchObject({ status: 'granted' });
  await clock.until(a.release('web', 'rejected'));
  expect(await acquire(b, 5)).toMatchObject({ status: 'blocked' });
  expect(await acquire(a, 5)).toMatchObject({ status: 'granted' });
  await clock.until(a.release('web', undefined));
  expect(await acquire(b, 5)).toMatchObject({ status: 'blocked' });
  expect(await acquire(a, 5)).toMatchObject({ status: 'granted' });
  expect(await acquire(b, 5)).toMatchObject({ status: 'blocked' });
  await clock.until(a.release('web', ''));
  expect(await acquire(b, 5)).toMatchObject({ status: 'granted' });
});

describe('the release of a slot', () => {
  test('that is recorded late doesn’t release the next slot', async () => {
    const { clock, store, start, acquire } = fleet();
    const [a, b] = [start('a'), start('b', 2)];
    expect(await acquire(a, 5)).toMatchObject({ status: 'granted' });
    store.condition = 'no quorum';
    const released = a.release('web', '');
    await clock.advance(2_100);
    store.condition = 'up';
    // The next change comes before the release of the first slot is retried.
    let decision = await acquire(a, 6);
    while (decision.status !== 'granted') {
      await clock.advance(decision.retryMs);
      decision = await acquire(a, 6);
    }
    await clock.until(released);
    expect(await acquire(b, 6)).toMatchObject({
      status: 'pending',
      reason: 'waits for a slot in the rollout of web',
    });
  });

  test('is still recorded when confetd stops', async () => {
    const { clock, start, acquire } = fleet();
    const a = start('a');
    expect(await acquire(a, 5)).toMatchObject({ status: 'granted' });
    void a.release('web', '');
    await clock.until(a.close());
    expect(await acquire(start('b', 2), 5)).toMatchObject({ status: 'granted' });
  });

  test('is done after a restart if confetd exited while it held the slot', async () => {
    const { clock, start, acquire } = fleet();
    expect(await acquire(start('a'), 5)).toMatchObject({ status: 'granted' });
    await clock.until(start('a', 2).release('web', 'rejected'));
    expect(await acquire(start('b', 3), 5)).toMatchObject({
      status: 'blocked',
      reason: { code: 'RolloutHalted', host: 'a', detail: '' },
    });
  });

  test('with a failure doesn’t end a pause', async () => {
    const { clock, store, start, acquire } = fleet();
    const a = start('a');
    expect(await acquire(a, 5)).toMatchObject({ status: 'granted' });
    await clock.until(updateRollout(store, 'web', (record) => record && { ...record, state: 'paused' }));
    await clock.until(a.release('web', 'rejected'));
    expect(await acquire(start('b', 2), 6)).toMatchObject({ status: 'blocked' });
  });
});

test('a host that is denied access to the rollout keys says which permission it needs', async () => {
  const clock = new VirtualClock();
  const store = new SimulatedSlotStore(clock);
  store.read = () => Promise.reject(new ConfetdError('permission_denied', 'etcdserver: permission denied'));
  const leases = new ProcessLeases({ pid: 1, host: 1, isRunning: () => true }, 0);
  const slots = new SlotCoordinator(() => 'a', { store, clock, leases, random: new Prng(1) });
  const request = REQUEST;
  expect(await clock.until(slots.acquire(request))).toMatchObject({
    status: 'pending',
    reason: expect.stringContaining('readwrite /_confetd/ --prefix'),
  });
});

describe('two hosts of the same name', () => {
  function clones() {
    const clock = new VirtualClock();
    const store = new SimulatedSlotStore(clock);
    const start = (host: number) => {
      const leases = new ProcessLeases({ pid: 1, host, isRunning: () => true }, 0);
      return {
        leases,
        slots: new SlotCoordinator(() => 'a', { store, clock, leases, random: new Prng(host) }),
      };
    };
    const [first, second] = [start(1), start(2)];
    // The first one reports to the cluster.
    const alive = first.leases.next();
    store.addLease(alive, 1_000);
    store.set('/_confetd/alive/a', '', alive);
    const acquire = ({ slots }: typeof first) => clock.until(slots.acquire({ ...REQUEST, parallel: 2 }));
    return { clock, store, first, second, acquire };
  }

  test('don’t hold a slot at the same time', async () => {
    const { clock, first, second, acquire } = clones();
    expect(await acquire(first)).toMatchObject({ status: 'granted' });
    expect(await acquire(second)).toMatchObject({
      status: 'pending',
      reason: expect.stringContaining('another host named a'),
    });
    await clock.advance(LIMIT_MS);
    expect(await acquire(second)).toMatchObject({ status: 'granted' });
  });

  test('don’t retry a change that failed on the other one', async () => {
    const { clock, first, second, acquire } = clones();
    expect(await acquire(first)).toMatchObject({ status: 'granted' });
    await clock.until(first.slots.release('web', 'rejected'));
    expect(await acquire(second)).toMatchObject({ status: 'blocked' });
    expect(await acquire(first)).toMatchObject({ status: 'granted' });
  });

  test('don’t release each other’s slot', async () => {
    const { clock, store, first, second, acquire } = clones();
    expect(await acquire(first)).toMatchObject({ status: 'granted' });
    // Its disk was copied while it held a slot.
    const released = second.slots.release('web', '');
    await clock.advance(LIMIT_MS / 2);
    expect(store.get('/_confetd/slots/web/a')).toBeDefined();
    await clock.advance(LIMIT_MS);
    await released;
  });
});
