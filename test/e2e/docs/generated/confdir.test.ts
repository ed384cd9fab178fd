import { expect, test } from 'vitest';
import { confdManual } from '../../../../packaging/conf.d-reference/manual.js';
import { referencePage } from '../../../../packaging/conf.d-reference/page.js';
import { SETTINGS } from '../../../../packaging/conf.d-reference/settings.js';
import { toRoff } from '../../../../packaging/manuals/roff.js';

test('docs/reference/conf.d.md is up to date', async () => {
  await expect(referencePage()).toMatchFileSnapshot('../../../../docs/reference/conf.d.md');
});

test('the page can neither leave out a setting nor invent one', () => {
  expect(() => referencePage('@settings template: src\n')).toThrow(/lacks .*template\.dest/);
  expect(() => referencePage('@settings hook: src\n')).toThrow("hook.src, which isn't a setting");
});

test('the man page has every setting, and no Markdown', () => {
  const page = toRoff(confdManual(), '2026-01-02', 'confetd');
  for (const { key } of SETTINGS) expect(page).toMatch(new RegExp(`^\\.TP\\n\\\\fB(\\w+\\.)?${key} \\(`, 'm'));
  expect(page).toContain('.TP\n\\fBwait.min (duration; required)\\fR\nHow long to wait');
  expect(page.split('\n').filter((line) => /\\\(ga|\*\*\w|\]\(|^[|@#]|<!/.test(line))).toEqual([]);
});
