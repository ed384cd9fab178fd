import { expect, test } from 'vitest';
import { jsonLine } from '../../../../src/cli/output/json-line.ts';

test('a backslash before b or f is not a control character', () => {
  const text = 'C:\\bin\\foo \\\b';
  expect(JSON.parse(jsonLine(text))).toBe(text);
});

test('writes 64-bit numbers unquoted, bytes as base64, and the escapes of Go', () => {
  expect(
    jsonLine({
      id: 10276657743932975437n,
      bytes: Buffer.from('<&>'),
      text: '<&>\b',
      none: undefined,
      list: [],
    }),
  ).toBe('{"id":10276657743932975437,"bytes":"PCY+","text":"\\u003c\\u0026\\u003e\\u0008","list":[]}\n');
});
