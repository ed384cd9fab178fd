import { beforeEach, describe, expect, test, vi } from 'vitest';
import { render } from '../../../../src/main/library/library.ts';
import { goReferences } from '../../../../src/render/preview/go-references.ts';
import { ADD_SLASH, OUTSIDE_KEYS } from '../../../support/messages.ts';
import { compile as compileGo } from '../engines/gotemplate/support.ts';
import { compile, compileError, type RenderSetup, renderContext, renderError } from '../support.ts';

const keys = { app: { name: 'shop', tls: 'Off', low: '9', high: '10', db: '{"host":"db1"}' } };
const env = { PW: 'secret' };

async function go(text: string): Promise<{ text: string; warnings: string[] }> {
  const warnings: string[] = [];
  const onWarning = (warning: string) => warnings.push(warning);
  return { text: await render({ text, language: 'go', keys, env, onWarning }), warnings };
}

describe("what can't have been meant is an error in Handlebars, and a warning in Go", () => {
  test.each([
    ['getv "app/name" "d"', 'd', ADD_SLASH],
    ['exists "app/name"', 'false', ADD_SLASH],
    ['validGetv "app/name" "name" "d"', 'd', ADD_SLASH],
    ['len (gets "app/*")', '0', ADD_SLASH],
    ['len (ls "app")', '0', ADD_SLASH],
    ['len (validLsdir "app")', '0', ADD_SLASH],
    ['getv "/app//name" "d"', 'd', 'a part of it is empty'],
    ['keyOrDefault "app//name" "d"', 'd', 'a part of it is empty'],
    ['len (getvs "/app/*/")', '0', 'a part of it is empty'],
    ['len (gets "/app/")', '0', 'to list the keys in that directory'],
    ['len (validGets "/app" "name")', '0', 'to list the keys in that directory'],
    ['len (gets "/app/**")', '5', 'use tree'],
    ['len (getvs "/**/name")', '1', 'use tree'],
    ['len (validGets "/app/n**" "name")', '1', 'use tree'],
    ['lt (getv "/app/low") (getv "/app/high")', 'false', 'atoi'],
  ])('%s', async (call, text, fix) => {
    await expect(render({ text: `\n{{${call}}}`, keys })).rejects.toMatchObject({
      line: 2,
      message: expect.stringContaining(fix),
    });
    expect(await go(`\n{{${call}}}`)).toEqual({
      text: `\n${text}`,
      warnings: [expect.stringMatching(`^template.tmpl:2: .*${fix}`)],
    });
  });

  test.each([
    ['len (ls "/app/")', '5'],
    ['len (gets "*/app/*")', '5'],
    ['len (gets "/app/[**n]*")', '1'],
    ['keyOrDefault "app/name" "d"', 'shop'],
    ['default "on" (getv "/app/tls")', 'Off'],
    ['or "" (getv "/app/tls")', 'Off'],
    ['lt "a" "b"', 'true'],
  ])('%s is neither', async (call, text) => {
    expect(await render({ text: `{{${call}}}`, keys })).toBe(text);
    expect(await go(`{{${call}}}`)).toEqual({ text, warnings: [] });
  });
});

describe('arguments in the wrong order', () => {
  const X = '(getv "/app/name")';

  test.each([
    ['default X 80', 'default 80 X'],
    ['ifAbsent X ""', 'ifAbsent "" X'],
    ['required X "set it"', 'required "set it" X'],
    ['coalesce "a" X', 'coalesce X "a"'],
    ['or "a" X', 'or X "a"'],
    ['split "," X', 'split X ","'],
    ['trimPrefix "v" X', 'trimPrefix X "v"'],
    ['trimSuffix ".conf" X', 'trimSuffix X ".conf"'],
    ['hasPrefix X "v"', 'hasPrefix "v" X'],
    ['hasSuffix X ".conf"', 'hasSuffix ".conf" X'],
    ['contains ":" X', 'contains X ":"'],
    ['replace "." "-" X -1', 'replace X "." "-" -1'],
    ['splitToMap X ";" "="', 'splitToMap ";" "=" X'],
    ['regexMatch X "^db"', 'regexMatch "^db" X'],
    ['regexFind X "[0-9]+"', 'regexFind "[0-9]+" X'],
    ['regexReplaceAll "[^a-z]" "_" X', 'regexReplaceAll "[^a-z]" X "_"'],
    ['regexReplaceAll "(.*):.*" "$1" X', 'regexReplaceAll "(.*):.*" X "$1"'],
    ['regexReplaceAll X "[.]" "_"', 'regexReplaceAll "[.]" X "_"'],
  ])('%s is an error in Handlebars, and a warning in Go', async (wrong, right) => {
    const template = (call: string) => `{{len (list (${call.replace('X', X)}))}}`;
    const fix = `write (${right.replace('X', X)})`;
    expect(await compileError(template(wrong))).toContain(fix);
    expect(await go(template(wrong))).toEqual({ text: '1', warnings: [expect.stringContaining(fix)] });
    expect(await render({ text: template(right), keys })).toBe('1');
    expect(await go(template(right))).toEqual({ text: '1', warnings: [] });
  });

  test.each([
    ['contains "shop blog" X', 'true'],
    ['replace "www.NAME" "NAME" X -1', 'www.shop'],
    ['replace "blog,shop" X "" -1', 'blog,'],
    ['regexReplaceAll "[A-Z]+" "www.NAME" X', 'www.shop'],
    ['regexMatch X "workshop"', 'true'],
    ['trimPrefix X X', ''],
    ['trimPrefix "v1" "v"', '1'],
    ['trimPrefix (print "shops") X', 's'],
  ])('%s is legitimate', async (call, text) => {
    const template = `{{${call.replaceAll('X', X)}}}`;
    expect(await render({ text: template, keys })).toBe(text);
    expect(await go(template)).toEqual({ text, warnings: [] });
  });
});

describe("a function that reads outside of the resource's keys", () => {
  const setup: RenderSetup = {
    keys: { '/p/app/a': '1', '/p/db/host': 'db1' },
    prefix: '/p',
    subtrees: ['/p/app', '/p/sites/main'],
  };
  const inGo = async (call: string, how = setup) =>
    (await compileGo(`{{${call}}}`)).render(renderContext(how));

  test.each([
    ['getv "/db/host" "d"', 'd'],
    ['getv (printf "/%s/host" "db") "d"', 'd'],
    ['validGetv "/db/host" "host" "d"', 'd'],
    ['keyOrDefault "db/host" "d"', 'd'],
    ['exists "/sites"', 'false'],
    ...['gets "/db/*"', 'getvs "/db/*"', 'validGets "/db/*" "host"'].map((call) => [`len (${call})`, '0']),
    ...['ls', 'lsdir', 'validLs', 'validLsdir', 'tree'].map((name) => [`len (${name} "/db")`, '0']),
  ])('is an error in Handlebars, and a warning in Go: %s', async (call = '', text) => {
    expect(await renderError(`{{${call}}}`, setup)).toContain(OUTSIDE_KEYS);
    expect(await inGo(call)).toMatchObject({ text, mistakes: [expect.stringContaining(OUTSIDE_KEYS)] });
  });

  test.each(['getv "/db/host"', 'get "/db/host"', 'safeLs "/db"'])(
    'fails without a default: %s',
    async (call) => {
      await expect(inGo(call)).rejects.toMatchObject({ code: 'template' });
    },
  );

  test.each(['getv "/db/host"', 'validGetv "/db/host" "host"'])(
    'is not merely called missing: %s',
    async (call) => {
      expect(await renderError(`{{${call}}}`, setup)).toContain(OUTSIDE_KEYS);
      await expect(inGo(call)).rejects.toThrow(OUTSIDE_KEYS);
      await expect(inGo(call.replace('/db', '/app'))).rejects.toThrow(/\/app\/host$/);
    },
  );

  test.each([
    ['getv "/app/none" "d"', setup],
    ['len (gets "/*/a")', setup],
    ['len (gets "/si*/main/*")', setup],
    ['len (ls "/")', setup],
    ['len (tree "sites")', setup],
    ['getv "/app_name" "d"', { subtrees: ['/app//'] }],
    ['getv "/APP_PORT" "d"', { origin: 'env', subtrees: ['/app//'] }],
    ['getv "/app/max_conns" "d"', { origin: 'env', subtrees: ['/app/max/conns//'] }],
  ])('is not one that may find a key: %s', async (call, how) => {
    expect((await compile(`{{${call}}}`)).render(renderContext(how)).mistakes).toBeUndefined();
    expect((await inGo(call, how)).mistakes).toBeUndefined();
  });
});

test('Handlebars reads a switch with parseBool', async () => {
  expect(await render({ text: '{{parseBool (getv "/app/tls")}}', keys })).toBe('false');
  expect(await render({ text: '{{default true (getv "/app/tls")}}', keys })).toBe('Off');
});

describe('a Go template', () => {
  test.each([
    ['{{if getv "/app/tls"}}on{{end}}', 'on', 'counts as true'],
    ['{{if "off\\n"}}on{{end}}', 'on', 'counts as true'],
    ['{{not (getv "/app/tls")}}', 'false', 'parseBool'],
    ['{{and (getv "/app/tls") 1}}', '1', 'parseBool'],
    ['{{lt "1" "2"}}', 'true', 'lt: '],
    ['{{if .Debug}}on{{end}}', '', 'no field but .Env'],
    ['{{range 9}}{{if $.env}}on{{end}}{{end}}', '', '(did you mean Env?)'],
    ['{{.Name}}', '<no value>', 'at <.Name>: the top-level value'],
    ['{{getv "a" "d"}}', 'd', 'at <getv "a" "d">: the path'],
    ['{{.Env.NONE}}', '<no value>', 'set the variable NONE'],
    ['{{(json (getv "/app/db")).hots}}', '<no value>', 'no field hots (did you mean host?)'],
    ['{{getv "/app/{{.}}" "d"}}', 'd', 'write (printf "/app/%s" .)'],
    ['{{default .Env.PW "d"}}', 'd', 'write (default "d" .Env.PW)'],
    ['{{default .Env.PW ""}}', 'secret', 'write (default "" .Env.PW)'],
    ['{{or "off" .Env.PW}}', 'off', 'write (or .Env.PW "off")'],
    ['{{.Env.PW | or "d"}}', 'd', 'write (or .Env.PW "d")'],
    ['{{range .Env.PW | split ","}}<{{.}}>{{end}}', '<,>', 'write (split .Env.PW ",")'],
    ['{{getenv "PW" | trimSuffix "t"}}', 't', 'write (trimSuffix … "t")'],
    ['{{"/a/b" | trimPrefix "/a"}}', '/a', 'write (trimPrefix "/a/b" "/a")'],
    ['{{"a.b" | regexReplaceAll "[.]" "_"}}', '_', 'write (regexReplaceAll "[.]" "a.b" "_")'],
  ])('keeps its output, and warns once: %s', async (source, text, warning) => {
    expect(await go(source)).toEqual({ text, warnings: [expect.stringContaining(warning)] });
  });

  test.each([
    ['{{.Env.PW}} {{range 1}}{{$.Env.PW}}{{end}} {{index .Env "PW"}}', 'secret secret secret'],
    ['{{.Env.NONE | default "d"}}{{if .Env.constructor}}!{{end}}', 'd'],
    ['{{define "a"}}{{if .optional}}!{{end}}{{end}}{{template "a"}}', ''],
    ['{{lt "a" "b"}}', 'true'],
    ['{{"/a" | trimPrefix "/a/b"}} {{or true .Env.PW}}', '/b true'],
    ['{{default (getv "/app/name") false}}', 'shop'],
    ['{{.Env.PW | hasPrefix "s" | ternary "a" "b"}} {{.Env.PW | required "set PW"}}', 'a secret'],
  ])('has no warning: %s', async (source, text) => {
    expect(await go(source)).toEqual({ text, warnings: [] });
  });

  describe('with a word such as "Off" in a condition', () => {
    const onWarning = vi.fn();
    const withWords = (source: string) =>
      render({ text: source, language: 'go', keys, env: { N: '0', TLS: 'false' }, onWarning });
    beforeEach(() => void onWarning.mockClear());

    test.each([
      ['{{if getenv "N"}}n={{getenv "N"}}{{end}}', 'n=0'],
      ['{{if (getenv "N")}}{{printf "n=%s" (getenv "N")}}{{end}}', 'n=0'],
      ['{{if .Env.N}}{{range 1}}{{$.Env.N}}{{end}}{{end}}{{if .Env.N}}{{getenv "N"}}{{end}}', '00'],
      ['{{if getv "/app/tls" ""}}{{getv "/app/tls" | toLower}}{{end}}', 'off'],
      ['{{if $n := getenv "N"}}{{$n}}{{end}}', '0'],
      ['{{if $n := or .Env.NONE .Env.N}}{{$n}}{{end}}', '0'],
      ['{{$n := getenv "N"}}{{if $n}}{{$n}}{{end}}', '0'],
      ['{{range gets "/app/tl*"}}{{if .Value}}{{.Value}}{{end}}{{end}}', 'Off'],
      ['{{if .Env.NONE}}{{else if .Env.N}}{{.Env.N}}{{end}}', '0'],
      ['{{if and .Env.N (getenv "TLS")}}{{.Env.N}} {{.Env.TLS}}{{end}}', '0 false'],
      ['{{if or .Env.NONE .Env.N}}{{or .Env.NONE .Env.N}}{{end}}', '0'],
      ['{{if not .Env.N}}none{{else}}{{.Env.N}}{{end}}', '0'],
    ])('has no warning if the block prints it: %s', async (source, text) => {
      expect([await withWords(source), onWarning.mock.calls]).toEqual([text, []]);
    });

    test.each([
      ['{{if getenv "TLS"}}n={{getenv "N"}}{{end}}', 'n=0'],
      ['{{if .Env.TLS}}.Env.TLS{{end}} {{.Env.TLS}}', '.Env.TLS false'],
      ['{{if .Env.TLS}}on{{else}}{{.Env.TLS}}{{end}}', 'on'],
      ['{{if not .Env.TLS}}{{.Env.TLS}}{{end}}', ''],
      ['{{if and .Env.TLS .Env.N}}{{.Env.N}}{{end}}', '0'],
      ['{{if .Env.TLS}}{{if .Env.TLS}}on{{end}}{{end}}', 'on'],
    ])('warns if it is only a switch: %s', async (source, text) => {
      expect([await withWords(source), onWarning.mock.calls]).toEqual([
        text,
        [[expect.stringContaining('counts as true')]],
      ]);
    });
  });

  test('suggests the field of a pair', async () => {
    await expect(go('{{(get "/app/name").value}}')).rejects.toThrow('(did you mean Value?)');
  });
});

test('validate finds the fields of the top-level value without rendering', () => {
  const text = '{{.A}}{{.Env.B}}{{with 1}}{{.C}}{{else}}{{if 1}}{{.D}}{{end}}{{end}}';
  expect(goReferences(text, 't').topLevelFields.map(({ name }) => name)).toEqual(['A', 'D']);
});
