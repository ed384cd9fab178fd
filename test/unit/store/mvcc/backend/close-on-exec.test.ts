import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { NodeDisk } from '../../../../../src/lib/fs/disk.js';
import { LmdbBackend } from '../../../../../src/store/mvcc/backend/lmdb.js';

test('child processes inherit no file of the state, also of one that was received', async () => {
  const disk = new NodeDisk();
  const directory = mkdtempSync(join(tmpdir(), 'confetd-inheritance-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const options = (name: string) => ({ directory: join(directory, name), quotaBytes: 2 ** 30, disk });
  await disk.makeDirectory(join(directory, 'own'));
  const own = await LmdbBackend.open(options('own'));
  await own.write([{ table: 'meta', key: 'key', value: Buffer.from('value') }]);
  const copy = await own.copy();
  const received = await LmdbBackend.import(copy.chunks(), options('received'));
  const listing = spawnSync('ls', ['-l', '/proc/self/fd'], { encoding: 'utf8' }).stdout;
  expect(listing).toContain(' 1 -> ');
  expect(listing).not.toContain(directory);
  await copy.close();
  await received.close();
  await own.close();
});
