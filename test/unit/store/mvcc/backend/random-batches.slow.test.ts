import { statSync } from 'node:fs';
import { expect, test } from 'vitest';
import { Prng } from '../../../../../src/store/raft/prng.ts';
import { repeats, SEED } from '../../../../support/nightly.ts';
import { createDatabase } from './databases.ts';

const BATCHES = repeats(400);
const KEYS = 4_000;
const MAX_VALUE_BYTES = 20_000;

test(`random batches are all committed, and free pages are reused (seed ${SEED})`, {
  timeout: 120_000 + 500 * BATCHES,
}, async () => {
  const { open, path } = await createDatabase();
  const random = new Prng(SEED);

  const expected = new Map<string, Buffer>();
  let backend = await open();
  let mostInUse = 0;
  let longestLog = 0;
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
    // A read transaction that stayed open would keep SQLite's write-ahead log from being emptied.
    backend.get('latest', 'key-0');
    mostInUse = Math.max(mostInUse, backend.size().inUse);
    longestLog = Math.max(longestLog, statSync(`${path}-wal`).size);
  }
  expect(backend.size().total).toBeLessThan(2 * mostInUse);
  expect(longestLog).toBeLessThan(16 * 2 ** 20);

  // A copy verifies the file.
  await (await backend.copy()).close();
  await backend.close();
  backend = await open();
  const rows = backend.range('latest', { start: '', end: undefined, limit: KEYS });
  await backend.close();
  expect(rows).toHaveLength(expected.size);
  expect(rows.filter(({ key, value }) => !expected.get(key)?.equals(value))).toEqual([]);
});
