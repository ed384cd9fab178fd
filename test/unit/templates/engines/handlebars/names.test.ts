import { describe, expect, test } from 'vitest';
import { functions } from '../../../../../src/templates/functions/registry.ts';
import { FIELD_AND_FUNCTION } from '../../../../support/messages.ts';
import { compileError, render, renderError } from '../../support.ts';

describe('a field with the name of a function', () => {
  const names = [...functions.values()].filter(({ arity }) => arity.min > 0).map(({ name }) => name);

  test('is found if the function needs arguments', async () => {
    const keys = { '/a': JSON.stringify(Object.fromEntries(names.map((name) => [name, name]))) };
    const body = names.map((name) => `{{${name}}} {{print ${name}}};`).join('');
    expect(await render(`{{#with (json (getv "/a"))}}${body}{{/with}}`, { keys })).toBe(
      names.map((name) => `${name} ${name};`).join(''),
    );
  });

  test('does not hide the function, and opens a section', async () => {
    expect(await render('{{#with (dict "base" "/a/b")}}{{base base}}{{/with}}')).toBe('b');
    expect(
      await render(
        '{{#with (dict "exists" true "list" (list 1))}}{{#exists}}x{{/exists}}{{#each list}}{{.}}{{/each}}{{/with}}',
      ),
    ).toBe('x1');
  });

  test('is ambiguous if the function needs none', async () => {
    const inside = (body: string): string => `{{#with (dict "timestamp" "x")}}${body}{{/with}}`;
    expect(await renderError(inside('{{timestamp}}'))).toContain(`timestamp ${FIELD_AND_FUNCTION}`);
    expect(await render(inside('{{this.timestamp}} {{print (timestamp)}}'))).toMatch(/^x 2015-/);
  });

  test('hostname is that of the URL inside its block', async () => {
    expect(await render('{{#with (urlParse "http://db:80")}}{{hostname}}{{/with}}')).toBe('db');
  });
});

test.each([
  ['port', 'a URL has no field port: pass its host to splitHostPort'],
  ['schema', 'a URL has no field schema: it has scheme, userinfo, host'],
])('the field %s of a URL is an error when the template is loaded', async (field, message) => {
  expect(await compileError(`{{#with (urlParse "") as |u|}}{{u.${field}}}{{/with}}`)).toContain(message);
});

test.each([
  ['{{dest}}', '(did you mean @dest?)'],
  ['{{key "/a"}}', 'unknown function key (did you mean getv?)'],
  ['{{#keyExists "/a"}}{{/keyExists}}', '(did you mean exists?)'],
  ['{{sprig_uniq (list)}}', '(did you mean uniq?)'],
  ['{{concat "a" "b"}}', 'to join texts write (print …)'],
  ['{{#gets "/s/{{svc}}/*"}}{{/gets}}', 'not replaced inside quotes: write (printf "/s/%s/*" svc)'],
  ['{{getv "/1%/{{ base key }}/{{@name}}"}}', 'write (printf "/1%%/%s/%s" (base key) @name)'],
  ['{{#gets "/*"}}{{#each (ls key)}}{{key}}{{/each}}{{/gets}}', 'enclosing block write ../key'],
])('%s leads to its fix', async (source, advice) => {
  expect(await renderError(source)).toContain(advice);
});

test('a missing field is compared with the names of data, not with those of functions', async () => {
  expect(await renderError('{{#with (dict "port" 1)}}{{addr}}{{/with}}')).toContain(
    'addr is absent (there is port)',
  );
  expect(await renderError('{{#with (dict "adr" 1)}}{{addr}}{{/with}}')).toContain('(did you mean adr?)');
});

test('key inside the block of a map is its field; if it has none, the error leads to the pair', async () => {
  const setup = { keys: { '/a': '{"value":"v"}' } };
  const nested = (body: string): string => `{{#gets "/*"}}{{#with (json value)}}${body}{{/with}}{{/gets}}`;
  expect(await render(nested('{{value}} {{base ../key}}'), setup)).toBe('v a');
  for (const body of ['{{base key}}', '{{#if true}}{{key}}{{/if}}'])
    expect(await renderError(nested(body), setup)).toContain(
      'is absent: for that of the enclosing block write ../key',
    );
});

test.each([
  ['{{#each t}}{{name}}{{/each}}', true, '@key'],
  ['{{#each t}}{{#with this}}{{name}}{{/with}}{{/each}}', false, '@key'],
  ['{{#each t}}{{@name}}{{/each}}', false, '@key'],
  ['{{#each t}}{{index}}{{/each}}', false, '@index'],
  ['{{name}}', true, '@name'],
  ['{{name}}', false, undefined],
  ['{{key}}', false, undefined],
])('%s suggests only a variable that has a value (for_each: %s)', async (source, hasItem, variable) => {
  const setup = { keys: { '/t/a/host': 'a' }, ...(hasItem && { item: { key: '/t/a', name: 'a' } }) };
  expect(/did you mean (@\w+)/.exec(await renderError(source, setup))?.[1]).toBe(variable);
});
