import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { ANY, reasonPattern } from '../../support/reasons.ts';

const tooFew = (...keys: string[]) => reasonPattern({ code: 'TooFewKeys', minimum: 1, count: 0, keys });

test.each([
  ['render --mock keys.json', 0],
  ['render --mock keys.json --output json', 0],
  ['validate --mock keys.json', 1],
  ['--onetime --backend file --file keys.json', 0],
  ['--onetime --backend file --file keys.json --strict', 1],
])('confetd %s exits with %i, and names a skipped key without its value', async (command, expected) => {
  const cwd = scratch();
  writeFiles(cwd, {
    'templates/a.tmpl': '{{range validGets "/ports/*" "port"}}{{.Value}}{{end}}\n',
    'conf.d/a.toml': '[template]\nsrc = "a.tmpl"\ndest = "a.conf"\nkeys = ["/ports"]\n',
    'keys.json': JSON.stringify({ ports: { good: '80', bad: 'SECRET' } }),
  });
  const { code, stdout, stderr } = await runConfetd([...command.split(' '), '--confdir', '.'], { cwd });
  expect([code, stdout + stderr]).toEqual([expected, expect.stringMatching(/skipped \\?"\/ports\/bad/)]);
  expect(stdout + stderr).not.toContain('SECRET');
});

test.each([
  ['{{range validGets "/ports/*" "port"}}{{.Value}}{{end}}', { a: 'x', b: 'y' }, 'old'],
  ['{{range validGets "/ports/*" "port"}}{{.Value}}{{end}}', { a: 'x', b: '80' }, '80'],
  ['{{range validLsdir "/ports"}}{{.}}{{end}}', { 'a b': { c: '1', d: '2' } }, 'old'],
])('skipped keys do not count for min_entries: %s with %j', async (template, ports, content) => {
  const cwd = scratch();
  writeFiles(cwd, {
    'a.conf': 'old',
    'templates/a.tmpl': template,
    'conf.d/a.toml':
      '[template]\nsrc = "a.tmpl"\ndest = "a.conf"\nprefix = "/app"\nkeys = ["/ports"]\nmin_entries = 1\n',
    'keys.json': JSON.stringify({ app: { ports } }),
  });
  const { stdout, stderr } = await runConfetd(
    ['--onetime', '--backend', 'file=keys.json', '--confdir', '.'],
    { cwd },
  );
  expect(readFileSync(join(cwd, 'a.conf'), 'utf8')).toBe(content);
  expect(tooFew(ANY).test(stdout + stderr)).toBe(content === 'old');
});

const GO = '{{getv "/port"}}:{{if exists "/off"}}503{{else}}{{range gets "/s/*"}}{{.Value}}{{end}}{{end}}';
const HANDLEBARS = '{{port}}:{{#if off}}503{{else}}{{#each s}}{{this}}{{else}}{{/each}}{{/if}}';

test.each([
  ['a.tmpl', 3, { off: '1', s: { a: 'a', b: 'b', c: 'c' } }, '80:503'],
  ['a.hbs', 3, { off: '1', s: { a: 'a', b: 'b', c: 'c' } }, '80:503'],
  ['a.tmpl', 1, { s: { pod: { a: 'a' } } }, 'old'],
  ['a.hbs', 1, {}, 'old'],
  ['a.hbs', 1, { s: { a: 'a' } }, '80:a'],
])('if %s lists keys, only those count for min_entries = %i: %j', async (src, minimum, keys, content) => {
  const cwd = scratch();
  writeFiles(cwd, {
    'a.conf': 'old',
    'templates/a.tmpl': GO,
    'templates/a.hbs': HANDLEBARS,
    'conf.d/a.toml': `[template]\nsrc = "${src}"\ndest = "a.conf"\nmin_entries = ${minimum}\n`,
    'keys.json': JSON.stringify({ port: '80', unrelated: '1', ...keys }),
  });
  const { stderr } = await runConfetd(['--onetime', '--backend', 'file=keys.json', '--confdir', '.'], {
    cwd,
  });
  expect(readFileSync(join(cwd, 'a.conf'), 'utf8')).toBe(content);
  expect(tooFew().test(stderr)).toBe(content === 'old');
});
