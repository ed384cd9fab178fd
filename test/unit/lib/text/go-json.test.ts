import { describe, expect, test } from 'vitest';
import { goJson, goJsonString } from '../../../../src/lib/text/go-json.ts';

describe('goJson', () => {
  test('keeps the order of fields, omits undefined ones, and writes 64-bit numbers and base64', () => {
    const value = { id: 2n ** 63n, none: undefined, bytes: Buffer.from('<&>'), list: [1.5, null, true, '<'] };
    expect(goJson(value)).toBe('{"id":9223372036854775808,"bytes":"PCY+","list":[1.5,null,true,"\\u003c"]}');
  });
});

describe('goJsonString', () => {
  test.each([
    ['plain text', 'a "b"\n', '"a \\"b\\"\\n"'],
    ['characters that are unsafe in HTML', '<>&\u2028\u2029', '"\\u003c\\u003e\\u0026\\u2028\\u2029"'],
    ['a surrogate pair', '😀', '"😀"'],
    ['a lone surrogate', '<\udc80', '"\\u003c\\ufffd"'],
    ['text that looks like an escaped surrogate', '<\\udc80', '"\\u003c\\\\udc80"'],
  ])('quotes %s', (_name, text, expected) => {
    expect(goJsonString(text)).toBe(expected);
  });
});
