import { createHash } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { verifiedChunks } from '../../../../src/store/snapshot/snapshot-file.ts';
import { inChunks } from '../mvcc/backend/databases.ts';

const DATABASE = Buffer.alloc(1_024, 'page');
const SNAPSHOT = Buffer.concat([DATABASE, createHash('sha256').update(DATABASE).digest()]);

test.each([1, 31, 1_024, 1_030, 5_000])(
  'a stream in chunks of %i bytes must end with its digest',
  async (size) => {
    const read = (bytes: Buffer) => buffer(verifiedChunks(inChunks(bytes, size)));
    expect(await read(SNAPSHOT)).toEqual(SNAPSHOT);
    for (const wrong of [Buffer.alloc(0), DATABASE, Buffer.from(SNAPSHOT).fill(0, 9, 10)])
      await expect(read(wrong)).rejects.toMatchObject({ code: 'data_loss' });
  },
);
