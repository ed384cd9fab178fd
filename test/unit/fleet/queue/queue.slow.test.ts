import { expect, test } from 'vitest';
import { withPrefix } from '../../../../src/fleet/api.ts';
import { waitingKey } from '../../../../src/fleet/queue/keys.ts';
import { acquireSlot, type QueueRequest } from '../../../../src/fleet/queue/queue.ts';
import { SESSION_TTL_SECONDS } from '../../../../src/fleet/queue/session.ts';
import { sleep } from '../../../../src/lib/io/index.ts';
import { CompactionRequest, RangeRequest } from '../../../../src/proto/generated/etcd_rpc.ts';
import { Prng } from '../../../../src/store/raft/prng.ts';
import { put } from '../../store/member/single-member.ts';
import { fleetStore } from '../support.ts';
import { readQueue } from './read-queue.ts';
import { queueDeps } from './support.ts';

const prefix = '/q/';
const NEVER = new AbortController().signal;

async function setUp() {
  const store = await fleetStore();
  const { clock, api } = store;
  const admitted: string[] = [];
  const holders = { now: 0, most: 0 };
  let hosts = 0;
  const host = (name: string) => {
    const connection = store.connect();
    const deps = queueDeps(connection.api, clock, hosts++);
    const turn = async (holdMs: number, options: Partial<QueueRequest> = {}, signal = NEVER) => {
      const request = { prefix, order: name, value: name, parallel: 1, slotTtlSeconds: 60, ...options };
      const slot = await acquireSlot(request, deps, signal);
      if (slot === undefined) return;
      admitted.push(name);
      holders.most = Math.max(holders.most, ++holders.now);
      await sleep(clock, holdMs);
      holders.now--;
      await slot.release();
    };
    return { connection, deps, turn };
  };
  const keys = async () => (await clock.until(api.range(RangeRequest.fromPartial(withPrefix(prefix))))).kvs;
  return { ...store, admitted, holders, host, keys };
}

test('admits in order, also those that come later, but displaces nobody', async () => {
  const { clock, api, host, admitted, holders, keys } = await setUp();
  const turns = [];
  for (const name of ['m', 'web2', 'é', 'web10', 'web1', 'a', 'a']) {
    turns.push(host(name).turn(5_000));
    await clock.advance(200);
  }
  expect(await clock.until(readQueue(api, prefix))).toMatchObject({ slots: [{ value: 'm' }], waiting: 6 });
  await clock.until(Promise.all(turns));
  expect(admitted).toEqual(['m', 'a', 'a', 'web1', 'web10', 'web2', 'é']);
  expect(holders.most).toBe(1);
  expect(await keys()).toEqual([]);
});

test('with a delay, the first in order goes first even if it comes last', async () => {
  const { clock, host, admitted } = await setUp();
  const first = host('b').turn(0, { delayMs: 1_000 });
  await clock.advance(500);
  await clock.until(Promise.all([first, host('a').turn(0, { delayMs: 1_000 })]));
  expect(admitted).toEqual(['a', 'b']);
});

test('uses every slot while one holder is slow', async () => {
  const { clock, host, admitted, holders } = await setUp();
  for (const name of 'abcdef')
    void host(name).turn(name === 'a' ? 50_000 : 1_000, { parallel: 2, delayMs: 500 });
  await clock.advance(10_000);
  expect(admitted.join('')).toBe('abcdef');
  expect(holders.most).toBe(2);
});

test('goes on without entries that leave, shut down or die, and a host that was cut off keeps its place', async () => {
  const { clock, host, admitted } = await setUp();
  const [leave, b, c, d, e] = [new AbortController(), host('b'), host('c'), host('d'), host('e')];
  void host('a').turn(5_000);
  await clock.advance(500);
  void b.turn(0, {}, leave.signal);
  for (const other of [c, d, e, host('f')]) void other.turn(0);
  await clock.advance(500);
  leave.abort();
  await clock.until(c.deps.session.close());
  d.connection.cut();
  e.connection.cut();
  await clock.advance(1_000);
  e.connection.restore();
  await clock.advance(SESSION_TTL_SECONDS * 1_000 + 2_000);
  expect(admitted).toEqual(['a', 'e', 'f']);
});

test('deletes and reports keys without a lease', async () => {
  const { clock, member, host, keys } = await setUp();
  const copied = Array.from({ length: 150 }, (_, index) => waitingKey(prefix, 'a', BigInt(index)).toString());
  copied.push(`${prefix}slots/0`);
  await clock.until(Promise.all(copied.map((key) => member.put(put(key, 'a')))));
  const ignored: string[] = [];
  await clock.until(host('b').turn(0, { onIgnored: ({ key }) => ignored.push(key) }));
  expect(ignored.sort()).toEqual(copied.sort());
  expect(await keys()).toEqual([]);
});

test('an entry that a restore brings back expires, although its process is running', async () => {
  const { clock, member, host, admitted } = await setUp();
  const a = host('a');
  await clock.until(a.turn(0));
  const { id } = await clock.until(a.deps.session.lease());
  a.connection.cut();
  await clock.until(member.put(put(waitingKey(prefix, 'a', 1n).toString(), 'a', id)));
  a.connection.restore();
  void host('b').turn(0);
  await clock.advance(SESSION_TTL_SECONDS * 1_000 + 2_000);
  expect(admitted).toEqual(['a', 'b']);
});

test('reports errors, and their end', async () => {
  const { clock, host } = await setUp();
  const a = host('a');
  const errors: unknown[] = [];
  a.connection.cut();
  const turn = a.turn(0, { onError: (error) => errors.push(error) });
  await clock.advance(1_000);
  a.connection.restore();
  await clock.until(turn);
  expect([errors[0], errors.at(-1)]).toEqual([expect.objectContaining({ code: 'unavailable' }), undefined]);
});

test.each([1, 2, 3, 4, 5, 6])('keeps the limit and admits everyone amid faults, seed %i', async (seed) => {
  const { clock, api, member, host, admitted, holders, keys } = await setUp();
  const random = new Prng(seed);
  const upTo = (limit: number): number => Math.floor(random.float() * limit);
  const parallel = 1 + (seed % 3);
  const hosts = Array.from({ length: 8 }, (_, index) => host(`h${index}`));
  const done = Promise.all(
    hosts.map(async ({ turn, connection }) => {
      // Some transactions are applied, but their answers are lost.
      const txn = connection.api.txn.bind(connection.api);
      connection.api.txn = async (request) => {
        const response = await txn(request);
        if (random.float() < 0.1) throw new Error('timed out');
        return response;
      };
      for (let round = 0; round < 3; round++) {
        const leave = new AbortController();
        clock.schedule(upTo(300), () => leave.abort());
        await turn(0, { parallel, value: 'impatient' }, leave.signal);
        await turn(upTo(2_000), { parallel });
      }
    }),
  );
  for (let fault = 0; fault < 20; fault++) {
    const connection = hosts[upTo(hosts.length)]?.connection;
    connection?.cut();
    clock.schedule(upTo(20_000), () => connection?.restore());
    const revision = (await clock.until(api.range(RangeRequest.fromPartial(withPrefix('/x'))))).header
      ?.revision;
    await clock.until(
      member.compact(CompactionRequest.fromPartial({ revision: revision ?? 0 })).catch(() => 0),
    );
    await clock.advance(upTo(2_000));
  }
  await clock.until(done);
  await clock.advance(SESSION_TTL_SECONDS * 1_000 + 2_000);
  expect(admitted.length).toBeGreaterThanOrEqual(24);
  expect(holders.most).toBe(parallel);
  expect(await keys()).toEqual([]);
});

test('traffic is linear in the number of hosts', async () => {
  const traffic = async (count: number): Promise<number> => {
    const { clock, host } = await setUp();
    const hosts = Array.from({ length: count }, (_, index) => host(`h${(index * 37) % count}`));
    await clock.until(Promise.all(hosts.map(({ turn }) => turn(0, { delayMs: 100 }))));
    return hosts.reduce((sum, { connection }) => sum + connection.requests + connection.events, 0);
  };
  expect(await traffic(200)).toBeLessThan(12 * (await traffic(20)));
});
