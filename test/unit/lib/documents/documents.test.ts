import { describe, expect, test } from 'vitest';
import { JsonError, readJson, readYaml, Unquoted } from '../../../../src/lib/documents/index.ts';

describe.each([readJson, readYaml])('%o', (read) => {
  test.each(['1.10', '1e+21', '1E3', '-0', '12345678901234567890'])('keeps the text %s', (number) => {
    expect(read(`{"a": ${number}}`).root).toEqual(new Map([['a', new Unquoted(number)]]));
  });

  test.each(['{"a": "x", "a": "x"}', String.raw`{"b": {"a": "\\", "\u0061": "y"}}`])(
    'finds the repeated name in %s',
    (text) => {
      expect(read(text).ignored?.position?.line).toBe(1);
    },
  );

  test('refuses a text that is too long, or nested too deeply', () => {
    expect(() => read(' '.repeat((16 << 20) + 1))).toThrow('larger than 16 MiB');
    expect(() => read(`${'['.repeat(20_000)}${']'.repeat(20_000)}`)).toThrow(/depth|stack/);
  });
});

test('readJson accepts the same texts as JSON.parse, when a character is removed or replaced', () => {
  const valid = String.raw`{"a\"\u00e9": [0, -1.5e+3, true, null, {}, []], "b": "\\"}`;
  for (let at = 0; at < valid.length; at++) {
    for (const char of ['', ...'"\\,:{}[]0-.e \n\f'.split('')]) {
      const text = valid.slice(0, at) + char + valid.slice(at + 1);
      try {
        JSON.parse(text);
      } catch {
        expect(() => readJson(text), text).toThrow(JsonError);
        continue;
      }
      expect(readJson(text).root, text).toBeInstanceOf(Map);
    }
  }
});

test('readYaml refuses too many tokens before it parses them', () => {
  expect(() => readYaml(`[${'[[]],'.repeat(450_000)}]`)).toThrow('more YAML than 500000 lines');
}, 30_000);
