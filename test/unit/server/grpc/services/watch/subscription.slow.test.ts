import { expect, test } from 'vitest';
import { runToCompletion } from '../../../../../../src/lib/sliced.ts';
import { WatchResponse } from '../../../../../../src/proto/generated/etcd_rpc.ts';
import type { StreamCall } from '../../../../../../src/server/grpc/call.ts';
import { EventCache } from '../../../../../../src/server/grpc/services/watch/encoding.ts';
import {
  WatchOutput,
  WatchSubscription,
} from '../../../../../../src/server/grpc/services/watch/subscription.ts';
import { Throttle } from '../../../../../../src/server/grpc/services/watch/throttle.ts';
import type { StoreEvent, WatchBatch } from '../../../../../../src/store/mvcc/types.ts';
import { ManualClock } from '../../../../../support/clocks.ts';

test('replays a revision with more events than a call can have arguments', () => {
  const sent: Buffer[] = [];
  const call: Partial<StreamCall<Buffer>> = {
    unsentBytes: 0,
    isBackpressured: () => false,
    send: (bytes) => void sent.push(bytes),
  };
  const watch = { key: 'a', end: '', startRevision: 2, noPut: false, noDelete: false };
  const subscription = new WatchSubscription(
    { id: 0n, watch, prevKv: false, progressNotify: false, fragmentBytes: 0 },
    {
      output: new WatchOutput(call as StreamCall<Buffer>, 1_000),
      events: new EventCache(),
      throttle: new Throttle(new ManualClock()),
      header: () => Buffer.alloc(0),
      scheduleFlush() {},
      onStalled() {},
      sendInSlices: (_, slices) => runToCompletion(slices),
      onCompacted() {},
    },
  );
  const kv = { key: 'a', value: Buffer.alloc(0), createRevision: 0, modRevision: 2, version: 0, lease: 0n };
  const events: readonly StoreEvent[] = Array(200_000).fill({ type: 'delete', kv });
  subscription.deliver({ revision: 2, events } as WatchBatch);
  expect(sent.map((bytes) => WatchResponse.decode(bytes).events.length)).toEqual([200_000]);
});
