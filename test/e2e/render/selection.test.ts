// Which files of a directory are read, and which keys a resource selects.

import { mkdirSync, readdirSync, readFileSync, renameSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Daemon, eventually, runConfetd, scratch, writeFiles } from '../../support/daemon.ts';

function directoryWith(files: Record<string, string>) {
  const cwd = scratch();
  writeFiles(cwd, files);
  return {
    cwd,
    run: (...args: string[]) => runConfetd([...args, '--confdir', cwd], { cwd }),
    read: (name: string): string => readFileSync(join(cwd, name), 'utf8'),
  };
}

const resource = (src: string, rest = 'dest = "out"'): string => `[template]\nsrc = "${src}"\n${rest}\n`;
const LIST = {
  'conf.d/list.toml': resource('list.tmpl'),
  'templates/list.tmpl': '{{range ls "/"}}{{.}} {{end}}{{range ls "/pool.yaml.old"}}{{.}} {{end}}',
};
const POOL = {
  'keys/pool.yaml': 'a: x\n',
  'keys/pool.yaml.bak': 'b: x\n',
  'keys/pool.yaml.old/c.YML': 'c: x\n',
};

test.each([
  [['--backend', 'file=keys'], 'a c '],
  [['--backend', 'file=keys/pool.yaml.bak'], 'b '],
  [['--backend', 'file', '--file', 'keys', '--filter', '*.bak'], 'b '],
  [['--backend', 'directory=keys'], 'pool.yaml c.YML '],
])('with %j, a backup is read only if it is asked for', async (flags, keys) => {
  const { run, read } = directoryWith({ ...LIST, ...POOL });
  expect(await run('--onetime', '--strict', ...flags)).toMatchObject({ code: 0 });
  expect(read('out')).toBe(keys);
});

test.each([
  [['--backend', 'file=keys'], 'b'],
  [['--backend', 'file', '--file', 'keys', '--filter', 'a.*'], 'a'],
  [['--backend', 'directory=keys'], 'd~/b.yaml'],
])('with %j, a final ~ skips neither a directory nor a selected file', async (flags, keys) => {
  const { cwd, run, read } = directoryWith({
    ...LIST,
    'templates/list.tmpl': '{{range tree "/"}}{{.Key}}{{end}}',
    'keys/a.yaml~': 'a: x',
    'keys/d~/b.yaml': 'b: x',
  });
  symlinkSync('gone', join(cwd, 'keys/link~'));
  expect(await run('--onetime', '--strict', ...flags)).toMatchObject({ code: 0 });
  expect(read('out')).toBe(keys);
});

test.each([
  ['file', 'a b '],
  ['directory', 'a.yaml a.yaml.old '],
])('the backend %s skips nothing in a volume of Kubernetes', async (backend, keys) => {
  const { cwd, run, read } = directoryWith({ ...LIST, 'v/..1/a.yaml': 'a: x', 'v/..1/a.yaml.old': 'b: x' });
  symlinkSync('..1', join(cwd, 'v/..data'));
  for (const name of ['a.yaml', 'a.yaml.old']) symlinkSync(`..data/${name}`, join(cwd, 'v', name));
  expect(await run('--onetime', '--backend', `${backend}=v`)).toMatchObject({ code: 0 });
  expect(read('out')).toBe(keys);
});

test('--template skips the backups in a directory', async () => {
  const names = ['a.HBS', 'a.HBS.orig', 'example.com', 'example.com.au', 'example.com.dpkg-old'];
  const { cwd, run } = directoryWith(Object.fromEntries(names.map((name) => [`in/${name}`, 'text\n'])));
  expect(await run('render', 'env', '--template', 'in:out')).toMatchObject({ code: 0 });
  expect(readdirSync(join(cwd, 'out')).sort()).toEqual(['a', 'example.com', 'example.com.au']);
});

test('apply and validate name what they skip, which is no problem', async () => {
  const others = { 'conf.d/b.toml.txt': '', 'services/s.toml.orig': '', 'helpers/h.js.bak': '' };
  const { cwd, run } = directoryWith({ ...LIST, ...POOL, ...others, 'helpers/package.json': '{}' });
  const skipped = (stderr: string) => stderr.replaceAll(`${cwd}/`, '').match(/(?<=^skipped )[^:]+/gm);
  for (const flags of [
    ['--mock', 'keys'],
    ['--check-backend', '--backend', 'file=keys'],
    ['--check-backend', '--backend', 'directory=keys'],
  ]) {
    const { code, stderr } = await run('validate', '--strict', ...flags);
    expect([code, skipped(stderr)]).toEqual([0, [...Object.keys(others), 'keys/pool.yaml.bak']]);
  }
  const daemon = await Daemon.start({ cwd, args: ['--confdir', cwd] });
  const { code, stderr } = await daemon.confetctl('apply', join(cwd, 'keys'), '--wait', '--strict');
  expect([code, skipped(stderr)]).toEqual([0, ['keys/pool.yaml.bak']]);
  expect(readFileSync(join(cwd, 'out'), 'utf8')).toBe('a c ');
});

test('a one-shot names a file with a wrong extension, but no backup, hidden file or README', async () => {
  const names = [
    'env.tml',
    'list.toml~',
    'list.toml.bak',
    'old.toml.off',
    '.gitkeep',
    'README',
    'a/notes.md',
  ];
  const others = Object.fromEntries(names.map((name) => [`conf.d/${name}`, '']));
  const { cwd, run } = directoryWith({ ...LIST, ...POOL, ...others });
  const { code, stderr } = await run('--onetime', '--backend', 'file=keys');
  expect([code, stderr.match(/skipped .*/g)]).toEqual([
    0,
    [`skipped ${cwd}/conf.d/env.tml: its name doesn't end in .toml`],
  ]);
});

test('extensions match in any case', async () => {
  const { cwd, run, read } = directoryWith({
    'conf.d/B.TOML': resource('b.HBS'),
    'templates/b.HBS': '{{> part}}\n',
    'templates/part.Hbs': '{{twice a}}\n',
    'helpers/twice.JS': 'module.exports = (text) => text + text;\n',
    'keys.JSON': '{"a": "x"}',
  });
  expect(await run('--onetime', '--strict', '--backend', 'file=keys.JSON')).toMatchObject({ code: 0 });
  expect(read('out')).toBe('xx\n');
  writeFiles(cwd, { 'conf.d/B.toml': resource('b.HBS', 'dest = "other"') });
  expect((await run('validate')).stdout).toContain('B.TOML: error: has the same name as B.toml');
});

test.each([
  ['site.hbs', '{{#each (getvs "/sites/*/server")}}{{this}} {{/each}}'],
  ['site.tmpl', '{{range gets "/sites/*/server"}}{{.Value}} {{end}}'],
])('with %s, a site does not get the keys of one whose name begins with its own', async (src, text) => {
  const { run, read } = directoryWith({
    'conf.d/site.toml': resource(
      src,
      'dest = "{{name}}.out"\nfor_each = "/sites/*"\nkeys = ["/sites/{{name}}"]',
    ),
    [`templates/${src}`]: text,
    'keys.yaml': 'sites: {shop: {server: a}, shop-test: {server: b}}',
  });
  expect(await run('--onetime', '--strict', '--backend', 'file=keys.yaml')).toMatchObject({ code: 0 });
  expect([read('shop.out'), read('shop-test.out')]).toEqual(['a ', 'b ']);
});

test('files of keys are read at each interval, which finds a switched link', async () => {
  const { cwd, read } = directoryWith({
    ...LIST,
    'releases/1/a.yaml': 'one: x',
    'releases/2/a.yaml': 'two: x',
  });
  mkdirSync(join(cwd, 'keys'));
  symlinkSync('1', join(cwd, 'releases/current'));
  symlinkSync('../releases/current/a.yaml', join(cwd, 'keys/a.yaml'));
  await Daemon.start({ cwd, args: ['--confdir', cwd, '--backend', 'file=keys', '--interval', '1'] });
  await eventually(() => expect(read('out')).toBe('one '));
  symlinkSync('2', join(cwd, 'releases/next'));
  renameSync(join(cwd, 'releases/next'), join(cwd, 'releases/current'));
  await eventually(() => expect(read('out')).toBe('two '));
});
