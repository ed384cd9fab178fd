// Every way to render a file chooses its syntax alike.
import { existsSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { run } from '../../support/child.ts';
import { runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { CONFETD, inShell } from '../../support/programs.ts';

const env = { PW: 'abc #123' };
const YAML = 'pw: {{getv "/pw"}}\n';

test('a one-shot, a dry run, render and validate refuse the same value, unless syntax says otherwise', async () => {
  const cwd = scratch();
  const resource = '[template]\nsrc = "a.tmpl"\ndest = "A.YML"\n';
  writeFiles(cwd, { 'templates/a.tmpl': YAML, 'conf.d/a.toml': resource });
  const once = ['--onetime', '--backend', 'env'];
  for (const args of [once, [...once, '--noop'], ['render', 'env'], ['validate', 'env', '--check-backend']]) {
    const { code, stdout, stderr } = await runConfetd([...args, '--confdir', '.', '--reveal'], { cwd, env });
    expect([code, stdout + stderr]).toEqual([
      1,
      expect.stringContaining("syntax yaml, because of the file's name"),
    ]);
  }
  expect(existsSync(join(cwd, 'A.YML'))).toBe(false);
  writeFiles(cwd, { 'conf.d/a.toml': `${resource}syntax = "lines"\n` });
  expect((await runConfetd([...once, '--confdir', '.'], { cwd, env })).code).toBe(0);
  expect(readFileSync(join(cwd, 'A.YML'), 'utf8')).toBe('pw: abc #123\n');
});

test('--template goes by --syntax, the name of OUT and the name of IN', async () => {
  const cwd = scratch();
  writeFiles(cwd, { 'a.yaml.hbs': YAML, 'b.hbs': YAML });
  const render = (args: string) =>
    run('/bin/sh', ['-c', `${inShell(CONFETD)} render env ${args}`], { cwd, env });
  const refusal = (reason: string) => ({
    code: 1,
    stderr: expect.stringContaining(`yaml, because ${reason}`),
  });
  expect(await render('--template a.yaml.hbs')).toMatchObject(refusal("of the template's name"));
  expect(await render('--template b.hbs:b.yaml --reveal')).toMatchObject(refusal("of the file's name"));
  expect(await render('--template - --syntax yaml <b.hbs')).toMatchObject(refusal('it is set'));
  expect(await render('--template a.yaml.hbs --syntax none')).toMatchObject({
    code: 0,
    stdout: 'pw: abc #123\n',
  });
  expect((await render('--syntax yaml')).stderr).toContain('--syntax is only for --template');
});

test('validate names each refused tag once, with its cure, and no value of a sensitive file', async () => {
  const cwd = scratch();
  const resource = (name: string, dest: string, more: string): string =>
    `[template]\nsrc = "${name}"\ndest = "${dest}"\n${more}\n`;
  writeFiles(cwd, {
    'templates/a.hbs':
      '{{#each (gets "/l/*")}}\n- {{value}}\n{{/each}}\n- {{getv "/ok"}}\n- "{{getv "/q"}}"\n',
    'templates/item.tmpl': 'a: {{getv (getenv "CONFETD_ITEM")}}\nb: "{{getv "/q"}}"\n',
    'templates/secret.tmpl': 'A={{getv "/s"}}\nB={{getv "/s"}}\n',
    'conf.d/a.toml': resource('a.hbs', 'a.yaml', 'sensitive = false'),
    'conf.d/b.toml': resource('a.hbs', 'b.yaml', 'sensitive = false'),
    'conf.d/item.toml': resource('item.tmpl', '{{name}}.yml', 'sensitive = false\nfor_each = "/l/*"'),
    'conf.d/secret.toml': resource('secret.tmpl', 's.sh', 'sensitive = true'),
    'keys.json': JSON.stringify({ l: { x: 'a #b', y: 'c: d', z: '*e' }, ok: 'ok', q: '"', s: 'hunter2&' }),
  });
  for (const keys of [
    ['--mock', 'keys.json'],
    ['--check-backend', '--backend', 'file=keys.json'],
  ]) {
    const { code, stdout } = await runConfetd(['validate', '--confdir', '.', ...keys], { cwd });
    const cured = stdout.split('\n').filter((line) => line.includes('escape'));
    expect([code, cured.map((line) => /([\w.]+:\d+):\d+: error/.exec(line)?.[1])], stdout).toEqual([
      1,
      ['a.hbs:2', 'a.hbs:5', 'secret.tmpl:1', 'secret.tmpl:2', 'item.tmpl:1', 'item.tmpl:2'],
    ]);
    expect(stdout.match(/the same for 2 more items: "\/l\/y", "\/l\/z"/g)).toHaveLength(2);
    expect(stdout).not.toMatch(/hunter2|&|also refused/);
  }
});

test("a file with another name has the syntax in which the service's configuration reads it", async () => {
  const cwd = scratch();
  const resource = (dest: string, name: string, more = ''): string =>
    `[[template]]\nsrc = "a.hbs"\ndest = "${dest}"\nsensitive = false\nservice = { name = "${name}", config = "${name}/main" }\n${more}\n`;
  writeFiles(cwd, {
    'nginx/main':
      'http { include upstreams.inc; include items/*; include on/*; auth_basic_user_file users; }',
    'nginx/on/.keep': '',
    'nginx/linked': '',
    'haproxy/main': `frontend a\n  acl b src -f ${cwd}/haproxy/blocked\n  use_backend %[path,map_beg(${cwd}/haproxy/paths)]\n`,
    'templates/a.hbs': 'a {{getv "/v"}};\n',
    'conf.d/a.toml': [
      ...['upstreams.inc', 'linked', 'users'].map((name) => resource(`nginx/${name}`, 'nginx')),
      resource('nginx/items/{{name}}', 'nginx', 'for_each = "/items/*"'),
      ...['blocked', 'paths', 'page'].map((name) => resource(`haproxy/${name}`, 'haproxy')),
    ].join(''),
    'keys.json': JSON.stringify({ v: 'x;\ny', items: { 'a.json': '' } }),
  });
  symlinkSync('../linked', join(cwd, 'nginx/on/link'));
  const { stderr } = await runConfetd(['render', '--confdir', '.', '--mock', 'keys.json'], { cwd });
  const found = [...stderr.matchAll(/([\w.]+): failed: .*\(syntax ([\w-]+)/g)].map((one) => one.slice(1));
  expect(Object.fromEntries(found), stderr).toEqual({
    'upstreams.inc': 'nginx',
    linked: 'nginx',
    'a.json': 'nginx',
    users: 'lines',
    blocked: 'haproxy-list',
    paths: 'haproxy-map',
    page: 'lines',
  });
});
