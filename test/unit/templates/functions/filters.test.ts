import { describe, expect, test } from 'vitest';
import * as go from '../engines/gotemplate/support.ts';
import * as handlebars from '../support.ts';

const keys = {
  '/t/a/host': 'a.example',
  '/t/a/live': 'on',
  '/t/a/meta/zone': 'eu\n',
  '/t/b/host': 'b.example',
  '/t/b/live': 'true',
  '/t/b/port': '80',
  '/t/c/host': 'c.example',
  '/t/c/live': 'off',
  '/t/d/port': '81',
  '/t/readme': 'text',
  '/items/0/n': 'x',
  '/items/1/n': 'y',
  '/items/1/up': 'yes',
  '/nodes/a': '{"zone":"eu","weight":3}',
  '/nodes/b': '{"zone":"us"}',
  '/svc/a': '{"labels":{"app.io/name":"x"},"tags":["prod"]}',
  '/dots/a/app.name': 'x',
  '/dots/b/app.name': 'w',
  '/both/a/host': 'a.example',
  '/both/host/host': 'host.example',
  '/flags/a': 'on',
  '/flags/b': 'off',
};

const copy = (name: string): string => `(explode (tree "/${name}"))`;

describe.each([
  ['Handlebars, with directories', handlebars, (name: string) => name],
  ['Handlebars, with maps', handlebars, copy],
  ['Go', go, copy],
])('in %s', (_, engine, read) => {
  /** `$t` stands for the keys below `/t`. */
  const tag = (call: string): string => `{{${call.replace(/\$(\w+)/g, (_all, name: string) => read(name))}}}`;

  test.each([
    ['keys (where "live" true $t)', ['a', 'b']],
    ['keys (where "live" false $t)', ['c', 'd', 'readme']],
    ['keys (where "live" "true" $t)', ['b']],
    ['keys (where "meta" true $t)', ['a']],
    ['keys (where "meta.zone" "eu" $t)', ['a']],
    ['keys (where "port" 80 $t)', ['b']],
    ['keys (where "port" false (where "live" true $t))', ['a']],
    ['keys (where "weight" "3" $nodes)', ['a']],
    ['where "." true $flags', { a: 'on' }],
    ['where "up" true $items', [{ n: 'y', up: 'yes' }]],
    ['where "n" "z" $items', []],
    ['where "host" "z" $t', {}],
    ['len (where "value.zone" "us" (validGets "/nodes/*" "zone=name"))', 1],
    ['pluck "host" $t', ['a.example', 'b.example', 'c.example']],
    ['pluck "host" (where "live" true $t)', ['a.example', 'b.example']],
    ['pluck "zone" $nodes', ['eu', 'us']],
    ['pluck "zone" (where "weight" 3 $nodes)', ['eu']],
    ['pluck "value.zone" (gets "/nodes/*")', ['eu', 'us']],
    ['pluck "zone" (sortBy "zone" (reverse (values $nodes)))', ['eu', 'us']],
    ['pluck "tags.0" $svc', ['prod']],
    ['pluck "tags.1" $svc', []],
    ['pluck "0" (list (list "a" "b") (list "c"))', ['a', 'c']],
    ['keys (where "tags.0" "prod" $svc)', ['a']],
    ['pluck "labels.app.io/name" $svc', ['x']],
    ['keys (where "app.name" "x" $dots)', ['a']],
    ['pluck "app.name" (sortBy "app.name" $dots)', ['w', 'x']],
    ['pluck "host" (values $both)', ['a.example', 'host.example']],
    ['pluck "readme" $t', ['text']],
    ['pluck "host" $t (dict)', []],
    ['typed (where "port" true $t)', { b: { host: 'b.example', live: true, port: 80 }, d: { port: 81 } }],
  ])('%s is %j', async (call, expected) => {
    expect(JSON.parse(await engine.render(tag(`toJson (${call})`), { keys }))).toEqual(expected);
  });

  test.each([
    ['where "live" $t true', 'write the field, the value, and then the items'],
    ['where "tags" "prod" $svc', "is a list, which can't be compared"],
    ['where "meta" "eu" $t', "is a map, which can't be compared"],
    ['where "ports.port" 80 (list (dict "ports" (list (dict "port" 80))))', 'leads into a list'],
    ['pluck "host" $both', 'both the map and its entries have the field host'],
    ['where "live" true "x"', 'a list or a map was expected'],
    ['where "zone" "eu" (gets "/nodes/*")', 'write "value.zone"'],
  ])('%s is an error', async (call, message) => {
    expect(await engine.renderError(tag(`toJson (${call})`), { keys })).toContain(message);
  });

  test.each([
    ['pluck "hots" $t', ['host']],
    ['where "hots" "a" $t', ['host']],
    ['where "meta.zoen" "eu" $t', ['zone']],
    ['where "wieght" 3 $nodes', ['weight']],
    ['where "meta.x" "eu" $t', []],
    ['pluck "tags.1" $svc', []],
    ['where "hots" true $t', []],
    ['where "region" "eu" $t', []],
    ['where "host" "z" $t', []],
  ])('%s misspells %j', async (call, expected) => {
    const context = handlebars.renderContext({ keys });
    (await engine.compile(tag(`toJson (${call})`))).render(context);
    expect(context.keys.dependencies.misspelledFields.map(({ found }) => found)).toEqual(expected);
  });

  test('typed converts only what prints back unchanged', async () => {
    const converted = ['10', '-3', '0', '2.5', '0.001', 'true', 'false', '12000000', '9007199254740991'];
    const long = [
      '9007199254740992',
      '10000000000000000000',
      '1234567890123456789',
      '0.12345678901234567890',
    ];
    const kept = [
      '007',
      '1.10',
      '1.0',
      '-0',
      '+1',
      '1e3',
      '1e-7',
      '0x10',
      ' 1',
      '',
      'on',
      'True',
      'null',
      ...long,
    ];
    const setup = { keys: Object.fromEntries([...converted, ...kept].map((text, at) => [`/v/${at}`, text])) };
    expect(await engine.render(tag('toJson (typed $v)'), setup)).toBe(
      `[${[...converted, ...kept.map((text) => `"${text}"`)].join()}]`,
    );
    expect((await engine.render(tag('toYAML (typed $v)'), setup)).split('\n').slice(0, 11)).toEqual(
      [...converted, '"007"', '"1.10"'].map((text) => `- ${text}`),
    );
  });
});

test('typed ignores a final line break where toJson does', async () => {
  const setup = { keys: { '/db/pool': '10\n', '/j': '{"a":"1\\n","b":"2"}' } };
  expect(await handlebars.render('{{toJson (typed db)}} {{toJson (typed (json j))}}', setup)).toBe(
    '{"pool":10} {"a":"1\\n","b":2}',
  );
  expect(await go.render(`{{toJson (typed ${copy('db')})}}`, setup)).toBe('{"pool":"10\\n"}');
});

test.each([
  [
    '{{#each (where "live" true t)}}{{@key}}={{host}}{{#unless @last}},{{/unless}}{{/each}}',
    'a=a.example,b=b.example',
  ],
  ['{{#each (where "up" true items)}}{{@index}}{{n}}{{@last}}{{/each}}', '0ytrue'],
  ['{{#with (where "up" true items)}}{{[0].n}} {{default "-" [1].n}}{{/with}}', 'y -'],
  ['{{#with (where "live" true t)}}{{a.host}} {{default "-" c.host}}{{/with}}', 'a.example -'],
  ['{{#each (where "live" true t)}}{{#each aliases}}{{this}}{{/each}}.{{/each}}', '..'],
  ['{{#each (where "live" true none)}}x{{else}}empty{{/each}}', 'empty'],
  ['{{#each (where "live" true none)}}x{{/each}}', ''],
  ['{{#if (where "live" true none)}}x{{else}}empty{{/if}}', 'empty'],
  ['{{#if (where "host" "z" t)}}x{{else}}empty{{/if}}', 'empty'],
  [`{{#with (where "host" "z" ${copy('t')})}}x{{else}}empty{{/with}}`, 'empty'],
  ['{{toJson (pluck "n" (where "n" "z" items))}}', '[]'],
])('%s gives %j', async (source, expected) => {
  expect(await handlebars.render(source, { keys })).toBe(expected);
});

test('an error in a filtered loop names its key', async () => {
  const source = '{{#each (where "live" true t)}}{{port}}{{/each}}';
  expect(await handlebars.renderError(source, { keys })).toContain('key does not exist: "/t/a/port"');
});

test.each([
  [handlebars, '{{#each (where "live" true t)}}{{host}}{{/each}}'],
  [handlebars, '{{toJson (pluck "host" t)}}'],
  [handlebars, '{{toJson (typed t)}}'],
  [go, `{{range where "live" true ${copy('t')}}}{{.host}}{{end}}`],
])('a render depends on what may change its result: %#', async (engine, source) => {
  const context = handlebars.renderContext({ keys });
  (await engine.compile(source)).render(context);
  const names = ['/t/a/host', '/t/c/live', '/t/d/live', '/t/new/live', '/flags/a'];
  expect(names.filter((name) => !context.keys.dependencies.isAffectedBy(name))).toEqual(['/flags/a']);
});

test('keys named where and typed keep their meaning', async () => {
  const setup = { keys: { '/where': 'here', '/typed': 'yes' } };
  expect(await handlebars.render('{{where}} {{#if typed}}{{typed}}{{/if}}', setup)).toBe('here yes');
});
