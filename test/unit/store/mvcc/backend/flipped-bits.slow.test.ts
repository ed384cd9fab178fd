import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  type Backend,
  DamagedStateError,
  type Write,
} from '../../../../../src/store/mvcc/backend/backend.ts';
import { isCorruption } from '../../../../../src/store/mvcc/backend/sqlite/errors.ts';
import { SqliteReader } from '../../../../../src/store/mvcc/backend/sqlite/reader.ts';
import { HEADER_BYTES } from '../../../../../src/store/mvcc/backend/sqlite/row-format.ts';
import { SqliteWriter } from '../../../../../src/store/mvcc/backend/sqlite/writer.ts';
import { Prng } from '../../../../../src/store/raft/prng.ts';
import { NIGHTLY, repeats, SEED } from '../../../../support/nightly.ts';
import { ALL, BALLAST, createDatabase, inThisThread, keyOf, PAGE_BYTES, rowsOf } from './databases.ts';

const ADVICE = /is damaged.*`confetctl member remove`.*`confetctl snapshot restore`/;
const FILE_HEADER_BYTES = 100;

type Database = Awaited<ReturnType<typeof createDatabase>>;
type Read = (from: Pick<Backend, 'get' | 'range'>) => unknown;
type Bit = readonly [at: number, bit: number];

const sequence = (length: number) => Array.from({ length }, (_, at) => at);

/** Every kind of read around the rows up to `count`, including those for keys that don't exist. */
function readsUpTo(count: number, suffix = ''): Read[] {
  return sequence(2 * count)
    .map((row) => keyOf(row) + suffix)
    .flatMap((key): Read[] => [
      (from) => from.get('latest', key),
      ...[false, true].flatMap((reverse): Read[] => [
        (from) => from.range('latest', { start: key, end: undefined, limit: 2, reverse }),
        (from) => from.range('latest', { start: '', end: key, limit: 2, reverse, keysOnly: true }),
        (from) => from.range('latest', { start: key, end: `${key}~`, limit: 9, reverse }),
      ]),
    ]);
}

/** Flips each bit in turn, and reads without a verification. Returns the bits that some read has noticed. */
function flipEach({ directory, flip }: Database, bits: readonly Bit[], reads: readonly Read[]): Bit[] {
  /** Undefined stands for a read that has found damage. A new reader has no cached pages. */
  const answers = () => {
    const reader = new SqliteReader(directory);
    try {
      return reads.map((read) => {
        try {
          return JSON.stringify([read(reader)]);
        } catch (error) {
          if (!isCorruption(error)) throw error;
          return undefined;
        }
      });
    } finally {
      reader.close();
    }
  };
  const expected = answers();
  expect(expected).not.toContain(undefined);
  return bits.filter(([at, bit]) => {
    flip(at, bit);
    const actual = answers();
    flip(at, bit);
    const wrong = actual.findIndex((answer, index) => answer !== undefined && answer !== expected[index]);
    if (wrong !== -1) expect.fail(`bit ${bit} of byte ${at} changes ${expected[wrong]} to ${actual[wrong]}`);
    return actual.includes(undefined);
  });
}

/** The positions of all copies of the keys: in the table, and in the leaves and inner pages of its index. */
const keyPositions = (bytes: Buffer) =>
  [...bytes.toString('latin1').matchAll(/\/key\/\d{4}/g)].map(({ index }) => index);

test('whichever byte of a row changes, each read is right or fails', async () => {
  const database = await createDatabase(rowsOf(5, 10));
  const random = new Prng(SEED);
  const keyBytes = keyOf(0).length;
  // In the table, a row is its key, its header and its value. Reads take the key from the index, which follows.
  const positions = keyPositions(database.bytes);
  expect(positions).toHaveLength(10);
  const bits = [
    ...positions.slice(0, 5).flatMap((at) => sequence(HEADER_BYTES + 10).map((byte) => at + keyBytes + byte)),
    ...positions.slice(5).flatMap((at) => sequence(keyBytes).map((byte) => at + byte)),
  ].map((at): Bit => [at, random.below(8)]);
  expect(flipEach(database, bits, readsUpTo(6))).toEqual(bits);
});

test('a changed type, length or row number in the index leads to no wrong answer', async () => {
  const database = await createDatabase(rowsOf(5, 10));
  // An entry is its length, the length of its header, the types of its two columns, its key and its row number.
  const bits = keyPositions(database.bytes)
    .slice(5)
    .flatMap((at) => [at - 4, at - 3, at - 2, at - 1, at + keyOf(0).length])
    .flatMap((at) => sequence(8).map((bit): Bit => [at, bit]));
  expect(flipEach(database, bits, readsUpTo(6)).length).toBeGreaterThan(bits.length / 2);
});

test('a changed key in an inner page of the index leads to no wrong answer', async () => {
  // Only four such keys fit into a page.
  const suffix = '.'.repeat(900);
  const rows = rowsOf(12, 1).map((row) => ({ ...row, key: row.key + suffix }));
  const database = await createDatabase(rows);
  const INNER_INDEX_PAGE = 2;
  const positions = keyPositions(database.bytes);
  expect(positions.map((at) => database.bytes[at - (at % PAGE_BYTES)])).toContain(INNER_INDEX_PAGE);
  const bits = positions.flatMap((at): Bit[] => [
    [at + 8, 2],
    [at + 7, 0],
  ]);
  expect(flipEach(database, bits, readsUpTo(12, suffix)).length).toBeGreaterThanOrEqual(2 * rows.length);
});

/**
 * Flips each bit in turn in a closed database, which is small enough to be verified when it is opened. The database must
 * then be refused as damaged, or else be right. Damage to free space may show only after a write. Returns the number of
 * refusals.
 */
async function openWithEach(bits: (bytes: Buffer) => readonly Bit[]): Promise<number> {
  // Inner pages in both trees, values with pages of their own, and free pages.
  const rows = rowsOf(400, 30).map((row, at) =>
    at % 50 === 0 ? { ...row, value: Buffer.alloc(9_000, at) } : row,
  );
  const removals = rows.slice(90, 160).map((row) => ({ ...row, value: undefined }));
  const added = rowsOf(30, 1_500).map((row): Write => ({ ...row, table: 'past' }));
  const { open, directory, path, bytes } = await createDatabase(rows, removals);
  const expected = rows.toSpliced(90, 70).map(({ key, value }) => ({ key, value }));
  let refusals = 0;
  for (const [at, bit] of bits(bytes)) {
    const damaged = Buffer.from(bytes);
    damaged.writeUInt8(damaged.readUInt8(at) ^ (1 << bit), at);
    for (const name of readdirSync(directory)) rmSync(join(directory, name));
    writeFileSync(path, damaged);
    const place = `bit ${bit} of byte ${at % PAGE_BYTES} in page ${1 + Math.floor(at / PAGE_BYTES)}`;
    const backend = await open({ startThread: inThisThread }).catch((error) => {
      expect(error.message, place).toMatch(ADVICE);
    });
    if (backend === undefined) {
      refusals++;
      continue;
    }
    expect(backend.range('latest', { ...ALL, reverse: true }).reverse(), place).toEqual(expected);
    await backend
      .write(added)
      .then(() => [backend.range('latest', ALL), backend.range('past', ALL).length])
      .then(
        (found) => expect(found, place).toEqual([expected, added.length]),
        (error) => expect(error.message, place).toMatch(ADVICE),
      );
    await backend.close();
  }
  return refusals;
}

test("whichever byte of the file's header changes, the database is right, or is refused", async () => {
  const bitsOfByte = NIGHTLY ? sequence(8) : [0, 2];
  const refusals = await openWithEach(() =>
    sequence(FILE_HEADER_BYTES).flatMap((at) => bitsOfByte.map((bit): Bit => [at, bit])),
  );
  expect(refusals).toBeGreaterThan(40);
});

test(`damage to a page's header or pointers passes the verification only if it is harmless (seed ${SEED})`, {
  timeout: 600_000,
}, async () => {
  const random = new Prng(SEED);
  const refusals = await openWithEach((bytes) => {
    // Most tables are empty. Their pages have zeros after the header.
    const pages = sequence(bytes.length / PAGE_BYTES).filter(
      (page) => bytes.readUInt32BE(page * PAGE_BYTES + 8) !== 0,
    );
    return sequence(repeats(1_200)).map((): Bit => {
      const page = pages[random.below(pages.length)] ?? 0;
      return [page * PAGE_BYTES + random.below(random.chance(0.7) ? 12 : 60), random.below(8)];
    });
  });
  expect(refusals).toBeGreaterThan(repeats(200));
});

test.each([
  ['table', 0],
  ['index', 1],
])('a row that a page of the %s no longer counts is found by the verification', async (_, copy) => {
  const { open, flip, bytes } = await createDatabase(rowsOf(3, 10));
  const at = keyPositions(bytes)[3 * copy] ?? 0;
  // The low byte of the number of cells.
  flip(at - (at % PAGE_BYTES) + 4);
  await expect(open()).rejects.toThrow(ADVICE);
});

test('after damage was read, nothing is written or copied, and a start verifies first', async () => {
  const { open, flip, bytes } = await createDatabase([...rowsOf(3, 300), BALLAST]);
  flip(bytes.indexOf('value 1;'));
  // Without `onFailure`, only reads can find the damage.
  const backend = await open();
  expect(() => backend.get('latest', keyOf(2))).toThrow(ADVICE);
  await expect(backend.write(rowsOf(1, 1))).rejects.toThrow(ADVICE);
  await expect(backend.copy()).rejects.toThrow(ADVICE);
  await backend.close();
  for (let start = 0; start < 2; start++) await expect(open()).rejects.toThrow(ADVICE);

  // Once the database has been found intact, starts no longer wait for the verification.
  flip(bytes.indexOf('walue 1;'));
  await (await open()).close();
  flip(bytes.indexOf('value 1;'));
  await (await open()).close();
});

test('damage that a batch meets is reported once, and a start verifies first', async () => {
  const { open, flip, bytes } = await createDatabase(rowsOf(3, 20));
  const onFailure = vi.fn();
  const backend = await open({ onFailure });
  const at = bytes.indexOf('value 1;');
  // The type of the page.
  flip(at - (at % PAGE_BYTES), 4);
  await expect(backend.write(rowsOf(3, 30))).rejects.toThrow(ADVICE);
  expect(() => backend.get('latest', keyOf(2))).toThrow(ADVICE);
  expect(onFailure).toHaveBeenCalledExactlyOnceWith(expect.any(DamagedStateError));
  await backend.close();
  await expect(open()).rejects.toThrow(ADVICE);
});

test('damage that nobody has read is not copied', async () => {
  const { root, open, flip, bytes } = await createDatabase(rowsOf(3, 20));
  const onFailure = vi.fn();
  const backend = await open({ onFailure });
  flip(bytes.indexOf('value 1;'));
  await expect(backend.copy()).rejects.toBeInstanceOf(DamagedStateError);
  expect(onFailure).toHaveBeenCalledOnce();
  expect(readdirSync(root)).toEqual(['db']);
});

test('a large database is verified in the background, and before it is used once damage was found', async () => {
  const { open, flip } = await createDatabase([...rowsOf(3, 20), BALLAST]);
  flip(2_500_000);
  const onFailure = vi.fn();
  const backend = await open({ onFailure });
  expect(backend.range('latest', ALL)).toHaveLength(3);
  await expect.poll(() => onFailure).toHaveBeenCalledWith(expect.any(DamagedStateError));
  await backend.close();
  await expect(open()).rejects.toBeInstanceOf(DamagedStateError);
});

test.each([
  ['small', []],
  ['large', [BALLAST]],
])("a %s database that has just been verified isn't verified again, but its reads are", async (_, more) => {
  const { open, flip, bytes } = await createDatabase([...rowsOf(3, 20), ...more]);
  const verify = vi.spyOn(SqliteWriter.prototype, 'verify');
  onTestFinished(() => verify.mockRestore());
  const onFailure = vi.fn();
  const backend = await open({ isVerified: true, onFailure, startThread: inThisThread });
  // The thread begins its calls in order, so a verification would have begun before this batch.
  await backend.write([{ table: 'meta', key: 'key', value: Buffer.alloc(1) }]);
  expect(verify).not.toHaveBeenCalled();

  flip(bytes.indexOf('value 1;'));
  expect(() => backend.get('latest', keyOf(2))).toThrow(ADVICE);
  expect(onFailure).toHaveBeenCalledOnce();
});

test("writes during the verification in the background are not taken for damage, and don't keep it from ending", async () => {
  const rows = 3_000;
  // The last table, so that all others are verified before this damage is found.
  const last: Write = { table: 'meta', key: 'last', value: Buffer.from('the last value') };
  const { open, flip, bytes } = await createDatabase([...rowsOf(rows, 7_000), last]);
  flip(bytes.indexOf('the last value'));
  const onFailure = vi.fn();
  const backend = await open({ onFailure, startThread: inThisThread });
  const random = new Prng(3);
  const change = (): Write => ({
    table: 'latest',
    key: keyOf(random.below(2 * rows)),
    value: random.below(3) === 0 ? undefined : Buffer.alloc(random.below(10_000)),
  });
  let batches = 0;
  // Each batch lets the verification take a step, and adds rows at the end of the table and of its index.
  const writeMany = async () => {
    for (; batches < 200; batches++)
      await backend.write([
        ...Array.from({ length: 100 }, change),
        { table: 'latest', key: keyOf(2 * rows + batches), value: Buffer.alloc(1) },
      ]);
  };
  await expect(writeMany()).rejects.toThrow('a value in table meta does not match its checksum');
  expect(batches).toBeGreaterThan(5);
  expect(onFailure).toHaveBeenCalledOnce();
});
