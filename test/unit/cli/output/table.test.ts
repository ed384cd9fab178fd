import { expect, test } from 'vitest';
import { table } from '../../../../src/cli/output/table.ts';
import { humanBytes } from '../../../../src/lib/text/human-bytes.ts';

test('a table counts characters, not bytes', () => {
  expect(table(['a', 'bcd'], [['ü☃', '1']])).toBe(
    ['+----+-----+', '| A  | BCD |', '+----+-----+', '| ü☃ |   1 |', '+----+-----+', ''].join('\n'),
  );
});

test('as in etcdctl, a wide character takes two columns, and a combining mark none', () => {
  const rows = table(['name'], [['名前'], ['e\u0301']]).split('\n');
  expect(rows.slice(1, 5)).toEqual(['| NAME |', '+------+', '| 名前 |', '|    e\u0301 |']);
});

test.each([
  [9, '9 B'],
  [999, '999 B'],
  [24_576, '25 kB'],
  [1_234_567, '1.2 MB'],
  [99_999_999, '100 MB'],
])('a size of %d bytes is shown as %s', (bytes, text) => expect(humanBytes(bytes)).toBe(text));
