import { expect, test } from 'vitest';
import { type Json, JsonNumber, JsonReader } from '../../../../src/server/json-gateway/json-reader.ts';

/** The value as JSON.parse returns it. */
function plain(value: Json | undefined): unknown {
  if (value instanceof Map) return Object.fromEntries([...value].map(([name, item]) => [name, plain(item)]));
  if (Array.isArray(value)) return value.map(plain);
  return value instanceof JsonNumber ? Number(value.text) : value;
}

test.each([
  '{"a":[1,-2.5e3,0,true,false,null,"x"],"b":{},"c":[],"":""}',
  ' { "a" : [ 1 , 2 ]\n,\t"b":\r"" } ',
  String.raw`{"\"\\\u00e4\n":"\\","é":"\\\\\"","long":"${'x'.repeat(500)}\""}`,
  '"text"',
  '7',
])('reads %j like JSON.parse', (text) => {
  const reader = new JsonReader(text);
  expect(plain(reader.next())).toEqual(JSON.parse(text));
  expect(reader.next()).toBeUndefined();
});

test('reads one value after the other, and all digits of a number', () => {
  const reader = new JsonReader('{"ID":7587878787878787878}{} 3\n');
  expect(reader.next()).toEqual(new Map([['ID', new JsonNumber('7587878787878787878')]]));
  expect(reader.next()).toEqual(new Map());
  expect(reader.next()).toEqual(new JsonNumber('3'));
  expect(reader.next()).toBeUndefined();
});

test.each([
  ['nonsense', "invalid character 'o' in literal null (expecting 'u')"],
  ['{"a":1,}', "invalid character '}' looking for beginning of object key string"],
  ['{a:1}', "invalid character 'a' looking for beginning of object key string"],
  ['{"a" 1}', "invalid character '1' after object key"],
  ['{"a":1 2}', "invalid character '2' after object key:value pair"],
  ['[1 2]', "invalid character '2' after array element"],
  ['[1,]', "invalid character ']' looking for beginning of value"],
  ['[1.x]', "invalid character 'x' after decimal point in numeric literal"],
  ['["a\nb"]', String.raw`invalid character '\n' in string literal`],
  [String.raw`["\x"]`, "invalid character 'x' in string escape code"],
  ['{"a":', 'unexpected EOF'],
  ['{"a":"b', 'unexpected EOF'],
  ['{"a":1', 'unexpected EOF'],
  [`["${'x'.repeat(10_000)}\n"]`, 'invalid string or numeric literal'],
  ['['.repeat(100_000), 'exceeded max depth'],
  [`[${'0,'.repeat(100)}0]`, 'the request has more than 100 JSON values'],
])('rejects %j', (text, message) => {
  expect(() => new JsonReader(text, text.startsWith('[0') ? 100 : undefined).next()).toThrow(message);
});
