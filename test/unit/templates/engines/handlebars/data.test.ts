import { describe, expect, test, vi } from 'vitest';
import { selectorOf } from '../../../../../src/render/desired/keys/selector.ts';
import { NEVER_MATCHES } from '../../../../support/messages.ts';
import {
  compile,
  compileError,
  type RenderSetup,
  render,
  renderContext,
  renderError,
} from '../../support.ts';

const rules = Object.fromEntries(Array.from({ length: 12 }, (_, at) => [`/rules/${at}`, `r${at}`]));
const keys = {
  '/app/name': 'shop',
  '/app/port': '80',
  '/app/debug': 'off',
  '/app/db': '{"host":"db1"}',
  '/services/web/b': '2',
  '/services/web/a': '1',
  '/services/web-x/c': '3',
  '/hosts/one/hostname': 'h1',
  '/hosts/one/title': 'first',
  ...rules,
};

describe('the keys are the data', () => {
  test.each([
    ['{{app.name}} {{this.app.name}} {{app/name}} {{@root.app.name}}', 'shop shop shop shop'],
    ['{{#each services.web}}{{@key}}={{this}};{{/each}}', 'a=1;b=2;'],
    [
      '{{#each services as |s name|}}{{name}}:{{#each s}}{{@../index}}{{.}}{{/each}} {{/each}}',
      'web:0102 web-x:13 ',
    ],
    ['{{#with app}}{{name}} {{../services.web.a}}{{/with}}', 'shop 1'],
    ['{{#app}}{{name}}{{/app}}{{^none}} none{{/none}}{{#none}}x{{/none}}', 'shop none'],
    [
      '{{#if app}}a{{/if}}{{#if app.none}}b{{else if app.name}}c{{/if}}{{#unless no.such}}d{{/unless}}',
      'acd',
    ],
    ['{{#each services.none}}x{{else}}empty{{/each}}', 'empty'],
    [
      '{{lookup services.web "a"}} {{#with (lookup services "web-x")}}{{c}}{{/with}} {{lookup rules 10}}',
      '1 3 r10',
    ],
    ['{{#if (lookup services "web/a")}}deeper{{/if}}', ''],
    ['{{rules.length}} {{services.web.length}} {{app.name.length}} {{len services}}', '12 2 4 2'],
    ['{{add app.port 1}} {{default "d" app.none}} {{#with (json app.db)}}{{host}}{{/with}}', '81 d db1'],
    ['{{toJson services}}', '{"web":{"a":"1","b":"2"},"web-x":{"c":"3"}}'],
    ['{{#each services.web as |item|}}{{#if @item}}x{{/if}}{{item}}{{/each}}', '12'],
  ])('%s', async (source, text) => {
    expect(await render(source, { keys })).toBe(text);
  });

  test('a list keeps its order from the eleventh item on', async () => {
    const items = Object.values(rules);
    for (const source of ['{{#each rules}}{{.}}{{/each}}', '{{#rules}}{{.}}{{/rules}}', '{{join rules ""}}'])
      expect(await render(source, { keys })).toBe(items.join(''));
    expect(await render('{{toJson rules}}', { keys })).toBe(JSON.stringify(items));
  });

  test('numbers with gaps are a map in their order, which join accepts', async () => {
    const source = '{{#each p}}{{@key}} {{/each}}{{join p ","}} {{toJson p}}';
    expect(await render(source, { keys: { '/p/443': 'b', '/p/80': 'a' } })).toBe(
      '80 443 a,b {"443":"b","80":"a"}',
    );
  });

  test('a template sees only its keys, without the prefix', async () => {
    expect(await render('{{web.a}}', { keys, prefix: '/services' })).toBe('1');
    expect(await render('{{toJson this}}', { keys, subtrees: ['/app/name', '/services/web-x'] })).toBe(
      '{"app":{"name":"shop"},"services":{"web-x":{"c":"3"}}}',
    );
  });

  test('missing_key = "zero" applies', async () => {
    expect(await render('[{{app.none}}{{#each none}}x{{/each}}]', { keys, missingKey: 'zero' })).toBe('[]');
  });
});

describe('a loop over a directory without keys', () => {
  const files = {
    'bare.hbs': '{{#each servers}}x{{/each}}',
    'outer.hbs': '{{> bare servers=this}}',
    'else.hbs': '{{#each servers}}x{{else}}none{{/each}}',
    'print.hbs': '{{servers}}',
  };
  const setup = { files, keys: { '/web/a/port': '1', '/web/b/port': '2', '/folder': '', '/name': 'wbe' } };
  const run = async (source: string, isSensitive = false) =>
    (await compile(source, setup)).render({ ...renderContext(setup), isSensitive });

  test.each([
    ['{{#each wbe}}x{{/each}}', 'wbe is absent: there is no key below "/wbe" (did you mean web?)'],
    ['{{#each services.api}}x{{/each}}', '"/services/api": add an {{else}} part if the list may be empty'],
    ['{{#each web}}{{#each servers}}x{{/each}}{{/each}}', '"/web/a/servers"'],
    ['{{#each (lookup this name)}}x{{/each}}', '"/wbe"'],
    ['{{#each folder}}x{{/each}}', '"/folder"'],
    ['{{> bare servers=api}}', '"/api"'],
    ['{{> outer api}}', '"/api"'],
  ])('%s is empty and warns once', async (source, message) => {
    expect(await run(source)).toMatchObject({ text: '', mistakes: [expect.stringContaining(message)] });
  });

  test.each([
    '{{#each api}}x{{else}}none{{/each}}',
    '{{#each folder}}x{{else}}none{{/each}}',
    '{{> else servers=api}}',
  ])('%s is no mistake', async (source) => {
    expect(await run(source)).toEqual({ text: 'none', warnings: [] });
  });

  test.each(['{{> print servers=api}}', '{{#each api}}{{/each}}{{join api ","}}'])(
    '%s fails',
    async (source) => {
      await expect(run(source)).rejects.toThrow('api is absent');
    },
  );

  test("the warning of a sensitive file doesn't name a key that a value has chosen", async () => {
    const { mistakes } = await run('{{#each (lookup this name)}}x{{/each}}', true);
    expect(mistakes).toEqual([expect.not.stringContaining('wbe')]);
  });
});

describe('no wrong file', () => {
  test.each([
    ['{{app.nmae}}', 't.hbs:1:3: app.nmae is absent: key does not exist: "/app/nmae" (did you mean name?)'],
    ['{{apq.name}}', '(did you mean app?)'],
    ['{{app.zzz}}', '(there are db, debug, name, port): give it a default'],
    ['{{zzzzz.url}}', 'key does not exist: "/zzzzz/url": give it a default'],
    ['{{#each services.web}}{{app.name}}{{/each}}', 'for that of the top level write @root.app.name'],
    ['{{app}}', 'app is the directory "/app/"'],
    ['{{#if app.db.host}}{{/if}}', 'text has no field host: parse it first'],
    [
      '{{#each hosts}}{{hostname}}{{/each}}',
      'write this.hostname for the field, or (hostname) for the function',
    ],
    ['{{join services.web ","}}', 'write (values …) or (keys …)'],
    ['{{"/app/name"}}', NEVER_MATCHES],
    ['{{/app/name}}', 'for a key write {{app.name}}'],
    ['{{rules.0}}', 'as in list.[0]'],
    [String.raw`{{join rules "\n"}}`, 'write @nl or @tab'],
    ['{{app.constructor}}', 'is absent'],
    ['{{__proto__}}', 'is absent'],
  ])('%s', async (source, message) => {
    expect(await renderError(source, { keys })).toContain(message);
  });

  test("a name outside the resource's keys is an error even as a condition, unless it may be an argument", async () => {
    const setup = { keys, subtrees: ['/app'], files: { 'p.hbs': '{{#if ssl}}ssl{{/if}}.' } };
    expect(await renderError('{{#if services.web}}{{/if}}', setup)).toContain(
      `services.web ${NEVER_MATCHES}: "/services/web" lies outside`,
    );
    expect(await render('{{> p}}{{> p ssl=true}}', setup)).toBe('.ssl.');
  });

  test('a key that is both a value and a directory is an error where it is read', async () => {
    const setup = { keys: { '/a/b': 'v', '/a/b/c': 'w', '/folder': '', '/folder/d': 'x' } };
    for (const source of ['{{a.b}}', '{{#each a}}{{/each}}', '{{#each a.b}}{{/each}}', '{{toJson a}}'])
      expect(await renderError(source, setup)).toMatch(
        /^t\.hbs:1:\d+: .*"\/a\/b" is both a value and a directory/,
      );
    expect(await render('{{a.b.c}}{{#each folder}}{{.}}{{/each}}', setup)).toBe('wx');
  });

  test('a key named length is ambiguous, and one named __proto__ is data', async () => {
    const setup = { keys: { '/a/length': '7', '/a/__proto__/x': 'y' } };
    expect(await renderError('{{a.length}}', setup)).toContain('t.hbs:1:3: .length is ambiguous');
    expect(await render('{{lookup a "length"}}{{#with a}}{{length}}{{this.length}}{{/with}}', setup)).toBe(
      '777',
    );
    expect(await render('{{toJson a}}', setup)).toBe('{"__proto__":{"x":"y"},"length":"7"}');
  });

  test('no key replaces a function at the top level', async () => {
    const setup = { keys: { '/timestamp': 'key', '/getv': 'v', '/list/0': 'item' } };
    expect(await render('{{timestamp}} {{this.timestamp}} {{getv "/getv"}} {{list.[0]}}', setup)).toMatch(
      /^2015-\S+ key v item$/,
    );
    expect(await compileError('{{#each list}}{{/each}}')).toContain('for the key write this.list');
  });

  test('inside a block, a function that needs arguments leaves its name to a field', async () => {
    expect(await render('{{#each hosts}}{{title title}} {{this.hostname}}{{/each}}', { keys })).toBe(
      'First h1',
    );
  });
});

describe('a render depends on what it reads', () => {
  async function affecting(source: string, names: readonly string[], setup: RenderSetup = { keys }) {
    const context = renderContext(setup);
    (await compile(source, setup)).render(context);
    const { dependencies } = context.keys;
    const found = names.filter((name) => dependencies.isAffectedBy(name));
    const selector = selectorOf({ prefix: '', subtrees: setup.subtrees ?? [''] }, dependencies);
    for (const name of found)
      expect(selector.keys.includes(name) || selector.prefixes.some((p) => name.startsWith(p))).toBe(true);
    return found;
  }

  test('a key, and whether it becomes a directory', async () => {
    const names = ['/app/name', '/app/name/x', '/app/names', '/app/db', '/app', '/other'];
    expect(await affecting('{{app.name}}', names)).toEqual(['/app/name', '/app/name/x']);
  });

  test('one key of a directory that only has to exist', async () => {
    const names = ['/app', '/app/db', '/app/name', '/app/port', '/app/new'];
    expect(await affecting('{{#with app}}{{name}}{{/with}}', names)).toEqual([
      '/app',
      '/app/db',
      '/app/name',
    ]);
  });

  test('any key that would create a directory', async () => {
    expect(await affecting('{{#if new}}{{/if}}', ['/new/a/b', '/newer'])).toEqual(['/new/a/b']);
    const setup = { keys, subtrees: ['/services/web'] };
    const names = ['/services/web/b', '/services/web-x/c'];
    expect(await affecting('{{#if services}}{{/if}}', names, setup)).toEqual(['/services/web/b']);
  });

  test('a misspelt key of an item affects the loop, but counts as unread', async () => {
    const context = renderContext({ keys });
    (await compile('{{#each hosts}}{{title}}{{/each}}{{#each services}}{{@key}}{{/each}}')).render(context);
    const names = ['/hosts/one/title', '/hosts/one/titel', '/services/web/a'];
    expect(names.filter((name) => !context.keys.dependencies.reads(name))).toEqual(['/hosts/one/titel']);
  });

  test('a listing, which guards see as one even if it is empty', async () => {
    const names = ['/services/web/z', '/services/web-x/c'];
    expect(await affecting('{{#each services.web}}{{/each}}', names)).toEqual(['/services/web/z']);
    const context = renderContext({});
    (await compile('{{#each a.b}}{{else}}{{/each}}')).render(context);
    expect(context.keys.dependencies).toMatchObject({ directories: new Set(['/a/b']), found: false });
  });
});

test('a directory that each item of a loop refers to is listed only once', async () => {
  const context = renderContext({ keys });
  const entries = vi.spyOn(context.keys, 'entries');
  const template = await compile('{{#each rules}}{{../rules.length}}{{len @root.services}}{{/each}}');
  expect(template.render(context).text).toBe('122'.repeat(12));
  expect(entries.mock.calls.flat()).toEqual(['/rules', '/services', '/services/web', '/services/web-x']);
});

test('the fixed keys of a template are known without a render', async () => {
  const { keyPaths } = await compile(
    '{{#with a as |x|}}{{b}}{{#each c}}{{d}}{{x.e}}{{@root.f.length}}{{/each}}{{/with}}',
  );
  expect(keyPaths?.map(({ key }) => key)).toEqual(['/a', '/a/b', '/a/c', '/a/e', '/f']);
});
