import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { NodeDisk } from '../../../../../src/lib/fs/disk.js';
import { LmdbBackend } from '../../../../../src/store/mvcc/backend/lmdb.js';
import { UNDECLARED_OPTIONS } from '../../../../../src/store/mvcc/backend/lmdb-internals.js';
import { Prng } from '../../../../../src/store/raft/prng.js';
import { repeats, SEED } from '../../../../support/nightly.js';
import { createTempDir, removeTempDir } from '../backends.js';

/** An update of lmdb needs a much longer run: see docs/decisions/0002. */
const BATCHES = Number(process.env.TEST_LMDB_BATCHES ?? repeats(400));
const KEYS = 4_000;
const MAX_VALUE_BYTES = 20_000;

test('lmdb still reads the options that it does not declare', () => {
  const sources = ['open.js', 'src/env.cpp'].map((name) => readFileSync(`node_modules/lmdb/${name}`, 'utf8'));
  for (const option of Object.keys(UNDECLARED_OPTIONS))
    expect(sources.join()).toMatch(new RegExp(`options\\.(Get\\(")?${option}\\b`));
});

test(`random batches are all committed, and free pages are reused (seed ${SEED})`, {
  timeout: 120_000 + 500 * BATCHES,
}, async () => {
  const tempDir = await createTempDir();
  onTestFinished(() => removeTempDir(tempDir));
  const options = { directory: `${tempDir.directory}/state`, quotaBytes: 2 ** 30, disk: new NodeDisk() };
  const random = new Prng(SEED);

  const expected = new Map<string, Buffer>();
  let backend = await LmdbBackend.open(options);
  let mostInUse = 0;
  for (let batch = 0; batch < BATCHES; batch++) {
    // Some batches only delete, and large values have pages of their own, so the list of free pages is fragmented.
    const deletesIn4 = random.below(5);
    const writes = Array.from({ length: 1 + random.below(batch % 25 === 0 ? 3_000 : 200) }, () => {
      const bytes = 1 + random.below(random.below(10) === 0 ? MAX_VALUE_BYTES : 300);
      const value = random.below(4) < deletesIn4 ? undefined : Buffer.alloc(bytes, batch);
      return { table: 'latest' as const, key: `key-${random.below(KEYS)}`, value };
    });
    await backend.write(writes);
    for (const { key, value } of writes) {
      if (value === undefined) expected.delete(key);
      else expected.set(key, value);
    }
    // A read transaction that stayed open would keep all later pages from being reused.
    backend.get('latest', 'key-0');
    mostInUse = Math.max(mostInUse, backend.size().inUse);
  }
  expect(backend.size().total).toBeLessThan(6 * mostInUse);

  // Opening verifies the file.
  await backend.close();
  backend = await LmdbBackend.open(options);
  const rows = backend.range('latest', { start: '', end: undefined, limit: KEYS });
  await backend.close();
  expect(rows).toHaveLength(expected.size);
  expect(rows.filter(({ key, value }) => !expected.get(key)?.equals(value))).toEqual([]);
});
