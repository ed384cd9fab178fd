import { expect, test } from 'vitest';
import { ALL, createDatabase, keyOf, rowsOf } from './databases.ts';

test('a closing or closed database rejects all calls', async () => {
  const backend = await (await createDatabase(rowsOf(1, 1))).open();
  const reads = [
    () => backend.get('latest', keyOf(0)),
    () => backend.range('latest', ALL),
    () => backend.size(),
  ];
  const unavailable = expect.objectContaining({ code: 'unavailable' });
  for (const read of reads) read();
  const closed = backend.close();
  for (const read of reads) expect(read).toThrow(unavailable);
  await closed;
  for (const read of reads) expect(read).toThrow(unavailable);
  await expect(backend.write(rowsOf(1, 1))).rejects.toEqual(unavailable);
  await expect(backend.copy()).rejects.toEqual(unavailable);
});
