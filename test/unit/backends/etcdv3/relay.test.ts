import { setImmediate as nextIteration } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import type { ClusterClient } from '../../../../src/backends/etcdv3/client.ts';
import { RelayedClient, RelayServer } from '../../../../src/backends/etcdv3/relay.ts';
import type { WatchListener } from '../../../../src/client/watch.ts';
import { ConfetdError } from '../../../../src/lib/errors.ts';
import { WatchResponse } from '../../../../src/proto/generated/etcd_rpc.ts';

const RANGE = { key: Buffer.from('/'), rangeEnd: Buffer.from('0'), startRevision: 1 };

function put(modRevision: number, valueBytes = 1): WatchResponse {
  return WatchResponse.fromPartial({ events: [{ kv: { modRevision, value: Buffer.alloc(valueBytes) } }] });
}

/** A relay with one watch, whose listener records revisions and is busy with the first one until `release`. */
async function relay() {
  const upstream: WatchListener[] = [];
  const closeWatch = vi.fn<() => void>();
  const neverResponds = (_request: unknown, { signal }: { signal: AbortSignal }) =>
    new Promise<never>((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
  const client: ClusterClient = {
    range: neverResponds,
    encodedRange: neverResponds,
    watch: (_options, listener) => {
      upstream.push(listener);
      return { close: closeWatch, requestProgress: () => {} };
    },
    status: () => new Promise(() => {}),
    close: () => {},
  };
  let messages = 0;
  const server = new RelayServer({
    client: async () => client,
    deliver: (id, notices) => {
      messages++;
      return relayed.receive(id, notices);
    },
  });
  const relayed = new RelayedClient(server.methods);
  await server.methods.openCluster();
  const seen: (number | string | undefined)[] = [];
  let release = (): void => {};
  const busy = new Promise<void>((resolve) => {
    release = resolve;
  });
  const handle = relayed.watch(RANGE, {
    events: ({ events }) => (seen.push(events[0]?.kv?.modRevision) === 1 ? busy : undefined),
    lost: (reason) => void seen.push(reason),
    ended: () => {},
  });
  const listener = upstream[0] as WatchListener;
  return { server, relayed, handle, listener, seen, release, closeWatch, messages: () => messages };
}

test('a busy listener gets everything later, in order, and in a bounded number of messages', async () => {
  const { listener, seen, release, messages } = await relay();
  const revisions = Array.from({ length: 1_000 }, (_, index) => index + 1);
  for (const revision of revisions) expect(listener.events(put(revision))).toBeUndefined();
  listener.lost?.('lost');
  await nextIteration();
  expect(seen).toEqual([1]);
  release();
  await nextIteration();
  expect(seen).toEqual([...revisions, 'lost']);
  expect(messages()).toBe(65);
});

test('the watch is paused while too many bytes are unacknowledged', async () => {
  const { listener, release } = await relay();
  expect(listener.events(put(1, 5_000_000))).toBeUndefined();
  const resumed = vi.fn<() => void>();
  void listener.events(put(2, 5_000_000))?.then(resumed);
  await nextIteration();
  expect(resumed).not.toHaveBeenCalled();
  release();
  await nextIteration();
  expect(resumed).toHaveBeenCalled();
});

test('a closed watch drops the events that are in flight', async () => {
  const { listener, handle, seen, release, closeWatch } = await relay();
  void listener.events(put(1));
  void listener.events(put(2));
  await nextIteration();
  handle.close();
  release();
  await nextIteration();
  expect(seen).toEqual([1]);
  expect(closeWatch).toHaveBeenCalledOnce();
});

test('an aborted read rejects with the reason of its signal', async () => {
  const { relayed } = await relay();
  const abort = new AbortController();
  const read = relayed.range({}, abort);
  abort.abort(new ConfetdError('deadline_exceeded', 'no response in 1 s'));
  await expect(read).rejects.toThrow('no response in 1 s');
});

test("when the renderer's thread has exited, its reads and watches end", async () => {
  const { server, relayed, closeWatch } = await relay();
  const read = relayed.encodedRange({}, new AbortController());
  server.close();
  await expect(read).rejects.toThrow('cancelled');
  expect(closeWatch).toHaveBeenCalledOnce();
});
