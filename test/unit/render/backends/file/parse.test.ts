import { describe, expect, test } from 'vitest';
import { parseText } from '../../../../../src/render/backends/file/parse.js';

// The slow YAML parser returns a Map, and JSON.parse a plain object.
describe.each([
  ['a .json file', true],
  ['standard input', false],
])('strict parsing of JSON from %s', (_origin, isJson) => {
  test.each([
    '{"a": "x y", "b": [1, 2.5, true, null]}',
    '{\r\n\t"a" : {\r\n\t\t"b" : "1e+21,"\r\n\t}\r\n}\r\n',
    String.raw`{"\/a": "\u00e9 \" : \\", "b": ""}`,
    '{"2": "x", "1": "y"}',
  ])('takes no YAML parser for %j', async (text) => {
    expect(await parseText(text, isJson, true)).toEqual({ value: JSON.parse(text) });
  });

  test.each(['1.10', '1e+21', '1E3', '-0', '12345678901234567890'])('keeps the text %s', async (number) => {
    expect(await parseText(`{"a": ${number}}`, isJson, true)).toEqual({ value: new Map([['a', number]]) });
  });

  test.each(['{"a": "x", "a": "x"}', String.raw`{"b": {"a": "\\", "\u0061": "y"}}`])(
    'finds the repeated name in %s',
    async (text) => {
      expect((await parseText(text, isJson, true)).error?.line).toBe(1);
    },
  );
});

test('YAML that begins like JSON is still YAML', async () => {
  expect(await parseText('{"a": b}', false, true)).toEqual({ value: new Map([['a', 'b']]) });
});
