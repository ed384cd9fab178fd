import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeCopy, encodeCopy } from '../../../../src/render/disk/commented-copy.ts';

test('encodes any content as short comment lines, and decodes it', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 1_000, size: 'max' }), (bytes) => {
      const copy = encodeCopy(Buffer.from(bytes));
      expect(copy.toString('latin1')).toMatch(/^(#[ -~]{1,200}\n)+$/);
      expect(decodeCopy(copy)).toEqual(Buffer.from(bytes));
    }),
    { examples: [[new Uint8Array(0)], [new Uint8Array(150)], [new Uint8Array(151)]] },
  );
});

test('takes nothing from a copy that is cut off in its header', () => {
  expect(decodeCopy(encodeCopy(Buffer.from('secret')).subarray(0, 6))).toHaveLength(0);
});

test('leaves a copy that has been decoded in place', () => {
  expect(decodeCopy(Buffer.from('# comment\nlisten 80\n')).toString()).toBe('# comment\nlisten 80\n');
});
