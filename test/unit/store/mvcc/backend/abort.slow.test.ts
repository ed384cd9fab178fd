import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Write } from '../../../../../src/store/mvcc/backend/backend.ts';
import { SqliteBackend } from '../../../../../src/store/mvcc/backend/sqlite/sqlite-backend.ts';
import { TableReader } from '../../../../../src/store/mvcc/backend/sqlite/table-reader.ts';
import { openFiles } from '../../../../support/open-files.ts';
import { sqliteOptions } from '../backends.ts';
import { createDatabase, inChunks, inThisThread, keyOf, rowsOf } from './databases.ts';

const UNAVAILABLE = { code: 'unavailable' };
/** A step of a verification or a copy reads about a megabyte, so this database takes 20 steps. */
const ROWS = 200;

/** A large database. `begun` resolves during a verification or a copy, and `steps` counts how far that has got. */
async function createLarge() {
  const database = await createDatabase(rowsOf(ROWS, 100_000));
  const reads = vi.spyOn(TableReader.prototype, 'range');
  onTestFinished(() => reads.mockRestore());
  const steps = () => reads.mock.calls.length;
  const begun = async () => {
    while (steps() < 2) await setImmediate();
  };
  const controller = new AbortController();
  const options = { startThread: inThisThread, signal: controller.signal };
  return { ...database, options, steps, begun, abort: () => controller.abort() };
}

test('the signal ends the verification before a start, and the next start verifies again', async () => {
  const { root, directory, open, options, steps, begun, abort } = await createLarge();
  writeFileSync(join(directory, 'damaged'), '');
  const opened = open(options);
  await begun().then(abort);
  await expect(opened).rejects.toMatchObject(UNAVAILABLE);
  expect(steps()).toBeLessThan(6);
  expect(openFiles(root)).toEqual([]);
  expect(existsSync(join(directory, 'damaged'))).toBe(true);
});

test.each(['the signal', 'closing'])(
  '%s ends the verification in the background, without a failure',
  async (cause) => {
    const { root, open, options, steps, begun, abort } = await createLarge();
    const onFailure = vi.fn();
    const backend = await open({ ...options, onFailure });
    await begun();
    if (cause === 'the signal') {
      abort();
      // A member that shuts down still writes. Each batch would let the verification take a step.
      for (let batch = 0; batch < 10; batch++) await backend.write(rowsOf(1, batch));
      expect(backend.get('latest', keyOf(0))).toHaveLength(9);
    }
    await backend.close();
    expect(steps()).toBeLessThan(6);
    expect(onFailure).not.toHaveBeenCalled();
    expect(openFiles(root)).toEqual([]);
  },
);

test.each(['the signal', 'closing'])('%s ends a copy, of which nothing remains', async (cause) => {
  const { root, open, options, steps, begun, abort } = await createLarge();
  const backend = await open(options);
  const refused = expect(backend.copy()).rejects.toMatchObject(UNAVAILABLE);
  await begun().then(cause === 'closing' ? () => backend.close() : abort);
  await refused;
  expect(steps()).toBeLessThan(6);
  await expect(backend.copy()).rejects.toMatchObject(UNAVAILABLE);
  await backend.close();
  expect([readdirSync(root), openFiles(root)]).toEqual([['db'], []]);
});

test('the signal ends an import, while it receives and while it verifies', async () => {
  const { root, bytes, options, steps, begun, abort } = await createLarge();
  const verifying = SqliteBackend.import(inChunks(bytes), sqliteOptions(join(root, 'first'), options));
  await begun().then(abort);
  await expect(verifying).rejects.toMatchObject(UNAVAILABLE);
  expect(steps()).toBeLessThan(6);

  const controller = new AbortController();
  let chunks = 0;
  async function* aborting() {
    for await (const chunk of inChunks(bytes)) {
      if (++chunks === 3) controller.abort();
      yield chunk;
    }
  }
  const receiving = SqliteBackend.import(
    aborting(),
    sqliteOptions(join(root, 'second'), { signal: controller.signal }),
  );
  await expect(receiving).rejects.toMatchObject(UNAVAILABLE);
  expect([chunks, openFiles(root)]).toEqual([3, []]);
});

test('batches are written during a copy, which has none of them', async () => {
  const { root, open, options, begun } = await createLarge();
  const backend = await open(options);
  let isCopied = false;
  const copied = backend.copy().finally(() => {
    isCopied = true;
  });
  await begun();
  // Large enough for a checkpoint, and in the part that is copied last.
  const last = keyOf(2 * (ROWS - 1));
  const change: Write = { table: 'latest', key: last, value: undefined };
  let batches = 0;
  for (; !isCopied; batches++)
    await backend.write([change, { table: 'meta', key: 'new', value: Buffer.alloc(1_000_000, batches) }]);
  expect(batches).toBeGreaterThan(5);
  const copy = await copied;
  const received = await SqliteBackend.import(copy.chunks(), sqliteOptions(join(root, 'received')));
  onTestFinished(() => received.close());
  expect([received.get('latest', last)?.length, received.get('meta', 'new')]).toEqual([100_000, undefined]);
});
