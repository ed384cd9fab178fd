import { describe, expect, test } from 'vitest';
import { EnvSource } from '../../../src/backends/env/source.ts';
import { LayeredSource } from '../../../src/backends/layered/source.ts';
import { Mirror } from '../../../src/backends/mirror.ts';
import type { Source } from '../../../src/backends/source.ts';
import { MirrorView } from '../../../src/render/desired/keys/view.ts';
import { checkKeyPath, checkReference } from '../../../src/render/preview/references.ts';
import { sourceOf } from '../render/scenarios/support/rig.ts';
import * as go from './engines/gotemplate/support.ts';
import { compile, render, renderContext, renderError } from './support.ts';

const setup = {
  origin: 'env',
  keys: {
    '/app/debug/port': '9229',
    '/redis/port': '6379',
    '/redis/port/6379/tcp': 'tcp',
    '/hosts/0': 'a',
    '/hosts/1': 'b',
    '/hosts/1/weight': '3',
  },
};

describe('a variable with a longer name', () => {
  test.each([
    '{{#if app.debug}}{{app.debug.port}}{{else}}unset{{/if}}',
    '{{#if app.debug}}{{toJson app.debug}}{{else}}unset{{/if}}',
    '{{#unless APP_DEBUG}}unset{{/unless}}',
    '{{#app.debug}}set{{else}}unset{{/app.debug}}',
    '{{#with app.debug}}{{this}}{{else}}unset{{/with}}',
    '{{#each app as |x|}}{{#unless x}}{{#if x.port}}unset{{/if}}{{/unless}}{{/each}}',
    '{{#if (or app.debug APP_DEBUG)}}{{else}}unset{{/if}}',
    '{{#with APP_DEBUG}}{{toJson this}}{{else}}unset{{/with}}',
    '{{default "unset" (lookup app "debug")}}',
    '{{toYAML (ifAbsent "unset" app.debug)}}',
    '{{#if (empty app.debug)}}unset{{/if}}',
    '{{#unless (coalesce app.debug none)}}unset{{/unless}}',
  ])("doesn't set the variable in %s", async (source) => {
    expect(await render(source, setup)).toBe('unset');
  });

  test.each(['{{app.debug}}', '{{not app.debug}}', '{{valid app.debug "bool"}}'])(
    'leaves it missing in %s',
    async (source) => {
      expect(await renderError(source, setup)).toContain('set the environment variable APP_DEBUG,');
    },
  );

  test.each([
    ['{{#if redis.port}}{{redis.port}} {{int redis.port}} {{toJson redis.port}}{{/if}}', '6379 6379 "6379"'],
    ['{{#with redis.port}}{{this}} {{[6379].tcp}}{{/with}}', '6379 tcp'],
    ['{{#if hosts}}{{#each hosts}}{{this}}{{default 1 weight}}{{/each}}{{/if}}', 'a1b3'],
    ['{{#if hosts}}{{join hosts ","}}{{/if}} {{#hosts}}{{.}}{{/hosts}} {{len hosts}}', 'a,b ab 2'],
    ['{{#each (valid (default (list) hosts) "[host]")}}{{this}}{{/each}}', 'ab'],
    ['{{#app.debug}}{{port}}{{/app.debug}} {{toJson app}}', '9229 {"debug":{"port":"9229"}}'],
    ['{{toJson redis}}', '{"port":"6379","port_6379_tcp":"tcp"}'],
    ['{{#each redis}}{{@key}}={{this}};{{/each}}', 'port=6379;port_6379_tcp=tcp;'],
    ['{{#each redis}}{{@key}}={{toJson this}};{{/each}}', 'port="6379";port_6379_tcp="tcp";'],
    ['{{#each app}}{{#if this}}{{@key}}{{/if}}{{/each}}', 'debug_port'],
    ['{{#if HOSTS}}{{#each HOSTS}}{{this}}{{/each}} {{join HOSTS ","}}{{/if}}', 'ab a,b'],
    ['{{#with APP_DEBUG}}{{PORT}}{{/with}} {{#each app_debug}}{{@key}}{{else}}{{/each}}', '9229 port'],
    ['{{#*inline "p"}}{{debug.port}} {{x}}{{/inline}}{{> p app x=redis.port}}', '9229 6379'],
  ])('is no conflict, and forms a group: %s', async (source, text) => {
    expect(await render(source, setup)).toBe(text);
  });
});

test("a variable's name inside a block causes a warning", async () => {
  const template = await compile('{{#with app}}{{default 1 REDIS_PORT}}{{/with}}');
  expect(template.render(renderContext(setup)).mistakes?.[0]).toContain('@root.REDIS_PORT');
});

describe('an error names all missing variables that the template is sure to reach', () => {
  test('in Handlebars', async () => {
    const source =
      '{{A}}{{add (int b.c) (valid (getv "/d") "port")}}{{A}}{{#if (eq E "x")}}{{NO}}{{else}}{{NO}}{{/if}}' +
      '{{default 1 NO}}{{div 1 0}}{{#each hosts}}{{@root.F}}{{/each}}{{> p x=G}}{{mustEnv "H"}}{{required "set I" I}}';
    expect(await renderError(source, { ...setup, files: { 'p.hbs': '{{x}}' } })).toMatch(
      /^t\.hbs:1:3: A is absent: .*; also missing: B_C, D, E, F, G, H, "set I"$/,
    );
  });

  test('in Go', async () => {
    const source =
      '{{$a := getv "/a"}}{{if $a}}{{else}}{{getv "/no"}}{{end}}{{getv "/b" | atoi}}{{getv "/c"}}';
    await expect(go.render(source, setup)).rejects.toThrow(/variable A; also missing: B, C$/);
  });
});

test.each([
  ['{{default 1 env.REDIS_PORT}}', 'write REDIS_PORT'],
  ['{{#if process.env.REDIS_PORT}}{{/if}}', 'write REDIS_PORT'],
  ['{{default 1 $PORT}}', 'write PORT'],
  ['{{PORT:-80}}', 'write {{default "80" PORT}}'],
  ['{{#each (split "a" ",")}}{{PORT}}{{/each}}', 'write @root.PORT'],
])('the error for %s shows how to read a variable', async (source, advice) => {
  expect(await renderError(source, setup)).toContain(advice);
});

test('the error for a variable in a Go template names the extension of Handlebars', async () => {
  await expect(go.render('{{PORT}}', setup)).rejects.toThrow('.hbs');
});

test("an unrelated variable doesn't make an optional field a mistake", async () => {
  const template = await compile('{{#with db}}{{default "app" user}}{{/with}}');
  const keys = { '/db/host': 'a', '/user': 'root' };
  expect(template.render(renderContext({ origin: 'env', keys })).mistakes).toBeUndefined();
});

test("validate accepts a variable whose key is among the resource's keys", () => {
  const resource = { name: 'a', prefix: '', subtrees: ['/app'] };
  const place = { file: 'a.hbs', line: 1, column: 1, text: '', name: 'getv' };
  expect(checkKeyPath({ ...place, key: '/APP_PORT' }, resource)).toEqual([]);
  expect(checkReference({ ...place, key: '/APP_PORT' }, resource)).toBeUndefined();
  expect(checkKeyPath({ ...place, key: '/DB_PORT' }, resource)).toHaveLength(1);
});

test.each([
  ['{{#if APP_TLS}}{{/if}}', [expect.stringContaining('"/app/tls"')]],
  ['{{default "" APP_LOG_LEVEL}}', [expect.stringContaining('"/app/logLevel"')]],
  ['{{APP_PORT}}{{default app.tls APP_TLS}}{{default "" APP_OTHER}}', undefined],
])("a variable's name causes a warning only if it ignores another layer: %s", async (source, mistakes) => {
  const defaults = sourceOf({ '/app/tls': 'on', '/app/logLevel': 'info', '/app/port': '80' }, 1);
  const layers = new LayeredSource([defaults, new EnvSource({ APP_PORT: '81' })], undefined);
  const mirror = new Mirror(await layers.load([''], new AbortController().signal));
  const keys = new MirrorView(mirror, { prefix: '', subtrees: [''], missingKey: 'error' });
  expect((await compile(source)).render({ ...renderContext({}), keys }).mistakes).toEqual(mistakes);
});

describe.each(['forwards', 'backwards'])('of variables with the same key, set %s,', (order) => {
  const names = ['A__B', 'A_B', 'http_proxy', 'HTTP_PROXY', 'x', 'X', 'X_A__B', 'X_A_B', 'no_proxy'];
  const entries = [...names.map((name) => [name, name]), ['NO_PROXY', '']];
  const env = new EnvSource(Object.fromEntries(order === 'forwards' ? entries : entries.toReversed()));
  const other = () => sourceOf({ '/no_proxy': 'other', '/NO_PROXY': 'other' }, 1);

  async function renderFrom(backend: Source, source: string, prefix = ''): Promise<string> {
    const mirror = new Mirror(await backend.load([''], new AbortController().signal));
    const keys = new MirrorView(mirror, { prefix, subtrees: [prefix] });
    return (await compile(source)).render({ ...renderContext({}), keys }).text;
  }

  test('the one with the written name wins', async () => {
    const source = names.map((name) => `{{${name}}}`).join();
    expect(await renderFrom(env, source)).toBe(names.join());
    expect(await renderFrom(new LayeredSource([other(), env], undefined), source)).toBe(names.join());
    expect(await renderFrom(env, '{{lookup this "A__B"}} {{http.proxy}} {{NO_PROXY}}')).toBe(
      'A__B HTTP_PROXY ',
    );
    expect(await renderFrom(env, '{{A__B}} {{A_B}}', '/x')).toBe('X_A__B X_A_B');
  });

  test('the chosen one overrides no higher layer, and nothing if it is empty', async () => {
    expect(await renderFrom(new LayeredSource([env, other()], undefined), '{{no_proxy}}')).toBe('other');
    expect(await renderFrom(new LayeredSource([other(), env], undefined), '{{NO_PROXY}}')).toBe('other');
  });

  test('the last one sets the key', async () => {
    expect(await renderFrom(env, '{{getv "/a/b"}}')).toBe(order === 'forwards' ? 'A_B' : 'A__B');
  });
});

describe.each(['above', 'below'])('a variable %s a layer that has a directory of its name', (order) => {
  const file = sourceOf(
    { '/mail/host': 'h', '/my_app/a': '1', '/app/db/user': 'u', '/consul/': '', '/consul/a': '1' },
    1,
  );
  const env = new EnvSource({ MAIL: '/var/mail', MY_APP: 'x', APP_DB: 'x', CONSUL: 'x', MAIL_PORT: '25' });

  test.each([
    [
      compile,
      '{{toJson mail}} {{toJson my_app}} {{toJson consul}}',
      '{"host":"h","port":"25"} {"a":"1"} {"a":"1"}',
    ],
    [compile, '{{toJson app}} {{#each mail}}{{@key}};{{/each}}', '{"db":{"user":"u"}} host;port;'],
    [compile, '{{MAIL}} {{getv "/mail"}}', '/var/mail /var/mail'],
    [go.compile, '{{ls "/mail"}} {{toJson (explode (tree "/app"))}}', '[host port] {"db":{"user":"u"}}'],
    [go.compile, '{{getv "/mail"}}', '/var/mail'],
  ])('leaves the directory intact: %#', async (compileAs, source, expected) => {
    const layers = new LayeredSource(order === 'above' ? [file, env] : [env, file], undefined);
    const mirror = new Mirror(await layers.load([''], new AbortController().signal));
    const keys = new MirrorView(mirror, { prefix: '', subtrees: [''] });
    expect((await compileAs(source)).render({ ...renderContext({}), keys }).text).toBe(expected);
  });
});
