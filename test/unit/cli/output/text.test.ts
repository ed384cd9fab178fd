import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { goUnquote } from '../../../../src/cli/confetctl/invocation/tokenize.ts';
import { goQuote, hexBytes } from '../../../../src/cli/output/text.ts';

test('any bytes survive quoting and unquoting', async () => {
  await fc.assert(
    fc.property(fc.uint8Array(), (array) => {
      const bytes = Buffer.from(array);
      expect(goUnquote(goQuote(bytes))).toEqual(bytes);
      const text = goQuote(bytes);
      // Printable: it can stand in a terminal and in one line.
      expect(text).toMatch(/^"[^\p{Cc}]*"$/u);
    }),
  );
});

test('a character above U+FFFF that is not printable survives too', () => {
  const bytes = Buffer.from('\u{40000}');
  expect(goQuote(bytes)).toBe('"\\U00040000"');
  expect(goUnquote('"\\U00040000"')).toEqual(bytes);
});

test.each([
  [Buffer.from('a"b\\\n\t\x01\x7f'), '"a\\"b\\\\\\n\\t\\x01\\x7f"'],
  [Buffer.from([0xff, 0x41, 0xe2, 0x82]), '"\\xffA\\xe2\\x82"'],
  [Buffer.from('ü☃\u200b\u{1f600}'), '"ü☃\\u200b\u{1f600}"'],
])('%s', (bytes, quoted) => expect(goQuote(bytes)).toBe(quoted));

test('hexBytes escapes every byte', () => expect(hexBytes(Buffer.from('k1'))).toBe('\\x6b\\x31'));
