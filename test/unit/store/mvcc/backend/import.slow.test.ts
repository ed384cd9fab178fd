import { join } from 'node:path';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Backend, TABLES } from '../../../../../src/store/mvcc/backend/backend.ts';
import { SqliteBackend } from '../../../../../src/store/mvcc/backend/sqlite/sqlite-backend.ts';
import { Prng } from '../../../../../src/store/raft/prng.ts';
import { repeats, SEED } from '../../../../support/nightly.ts';
import { openFiles } from '../../../../support/open-files.ts';
import { sqliteOptions } from '../backends.ts';
import { ALL, createDatabase, inChunks, inThisThread, PAGE_BYTES } from './databases.ts';

const contents = (backend: Backend) => TABLES.map((table) => backend.range(table, ALL));

/** The bytes of a copy. `isAccepted` imports bytes, which must be refused as damaged, or have all rows of the copy. */
async function createCopy() {
  const random = new Prng(1);
  const rows = Array.from({ length: 600 }, (_, at) => ({
    table: at % 3 === 0 ? ('past' as const) : ('latest' as const),
    key: `key${at}`.repeat(1 + (at % 9)),
    value: Buffer.from(Array.from({ length: at % 200 === 1 ? 20_000 : at % 300 }, () => random.below(256))),
  }));
  const removals = rows.filter((_, at) => at % 5 === 0).map((row) => ({ ...row, value: undefined }));
  const { root, open } = await createDatabase(rows, removals);
  const backend = await open();
  const expected = contents(backend);
  const source = await backend.copy();
  const parts: Buffer[] = [];
  for await (const chunk of source.chunks()) parts.push(Buffer.from(chunk));
  await source.close();

  const options = sqliteOptions(join(root, 'received'), { startThread: inThisThread });
  const isAccepted = async (bytes: Buffer, chunkBytes?: number): Promise<boolean> => {
    await SqliteBackend.remove(options.directory, options.disk);
    const received = await SqliteBackend.import(inChunks(bytes, chunkBytes), options).catch((error) => {
      expect(error).toMatchObject({ code: 'data_loss', message: expect.stringContaining('send it again') });
    });
    if (received !== undefined) expect(contents(received)).toEqual(expected);
    await received?.close();
    expect(openFiles(options.directory)).toEqual([]);
    return received !== undefined;
  };
  return { copy: Buffer.concat(parts), isAccepted };
}

test('a complete copy is accepted, in chunks of any size', async () => {
  const { copy, isAccepted } = await createCopy();
  for (const size of [1_000, 4_096, 5_000, 1 << 20]) expect(await isAccepted(copy, size)).toBe(true);
});

test('a copy that is truncated anywhere is refused', async () => {
  const { copy, isAccepted } = await createCopy();
  for (let bytes = 0; bytes < copy.length; bytes += PAGE_BYTES / 2)
    expect(await isAccepted(copy.subarray(0, bytes)), `${bytes} bytes`).toBe(false);
});

test('random bytes are refused', async () => {
  const { isAccepted } = await createCopy();
  await fc.assert(
    fc.property(fc.uint8Array({ minLength: 1, maxLength: 3 * PAGE_BYTES }), async (bytes) => {
      expect(await isAccepted(Buffer.from(bytes))).toBe(false);
    }),
  );
});

test('a copy with a zeroed or misplaced page is refused', async () => {
  const { copy, isAccepted } = await createCopy();
  for (let at = PAGE_BYTES; at < copy.length; at += PAGE_BYTES) {
    const lost = Buffer.from(copy).fill(0, at, at + PAGE_BYTES);
    expect(await isAccepted(lost), `zeros at ${at}`).toBe(false);
    const moved = Buffer.from(copy);
    copy.copy(moved, at, at - PAGE_BYTES, at);
    if (!moved.equals(copy)) expect(await isAccepted(moved), `the previous page at ${at}`).toBe(false);
  }
});

test(`a damaged copy is either refused or right, and never crashes the process (seed ${SEED})`, async () => {
  const { copy, isAccepted } = await createCopy();
  const random = new Prng(SEED);
  let refusals = 0;
  for (let round = 0; round < repeats(400); round++) {
    // Overwrites a run of bytes, within one page or across several.
    const bytes = Buffer.from(copy);
    const from = random.below(bytes.length);
    const until = Math.min(from + 1 + random.below(round % 2 === 0 ? 8 : 3 * PAGE_BYTES), bytes.length);
    for (let at = from; at < until; at++) bytes[at] = random.below(256);
    if (!(await isAccepted(bytes))) refusals++;
  }
  expect(refusals).toBeGreaterThan(repeats(200));
});
