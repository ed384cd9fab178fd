import { type ClientDuplexStream, Metadata, type ServiceError, status as Status } from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import {
  CompactionRequest,
  DeleteRangeRequest,
  WatchCreateRequest_FilterType as Filter,
  WatchCreateRequest,
  type WatchRequest,
  WatchResponse,
  WatchService,
} from '../../../../../../src/proto/generated/etcd_rpc.ts';
import { EventCache } from '../../../../../../src/server/grpc/services/watch/encoding.ts';
import { Harness } from '../../../harness.ts';

/** A watch stream whose responses are read one by one. */
class WatchClient {
  readonly call: ClientDuplexStream<WatchRequest, WatchResponse>;
  readonly ended: Promise<{ code: number; details: string }>;
  readonly #received: WatchResponse[] = [];
  readonly #waiting: ((response: WatchResponse) => void)[] = [];

  constructor(harness: Harness, metadata = new Metadata()) {
    const { path, requestSerialize, responseDeserialize } = WatchService.watch;
    this.call = harness.client.makeBidiStreamRequest(path, requestSerialize, responseDeserialize, metadata);
    this.call.on('data', (response: WatchResponse) => {
      const waiter = this.#waiting.shift();
      if (waiter === undefined) this.#received.push(response);
      else waiter(response);
    });
    this.ended = new Promise((resolve) => {
      this.call.on('error', ({ code, details }: ServiceError) => resolve({ code, details }));
      this.call.on('status', ({ code, details }: { code: number; details: string }) =>
        resolve({ code, details }),
      );
    });
  }

  next(): Promise<WatchResponse> {
    const received = this.#received.shift();
    if (received !== undefined) return Promise.resolve(received);
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  create(fields: Partial<WatchCreateRequest>): void {
    const value = { ...WatchCreateRequest.fromPartial({}), ...fields };
    this.call.write({ requestUnion: { $case: 'createRequest', value } });
  }

  cancel(watchId: bigint): void {
    this.call.write({ requestUnion: { $case: 'cancelRequest', value: { watchId } } });
  }

  progress(): void {
    this.call.write({ requestUnion: { $case: 'progressRequest', value: {} } });
  }
}

const bytes = (text: string) => Buffer.from(text);
const revisions = (response: WatchResponse) => response.events.map((event) => event.kv?.modRevision);
const keys = (response: WatchResponse) => response.events.map((event) => event.kv?.key.toString());

describe('Watch through a real client', () => {
  let harness: Harness;
  let stream: WatchClient;
  const put = (key: string, value = 'v') => harness.member.putAll([[key, bytes(value)]]);
  beforeEach(async () => {
    harness = await Harness.start({ progressIntervalMs: 40, limits: { maxWatchersPerStream: 600 } });
    stream = new WatchClient(harness);
  });
  afterEach(async () => {
    stream.call.cancel();
    await harness.stop();
  });

  test('never calls status(), which takes 50 µs to measure the disk', async () => {
    const status = vi.spyOn(harness.member, 'status');
    stream.create({ key: bytes('a') });
    await stream.next();
    put('a');
    await stream.next();
    expect(status).not.toHaveBeenCalled();
  });

  test('sends created, with a complete header, before historical events', async () => {
    put('a', '1');
    put('a', '2');
    stream.create({ key: bytes('a'), startRevision: 1 });
    expect(await stream.next()).toEqual({
      ...WatchResponse.fromPartial({ created: true }),
      header: { clusterId: 0xcdf818194e3a8c32n, memberId: 0x8e9e05c52164694dn, revision: 3, raftTerm: 2 },
    });
    // Catching up merges whole revisions.
    const replayed = await stream.next();
    expect(revisions(replayed)).toEqual([2, 3]);
    expect(replayed.header?.revision).toBe(3);
    put('a', '3');
    const live = await stream.next();
    expect(live.events).toHaveLength(1);
    expect(live.events[0]?.kv).toEqual({
      key: bytes('a'),
      value: bytes('3'),
      createRevision: 2,
      modRevision: 4,
      version: 3,
      lease: 0n,
    });
    expect(live.header?.revision).toBe(4);
  });

  test('keeps all events of one revision in one response', async () => {
    stream.create({ key: bytes('k'), rangeEnd: bytes('l') });
    await stream.next();
    harness.member.putAll(Array.from({ length: 50 }, (_, i) => [`k${i}`, bytes('v')] as const));
    const response = await stream.next();
    expect(new Set(revisions(response))).toEqual(new Set([2]));
    expect(response.events).toHaveLength(50);
  });

  test('sends a delete with only key and revision, and with prev_kv if requested', async () => {
    stream.create({ key: bytes('k'), prevKv: true });
    stream.create({ key: bytes('k') });
    await stream.next();
    await stream.next();
    put('k', 'one');
    const [first] = (await stream.next()).events;
    expect(first?.prevKv).toBeUndefined();
    await stream.next();
    await harness.member.deleteRange(DeleteRangeRequest.fromPartial({ key: bytes('k') }));
    const withPrevious = await stream.next();
    expect(withPrevious.events[0]).toMatchObject({
      type: 1,
      prevKv: { value: bytes('one'), modRevision: 2 },
    });
    expect(withPrevious.events[0]?.kv).toMatchObject({
      modRevision: 3,
      createRevision: 0,
      version: 0,
      lease: 0n,
    });
    const without = await stream.next();
    expect(without.watchId).toBe(1n);
    expect(without.events[0]?.prevKv).toBeUndefined();
  });

  test('assigns watch IDs, skipping those that the client chose', async () => {
    stream.create({ key: bytes('a') });
    stream.create({ key: bytes('a'), watchId: 1n });
    stream.create({ key: bytes('a') });
    stream.create({ key: bytes('a'), watchId: -9_223_372_036_854_775_808n });
    const ids = [];
    for (let i = 0; i < 4; i++) ids.push((await stream.next()).watchId);
    expect(ids).toEqual([0n, 1n, 2n, -9_223_372_036_854_775_808n]);
    put('a');
    const notified = new Set<bigint>();
    for (let i = 0; i < 4; i++) notified.add((await stream.next()).watchId);
    expect(notified).toEqual(new Set(ids));
  });

  test('rejects empty ranges and duplicate IDs with created and canceled', async () => {
    stream.create({ key: bytes('b'), rangeEnd: bytes('a') });
    expect(await stream.next()).toMatchObject({
      watchId: -1n,
      created: true,
      canceled: true,
      cancelReason: 'mvcc: watcher range is empty',
    });
    stream.create({ key: bytes('b'), watchId: 7n });
    stream.create({ key: bytes('c'), watchId: 7n });
    expect(await stream.next()).toMatchObject({ watchId: 7n, created: true, canceled: false });
    expect(await stream.next()).toMatchObject({
      watchId: -1n,
      created: true,
      canceled: true,
      cancelReason: 'mvcc: duplicate watch ID provided on the WatchStream',
    });
    put('c');
    put('b');
    expect(keys(await stream.next())).toEqual(['b']);
  });

  test('watches every key for an empty key and the end "\\0"', async () => {
    stream.create({ rangeEnd: bytes('\0') });
    await stream.next();
    put('anything');
    expect(keys(await stream.next())).toEqual(['anything']);
  });

  test('responds to a compacted start revision with created, then canceled and the compact revision', async () => {
    for (let i = 0; i < 5; i++) put('a');
    await harness.member.compact(CompactionRequest.fromPartial({ revision: 4 }));
    stream.create({ key: bytes('a'), startRevision: 2, watchId: 3n });
    expect(await stream.next()).toMatchObject({
      watchId: 3n,
      created: true,
      canceled: false,
      compactRevision: 0,
    });
    expect(await stream.next()).toMatchObject({
      watchId: 3n,
      created: false,
      canceled: true,
      compactRevision: 4,
    });
    stream.cancel(3n);
    expect(await stream.next()).toMatchObject({ watchId: 3n, canceled: true, compactRevision: 0 });
    // The ID is free again.
    stream.create({ key: bytes('a'), startRevision: 5, watchId: 3n });
    expect(await stream.next()).toMatchObject({ watchId: 3n, created: true, canceled: false });
    expect(revisions(await stream.next())).toEqual([5, 6]);
  });

  test('cancels a watcher once, and ignores the cancellation of an unknown one', async () => {
    stream.create({ key: bytes('a') });
    await stream.next();
    stream.cancel(99n);
    stream.cancel(0n);
    stream.cancel(0n);
    expect(await stream.next()).toMatchObject({
      watchId: 0n,
      canceled: true,
      created: false,
      cancelReason: '',
    });
    put('a');
    expect(harness.member.watchers.size).toBe(0);
    stream.create({ key: bytes('b') });
    expect(await stream.next()).toMatchObject({ watchId: 1n, created: true });
  });

  test('filters puts and deletes', async () => {
    stream.create({ key: bytes('a'), filters: [Filter.Noput] });
    stream.create({ key: bytes('a'), filters: [Filter.Nodelete] });
    await stream.next();
    await stream.next();
    put('a');
    expect((await stream.next()).watchId).toBe(1n);
    await harness.member.deleteRange(DeleteRangeRequest.fromPartial({ key: bytes('a') }));
    expect(await stream.next()).toMatchObject({ watchId: 0n, events: [{ type: 1 }] });
  });

  test('responds to a progress request only when every watcher has caught up', async () => {
    stream.create({ key: bytes('a') });
    await stream.next();
    const [watcher] = harness.member.watchers;
    if (watcher === undefined) throw new Error('no watcher');
    watcher.stopped = true;
    put('a');
    stream.progress();
    // Longer than the retry interval of a progress request.
    await new Promise((resolve) => setTimeout(resolve, 120));
    watcher.resume();
    expect(revisions(await stream.next())).toEqual([2]);
    const progress = await stream.next();
    expect(progress).toMatchObject({ watchId: -1n, events: [], header: { revision: 2 } });
  });

  test('sends progress notifications to idle watchers that requested them', async () => {
    stream.create({ key: bytes('a'), watchId: 1n });
    stream.create({ key: bytes('b'), watchId: 2n, progressNotify: true });
    await stream.next();
    await stream.next();
    put('zzz');
    expect(await stream.next()).toMatchObject({
      watchId: 2n,
      events: [],
      canceled: false,
      header: { revision: 2 },
    });
    expect(await stream.next()).toMatchObject({ watchId: 2n, events: [] });
  });

  test('fragments a large revision only for watchers that allow it', async () => {
    const value = Buffer.alloc(900_000, 120);
    stream.create({ key: bytes('k'), rangeEnd: bytes('l'), fragment: true, watchId: 1n });
    stream.create({ key: bytes('k'), rangeEnd: bytes('l'), watchId: 2n });
    await stream.next();
    await stream.next();
    harness.member.putAll([0, 1, 2, 3, 4].map((i) => [`k${i}`, value] as const));
    const parts: WatchResponse[] = [];
    let whole: WatchResponse | undefined;
    while (whole === undefined || parts.at(-1)?.fragment !== false) {
      const response = await stream.next();
      if (response.watchId === 2n) whole = response;
      else parts.push(response);
    }
    expect(parts.map((part) => part.fragment)).toEqual([true, true, false]);
    expect(parts.flatMap(keys)).toEqual(['k0', 'k1', 'k2', 'k3', 'k4']);
    expect(keys(whole)).toEqual(['k0', 'k1', 'k2', 'k3', 'k4']);
  });

  describe('a revision with large previous values', () => {
    const range = { key: bytes('k'), rangeEnd: bytes('l') };
    const names = Array.from({ length: 30 }, (_, at) => `k${at + 10}`);
    const fill = (size: number) =>
      harness.member.putAll(names.map((name) => [name, Buffer.alloc(size)] as const));

    test('is sent as the client reads, with no other response between its fragments, even after a cancellation', async () => {
      fill(900_000);
      stream.create({ key: bytes('other'), watchId: 2n });
      await stream.next();
      const encode = vi.spyOn(EventCache.prototype, 'encode');
      onTestFinished(() => encode.mockRestore());
      stream.create({ ...range, prevKv: true, fragment: true, watchId: 3n });
      await stream.next();
      fill(1);
      expect(encode.mock.calls.length).toBeLessThan(names.length);
      const responses = [await stream.next()];
      put('other');
      stream.cancel(3n);
      while (!responses.some(({ canceled }) => canceled) || !responses.some(({ watchId }) => watchId === 2n))
        responses.push(await stream.next());
      const fragments = responses.slice(0, -2);
      expect(fragments.flatMap(keys)).toEqual(names);
      expect(fragments.map(({ fragment }) => fragment).indexOf(false)).toBe(fragments.length - 1);
      expect(fragments.flatMap(({ events }) => events.map(({ prevKv }) => prevKv?.value.length))).toEqual(
        names.map(() => 900_000),
      );
    });

    test('is one response for a watcher without fragments, and comes before later revisions and progress', async () => {
      fill(100_000);
      stream.create({ ...range, prevKv: true, watchId: 2n });
      await stream.next();
      fill(1);
      put('k10');
      stream.progress();
      expect(keys(await stream.next())).toEqual(names);
      expect(keys(await stream.next())).toEqual(['k10']);
      expect(await stream.next()).toMatchObject({ watchId: -1n, events: [] });
    });
  });

  test('buffers a bounded amount for a client that stops reading, and loses nothing', async () => {
    await harness.stop();
    harness = await Harness.start({ limits: { watchBufferBytes: 256 * 1024 } });
    stream = new WatchClient(harness);
    stream.create({ key: bytes('k'), rangeEnd: bytes('l') });
    await stream.next();
    stream.call.pause();
    const [watcher] = harness.member.watchers;
    if (watcher === undefined) throw new Error('no watcher');
    const value = Buffer.alloc(16 * 1024);
    const total = 400;
    for (let i = 0; i < total; i++) {
      harness.member.putAll([[`k${i}`, value]]);
      await new Promise((resolve) => setImmediate(resolve));
    }
    // The windows and socket buffers absorbed some events; then backpressure paused the watcher.
    expect(watcher.stopped).toBe(true);
    expect(watcher.position).toBeLessThan(total);
    stream.call.resume();
    const seen: (number | undefined)[] = [];
    while (seen.length < total) seen.push(...revisions(await stream.next()));
    expect(seen).toEqual(Array.from({ length: total }, (_, i) => i + 2));
    expect(watcher.resumed).toBeGreaterThan(0);
  });

  test('resumes after events that filled the buffer but were sent without queuing', async () => {
    await harness.stop();
    harness = await Harness.start({ limits: { watchBufferBytes: 3_000 } });
    stream = new WatchClient(harness);
    for (const value of ['1', '2', '3', '4', '5']) put('a', value.repeat(1_000));
    stream.create({ key: bytes('a'), startRevision: 1 });
    const seen: (number | undefined)[] = [];
    while (seen.length < 5) seen.push(...revisions(await stream.next()));
    expect(seen).toEqual([2, 3, 4, 5, 6]);
  });

  test('serves 500 watchers on one stream from one put', async () => {
    for (let i = 0; i < 500; i++) stream.create({ key: bytes('a') });
    for (let i = 0; i < 500; i++) await stream.next();
    put('a', 'news');
    const notified = new Set<bigint>();
    for (let i = 0; i < 500; i++) {
      const response = await stream.next();
      expect(response.events[0]?.kv?.value.toString()).toBe('news');
      notified.add(response.watchId);
    }
    expect(notified.size).toBe(500);
  });

  test('bounds the watchers of a stream', async () => {
    for (let i = 0; i <= 600; i++) stream.create({ key: bytes('a') });
    for (let i = 0; i < 600; i++) expect((await stream.next()).canceled).toBe(false);
    expect(await stream.next()).toMatchObject({ canceled: true, watchId: -1n });
  });

  test('counts compacted watchers toward that bound until the client cancels them', async () => {
    for (let i = 0; i < 3; i++) put('a');
    await harness.member.compact(CompactionRequest.fromPartial({ revision: 4 }));
    for (let i = 0; i < 600; i++) stream.create({ key: bytes('a'), startRevision: 2 });
    for (let i = 0; i < 2 * 600; i++) await stream.next();
    stream.create({ key: bytes('a') });
    expect((await stream.next()).cancelReason).toContain('too many watchers');
  });

  test('keeps its watchers when the client half-closes, and cancels them when it cancels', async () => {
    stream.create({ key: bytes('a'), progressNotify: true });
    stream.call.end();
    await stream.next();
    expect(await stream.next()).toMatchObject({ watchId: 0n, created: false, canceled: false });
    expect(harness.member.watchers.size).toBe(1);
    stream.call.cancel();
    await expect.poll(() => harness.member.watchers.size).toBe(0);
  });

  test('ends a stream that requires a leader after three leaderless election timeouts, and no other', async () => {
    const metadata = new Metadata();
    metadata.set('hasleader', 'true');
    const strict = new WatchClient(harness, metadata);
    strict.create({ key: bytes('a') });
    stream.create({ key: bytes('a') });
    await strict.next();
    await stream.next();
    harness.member.leader = 0n;
    expect(await strict.ended).toEqual({ code: Status.UNAVAILABLE, details: 'etcdserver: no leader' });
    // A new stream fails immediately.
    expect(await new WatchClient(harness, metadata).ended).toMatchObject({ code: Status.UNAVAILABLE });
    put('a');
    expect(keys(await stream.next())).toEqual(['a']);
  });

  test('ends streams at shutdown without waiting for the grace time', async () => {
    const server = await Harness.start({ listener: { graceMs: 600_000 } });
    const watching = new WatchClient(server);
    watching.create({ key: bytes('a') });
    await watching.next();
    await Promise.all([server.stop(), watching.ended]);
    expect(await watching.ended).toEqual({ code: Status.UNAVAILABLE, details: 'etcdserver: server stopped' });
  });
});
