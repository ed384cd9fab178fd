import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { renderDeps } from '../../../../src/main/adapters/render-deps.ts';
import { render, validate } from '../../../../src/main/library/library.ts';
import { Templates } from '../../../../src/render/desired/definitions/templates.ts';
import { FIELD_AND_FUNCTION } from '../../../support/messages.ts';
import { renderContext } from '../support.ts';

const clock = new NodeClock();
const KEYS = { '/cache/megabytes': '200', '/s/a': '1', '/s/b': '2' };
/** Only what never ends runs into it. */
const LONG_MS = 60_000;

let confdir: string;
let templates: Templates;
const restart = (): void => {
  templates = new Templates(join(confdir, 'templates'), renderDeps(clock, silentLog));
};
beforeEach(() => {
  confdir = mkdtempSync(join(tmpdir(), 'helpers-'));
  restart();
});
afterEach(() => rmSync(confdir, { recursive: true }));

function put(name: string, text: string): void {
  mkdirSync(dirname(join(confdir, name)), { recursive: true });
  writeFileSync(join(confdir, name), text);
}

const specOf = (name: string, renderTimeoutMs = LONG_MS) => ({
  srcPath: join(confdir, 'templates', name),
  renderTimeoutMs,
});

/** The text, or the error without the directory. */
async function outcome(name: string, deadlineMs = LONG_MS): Promise<string> {
  const { template, error = '' } = await templates.compile(specOf(name));
  try {
    if (template === undefined) throw new Error(error);
    return template.render({ ...renderContext({ keys: KEYS }), deadlineMs }).text;
  } catch (thrown) {
    return (thrown as Error).message.replaceAll(`${confdir}/`, '');
  }
}

describe.each(['t.tmpl', 't.hbs'])('in %s', (name) => {
  const run = (code: string, text = '{{f 1}}', deadlineMs?: number): Promise<string> => {
    put('helpers/h.js', code);
    put(`templates/${name}`, text);
    return outcome(name, deadlineMs);
  };

  test('the example of the documentation works', async () => {
    const page = readFileSync('docs/reference/helpers.md', 'utf8');
    for (const [, path = '', text = ''] of page.matchAll(/```\w+ (\S+)\n(.*?)```/gs)) put(path, text);
    expect(await outcome(name.replace('t', 'cache.conf'))).toBe('max_size 150m;\n');
  });

  test('a helper gets and returns plain data', async () => {
    const code = 'exports.f = (o, pairs) => ({ n: o.n * 2, half: o.list[0] / 2, last: pairs.at(-1).value })';
    const text = `{{toJson (f (json (toJson (dict "n" 4 "list" (list 1)))) (gets "/s/*"))}}`;
    expect(await run(code, text)).toBe('{"half":0.5,"last":"2","n":8}');
  });

  test.each([
    ['throws', 'exports.f = () => {\n  throw new Error("no");\n};', 'helpers/h.js:2: Error: no'],
    ['throws a text', '\nexports.f = () => { throw "no"; };', "helpers/h.js:2: it threw 'no'"],
    ['recurses', '\nexports.f = function f() { return f() + 1; };', 'helpers/h.js:2: RangeError'],
    ['returns a promise', '\nexports.f = () => Promise.reject(1);', 'h.js:2: it has returned a promise'],
    ['is async', '\nexports.f = async () => 1;', 'h.js:2: the helper f returns a promise'],
    ['returns NaN', 'exports.f = () => Number("x");', 'h.js:1: it has returned NaN'],
    ['returns a Map', 'exports.f = () => new Map();', 'h.js:1: it has returned a value of the type Map'],
    ['returns a cycle', 'exports.f = () => { const a = []; a.push(a); return a; };', 'more than 100 levels'],
    ['exits', '\nexports.f = () => process.exit(0);', 'h.js:2: Error: a helper must not call process.exit'],
    ['exits when it is loaded', 'exports.f = () => 1;\nprocess.exit(0);', 'h.js:2: Error: a helper must not'],
    [
      'sets a timer',
      '\nexports.f = () => +setTimeout(() => {});',
      'h.js:2: Error: a helper must not call setTimeout',
    ],
    ["doesn't parse", 'exports.f = () => 1;\n\nlet let;', 'helpers/h.js:3: SyntaxError'],
    ['is an ES module', 'export const f = () => 1;', 'helpers are CommonJS'],
    ['registers itself', 'Handlebars.registerHelper("f", () => 1);', 'there is no Handlebars object'],
    ["isn't exported", 'function f() {}', 'h.js:1: the file exports no function'],
  ])('a helper that %s is reported with its file and line', async (_, code, message) => {
    expect(await run(code)).toContain(message);
  });

  test('a helper that loops is stopped, and the template can be rendered again', async () => {
    const code = 'let calls = 0;\nexports.f = () => { while (calls++ === 0) for (;;); return "ok"; };';
    expect(await run(code, '{{f 1}}', 400)).toMatch(/^helpers\/h.js:2: .* deadline in the helper f/);
    expect(await outcome(name)).toBe('ok');
  });

  test('a built-in name is an error, also where the template means the built-in function', async () => {
    expect(await run('\nexports.upper = () => "";', '{{upper "a"}}')).toMatch(
      /^helpers\/h.js:2: .* built-in/,
    );
  });

  test("a broken file doesn't affect the templates that call none of its helpers", async () => {
    put('helpers/g.cjs', 'module.exports = () => require("node:path").basename("/a/b");');
    expect(await run('exports.f = (text) => text.trim(', '{{trim (g 1)}}')).toBe('b');
  });

  test('a template follows its helper as that comes, changes and goes', async () => {
    put(`templates/${name}`, '{{f 1}}');
    expect(await outcome(name)).toMatch(/unknown|not defined/);
    expect(await run('exports.f = () => "one";')).toBe('one');
    const first = await templates.compile(specOf(name));
    expect((await templates.compile(specOf(name))).template).toBe(first.template);
    put('helpers/h.js', 'exports.f = () => "another";');
    expect(await outcome(name)).toBe('another');
    expect((await templates.compile(specOf(name))).digest).not.toBe(first.digest);
    put('helpers/i.js', 'exports.f = () => "twice";');
    expect(await outcome(name)).toContain('also defined at helpers/h.js:1');
    rmSync(join(confdir, 'helpers'), { recursive: true });
    expect(await outcome(name)).toMatch(/unknown|not defined/);
  });

  test('only a template that calls a helper depends on its file', async () => {
    await run('exports.f = () => 1;', 'f {{upper "a"}}');
    expect((await templates.compile(specOf(name))).template?.files).toEqual([specOf(name).srcPath]);
  });

  test('a restart that finds a broken helper has its last valid version', async () => {
    await run('exports.f = () => "saved";');
    const copies = await templates.copies(clock);
    put('helpers/h.js', 'exports.f = (');
    restart();
    templates.restore(copies);
    const { template, error } = await templates.usable(specOf(name));
    expect(error).toContain('SyntaxError');
    expect(template?.render({ ...renderContext({}), deadlineMs: LONG_MS }).text).toBe('saved');
  });
});

test('a file that loops while it is loaded is stopped', async () => {
  put('helpers/h.js', 'for (;;);');
  const helpers = await templates.helpers({ renderTimeoutMs: 20 });
  expect(helpers?.errors[0]?.message).toContain('h.js:1: loading the file exceeded the render timeout');
});

test("pairs keep their fields in Go, and a helper can't change its arguments", async () => {
  put('helpers/h.js', 'exports.f = (pairs) => pairs.reverse();');
  put('templates/t.tmpl', '{{$p := gets "/s/*"}}{{range f $p}}{{.Key}}{{end}} {{range $p}}{{.Key}}{{end}}');
  expect(await outcome('t.tmpl')).toBe('/s/b/s/a /s/a/s/b');
});

test('a file that is included by a computed name may call helpers', async () => {
  put('helpers/h.js', 'exports.f = () => { for (;;); };');
  put('templates/1', '{{f}}');
  put('templates/t.tmpl', '{{include (getv "/s/a")}}');
  expect(await outcome('t.tmpl', 100)).toContain('exceeded its deadline');
});

test('the library takes a directory of helpers', async () => {
  put('helpers/h.js', 'exports.f = (n) => n + 1;');
  const options = { text: '{{f 1}}', language: 'go' } as const;
  expect(await render({ ...options, helpers: join(confdir, 'helpers') })).toBe('2');
  await expect(render({ ...options, helpers: confdir })).rejects.toThrow(TypeError);
});

test('validate reports an unused broken helper, and destinations that would be loaded as code', async () => {
  put('helpers/h.js', '\nexports.f = ;');
  put('out/linked.js', 'exports.g = () => 1;');
  symlinkSync('../out/linked.js', join(confdir, 'helpers/linked.js'));
  put('templates/t.tmpl', '{{g}}');
  for (const [name, dest] of Object.entries({ a: 'helpers/new.js', b: 'out/linked.js' }))
    put(`conf.d/${name}.toml`, `[template]\nsrc = "t.tmpl"\ndest = "${confdir}/${dest}"\nkeys = ["/"]\n`);
  expect(await validate(confdir)).toMatchObject([
    { message: expect.stringContaining('inside the helpers directory') },
    { message: expect.stringContaining('inside the linked helper') },
    { file: join(confdir, 'helpers/h.js'), line: 2, message: expect.stringMatching(/^SyntaxError/) },
  ]);
});

describe('as in the guide of Handlebars', () => {
  const code = `
    exports.keysOf = (data) => Array.isArray(data) + Object.keys(data).join();
    exports.size = function () { return this.cache.megabytes; };
    exports.wrap = (text, { hash }) => hash.left + text + hash.right.a;
    exports.bold = function (options) { return '*' + options.fn(this) + '*'; };
    exports.times = (n, { fn, inverse }) =>
      n === 0 ? inverse() : [...Array(n).keys()].map((index) => fn({ n }, { data: { index }, blockParams: [-index] })).join();
    exports.never = () => undefined;
    exports.swallow = function ({ fn }) { try { return fn(this); } catch { return 'wrong'; } };`;

  test.each([
    ['{{keysOf s}} {{size}}', 'falsea,b 200'],
    ['{{wrap s.a left="<" right=s}}', '<11'],
    ['{{#each s}}{{#bold}}{{this}}{{@key}}{{../s.b}}{{/bold}}{{/each}}', '*1a2**2b2*'],
    [
      '{{#times 2 as |m|}}{{n}}{{@index}}{{m}}{{../s.a}}{{/times}} {{#times 0}}{{else}}{{s.b}}{{/times}}',
      '2001,21-11 2',
    ],
    ['{{{{bold}}}}{{x}}{{{{/bold}}}}{{#never}}x{{/never}}', '*{{x}}*'],
    ['{{#swallow}}\n{{s.c}}{{/swallow}}', expect.stringMatching(/^templates\/t\.hbs:2:3: s\.c is absent/)],
    ['{{#with (dict "size" 1)}}{{size}}{{/with}}', expect.stringContaining(`size ${FIELD_AND_FUNCTION}`)],
  ])('%s', async (text, expected) => {
    put('helpers/h.js', code);
    put('templates/t.hbs', text);
    expect(await outcome('t.hbs')).toEqual(expected);
  });
});

describe('in a file for nginx, a block helper', () => {
  const HELPERS = `
    exports.wrap = function (name, options) { return \`location \${name} { \${options.fn(this)} }\`; };
    exports.shout = function (options) { return options.fn(this).toUpperCase(); };
    exports.size = function (options) { return String(options.fn(this).length); };
    exports.field = function () { return \`a \${this.v};\`; };`;
  const renderWith = async (text: string, value: string): Promise<string | undefined> => {
    put('helpers/h.js', HELPERS);
    put('templates/t.hbs', text);
    const { template } = await templates.compile(specOf('t.hbs'));
    return template?.render(renderContext({ syntax: 'nginx', keys: { '/v': value } })).text;
  };

  test.each([
    ['{{#wrap "/"}}a {{v}};{{/wrap}}', 'location / { a (b); }'],
    ['{{#wrap v}}a;{{/wrap}}', 'location (b) { a; }'],
    ['{{#field}}{{/field}}', 'a (b);'],
  ])('keeps its own text in %s, but not that of a value', async (text, expected) => {
    expect(await renderWith(text, '(b)')).toBe(expected);
    await expect(renderWith(text, 'b; c')).rejects.toThrow('would be read as syntax');
  });

  test("can't hide a value by changing it", async () => {
    expect(await renderWith('{{#shout}}a {{v}};{{/shout}}', 'b c')).toBe('A B C;');
    await expect(renderWith('{{#shout}}a {{v}};{{/shout}}', 'b; c')).rejects.toThrow(
      'would be read as syntax',
    );
  });

  test('sees the real bytes', async () => {
    expect(await renderWith('a {{#size}}{{v}}{{/size}};', 'b; c')).toBe('a 4;');
  });
});
