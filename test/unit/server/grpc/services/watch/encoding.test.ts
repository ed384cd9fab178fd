import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { toBytes } from '../../../../../../src/lib/bytes.ts';
import { type Event, Event_EventType as EventType } from '../../../../../../src/proto/generated/etcd_kv.ts';
import { type ResponseHeader, WatchResponse } from '../../../../../../src/proto/generated/etcd_rpc.ts';
import {
  EventCache,
  encodeWatchId,
  joinResponse,
} from '../../../../../../src/server/grpc/services/watch/encoding.ts';
import { ResponseHeaders } from '../../../../../../src/server/methods/response-headers.ts';
import { clientLease } from '../../../../../../src/store/mvcc/ttl-leases.ts';
import type { KeyValue, StoreEvent } from '../../../../../../src/store/mvcc/types.ts';

const count = fc.oneof(
  fc.nat(300),
  fc.constantFrom(
    0,
    127,
    128,
    16_383,
    16_384,
    2 ** 31 - 1,
    2 ** 31,
    2 ** 32,
    2 ** 35,
    Number.MAX_SAFE_INTEGER,
  ),
  fc.maxSafeNat(),
);
const int64 = fc.oneof(
  fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
  fc.constantFrom(0n, 1n, -1n, 2n ** 32n),
);
const uint64 = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n });
const bytes = fc.uint8Array({ maxLength: 300 }).map((raw) => Buffer.from(raw));
const keyValue: fc.Arbitrary<KeyValue> = fc.record({
  key: bytes.map((raw) => raw.toString('latin1')),
  value: bytes,
  createRevision: count,
  modRevision: count,
  version: count,
  // The leases behind TTLs aren't encoded.
  lease: int64.map(clientLease),
});
const anyEvent: fc.Arbitrary<StoreEvent> = fc
  .record({
    type: fc.constantFrom('put', 'delete'),
    kv: keyValue,
    before: fc.option(keyValue, { nil: undefined }),
  })
  .map(({ type, kv, before }) => ({ type, kv, previous: () => before }) as StoreEvent);

const wireKeyValue = (kv: KeyValue) => ({ ...kv, key: toBytes(kv.key) });
const wire = (event: StoreEvent, withPrevious: boolean): Event => {
  const { type, kv } = event;
  const before = withPrevious ? event.previous() : undefined;
  return {
    type: type === 'put' ? EventType.PUT : EventType.DELETE,
    kv: wireKeyValue(kv),
    prevKv: before === undefined ? undefined : wireKeyValue(before),
  };
};

/** Encodes a header as the server does. */
function encodeHeader({ clusterId, memberId, revision, raftTerm }: ResponseHeader): Buffer {
  const identity = { clusterId, memberId, directoryId: 0n, name: '' };
  return new ResponseHeaders({ identity, revision, term: raftTerm, appliedIndex: 0 }).encoded(revision);
}

describe('watch responses that are assembled from encoded fields', () => {
  test('are byte for byte equal to those of the generated encoder', async () => {
    await fc.assert(
      fc.property(
        fc.record({ clusterId: uint64, memberId: uint64, revision: count, raftTerm: count }),
        int64,
        fc.array(anyEvent, { maxLength: 5 }),
        fc.boolean(),
        fc.boolean(),
        (header, watchId, events, withPrevious, fragment) => {
          const cache = new EventCache();
          const fields = events.map((event) => cache.encode(event, withPrevious));
          const ours = joinResponse(encodeHeader(header), encodeWatchId(watchId), fields, fragment);
          const message = {
            ...WatchResponse.fromPartial({}),
            header,
            watchId,
            fragment,
            events: events.map((event) => wire(event, withPrevious)),
          };
          expect(ours.equals(Buffer.from(WatchResponse.encode(message).finish()))).toBe(true);
        },
      ),
    );
  });

  test('encode each event once, in a bounded cache', () => {
    const cache = new EventCache();
    const kv: KeyValue = {
      key: 'k',
      value: Buffer.alloc(10),
      createRevision: 1,
      modRevision: 1,
      version: 1,
      lease: 0n,
    };
    const event: StoreEvent = { type: 'put', kv, previous: () => undefined };
    const first = cache.encode(event, false);
    expect(cache.encode(event, false)).toBe(first);
    for (let i = 0; i < 300; i++) cache.encode({ ...event }, false);
    expect(cache.encode(event, false)).not.toBe(first);
  });

  test('are shared by all watchers that get the same batch', () => {
    const cache = new EventCache();
    const kv = {
      key: 'k',
      value: Buffer.from('v'),
      createRevision: 1,
      modRevision: 2,
      version: 2,
      lease: 0n,
    };
    const event: StoreEvent = { type: 'put', kv, previous: () => ({ ...kv, version: 1 }) };
    const batch = { revision: 2, events: [event], committedAtMs: 0 };
    const header = encodeHeader({ clusterId: 1n, memberId: 1n, revision: 2, raftTerm: 1 });
    const first = cache.response(batch, header, encodeWatchId(0n), false);
    expect(cache.response(batch, header, encodeWatchId(0n), false)).toBe(first);
    for (const [other, id, withPrevious] of [
      [batch, 0n, true],
      [batch, 7n, false],
      [{ ...batch, events: [event, event] }, 0n, false],
    ] as const) {
      const fields = other.events.map((event) => cache.encode(event, withPrevious));
      const expected = joinResponse(header, encodeWatchId(id), fields, false);
      expect(cache.response(other, header, encodeWatchId(id), withPrevious)).toEqual(expected);
    }
  });
});

test('encodes the ID of a watcher into memory of its own', () => {
  const id = encodeWatchId(7n);
  expect(id.buffer.byteLength).toBe(id.length);
});
