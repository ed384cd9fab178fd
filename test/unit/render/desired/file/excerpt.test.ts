import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { excerptOf } from '../../../../../src/render/desired/file/excerpt.ts';

const lines = (from: number, to: number) =>
  Array.from({ length: to - from + 1 }, (_, at) => `${from + at}\n`).join('');

test('keeps the lines that differ, with three around them', () => {
  const before = Buffer.from(lines(1, 1_000));
  const after = Buffer.from(`${lines(1, 499)}new\n${lines(501, 1_000)}`);
  const found = excerptOf(before, after);
  expect(found?.skipped).toBe(496);
  expect(String(found?.before)).toBe(lines(497, 503));
  expect(String(found?.after)).toBe('497\n498\n499\nnew\n501\n502\n503\n');
});

test('has no previous text for a new file', () => {
  expect(excerptOf(undefined, Buffer.from('a\n'))).toEqual({
    skipped: 0,
    isSensitive: false,
    isForeign: false,
    before: undefined,
    after: Buffer.from('a\n'),
  });
});

test('is left out if it would be long', () => {
  expect(excerptOf(Buffer.from('a'), Buffer.alloc(20_000))).toBeUndefined();
  expect(excerptOf(Buffer.alloc(2_000_000), Buffer.alloc(2_000_001))).toBeUndefined();
});

test('is a part of whole lines, outside of which the texts are the same', async () => {
  const text = fc.array(fc.constantFrom('a', 'b', ''), { maxLength: 12 }).map((list) => list.join('\n'));
  await fc.assert(
    fc.property(text, text, (was, is) => {
      const found = excerptOf(Buffer.from(was), Buffer.from(is));
      const [before, after] = [String(found?.before), String(found?.after)];
      const start = was
        .split('\n')
        .slice(0, found?.skipped)
        .map((line) => `${line}\n`)
        .join('');
      expect(was.startsWith(start + before)).toBe(true);
      expect(is.startsWith(start + after)).toBe(true);
      expect(was.slice(start.length + before.length)).toBe(is.slice(start.length + after.length));
    }),
  );
});

test('keeps no memory but its own bytes', () => {
  const excerpt = excerptOf(Buffer.from('a\n'), Buffer.from('bc\n'));
  expect([excerpt?.before?.buffer.byteLength, excerpt?.after?.buffer.byteLength]).toEqual([2, 3]);
});
