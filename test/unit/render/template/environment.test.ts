import { describe, expect, test } from 'vitest';
import * as go from './engines/gotemplate/support.js';
import { compile, render, renderContext, renderError } from './support.js';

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
    '{{#each app as |x|}}{{#unless x}}unset{{/unless}}{{/each}}',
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
