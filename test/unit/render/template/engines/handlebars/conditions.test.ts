import { describe, expect, test } from 'vitest';
import { LOST_VALUE } from '../../../../../support/messages.js';
import { compileError, render, renderError } from '../../support.js';

describe.each(['false', 'Off', 'NO', '0'])('the value %s', (word) => {
  const setup = {
    keys: { '/x': word, '/on': 'yes', '/off': 'off', '/web/a/x': word, '/db/x': '5' },
    files: { 'x.hbs': '{{x}}', 'outer.hbs': '{{> x x=y}}', 'loop.hbs': '{{> loop x=this}}' },
  };

  test.each([
    '{{#if x}}T{{else}}F{{/if}}',
    '{{#unless x}}F{{/unless}}',
    '{{#if none}}T{{else if (getv "/x")}}T{{else}}F{{/if}}',
    '{{#x}}T{{/x}}{{^x}}F{{/x}}',
    '{{#if (or x (and x on))}}T{{else if (not x)}}F{{/if}}',
    '{{#if (or x none)}}T{{else if (and on (not none))}}F{{/if}}',
    '{{#or x none}}T{{else}}F{{/or}}',
    '{{#and on x}}T{{else}}F{{/and}}',
    '{{ternary "T" "F" x}}',
    '{{ternary "T" "F" (or x off)}}',
    '{{#if (default true x)}}T{{else}}F{{/if}}',
    '{{#if (validGetv "/x" "bool")}}T{{else}}F{{/if}}',
    '{{#if x}}{{#with db}}{{x}}{{/with}}{{> x db}}{{> x x=1}}{{> loop}}{{else}}F{{/if}}',
    '{{#if (and off x)}}{{x}}{{else}}F{{/if}}',
    '{{#if (parseBool x)}}{{x}}{{else}}F{{/if}}',
    '{{#if x}}{{#if (eq x "all")}}T{{/if}}{{else}}F{{/if}}',
  ])('is false in %s', async (source) => {
    expect(await render(source, setup)).toBe('F');
  });

  test.each([
    '{{default 1 x}}',
    '{{coalesce x 1}}',
    '{{#with x}}{{this}}{{/with}}',
    '{{#with x as |y|}}{{> outer y=y}}{{/with}}',
    '{{#unless (empty x)}}{{x}}{{/unless}}',
    '{{#if x}}T{{x}}{{else}}{{x}}{{/if}}',
    '{{#if (or x on)}}{{x}}{{/if}}',
  ])('is kept by %s', async (source) => {
    expect(await render(source, setup)).toBe(word);
  });

  test.each([
    '{{#if x}}{{x}}{{/if}}',
    '{{#unless x}}{{else}}{{toJson this.x}}{{/unless}}',
    '{{#if none}}{{else if (and on x)}}{{getv "/x"}}{{/if}}',
    '{{#if (not x)}}{{else}}{{#each web}}{{../x}}{{/each}}{{/if}}',
    '{{#each web as |server|}}{{#if server.x}}{{x}}{{/if}}{{/each}}',
    '{{#gets "/x*"}}{{#if value}}{{value}}{{/if}}{{/gets}}',
    '{{#x}}{{.}}{{/x}}',
    '{{#if x}}{{> x}}{{/if}}',
    '{{#if x}}{{include "x.hbs"}}{{/if}}',
    '{{#if web.a.x}}{{> outer y=web.a.x}}{{/if}}',
    '{{#*inline "p"}}{{@root.x}}{{/inline}}{{#if x}}{{> p db}}{{/if}}',
    '{{or x 1}}',
    '{{ternary x 1 x}}',
  ])('would be lost in %s', async (source) => {
    expect(await renderError(source, setup)).toContain(LOST_VALUE);
  });

  test.each(['{{#if x includeZero=true}}T{{else}}F{{/if}}', '{{#with x}}T{{else}}F{{/with}}'])(
    'is treated as what it stands for in %s',
    async (source) => {
      expect(await render(source, setup)).toBe(word === '0' ? 'T' : 'F');
    },
  );
});

test.each([
  ['{{#if a == "b"}}{{/if}}', '(eq a b)'],
  ['{{#if (a.b != 1)}}{{/if}}', '(ne a b)'],
  ['{{#if a >= 1}}{{/if}}', '(ge a b)'],
  ['{{#if a||b}}{{/if}}', '(or a b)'],
  ['{{#if a and b}}{{/if}}', '(and a b)'],
  ['{{#if !a}}{{/if}}', '(not a)'],
  ['{{a.b | default "=="}}', 'no pipes'],
  ['{{#if a}}{{elseif b}}{{/if}}', '{{else if …}}'],
  ['{{#if a}}{{#elif b}}{{/if}}', '{{else if …}}'],
  ['{{#if a}}{{#else}}{{/if}}', 'write {{else}}'],
  ['{{.Key | base}}', '.tmpl'],
])('the error for %s shows the right form', async (source, form) => {
  expect(await compileError(source)).toContain(form);
});
