import { describe, expect, test } from 'vitest';
import { goReferences } from '../../../../src/render/preview/go-references.ts';
import { handlebarsReferences } from '../../../../src/render/preview/handlebars-references.ts';
import { checkKeyPath, checkReference } from '../../../../src/render/preview/references.ts';
import { ADD_SLASH, NEVER_MATCHES, OUTSIDE_KEYS } from '../../../support/messages.ts';

describe('literal keys of a template', () => {
  test('.tmpl: as an argument of a function, or piped into it, at any depth', () => {
    const text =
      '{{getv "/a"}}\n{{range gets "/b/*"}}{{if exists (printf "/c")}}{{else}}{{ "/d" | getv | toUpper }}{{end}}{{end}}\n{{define "t"}}{{with (ls `/e`)}}{{end}}{{end}}{{$x := getvs "/f"}}{{get .}}';
    const { keys, undefinedTemplates } = goReferences(text, 'a.tmpl');
    const found = keys.map(({ name, key, line, column }) => [name, key, line, column]);
    expect(found.sort((a, b) => String(a[1]).localeCompare(String(b[1])))).toEqual([
      ['getv', '/a', 1, 2],
      ['gets', '/b/*', 2, 8],
      ['getv', '/d', 2, 66],
      ['ls', '/e', 3, 22],
      ['getvs', '/f', 3, 54],
    ]);
    expect(undefinedTemplates).toEqual([]);
  });

  test(".tmpl: a template that the file doesn't define", () => {
    const text = '{{define "here"}}{{end}}{{template "here"}}\n{{block "b" .}}{{template "gone" .}}{{end}}';
    expect(goReferences(text, 'a.tmpl').undefinedTemplates).toEqual([{ name: 'gone', line: 2, column: 26 }]);
  });

  test(".hbs: in mustaches, blocks, arguments and partials' values", () => {
    const text =
      '{{getv "/a"}}\n{{#gets "/b/*"}}{{key}}{{else}}{{#each (ls "/c") as |x|}}{{x}}{{/each}}{{/gets}}\n{{> p x=(getv "/d" "e")}}{{getv (printf "/f")}}';
    expect(
      handlebarsReferences(text, 'a.hbs').map(({ name, key, line, column }) => [name, key, line, column]),
    ).toEqual([
      ['getv', '/a', 1, 3],
      ['gets', '/b/*', 2, 4],
      ['ls', '/c', 2, 41],
      ['getv', '/d', 3, 10],
    ]);
  });
});

describe('a literal key', () => {
  const restricted = { name: 'r', prefix: '/p', subtrees: ['/p/app', '/p/sites/main'] };
  const check = (name: string, key: string, resource = restricted) =>
    checkReference({ name, key, line: 1, column: 1 }, resource);

  test('that a name in Handlebars stands for must be visible, or a directory above what is', () => {
    const problems = (key: string) =>
      checkKeyPath({ file: 'a.hbs', line: 1, column: 1, text: 'x', key }, restricted);
    expect(['/app/x', '/sites'].flatMap(problems)).toEqual([]);
    expect(problems('/site')[0]?.message).toContain(`x ${NEVER_MATCHES}: /p/site lies outside`);
  });

  test('with braces in it is a warning', () => {
    expect(check('gets', '/app/{{.}}/*')?.message).toContain('write (printf "/app/%s/*" .)');
  });

  test.each([
    ['getv', '/app'],
    ['exists', '/app/x/y'],
    ['gets', '/app/*'],
    ['gets', '/*/x'],
    ['getvs', '/si*/main'],
    ['gets', '*'],
    ['ls', '/'],
    ['ls', ''],
    ['lsdir', '/sites'],
    ['lsdir', '/sites/'],
    ['tree', '/sites/main/deep'],
    ['keyOrDefault', 'app/x'],
  ])("within the resource's keys is accepted: %s %s", (name, key) => {
    expect(check(name, key)).toBeUndefined();
  });

  test.each([
    ['getv', '/application'],
    ['getv', '/'],
    ['get', '/sites'],
    ['gets', '/sites/other/*'],
    ['gets', '/sites'],
    ['ls', '/site'],
  ])("outside of the resource's keys is a warning: %s %s", (name, key) => {
    expect(check(name, key)).toEqual({
      severity: 'warning',
      message: `${name} "${key}": the path ${OUTSIDE_KEYS} r (/p/app, /p/sites/main): add it to keys, or correct it`,
    });
  });

  test('without a leading slash is a warning, and an invalid pattern is an error', () => {
    expect(check('getv', 'app/x')?.message).toContain(ADD_SLASH);
    expect(check('gets', '/app/[')).toMatchObject({
      severity: 'error',
      message: expect.stringContaining('syntax error in pattern'),
    });
  });

  test('with ** in a pattern is a warning that names tree', () => {
    expect(check('gets', '/app/**')).toEqual({
      severity: 'warning',
      message: expect.stringContaining('use tree'),
    });
  });

  test('is always accepted for a resource that sees all keys', () => {
    const everything = { name: 'r', prefix: '', subtrees: [''] };
    expect(check('getv', '/x', everything)).toBeUndefined();
    expect(check('getv', '/', everything)).toBeUndefined();
  });
});
