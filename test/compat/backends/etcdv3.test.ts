import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { WatchPosition } from '../../../src/backends/etcdv3/position.ts';
import { readNewest } from '../../../src/backends/etcdv3/read.ts';
import { EtcdV3Source } from '../../../src/backends/etcdv3/source.ts';
import { Client } from '../../../src/client/client.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../src/lib/node/random.ts';
import { Event } from '../../../src/proto/generated/etcd_kv.ts';
import type { RequestOp } from '../../../src/proto/generated/etcd_rpc.ts';
import { type RealEtcd, startEtcd, startEtcdProgram } from '../../support/etcd.ts';
import { FUTURE_REVISION } from '../../support/messages.ts';
import { etcdWithV2, peer } from '../../support/peers.ts';
import { Recorder } from '../../unit/backends/recorder.ts';
import { etcdV3Source } from './relayed-source.ts';

const ports = { clock: new NodeClock(), random: new NodeRandom() };
const bytes = (text: string) => Buffer.from(text, 'utf8');
const put = (key: string, value: string): RequestOp => ({
  request: {
    $case: 'requestPut',
    value: {
      key: bytes(key),
      value: bytes(value),
      lease: 0n,
      prevKv: false,
      ignoreLease: false,
      ignoreValue: false,
    },
  },
});

/** Puts all pairs, in transactions of 100. */
async function putAll(client: Client, pairs: readonly (readonly [string, string])[]): Promise<void> {
  for (let at = 0; at < pairs.length; at += 100) {
    await client.txn({ success: pairs.slice(at, at + 100).map(([key, value]) => put(key, value)) });
  }
}

describe.skipIf(peer('etcd') === undefined)('etcdv3 source, against a real etcd', () => {
  let etcd: RealEtcd;
  let client: Client;
  let source: EtcdV3Source;

  beforeAll(async () => {
    etcd = await startEtcd();
    client = new Client({ ...ports, endpoints: [etcd.endpoint] });
    source = etcdV3Source({ ...ports, endpoints: [`http://${etcd.endpoint}`], pageSize: 7 });
  });

  afterAll(async () => {
    await source?.close();
    client?.close();
    await etcd?.stop();
  });

  const signal = () => AbortSignal.timeout(20_000);

  test('loads a key and its descendants, but no sibling that shares its prefix', async () => {
    await putAll(
      client,
      ['/s', '/s/a', '/s/b/c', '/s-x', '/s0', '/sz/q', '/other', 'plain'].map(
        (key) => [key, `=${key}`] as const,
      ),
    );
    const { pairs, origin, revision } = await source.load(['/s', '/s/b'], signal());
    expect(pairs.map(({ key }) => key)).toEqual(['/s', '/s/a', '/s/b/c']);
    expect(pairs[0]).toEqual({ key: '/s', value: '=/s', modRevision: revision });
    expect(origin).toMatch(/^[0-9a-f]{8,16}$/);
    const union = await source.load(['/sz', '/s'], signal());
    expect(union.pairs.map(({ key }) => key).sort()).toEqual(['/s', '/s/a', '/s/b/c', '/sz/q']);
    const all = await source.load([''], signal());
    expect(all.pairs.map(({ key }) => key)).toContain('plain');
    expect((await source.load([], signal())).pairs).toEqual([]);
  });

  test('loads many subtrees with few requests, and no key between them', async () => {
    const subtrees = Array.from({ length: 200 }, (_, index) => `/mány/${index}`);
    const keys = subtrees.map((subtree) => `${subtree}/key`);
    await putAll(
      client,
      [...keys, '/mány/50-other'].map((key) => [key, 'value'] as const),
    );
    const rangeCalls = async (): Promise<number> => {
      const metrics = await (await fetch(`http://${etcd.endpoint}/metrics`)).text();
      return Number(/^grpc_server_started_total\{grpc_method="Range".* (\d+)$/m.exec(metrics)?.[1]);
    };
    const unpaged = etcdV3Source({ ...ports, endpoints: [`http://${etcd.endpoint}`] });
    const before = await rangeCalls();
    const { pairs } = await unpaged.load(subtrees, signal());
    await unpaged.close();
    expect(pairs.map(({ key }) => key)).toEqual(keys.sort());
    expect((await rangeCalls()) - before).toBeLessThan(10);
  });

  test('reads every page at the same revision during concurrent writes', async () => {
    await putAll(
      client,
      Array.from({ length: 300 }, (_, n) => [`/page/${String(n).padStart(4, '0')}`, '0'] as const),
    );
    let writing = true;
    let round = 0;
    const writer = (async () => {
      while (writing) {
        round++;
        // The first and the last key are on different pages, and change in one transaction.
        await client.txn({ success: [put('/page/0000', String(round)), put('/page/0299', String(round))] });
      }
    })();
    for (let n = 0; n < 10; n++) {
      const { pairs } = await source.load(['/page'], signal());
      expect(pairs).toHaveLength(300);
      expect(pairs[0]?.value).toBe(pairs[299]?.value);
    }
    writing = false;
    await writer;
  });

  test('preserves UTF-8 keys and values, and empty values', async () => {
    await putAll(client, [
      ['/ü/ключ', 'wert — 値'],
      ['/ü/leer', ''],
    ]);
    const { pairs } = await source.load(['/ü'], signal());
    expect(pairs.map(({ key, value }) => [key, value])).toEqual([
      ['/ü/leer', ''],
      ['/ü/ключ', 'wert — 値'],
    ]);
  });

  test('catches up with a revision outside of the subtrees, without a snapshot', async () => {
    await putAll(client, [['/up/a', '1']]);
    const recorder = new Recorder();
    const subscription = source.subscribe(['/up'], recorder);
    await recorder.until(() => recorder.snapshots.length === 1);
    await client.txn({ success: [put('/up/a', '2'), put('/up/b', '2'), put('/up/c', '2')] });
    await client.deleteRange({ key: bytes('/up/b') });
    await putAll(client, [['/elsewhere', '1']]);
    const newest = await client.newestRevision();
    await subscription.catchUp?.(newest, signal());
    expect([recorder.revision, recorder.snapshots.length]).toEqual([newest, 1]);
    expect(Object.fromEntries(recorder.state)).toEqual({ '/up/a': '2', '/up/c': '2' });
    await subscription.close();
  });

  test.each([
    ['modified', () => client.txn({ success: [put('/behind/a', '2')] })],
    ['deleted', () => client.deleteRange({ key: bytes('/behind/a') })],
  ])('does not skip ahead of a watch that has yet to report a %s key', async (_, change) => {
    await putAll(client, [['/behind/a', '1']]);
    const deps = { ...ports, client, listener: new Recorder(), onError: () => {}, signal: signal() };
    const position = new WatchPosition(['/behind'], await readNewest(deps, ['/behind'], signal()), deps);
    await putAll(client, [['/elsewhere', '1']]);
    const unchangedAt = await client.newestRevision();
    await position.advanceToNewest();
    expect(position.revision).toBe(unchangedAt);
    await change();
    await position.advanceToNewest();
    expect(position.revision).toBe(unchangedAt);
  });

  test('waits for the watcher that has the other half of a transaction, also if that is compacted', async () => {
    const listener = new Recorder();
    const deps = { ...ports, client, listener, onError: () => {}, signal: signal() };
    const position = new WatchPosition(['/half'], await readNewest(deps, ['/half'], signal()), deps);
    const keys = ['/half/a', 'half/b'];
    const { header } = await client.txn({ success: keys.map((key) => put(key, 'v')) });
    const report = async (index: number): Promise<void> => {
      const [kv] = (await client.range({ key: bytes(keys[index] ?? '') })).kvs;
      const watcher = position.watchers[index];
      if (watcher !== undefined) await position.events(watcher, [Event.create({ kv })]);
    };
    await putAll(client, [['/elsewhere', '1']]);
    await client.compact({ revision: (header?.revision ?? 0) + 1 });
    await report(0);
    await position.advanceToNewest();
    expect(listener.batches).toEqual([]);
    await report(1);
    expect([...listener.state.keys()]).toEqual(keys);
  });

  test('a subscription delivers whole revisions in order, filtered to the subtrees', async () => {
    const recorder = new Recorder();
    const subscription = source.subscribe(['/f/a', '/f/c'], recorder);
    await recorder.until(() => recorder.snapshots.length === 1);
    await client.txn({ success: [put('/f/a/1', 'x'), put('/f/b/1', 'hidden'), put('/f/c/1', 'y')] });
    await recorder.until(() => recorder.batches.length > 0);
    expect(recorder.batches[0]?.changes).toMatchObject([
      { pair: { key: '/f/a/1' } },
      { pair: { key: '/f/c/1' } },
    ]);
    await client.put({ key: bytes('/f/b/2'), value: bytes('hidden') });
    const { header } = await client.deleteRange({ key: bytes('/f/a/1') });
    await recorder.until(() => recorder.revision === header?.revision);
    expect(Object.fromEntries(recorder.state)).toEqual({ '/f/c/1': 'y' });
    await subscription.close();
    const batchCount = recorder.batches.length;
    await client.put({ key: bytes('/f/a/9'), value: bytes('late') });
    await source.load(['/f/a'], signal());
    expect(recorder.batches).toHaveLength(batchCount);
  });

  test('a server restart loses no events, and is reported as one disconnection', async () => {
    const recorder = new Recorder();
    const subscription = source.subscribe(['/r'], recorder);
    await recorder.until(() => recorder.snapshots.length === 1);
    await client.put({ key: bytes('/r/1'), value: bytes('before') });
    await recorder.until(() => recorder.state.get('/r/1') === 'before');
    await etcd.kill();
    await recorder.until(() => recorder.disconnections.length > 0);
    await etcd.restart();
    await client.put({ key: bytes('/r/2'), value: bytes('after') });
    await recorder.until(() => recorder.state.get('/r/2') === 'after');
    expect(recorder.snapshots).toHaveLength(1);
    expect(recorder.disconnections).toHaveLength(1);
    await subscription.close();
  });

  test('recovers from a compaction past its revision', async () => {
    const recorder = new Recorder();
    const subscription = source.subscribe(['/k'], recorder);
    await recorder.until(() => recorder.snapshots.length === 1);
    await etcd.kill();
    await recorder.until(() => recorder.disconnections.length === 1);
    // Advance and compact the history before the subscription has reconnected.
    await etcd.restart();
    for (let n = 0; n < 20; n++) await client.put({ key: bytes('/k/n'), value: bytes(String(n)) });
    const last = await client.put({ key: bytes('/k/n'), value: bytes('last') });
    await client.compact({ revision: last.header?.revision ?? 0 });
    await recorder.until(() => recorder.state.get('/k/n') === 'last');
    await subscription.close();
  });

  test('a different cluster at the same address causes a new snapshot with a new origin', async () => {
    const recorder = new Recorder();
    const subscription = source.subscribe(['/w'], recorder);
    await recorder.until(() => recorder.snapshots.length === 1);
    await client.put({ key: bytes('/w/old'), value: bytes('1') });
    await recorder.until(() => recorder.state.has('/w/old'));
    await etcd.restart({ token: 'second' });
    await recorder.until(() => recorder.snapshots.length > 1);
    expect(recorder.snapshots.at(-1)?.origin).not.toBe(recorder.snapshots[0]?.origin);
    await client.put({ key: bytes('/w/new'), value: bytes('2') });
    await recorder.until(() => recorder.state.has('/w/new'));
    expect([...recorder.state.keys()]).toEqual(['/w/new']);
    await subscription.close();
  });

  test('a cluster that is restored to an earlier state causes a new snapshot', async () => {
    const recorder = new Recorder();
    const subscription = source.subscribe(['/b'], recorder);
    await recorder.until(() => recorder.snapshots.length === 1);
    for (let n = 0; n < 5; n++) await client.put({ key: bytes('/b/x'), value: bytes(String(n)) });
    await recorder.until(() => recorder.state.get('/b/x') === '4');
    // The same token and URLs give the same cluster ID, but revisions start again at 1.
    await etcd.restart({ token: 'second' });
    await recorder.until(() => recorder.snapshots.length > 1);
    expect(recorder.snapshots.at(-1)?.revision).toBe(1);
    expect(recorder.state.size).toBe(0);
    await subscription.close();
  });

  test('loads a past revision page by page, and finds the revision of a deletion', async () => {
    await putAll(
      client,
      Array.from({ length: 20 }, (_, n) => [`/past/${String(n).padStart(2, '0')}`, 'old'] as const),
    );
    const { history } = source;
    const { revision: from } = await source.load(['/past'], signal());
    for (let n = 0; n < 5; n++) await client.put({ key: bytes('/past/00'), value: bytes(`new ${n}`) });
    const { header } = await client.deleteRange({ key: bytes('/past/07') });
    for (let n = 0; n < 5; n++) await client.put({ key: bytes('/elsewhere'), value: bytes('x') });
    const { revision: to } = await source.load([], signal());
    const past = await history.loadAt(['/past'], from, signal());
    expect([past.revision, past.pairs.length, past.pairs[0]?.value]).toEqual([from, 20, 'old']);
    const now = await history.loadAt(['/past'], to, signal());
    expect([now.revision, now.pairs.length, now.pairs[0]?.value]).toEqual([to, 19, 'new 4']);
    expect(await history.deletedAt('/past/07', from, to, signal())).toBe(header?.revision);
    expect(await history.deletedAt('/past/none', from, to, signal())).toBeUndefined();
  });

  test('rejects a compacted and a future revision with distinct messages', async () => {
    const { history } = source;
    await client.put({ key: bytes('/c/x'), value: bytes('1') });
    const { revision } = await source.load([], signal());
    await client.compact({ revision });
    await expect(history.loadAt(['/c'], revision - 1, signal())).rejects.toMatchObject({
      code: 'source',
      message: expect.stringContaining(`revision ${revision - 1} has been compacted`),
    });
    await expect(history.loadAt(['/c'], revision + 1, signal())).rejects.toMatchObject({
      code: 'source',
      message: expect.stringContaining(`revision ${revision + 1} ${FUTURE_REVISION} ${revision}`),
    });
    expect((await history.loadAt(['/c'], revision, signal())).pairs).toHaveLength(1);
  });

  test('50,000 keys are loaded', async () => {
    const value = 'v'.repeat(20);
    await putAll(
      client,
      Array.from({ length: 50_000 }, (_, n) => [`/services/up${n % 500}/host-${n}`, value] as const),
    );
    const big = etcdV3Source({ ...ports, endpoints: [etcd.endpoint] });
    // A round trip per key would take longer than any test may.
    const { pairs } = await big.load(['/services'], signal());
    await big.close();
    expect(pairs).toHaveLength(50_000);
  });
});

describe.each([
  ['a current etcd', peer('etcd')],
  ['an older etcd', etcdWithV2()],
])('a subscription of all keys in %s', (_, program) => {
  /** Both sides of the reserved keys have too many keys to read them for each change. */
  async function setup() {
    const etcd = await startEtcdProgram(program ?? '');
    const options = { ...ports, endpoints: [etcd.endpoint] };
    const client = new Client(options);
    onTestFinished(async () => {
      client.close();
      await etcd.stop();
    });
    const keys = Array.from({ length: 400 }, (_, n) => `${n % 2 === 0 ? '/A' : '/a'}/${n}`);
    await putAll(
      client,
      [...keys, '/_confetd/hosts/old'].map((key) => [key, ''] as const),
    );
    const subscribe = async (source: EtcdV3Source): Promise<Recorder> => {
      onTestFinished(() => source.close());
      const recorder = new Recorder();
      source.subscribe([''], recorder);
      await recorder.until(() => recorder.snapshots.length === 1);
      return recorder;
    };
    return { etcd, options, client, subscribe };
  }

  test.skipIf(program === undefined)('gets whole transactions, and no record of a host', async () => {
    const { options, client, subscribe } = await setup();
    const recorder = await subscribe(etcdV3Source(options));
    for (let n = 0; n < 200; n++) {
      const keys = [['/A/x', '/a/x', '/_confetd/hosts/web'], ['/A/y'], ['/a/y']][n % 3] ?? [];
      await client.txn({ success: keys.map((key) => put(key, String(n))) });
    }
    await recorder.until(() => recorder.state.get('/A/y') === '199');
    expect([...recorder.state.keys()].filter((key) => key.startsWith('/_confetd/'))).toEqual([]);
    for (const { changes } of recorder.batches) {
      const revisionsOf = (key: string) =>
        changes.flatMap((change) =>
          change.type === 'put' && change.pair.key === key ? change.pair.modRevision : [],
        );
      expect(revisionsOf('/A/x')).toEqual(revisionsOf('/a/x'));
    }
  });

  test.skipIf(program === undefined)(
    'reads the other keys for each change only before etcd 3.5.13',
    async () => {
      const { etcd, options, client, subscribe } = await setup();
      const own = new Client(options);
      const recorder = await subscribe(new EtcdV3Source({ ...options, client: own }));
      const range = vi.spyOn(own, 'range');
      for (let n = 0; n < 40; n++) {
        const { header } = await client.put({ key: bytes(n % 2 === 0 ? '/A/x' : '/a/x'), value: bytes('') });
        await recorder.until(() => recorder.revision === header?.revision);
      }
      const { version } = await client.status(etcd.endpoint);
      const isOld = version.localeCompare('3.5.13', 'en', { numeric: true }) < 0;
      expect(range.mock.calls.filter(([{ minModRevision }]) => minModRevision).length >= 20).toBe(isOld);
    },
  );
});

describe('etcdv3 source without a server', () => {
  test('load fails with a source error that says what was tried', async () => {
    const source = etcdV3Source({ ...ports, endpoints: ['http://127.0.0.1:1'], dialTimeoutMs: 50 });
    await expect(source.load([''], AbortSignal.timeout(5_000))).rejects.toMatchObject({
      code: 'source',
      message: expect.stringMatching(/127\.0\.0\.1:1.*ECONNREFUSED/),
    });
    await source.close();
  });

  test('a subscription keeps retrying, reports one disconnection, and stops on close', async () => {
    const source = etcdV3Source({ ...ports, endpoints: ['127.0.0.1:1'], dialTimeoutMs: 20 });
    const recorder = new Recorder();
    const subscription = source.subscribe([''], recorder);
    await recorder.until(() => recorder.disconnections.length > 0);
    await new Promise((resolve) => setTimeout(resolve, 300));
    expect(recorder.disconnections).toHaveLength(1);
    await subscription.close();
    await source.close();
  });
});
