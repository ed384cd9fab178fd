import { describe, expect, test } from 'vitest';
import { LOST_VALUE } from '../../../../support/messages.ts';
import { compileError, render, renderResult } from '../../support.ts';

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
    expect(await renderResult(source, setup)).toEqual({ text: 'F', warnings: [] });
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
    expect(await renderResult(source, setup)).toEqual({ text: word, warnings: [] });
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
  ])('is left out with a note in %s', async (source) => {
    expect(await renderResult(source, setup)).toEqual({
      text: expect.stringMatching(/^1?$/),
      warnings: [],
      mistakes: [expect.stringContaining(LOST_VALUE)],
      mayBeMeant: true,
      hasOnlyNotes: true,
    });
  });

  test('is reported once for each place, by its name, and after graver mistakes', async () => {
    const source = '{{#each (seq 1 9)}}{{#if @root.x}}{{@root.x}}{{/if}}{{/each}}{{#each wbe}}{{/each}}';
    expect(await renderResult(source, setup)).toMatchObject({
      mistakes: [expect.stringContaining('wbe is absent'), expect.stringMatching(/^t\.hbs:1:\d+: @root\.x /)],
      mayBeMeant: false,
    });
  });

  test.each(['{{#if x includeZero=true}}T{{else}}F{{/if}}', '{{#with x}}T{{else}}F{{/with}}'])(
    'is treated as what it stands for in %s',
    async (source) => {
      expect(await render(source, setup)).toBe(word === '0' ? 'T' : 'F');
    },
  );
});

describe.each(['0', '0.0', 'false', '"0"', '"false"'])('the JSON value %s', (json) => {
  const printed = String(JSON.parse(json));

  test.each([
    '{{default 100 x}}',
    '{{coalesce none x 100}}',
    '{{#unless (empty x)}}{{x}}{{/unless}}',
    '{{#each (compact (list "" x))}}{{this}}{{/each}}',
  ])("isn't empty in %s", async (source) => {
    const keys = { '/server': `{"x":${json}}` };
    expect(await render(`{{#with (json server)}}${source}{{/with}}`, { keys })).toBe(printed);
  });
});

test.each(['null', '""', '[]', '{}'])('the JSON value %s is empty', async (json) => {
  const source = '{{#with (json server)}}{{default 1 x}} {{coalesce x 2}} {{empty x}}{{/with}}';
  expect(await render(source, { keys: { '/server': `{"x":${json}}` } })).toBe('1 2 true');
});

test.each(['0', 'false'])(
  '%s is false in a condition, and as a fallback it must be in its place',
  async (value) => {
    const keys = { '/x': value };
    expect(await render('{{#if (fromJson x)}}T{{else}}F{{/if}} {{not (fromJson x)}}', { keys })).toBe(
      'F true',
    );
    expect(await compileError(`{{default x ${value}}}`)).toContain(`write (default ${value} x)`);
    expect(await compileError(`{{coalesce ${value} x}}`)).toContain(`write (coalesce x ${value})`);
  },
);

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
