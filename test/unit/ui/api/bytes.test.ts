import { expect, test } from 'vitest';
import {
  displayLine,
  displayMultiline,
  displayOutput,
  encodeUtf8,
  percentDecode,
  percentEncode,
} from '../../../../src/ui/api/bytes.ts';

test('text is shown as it is, with hidden characters escaped', () => {
  expect(displayLine(encodeUtf8('/zürich/a b'))).toBe('/zürich/a b');
  expect(displayLine(encodeUtf8('a\nb\u202ec'))).toBe('a\\x0ab\\u{202e}c');
  expect(displayMultiline(encodeUtf8('a\n\tb\r'), 100)).toBe('a\n\tb\\x0d');
  expect(displayOutput('a\n\u001b[31mb')).toBe('a\n\\x1b[31mb');
});

test("bytes that aren't UTF-8 are escaped", () => {
  expect(displayLine('/a/\xff')).toBe('/a/\\xff');
  expect(displayMultiline('a\n\xff\x00', 100)).toBe('a\n\\xff\\x00');
});

test('a long key is truncated at a character boundary', () => {
  expect(displayLine(encodeUtf8('ü'.repeat(10_000)), 5)).toBe('üü…');
});

test('every key survives percent-encoding', () => {
  const key = Array.from({ length: 256 }, (_, code) => String.fromCharCode(code)).join('');
  expect(percentDecode(percentEncode(key))).toBe(key);
  expect(percentEncode('/sites/shop cert\xff')).toBe('/sites/shop%20cert%FF');
});

test('escapes every line break of a binary value in a line', () => {
  expect(displayLine('\xff\n\n\n')).toBe('\\xff\\x0a\\x0a\\x0a');
});
