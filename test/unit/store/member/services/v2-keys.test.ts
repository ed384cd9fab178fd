import { expect, test } from 'vitest';
import type { Thenable } from '../../../../../src/lib/thenable.ts';
import {
  AlarmRequest,
  AlarmRequest_AlarmAction,
  AlarmType,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  type RequestOp,
  TxnRequest,
} from '../../../../../src/proto/generated/etcd_rpc.ts';
import { V2Request_Kind } from '../../../../../src/proto/generated/member.ts';
import type { Member } from '../../../../../src/store/member/member.ts';
import { ttlLease } from '../../../../../src/store/mvcc/ttl-leases.ts';
import type { V2Event } from '../../../../../src/store/v2/types.ts';
import { VirtualClock } from '../../../../sim/clock.ts';
import { SimHost } from '../../../../sim/host.ts';
import { type Options, showEvent, toRequest } from '../../v2/harness.ts';

const bytes = (text: string): Buffer => Buffer.from(text);
const set = (path: string, options: Options) => toRequest(V2Request_Kind.SET, path, options);

test('v2 and v3 share their keys, but v3 sees no lease behind a TTL', async () => {
  const clock = new VirtualClock();
  const member = await clock.until(new SimHost(clock, 1).start());
  const created = await clock.until(member.v2.change(set('/a/b', { value: '1', ttl: 100 })));
  expect(showEvent(created)).toBe('set /a/b=1 2/2 +100s @2');
  const { kvs } = await clock.until(member.range(RangeRequest.fromPartial({ key: bytes('/a/b') })));
  expect(kvs).toMatchObject([{ value: bytes('1'), lease: 0n, createRevision: 2 }]);
  expect((await clock.until(member.leases.list())).leases).toEqual([]);

  await clock.until(member.put(PutRequest.fromPartial({ key: bytes('/a/b'), value: bytes('2') })));
  const read = await clock.until(member.v2.get({ path: '/a/b', recursive: false, quorum: true }));
  expect(showEvent(read)).toBe('get /a/b=2 2/3 @3');
});

test("a path that isn't clean is rejected", async () => {
  const clock = new VirtualClock();
  const member = await clock.until(new SimHost(clock, 1).start());
  for (const path of ['a', '/a/', '/a//b', '/a/../b']) {
    await expect(clock.until(member.v2.change(set(path, {})))).rejects.toThrow(
      'must be UTF-8 and a clean path',
    );
  }
});

test('while the state is full, v2 can only delete', async () => {
  const clock = new VirtualClock();
  const member = await clock.until(new SimHost(clock, 1).start());
  await clock.until(member.v2.change(set('/a', { value: '1' })));
  const action = AlarmRequest_AlarmAction.Activate;
  const alarm = AlarmRequest.fromPartial({ action, alarm: AlarmType.Nospace, memberID: 1n });
  await clock.until(member.alarm(alarm));
  await expect(clock.until(member.v2.change(set('/a', { value: '2' })))).rejects.toThrow('space exceeded');
  const deleted = await clock.until(member.v2.change(toRequest(V2Request_Kind.DELETE, '/a', {})));
  expect(deleted.action).toBe('delete');
  await clock.until(member.deleteRange(DeleteRangeRequest.fromPartial({ key: bytes('/a') })));
});

const SECOND_MS = 1_000;

test('a node is deleted when its TTL expires, unless it was changed', async () => {
  const clock = new VirtualClock();
  const host = new SimHost(clock, 1);
  const member = await clock.until(host.start());
  const change = async (path: string, options: Options) => {
    await clock.until(member.v2.change(set(path, options)));
  };
  const seen: string[] = [];
  const deliver = (event: V2Event) => seen.push(showEvent(event)) > 0;
  const sink = { deliver, compacted: () => undefined };
  member.v2.watch({ path: '/', recursive: true, startIndex: 7 }, sink);
  await change('/short', { value: '1', ttl: 1 });
  await change('/refreshed', { value: '1', ttl: 2 });
  await change('/kept', { value: '1', ttl: 2 });
  await change('/dir', { dir: true, ttl: 4 });
  await change('/dir/a', { value: '1', ttl: 100 });
  await change('/refreshed', { refresh: true, prevExist: true, ttl: 100 });
  await clock.until(member.put(PutRequest.fromPartial({ key: bytes('/kept'), value: bytes('2') })));
  await clock.advance(6 * SECOND_MS);
  expect(seen).toEqual([
    'set /kept=2 4/8 was /kept=1 4/4 @8',
    'expire /short 2/9 was /short=1 2/2 +1s @9',
    'expire /dir/ 5/10 was /dir/ 5/5 +4s @10',
  ]);
  const root = await clock.until(member.v2.get({ path: '/', recursive: true, quorum: false }));
  expect(showEvent(root)).toBe('get / [/kept=2 4/8, /refreshed=1 3/7 +100s] @10');
  await clock.advance(100 * SECOND_MS);
  expect(seen.at(-1)).toBe('expire /refreshed 3/11 was /refreshed=1 3/7 +100s @11');
  expect(host.state.range('leases', { start: '', end: undefined, limit: 9 })).toEqual([]);
});

test('a TTL of 0 ends after a second, and TTLs survive a restart', async () => {
  const clock = new VirtualClock();
  const host = new SimHost(clock, 1);
  const first = await clock.until(host.start());
  await clock.until(first.v2.change(set('/now', { ttl: 0 })));
  await clock.until(first.v2.change(set('/later', { ttl: 5 })));
  await clock.advance(2 * SECOND_MS);
  const list = async (member: Member) =>
    showEvent(await clock.until(member.v2.get({ path: '/', recursive: true, quorum: false })));
  expect(await list(first)).toBe('get / [/later= 3/3 +5s] @4');
  await clock.until(first.stop());
  const second = await clock.until(host.start());
  expect(await list(second)).toBe('get / [/later= 3/3 +5s] @4');
  await clock.advance(6 * SECOND_MS);
  expect(await list(second)).toBe('get / [] @5');
});

test('a put through v3 that ignores the lease keeps the TTL', async () => {
  const clock = new VirtualClock();
  const member = await clock.until(new SimHost(clock, 1).start());
  await clock.until(member.v2.change(set('/a', { value: '1', ttl: 3 })));
  const put = PutRequest.fromPartial({ key: bytes('/a'), value: bytes('2'), ignoreLease: true });
  await clock.until(member.put(put));
  const read = () => clock.until(member.v2.get({ path: '/a', recursive: false, quorum: false }));
  expect(showEvent(await read())).toBe('get /a=2 2/3 +3s @3');
  await clock.advance(4 * SECOND_MS);
  await expect(read()).rejects.toThrow('Key not found');
});

test('a TTL ends when v3 overwrites or deletes its key', async () => {
  const clock = new VirtualClock();
  const host = new SimHost(clock, 1);
  const member = await clock.until(host.start());
  const key = bytes('/a');
  const end = bytes('/b');
  const single = DeleteRangeRequest.fromPartial({ key });
  const range = DeleteRangeRequest.fromPartial({ key, rangeEnd: end });
  const inTxn = (request: RequestOp['request']) =>
    member.txn(TxnRequest.fromPartial({ success: [{ request }] }));
  const changes: readonly (() => Thenable<unknown>)[] = [
    () => member.put(PutRequest.fromPartial({ key, value: bytes('2') })),
    () => member.deleteRange(single),
    () => member.deleteRange(range),
    () => inTxn({ $case: 'requestDeleteRange', value: single }),
    () => inTxn({ $case: 'requestDeleteRange', value: range }),
  ];
  for (const change of changes) {
    await clock.until(member.v2.change(set('/a', { value: '1', ttl: 31_536_000 })));
    await clock.until(change());
  }
  await clock.advance(SECOND_MS);
  expect(host.state.range('leases', { start: '', end: undefined, limit: 9 })).toEqual([]);
});

test("clients can't use the lease behind a TTL", async () => {
  const clock = new VirtualClock();
  const member = await clock.until(new SimHost(clock, 1).start());
  await clock.until(member.v2.change(set('/a', { ttl: 100 })));
  const ID = ttlLease(2);
  await expect(clock.until(member.leases.revoke({ ID }))).rejects.toThrow('lease not found');
  await expect(clock.until(member.leases.grant({ ID: ttlLease(99), TTL: 60 }))).rejects.toThrow(
    'already exists',
  );
  const put = PutRequest.fromPartial({ key: bytes('/b'), lease: ID });
  await expect(clock.until(member.put(put))).rejects.toThrow('lease not found');
  expect(await clock.until(member.leases.keepAlive(ID))).toBe(0);
  expect((await clock.until(member.leases.timeToLive({ ID, keys: true }))).TTL).toBe(-1);
});
