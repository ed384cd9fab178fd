// A program that power-loss.slow.test.ts runs on a `FaultyDisk`. Its arguments are a directory and a number. It opens
// the database, and continues to write the batches of `batchOf` up to that number.
import { openSync, writeSync } from 'node:fs';
import { SqliteBackend } from '../../../../../src/store/mvcc/backend/sqlite/sqlite-backend.ts';
import { sqliteOptions } from '../backends.ts';
import { batchOf, lastBatchIn } from './numbered-batches.ts';

const [directory = '', last] = process.argv.slice(2);
const acknowledged = openSync(`${directory}.acknowledged`, 'w');
const backend = await SqliteBackend.open(sqliteOptions(directory));
try {
  for (let batch = lastBatchIn(backend); ; await backend.write(batchOf(++batch))) {
    // A member relies on what it has found at its start, and on each resolved write. The disk records this moment.
    writeSync(acknowledged, `${batch}`, 0);
    if (batch === Number(last)) break;
  }
} finally {
  await backend.close();
}
