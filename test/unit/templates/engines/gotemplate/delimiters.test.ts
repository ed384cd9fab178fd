import { expect, test } from 'vitest';
import { GoTemplateEngine } from '../../../../../src/templates/engines/gotemplate/engine.ts';
import type { Delimiters } from '../../../../../src/templates/types.ts';
import { readOnlyDisk, renderContext } from '../../support.ts';

const files = { '/t/part.tmpl': '{{<% . %>}}', '/t/bad.tmpl': '\n  <% getv "/none" %>' };

async function render(source: string, delimiters: Delimiters = ['<%', '%>']): Promise<string> {
  const engine = new GoTemplateEngine(readOnlyDisk({ ...files, '/t/t.tmpl': source }));
  const template = await engine.compile('/t/t.tmpl', '/t', { delimiters });
  return template.render(renderContext({ keys: { '/a': 'x' } })).text;
}

test.each<Delimiters>([
  ['[[', ']]'],
  ['<', '>'],
  ['{{{', '}}}'],
  ['@@', '@@'],
  ['«', '»'],
])('%s and %s enclose actions, trim markers and comments, and braces are text', async (left, right) => {
  const source = '{{ $v }} L- /* c */ -R Lrange getvs "/*"RL.RLendR L- $n := 1 -R L$nRL/* c */R';
  expect(await render(source.replaceAll('L', left).replaceAll('R', right), [left, right])).toBe('{{ $v }}x1');
});

test('included files have the same delimiters, also if their name is computed', async () => {
  expect(await render('<% include "part.tmpl" 1 %>')).toBe('{{1}}');
  expect(await render('<% include (print "part" ".tmpl") 2 %>')).toBe('{{2}}');
});

test('errors have their position', async () => {
  await expect(render('<% include "bad.tmpl" %>')).rejects.toThrow('bad.tmpl:2:5: executing');
  await expect(render('\n<% getv "/a" }}')).rejects.toThrow('t.tmpl:2: unexpected "}" in operand');
});
