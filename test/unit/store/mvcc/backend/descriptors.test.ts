import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { SqliteBackend } from '../../../../../src/store/mvcc/backend/sqlite/sqlite-backend.ts';
import { openFiles } from '../../../../support/open-files.ts';
import { sqliteOptions } from '../backends.ts';
import { ALL, createDatabase, keyOf, rowsOf } from './databases.ts';

/** A database and a received copy of it, which have both been read and written. */
async function openTwo() {
  const { root, open } = await createDatabase(rowsOf(3, 10));
  const own = await open();
  const copy = await own.copy();
  const received = await SqliteBackend.import(copy.chunks(), sqliteOptions(join(root, 'received')));
  onTestFinished(() => received.close());
  await copy.close();
  for (const backend of [own, received]) {
    await backend.write(rowsOf(4, 10));
    expect(backend.range('latest', ALL)).toHaveLength(4);
  }
  expect(openFiles(root)).not.toEqual([]);
  return { root, own, received };
}

test('child processes inherit no file of the state, also of one that was received', async () => {
  const { root } = await openTwo();
  const listing = spawnSync('ls', ['-l', '/proc/self/fd'], { encoding: 'utf8' }).stdout;
  expect(listing).toContain(' 1 -> ');
  expect(listing).not.toContain(root);
});

test('no file remains open or mapped after the database is closed', async () => {
  const { root, own, received } = await openTwo();
  await Promise.all([own.close(), received.close()]);
  expect(openFiles(root)).toEqual([]);
});

test.each([
  ['its header', 'SQLite format'],
  ['its list of tables', 'removedMembers'],
  ['a row', keyOf(2)],
])('no file remains open after a database is refused for damage to %s', async (_, text) => {
  const { root, open, flip, bytes } = await createDatabase(rowsOf(3, 10));
  flip(bytes.indexOf(text));
  await expect(open()).rejects.toThrow('is damaged');
  expect(openFiles(root)).toEqual([]);
});
