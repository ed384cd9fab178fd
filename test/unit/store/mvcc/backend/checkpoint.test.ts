import { statSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { SqliteReader } from '../../../../../src/store/mvcc/backend/sqlite/reader.ts';
import { encodeBatch } from '../../../../../src/store/mvcc/backend/sqlite/row-format.ts';
import { SqliteWriter } from '../../../../../src/store/mvcc/backend/sqlite/writer.ts';
import { BALLAST, rowsOf, temporaryDirectory } from './databases.ts';

test('a checkpoint that a reader has held up is made before the next batch takes more space', async () => {
  const directory = await temporaryDirectory();
  const logBytes = () => statSync(`${directory}/state.db-wal`).size;
  const writer = new SqliteWriter(directory);
  writer.open(true);
  const reader = new SqliteReader(directory);
  onTestFinished(() => {
    reader.close();
    writer.close();
  });
  reader.get('latest', 'begins a transaction');
  for (const slice of encodeBatch([BALLAST])) writer.write(slice);
  const before = logBytes();
  expect(before).toBeGreaterThan(5_000_000);

  reader.refresh();
  const [first] = encodeBatch(rowsOf(2_000, 10));
  if (first?.isLast === false) writer.write(first);
  expect(logBytes()).toBeLessThan(before / 10);
});
