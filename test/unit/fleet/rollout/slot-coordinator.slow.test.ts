import { describe, expect, test } from 'vitest';
import type { FleetApi } from '../../../../src/fleet/api.ts';
import { ALIVE_PREFIX } from '../../../../src/fleet/keys.ts';
import { ConfetdError } from '../../../../src/lib/errors.ts';
import { etcdError } from '../../../../src/lib/etcd-errors.ts';
import { sleep } from '../../../../src/lib/io/clock.ts';
import { silentLog } from '../../../../src/lib/io/log.ts';
import type { SlotOutcome, SlotRequest } from '../../../../src/render/reconcile/rollout/rollout-slots.ts';
import { put } from '../../store/member/single-member.ts';
import { fleetStore } from '../support.ts';
import { LIMIT_MS, REPORT, REQUEST } from './slot-request.ts';
import { coordinator, decided, readRollout } from './support.ts';

const PASSED: SlotOutcome = { type: 'passed' };
const FAILED: SlotOutcome = { type: 'failed', reason: 'rejected', dests: ['/x'], isInPlace: false };
const GRANTED = { status: 'granted' };
/** Longer than the lease of a slot. */
const EXPIRY_MS = LIMIT_MS + 35_000;

async function fleet(parallel = 1) {
  const { clock, member, api, connect } = await fleetStore();
  let revision = 0;
  const change = async (): Promise<void> => {
    revision = (await clock.until(member.put(put('/web/a', 'x')))).header?.revision ?? 0;
  };
  await change();
  const start = (name: string, host: number, { pid = 1, wrap = (own: FleetApi) => own } = {}) => {
    const connection = connect();
    const { slots, leases } = coordinator(wrap(connection.api), clock, { name, host, pid });
    const request = (more?: Partial<SlotRequest>) => ({
      ...REQUEST,
      revision,
      observedRevision: revision,
      parallel,
      ...more,
    });
    const ask = (more?: Partial<SlotRequest>) => decided(slots, clock, request(more));
    const release = (outcome: SlotOutcome | undefined) =>
      slots.report({ ...REPORT, revision, outcome, behind: outcome?.type === 'failed' ? ['/x'] : [] });
    return {
      ...{ connection, slots, leases, ask, release },
      askOnce: () => clock.until(slots.acquire(request())),
      acquire: (more?: Partial<SlotRequest>) => clock.until(ask(more)),
    };
  };
  /** Whether a request is still pending after some time. */
  const isPendingAfter = async (ms: number, decision: Promise<unknown>): Promise<boolean> =>
    await clock.until(Promise.race([decision.then(() => false), sleep(clock, ms).then(() => true)]));
  const rollout = async () => (await clock.until(readRollout(api))).rollout;
  return { clock, member, change, start, isPendingAfter, rollout };
}

test('the requests and events of a rollout are linear in the number of hosts', {
  timeout: 600_000,
}, async () => {
  const cost = async (hosts: number): Promise<number> => {
    const { clock, start } = await fleet();
    let total = 0;
    const run = async (index: number): Promise<() => number> => {
      let heartbeats = 0;
      // A process renews its session whether or not it waits.
      const wrap = (api: FleetApi): FleetApi => ({
        ...api,
        leaseKeepAlive: (id) => {
          heartbeats++;
          return api.leaseKeepAlive(id);
        },
      });
      const { ask, release, connection } = start(`web${index}`, index + 1, { wrap });
      // Each host has a template of its own.
      expect(await ask({ templates: [`t${index}`], edits: [`t${index}`] })).toEqual(GRANTED);
      expect(total++).toBe(index);
      await sleep(clock, 100);
      await release(PASSED);
      return () => connection.requests + connection.events - heartbeats;
    };
    const costs = await clock.until(Promise.all(Array.from({ length: hosts }, (_, index) => run(index))));
    return costs.reduce((sum, own) => sum + own(), 0);
  };
  expect(await cost(1_000)).toBeLessThanOrEqual(12 * (await cost(100)));
});

test('a host that waits or is blocked repeats its request without asking the store', async () => {
  const { clock, start } = await fleet();
  const [a, b] = [start('a', 1), start('b', 2)];
  await a.acquire();
  for (const status of ['pending', 'blocked']) {
    await b.askOnce();
    await clock.advance(2_000);
    await b.askOnce();
    const before = b.connection.requests;
    expect([await b.askOnce(), b.connection.requests]).toMatchObject([{ status }, before]);
    await clock.until(a.release(FAILED));
    await clock.advance(100);
  }
});

test('a newer change starts when all slots of the previous one have been released', async () => {
  const { clock, change, start, isPendingAfter } = await fleet(2);
  const a = start('a', 1);
  await a.acquire();
  await change();
  const others = Promise.all([start('b', 2).ask(), start('c', 3).ask()]);
  expect(await isPendingAfter(50_000, others)).toBe(true);
  await clock.until(a.release(PASSED));
  expect(await clock.until(others)).toEqual([GRANTED, GRANTED]);
});

test("a stopped host doesn't take a free slot while the change is being tested in another one", async () => {
  const { clock, start, isPendingAfter } = await fleet(2);
  const b = start('b', 2);
  const stopped = start('a', 1).ask({ canTest: false });
  await b.acquire();
  expect(await isPendingAfter(30_000, stopped)).toBe(true);
  await clock.until(b.release(FAILED));
  expect(await clock.until(stopped)).toMatchObject({ status: 'blocked' });
});

test("a second host that has failed goes on after the first one's recovery, although its templates differ", async () => {
  const { clock, change, start } = await fleet(2);
  const [a, b] = [start('a', 1), start('b', 2)];
  const own = { templates: ['t2'], definitions: ['d2'] };
  await clock.until(Promise.all([a.ask(), b.ask(own)]));
  for (const host of [a, b]) await clock.until(host.release(FAILED));
  await change();
  await a.acquire();
  await clock.until(a.release(PASSED));
  expect(await b.acquire(own)).toEqual(GRANTED);
});

test('a second host that has failed tests its own edits, and hosts that have them wait for that', async () => {
  const { clock, change, start } = await fleet(2);
  const [a, b, c] = [start('a', 1), start('b', 2), start('c', 3)];
  const own = { templates: ['t2'], edits: ['t2'] };
  await clock.until(Promise.all([a.ask(), b.ask(own)]));
  for (const host of [a, b]) await clock.until(host.release(FAILED));
  await change();
  await a.acquire();
  await clock.until(a.release(PASSED));
  expect(await c.acquire(own)).toMatchObject({ reason: { host: 'b' } });
  expect(await b.acquire(own)).toEqual(GRANTED);
  await clock.until(b.release(PASSED));
  await clock.advance(100);
  expect(await c.acquire(own)).toEqual(GRANTED);
});

test('a run that takes no slot goes on with a warning if it may not read the record', async () => {
  const { clock, api } = await fleetStore();
  const warnings: string[] = [];
  const log = { ...silentLog, warn: (_fields: object, message: string) => void warnings.push(message) };
  const txn = () => Promise.reject(etcdError('permissionDenied'));
  const { slots } = coordinator({ ...api, txn }, clock, { name: 'a', host: 1, log });
  expect(await clock.until(slots.acquire({ ...REQUEST, isReadOnly: true }))).toEqual(GRANTED);
  expect(warnings).toEqual([expect.stringContaining('read /_confetd/ --prefix')]);
});

test('two services of one host have separate turns, and separate halts', async () => {
  const { clock, start, rollout } = await fleet();
  const a = start('a', 1);
  await a.acquire();
  await clock.until(a.release(FAILED));
  await clock.until(a.slots.report({ ...REPORT, service: 'other', revision: 2 }));
  expect(await a.acquire({ service: 'other' })).toMatchObject({ status: 'blocked' });
  expect((await rollout())?.record.phase.state).toBe('halted');
});

describe('a host that hangs', () => {
  test('in its slot holds the others up until the slot has expired', async () => {
    const { start, isPendingAfter } = await fleet();
    await start('a', 1).acquire();
    const next = start('b', 2).ask();
    expect(await isPendingAfter(LIMIT_MS, next)).toBe(true);
    expect(await isPendingAfter(EXPIRY_MS - LIMIT_MS, next)).toBe(false);
  });

  test("before it has begun loses its slot, and can't use it afterwards", async () => {
    const { start, isPendingAfter } = await fleet();
    const a = start('a', 1);
    await a.askOnce();
    expect(await isPendingAfter(35_000, start('b', 2).ask())).toBe(false);
    expect(await isPendingAfter(10_000, a.ask())).toBe(true);
  });

  test("can't use a slot that the store has lost, whatever its own clock says", async () => {
    const { clock, member, start } = await fleet();
    const a = start('a', 1);
    await a.askOnce();
    await clock.advance(2_000);
    for (const { ID } of (await clock.until(member.leases.list())).leases)
      await clock.until(member.leases.revoke({ ID }));
    expect(await a.askOnce()).toMatchObject({ status: 'pending' });
  });
});

describe('the release of a slot', () => {
  test("that is recorded late doesn't release the next slot", async () => {
    const { clock, change, start, isPendingAfter } = await fleet();
    const a = start('a', 1);
    await a.acquire();
    a.connection.cut();
    const released = a.release(PASSED);
    await clock.advance(2_100);
    a.connection.restore();
    await change();
    expect(await a.acquire()).toEqual(GRANTED);
    await clock.until(released);
    expect(await isPendingAfter(10_000, start('b', 2).ask())).toBe(true);
  });

  test('is still recorded when confetd stops', async () => {
    const { clock, start, rollout } = await fleet();
    const a = start('a', 1);
    await a.acquire();
    void a.release(FAILED);
    await clock.until(a.slots.close());
    expect(await rollout()).toMatchObject({ changing: [], record: { phase: { state: 'halted' } } });
  });

  test('is done after a restart if confetd exited while it held the slot', async () => {
    const { clock, start } = await fleet();
    await start('a', 1).acquire();
    await clock.until(start('a', 1, { pid: 2 }).release(FAILED));
    expect(await start('b', 2).acquire()).toMatchObject({ reason: { code: 'RolloutHalted', host: 'a' } });
  });

  test("isn't waited for by the next process of the same host", async () => {
    const { start, isPendingAfter } = await fleet();
    await start('a', 1).acquire();
    expect(await isPendingAfter(5_000, start('a', 1, { pid: 2 }).ask())).toBe(false);
  });

  test('after a failure keeps the others waiting for as long as the store is full', async () => {
    const { clock, start, isPendingAfter } = await fleet();
    let isFull = false;
    const full = new ConfetdError('resource_exhausted', 'database space exceeded');
    const wrap = (api: FleetApi): FleetApi => ({
      ...api,
      txn: (request) => (isFull && request.compare.length > 0 ? Promise.reject(full) : api.txn(request)),
    });
    const a = start('a', 1, { wrap });
    await a.acquire();
    const next = start('b', 2).ask();
    isFull = true;
    void a.release(FAILED);
    expect(await isPendingAfter(2 * EXPIRY_MS, next)).toBe(true);
    isFull = false;
    expect(await clock.until(next)).toMatchObject({ status: 'blocked' });
  });
});

test.each([
  ['read', (api: FleetApi, fail: () => Promise<never>): FleetApi => ({ ...api, txn: fail })],
  ['write', (api: FleetApi, fail: () => Promise<never>): FleetApi => ({ ...api, leaseGrant: fail })],
])('a host that may not %s says which permission it needs', async (_access, deny) => {
  const { clock, start } = await fleet();
  const fail = () => Promise.reject(etcdError('permissionDenied'));
  const a = start('a', 1, { wrap: (api) => deny(api, fail) });
  await a.askOnce();
  await clock.advance(100);
  expect(await a.askOnce()).toMatchObject({
    status: 'pending',
    reason: expect.stringContaining('readwrite /_confetd/ --prefix'),
  });
});

describe('two hosts of the same name', () => {
  async function clones() {
    const all = await fleet();
    const { clock, member, start } = all;
    const [first, second] = [start('a', 1), start('a', 2)];
    // The first one reports to the cluster.
    const alive = first.leases.next();
    await clock.until(member.leases.grant({ ID: alive, TTL: 1_000 }));
    await clock.until(member.put(put(`${ALIVE_PREFIX}a`, '', alive)));
    await first.acquire();
    return { ...all, first, second };
  }

  test("don't share a slot", async () => {
    const { clock, first, second, isPendingAfter } = await clones();
    const next = second.ask();
    expect(await isPendingAfter(30_000, next)).toBe(true);
    await clock.until(first.release(PASSED));
    expect(await clock.until(next)).toEqual(GRANTED);
  });

  test('neither retry a change that failed on the other one, nor end its halt', async () => {
    const { clock, first, second } = await clones();
    await clock.until(first.release(FAILED));
    void second.release(undefined);
    await clock.advance(5_000);
    expect(await second.acquire()).toMatchObject({ status: 'blocked' });
    expect(await first.acquire()).toEqual(GRANTED);
  });

  test("don't release each other's slot", async () => {
    const { clock, second, rollout } = await clones();
    // Its disk was copied while it held a slot.
    const released = second.release(PASSED);
    await clock.advance(LIMIT_MS / 2);
    expect((await rollout())?.changing).toEqual(['a']);
    await clock.until(released);
  });
});
