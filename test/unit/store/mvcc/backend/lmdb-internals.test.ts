import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  closeAfterFailedWrite,
  loadLmdb,
  QueueMemory,
  WriteStart,
} from '../../../../../src/store/mvcc/backend/lmdb-internals.js';
import { CODING, type Table } from '../../../../../src/store/mvcc/backend/lmdb-rows.js';
import { makePlace, removePlace } from '../backends.js';

const VALUE = Buffer.from('value');

async function open() {
  const place = await makePlace();
  onTestFinished(() => removePlace(place));
  const coding = { encoding: 'binary', keyEncoding: 'binary' } as const;
  const path = `${place.directory}/state`;
  const root = (await loadLmdb()).open<Buffer, Buffer>({ path, eventTurnBatching: false, ...coding });
  const table: Table = Object.assign(root.openDB<Buffer, string>({ name: 'table', ...coding }), CODING);
  const lastTransaction = () => {
    root.resetReadTxn();
    return (root.getStats() as { lastTxnId: number }).lastTxnId;
  };
  return { root, table, lastTransaction };
}

test('another version of lmdb is refused', async () => {
  await expect(loadLmdb(async () => '99.0.0')).rejects.toMatchObject({
    code: 'config',
    message: expect.stringContaining('but 99.0.0 is installed'),
  });
});

test('startWriting: writes of several turns wait for the release, and are one transaction', async () => {
  const { root, table, lastTransaction } = await open();
  const { env } = root as typeof root & { env: { startWriting: () => void } };
  const native = vi.fn(env.startWriting.bind(env));
  Object.defineProperty(env, 'startWriting', { value: native, configurable: true });
  const start = new WriteStart(root);
  const before = lastTransaction();
  start.hold();
  const written: Promise<boolean>[] = [];
  for (const key of ['a', 'b', 'c']) {
    written.push(table.put(key, VALUE));
    await setImmediate();
    await setImmediate();
  }
  expect(native).not.toHaveBeenCalled();
  start.release();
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

test('_endWrites: a database is closed although a batch is never flushed', async () => {
  const { root, table } = await open();
  // Like a failed batch, one whose thread doesn't start is never flushed.
  new WriteStart(root).hold();
  void table.put('key', VALUE);
  await setImmediate();
  await closeAfterFailedWrite(root);
  expect(root).toMatchObject({ status: 'closed' });
}, 5_000);
