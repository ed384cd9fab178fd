import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { runToCompletion, SliceBudget } from '../../../../src/lib/sliced.ts';
import { KeyValue } from '../../../../src/proto/generated/etcd_kv.ts';
import { Lessor } from '../../../../src/store/lease/lessor.ts';
import type { Backend } from '../../../../src/store/mvcc/backend/backend.ts';
import { readChanges } from '../../../../src/store/mvcc/changes.ts';
import { eventKey } from '../../../../src/store/mvcc/keys.ts';
import { encodeCompacted } from '../../../../src/store/mvcc/meta.ts';
import { Tables } from '../../../../src/store/mvcc/tables.ts';
import { ttlLease } from '../../../../src/store/mvcc/ttl-leases.ts';
import { BoltReader } from '../../../../src/store/snapshot/bbolt/reader.ts';
import { BoltWriter } from '../../../../src/store/snapshot/bbolt/writer.ts';
import { writeRevision } from '../../../../src/store/snapshot/etcd-schema.ts';
import { exportState } from '../../../../src/store/snapshot/export.ts';
import { importState } from '../../../../src/store/snapshot/import.ts';
import { RevisionSort } from '../../../../src/store/snapshot/revision-sort.ts';
import { snapshotStatus } from '../../../../src/store/snapshot/status.ts';
import { expireNode } from '../../../../src/store/v2/delete.ts';
import { MemoryBackend } from '../../../support/memory-backend.ts';
import { entry, openStore, query, Recorder } from '../mvcc/harness.ts';
import { V2Store } from '../v2/harness.ts';
import { MemoryFile } from './bbolt/memory-file.ts';

async function exported(state: Backend): Promise<BoltReader> {
  const file = new MemoryFile();
  const bytes = await exportState({
    state,
    file,
    openScratch: async () => new MemoryFile(),
    clusterVersion: '3.4.0',
    origin: 'c1',
    check: () => {},
  });
  return await BoltReader.open(file, bytes);
}

/** Imports a database into an empty state. */
async function imported(database: BoltReader, dropAuth = false): Promise<Backend> {
  const backend = new MemoryBackend();
  const tables = new Tables({
    backend,
    clock: new NodeClock(),
    onFailure: (error) => {
      throw error;
    },
  });
  const { revision, compacted } = await importState(database, tables, dropAuth);
  tables.beginEntry();
  if (compacted > 0) tables.put('meta', 'compacted', encodeCompacted(compacted));
  tables.endEntry({ index: 1, term: 1, revision });
  await tables.flush();
  await tables.stopWithoutFlush();
  return backend;
}

const key = fc.constantFrom('a', 'a\0', 'a\0\u00ff', 'ab', 'b', '\u00ff\u00ff', 'c');
const change = fc.oneof(
  {
    weight: 3,
    arbitrary: fc.record({ put: key, value: fc.string({ maxLength: 3 }), lease: fc.constantFrom(0n, 5n) }),
  },
  { weight: 1, arbitrary: fc.record({ remove: key }) },
);
const step = fc.oneof(
  { weight: 9, arbitrary: fc.array(change, { minLength: 1, maxLength: 4 }) },
  { weight: 1, arbitrary: fc.record({ compact: fc.double({ min: 0, max: 1, noNaN: true }) }) },
);

test('a round trip preserves every readable revision, the history and the leases', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), async (steps) => {
      const backend = new MemoryBackend();
      const store = openStore(backend);
      const lessor = new Lessor({ clock: new NodeClock(), minTtlSeconds: 1 });
      entry(store, (txn) => lessor.grant(txn, 5n, 60));
      for (const action of steps) {
        entry(store, (txn) => {
          if ('compact' in action) {
            const at = Math.round(action.compact * store.revision);
            if (at > store.compactedRevision) void txn.compact(at);
            return;
          }
          for (const item of action) {
            if ('put' in item) txn.put(item.put, Buffer.from(item.value), item.lease);
            else runToCompletion(txn.deleteRange(item.remove, ''));
          }
        });
      }
      await store.flush();
      const database = await exported(backend);
      const restored = openStore(await imported(database));
      expect(restored.revision).toBe(store.revision);
      expect(restored.compactedRevision).toBe(store.compactedRevision);
      expect(await restored.hash(0)).toEqual(await store.hash(0));
      expect(restored.leaseKeys(5n)).toEqual(store.leaseKeys(5n));
      const again = new Lessor({ clock: new NodeClock(), minTtlSeconds: 1 });
      again.load(restored);
      expect(again.list()).toEqual([5n]);
      expect(await watchHistory(restored)).toEqual(await watchHistory(store));
      const { revision, totalKey } = await snapshotStatus(database);
      expect(totalKey).toBe((await store.range(query('\0', '\0', { countOnly: true }))).count);
      expect(revision).toBeLessThanOrEqual(store.revision);
      await store.close();
      await restored.close();
    }),
    { numRuns: 150 },
  );
});

/** The events of a watch on all keys, from the first revision that isn't compacted. */
async function watchHistory(store: ReturnType<typeof openStore>): Promise<readonly string[]> {
  const recorder = new Recorder();
  const startRevision = Math.max(store.compactedRevision, 1);
  const spec = { key: '\0', end: '\0', startRevision, noPut: false, noDelete: false };
  const watcher = store.watch(spec, recorder);
  while (!watcher.synced) await new NodeClock().yield();
  watcher.cancel();
  return recorder.events;
}

test('a round trip preserves the author and the time of each change, and the reason for a deletion', async () => {
  const origin = { timeMs: 1_700_000_000_000, user: 'alice', certificate: '', member: 7n, isInternal: false };
  const backend = new MemoryBackend();
  const store = openStore(backend);
  const txn = store.begin(origin);
  txn.put('a', Buffer.from('1'), 5n);
  txn.put('b', Buffer.from('1'), 5n);
  txn.end(1, 1);
  const expiry = store.begin({ ...origin, user: '', isInternal: true });
  runToCompletion(expiry.deleteLeaseKeys(5n));
  expiry.end(2, 1);
  await store.flush();
  const restored = openStore(await imported(await exported(backend)));
  const query = { key: '', end: '\0', before: { revision: 9, sub: 0 }, limit: 0 };
  const { changes } = runToCompletion(
    readChanges({ rows: restored.tables, compacted: 0 }, query, new SliceBudget(10)),
  );
  expect(
    changes.map(({ key: of, revision, expired, origin: by }) => [of, revision, expired, by?.user]),
  ).toEqual([
    ['b', 3, true, ''],
    ['a', 3, true, ''],
    ['b', 2, false, 'alice'],
    ['a', 2, false, 'alice'],
  ]);
});

test('a round trip preserves the directories and TTLs of the v2 API', async () => {
  const backend = new MemoryBackend();
  const v2 = new V2Store({ backend });
  await v2.put('/a/b', { value: '1', ttl: 60 });
  await v2.put('/a/b', { value: '2', ttl: 70 });
  await v2.put('/expiring', { dir: true, ttl: 80 });
  await v2.put('/empty', { dir: true });
  await v2.store.flush();
  const database = await exported(backend);
  expect((await snapshotStatus(database)).totalKey).toBe(1);
  const restored = new V2Store({ backend: await imported(database) });
  expect(await restored.get('/', true)).toBe(await v2.get('/', true));
  await restored.apply((context) => expireNode(context, ttlLease(4)));
  expect(await restored.get('/')).toBe('get / [/a/ 2/2, /empty/ 5/5] @6');
});

test("versions from before a compaction are sorted by revision, even if they don't fit into memory", async () => {
  const entries = fc.array(
    fc.record({
      revision: fc.integer({ min: 1, max: 2 ** 40 }),
      key: fc.string({ maxLength: 5, unit: 'binary-ascii' }),
    }),
    { maxLength: 100 },
  );
  await fc.assert(
    fc.property(entries, async (added) => {
      const sort = new RevisionSort(async () => new MemoryFile(), 7);
      for (const item of added) await sort.add(item);
      const sorted = [];
      for await (const part of sort.sorted()) sorted.push(...part);
      const text = ({ revision, key }: { revision: number; key: string }) => eventKey(revision, 0) + key;
      expect(sorted.map(text)).toEqual(added.map(text).sort());
    }),
  );
});

async function createDatabase(rows: readonly (readonly [Buffer, Buffer])[]): Promise<BoltReader> {
  const file = new MemoryFile();
  const writer = new BoltWriter(file);
  await writer.bucket('key');
  for (const [name, value] of rows) await writer.put(name, value);
  return await BoltReader.open(file, await writer.end());
}

const at = (revision: number) => writeRevision({ revision, sub: 0, isDelete: false });

test('a revision that etcdutl has bumped is imported, although it has no key', async () => {
  const pair = {
    key: Buffer.from('a'),
    value: Buffer.from('1'),
    createRevision: 2,
    modRevision: 2,
    version: 1,
    lease: 0n,
  };
  const raised = [at(1_000_002), Buffer.alloc(0)] as const;
  const database = await createDatabase([[at(2), Buffer.from(KeyValue.encode(pair).finish())], raised]);
  const store = openStore(await imported(database));
  expect(store.revision).toBe(1_000_002);
  expect(await store.range(query('\0', '\0'))).toMatchObject({ count: 1 });
  await store.close();
});

test('of a put and a deletion of a key in one revision, which etcd allows, the deletion is imported', async () => {
  const change = (revision: number, sub: number, value?: string) => {
    const fields = { key: Buffer.from('a'), value: Buffer.from(value ?? ''), modRevision: revision };
    const row = KeyValue.encode(
      KeyValue.fromPartial({ ...fields, createRevision: 2, version: revision - 1 }),
    );
    return [
      writeRevision({ revision, sub, isDelete: value === undefined }),
      Buffer.from(row.finish()),
    ] as const;
  };
  const store = openStore(
    await imported(await createDatabase([change(2, 0, '1'), change(3, 0, '2'), change(3, 1)])),
  );
  expect(await watchHistory(store)).toEqual(['put a=1 2/2/1', 'delete a 3']);
  await entry(store, (txn) => txn.compact(3));
  for (const table of ['latest', 'past', 'runs'] as const)
    expect(store.tables.range(table, { start: '', end: undefined, limit: 1 })).toEqual([]);
  await store.close();
});

test('malformed rows and a key that is too long are rejected with a reason', async () => {
  const long = {
    key: Buffer.alloc(2_000, 'k'),
    value: Buffer.alloc(0),
    createRevision: 2,
    modRevision: 2,
    version: 1,
    lease: 0n,
  };
  await expect(
    imported(await createDatabase([[at(2), Buffer.from(KeyValue.encode(long).finish())]])),
  ).rejects.toMatchObject({
    code: 'invalid_argument',
    message: expect.stringContaining('the key "kkk'),
  });
  await expect(imported(await createDatabase([[Buffer.from('x'), Buffer.alloc(1)]]))).rejects.toMatchObject({
    code: 'data_loss',
  });
  await expect(imported(await createDatabase([[at(2), Buffer.from('garbage')]]))).rejects.toMatchObject({
    code: 'data_loss',
  });
});

test('a snapshot in a newer format of etcd or confetd is rejected', async () => {
  const importVersion = async (version: string, row = 'storageVersion') => {
    const file = new MemoryFile();
    const writer = new BoltWriter(file);
    await writer.bucket('key');
    await writer.bucket('meta');
    await writer.put(Buffer.from(row), Buffer.from(version));
    return await imported(await BoltReader.open(file, await writer.end()));
  };
  for (const version of ['3.6.0', '3.7.0']) await importVersion(version);
  for (const version of ['3.8.0', '3.10.0', '4.0.0'])
    await expect(importVersion(version)).rejects.toThrow(`version "${version}" is not supported`);
  await importVersion('1', 'confetdFormat');
  await expect(importVersion('2', 'confetdFormat')).rejects.toThrow('was written by a newer confetd');
});

test('a round trip preserves users and roles, unless they are dropped', async () => {
  const backend = new MemoryBackend();
  const store = openStore(backend);
  const rows = { auth: 'authEnabled', users: 'root', roles: 'web' } as const;
  const tables = Object.keys(rows) as (keyof typeof rows)[];
  entry(store, (txn) => {
    for (const table of tables) txn.table(table).put(rows[table], Buffer.from(`${table}'s row`));
  });
  await store.close();
  const database = await exported(backend);
  const restored = await imported(database);
  const dropped = await imported(database, true);
  for (const table of tables) {
    expect(restored.get(table, rows[table])?.toString()).toBe(`${table}'s row`);
    expect(dropped.get(table, rows[table])).toBeUndefined();
  }
});
