import { setTimeout } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { BACKENDS, createTempDir, removeTempDir } from '../backends.js';

test('a closing or closed database rejects reads, and causes no error afterwards', async () => {
  const tempDir = await createTempDir();
  const backend = await BACKENDS.find(({ name }) => name === 'LMDB')?.open(tempDir);
  if (backend === undefined) throw new Error('no LMDB');
  await backend.write([{ table: 'latest', key: 'a', value: Buffer.from('1') }]);
  const reads = [
    () => backend.get('latest', 'a'),
    () => backend.range('latest', { start: '', end: undefined, limit: 1 }),
    () => backend.size(),
  ];
  const unavailable = expect.objectContaining({ code: 'unavailable' });
  const closed = backend.close();
  for (const read of reads) expect(read).toThrow(unavailable);
  await closed;
  for (const read of reads) expect(read).toThrow(unavailable);
  // lmdb ends its read transactions in a timer. An exception there fails the test run.
  await setTimeout(50);
  await removeTempDir(tempDir);
});
