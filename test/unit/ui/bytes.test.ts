import { expect, test } from 'vitest';
import {
  encoded,
  fromAddress,
  inLine,
  inLines,
  isEditable,
  shownOutput,
  toAddress,
} from '../../../src/ui/model/bytes.js';

test('text is shown as it is, and what would hide in it is escaped', () => {
  expect(inLine(encoded('/zürich/a b'))).toBe('/zürich/a b');
  expect(inLine(encoded('a\nb\u202ec'))).toBe('a\\x0ab\\u{202e}c');
  expect(inLines(encoded('a\n\tb\r'), 100)).toBe('a\n\tb\\x0d');
  expect(shownOutput('a\n\u001b[31mb')).toBe('a\n\\x1b[31mb');
});

test('bytes that aren’t UTF-8 are escaped', () => {
  expect(inLine('/a/\xff')).toBe('/a/\\xff');
  expect(inLines('a\n\xff\x00', 100)).toBe('a\n\\xff\\x00');
});

test('a long key is cut between two characters', () => {
  expect(inLine(encoded('ü'.repeat(10_000)), 5)).toBe('üü…');
});

test('only values that a field for text doesn’t change can be edited', () => {
  expect(isEditable(encoded('zürich\n\tb'))).toBe(true);
  expect(['a\r\nb', '\xff', 'a\0'].map(isEditable)).toEqual([false, false, false]);
});

test('every key has an address', () => {
  const key = Array.from({ length: 256 }, (_, code) => String.fromCharCode(code)).join('');
  expect(fromAddress(toAddress(key))).toBe(key);
  expect(toAddress('/sites/shop cert\xff')).toBe('/sites/shop%20cert%FF');
});

test('escapes every line break of a binary value in a line', () => {
  expect(inLine('\xff\n\n\n')).toBe('\\xff\\x0a\\x0a\\x0a');
});
