import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  createRevisionOf,
  decodeRecord,
  encodeRecord,
  modRevisionOf,
  valueEndOf,
} from '../../../../src/store/mvcc/record.ts';

const MAX = 2 ** 48 - 1;

test('reads back what it wrote', async () => {
  const number = fc.integer({ min: 0, max: MAX });
  const pair = fc.record({
    key: fc.constant('k'),
    value: fc.uint8Array({ maxLength: 50 }).map((bytes) => Buffer.from(bytes)),
    createRevision: number,
    modRevision: number,
    version: number,
    lease: fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
  });
  await fc.assert(
    fc.property(pair, fc.nat(100), (kv, extraBytes) => {
      const record = encodeRecord(kv, extraBytes);
      expect(decodeRecord('k', record)).toEqual(kv);
      expect(decodeRecord('k', record, false)).toEqual({ ...kv, value: Buffer.alloc(0) });
      expect([createRevisionOf(record), modRevisionOf(record)]).toEqual([kv.createRevision, kv.modRevision]);
      expect(record.length - valueEndOf(record)).toBe(extraBytes);
    }),
  );
});

test('copies the value', () => {
  const value = Buffer.from('abc');
  const record = encodeRecord({ key: 'k', value, createRevision: 1, modRevision: 1, version: 1, lease: 0n });
  value.fill(0);
  expect(decodeRecord('k', record).value.toString()).toBe('abc');
});
