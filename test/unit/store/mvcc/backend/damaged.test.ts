import { truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { DamagedStateError } from '../../../../../src/store/mvcc/backend/backend.ts';
import { createDatabase, openDatabase, PAGE_BYTES, rowsOf, temporaryDirectory } from './databases.ts';

test.each([
  ['by its last page', (size: number) => size - PAGE_BYTES],
  ['to half of its size', (size: number) => size / 2],
  ['to its first page', () => PAGE_BYTES],
  ['within its header', () => 50],
])('a large database that is truncated %s is reported as a partial copy', async (_, sizeAfter) => {
  const { open, path, bytes } = await createDatabase(rowsOf(6, 1_000_000));
  await truncate(path, sizeAfter(bytes.length));
  await expect(open()).rejects.toMatchObject({
    code: 'data_dir',
    message: expect.stringMatching(/is damaged.*copied while confetd was running.*`confetctl snapshot save`/),
  });
});

test('a large database that is truncated within its last page fails the verification in the background', async () => {
  const { open, path, bytes } = await createDatabase(rowsOf(6, 1_000_000));
  await truncate(path, bytes.length - PAGE_BYTES + 100);
  const onFailure = vi.fn();
  await open({ onFailure });
  await expect.poll(() => onFailure).toHaveBeenCalledWith(expect.any(DamagedStateError));
});

test("etcd's data directory is recognized", async () => {
  const path = join(await temporaryDirectory(), 'db');
  await writeFile(path, 'etcd keeps a file here');
  await expect(openDatabase(path)).rejects.toMatchObject({
    code: 'data_dir',
    message: expect.stringMatching(/this is an etcd data directory.*`confetctl snapshot restore/),
  });
});
