import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { bytes, Rpc } from './rpc.js';
import { KINDS, type Server, startServer } from './servers.js';
import { compareBytes, putOp } from './txn-ops.js';

const EMPTY = bytes('');

/** Watch semantics that clients depend on. Each test also passes against a real etcd. */
describe.each(KINDS)('watches on %s', (kind) => {
  let server: Server & { stop(): Promise<void> };
  let rpc: Rpc;
  beforeAll(async () => {
    server = await startServer(kind);
    rpc = new Rpc(server.endpoint);
  });
  afterAll(async () => {
    rpc?.close();
    await server?.stop();
  });

  test('the created response precedes events, and a delete event has only its key and revision', async () => {
    const watchStream = rpc.watchStream();
    const created = await watchStream.created({ key: bytes('w'), prevKv: true });
    expect(created).toMatchObject({ created: true, canceled: false, events: [] });
    const { header } = await rpc.put('w', 'x');
    await rpc.del('w');
    await watchStream.waitFor(() => (watchStream.events(created.watchId).length === 2 ? true : undefined));
    const [putEvent, deletion] = watchStream.events(created.watchId);
    expect(putEvent).toMatchObject({ type: 0, prevKv: undefined });
    const revision = (header?.revision ?? 0) + 1;
    expect(deletion).toMatchObject({
      type: 1,
      kv: { key: bytes('w'), createRevision: 0, modRevision: revision, version: 0, value: EMPTY, lease: 0n },
      prevKv: { value: bytes('x'), modRevision: revision - 1, version: 1 },
    });
    watchStream.stop(created.watchId);
    const canceled = await watchStream.waitFor(() =>
      watchStream.responses.find((response) => response.canceled),
    );
    expect(canceled).toMatchObject({ watchId: created.watchId, compactRevision: 0 });
  });

  test('a watch from a compacted revision is created, and then cancelled with the compact revision', async () => {
    await rpc.put('wc', '1');
    const { header } = await rpc.put('wc', '2');
    const at = header?.revision ?? 0;
    await rpc.compact(at);
    const watchStream = rpc.watchStream();
    const created = await watchStream.created({ key: bytes('wc'), startRevision: at - 1 });
    expect(created.canceled).toBe(false);
    const cancellation = await watchStream.waitFor(() => watchStream.responses[1]);
    expect(cancellation).toMatchObject({
      watchId: created.watchId,
      canceled: true,
      compactRevision: at,
      created: false,
    });
    // The compacted revision itself is still there.
    const kept = await watchStream.created({ key: bytes('wc'), startRevision: at });
    const [event] = await watchStream.waitFor(() => {
      const events = watchStream.events(kept.watchId);
      return events.length > 0 ? events : undefined;
    });
    expect(event?.kv).toMatchObject({ modRevision: at, value: bytes('2') });
  });

  test('an empty range or a duplicate ID gets one response that is both created and cancelled, with ID -1', async () => {
    const watchStream = rpc.watchStream();
    const empty = await watchStream.created({ key: bytes('b'), rangeEnd: bytes('a') });
    expect(empty).toMatchObject({ created: true, canceled: true, watchId: -1n });
    expect(empty.cancelReason).toBe('mvcc: watcher range is empty');
    await watchStream.created({ key: bytes('b'), watchId: 7n });
    const duplicate = await watchStream.created({ key: bytes('c'), watchId: 7n });
    expect(duplicate).toMatchObject({ created: true, canceled: true, watchId: -1n });
    expect(duplicate.cancelReason).toBe('mvcc: duplicate watch ID provided on the WatchStream');
  });

  test('all events of a revision arrive in one response, in the order of the writes', async () => {
    const watchStream = rpc.watchStream();
    const { watchId } = await watchStream.created({ key: bytes('one/'), rangeEnd: bytes('one0') });
    const many = Array.from({ length: 100 }, (_, at) => putOp(`one/${(97 * at) % 100}`));
    await rpc.txn({ success: many });
    await rpc.del('one/', { rangeEnd: bytes('one0') });
    await watchStream.waitFor(() => (watchStream.events(watchId).length === 200 ? true : undefined));
    const responses = watchStream.responses.filter(({ events }) => events.length > 0);
    for (const { events, header } of responses) expect(header?.revision).toBe(events.at(-1)?.kv?.modRevision);
    expect(responses.map(({ events }) => events.length)).toEqual([100, 100]);
    const order = watchStream.events(watchId).map(({ kv }) => kv?.key.toString());
    expect(order.slice(0, 100)).toEqual(many.map((_, at) => `one/${(97 * at) % 100}`));
    expect(order.slice(100)).toEqual(Array.from({ length: 100 }, (_, at) => `one/${at}`).sort(compareBytes));
  });

  test('a progress response covers the whole stream, and never overtakes an event', async () => {
    const watchStream = rpc.watchStream();
    const { watchId } = await watchStream.created({ key: bytes('prog') });
    const { header } = await rpc.put('prog', 'x');
    await watchStream.waitFor(() => watchStream.events(watchId)[0]);
    watchStream.progress();
    const progress = await watchStream.waitFor(() =>
      watchStream.responses.find((response) => response.watchId === -1n),
    );
    expect(progress).toMatchObject({ created: false, canceled: false, events: [] });
    expect(progress.header?.revision).toBe(header?.revision);
  });

  test('filters, and a start revision in the future', async () => {
    const watchStream = rpc.watchStream();
    const now = await rpc.revision();
    const puts = await watchStream.created({ key: bytes('f'), filters: [1] });
    const deletions = await watchStream.created({ key: bytes('f'), filters: [0] });
    const later = await watchStream.created({ key: bytes('f'), startRevision: now + 3 });
    for (const value of ['1', '2']) await rpc.put('f', value);
    await rpc.del('f');
    await rpc.put('f', '3');
    const seen = async (id: bigint, count: number) => {
      await watchStream.waitFor(() => (watchStream.events(id).length >= count ? true : undefined));
      return watchStream.events(id).map(({ type, kv }) => [Number(type), (kv?.modRevision ?? 0) - now]);
    };
    expect(await seen(puts.watchId, 3)).toEqual([
      [0, 1],
      [0, 2],
      [0, 4],
    ]);
    expect(await seen(deletions.watchId, 1)).toEqual([[1, 3]]);
    expect(await seen(later.watchId, 2)).toEqual([
      [1, 3],
      [0, 4],
    ]);
  });
});
