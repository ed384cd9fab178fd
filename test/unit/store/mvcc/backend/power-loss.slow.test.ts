import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { NodeDisk } from '../../../../../src/lib/fs/disk.js';
import { LmdbBackend } from '../../../../../src/store/mvcc/backend/lmdb.js';
import { PAGE_SIZE_AT } from '../../../../../src/store/mvcc/backend/lmdb-format.js';
import { repeats } from '../../../../support/nightly.js';

const open = (directory: string) =>
  LmdbBackend.open({ directory, quotaBytes: 2 ** 30, disk: new NodeDisk() });

const contents = (backend: LmdbBackend) =>
  backend
    .range('latest', { start: '', end: undefined, limit: 10_000 })
    .map(({ key, value }) => `${key}=${value[0]}*${value.length}`)
    .join();

/**
 * The file after a power loss between the commit of a batch and the end of its sync: any of the batch's pages may have
 * reached the disk, its meta page included, but not the record of the last synced transaction, which lmdb keeps in the
 * second half of page 0.
 */
function tornFile(before: Buffer, after: Buffer, isWritten: (page: number) => boolean): Buffer {
  const pageBytes = after.readUInt32LE(PAGE_SIZE_AT);
  const torn = Buffer.alloc(after.length);
  before.copy(torn);
  for (let at = 0; at < after.length; at += pageBytes)
    if (isWritten(at / pageBytes)) after.copy(torn, at, at, at + (at === 0 ? pageBytes / 2 : pageBytes));
  return torn;
}

test('after a power loss during a batch, the database is intact and has the rows from before it', async () => {
  const root = await mkdtemp(join(tmpdir(), 'confetd-power-'));
  onTestFinished(() => rm(root, { recursive: true }));
  const backend = await open(join(root, 'db'));
  const states: { file: Buffer; rows: string }[] = [];
  for (let batch = 1; batch <= 6; batch++) {
    await backend.write(
      Array.from({ length: 100 }, (_, row) => ({
        table: 'latest' as const,
        key: `key-${(row * batch * 7) % 300}`,
        value: row % 5 === 0 ? undefined : Buffer.alloc(row % 31 === 0 ? 9_000 : 200, batch),
      })),
    );
    states.push({ file: await readFile(join(root, 'db/data.mdb')), rows: contents(backend) });
  }
  await backend.close();

  let copies = 0;
  const pages = fc.array(fc.boolean(), { minLength: 64, maxLength: 64 });
  await fc.assert(
    fc.asyncProperty(fc.nat(states.length - 2), pages, async (batch, written) => {
      const [before, after] = states.slice(batch) as [(typeof states)[0], (typeof states)[0]];
      const directory = join(root, `torn-${copies++}`);
      await mkdir(directory);
      const torn = tornFile(before.file, after.file, (page) => written[page % written.length] === true);
      await writeFile(join(directory, 'data.mdb'), torn);
      const recovered = await open(directory);
      expect(contents(recovered)).toBe(before.rows);
      await recovered.write([{ table: 'meta', key: 'boot', value: Buffer.from('2') }]);
      await recovered.close();
      // The next start verifies the file again, with the pages that the lost batch has left behind.
      const again = await open(directory);
      expect(contents(again)).toBe(before.rows);
      await again.close();
    }),
    { numRuns: repeats(120), endOnFailure: true },
  );
});
