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
import type { SlotRequest } from '../../../../src/render/engine/ports/rollout.js';
import { VirtualClock } from '../../../sim/clock.js';
import { SimulatedTurnStore } from './fake-slot-store.js';
import { LIMIT_MS, REQUEST } from './slot-request.js';

const RUNNING: RolloutRecord = {
  revision: 5,
  state: 'running',
  reason: '',
  failed: '',
  holders: [],
  turns: 0,
};

function fleet(parallel = 1) {
  const clock = new VirtualClock();
  const store = new SimulatedTurnStore(clock);
  const start = (host: string, pid = 1) =>
    new SlotCoordinator(() => host, {
      store,
      clock,
      leases: new ProcessLeases({ host: 1, isRunning: () => true, pid }, 0),
      random: new Prng(1),
    });
  const ask = (turns: SlotCoordinator, revision: number) =>
    clock.until(turns.acquire({ ...REQUEST, revision, parallel }));
  return { clock, store, start, ask };
}

test('an operator pauses a rollout, continues it, and ends the waiting', async () => {
  const clock = new VirtualClock();
  const store = new SimulatedTurnStore(clock);
  const leases = new ProcessLeases({ pid: 1, host: 1, isRunning: () => true }, 0);
  const turns = (host: string) =>
    new SlotCoordinator(() => host, { store, clock, leases, random: new Prng(1) });
  const ask = (host: string, revision = 5) => clock.until(turns(host).acquire({ ...REQUEST, revision }));
  const set = (state: 'running' | 'paused' | 'open') =>
    clock.until(updateRollout(store, 'web', (record) => record && { ...record, state }));

  expect(await ask('a')).toMatchObject({ status: 'granted' });
  expect(await ask('b')).toMatchObject({
    status: 'pending',
    reason: 'waits for a slot in the rollout of web',
  });
  await set('paused');
  expect(await ask('b')).toMatchObject({
    status: 'blocked',
    reason: expect.stringContaining('rollout resume web'),
  });
  // A newer change doesn't end the pause.
  expect(await ask('b', 7)).toMatchObject({ status: 'blocked' });
  await set('open');
  expect(await ask('b')).toMatchObject({ status: 'granted' });
  await set('running');
  await clock.advance(LIMIT_MS);
  expect(await ask('b')).toMatchObject({ status: 'granted' });
});

describe('the files of a host are those of the rollout’s revision', () => {
  const at9 = { ...RUNNING, revision: 9 };

  async function rollout(changes: readonly number[]) {
    const { clock, store, start } = fleet();
    store.changes.push(...changes);
    await clock.until(updateRollout(store, 'web', () => at9));
    const turns = start('a');
    const ask = (more: Partial<SlotRequest>) => clock.until(turns.acquire({ ...REQUEST, ...more }));
    const record = async () => parseRollout(String(store.get('/_confetd/rollouts/web')?.value));
    return { clock, store, start, ask, record };
  }

  test('if it has received all changes since then', async () => {
    const { ask, store } = await rollout([9]);
    expect(await ask({ watchedSince: 9, observedRevision: 20 })).toEqual({ status: 'granted', revision: 9 });
    expect(store.requests).not.toContain('hasSameKeys');
  });

  test('if its last change is older, but nothing has changed for it since', async () => {
    const { ask } = await rollout([]);
    expect(await ask({ watchedSince: 1, observedRevision: 6 })).toEqual({ status: 'granted', revision: 9 });
  });

  test('only when it has received that revision', async () => {
    const { ask, record } = await rollout([8]);
    expect(await ask({ watchedSince: 1, observedRevision: 6 })).toMatchObject({
      status: 'pending',
      reason: 'a newer change is on its way',
    });
    expect(await record()).toEqual(at9);
    expect(await ask({ watchedSince: 1, observedRevision: 9 })).toMatchObject({ status: 'granted' });
  });

  test('also if it was started later, and nothing has changed in between', async () => {
    const { ask } = await rollout([9]);
    expect(await ask({ watchedSince: 12, observedRevision: 12 })).toEqual({ status: 'granted', revision: 9 });
  });

  test('or else a new rollout begins, here because a key was deleted before the host was started', async () => {
    const { ask } = await rollout([11]);
    expect(await ask({ watchedSince: 12, observedRevision: 13 })).toMatchObject({ status: 'pending' });
    expect(await ask({ watchedSince: 12, observedRevision: 14 })).toEqual({
      status: 'granted',
      revision: 13,
    });
  });

  test('which nobody knows any more if it was compacted, so the rollout halts', async () => {
    const { clock, ask, store, start } = await rollout([]);
    store.compacted = 11;
    expect(await ask({ watchedSince: 12, observedRevision: 12 })).toMatchObject({ status: 'pending' });
    const held = {
      status: 'blocked',
      reason:
        'the rollout was halted: its revision 9 was compacted before a had changed, so it can only continue with the newest keys; `confetctl rollout resume web` continues it',
    };
    expect(await ask({ watchedSince: 12, observedRevision: 12 })).toMatchObject(held);
    expect(await clock.until(start('b', 2).acquire(REQUEST))).toMatchObject(held);
    await clock.until(controlRollout(store, 'web', 'resume'));
    expect(await ask({ watchedSince: 12, observedRevision: 12 })).toEqual({
      status: 'granted',
      revision: 12,
    });
  });

  test('which doesn’t matter if only the host’s own configuration has changed', async () => {
    const { ask, store } = await rollout([]);
    store.compacted = 11;
    const request = { watchedSince: 12, observedRevision: 12, hasKeyChange: false };
    expect(await ask(request)).toMatchObject({ status: 'pending' });
    expect(await ask(request)).toEqual({ status: 'granted', revision: 12 });
  });
});

describe('a host that waits', () => {
  async function waiting() {
    const { clock, store, start, ask } = fleet();
    const [a, b] = [start('a'), start('b', 2)];
    const told: string[] = [];
    b.onAvailable((rollout) => told.push(rollout));
    expect(await ask(a, 5)).toMatchObject({ status: 'granted' });
    // The first answer may have missed something.
    await ask(b, 5);
    const answer = await ask(b, 5);
    return { clock, store, ask, a, b, told, answer };
  }

  test('is told when it may be its turn, and rarely asks', async () => {
    const { clock, store, a, b, told, answer } = await waiting();
    expect(answer).toMatchObject({
      status: 'pending',
      retryMs: expect.toSatisfy((ms: number) => ms >= 15_000),
    });
    await clock.advance(20_000);
    expect(told).toEqual([]);
    await clock.until(a.release('web', ''));
    await clock.advance(500);
    expect(told).toEqual(['web']);
    expect(store.watches).toBe(2);
    await clock.until(Promise.all([a.close(), b.close()]));
    expect(store.watches).toBe(0);
  });

  test('is told that the rollout was halted', async () => {
    const { clock, ask, a, b, told } = await waiting();
    await clock.until(a.release('web', 'refused'));
    await clock.advance(500);
    expect(told).toEqual(['web']);
    expect(await ask(b, 5)).toMatchObject({ status: 'blocked' });
  });

  test('isn’t told if another one was faster', async () => {
    const { clock, store, a, told } = await waiting();
    await clock.until(a.release('web', ''));
    await clock.until(updateRollout(store, 'web', (record) => record && { ...record, holders: ['c'] }));
    await clock.advance(500);
    expect(told).toEqual([]);
  });
});

test('a host that died in its turn and asks again isn’t overlooked by another one', async () => {
  const { clock, store, start, ask } = fleet();
  // Its turn is over, but nobody has changed the record since.
  await clock.until(updateRollout(store, 'web', () => ({ ...RUNNING, holders: ['b'] })));
  const answers = await Promise.all([ask(start('a'), 5), ask(start('b', 2), 5)]);
  expect(answers.filter(({ status }) => status === 'granted')).toHaveLength(1);
});

test('a newer change begins when the hosts that change to the previous one are ready', async () => {
  const { clock, start, ask } = fleet(2);
  const a = start('a');
  expect(await ask(a, 5)).toMatchObject({ status: 'granted' });
  expect(await ask(start('b', 2), 6)).toMatchObject({
    status: 'pending',
    reason: 'waits for a slot in the rollout of web',
  });
  await clock.until(a.release('web', ''));
  expect(await ask(start('b', 2), 6)).toMatchObject({ status: 'granted' });
  expect(await ask(start('c', 3), 6)).toMatchObject({ status: 'granted' });
});

test('the host that has failed tries again with a corrected template, and the rollout continues', async () => {
  const { clock, start, ask } = fleet();
  const a = start('a');
  const b = start('b', 2);
  expect(await ask(a, 5)).toMatchObject({ status: 'granted' });
  await clock.until(a.release('web', 'refused'));
  expect(await ask(b, 5)).toMatchObject({ status: 'blocked' });
  expect(await ask(a, 5)).toMatchObject({ status: 'granted' });
  await clock.until(a.release('web', undefined));
  expect(await ask(b, 5)).toMatchObject({ status: 'blocked' });
  expect(await ask(a, 5)).toMatchObject({ status: 'granted' });
  expect(await ask(b, 5)).toMatchObject({ status: 'blocked' });
  await clock.until(a.release('web', ''));
  expect(await ask(b, 5)).toMatchObject({ status: 'granted' });
});

describe('the end of a turn', () => {
  test('that the store doesn’t know yet doesn’t end the next one', async () => {
    const { clock, store, start, ask } = fleet();
    const [a, b] = [start('a'), start('b', 2)];
    expect(await ask(a, 5)).toMatchObject({ status: 'granted' });
    store.condition = 'no quorum';
    const ended = a.release('web', '');
    await clock.advance(2_100);
    store.condition = 'up';
    // The next change comes before the end of the first turn is repeated.
    let answer = await ask(a, 6);
    while (answer.status !== 'granted') {
      await clock.advance(answer.retryMs);
      answer = await ask(a, 6);
    }
    await clock.until(ended);
    expect(await ask(b, 6)).toMatchObject({
      status: 'pending',
      reason: 'waits for a slot in the rollout of web',
    });
  });

  test('is still recorded when confetd stops', async () => {
    const { clock, start, ask } = fleet();
    const a = start('a');
    expect(await ask(a, 5)).toMatchObject({ status: 'granted' });
    void a.release('web', '');
    await clock.until(a.close());
    expect(await ask(start('b', 2), 5)).toMatchObject({ status: 'granted' });
  });

  test('is up to the next start if confetd has ended during the turn', async () => {
    const { clock, start, ask } = fleet();
    expect(await ask(start('a'), 5)).toMatchObject({ status: 'granted' });
    await clock.until(start('a', 2).release('web', 'refused'));
    expect(await ask(start('b', 3), 5)).toMatchObject({
      status: 'blocked',
      reason: expect.stringContaining('the rollout was halted at a; '),
    });
  });

  test('with a failure doesn’t end a pause', async () => {
    const { clock, store, start, ask } = fleet();
    const a = start('a');
    expect(await ask(a, 5)).toMatchObject({ status: 'granted' });
    await clock.until(updateRollout(store, 'web', (record) => record && { ...record, state: 'paused' }));
    await clock.until(a.release('web', 'refused'));
    expect(await ask(start('b', 2), 6)).toMatchObject({ status: 'blocked' });
  });
});

test('a host that may not use the store’s keys for rollouts says which permission it needs', async () => {
  const clock = new VirtualClock();
  const store = new SimulatedTurnStore(clock);
  store.read = () => Promise.reject(new ConfetdError('permission_denied', 'etcdserver: permission denied'));
  const leases = new ProcessLeases({ pid: 1, host: 1, isRunning: () => true }, 0);
  const turns = new SlotCoordinator(() => 'a', { store, clock, leases, random: new Prng(1) });
  const request = REQUEST;
  expect(await clock.until(turns.acquire(request))).toMatchObject({
    status: 'pending',
    reason: expect.stringContaining('readwrite /_confetd/ --prefix'),
  });
});

describe('two hosts of the same name', () => {
  function clones() {
    const clock = new VirtualClock();
    const store = new SimulatedTurnStore(clock);
    const start = (host: number) => {
      const leases = new ProcessLeases({ pid: 1, host, isRunning: () => true }, 0);
      return {
        leases,
        turns: new SlotCoordinator(() => 'a', { store, clock, leases, random: new Prng(host) }),
      };
    };
    const [one, other] = [start(1), start(2)];
    // The first one reports to the cluster.
    const alive = one.leases.next();
    store.addLease(alive, 1_000);
    store.set('/_confetd/alive/a', '', alive);
    const ask = ({ turns }: typeof one) => clock.until(turns.acquire({ ...REQUEST, parallel: 2 }));
    return { clock, store, one, other, ask };
  }

  test('don’t have their turn at the same time', async () => {
    const { clock, one, other, ask } = clones();
    expect(await ask(one)).toMatchObject({ status: 'granted' });
    expect(await ask(other)).toMatchObject({
      status: 'pending',
      reason: expect.stringContaining('another host named a'),
    });
    await clock.advance(LIMIT_MS);
    expect(await ask(other)).toMatchObject({ status: 'granted' });
  });

  test('don’t try again what the other one has refused', async () => {
    const { clock, one, other, ask } = clones();
    expect(await ask(one)).toMatchObject({ status: 'granted' });
    await clock.until(one.turns.release('web', 'refused'));
    expect(await ask(other)).toMatchObject({ status: 'blocked' });
    expect(await ask(one)).toMatchObject({ status: 'granted' });
  });

  test('don’t end each other’s turn', async () => {
    const { clock, store, one, other, ask } = clones();
    expect(await ask(one)).toMatchObject({ status: 'granted' });
    // Its disk was copied during a turn.
    const ended = other.turns.release('web', '');
    await clock.advance(LIMIT_MS / 2);
    expect(store.get('/_confetd/turns/web/a')).toBeDefined();
    await clock.advance(LIMIT_MS);
    await ended;
  });
});
