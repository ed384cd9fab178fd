import { expect, test } from 'vitest';
import { formatJson } from '../../../../src/ui/model/json.ts';

test('JSON is indented as by JSON.stringify', () => {
  const value = { a: [1, { 'b,{': '"]: \\' }, [], {}], c: null, ü: '[ ]' };
  for (const indent of ['', '\t'])
    expect(formatJson(JSON.stringify(value, null, indent))).toBe(JSON.stringify(value, null, 2));
});

test('only white space changes', () => {
  expect(formatJson('{"2":1.0,"1":12345678901234567890,"1":"\\u00fc"}\n')).toBe(
    '{\n  "2": 1.0,\n  "1": 12345678901234567890,\n  "1": "\\u00fc"\n}\n',
  );
});

test.each(['', '80', '"a"', '{a:1}', '[::1]:80', '['.repeat(40) + ']'.repeat(40)])(
  '%j is not formatted',
  (text) => {
    expect(formatJson(text)).toBeUndefined();
  },
);
