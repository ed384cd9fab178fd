import { expect, test } from 'vitest';
import { runToCompletion } from '../../../../../src/lib/index.ts';
import { parseFile } from '../../../../../src/services/drivers/nginx/syntax.ts';

const parse = (text: string) => runToCompletion(parseFile(text));

test.each([
  ['# listen 1;\nlisten 2; # listen 3;', [['2']]],
  ['listen 1 # ; listen 2\n ssl;', [['1', 'ssl']]],
  ['listen a#b a}b a"b;', [['a#b', 'a}b', 'a"b']]],
  [`"listen" 'a b;' "{'}" '';`, [['a b;', "{'}", '']]],
  [String.raw`listen "a\"b\\" a\;b \n\d;`, [['a"b\\', 'a\\;b', '\n\\d']]],
  ['listen a$\u007bb}c;', [['a$\u007bb}c']]],
  ['return "\nlisten 1;\n"; listen\r\n2;', [['2']]],
  ['if ($a = "b") { return 200; } listen 1;', [['1']]],
  [
    "content_by_lua_block { listen = {\"}\", '}'} -- } don't\n --[[ } ]] s = [=[ ]] } ]=] } listen 1;",
    [['1']],
  ],
  ['set_by_lua_block $a { return #t } listen 1;', [['1']]],
])('%j', (text, args) => {
  expect(parse(text)).toEqual({
    directives: args.map((own) => ({ name: 'listen', args: own })),
    isComplete: true,
  });
});

test.each([
  'listen 1',
  'listen "1;',
  'listen "1"a;',
  ';',
  '}',
  'server {',
  'server { listen 1 }',
  'content_by_lua_block { s = [[ }',
  'content_by_php_block { }',
  'a {'.repeat(100_000),
  `a ${'b'.repeat(1_000_000)};`,
])("the parser stops at what it doesn't understand: %#", (text) => {
  expect(parse(text).isComplete).toBe(false);
});

test('a large file is parsed in slices, and only what confetd uses is kept', () => {
  const text = `map $a $b { ${'key value;\n'.repeat(10_000)} } server { location / { root a; } }`;
  expect([...parseFile(text)].length).toBeGreaterThan(20);
  expect(parse(text).directives).toEqual([{ name: 'server', args: [], block: [] }]);
});
