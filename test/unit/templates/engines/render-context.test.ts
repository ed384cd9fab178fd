import { describe, expect, test } from 'vitest';
import { GoTemplateEngine } from '../../../../src/templates/engines/gotemplate/engine.ts';
import { HandlebarsEngine } from '../../../../src/templates/engines/handlebars/engine.ts';
import { readOnlyDisk, render, renderContext, renderError } from '../support.ts';

const zero = { missingKey: 'zero', keys: { '/there': '1' } } as const;

async function renderGo(source: string, setup: Parameters<typeof renderContext>[0]): Promise<string> {
  const template = await new GoTemplateEngine(readOnlyDisk({ 't.tmpl': source })).compile(
    't.tmpl',
    'templates',
  );
  return template.render(renderContext(setup)).text;
}

describe('missing_key = "zero"', () => {
  test('reads a missing key as empty text, and changes no other result', async () => {
    expect(await render('[{{getv "/no"}}] {{getv "/there"}} {{getv "/no" "d"}}', zero)).toBe('[] 1 d');
    expect(await render('{{#if (exists "/no")}}yes{{else}}no{{/if}}', zero)).toBe('no');
    expect(await renderGo('[{{getv "/no"}}] {{getv "/there"}} {{getv "/no" "d"}}', zero)).toBe('[] 1 d');
    expect(await renderGo('{{exists "/no"}} {{(get "/no").Key}} [{{(get "/no").Value}}]', zero)).toBe(
      'false /no []',
    );
  });

  test('is opt-in: by default a missing key is an error, as in confd', async () => {
    expect(await renderError('{{getv "/no"}}')).toContain('key does not exist: /no');
    await expect(renderGo('{{getv "/no"}}', {})).rejects.toThrow('key does not exist: /no');
  });

  test('still records the missing key as a dependency', async () => {
    const template = await new HandlebarsEngine(readOnlyDisk({ 't.hbs': '{{getv "/no"}}' })).compile(
      't.hbs',
      'templates',
    );
    const context = renderContext(zero);
    template.render(context);
    expect(context.keys.dependencies.isAffectedBy('/no')).toBe(true);
  });
});

describe('the item of a for_each', () => {
  test('is @item and @name', async () => {
    const item = { key: '/sites/a', name: 'a' };
    expect(
      await render('{{@name}} {{getv (printf "%s/x" @item)}}', { item, keys: { '/sites/a/x': '1' } }),
    ).toBe('a 1');
  });

  test('is an error without a for_each', async () => {
    expect(await renderError('x {{@item}}')).toContain('t.hbs:1:5: @item is absent');
  });
});
