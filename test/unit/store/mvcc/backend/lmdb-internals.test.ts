import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  closeAfterFailedWrite,
  copyValue,
  createCursor,
  loadLmdb,
  openTable,
  QueueMemory,
  readStats,
  type Table,
  UNDECLARED_OPTIONS,
  unwrapCommitError,
  ValueSlabs,
  WriterGate,
} from '../../../../../src/store/mvcc/backend/lmdb-internals.js';

import { createTempDir, removeTempDir } from '../backends.js';

const VALUE = Buffer.from('value');

async function open() {
  const tempDir = await createTempDir();
  onTestFinished(() => removeTempDir(tempDir));
  const encodings = { encoding: 'binary', keyEncoding: 'binary' } as const;
  const path = `${tempDir.directory}/state`;
  const root = (await loadLmdb()).open<Buffer, Buffer>({
    path,
    eventTurnBatching: false,
    ...UNDECLARED_OPTIONS,
    ...encodings,
  });
  const table = openTable(root, 'table');
  const lastTransaction = () => {
    root.resetReadTxn();
    return readStats(root).lastTxnId;
  };
  return { root, table, lastTransaction };
}

test('another version of lmdb is rejected', async () => {
  await expect(loadLmdb(async () => '99.0.0')).rejects.toMatchObject({
    code: 'config',
    message: expect.stringContaining('but 99.0.0 is installed'),
  });
});

test('startWriting: writes queued over several event loop iterations wait for the gate, and are one transaction', async () => {
  const { root, table, lastTransaction } = await open();
  const { env } = root as typeof root & { env: { startWriting: () => void } };
  const native = vi.fn(env.startWriting.bind(env));
  Object.defineProperty(env, 'startWriting', { value: native, configurable: true });
  const gate = new WriterGate(root);
  const before = lastTransaction();
  gate.close();
  const written: Promise<boolean>[] = [];
  for (const key of ['a', 'b', 'c']) {
    written.push(table.put(key, VALUE));
    await setImmediate();
    await setImmediate();
  }
  expect(native).not.toHaveBeenCalled();
  gate.open();
  await Promise.all(written);
  expect([lastTransaction() - before, table.getKeysCount({ start: 'a', end: 'z' })]).toEqual([1, 3]);
  await root.close();
});

test('writeKey: lmdb passes the buffers of its queue to the writer', async () => {
  const { root, table } = await open();
  const writer = new QueueMemory().writer(table);
  const seen = vi.fn(writer.writeKey);
  const observed = Object.create(writer, { writeKey: { value: seen } }) as Table;
  await observed.put('key', VALUE);
  expect(seen).toHaveBeenCalledWith('key', expect.any(Buffer), expect.any(Number));
  expect(table.getBinary('key')).toEqual(VALUE);
  await root.close();
});

test('writeKey and readKey: keys are byte strings, in byte order', async () => {
  const { root, table } = await open();
  const keys = ['\x00', '\x00\x00', 'a', 'a\x00', '\x80', '\xff'];
  await Promise.all(keys.toReversed().map((key) => table.put(key, VALUE)));
  expect([...table.getKeys({ start: '\x00' })]).toEqual(keys);
  await root.close();
});

test('decoder: values have their exact length, and later reads do not overwrite their copies', async () => {
  const { root, table } = await open();
  const rows = [5, 0, 300, 100_000, 1, 3_000, 16_000, 5_000].map((bytes, at) => ({
    key: `k${at}`,
    value: Buffer.alloc(bytes, at + 1),
  }));
  await Promise.all(rows.map(({ key, value }) => table.put(key, value)));
  const copy = (shared: Buffer | undefined) => shared && copyValue(shared, shared.length);
  const ranged = Array.from(table.getRange({ start: 'k' }), ({ key, value }) => ({
    key,
    value: copy(value),
  }));
  const values = rows.map(({ key }) => copy(table.getBinaryFast(key)));
  expect(ranged).toEqual(rows);
  expect(values).toEqual(rows.map(({ value }) => value));
  await root.close();
});

test('getRange: each iteration uses the current options and the current rows', async () => {
  const { root, table } = await open();
  const rowsFrom = createCursor(table);
  const keys = (start: string, reverse: boolean) => Array.from(rowsFrom(start, reverse), ({ key }) => key);
  expect(keys('a', false)).toEqual([]);
  await Promise.all(['a', 'b', 'c'].map((key) => table.put(key, VALUE)));
  root.resetReadTxn();
  expect([keys('b', false), keys('b', true)]).toEqual([
    ['b', 'c'],
    ['b', 'a'],
  ]);
  await root.close();
});

test('start and end: only the reserved part of a slab is written', async () => {
  const { root, table } = await open();
  const slabs = new ValueSlabs();
  const values = [5, 100_000, 9, ...Array(10).fill(15_000)].map((bytes, at) => Buffer.alloc(bytes, at));
  const written = values.map((value, at) => {
    const slab = slabs.reserve(value.length);
    slab.set(value, slab.start);
    return table.put(`k${at}`, slab);
  });
  await Promise.all(written);
  expect(values.every((value, at) => table.getBinary(`k${at}`)?.equals(value))).toBe(true);
  await root.close();
});

test('getStats: the counts of pages account for a large value', async () => {
  const { root, table } = await open();
  await table.put('key', Buffer.alloc(1_000_000));
  root.resetReadTxn();
  const { pageSize, overflowPages, treeLeafPageCount, treeBranchPageCount } = readStats(table);
  expect([treeLeafPageCount, treeBranchPageCount]).toEqual([1, 0]);
  expect(overflowPages * pageSize).toBeGreaterThan(1_000_000);
  expect(readStats(root).lastPageNumber).toBeGreaterThan(overflowPages);
  await root.close();
});

test('commitError: the cause of a failed commit is unwrapped, and other errors are not', async () => {
  const cause = new Error('No space left on device');
  const failure = Object.assign(new Error('Commit failed'), { commitError: Promise.reject(cause) });
  expect(await unwrapCommitError(failure)).toBe(cause);
  expect(await unwrapCommitError(cause)).toBe(cause);
});

test('_endWrites: a database is closed although a batch is never flushed', async () => {
  const { root, table } = await open();
  // Like a failed batch, one whose thread doesn't start is never flushed.
  new WriterGate(root).close();
  void table.put('key', VALUE);
  await setImmediate();
  await closeAfterFailedWrite(root);
  expect(root).toMatchObject({ status: 'closed' });
}, 5_000);
