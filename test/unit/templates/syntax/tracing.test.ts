import { describe, expect, test } from 'vitest';
import type { RefusedValue } from '../../../../src/templates/index.ts';
import { compile as compileGo } from '../engines/gotemplate/support.ts';
import { compile, renderContext } from '../support.ts';
import { type Language, outcome, REFUSED, RENDERERS } from './support.ts';

const files = {
  'p.hbs': 'a {{getv "/v"}};',
  'p.tmpl': 'a {{getv "/v"}};',
  'end.hbs': '{{this}}',
  'end.tmpl': '{{.}}',
};

/** Each of these gives `a VALUE;` for nginx. */
const BOTH = [
  '{{printf "a %s;" V}}',
  '{{printf "%s %-1v%s" "a" V ";"}}',
  '{{print "a " V ";"}}',
  '{{join (list "a" (print V ";")) " "}}',
  '{{join (sortAlpha (append (list "a") (print V ";"))) " "}}',
  '{{replace "a X;" "X" V -1}}',
  '{{replace (print "a " V "!") "!" ";" 1}}',
  '{{trimSuffix (print "a " V ";,") ","}}',
  '{{toLower (printf "A %s;" V)}}',
  '{{last (split (printf "x,a %s;" V) ",")}}',
  'a {{V}}{{default ";" ""}}',
  'a {{V}}{{getv "/none" ";"}}',
  'a {{V}}{{ternary ";" "" true}}',
  'a {{V}}{{index (dict "end" ";" "v" V) "end"}}',
  'a {{index (dict "end" ";" "v" V) "v"}};',
  'a {{V}}{{first (split ";," ",")}}',
  'a {{toLower V}};',
  '{{join (where "." true (list "a" "" (print V ";"))) " "}}',
  '{{join (values (where "." true (dict "a" "a" "b" "" "c" (print V ";")))) " "}}',
  '{{join (pluck "w" (dict "x" (dict "w" "a") "y" (dict "w" (print V ";")))) " "}}',
  '{{join (typed (list "a" (print V ";"))) " "}}',
  'a {{typed V}}{{typed ";"}}',
  'a {{valid V "/(?s).*/"}};',
  'a {{base64Decode (base64Encode (print V))}};',
];
const TEMPLATES: Record<Language, readonly string[]> = {
  go: [
    ...BOTH,
    '{{$end := ";"}}a {{V}}{{$end}}',
    '{{$s := "a"}}{{range list V}}{{$s = printf "%s %s;" $s .}}{{end}}{{$s}}',
    '{{range list "a " V ";"}}{{.}}{{end}}',
    '{{with dict "v" V "end" ";"}}a {{.v}}{{.end}}{{end}}',
    '{{define "d"}}a {{.v}}{{.end}}{{end}}{{template "d" dict "v" V "end" ";"}}',
    '{{include "p.tmpl"}}',
    '{{include "p.tmpl" | trim | raw}}',
    'a {{V}}{{include "end.tmpl" ";"}}',
    'a {{V}}{{or "" ";"}}',
  ],
  handlebars: [
    ...BOTH,
    '{{#each (list "a " V ";")}}{{this}}{{/each}}',
    '{{#each (list "a " V ";") as |part|}}{{part}}{{/each}}',
    '{{#with (dict "v" V "stop" ";")}}a {{v}}{{#with v}}{{../stop}}{{/with}}{{/with}}',
    '{{#*inline "d"}}a {{x}}{{stop}}{{/inline}}{{> d x=V stop=";"}}',
    '{{> p}}',
    '{{{trim (include "p")}}}',
    'a {{V}}{{> end ";"}}',
    'a {{V}}{{lookup (dict "stop" ";") "stop"}}',
  ],
};

describe.each(['go', 'handlebars'] as const)('%s', (language) => {
  test.each(TEMPLATES[language])('%s keeps its own punctuation, and checks the value', async (template) => {
    for (const value of ['b', 'b(c)'])
      expect(await outcome(language, 'nginx', template, value, { files })).toBe(`a ${value};`);
    // The last one looks like a placeholder.
    for (const value of ['b; c', 'b;', 'b\x000\x00'])
      expect(await outcome(language, 'nginx', template, value, { files }), value).toBe(REFUSED);
  });

  test.each([
    'a {{join (list V "b") ";"}};',
    'a {{printf "%s;" V}}',
    'a {{trimSuffix (print V V) ";"}}',
    'a {{ternary ";" V false}}',
  ])("in %s, a value that equals the template's text is still a value", async (template) =>
    expect(await outcome(language, 'nginx', template, ';')).toBe(REFUSED),
  );

  test("a raw value can't forge a placeholder", async () => {
    const keys = { '/w': '(' };
    expect(await outcome(language, 'nginx', 'a {{getv "/w"}}; {{raw V}}', '\x000\x00;', { keys })).toBe(
      'a (; \x000\x00;',
    );
  });

  test('functions see the real bytes', async () => {
    const template = `a {{len (include "p.${language === 'go' ? 'tmpl' : 'hbs'}")}};`;
    expect(await outcome(language, 'nginx', template, ';;', { files })).toBe('a 5;');
  });

  test('escape works within a composed text, but not as the input of another function', async () => {
    expect(await outcome(language, 'nginx', '{{printf "a %s;" (escape V)}}', ';')).toBe('a ";";');
    await expect(outcome(language, 'nginx', 'a {{b64enc (escape V)}};', ';')).rejects.toThrow(
      'apply escape last',
    );
  });

  test('a template with the #! of a shell is a script', async () => {
    const keys = { '/v': 'a;b' };
    await expect(RENDERERS[language]('#!/bin/sh\nA={{getv "/v"}}', { keys })).rejects.toThrow('syntax shell');
    expect(await RENDERERS[language]('A={{getv "/v"}}', { keys })).toBe('A=a;b');
  });
});

describe('a snippet', () => {
  const snippet = 'a;\nb "<c";\n';
  test.each([
    ['nginx', 'x {\n  {{V}}\n}', true],
    ['nginx', '{{V}}{{V}}\n{{V}}', true],
    ['nginx', 'x;\n{{getv "/word"}}{{V}}{{getv "/word"}}\n', true],
    ['nginx', 'x;\nword{{V}}\n', false],
    ['nginx', 'x;\n{{indent 2 V}}', true],
    ['nginx', 'x;\n{{replace V "a" "z" -1}}', true],
    ['nginx', 'x;\n{{regexReplaceAll "(?m)^(.*)$" V "  $1"}}', true],
    ['nginx', 'x;\n{{base64Decode (replace (base64Encode V) "-" "+" -1)}}', true],
    ['nginx', 'server_name\n  {{V}}\n;', false],
    ['nginx', 'x; {{V}}', false],
    ['shell', 'run \\\n  {{V}}', false],
    ['yaml', 'a:\n  {{V}}\n  {{V}}\n', true],
    ['yaml', 'a: [\n  {{V}}\n]', false],
    ['toml', 'a = [\n  {{V}}\n]', false],
    ['xml', '<a>\n{{V}}\n</a>', false],
    ['json', '{{V}}\n', true],
    ['lines', '# x\n{{V}}', true],
    ['lines', '\ufeff{{V}}\r\nx', true],
  ] as const)('in %s %j is raw in Go: %s', async (syntax, template, isRaw) => {
    expect((await outcome('go', syntax, template, snippet, { keys: { '/word': 'a' } })) !== REFUSED).toBe(
      isRaw,
    );
  });

  test.each([
    '{{printf "a %s;" V | repeat 1}}',
    '{{base (printf "x/a %s;" V)}}',
    '{{regexFind "a.*" (printf "x a %s;" V)}}',
    '{{regexReplaceAll "(.+)" V "a $1;"}}',
    '{{range split (printf "a %s;" V) "|"}}{{.}}{{end}}',
  ])("isn't what %s makes of a value and the template's text", async (template) => {
    for (const value of ['b', '*.b'])
      expect(await outcome('go', 'nginx', template, value)).toBe(`a ${value};`);
    expect(await outcome('go', 'nginx', template, 'b; c')).toBe(REFUSED);
  });

  test('needs three braces in Handlebars', async () => {
    expect(await outcome('handlebars', 'nginx', '{{V}}', snippet)).toBe(REFUSED);
    expect(await outcome('handlebars', 'nginx', '{{{v}}}', snippet)).toBe(snippet);
  });
});

test("a value's final line break passes in Go where the line ends anyway, and is dropped in Handlebars", async () => {
  expect(await outcome('go', 'haproxy', 'a {{V}}\n', 'b\n')).toBe('a b\n\n');
  expect(await outcome('go', 'haproxy', 'a {{V}} c\n', 'b\n')).toBe(REFUSED);
  expect(await outcome('handlebars', 'haproxy', 'a {{V}} c\n', 'b\n')).toBe('a b c\n');
});

describe('the error', () => {
  const errorOf = async (source: string, value: string, more: object = {}) => {
    const template = await compile(source);
    try {
      template.render({ ...renderContext({ syntax: 'nginx', keys: { '/app/v': value } }), ...more });
    } catch (error) {
      return error as Error & { summary: string };
    }
    throw new Error('nothing was refused');
  };

  test('names the tag, the key, the character, the syntax and a cure', async () => {
    const { message, summary } = await errorOf('a 1;\nb {{app.v}};', 'secret;');
    expect(message).toBe(
      't.hbs:2:5: app.v: the value has ";", which would be read as syntax in a directive, outside of quotes (syntax nginx, because the test says so): if the value is plain text, write {{escape …}}; if it is already written for this file, write {{{…}}} (while processing "/app/v")',
    );
    expect(summary).toBe(message.replace('";"', '…'));
  });

  test.each([
    ['a x={{app.v}};', ';', 'put double quotes around'],
    ['a {{app.v}};', '$a', 'if the value names a variable, write {{{…}}}'],
    ['a {{app.v}};', '$a', '{{{valid … "/[$][a-z0-9_]+/"}}}'],
    [
      'a {{app.v}};',
      '"a"',
      'plain text, write {{escape …}}; if it is already written for this file, write {{{…}}}',
    ],
    ['a {{escape app.v}};', 'Only $5', 'see "A dollar sign in nginx"'],
    ['a {{app.v}};', '\x01', 'if it is meant as syntax, write {{{…}}}'],
    ['{{app.v}}', 'a;', 'if it is meant as whole lines, write {{{…}}}'],
    ['a "{{quote app.v}}";', 'a', 'write {{escape …}} instead of quote'],
    [
      '{{printf "a %s;" app.v}}',
      ';',
      "write (escape …) around each value, but not around the template's text",
    ],
    ['{{title (printf "a %s;" app.v)}}', 'b;', "move the template's own text out of the tag"],
    ['a {{escape app.v}};', '$a', `has "$", which escape can't write`],
    ['{{#with (json app.v)}}a {{b}};{{/with}}', '{"b": "\\"a"}', '(while processing "/app/v")'],
    ['a {{app.v}};\nb {{app.v}};', ';', '; values are also refused at t.hbs:2:5'],
  ])('for %j and %j says %s', async (source, value, part) => {
    expect((await errorOf(source, value)).message).toContain(part);
  });

  test.each([
    ['json', '[{{app.v}}]', 'eighty', 'the value has a bare word'],
    ['json', '{"a": {{app.v}} }', '', 'give it a value or a default'],
    ['lines', 'A={{shquote app.v}}', 'a\nb', "set syntax to the file's format"],
  ])('in %s %j with %j says %s', async (name, source, value, part) => {
    expect((await errorOf(source, value, { syntax: { name, reason: '' } })).message).toContain(part);
  });

  test.each([
    ['A={{app.v}}', 'a b', 'write {{escape …}}'],
    ['A="{{escape app.v}}"', '$a', 'make {{escape …}} the whole value, without quotes'],
    ['A={{escape app.v}}', "'$a", 'if only a shell reads the file, set syntax = "shell"'],
  ])('for %j and %j in a .env file says %s', async (source, value, part) => {
    const { message } = await errorOf(source, value, {
      syntax: { name: 'shell', reason: '', isEnvFile: true },
    });
    expect(message).toContain(part);
    expect(message).toContain('if docker run --env-file reads it, set syntax = "lines"');
  });

  test('is available for each refused value', async () => {
    const template = await compileGo('{{range gets "/*"}}\na {{.Value}};{{end}}');
    const refused: RefusedValue[] = [];
    const context = renderContext({ syntax: 'nginx', keys: { '/a': ';', '/b': '1', '/c': '{' } });
    expect(() => template.render({ ...context, onRefusal: (value) => refused.push(value) })).toThrow('"/a"');
    expect(refused.map(({ tag, text }) => [tag, text])).toEqual([
      ['t.tmpl:2:4', ';'],
      ['t.tmpl:2:4', '{'],
    ]);
    expect(refused[1]?.error().message).toMatch(
      /^template: t.tmpl:2:4: .* at <.Value>: .*\{\{… \| escape\}\}.*"\/c"/,
    );
  });
});
