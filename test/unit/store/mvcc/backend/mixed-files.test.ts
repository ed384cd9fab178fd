// A copy of a running member's directory, whose files were read at different moments.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { inThisThread, keyOf, openDatabase, rowsOf, temporaryDirectory } from './databases.ts';

interface Files {
  readonly database: Buffer;
  readonly wal: Buffer;
}

const read = (directory: string): Files => ({
  database: readFileSync(join(directory, 'state.db')),
  wal: readFileSync(join(directory, 'state.db-wal')),
});

const open = (directory: string) => openDatabase(directory, { startThread: inThisThread });

/** The files after each of six batches, which overwrite rows in different pages. A checkpoint follows every second one. */
async function recordMoments(): Promise<Files[]> {
  const directory = join(await temporaryDirectory(), 'db');
  const first = await open(directory);
  await first.write(rowsOf(60, 1_000));
  await first.close();
  const moments: Files[] = [];
  while (moments.length < 6) {
    const backend = await open(directory);
    for (let batch = 0; batch < 2; batch++) {
      await backend.write([{ table: 'latest', key: keyOf(20 * moments.length), value: Buffer.alloc(1_000) }]);
      moments.push(read(directory));
    }
    await backend.close();
  }
  return moments;
}

async function directoryOf({ database, wal }: Files): Promise<string> {
  const directory = join(await temporaryDirectory(), 'db');
  mkdirSync(directory);
  writeFileSync(join(directory, 'state.db'), database);
  writeFileSync(join(directory, 'state.db-wal'), wal);
  return directory;
}

test('a database with the write-ahead log of another moment is right, or is refused and left unchanged', async () => {
  const moments = await recordMoments();
  const opened: string[] = [];
  for (const [databaseAt, { database }] of moments.entries()) {
    for (const [walAt, { wal }] of moments.entries()) {
      if (databaseAt % 2 === 1) continue;
      const directory = await directoryOf({ database, wal });
      const backend = await open(directory).catch((error: Error) => {
        expect(error.message).toMatch(/from different moments.*confetctl snapshot restore/);
        const after = read(directory);
        expect(after.database.equals(database) && after.wal.equals(wal)).toBe(true);
      });
      if (backend === undefined) continue;
      opened.push(`${databaseAt}+${walAt}`);
      const isWritten = moments.map((_, batch) => backend.get('latest', keyOf(20 * batch))?.[0] === 0);
      expect(isWritten).toEqual(moments.map((_, batch) => batch <= walAt));
      await backend.close();
    }
  }
  // A crash at the end of a checkpoint leaves 2+1 or 4+3.
  expect(opened).toEqual(['0+0', '0+1', '2+1', '2+2', '2+3', '4+3', '4+4', '4+5']);
});
