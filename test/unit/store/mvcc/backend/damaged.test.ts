import { mkdtemp, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { NodeDisk } from '../../../../../src/lib/fs/disk.js';
import { LmdbBackend } from '../../../../../src/store/mvcc/backend/lmdb.js';

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'confetd-damaged-'));
});
afterEach(() => rm(directory, { recursive: true }));

const open = () =>
  LmdbBackend.open({ directory: join(directory, 'db'), quotaBytes: 2 ** 30, disk: new NodeDisk() });

test.each([0.5, 0.001])(
  'a database that is truncated to %f of its size is reported as a partial copy',
  async (part) => {
    const backend = await open();
    for (let row = 0; row < 20; row++) {
      await backend.write([{ table: 'latest', key: `key-${row}`, value: Buffer.alloc(1_000_000) }]);
    }
    await backend.close();
    const file = join(directory, 'db/data.mdb');
    const { size } = await stat(file);
    await truncate(file, Math.floor(size * part));
    await expect(open()).rejects.toMatchObject({
      code: 'data_dir',
      message: expect.stringMatching(
        /was probably copied while confetd was running.*`confetctl snapshot save`/,
      ),
    });
  },
);

test('etcd’s data directory is recognized', async () => {
  await writeFile(join(directory, 'db'), 'etcd keeps a file here');
  await expect(open()).rejects.toMatchObject({
    code: 'data_dir',
    message: expect.stringMatching(/this is an etcd data directory.*`confetctl snapshot restore/),
  });
});
