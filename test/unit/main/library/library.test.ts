import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { render, TemplateError, validate } from '../../../../src/main/library/library.ts';
import { directoryWith, scratch } from '../../../support/daemon.ts';

describe('render', () => {
  test.each(['handlebars', 'go'] as const)(
    'takes flat and nested keys, and variables: %s',
    async (language) => {
      const text = '{{getv "/a/b"}} {{getv "/c/d/1"}} {{getenv "E"}}';
      const keys = { '/a/b': 0, c: { d: ['x', true] } };
      expect(await render({ text, language, keys, env: { E: 'é' } })).toBe('0 true é');
    },
  );

  test('without keys, the given variables are the keys', async () => {
    const options = { text: '{{db.host}} {{DB_HOST}}', env: { DB_HOST: 'a' } };
    expect(await render(options)).toBe('a a');
    await expect(render({ ...options, keys: {} })).rejects.toBeInstanceOf(TemplateError);
  });

  test('finds partials next to the file, or in the given directory', async () => {
    const directory = directoryWith({ 'part.hbs': 'top', 'web/part.hbs': 'web', 'web/a.hbs': '{{> part}}' });
    const file = join(directory, 'web/a.hbs');
    expect([await render({ file }), await render({ file, directory })]).toEqual(['web', 'top']);
  });

  test('renders the item of a for_each', async () => {
    const text = '{{@item}} {{@name}} {{getenv "CONFETD_NAME"}}';
    expect(await render({ text, item: '/sites/shop' })).toBe('/sites/shop shop shop');
  });

  test('takes other delimiters for a Go template', async () => {
    const text = '{{a}} [[getv "/a"]]';
    expect(await render({ text, language: 'go', delimiters: ['[[', ']]'], keys: { a: 1 } })).toBe('{{a}} 1');
  });

  test("the syntax is that of the option, or else of the file's name", async () => {
    const [text, keys] = ['a: {{a}}', { a: 'b #c' }];
    const file = join(directoryWith({ 'a.yaml.hbs': text }), 'a.yaml.hbs');
    await expect(render({ file, keys })).rejects.toThrow("yaml, because of the template's name");
    await expect(render({ text, keys, syntax: 'yaml' })).rejects.toBeInstanceOf(TemplateError);
    expect(await render({ text, keys })).toBe('a: b #c');
    expect(await render({ file, keys, syntax: 'lines' })).toBe('a: b #c');
    await expect(render({ text, keys, syntax: 'ini' as 'none' })).rejects.toThrow(TypeError);
  });

  test('reports skipped keys', async () => {
    const warnings: string[] = [];
    const text = '{{len (validGets "/*" "port")}}';
    expect(await render({ text, keys: { port: 'x' }, onWarning: (one) => warnings.push(one) })).toBe('0');
    expect(warnings).toEqual([expect.stringContaining('/port')]);
  });

  test.each([
    ['a.hbs', '\n  {{getv "/a"}}', 2, 5],
    ['a.hbs', '\n{{nothing 1}}', 2, 3],
    ['a.tmpl', '\n  {{getv "/a"}}', 2, 4],
    ['a.tmpl', '\n{{if}}', 2, 0],
  ])('an error in %s has its position: %j', async (name, text, line, column) => {
    const file = join(directoryWith({ [name]: text }), name);
    await expect(render({ file })).rejects.toMatchObject({ name: 'TemplateError', file, line, column });
  });

  test.each(['a.hbs', 'a.tmpl'])('a missing %s is an error of the template', async (name) => {
    const file = join(scratch(), name);
    const message = expect.stringContaining('no such file');
    await expect(render({ file })).rejects.toMatchObject({ name: 'TemplateError', file, message });
  });

  test.each([
    undefined,
    'text',
    {},
    { text: '', file: 'a' },
    { text: '', language: 'jinja' },
    { text: '', keys: 'a' },
    { text: '', key: { a: 1 } },
    { text: '', directory: '.' },
    { file: 'a.hbs', language: 'go' },
    { text: '', env: 'A=1' },
    { text: '', onWarning: true },
    { text: '', delimiters: ['[[', ']]'] },
    { text: '', language: 'go', delimiters: ['', ''] },
  ])('rejects the options %j', async (options) => {
    await expect(render(options as never)).rejects.toThrow(TypeError);
  });
});

describe('validate', () => {
  const resource = `[template]\nsrc = "a.hbs"\ndest = "\${OUT}/a"\n`;

  test('returns the problems of conf.d and of the templates', async () => {
    const directory = directoryWith({ 'conf.d/a.toml': resource, 'templates/a.hbs': '\n{{nothing 1}}' });
    const at = (name: string, line: number, column: number, text: string) => ({
      severity: 'error',
      file: join(directory, name),
      line,
      column,
      message: expect.stringContaining(text),
    });
    expect(await validate(directory, { env: {} })).toEqual([
      at('conf.d/a.toml', 3, 8, 'OUT'),
      at('templates/a.hbs', 2, 3, 'nothing'),
    ]);
  });

  test('returns none for a valid directory, and one for a wrong directory', async () => {
    const directory = directoryWith({ 'conf.d/a.toml': resource, 'templates/a.hbs': 'a' });
    expect(await validate(directory, { env: { OUT: '/srv' } })).toEqual([]);
    expect(await validate(join(directory, 'conf.d'))).toHaveLength(1);
  });
});

test.each([{ strict: true }, { env: 'A=1' }, 'a.toml'])(
  'validate rejects the options %j',
  async (options) => {
    await expect(validate(scratch(), options as never)).rejects.toThrow(TypeError);
  },
);
