import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'smol-toml';
import { describe, expect, test } from 'vitest';
import { parseFile } from '../../../../src/render/confdir/file.ts';
import { Recipes, recipesFromCopies } from '../../../../src/render/confdir/recipes/recipes.ts';
import { confdSchema } from '../../../../src/render/confdir/schema.ts';
import type { JsonSchema } from '../../../../src/render/confdir/settings/json-schema.ts';
import { parseToml } from '../../../../src/render/confdir/toml/parse.ts';
import { fencesOf } from '../../../e2e/docs/resource-page.ts';
import { fileContext } from '../../../support/definitions.ts';
import { isValid } from './schema-validator.ts';
import { template } from './temporary-confdir.ts';

const recipes = new Recipes();
const schema = confdSchema(recipes);

const schemaAccepts = (toml: string, against = schema): boolean => isValid(parseToml(toml).table, against);

function readerAccepts(toml: string): boolean {
  const env = new Proxy({}, { get: () => 'set' });
  const { problems } = parseFile(Buffer.from(toml), fileContext({ env, recipes }));
  return problems.every(({ severity }) => severity !== 'error');
}

/** Each key of the schema, with the keys and indexes that lead to it. */
function keysOf(table: JsonSchema, path: readonly (string | 0)[] = []): [(string | 0)[], JsonSchema][] {
  return [
    ...Object.entries(table.properties ?? {}).flatMap(
      ([key, property]): ReturnType<typeof keysOf> => [
        [[...path, key], property],
        ...keysOf(property, [...path, key]),
      ],
    ),
    ...(table.items === undefined ? [] : keysOf(table.items, [...path, 0])),
  ];
}

test('every key has a type and a description', () => {
  const keys = keysOf({ properties: { ...schema.properties, ...schema.definitions } });
  const complete = keys.filter(([, { $ref }]) => $ref !== '#/definitions/service');
  const lacking = complete.filter(([, { type, description }]) => type === undefined || !description);
  expect(lacking.map(([path]) => path.join('.'))).toEqual([]);
});

test('every example and sample that confetd accepts is valid', () => {
  const filesIn = (directory: string, extension: string): readonly string[] =>
    readdirSync(directory, { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith(extension))
      .map((name) => readFileSync(join(directory, name), 'utf8'));
  const pages = ['README.md', 'test/support/fixtures/conf.d-examples.md'].map((path) =>
    readFileSync(path, 'utf8'),
  );
  const examples = [...pages, ...filesIn('docs', '.md')]
    .flatMap(fencesOf)
    .filter(({ language }) => language === 'toml')
    .map(({ info, text }) => (info.startsWith('[template]') ? template(text) : text));
  const samples = [...filesIn('conf.d', '.toml'), ...filesIn('src/assets/starters', '.toml')];
  const accepted = [...examples.filter(readerAccepts), ...samples];
  expect(accepted.length).toBeGreaterThan(80);
  expect(accepted.filter((toml) => !schemaAccepts(toml))).toEqual([]);
});

describe('the schema agrees with the reader', () => {
  const file = { src: 'a.hbs', dest: '/a' };
  const details = { service: 'nginx', probe: { tcp: 'a:1' }, wait: { min: 0 }, rollout: {} };
  const others = {
    group: [{ ...details, template: [file] }],
    hook: [{ command: 'true', wait: { min: 0 } }],
  };
  const VALUES = [
    ...['', 'text', '0', '0s', '1m30s', '+1.5h', '.5s', '10', '0644', '644', '0o644', '0x1a4', 'error'],
    ...[-2, -1, 0, 1, 100, 86_400, 86_401, 2 ** 32, 1.5, true, false, [], ['a'], ['<<', '>>'], [1], {}],
  ];

  /** A valid file, in which the key then gets this value. */
  function fileWith(path: readonly (string | 0)[], value: unknown): string {
    const resource = { ...file, ...details };
    const root = JSON.parse(JSON.stringify({ template: path[1] === 0 ? [resource] : resource, ...others }));
    path.slice(0, -1).reduce((table, key) => table[key], root)[path.at(-1) ?? ''] = value;
    return stringify({ [path[0] ?? '']: root[path[0] ?? ''] });
  }

  test.each(keysOf(schema).map(([path]) => [path.join('.'), path] as const))('on %s', (_, path) => {
    const rejected = VALUES.map((value) => fileWith(path, value)).filter((toml) => !schemaAccepts(toml));
    expect(rejected).toContain(fileWith(path, 1.5));
    expect(rejected.filter(readerAccepts)).toEqual([]);
  });
});

test.each([
  template('reload_command = "true"'),
  template('mode = 644'),
  template('mode = "rw-r--r--"'),
  template('keys = "/a"'),
  template('on_drift = "fix"'),
  template('check_cmd_timeout = "10"'),
  template('backup = -1'),
  template('create_dest_dirs = "true"'),
  template('wait = { max = "5s" }'),
  template('service = "ngnix"'),
  template('service = "systemd"'),
  template('service = { name = "systemd" }'),
  template('service = { name = "ngnix" }'),
  template('service = { config = "/a" }'),
  template('service = { name = "nginx", socket = "/a" }'),
  template('service = { name = "app.service", socket = "/a" }'),
  '[template]\nsrc = "a.hbs"\n',
  '[[template]]\nsrc = "a.hbs"\n',
  'src = "a.hbs"\ndest = "/a"\n',
  '[hook]\ncommand = "true"\n',
  '[[hook]]\nkeys = ["/a"]\n',
  '[[group]]\n[[group.template]]\nsrc = "a.hbs"\ndest = "/a"\nreload_cmd = "true"\n',
])('a mistake is invalid: %j', (toml) => {
  expect([readerAccepts(toml), schemaAccepts(toml)]).toEqual([false, false]);
});

test('a service can be a shipped recipe, a systemd unit or a custom recipe, with its settings', () => {
  for (const service of [
    '"app.service"',
    '{ name = "app.service", unit = "b.service" }',
    '{ name = "haproxy", socket = "/a" }',
  ])
    expect([service, schemaAccepts(template(`service = ${service}`))]).toEqual([service, true]);
  const text = 'programs = ["app"]\nreload_cmd = "true"\nproof = { exit = true }\n[settings]\nport = "80"\n';
  const custom = confdSchema(recipesFromCopies([{ name: '../services/app.toml', text }]));
  const toml = template('service = { name = "app", port = "81" }');
  expect([schemaAccepts(toml), schemaAccepts(toml, custom)]).toEqual([false, true]);
});
