import { setTimeout } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { BACKENDS, makePlace, removePlace } from '../backends.js';

test('a closed database refuses reads, also while it is closing, and causes no error afterwards', async () => {
  const place = await makePlace();
  const backend = await BACKENDS.find(({ name }) => name === 'LMDB')?.open(place);
  if (backend === undefined) throw new Error('no LMDB');
  await backend.write([{ table: 'latest', key: 'a', value: Buffer.from('1') }]);
  const reads = [
    () => backend.get('latest', 'a'),
    () => backend.range('latest', { start: '', end: undefined, limit: 1 }),
    () => backend.size(),
  ];
  const refused = expect.objectContaining({ code: 'unavailable' });
  const closed = backend.close();
  for (const read of reads) expect(read).toThrow(refused);
  await closed;
  for (const read of reads) expect(read).toThrow(refused);
  // lmdb ends its read transactions in a timer. An exception there fails the test run.
  await setTimeout(50);
  await removePlace(place);
});
