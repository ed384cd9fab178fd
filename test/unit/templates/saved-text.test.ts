import { describe, expect, test } from 'vitest';
import * as go from './engines/gotemplate/support.ts';
import { render, renderError } from './support.ts';

describe('a template', () => {
  test('loses its byte order mark, and so does what it includes', async () => {
    const files = { 'p.hbs': '\ufeffb\n', 'p.tmpl': '\ufeffb\n' };
    expect(await render('\ufeff{{#if true}}\na\n{{/if}}\n{{> p}}\n', { files })).toBe('a\nb\n');
    expect(await go.render('\ufeffa\n{{include "p.tmpl"}}', { files })).toBe('a\nb\n');
  });

  test('in Handlebars is refused if its lines end with a lone CR', async () => {
    expect(await renderError('{{#if true}}\ra\r{{/if}}\r')).toContain(
      't.hbs:1:13: the lines end with a lone CR',
    );
  });

  test('in UTF-16 is refused in both languages', async () => {
    const source = Buffer.from('{{1}}', 'utf16le').toString();
    for (const message of [await renderError(source), await go.renderError(source)])
      expect(message).toMatch(/:1:.* zero byte: if it is UTF-16, save it as UTF-8$/);
  });
});

describe.each(['\ufeffX', '\ufeffX\r\n', 'X\r'])('the value %j', (form) => {
  const keys = { '/a': form.replace('X', 'prod'), '/off': form.replace('X', 'false') };

  test('is printed and compared like a clean one', async () => {
    const source = '{{a}} {{eq a "prod"}} {{toJson a}} {{#if off}}on{{else}}off{{/if}}';
    expect(await render(source, { keys })).toBe('prod true "prod" off');
  });

  test('keeps its bytes in three braces', async () => {
    expect(await render('{{{a}}}', { keys })).toBe(keys['/a']);
  });
});

test("the template's own text stays apart from a value that loses its mark", async () => {
  const source = '{{lower (printf "\ufeff%s;" a)}}';
  expect(await render(source, { keys: { '/a': 'a b' }, syntax: 'nginx' })).toBe('a b;');
  expect(await renderError(source, { keys: { '/a': 'a;' }, syntax: 'nginx' })).toContain('";"');
});

test('a switch ignores the white space around it', async () => {
  const keys = { '/off': ' Off \t', '/on': ' yes ', '/zero': ' 0 ' };
  const source =
    '{{#if off}}x{{/if}}{{not off}} {{parseBool on}} {{#if zero includeZero=true}}a{{/if}}{{#with zero}}b{{/with}}';
  expect(await render(source, { keys })).toBe('true true ab');
});
