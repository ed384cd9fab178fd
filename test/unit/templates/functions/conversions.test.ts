import { describe, expect, test } from 'vitest';
import { compile as compileGo } from '../engines/gotemplate/support.ts';
import { compile as compileHandlebars, renderContext } from '../support.ts';

describe.each([
  ['Go', compileGo],
  ['Handlebars', compileHandlebars],
])('in %s', (_, compile) => {
  const render = async (call: string) =>
    (await compile(`{{toJson (${call})}}`)).render(renderContext({})).text;

  test.each([
    ['parseBool (parseYAML "false")', 'false'],
    ['parseBool (parseYAML "1")', 'true'],
    ['parseBool true', 'true'],
    ['add 1 (atoi (fromJson "1000000"))', '1000001'],
    ['parseInt 3', '3'],
    ['parseFloat (parseYAML "2.5")', '2.5'],
    ['json (dict "a" 1)', '{"a":1}'],
    ['jsonArray (list 1)', '[1]'],
    ['fromJson (list 1)', '[1]'],
    ['parseJSON false', 'false'],
    ['parseYAML (parseYAML "a: 1")', '{"a":1}'],
  ])('%s is %s', async (call, json) => {
    expect(await render(call)).toBe(json);
  });

  test.each([
    'atoi (fromJson "2.5")',
    'atoi (fromJson "true")',
    'parseBool 2',
    'json (fromJson "[]")',
    'jsonArray (dict)',
    'toUpper (fromJson "1")',
  ])('%s fails', async (call) => {
    await expect(render(call)).rejects.toThrow(/invalid syntax|must be (text|true)|expected string/);
  });
});
