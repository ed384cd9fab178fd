import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startEtcd } from '../../support/etcd.ts';
import { postForChunks } from '../../support/http-chunks.ts';
import { bytes, Rpc } from './rpc.ts';
import { KINDS, startServer } from './servers.ts';
import { compareBytes, putOp } from './txn-ops.ts';

const EMPTY = bytes('');
const FREQUENT_PROGRESS = '--watch-progress-notify-interval=100ms';

/** Watch semantics that clients depend on. Each test also passes against a real etcd. */
describe.each(KINDS)('watches on %s', (kind) => {
  let server: { readonly endpoint: string; stop(): Promise<void> };
  let rpc: Rpc;
  beforeAll(async () => {
    server = await (kind === 'etcd' ? startEtcd(FREQUENT_PROGRESS) : startServer(kind, FREQUENT_PROGRESS));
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
      cancelReason: '',
      header: { revision: 0 },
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

  test('the ID of a compacted watch is taken until the client cancels it', async () => {
    await rpc.put('id', '1');
    await rpc.put('id', '2');
    await rpc.compact(await rpc.revision());
    const watchStream = rpc.watchStream();
    const request = { key: bytes('id'), watchId: 7n };
    await watchStream.created({ ...request, startRevision: 1 });
    await watchStream.waitFor(() => watchStream.responses[1]);
    expect((await watchStream.created(request)).cancelReason).toContain('duplicate watch ID');
    watchStream.stop(7n);
    expect(await watchStream.created(request)).toMatchObject({ watchId: 7n, canceled: false });
    expect(watchStream.responses[3]).toMatchObject({ watchId: 7n, canceled: true, compactRevision: 0 });
  });

  test('a negative start revision is rejected', async () => {
    expect(await rpc.watchStream().created({ key: bytes('n'), startRevision: -1 })).toMatchObject({
      watchId: -1n,
      canceled: true,
      compactRevision: 0,
      cancelReason: 'etcdserver: mvcc: required revision has been compacted',
    });
  });

  test('the created response has the current revision, and a watch from now begins right after it', async () => {
    const revision = (await rpc.put('now', '1')).header?.revision ?? 0;
    const watchStream = rpc.watchStream();
    const future = await watchStream.created({ key: bytes('now'), startRevision: revision + 10 });
    const { header, watchId } = await watchStream.created({ key: bytes('now') });
    expect([future.header?.revision, header?.revision]).toEqual([revision, revision]);
    await rpc.put('now', '2');
    const event = await watchStream.waitFor(() => watchStream.events(watchId)[0]);
    expect(event.kv?.modRevision).toBe(revision + 1);
  });

  test.each([1, 3])('a watcher that starts %i ahead gets no notification before its start', async (ahead) => {
    const startRevision = (await rpc.revision()) + ahead;
    const watchStream = rpc.watchStream();
    const notified = (id: bigint) =>
      watchStream.responses.filter(({ watchId, created }) => watchId === id && !created);
    const future = await watchStream.created({ key: bytes('idle'), startRevision, progressNotify: true });
    const current = await watchStream.created({ key: bytes('idle'), progressNotify: true });
    await watchStream.waitFor(() => notified(current.watchId)[1]);
    for (let count = 0; count < ahead; count++) await rpc.put('other');
    const first = await watchStream.waitFor(() => notified(future.watchId)[0]);
    expect(first.header?.revision).toBe(startRevision);
    watchStream.cancel();
  });

  test('a progress request is ignored without watchers, and while one starts in the future', async () => {
    const startRevision = (await rpc.revision()) + 2;
    const watchStream = rpc.watchStream();
    const answers = () => watchStream.responses.filter(({ watchId }) => watchId === -1n);
    watchStream.progress();
    await watchStream.created({ key: bytes('idle') });
    const { watchId } = await watchStream.created({ key: bytes('ahead'), startRevision });
    watchStream.progress();
    // Requests are handled in order, so this one shows that the progress request has been handled.
    await watchStream.created({ key: bytes('idle') });
    await rpc.put('ahead');
    await rpc.put('ahead');
    await watchStream.waitFor(() => watchStream.events(watchId)[0]);
    expect(answers()).toEqual([]);
    watchStream.progress();
    expect((await watchStream.waitFor(() => answers()[0])).header?.revision).toBe(startRevision);
  });

  test('a watch outlives the half-close of its client', async () => {
    const watchStream = rpc.watchStream();
    const created = watchStream.created({ key: bytes('half') });
    watchStream.halfClose();
    const { watchId } = await created;
    for (const at of [0, 1]) {
      await rpc.put('half');
      await watchStream.waitFor(() => watchStream.events(watchId)[at]);
    }
  });

  test('the JSON gateway sends each message of a stream as one HTTP chunk', async () => {
    const value = 'v'.repeat(500_000);
    const start_revision = (await rpc.put('chunk', value)).header?.revision;
    const { ID } = await rpc.grant(60);
    const messages = async (path: string, request: object, count: number) => {
      const chunks = await postForChunks(`http://${server.endpoint}/v3${path}`, request, count);
      return chunks.map((chunk) => JSON.parse(chunk).result);
    };
    expect(
      await messages('/watch', { create_request: { key: btoa('chunk'), start_revision } }, 2),
    ).toMatchObject([{ created: true }, { events: [{ kv: { value: btoa(value) } }] }]);
    expect(await messages('/lease/keepalive', { ID: String(ID) }, 1)).toMatchObject([{ TTL: '60' }]);
  });
});
