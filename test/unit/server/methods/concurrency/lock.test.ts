import { expect, test } from 'vitest';
import { CompactionRequest, LeaseTimeToLiveRequest } from '../../../../../src/proto/generated/etcd_rpc.js';
import { bytes, client, outcomeOf, started } from './harness.js';

const name = bytes('mutex');

test('without a lease, the client gets one of 60 seconds, in whose key it is named', async () => {
  const { methods, until } = await started();
  const { key, header } = await until(methods.Lock.lock({ name, lease: 0n }));
  const { leases } = await until(methods.Lease.leaseLeases({}));
  const ID = leases[0]?.ID ?? 0n;
  expect(key.toString()).toBe(`mutex/${ID.toString(16)}`);
  expect(header).toMatchObject({ revision: 2, raftTerm: 2, memberId: 0x8e9e05c52164694dn });
  const request = LeaseTimeToLiveRequest.fromPartial({ ID, keys: true });
  expect(await until(methods.Lease.leaseTimeToLive(request))).toMatchObject({ grantedTTL: 60, keys: [key] });
});

test('two hundred clients hold the lock one after another, in the order in which they asked', async () => {
  const { clock, methods, until, places } = await started();
  const ids = Array.from({ length: 200 }, (_, index) => BigInt(index + 1));
  const granted = ids.map((ID) => methods.Lease.leaseGrant({ ID, TTL: 10_000 }));
  await until(Promise.all(granted));
  const order: bigint[] = [];
  const all = ids.map(async (lease) => {
    const { key } = await methods.Lock.lock({ name, lease });
    order.push(lease);
    await clock.yield();
    expect(order.at(-1)).toBe(lease);
    await methods.Lock.unlock({ key });
  });
  await until(Promise.all(all));
  expect(order).toEqual(ids);
  expect(await places('mutex')).toEqual([]);
});

test('the next client gets the lock when the lease of a killed holder expires', async () => {
  const { clock, methods, grant, until } = await started();
  await grant(1n, 5);
  await grant(2n);
  await until(methods.Lock.lock({ name, lease: 1n }));
  const waiting = outcomeOf(methods.Lock.lock({ name, lease: 2n }));
  await clock.advance(4_000);
  expect(waiting).toEqual({});
  await clock.advance(3_000);
  expect(waiting.value?.key.toString()).toBe('mutex/2');
});

test('a client that leaves while it waits gives up its place, and its lease stays', async () => {
  const { clock, methods, grant, until, places } = await started();
  for (const id of [1n, 2n, 3n]) await grant(id);
  const { key } = await until(methods.Lock.lock({ name, lease: 1n }));
  const second = client();
  const left = outcomeOf(methods.Lock.lock({ name, lease: 2n }, second));
  await clock.advance(10);
  const third = outcomeOf(methods.Lock.lock({ name, lease: 3n }));
  await clock.advance(10);
  expect(await places('mutex')).toEqual(['1', '2', '3']);
  second.leave();
  await clock.advance(10);
  expect(left.error).toMatchObject({ code: 'cancelled' });
  expect(await places('mutex')).toEqual(['1', '3']);
  expect((await until(methods.Lease.leaseLeases({}))).leases).toHaveLength(3);
  expect(third).toEqual({});
  await until(methods.Lock.unlock({ key }));
  await clock.advance(10);
  expect(third.value?.key.toString()).toBe('mutex/3');
});

test('a client that leaves before it learns that it has the lock doesn’t keep it', async () => {
  const { clock, methods, grant, places } = await started();
  await grant(1n);
  const caller = client();
  const left = outcomeOf(methods.Lock.lock({ name, lease: 1n }, caller));
  caller.leave();
  await clock.advance(10);
  expect(left.error).toMatchObject({ code: 'cancelled' });
  expect(await places('mutex')).toEqual([]);
});

test('a client whose lease ended while it waited has not got the lock', async () => {
  const { clock, methods, grant, until } = await started();
  await grant(1n);
  await grant(2n);
  const { key } = await until(methods.Lock.lock({ name, lease: 1n }));
  const waiting = outcomeOf(methods.Lock.lock({ name, lease: 2n }));
  await clock.advance(10);
  await until(methods.Lease.leaseRevoke({ ID: 2n }));
  await until(methods.Lock.unlock({ key }));
  await clock.advance(10);
  expect(waiting.error).toMatchObject({ code: 'unknown', message: 'mutex: session is expired' });
});

test('a lease that holds the lock gets it again', async () => {
  const { methods, grant, until } = await started();
  await grant(1n);
  const first = await until(methods.Lock.lock({ name, lease: 1n }));
  expect(await until(methods.Lock.lock({ name, lease: 1n }))).toEqual(first);
});

test('waiting continues after a compaction', async () => {
  const { clock, methods, grant, until } = await started();
  await grant(1n);
  await grant(2n);
  const { key } = await until(methods.Lock.lock({ name, lease: 1n }));
  const waiting = outcomeOf(methods.Lock.lock({ name, lease: 2n }));
  await clock.advance(10);
  const { header } = await until(methods.Lock.unlock({ key: bytes('other') }));
  await until(methods.KV.compact(CompactionRequest.fromPartial({ revision: header?.revision ?? 0 })));
  await until(methods.Lock.unlock({ key }));
  await clock.advance(10);
  expect(waiting.value?.key.toString()).toBe('mutex/2');
});

test('when the member stops, the wait ends with an error that lets the client try another member', async () => {
  const { clock, methods, grant, until } = await started();
  await grant(1n);
  await grant(2n);
  await until(methods.Lock.lock({ name, lease: 1n }));
  const waiting = outcomeOf(methods.Lock.lock({ name, lease: 2n }));
  await clock.advance(10);
  methods.endStreams();
  await clock.advance(10);
  expect(waiting.error).toMatchObject({ code: 'unavailable', message: 'etcdserver: server stopped' });
});

test('refusals have etcd’s texts, and the code that etcd gives all of them', async () => {
  const { methods, until } = await started();
  await expect(until(methods.Lock.lock({ name, lease: 7n }))).rejects.toMatchObject({
    code: 'unknown',
    message: 'etcdserver: requested lease not found',
  });
  await expect(until(methods.Lock.unlock({ key: bytes('') }))).rejects.toMatchObject({
    code: 'unknown',
    message: 'etcdserver: key is not provided',
  });
});
