import { expect, onTestFinished, test } from 'vitest';
import { WatchPosition } from '../../../../src/backends/etcdv3/position.ts';
import { findSpans } from '../../../../src/backends/etcdv3/spans.ts';
import { storeOrigin } from '../../../../src/lib/index.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { Event, Event_EventType } from '../../../../src/proto/generated/etcd_kv.ts';
import { type RangeRequest, RangeResponse } from '../../../../src/proto/generated/etcd_rpc.ts';
import { Recorder } from '../recorder.ts';

const HEADER = { clusterId: 7n, raftTerm: 2 };

/** Watches `/a` in both spellings from revision 1. A read finds `count` keys in the directory. */
async function setup(count: number) {
  const abort = new AbortController();
  onTestFinished(() => abort.abort());
  const listener = new Recorder();
  const spans = (await findSpans(['/a'], async () => 0)).map((span) => ({ ...span, count: 0 }));
  const snapshot = { origin: storeOrigin(HEADER.clusterId, HEADER.raftTerm), revision: 1, pairs: [] };
  const client = {
    range: async ({ rangeEnd }: Partial<RangeRequest>) =>
      RangeResponse.create({ header: HEADER, count: rangeEnd?.length ? count : 0 }),
  };
  const deps = { client, clock: new NodeClock(), listener, onError: () => {}, signal: abort.signal };
  const position = new WatchPosition(['/a'], { ...HEADER, snapshot, spans }, deps);
  const report = (key: string, revisions: readonly number[], type: Event_EventType = Event_EventType.PUT) => {
    const watcher = position.watchers[key.startsWith('/') ? 0 : 1];
    const events = revisions.map((modRevision) =>
      Event.create({ type, kv: { key: Buffer.from(key), modRevision, createRevision: revisions[0] ?? 0 } }),
    );
    return watcher && position.events(watcher, events);
  };
  return { listener, position, report };
}

test('a watcher that is far ahead waits until the other one has caught up', async () => {
  const { listener, report } = await setup(1);
  const revisions = Array.from({ length: 10_001 }, (_, index) => index + 3);
  const paused = report('/a/1', revisions);
  expect(paused).toBeInstanceOf(Promise);
  expect(report('a/1', [2])).toBeUndefined();
  await paused;
  expect(listener.revisions).toEqual([2, ...revisions]);
});

test('a key that no read has shown is delivered late, but never without its deletion', async () => {
  const { listener, position, report } = await setup(0);
  const changes: string[][] = [];
  void report('/a/1', [4]);
  await listener.until(() => listener.revision === 4);
  listener.changes = (batch) => void changes.push(batch.changes.map(({ type }) => type));
  void report('a/brief', [2]);
  await new Promise(setImmediate);
  expect(changes).toEqual([]);
  void report('a/brief', [3], Event_EventType.DELETE);
  await expect.poll(() => changes).toEqual([['put', 'delete']]);
  expect(position.revision).toBe(4);
});
