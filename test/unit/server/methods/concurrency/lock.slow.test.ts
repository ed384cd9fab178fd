import { expect, test } from 'vitest';
import { CompactionRequest, LeaseTimeToLiveRequest } from '../../../../../src/proto/generated/etcd_rpc.ts';
import { bytes, client, started, track } from './harness.ts';

const name = bytes('mutex');

test('without a lease, the client is granted one of 60 seconds, whose ID is in its key', async () => {
  const { methods, until } = await started();
  const { key, header } = await until(methods.Lock.lock({ name, lease: 0n }));
  const { leases } = await until(methods.Lease.leaseLeases({}));
  const ID = leases[0]?.ID ?? 0n;
  expect(key.toString()).toBe(`mutex/${ID.toString(16)}`);
  expect(header).toMatchObject({ revision: 2, raftTerm: 2, memberId: 0x8e9e05c52164694dn });
  const request = LeaseTimeToLiveRequest.fromPartial({ ID, keys: true });
  expect(await until(methods.Lease.leaseTimeToLive(request))).toMatchObject({ grantedTTL: 60, keys: [key] });
});

test('two hundred clients hold the lock one after another, in the order of their requests', async () => {
  const { clock, methods, until, waiters } = await started();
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
  expect(await waiters('mutex')).toEqual([]);
});

test('the next client gets the lock when the lease of a killed holder expires', async () => {
  const { clock, methods, grant, until } = await started();
  await grant(1n, 5);
  await grant(2n);
  await until(methods.Lock.lock({ name, lease: 1n }));
  const waiting = track(methods.Lock.lock({ name, lease: 2n }));
  await clock.advance(4_000);
  expect(waiting).toEqual({});
  await clock.advance(3_000);
  expect(waiting.value?.key.toString()).toBe('mutex/2');
});

test('a client that disconnects while it waits is removed from the queue, and keeps its lease', async () => {
  const { clock, methods, grant, until, waiters } = await started();
  for (const id of [1n, 2n, 3n]) await grant(id);
  const { key } = await until(methods.Lock.lock({ name, lease: 1n }));
  const second = client();
  const cancelled = track(methods.Lock.lock({ name, lease: 2n }, second));
  await clock.advance(10);
  const third = track(methods.Lock.lock({ name, lease: 3n }));
  await clock.advance(10);
  expect(await waiters('mutex')).toEqual(['1', '2', '3']);
  second.disconnect();
  await clock.advance(10);
  expect(cancelled.error).toMatchObject({ code: 'cancelled' });
  expect(await waiters('mutex')).toEqual(['1', '3']);
  expect((await until(methods.Lease.leaseLeases({}))).leases).toHaveLength(3);
  expect(third).toEqual({});
  await until(methods.Lock.unlock({ key }));
  await clock.advance(10);
  expect(third.value?.key.toString()).toBe('mutex/3');
});

test("a client that disconnects before it learns that it has the lock doesn't keep it", async () => {
  const { clock, methods, grant, waiters } = await started();
  await grant(1n);
  const caller = client();
  const cancelled = track(methods.Lock.lock({ name, lease: 1n }, caller));
  caller.disconnect();
  await clock.advance(10);
  expect(cancelled.error).toMatchObject({ code: 'cancelled' });
  expect(await waiters('mutex')).toEqual([]);
});

test('a client whose lease was revoked while it waited does not get the lock', async () => {
  const { clock, methods, grant, until } = await started();
  await grant(1n);
  await grant(2n);
  const { key } = await until(methods.Lock.lock({ name, lease: 1n }));
  const waiting = track(methods.Lock.lock({ name, lease: 2n }));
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
  const waiting = track(methods.Lock.lock({ name, lease: 2n }));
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
  const waiting = track(methods.Lock.lock({ name, lease: 2n }));
  await clock.advance(10);
  methods.endStreams();
  await clock.advance(10);
  expect(waiting.error).toMatchObject({ code: 'unavailable', message: 'etcdserver: server stopped' });
});

test("errors have etcd's messages, and the code UNKNOWN as in etcd", async () => {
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
