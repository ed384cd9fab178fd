import type { ServerDuplexStream, sendUnaryData } from '@grpc/grpc-js';
import { describe, expect, test } from 'vitest';
import type { Client } from '../../../src/client/client.ts';
import type { WatchEnd, WatchOptions } from '../../../src/client/watch.ts';
import {
  KVService,
  RangeResponse,
  type WatchCreateRequest,
  type WatchRequest,
  WatchResponse,
  WatchService,
} from '../../../src/proto/generated/etcd_rpc.ts';
import { breakStream, closeLater, createClient, header, KEY, serve } from './servers.ts';

type WatchStream = ServerDuplexStream<WatchRequest, WatchResponse>;

/** A server that hands each created watch, with its start revision, to the test. */
async function watchServer(
  onCreate: (stream: WatchStream, start: number, streamNumber: number, request: WatchCreateRequest) => void,
  revision = () => 10,
  clusterId = () => 7n,
) {
  let streams = 0;
  const server = await serve([
    [
      KVService,
      {
        range: (_call: unknown, callback: sendUnaryData<RangeResponse>) =>
          callback(null, RangeResponse.fromPartial({ header: header(revision(), clusterId()) })),
        put: () => {},
        deleteRange: () => {},
        txn: () => {},
        compact: () => {},
      },
    ],
    [
      WatchService,
      {
        watch: (stream: WatchStream) => {
          stream.on('error', () => {});
          stream.on('data', (request: WatchRequest) => {
            if (request.requestUnion?.$case !== 'createRequest') return;
            const { value } = request.requestUnion;
            onCreate(stream, value.startRevision, ++streams, value);
          });
        },
      },
    ],
  ]);
  closeLater(server);
  return server;
}

const created = (revision: number, clusterId = 7n) =>
  WatchResponse.fromPartial({ header: header(revision, clusterId), created: true });
const event = (revision: number, { raftTerm = 2, size = 0 } = {}) =>
  WatchResponse.fromPartial({
    header: header(revision, 7n, raftTerm),
    events: [{ kv: { key: KEY, value: Buffer.alloc(size), modRevision: revision } }],
  });

/** Starts a watch and records its events. The listener returns the promise of `busy`, to apply backpressure. */
function startWatch(
  client: Client,
  startRevision = 0,
  { busy, ...more }: Partial<WatchOptions> & { readonly busy?: () => Promise<void> } = {},
) {
  const revisions: number[] = [];
  const losses: string[] = [];
  let watchers: { at: number; resolve: () => void }[] = [];
  const ended = new Promise<WatchEnd>((resolve) => {
    const watch = client.watch(
      { key: KEY, rangeEnd: Buffer.alloc(0), startRevision, ...more },
      {
        events: (response) => {
          for (const { kv } of response.events) revisions.push(kv?.modRevision ?? 0);
          for (const watcher of watchers) if (revisions.length >= watcher.at) watcher.resolve();
          watchers = watchers.filter(({ at }) => revisions.length < at);
          return busy?.();
        },
        lost: (reason) => losses.push(reason),
        ended: resolve,
      },
    );
    closeLater(watch);
  });
  const count = (at: number): Promise<void> =>
    revisions.length >= at ? Promise.resolve() : new Promise((resolve) => watchers.push({ at, resolve }));
  return { revisions, losses, ended, count };
}

describe('watch', () => {
  test('asks for previous values in fragments, and delivers a revision only when it has all of them', async () => {
    const allowsFragments: boolean[] = [];
    const server = await watchServer(
      (stream, _start, number, { fragment }) => {
        allowsFragments.push(fragment);
        stream.write(created(10));
        stream.write({ ...event(11), fragment: true }, () => number === 1 && breakStream(stream));
        if (number > 1) for (const revision of [11, 12]) stream.write(event(revision));
      },
      () => 20,
    );
    const watch = startWatch(createClient([server.endpoint]), 0, { prevKv: true });
    await watch.count(3);
    expect(watch.revisions).toEqual([11, 11, 12]);
    expect(allowsFragments).toEqual([true, true]);
  });

  test('a broken stream is resumed at the next revision, without a gap or a repetition', async () => {
    const starts: number[] = [];
    const server = await watchServer(
      (stream, start, number) => {
        starts.push(start);
        stream.write(created(10));
        if (number === 1) stream.write(event(11), () => breakStream(stream));
        else stream.write(event(start));
      },
      () => 20,
    );
    const watch = startWatch(createClient([server.endpoint]));
    await watch.count(2);
    expect(watch.revisions).toEqual([11, 12]);
    expect(starts).toEqual([0, 12]);
    expect(watch.losses).toHaveLength(1);
  });

  test('a watch from the current revision delivers changes that were made while its stream was down', async () => {
    const starts: number[] = [];
    const server = await watchServer((stream, start, number) => {
      starts.push(start);
      stream.write(created(10), () => {
        if (number === 1) breakStream(stream);
      });
      if (number === 2) stream.write(event(11));
    });
    await startWatch(createClient([server.endpoint])).count(1);
    expect(starts).toEqual([0, 11]);
  });

  test('resumes at another endpoint when one goes down', async () => {
    const second = await watchServer(
      (stream, start) => {
        stream.write(created(12));
        stream.write(event(start));
      },
      () => 12,
    );
    const first = await watchServer((stream) => {
      stream.write(created(10));
      stream.write(event(11), () => first.stop());
    });
    const watch = startWatch(createClient([first.endpoint, second.endpoint]));
    await watch.count(2);
    expect(watch.revisions).toEqual([11, 12]);
  });

  test("ends with the server's error if its start revision was compacted", async () => {
    const server = await watchServer((stream) => {
      stream.write(created(10));
      stream.write(WatchResponse.fromPartial({ header: header(0), canceled: true, compactRevision: 5 }));
    });
    expect(await startWatch(createClient([server.endpoint]), 3).ended).toMatchObject({
      kind: 'compacted',
      reason: 'etcdserver: mvcc: required revision has been compacted',
    });
  });

  test('ends if the server rejects it', async () => {
    const server = await watchServer((stream) => {
      stream.write(
        WatchResponse.fromPartial({ header: header(10), created: true, canceled: true, cancelReason: 'no' }),
      );
    });
    expect(await startWatch(createClient([server.endpoint])).ended).toMatchObject({
      kind: 'cancelled',
      reason: 'no',
    });
  });

  test('ends if another cluster responds at the address', async () => {
    let cluster = 7n;
    const server = await watchServer(
      (stream) => {
        stream.write(created(10, cluster));
        stream.write(event(11), () => {
          cluster = 8n;
          breakStream(stream);
        });
      },
      () => 50,
      () => cluster,
    );
    expect(await startWatch(createClient([server.endpoint])).ended).toMatchObject({ kind: 'replaced' });
  });

  test("ends if the cluster's revision is lower than one that was seen", async () => {
    const server = await watchServer((stream) => {
      stream.write(created(10));
      stream.write(event(30), () => breakStream(stream));
    });
    expect(await startWatch(createClient([server.endpoint])).ended).toMatchObject({ kind: 'replaced' });
  });

  test('ignores the terms of events, which a partitioned member keeps raising', async () => {
    const server = await watchServer(
      (stream, start, number) => {
        stream.write(created(10));
        stream.write(event(start, { raftTerm: 90 }), () => {
          if (number === 1) breakStream(stream);
        });
      },
      () => 20,
    );
    const watch = startWatch(createClient([server.endpoint]), 11);
    await watch.count(2);
    expect(watch.revisions).toEqual([11, 12]);
  });

  test('events that the server repeats are delivered once', async () => {
    const server = await watchServer(
      (stream, _start, number) => {
        stream.write(created(10));
        for (const revision of [11, 12, 13]) {
          stream.write(event(revision), () => {
            if (number === 1 && revision === 12) breakStream(stream);
          });
        }
        if (number === 2) stream.write(event(14));
      },
      () => 20,
    );
    const watch = startWatch(createClient([server.endpoint]));
    await watch.count(4);
    expect(watch.revisions).toEqual([11, 12, 13, 14]);
  });

  test('fails over from a server that never creates the watch', async () => {
    const hung = await watchServer(() => {});
    const good = await watchServer((stream, start) => {
      stream.write(created(10));
      stream.write(event(start));
    });
    const client = createClient([hung.endpoint, good.endpoint], { requestTimeoutMs: 500 });
    const watch = startWatch(client, 11);
    await watch.count(1);
    expect(watch.losses).toEqual([expect.stringContaining('did not create the watch within 0.5s')]);
  });

  test('resumes after a progress notification, but not after the response to a progress request', async () => {
    const starts: number[] = [];
    const server = await watchServer(
      (stream, start, number, { progressNotify }) => {
        starts.push(start);
        expect(progressNotify).toBe(true);
        stream.write(created(10));
        const watchId = number === 1 ? 0n : -1n;
        const progress = WatchResponse.fromPartial({ header: header(40 * number), watchId });
        if (number < 3) stream.write(progress, () => breakStream(stream));
        else stream.write(event(start));
      },
      () => 200,
    );
    const watch = startWatch(createClient([server.endpoint]), 11, { progressNotify: true });
    await watch.count(1);
    expect(starts).toEqual([11, 41, 41]);
  });

  test('a busy listener applies backpressure, and misses no event of a stream that breaks meanwhile', async () => {
    const total = 300;
    let sent = 0;
    const server = await watchServer(
      (stream, start, number) => {
        stream.write(created(10));
        const next = (revision: number): void => {
          if (revision > total) return;
          stream.write(event(revision, { size: 100_000 }), () => {
            sent = Math.max(sent, revision);
            if (number === 1 && revision === 30) breakStream(stream);
            else next(revision + 1);
          });
        };
        next(start);
      },
      () => 1_000,
    );
    let release = (): void => {};
    const held = new Promise<void>((resolve) => {
      release = resolve;
    });
    const watch = startWatch(createClient([server.endpoint]), 11, { busy: () => held });
    await watch.count(1);
    // Time enough for 30 MB on loopback.
    await new Promise((wake) => setTimeout(wake, 500));
    expect(watch.revisions).toEqual([11]);
    expect(sent).toBeLessThan(100);
    release();
    await watch.count(total - 10);
    expect(watch.revisions).toEqual(Array.from({ length: total - 10 }, (_, at) => at + 11));
  });
});
