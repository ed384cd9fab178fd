import { readdirSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import { expect, onTestFinished, test, vi } from 'vitest';
import { startStateThread } from '../../../../../src/main/adapters/start-thread.ts';
import { toFatalError } from '../../../../../src/store/member/halt.ts';
import type { Write } from '../../../../../src/store/mvcc/backend/backend.ts';
import { openFiles } from '../../../../support/open-files.ts';
import { ALL, createDatabase, rowsOf } from './databases.ts';

const ADVICE = /the database in .* has failed: the thread that writes it has ended .*start again/;

/** Opens a database with three rows, whose writing thread the test can end. */
async function openWithThread() {
  const database = await createDatabase(rowsOf(3, 10));
  const threads: Worker[] = [];
  const onFailure = vi.fn();
  const startThread = (directory: string) => {
    const thread = startStateThread(directory);
    threads.push(thread);
    return thread;
  };
  const backend = await database.open({ onFailure, startThread });
  /** The member was told once, nothing stays open, and the next start finds the three rows. */
  const expectCleanFailure = async () => {
    expect(onFailure).toHaveBeenCalledOnce();
    expect(toFatalError(onFailure.mock.calls[0]?.[0])).toMatchObject({
      code: 'disk',
      message: expect.stringMatching(ADVICE),
    });
    await expect(backend.write(rowsOf(4, 10))).rejects.toThrow(ADVICE);
    await expect(backend.copy()).rejects.toThrow(ADVICE);
    await backend.close();
    expect([readdirSync(database.root), openFiles(database.root)]).toEqual([['db'], []]);
    const again = await database.open();
    expect(again.range('latest', ALL).map(({ value }) => value.length)).toEqual([10, 10, 10]);
    await again.write(rowsOf(4, 10));
  };
  return { backend, expectCleanFailure, endThread: () => threads[0]?.terminate() };
}

test('a writing thread that dies while it is idle is reported at once', async () => {
  const { endThread, expectCleanFailure } = await openWithThread();
  await endThread();
  await expectCleanFailure();
});

test('a writing thread that dies during a batch fails the batch, of which nothing is written', async () => {
  const { backend, endThread, expectCleanFailure } = await openWithThread();
  function* batch(): Generator<Write> {
    yield* rowsOf(4_000, 1_000);
    void endThread();
    yield* rowsOf(4_000, 2_000);
  }
  await expect(backend.write(batch())).rejects.toThrow(ADVICE);
  await expectCleanFailure();
});

test('a writing thread that dies before it has copied fails the copy', async () => {
  const { backend, endThread, expectCleanFailure } = await openWithThread();
  const refused = expect(backend.copy()).rejects.toThrow(ADVICE);
  await endThread();
  await refused;
  await expectCleanFailure();
});

test("closing doesn't wait for a write that hangs", async () => {
  const { open } = await createDatabase();
  let isHanging = false;
  const startThread = (directory: string) => {
    const thread = startStateThread(directory);
    onTestFinished(async () => {
      await thread.terminate();
    });
    const post = thread.postMessage.bind(thread);
    thread.postMessage = (...args) => (isHanging ? undefined : post(...args));
    return thread;
  };
  const backend = await open({ startThread });
  isHanging = true;
  const settled = vi.fn();
  backend.write(rowsOf(1, 1)).then(settled, settled);
  expect(backend.range('latest', ALL)).toEqual([]);
  await backend.close();
  expect(settled).not.toHaveBeenCalled();
});

test.each([
  ['throws', () => new Worker('throw new Error("no threads left")', { eval: true })],
  [
    "can't be created",
    () => {
      throw new Error('no threads left');
    },
  ],
])('a writing thread that %s keeps the database from opening', async (_, startThread) => {
  const { open } = await createDatabase();
  await expect(open({ startThread })).rejects.toThrow(/can't open the database in .*no threads left/);
});
