import { expect, test } from 'vitest';
import { openDocument } from '../../../../../src/render/confdir/toml/fields.ts';

const read = (text: string) => openDocument(Buffer.from(text, 'latin1'), 'a.toml', [])?.table;

test.each([
  ['a = 1 # caf\xe9 \x01\r\nb = 2', { a: 1, b: 2 }],
  ['a = { b = 1, }', { a: { b: 1 } }],
  ['gid = 033\n  UID=00', { gid: 33, UID: 0 }],
])('what only the parser of confd accepts is read as confd reads it: %j', (text, table) => {
  expect(read(text)).toEqual(table);
});

test.each(['"', "'", '"""', "'''"])('text in %s stays as it is', (quote) => {
  const value = `a, } # b${quote.length === 3 ? '\ngid = 033\n# "c\' d' : ''}`;
  expect(read(`# it's\na = ${quote}${value}${quote} # \xe9`)).toEqual({ a: value });
});

test('an escaped quote does not end a text', () => {
  expect(read(String.raw`a = "\" # , }"`)).toEqual({ a: '" # , }' });
});

test.each(['mode = 0644', 'a = "\xe9"', '# a\0\0\0', '# a\rb = 1', 'a = { b = 1,, }'])(
  'what may be a mistake or a damaged file is still refused: %j',
  (text) => {
    expect(read(text)).toBeUndefined();
  },
);
