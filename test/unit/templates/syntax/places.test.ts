import { describe, expect, test } from 'vitest';
import type { FileSyntax, Syntax } from '../../../../src/lib/syntax/index.ts';
import { outcome, REFUSED } from './support.ts';

const ENV: FileSyntax = { name: 'shell', reason: 'the test says so', isEnvFile: true };
const UNKNOWN: FileSyntax = { name: 'lines', reason: 'the test says so', isUnknown: true };

/** A template with one tag, the values that it prints unchanged, and those that it refuses. */
type Row = readonly [
  Syntax | FileSyntax,
  template: string,
  passes: readonly string[],
  refused: readonly string[],
];

const ROWS: readonly Row[] = [
  [
    'nginx',
    'a {{V}};',
    ['1m', 'a b', 'a\nb', String.raw`\.(css|js)$`, 'a#b', 'a"b', '[::1]', ''],
    ['1m; b', 'a {', '"a"', 'a #b', '}', '$host', 'a\\', 'a\\n', 'a\x01'],
  ],
  ['nginx', 'a x={{V}};', ['1', ' b'], ['1 down']],
  ['nginx', 'a "{{V}}";', ['a;b {', String.raw`\d{4}`, "it's"], ['a"', '$a', 'a\\', 'a\nb']],
  ['nginx', "a '{{V}}';", ['a"'], ["a'"]],
  ['nginx', '# {{V}}\na;', ['a; "'], ['a\nb']],
  ['nginx', 'a_by_lua_block { x("{{V}}") } b;', ['$a }'], ['"', '\\']],
  ['nginx', 'a_by_lua_block { x({{V}}) }', ['12'], ['f()', 'a b']],
  ['nginx', 'a_by_lua_block { x([[{{V}}]]) }', ['"'], [']]']],
  ['nginx', 'a_by_lua_block { x("}") } b {{V}};', ['(a)'], ['a;']],
  ['haproxy', 'server a {{V}} check', ['a b', 'a;{', '$a', '5%'], ['a\nb', '"', "'", 'a#', 'a\\']],
  ['haproxy', 'a "{{V}}"', ["a #'"], ['"', '$a', '\\n']],
  ['haproxy', "a '{{V}}'", ['"$a\\'], ["'"]],
  ['haproxy', 'http-request set-header A {{V}}', ['a!'], ['%[src]']],
  ['haproxy', 'http-request deny if { path {{V}} }', ['/a%20b'], ['#']],
  ['haproxy', 'http-request set-var(txn.a) str({{V}})', ['a!'], ['a),lower(']],
  ['haproxy', 'http-request deny unless { src {{V}} }', ['::1 ::2', 'for'], ['::1 } or { always_true', '}']],
  ['haproxy', 'use_backend a if b {{V}}', ['c'], ['or', 'OR c', '|| c', '! c', '!c']],
  ['haproxy', 'use_backend a if !{{V}}', ['c'], ['!c']],
  ['haproxy', 'use_backend a if !{ path {{V}} }', ['!c'], ['}']],
  ['haproxy', 'http-request deny {{V}}', ['deny_status 404'], ['if', 'unless a']],
  ['haproxy', 'server {{V}} a:80', ['or'], []],
  ['haproxy-map', '{{V}} b', ['a#'], ['a b', '#a']],
  ['haproxy-map', 'a {{V}}', ['b #"c'], ['b\nc d', ' b']],
  ['haproxy-list', '/{{V}}', ['a b#'], ['a\nb']],
  ['json', '{"a": "{{V}}"}', ["a: 'b'"], ['"', '\\', '\t', 'a\nb']],
  ['json', '{"a": {{V}}}', ['1', '-1.5', 'null', '{"b":\n1}', '"a"'], ['a', '007', '1, "b": 2', '10.0.0.1']],
  ['json', '{"a": {{V}}, "b": 1}', ['1'], ['']],
  ['json', '[1,\n  {{V}}\n]', ['1'], ['']],
  ['json', '{"a": ":{{V}},", "b": 1}', [''], []],
  ['json', '{"a": 1{{V}} }', [''], []],
  ['toml', 'a = {{V}}\nb = 1', ['1'], ['']],
  ['toml', 'a = [{{V}}]', [''], []],
  ['yaml', 'b: {{V}}', ['{"a": [1, null]}', '[{"a": "#"}]', 'Total:\xa05', '\xa0a'], ['{a: 1}', '[1], [2]']],
  ['yaml', 'a: Total:\xa0{{V}}', ['"'], []],
  ['json', '[{{V}}]', ['', '1, 2', '"a", "b"'], ['1], [2']],
  [
    'yaml',
    'a: {{V}}',
    ['a#b', 'a b', 'http://a', '-1', 'a,[b]', "['a', 'b']", ''],
    ['a #b', 'a: b', 'a:', '*a', '"a"', '- a', '[::1]:80', 'a\nb', 'a '],
  ],
  ['yaml', '- host:{{V}}', ['80'], ['', ' a']],
  ['yaml', 'a: [b, {{V}}]', ['a b'], ['a,b', 'a]', '{a']],
  ['yaml', '{"a":{{V}}}', ['1'], ['"a']],
  ['yaml', 'a: "{{V}}"', ["a #'"], ['"', '\\']],
  ['yaml', "a: '{{V}}'", ['"\\'], ["'"]],
  ['yaml', 'a: it\'s\n  "{{V}}"', ['"'], ['a: b']],
  ['yaml', 'a: |\n  {{V}}\nb: 1', ['a: "b #c'], ['a\nb', 'a\n  b', ' a']],
  ['yaml', 'a: |\n  x\nb: x{{V}}', ['"'], ['a #b']],
  ['toml', 'a = "{{V}}"', ["a #'"], ['"', '\\']],
  ['toml', "a = '''{{V}}'''", ['a\n"b\\'], ["'"]],
  ['toml', 'a = {{V}}', ['1.5', '2027-01-05', "['a']", '"a"'], ['a', '1 #', '1\nb = 2']],
  ['toml', '[a.{{V}}]', ['b-c'], ['b.c', 'b]']],
  ['xml', '<a>{{V}}</a>', ['"a"\nb >'], ['<', '&amp;', ']]>']],
  ['xml', '<a b="{{V}}"/>', ["'>"], ['"', '<', '\t']],
  ['xml', '<!-- {{V}} -->', ['<&'], ['-->']],
  ['xml', '<a><![CDATA[{{V}}]]></a>', ['<&'], [']]>']],
  [
    'shell',
    'A={{V}}',
    ['a@b%+=:,./_-', '?a=*', '[::1]:80', '{a,b}!^~'],
    ['a;b', 'a b', '$a', '~', 'a:~', 'a\nb'],
  ],
  ['shell', 'export B=1 A="a"{{V}}', ['[::1]'], ['{a,b}']],
  ['shell', 'run {{V}}', ['a b'], ['a|b']],
  ['shell', 'run A={{V}}', ['a'], ['*']],
  ['shell', 'run \\\n  A={{V}}', ['a'], ['*']],
  ['shell', 'A=1 run {{V}}', ['a'], ['*']],
  ['shell', 'B=(\n  A={{V}}\n)', ['a'], ['*']],
  [ENV, 'A={{V}}', ['postgres://u:p@h/db?sslmode=require', '[::1]:80'], ['a#b', '~', 'a&b', 'a\xa0']],
  [ENV, 'A="{{V}}"', ["it's #\\d"], ['$', 'a\\n']],
  [ENV, "A='{{V}}'", ['$a"'], [`\${a}`, 'a\\\\b']],
  [UNKNOWN, 'a {{V}}', ['";'], ['a\nb']],
  ['shell', 'A="{{V}}"', ["a; '\n\\d"], ['"', '$a', '`', 'a\\']],
  ['shell', "A='{{V}}'", ['"$a\\'], ["'"]],
  ['shell', 'A="$(run {{V}})"', ['a'], ['a;b']],
  ['shell', 'cat <<END\n{{V}}\nEND\n', ['a; "b"\nc'], ['END', 'a\nEND\nb', '$a']],
  ['properties', 'a={{V}}', ['a=b #c'], ['a\\b', ' a', 'a\nb']],
  ['properties', '{{V}}=b', ['a.b'], ['a b', 'a:b', '#a']],
  ['lines', 'a {{V}}', ['"; $a {\\'], ['a\nb', 'a\rb']],
  ['none', 'a {{V}}', ['";\n\0'], []],
];

/** A template, a value, and the text with `escape`. */
const ESCAPED: readonly (readonly [Syntax | FileSyntax, string, string, string])[] = [
  ['nginx', 'a {{escape V}};', '1m', 'a 1m;'],
  ['nginx', 'a {{escape V}};', 'a; "b"\n.', String.raw`a "a; \"b\"\n.";`],
  ['nginx', 'a {{escape V}};', '', 'a "";'],
  ['nginx', "a '{{escape V}}';", "it's", String.raw`a 'it\'s';`],
  ['nginx', 'a {{escape V}};', '$host', REFUSED],
  ['nginx', 'a x={{escape V}};', 'a;', REFUSED],
  ['nginx', 'add_header A {{escape V}};', 'a\r\nB: c', REFUSED],
  ['haproxy', 'a {{escape V}}', "a #'", String.raw`a a\ \#\'`],
  [
    'haproxy',
    'http-request set-header A "{{escape V}}"',
    '$5%',
    String.raw`http-request set-header A "\$5%%"`,
  ],
  ['json', '[{{escape V}}]', '1', '["1"]'],
  ['json', '["{{escape V}}"]', 'say "hi"', String.raw`["say \"hi\""]`],
  ['yaml', 'a: {{escape V}}', '0123', 'a: "0123"'],
  ['yaml', "a: '{{escape V}}'", "it's", "a: 'it''s'"],
  ['yaml', 'a: |\n  {{escape V}}', 'a\n b', 'a: |\n  a\n   b'],
  ['yaml', 'a: x{{escape V}}', ' #', REFUSED],
  ['toml', '{{escape V}} = {{escape V}}', 'a.b', '"a.b" = "a.b"'],
  ['xml', '<a b="{{escape V}}">{{escape V}}</a>', '<"', '<a b="&lt;&#34;">&lt;"</a>'],
  ['shell', 'A={{escape V}}', "a;'", String.raw`A='a;'\'''`],
  ['shell', 'A="{{escape V}}"', '$a', String.raw`A="\$a"`],
  ['properties', '{{escape V}}={{escape V}}', ' a=\\é', String.raw`\ a\=\\\u00e9=\ a=\\\u00e9`],
  [UNKNOWN, 'a {{escape V}}', 'a_1.:/@+-', 'a a_1.:/@+-'],
  [UNKNOWN, 'a {{escape V}}', 'Xk7;pQ2', REFUSED],
  [ENV, 'A={{escape V}}', 'Xk7$pQ', "A='Xk7$pQ'"],
  [ENV, 'A={{escape V}}', "it's new", `A="it's new"`],
  [ENV, 'A={{escape V}}', "it's $5", REFUSED],
  [ENV, 'A="{{escape V}}"', 'Xk7$pQ', REFUSED],
  [ENV, 'A=x{{escape V}}', 'a b', REFUSED],
  [ENV, 'A={{shquote V}}', "it's", REFUSED],
  ['nginx', 'add_header A {{escape V}};', '5$', REFUSED],
  ['nginx', 'add_header A\n  {{escape V}};', '5$', REFUSED],
  ['nginx', 'add_header A\n  "{{escape V}}";', 'a\r\nB: c', REFUSED],
  ['nginx', 'return 302\n  {{escape V}};', 'a\r\nB: c', REFUSED],
  ['nginx', 'add_header A\n  "a; {{V}}";', '5$', REFUSED],
  ['nginx', 'add_header A\n  {{quote V}};', '5$', REFUSED],
  ['nginx', 'add_header A b;\nlocation ~ {{V}} {}', 'a$', 'add_header A b;\nlocation ~ a$ {}'],
  ['json', '{"a": {{V}} // port\n}', '', REFUSED],
  ['json', '{"a": {{V}} /* port */}', '', REFUSED],
  ['json', '{"a": "http:{{V}}//b"}', '', '{"a": "http://b"}'],
  ['nginx', 'location ~ {{escape V}} {}', 'a$', 'location ~ a$ {}'],
  ['haproxy', 'acl a path -i {{escape V}}', '-Ab3', REFUSED],
  ['haproxy', 'acl a path -- {{escape V}}', '-Ab3', 'acl a path -- -Ab3'],
  ['haproxy', 'use_backend a if { path {{escape V}} }', '}', REFUSED],
  ['haproxy', 'use_backend a if {{escape V}}', '!c', REFUSED],
  ['haproxy', 'use_backend a if !{ path {{escape V}} }', 'or', 'use_backend a if !{ path or }'],
  ['haproxy', 'use_backend a if { path {{escape V}} }', 'or', 'use_backend a if { path or }'],
  ['lines', 'a {{escape V}}', '"', 'a "'],
  ['lines', 'a {{escape V}}', 'a\nb', REFUSED],
  // An encoder counts only where it suits the place.
  ['nginx', 'a {{quote V}};', 'a;"', String.raw`a "a;\"";`],
  ['nginx', 'a "{{quote V}}";', 'a;', REFUSED],
  ['nginx', 'a {{quote V}};', '$a', REFUSED],
  ['shell', 'A={{quote V}}', '$a', REFUSED],
  ['shell', 'A={{shquote V}}', '$a', "A='$a'"],
  ['haproxy', 'http-request set-header A {{shquote V}}', '%a', REFUSED],
  [
    'haproxy',
    'http-request set-header A {{shquote (replace V "%" "%%" -1)}}',
    '%a',
    "http-request set-header A '%%a'",
  ],
  ['yaml', 'a: {{toJson V}}', 'a #b', 'a: "a #b"'],
  ['yaml', 'a: {{toYaml (dict "b" V)}}', '1', REFUSED],
  ['yaml', 'a:{{nindent 2 (toYaml (dict "b" V "c" 1))}}', 'x', 'a:\n  b: x\n  c: 1'],
  ['yaml', 'a: |\n{{indent 2 V}}', 'a\n b', 'a: |\n  a\n   b'],
  ['xml', '<a>{{html V}}</a>', '<', '<a>&lt;</a>'],
  ['json', '[{{squote V}}]', 'a', REFUSED],
];

describe.each(['go', 'handlebars'] as const)('%s', (language) => {
  // Handlebars would read three closing braces as one token.
  const adapt = (template: string): string => template.replace('}}}', '}}{{print "}"}}');

  test.each(ROWS)('%s: %j', async (syntax, template, passes, refused) => {
    for (const value of passes)
      expect(await outcome(language, syntax, adapt(template), value)).toBe(
        template.replace('{{V}}', () => value),
      );
    for (const value of refused)
      expect(await outcome(language, syntax, adapt(template), value), value).toBe(REFUSED);
  });

  test.each(ESCAPED)('%s: %j with %j', async (syntax, template, value, expected) => {
    expect(await outcome(language, syntax, template, value)).toBe(expected);
  });

  test('a template whose lines end with a lone CR writes no punctuation', async () => {
    const result = outcome(language, 'nginx', '# a\rb {{escape V}};\r', ';');
    expect(await result.catch((error: Error) => error.message)).toMatch(
      language === 'go' ? REFUSED : 'a lone CR',
    );
  });

  test("values that touch can't form syntax together", async () => {
    const keys = { '/w': '{a}' };
    expect(await outcome(language, 'nginx', 'a "{{V}}{{getv "/w"}}";', '$', { keys })).toBe(REFUSED);
    expect(await outcome(language, 'yaml', 'a: x{{V}}{{getv "/w"}}', ' ', { keys: { '/w': '#' } })).toBe(
      REFUSED,
    );
  });
});
