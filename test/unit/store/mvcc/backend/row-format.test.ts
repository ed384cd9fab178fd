import { crc32 } from 'node:zlib';
import { expect, test } from 'vitest';
import { keyChecksum, rowChecksum } from '../../../../../src/store/mvcc/backend/sqlite/row-format.ts';

test('a row of any length has the CRC-32 of its table, key and value', () => {
  const key = '/a\0\xff';
  for (let length = 0; length < 1_000; length++) {
    const value = Buffer.alloc(length, 'é\0');
    const row = Buffer.concat([Buffer.from(`latest${key}`, 'latin1'), value]);
    expect(rowChecksum(keyChecksum('latest', key), value)).toBe(crc32(row));
  }
});
