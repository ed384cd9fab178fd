import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { formatKeysFile } from '../../../../src/backends/file/format.ts';
import { parseKeysFile } from '../../../../src/backends/file/keys-file.ts';
import { byteText } from '../../../../src/lib/text/byte-text.ts';
import { anyText } from '../../../support/any-text.ts';
import { VALUE_AND_CHILDREN } from '../../../support/messages.ts';

function formatWhole(keys: ReadonlyMap<string, string>, language: 'yaml' | 'json') {
  const { chunks, flatBecause } = formatKeysFile(keys, language);
  return { text: [...chunks].join(''), flatBecause };
}

const format = (keys: Record<string, string>) => formatWhole(new Map(Object.entries(keys)), 'yaml');

test('the nested form quotes only what would be read as something else', () => {
  const keys = {
    '/app/<<': 'yes',
    '/app/__proto__/mode': '0777',
    '/app/empty': '',
    '/app/host': 'db.example.com:5432',
    '/app/limit': '1e3',
    '/app/pem': '-----BEGIN X-----\nQUJD\n-----END X-----\n',
    '/app/ports/0': '80',
  };
  expect(format(keys)).toEqual({
    flatBecause: undefined,
    text: `app:
  "<<": "yes"
  "__proto__":
    mode: "0777"
  empty: ""
  host: db.example.com:5432
  limit: "1e3"
  pem: |
    -----BEGIN X-----
    QUJD
    -----END X-----
  ports:
    - 80
`,
  });
});

test.each([
  [{ a: '1' }, `the key "a" doesn't begin with a slash`, '- key: a\n  value: 1\n'],
  [{ '/a/../b': '1' }, `the key "/a/../b" isn't a plain path`, '- key: /a/../b\n  value: 1\n'],
  [{ '/a': '\udcff' }, `the value of "/a" isn't UTF-8`, '- key: /a\n  value_base64: "/w=="\n'],
  [
    { '/a': '1', '/a/b': '2' },
    `the key "/a" ${VALUE_AND_CHILDREN}`,
    '- key: /a\n  value: 1\n- key: /a/b\n  value: 2\n',
  ],
])('%j needs the flat form', (keys, flatBecause, text) => {
  expect(format(keys)).toEqual({ flatBecause, text });
});

test('lists are indented below their names, and their items begin beside the dash', () => {
  const keys = { '/l/0/0': 'a', '/l/0/1': 'b\n\nc', '/l/1/x': '1', '/l/1/y/0': '2' };
  expect(format(keys).text).toBe(
    'l:\n  - - a\n    - |-\n      b\n\n      c\n  - x: 1\n    "y":\n      - 2\n',
  );
  const json = { l: [['a', 'b\n\nc'], { x: '1', y: ['2'] }] };
  expect(formatWhole(new Map(Object.entries(keys)), 'json').text).toBe(
    `${JSON.stringify(json, undefined, 2)}\n`,
  );
});

test.each(['yaml', 'json'] as const)('a large file of %s is never held as a whole', (language) => {
  const keys = new Map(Array.from({ length: 5_000 }, (_, at) => [`/data/k${at}`, 'v'.repeat(200)]));
  const sizes = [...formatKeysFile(keys, language).chunks].map(({ length }) => length);
  expect(sizes.length).toBeGreaterThan(10);
  expect(Math.max(...sizes)).toBeLessThan(100_000);
});

const WORDS = [
  ...[
    'yes',
    'n',
    'true',
    'null',
    '~',
    '0',
    '1',
    '007',
    '1e3',
    '0x1f',
    '1_0',
    '1.10',
    '.inf',
    '12345678901234567890',
  ],
  ...[
    '<<',
    '__proto__',
    'constructor',
    'toJSON',
    '---',
    '...',
    '.',
    'a',
    'k'.repeat(1100),
    '\ufeff',
    '\u0085',
    '\u00a0',
  ],
  ...' \t\n\n\n\r#:-?*&!|>%@`\'"\\{[,'.split(''),
];
const word = fc.constantFrom(...WORDS);
const text = fc.oneof(
  word,
  fc.array(word, { maxLength: 6 }).map((words) => words.join('')),
  fc.array(word, { maxLength: 4 }).map((lines) => lines.join('\n')),
  anyText(),
);
const bytes = fc.uint8Array({ maxLength: 6 }).map(byteText);
const path = fc.array(text, { minLength: 1, maxLength: 3 }).map((segments) => `/${segments.join('/')}`);
const keySets = fc.oneof(
  fc.array(fc.tuple(path, text), { maxLength: 4 }),
  fc.array(fc.tuple(fc.oneof(path, text, bytes).filter(Boolean), fc.oneof(text, bytes)), { maxLength: 4 }),
);

test.each(['yaml', 'json'] as const)('any keys are read back from %s exactly', async (language) => {
  const forms = new Set<string>();
  const property = fc.property(keySets, fc.boolean(), async (entries, strict) => {
    const keys = new Map(entries);
    const { text, flatBecause } = formatWhole(keys, language);
    if (keys.size > 0) forms.add(flatBecause === undefined ? 'nested' : 'flat');
    const read = await parseKeysFile(text, { name: 'keys', isJson: language === 'json', strict });
    const nothingElse = { nulls: new Set(), converted: new Set(), ignored: undefined, isBlank: false };
    const emptyDirectories = keys.size === 0 ? [''] : [];
    expect(read).toEqual({ name: 'keys', keys, lists: expect.any(Map), emptyDirectories, ...nothingElse });
  });
  await fc.assert(property, { numRuns: 1_000 });
  expect(forms.size).toBe(2);
});
