import { spawnSync } from 'node:child_process';
import { chmodSync, readdirSync, readFileSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runConfetd, scratch, writeFiles } from '../../support/daemon.js';
import { CONFETD } from '../../support/programs.js';

function workspace() {
  const cwd = scratch();
  writeFiles(cwd, {
    'a/in.hbs': 'a={{> port}}',
    'a/port.hbs': '{{getv "/app/port"}}\n',
    'b.tmpl': 'b={{getv "/other"}}\n',
    'missing.tmpl': '{{getv "/none"}}',
    out: 'old\n',
  });
  const env = { APP_PORT: '80', OTHER: 'x' };
  return {
    cwd,
    out: () => readFileSync(join(cwd, 'out'), 'utf8'),
    render: (templates: readonly string[], ...more: readonly string[]) =>
      runConfetd(['render', 'env', ...templates.map((one) => `--template=${one}`), ...more], { cwd, env }),
  };
}

test('--template prints templates of both languages, which see all keys and the partials next to them', async () => {
  const result = await workspace().render(['a/in.hbs', 'b.tmpl']);
  expect(result).toMatchObject({ code: 0, stdout: 'a=80\nb=x\n', stderr: '' });
});

test('--template IN:OUT replaces OUT and keeps its mode, unless it is only compared', async () => {
  const { cwd, out, render } = workspace();
  const path = join(cwd, 'out');
  const compared = await render(['b.tmpl:out'], '--diff', '--exit-code');
  expect(compared).toMatchObject({ code: 2, stdout: expect.stringContaining('-old\n+b=x\n') });
  chmodSync(path, 0o600);
  const before = statSync(path);
  expect(out()).toBe('old\n');
  expect(await render(['b.tmpl:out', 'a/in.hbs'])).toMatchObject({ code: 0, stdout: 'a=80\n' });
  expect([out(), statSync(path).mode]).toEqual(['b=x\n', before.mode]);
  expect(statSync(path).ino).not.toBe(before.ino);
  expect(readdirSync(cwd).sort()).toEqual(['a', 'b.tmpl', 'missing.tmpl', 'out']);
});

test('an error names the template once', async () => {
  const { stderr } = await workspace().render(['missing.tmpl']);
  expect(stderr).toMatch(/^confetd: template: missing\.tmpl:1:/);
});

test.each([
  ['missing.tmpl', 'key does not exist: /none'],
  ['b.tmpl:nowhere/out', 'nowhere'],
])('nothing is written or printed if --template %s fails', async (failing, message) => {
  const { out, render } = workspace();
  const result = await render(['b.tmpl:out', 'a/in.hbs', failing]);
  expect(result).toMatchObject({ code: 1, stdout: '', stderr: expect.stringContaining(message) });
  expect(out()).toBe('old\n');
});

test('a link does not make the output replace its template', async () => {
  const { cwd, render } = workspace();
  symlinkSync('b.tmpl', join(cwd, 'link'));
  expect(await render(['b.tmpl:link'])).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('would replace the template'),
  });
  expect(readFileSync(join(cwd, 'b.tmpl'), 'utf8')).toContain('getv');
});

test('a full disk behind standard output is an error of one line', () => {
  const script = '"$@" render env --template b.tmpl > /dev/full';
  const { status, stderr } = spawnSync('/bin/sh', ['-c', script, 'sh', ...CONFETD], {
    cwd: workspace().cwd,
    env: { OTHER: 'x' },
    encoding: 'utf8',
  });
  expect([status, stderr]).toEqual([
    1,
    expect.stringMatching(/^confetd: can't write the output: ENOSPC.*\n$/),
  ]);
});
