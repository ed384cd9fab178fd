import { describe, expect, test } from 'vitest';
import { compile, compileError, render, renderContext, renderError } from '../../support.ts';

const files = {
  'server.hbs': 'server {{value}}; # {{base key}}',
  'dir/inner.hbs': '[{{> server}}]',
  'list.hbs': '{{#each this as |x|}}{{x}},{{/each}}',
  'named.hbs': '{{name}}={{value}}',
  'loop.hbs': '{{> loop}}',
  'a.hbs': '{{> b}}',
  'b.hbs': '{{> a}}',
  'tree.hbs': '{{name}}({{#each children}}{{> tree}}{{/each}})',
  'lines.hbs': 'one\ntwo\n',
  'bad.hbs': 'x\n {{gest "/x"}}',
};
const keys = { '/s/a': '1', '/s/b': '2' };

describe('partials', () => {
  test('receive the current context, or the given value', async () => {
    expect(await render('{{#gets "/s/*"}}{{> dir/inner}}{{/gets}}', { files, keys })).toBe(
      '[server 1; # a][server 2; # b]',
    );
    expect(await render('{{> server (get "/s/b")}}', { files, keys })).toBe('server 2; # b');
    expect(await render('{{> list (ls "/s")}}', { files, keys })).toBe('a,b,');
    expect(await render('{{> "dir/inner" (get "/s/a")}}', { files, keys })).toBe('[server 1; # a]');
  });

  test('accept name=value arguments', async () => {
    expect(await render('{{#gets "/s/*"}}{{> named name=(base key)}} {{/gets}}', { files, keys })).toBe(
      'a=1 b=2 ',
    );
    expect(await render('{{> named name="x" value=5}}', { files })).toBe('x=5');
    expect(await render('{{> named name=s.a}}', { files, keys: { ...keys, '/value': 'v' } })).toBe('1=v');
  });

  test('are indented like the line that includes them', async () => {
    expect(await render('a\n  {{> lines}}\nb', { files })).toBe('a\n  one\n  two\nb');
  });

  test.each([
    ['  {{> open}}\n  deny;\n', '  allow; # office\n  deny;\n'],
    ['{{> open}}\r\ndeny;', 'allow; # office\r\ndeny;'],
    ['{{#each s as |n|}}\n{{> named name=n value=../s.b}}\n{{/each}}', '1=2\n2=2\n'],
    ['{{#> open}}\n{{/open}}\ndeny;', 'allow; # office\ndeny;'],
    ['{{#> layout}}a{{/layout}}', 'a\nb'],
    ['  {{> empty}}\ndeny;', 'deny;'],
    ['{{> open~}}\n!', 'allow; # office!'],
    ['{{> open}}', 'allow; # office'],
  ])('that stand alone end their line, if they print anything: %j', async (source, expected) => {
    const others = {
      'open.hbs': 'allow; # office',
      'empty.hbs': '',
      'layout.hbs': '{{> @partial-block}}\nb',
    };
    expect(await render(source, { files: { ...files, ...others }, keys })).toBe(expected);
  });

  test('are dependencies of the template', async () => {
    const template = await compile('{{> dir/inner (get "/s/a")}}{{include "list" (ls "/")}}', { files });
    expect(template.files).toEqual([
      't.hbs',
      'templates/dir/inner.hbs',
      'templates/list.hbs',
      'templates/server.hbs',
    ]);
  });

  test('an error in a partial names its file, line and column', async () => {
    expect(await compileError('{{> bad}}', { files })).toContain(
      'templates/bad.hbs:2:4: unknown function gest',
    );
    expect(await renderError('{{> server}}', { files })).toContain(
      'templates/server.hbs:1:10: value is absent',
    );
  });

  test('an error names the call, and the field that was probably meant', async () => {
    expect(await renderError('{{> named name=1 value=2}}\n{{> named name=1 vlaue=2}}', { files })).toMatch(
      /^templates\/named\.hbs:1:12: value is absent.* \(did you mean vlaue\?\) \(called from t\.hbs:2:5\)$/,
    );
  });

  test('can be inline, have a block, and be the layout of inline ones', async () => {
    const layout = { 'layout.hbs': '<{{> head}}|{{> @partial-block}}>' };
    const source =
      '{{#each s}}{{#> layout}}{{#*inline "head"}}{{.}}{{/inline}}{{../s.b}}{{/layout}}{{/each}}';
    expect(await render(source, { files: layout, keys })).toBe('<1|2><2|2>');
    expect(await renderError('{{#*inline "a"}}{{> a}}{{/inline}}{{> a}}')).toMatch(
      /^t\.hbs:1:21: more than 32/,
    );
  });

  test('can ask whether they have a block', async () => {
    const optional = { 'p.hbs': '{{#if @partial-block}}{{> @partial-block}}{{else}}-{{/if}}' };
    expect(await render('{{#> p}}{{s.a}}{{/p}}{{> p}}', { files: optional, keys })).toBe('1-');
  });

  test('a block is used if its partial is missing, which is watched', async () => {
    const template = await compile('{{#> none}}x{{/none}}');
    expect(template.render(renderContext({})).text).toBe('x');
    expect(template.files).toEqual(['t.hbs', 'templates/none.hbs']);
  });

  test('a computed name finds the files of the directory, and only those', async () => {
    const outcome = (name: string) =>
      ['{{> (lookup . "p") (get "/p")}}', { files, keys: { '/p': name } }] as const;
    expect(await render(...outcome('dir/inner'))).toBe('[server dir/inner; # p]');
    expect(await renderError(...outcome('bad'))).toContain('templates/bad.hbs:2:4: unknown function gest');
    for (const name of ['../t', 'constructor', '{{x}}'])
      expect(await renderError(...outcome(name))).toMatch(/^t\.hbs:1:5: .*could not be found/);
  });

  test('a missing partial is reported where it is included', async () => {
    expect(await compileError('a\n{{> dir/none}}', { files })).toContain(
      "t.hbs:2:5: templates/dir/none.hbs can't be read: there is no such file",
    );
  });

  test.each(['../x', './x', '"../x"', '"/etc/x"', '"a/../../x"', '"a//b"', '".."', '"x\\u0000"'])(
    '{{> %s}} does not leave the directory',
    async (name) => {
      expect(await compileError(`{{> ${name}}}`, { files })).toMatch(/under the templates directory/);
    },
  );

  test('recursion is bounded, and works within the bound', async () => {
    expect(await renderError('{{> loop}}', { files })).toContain('more than 32 nested partials');
    expect(await renderError('{{> a}}', { files })).toContain('more than 32 nested partials');
    const tree =
      '{"name":"a","children":[{"name":"b","children":[]},{"name":"c","children":[{"name":"d","children":[]}]}]}';
    expect(await render(`{{> tree (json (getv "/t"))}}`, { files, keys: { '/t': tree } })).toBe(
      'a(b()c(d()))',
    );
  });

  test("a partial that failed doesn't affect the next render", async () => {
    const template = await compile('{{> server (get "/s/a")}}', { files });

    for (let time = 0; time < 40; time++)
      expect(() => template.render(renderContext({}))).toThrow('key does not exist: /s/a');
    expect(template.render(renderContext({ keys })).text).toBe('server 1; # a');
  });

  test('see the variables of the enclosing loop', async () => {
    expect(await render('{{#each s}}{{> p}}{{/each}}', { files: { 'p.hbs': '{{@index}}' }, keys })).toBe(
      '01',
    );
  });
});

describe('include', () => {
  test('returns the output of another template', async () => {
    expect(await render('{{toUpper (include "server" (get "/s/a"))}}', { files, keys })).toBe(
      'SERVER 1; # A',
    );
    expect(await render('{{include "server.hbs" (get "/s/a")}}', { files, keys })).toBe('server 1; # a');
  });

  test("passes the other template's line breaks, but not those of its values", async () => {
    for (const source of ['{{include "lines"}}', '{{{include "lines"}}}'])
      expect(await render(source, { files })).toBe('one\ntwo\n');
    const setup = { files, keys: { '/s/a': '1\n2' } };
    expect(await renderError('{{include "server" (get "/s/a")}}', setup)).toContain('line break');
  });

  test('needs a name that is known at compile time, inside the directory', async () => {
    expect(await compileError('{{include (getv "/x")}}', { files })).toContain('in quotes');
    expect(await compileError('{{include "../x"}}', { files })).toContain('under the templates directory');
    expect(await compileError('{{include "none"}}', { files })).toContain('there is no such file');
  });

  test('is bounded', async () => {
    expect(await renderError('{{include "i"}}', { files: { 'i.hbs': '{{include "i"}}' } })).toContain(
      'more than 32',
    );
  });
});
