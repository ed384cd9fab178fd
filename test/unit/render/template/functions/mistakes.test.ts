import { describe, expect, test } from 'vitest';
import { render } from '../../../../../src/main/library/library.js';
import { goReferences } from '../../../../../src/render/preview/go-references.js';
import { ADD_SLASH } from '../../../../support/messages.js';

const keys = { app: { name: 'shop', tls: 'Off', low: '9', high: '10', db: '{"host":"db1"}' } };
const env = { PW: 'secret' };

async function go(text: string): Promise<{ text: string; warnings: string[] }> {
  const warnings: string[] = [];
  const onWarning = (warning: string) => warnings.push(warning);
  return { text: await render({ text, language: 'go', keys, env, onWarning }), warnings };
}

describe('what can’t have been meant is an error in Handlebars, and a warning in Go', () => {
  test.each([
    ['getv "app/name" "d"', 'd', ADD_SLASH],
    ['exists "app/name"', 'false', ADD_SLASH],
    ['validGetv "app/name" "name" "d"', 'd', ADD_SLASH],
    ['len (gets "app/*")', '0', ADD_SLASH],
    ['len (ls "app")', '0', ADD_SLASH],
    ['len (validLsdir "app")', '0', ADD_SLASH],
    ['getv "/app//name" "d"', 'd', 'a part of it is empty'],
    ['len (getvs "/app/*/")', '0', 'a part of it is empty'],
    ['len (gets "/app/")', '0', 'to list the keys in that directory'],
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

test('Handlebars reads a switch with parseBool', async () => {
  expect(await render({ text: '{{parseBool (getv "/app/tls")}}', keys })).toBe('false');
  expect(await render({ text: '{{default true (getv "/app/tls")}}', keys })).toBe('Off');
});

describe('a Go template', () => {
  test.each([
    ['{{if getv "/app/tls"}}on{{end}}', 'on', 'counts as true'],
    ['{{not (getv "/app/tls")}}', 'false', 'parseBool'],
    ['{{and (getv "/app/tls") 1}}', '1', 'parseBool'],
    ['{{if .Debug}}on{{end}}', '', 'no field but .Env'],
    ['{{range 9}}{{if $.env}}on{{end}}{{end}}', '', '(did you mean Env?)'],
    ['{{.Name}}', '<no value>', 'at <.Name>: the top-level value'],
    ['{{getv "a" "d"}}', 'd', 'at <getv "a" "d">: the path'],
    ['{{.Env.NONE}}', '<no value>', 'set the variable NONE'],
    ['{{(json (getv "/app/db")).hots}}', '<no value>', 'no field hots (did you mean host?)'],
    ['{{default .Env.PW "d"}}', 'd', 'takes the fallback first'],
  ])('keeps its output, and warns once: %s', async (source, text, warning) => {
    expect(await go(source)).toEqual({ text, warnings: [expect.stringContaining(warning)] });
  });

  test.each([
    ['{{.Env.PW}} {{range 1}}{{$.Env.PW}}{{end}} {{index .Env "PW"}}', 'secret secret secret'],
    ['{{.Env.NONE | default "d"}}{{if .Env.constructor}}!{{end}}', 'd'],
    ['{{define "a"}}{{if .optional}}!{{end}}{{end}}{{template "a"}}', ''],
    ['{{lt "1" "2"}}', 'true'],
  ])('has no warning: %s', async (source, text) => {
    expect(await go(source)).toEqual({ text, warnings: [] });
  });

  test('suggests the field of a pair', async () => {
    await expect(go('{{(get "/app/name").value}}')).rejects.toThrow('(did you mean Value?)');
  });
});

test('validate finds the fields of the top-level value without rendering', () => {
  const text = '{{.A}}{{.Env.B}}{{with 1}}{{.C}}{{else}}{{if 1}}{{.D}}{{end}}{{end}}';
  expect(goReferences(text, 't').topLevelFields.map(({ name }) => name)).toEqual(['A', 'D']);
});
