import { closeSync, existsSync, openSync, readFileSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { NodeDisk } from '../../../../../src/lib/fs/disk.js';
import {
  type Backend,
  DamagedStateError,
  type RowRange,
  type Write,
} from '../../../../../src/store/mvcc/backend/backend.js';
import { LmdbBackend } from '../../../../../src/store/mvcc/backend/lmdb.js';
import { verifyDatabase } from '../../../../../src/store/mvcc/backend/lmdb-verifier.js';
import { Prng } from '../../../../../src/store/raft/prng.js';
import { createTempDir, removeTempDir } from '../backends.js';

const ALL: RowRange = { start: '', end: undefined, limit: 100_000 };
const CHECKSUM_BYTES = 8;
/** Enough for a database that isn't verified before it is used. */
const BALLAST: Write = { table: 'users', key: 'ballast', value: Buffer.alloc(5_000_000) };

const keyOf = (row: number) => `/key/${String(row).padStart(4, '0')}`;
const rowsOf = (count: number, valueBytes: number): Write[] =>
  Array.from({ length: count }, (_, row) => ({
    table: 'latest',
    key: keyOf(2 * row),
    value: Buffer.alloc(valueBytes, `value ${row};`),
  }));

async function createDatabase(writes: readonly Write[]) {
  const tempDir = await createTempDir();
  onTestFinished(() => removeTempDir(tempDir));
  const directory = join(tempDir.directory, 'db');
  const path = join(directory, 'data.mdb');
  const open = async (onDamage?: (error: Error) => void) => {
    const backend = await LmdbBackend.open({
      directory,
      quotaBytes: 2 ** 30,
      disk: new NodeDisk(),
      onDamage,
    });
    onTestFinished(() => backend.close());
    return backend;
  };
  const backend = await open();
  await backend.write(writes);
  await backend.close();
  const bytes = readFileSync(path);
  /** Also changes what an open database reads. A second call with the same arguments undoes it. */
  const flip = (at: number, bit = 0) => {
    bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << bit), at);
    const fd = openSync(path, 'r+');
    writeSync(fd, bytes, at, 1, at);
    closeSync(fd);
  };
  return { open, flip, bytes, path, marker: join(directory, 'unverified') };
}

/** Every kind of read around the rows up to `count`, including those for keys that don't exist. */
function readsUpTo(count: number, step = 1): ((backend: Backend) => unknown)[] {
  const keys = Array.from({ length: (2 * count) / step }, (_, at) => keyOf(at * step));
  return keys.flatMap((key) => [
    (backend: Backend) => backend.get('latest', key),
    ...[false, true].flatMap((reverse) => [
      (backend: Backend) => backend.range('latest', { start: key, end: undefined, limit: 2, reverse }),
      (backend: Backend) =>
        backend.range('latest', { start: '', end: key, limit: 2, reverse, keysOnly: true }),
      (backend: Backend) => backend.range('latest', { start: key, end: `${key}~`, limit: 9, reverse }),
    ]),
  ]);
}

/** Flips each bit in turn under an open database. Returns the number of flips that some read has noticed. */
function flipEach(
  backend: Backend,
  flip: (at: number, bit: number) => void,
  bits: readonly (readonly [at: number, bit: number])[],
  reads: readonly ((backend: Backend) => unknown)[],
): number {
  const expected = reads.map((read) => JSON.stringify(read(backend)));
  return bits.filter(([at, bit]) => {
    flip(at, bit);
    let isNoticed = false;
    for (const [index, read] of reads.entries()) {
      let answer: string;
      try {
        answer = JSON.stringify(read(backend));
      } catch (error) {
        if (!(error instanceof DamagedStateError)) throw error;
        isNoticed = true;
        continue;
      }
      if (answer !== expected[index]) expect.fail(`bit ${bit} of byte ${at} changes answer ${index}`);
    }
    flip(at, bit);
    return isNoticed;
  }).length;
}

test('whichever byte of a row changes, each read is right or fails', async () => {
  const rows = rowsOf(7, 10);
  const { open, flip, bytes } = await createDatabase(rows);
  const random = new Prng(1);
  const bits = rows.flatMap(({ key }) =>
    Array.from(
      { length: key.length + 10 + CHECKSUM_BYTES },
      (_, at) => [bytes.indexOf(key) + at, random.below(8)] as const,
    ),
  );
  expect(flipEach(await open(), flip, bits, readsUpTo(8))).toBe(bits.length);
});

test('a changed key in a branch page leads to no wrong answer', async () => {
  const rows = rowsOf(12, 1_000);
  const { open, flip, bytes } = await createDatabase(rows);
  // The last digits of every copy of a key: the first key of a leaf is also in its parent.
  const ends = [...bytes.toString('latin1').matchAll(/\/key\/\d{4}/g)].map(({ index }) => index + 8);
  expect(ends.length).toBeGreaterThan(rows.length);
  const bits = ends.flatMap((at) => [[at, 2] as const, [at - 1, 0] as const]);
  expect(flipEach(await open(), flip, bits, readsUpTo(12))).toBeGreaterThan(2 * rows.length);
});

test('after damage was read, nothing is written or copied, and the database is not opened again', async () => {
  const { open, flip, bytes, marker } = await createDatabase([...rowsOf(3, 300), BALLAST]);
  const onDamage = vi.fn();
  const backend = await open(onDamage);
  await expect.poll(() => existsSync(marker)).toBe(false);
  flip(bytes.indexOf('value 1;'));
  const advice = /is damaged.*`confetctl member remove`.*`confetctl snapshot restore`/;
  expect(() => backend.get('latest', keyOf(2))).toThrow(advice);
  await expect(backend.write(rowsOf(1, 1))).rejects.toThrow(advice);
  await expect(backend.copy()).rejects.toThrow(advice);
  expect(onDamage).toHaveBeenCalledOnce();
  await backend.close();
  await expect(open()).rejects.toThrow(advice);
});

test('damage that nobody has read is not copied', async () => {
  const { open, flip, bytes } = await createDatabase(rowsOf(3, 20));
  const onDamage = vi.fn();
  const backend = await open(onDamage);
  flip(bytes.indexOf('value 1;'));
  await expect(backend.copy()).rejects.toBeInstanceOf(DamagedStateError);
  expect(onDamage).toHaveBeenCalledOnce();
});

test('a large database is verified in the background, and before it is used if that was cut short by a crash', async () => {
  const { open, flip, marker } = await createDatabase([...rowsOf(3, 20), BALLAST]);
  const stopped = await open(() => {});
  expect(existsSync(marker)).toBe(true);
  await stopped.close();
  expect(existsSync(marker)).toBe(false);
  // What a process leaves behind if it is killed or aborted. That doesn't keep an intact database from being opened.
  writeFileSync(marker, '');
  await (await open()).close();

  flip(2_500_000);
  const onDamage = vi.fn();
  const backend = await open(onDamage);
  expect(backend.range('latest', ALL)).toHaveLength(3);
  await expect.poll(() => onDamage).toHaveBeenCalledWith(expect.any(DamagedStateError));
  await backend.close();
  await expect(open()).rejects.toBeInstanceOf(DamagedStateError);
});

test('a database that changes while it is verified is found intact, with every key that it has kept', async () => {
  const { open, path } = await createDatabase(rowsOf(300, 200));
  const backend = await open();
  const file = await new NodeDisk().open(path, 'read');
  onTestFinished(() => file.close());
  const random = new Prng(2);
  const change = (): Write => ({
    table: 'latest',
    key: keyOf(2 * random.below(300) + 1),
    value:
      random.below(2) === 0 ? undefined : Buffer.alloc(random.below(random.below(5) === 0 ? 20_000 : 200)),
  });
  const seen = new Set<number>();
  const kept = new Set<number>();
  await verifyDatabase({ file, onKey: (_, checksum) => kept.add(checksum) });
  // Writes only between transactions, so that no page needs to be pinned.
  let transactions = 0;
  let written: Promise<void> = Promise.resolve();
  await verifyDatabase({
    file: { read: (position, length) => written.then(() => file.read(position, length)) },
    pin: () => {
      transactions++;
      written = backend.write(Array.from({ length: 50 }, change));
      return { done: () => {} };
    },
    transactionPages: 5,
    onKey: (_, checksum) => seen.add(checksum),
  });
  expect(transactions).toBeGreaterThan(5);
  expect([...kept].filter((checksum) => !seen.has(checksum))).toEqual([]);
});

test('writes during the verification in the background are not taken for damage, and hide no key', async () => {
  const rows = 3_000;
  const { open, marker } = await createDatabase(rowsOf(rows, 7_000));
  const onDamage = vi.fn();
  const backend = await open(onDamage);
  const random = new Prng(3);
  // Rows with even numbers exist from the beginning.
  const existing = new Set(Array.from({ length: rows }, (_, row) => keyOf(2 * row)));
  const change = (): Write => {
    const key = keyOf(random.below(2 * rows));
    const value = random.below(3) === 0 ? undefined : Buffer.alloc(random.below(10_000));
    if (value === undefined) existing.delete(key);
    else existing.add(key);
    return { table: 'latest', key, value };
  };
  do await backend.write(Array.from({ length: 100 }, change));
  while (existsSync(marker));
  expect(onDamage).not.toHaveBeenCalled();
  expect([...existing].filter((key) => backend.get('latest', key) === undefined)).toEqual([]);
});
