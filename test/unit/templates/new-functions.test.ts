// A function that a later release adds must leave its name to the user's helpers, partials, keys and fields.
import { beforeAll, describe, expect, test } from 'vitest';
import { GoTemplateEngine } from '../../../src/templates/engines/gotemplate/engine.ts';
import { findFunction, goFunctions } from '../../../src/templates/engines/gotemplate/functions.ts';
import type { GoFunction } from '../../../src/templates/engines/gotemplate/signature.ts';
import { HandlebarsEngine } from '../../../src/templates/engines/handlebars/engine.ts';
import { define, type TemplateFunction } from '../../../src/templates/function.ts';
import { functions } from '../../../src/templates/functions/registry.ts';
import { RESERVED_NAMES } from '../../../src/templates/functions/reserved-names.ts';
import { Helpers } from '../../../src/templates/helpers/helpers.ts';
import { readOnlyDisk, renderContext } from './support.ts';

// Test files share their modules, so the functions are added to the real tables, and removed afterwards.
beforeAll(() => {
  const shared = functions as Map<string, TemplateFunction>;
  const ofGo = goFunctions as Map<string, GoFunction>;
  const added = [
    define('newUnary', ['string'], 'string', (_, text) => `built-in ${text}`),
    define('newNullary', [], 'string', () => 'built-in'),
  ];
  for (const fn of added) {
    shared.set(fn.name, fn);
    ofGo.set(fn.name, findFunction(fn.name) ?? expect.unreachable());
  }
  return () => {
    for (const { name } of added) for (const table of [shared, ofGo]) table.delete(name);
  };
});

interface Setup {
  readonly keys?: Readonly<Record<string, string>>;
  readonly helper?: string;
  readonly partial?: string;
}

async function render(extension: string, source: string, { keys = {}, helper, partial = '' }: Setup = {}) {
  const path = `/t/main${extension}`;
  const disk = readOnlyDisk({ [path]: source, '/t/newUnary.hbs': partial, '/t/newNullary.hbs': partial });
  const Engine = extension === '.hbs' ? HandlebarsEngine : GoTemplateEngine;
  const helpers = new Helpers(new Map(helper === undefined ? [] : [['/h.js', helper]]), 60_000);
  const template = await helpers.compile(new Engine(disk), path, '/t', {});
  return template.render({ ...renderContext({ keys }), deadlineMs: 60_000 }).text;
}

describe.each(['.hbs', '.tmpl'])('in %s', (extension) => {
  test('a new function is called with arguments or in parentheses, also beside a key of its name', async () => {
    const keys = { '/newUnary': 'key', '/newNullary': 'key' };
    expect(await render(extension, '{{newUnary "a"}}, {{print (newNullary)}}', { keys })).toBe(
      'built-in a, built-in',
    );
  });

  test('a helper takes precedence over a new function', async () => {
    const helper = 'exports.newUnary = (a, b) => a + b; exports.newNullary = () => "own";';
    expect(await render(extension, '{{newUnary 1 2}} {{newNullary}}', { helper })).toBe('3 own');
  });

  test("a new function doesn't stand in for a helper whose file is broken", async () => {
    const helper = 'exports.newUnary = (text) => text.trim(';
    await expect(render(extension, '{{newUnary "a"}}', { helper })).rejects.toThrow('/h.js:1: SyntaxError');
  });
});

describe.each(['newUnary', 'newNullary'])('in Handlebars, %s', (name) => {
  test.each<[string, string, Setup, string]>([
    ['a key', '{{N}} {{upper N}}', { keys: { '/N': 'a' } }, 'a A'],
    ['a directory', '{{#each N}}{{this}}{{/each}}', { keys: { '/N/a': '1', '/N/b': '2' } }, '12'],
    ['a section', '{{#N}}{{a}}{{/N}}', { keys: { '/N/a': '1' } }, '1'],
    ['a missing key', '{{#if N}}yes{{else}}no{{/if}} {{default "d" N}}', {}, 'no d'],
    ['the field of an item', '{{#each s}}{{N}}{{/each}}', { keys: { '/s/a/N': '1' } }, '1'],
    ['a block parameter', '{{#each s as |N|}}{{N}}{{/each}}', { keys: { '/s/a': '1' } }, '1'],
    ['a partial and its argument', '{{> N N="a"}}', { partial: '{{N}}' }, 'a'],
    ['a raw block', '{{{{N}}}}{{a}}{{{{/N}}}}', {}, '{{a}}'],
    ['a block helper', '{{#N}}a{{/N}}', { helper: 'exports.N = (o) => o.fn() + "!"' }, 'a!'],
  ])('stays %s', async (_, source, setup, expected) => {
    const named = JSON.parse(JSON.stringify(setup).replaceAll('N', name)) as Setup;
    expect(await render('.hbs', source.replaceAll('N', name), named)).toBe(expected);
  });
});

test('no name is added to the reserved ones', () => {
  expect(RESERVED_NAMES.size).toBe(151);
});
