import { beforeEach, describe, expect, test } from 'vitest';
import { silentLog } from '../../../../../../src/lib/io/log.ts';
import { WatchRequest, WatchResponse } from '../../../../../../src/proto/generated/etcd_rpc.ts';
import type { StreamCall, StreamHandler } from '../../../../../../src/server/grpc/call.ts';
import { watchHandler } from '../../../../../../src/server/grpc/services/watch/stream.ts';
import { DEFAULT_API_LIMITS } from '../../../../../../src/server/methods/limits.ts';
import type { StreamMethods } from '../../../../../../src/server/methods/method.ts';
import { ResponseHeaders } from '../../../../../../src/server/methods/response-headers.ts';
import type { StoreEvent, WatchSink, WatchSpec } from '../../../../../../src/store/mvcc/types.ts';
import { ManualClock } from '../../../../../support/clocks.ts';

/** The pause after a response to each of 500 watchers. */
const PAUSE_MS = 5;

describe('the throttling of watch responses', () => {
  let clock: ManualClock;
  let watchers: { key: string; sink: WatchSink }[];
  let open: ReturnType<typeof watchHandler>;
  const identity = { clusterId: 1n, memberId: 1n, directoryId: 0n, name: '' };
  const member = { identity, revision: 1, term: 1, appliedIndex: 0 };

  beforeEach(() => {
    clock = new ManualClock();
    watchers = [];
    member.revision = 1;
    const createWatcher = ({ key }: WatchSpec, sink: WatchSink) => {
      watchers.push({ key, sink });
      return { synced: true, position: 0, resume() {}, cancel() {} };
    };
    const method = () => ({ authorize: () => createWatcher, denial: () => undefined, close() {} });
    const context = {
      headers: new ResponseHeaders(member),
      limits: DEFAULT_API_LIMITS,
      clock,
      log: silentLog,
    };
    open = watchHandler(method as unknown as StreamMethods['watch'], context, {});
  });

  /** Opens a stream with one watcher. `received` has the revisions of the events in each response after `created`. */
  function watch(key: string): { handler: StreamHandler<WatchRequest>; received: unknown[][] } {
    const received: unknown[][] = [];
    const send = (bytes: Buffer): void => {
      const { created, events } = WatchResponse.decode(bytes);
      if (!created) received.push(events.map(({ kv }) => kv?.modRevision));
    };
    const call: Partial<StreamCall<Buffer>> = { unsentBytes: 0, isBackpressured: () => false, send };
    const handler = open(call as StreamCall<Buffer>);
    const value = { key: Buffer.from(key) };
    handler.onMessage(WatchRequest.fromPartial({ requestUnion: { $case: 'createRequest', value } }));
    return { handler, received };
  }

  /** Returns the last of the streams. */
  function watchMany(count: number, key: string): ReturnType<typeof watch> {
    for (let index = 1; index < count; index++) watch(key);
    return watch(key);
  }

  function put(key: string, committedAtMs = clock.monotonicMs()): void {
    const revision = ++member.revision;
    const kv = {
      key,
      value: Buffer.from('v'),
      createRevision: 2,
      modRevision: revision,
      version: 1,
      lease: 0n,
    };
    const events: StoreEvent[] = [{ type: 'put', kv, previous: () => undefined }];
    const batch = { revision, events, committedAtMs };
    for (const watcher of watchers) if (watcher.key === key) watcher.sink.deliver(batch);
  }

  async function advance(ms: number): Promise<void> {
    clock.advance(ms);
    await new Promise(setImmediate);
  }

  test('merges the revisions that soon follow a response to many watchers', async () => {
    const { received } = watchMany(500, 'a');
    for (let count = 0; count < 3; count++) put('a');
    await advance(PAUSE_MS - 1);
    expect(received).toEqual([[2]]);
    await advance(1);
    put('a');
    expect(received).toEqual([[2], [3, 4]]);
    await advance(PAUSE_MS);
    await advance(PAUSE_MS);
    put('a');
    expect(received).toEqual([[2], [3, 4], [5], [6]]);
  });

  test('delays no event by more than 10 ms', async () => {
    const { received } = watchMany(2_000, 'a');
    put('a');
    put('a');
    await advance(10);
    expect(received).toEqual([[2], [3]]);
  });

  test('delays a revision by only one pause if it is delivered long after its commit, as a large one is', async () => {
    const { received } = watchMany(500, 'a');
    put('a');
    put('a');
    const committedAtMs = clock.monotonicMs();
    await advance(1_000);
    put('a', committedAtMs);
    await advance(PAUSE_MS);
    expect(received).toEqual([[2], [3], [4]]);
  });

  test('does not delay the events of a key with few watchers', () => {
    watchMany(500, 'a');
    const { received } = watchMany(49, 'b');
    for (const key of ['a', 'b', 'a', 'b']) put(key);
    expect(received).toEqual([[3], [5]]);
  });

  test.each([
    ['progress', { $case: 'progressRequest', value: {} }],
    ['a cancellation', { $case: 'cancelRequest', value: { watchId: 0n } }],
  ] as const)('sends deferred events before it confirms %s', async (_name, requestUnion) => {
    const { handler, received } = watchMany(500, 'a');
    put('a');
    put('a');
    handler.onMessage({ requestUnion });
    expect(received).toEqual([[2], [3], []]);
    await advance(PAUSE_MS);
    expect(received).toHaveLength(3);
  });
});
