// What a one-shot remembers in its default state directory, and what that must not change for a script.
import { existsSync, readdirSync, readFileSync, rmSync, statSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { run } from '../../support/child.ts';
import { confdir, confetd, KEYS_LOST, rendered } from '../../support/confd-directory.ts';
import {
  Daemon,
  directoryWith,
  scratch,
  spawnConfetd,
  waitForFile,
  writeFiles,
} from '../../support/daemon.ts';
import { CONFETD, inShell } from '../../support/programs.ts';

const ITEMS = {
  'templates/site.tmpl': 'site\n',
  'conf.d/site.toml': `[template]\nsrc = "site.tmpl"\nfor_each = "/sites/*"\ndest = "\${OUT:-.}/{{name}}.site"\n`,
};

function onetime(directory: string, args: string, env: Readonly<Record<string, string>> = {}) {
  return confetd(directory, [...args.split(' '), '--onetime'], env);
}

function sitesIn(directory: string): string[] {
  return readdirSync(directory).filter((name) => name.endsWith('.site'));
}

test('repeats a reload that has failed, and no other', async () => {
  const directory = confdir('reload_cmd = "test -e repaired && echo >>reloads"');
  const run = async () => (await onetime(directory, 'env --strict', { APP_A: '1' })).code;
  expect([await run(), await run()]).toEqual([1, 1]);
  writeFiles(directory, { repaired: '' });
  expect(await run()).toBe(0);
  utimesSync(join(directory, 'app.out'), 1, 1);
  expect(await run()).toBe(0);
  expect(readFileSync(join(directory, 'reloads'), 'utf8')).toBe('\n');
});

test('keeps the file if the store is an empty new one, until that is accepted', async () => {
  const directory = confdir();
  const [used, empty] = await Promise.all([0, 1].map(() => Daemon.start({ args: ['--no-render'] })));
  await used?.confetctl('put', '/app/a', '1');
  await onetime(directory, `etcdv3 --node ${used?.url}`);
  expect((await onetime(directory, `etcdv3 --node ${empty?.url}`)).code).toBe(1);
  expect(rendered(directory)).toBe('a=1 \n');
  expect((await onetime(directory, `etcdv3 --node ${empty?.url} --accept-source`)).code).toBe(0);
  expect(rendered(directory)).toBe('\n');
});

test('needs no accept for other files of keys, but for the same file if it is blank', async () => {
  const directory = confdir('', { 'a.yaml': 'app: {a: 1}', 'b.yaml': '' });
  await onetime(directory, 'file --file a.yaml');
  expect((await onetime(directory, 'file --file b.yaml')).code).toBe(0);
  await onetime(directory, 'file --file a.yaml');
  writeFiles(directory, { 'a.yaml': '' });
  expect((await onetime(directory, 'file --file a.yaml')).stderr).toMatch(KEYS_LOST);
});

test('needs no accept if a variable selects another prefix, unless that has no key at all', async () => {
  const directory = confdir(`prefix = "/\${STAGE}"`, { 'a.yaml': '{live: {app: {a: 1}}, test: {app: {}}}' });
  await onetime(directory, 'file --file a.yaml', { STAGE: 'live' });
  const before = rendered(directory);
  expect((await onetime(directory, 'file --file a.yaml', { STAGE: 'lvie' })).code).toBe(1);
  expect(rendered(directory)).toBe(before);
  expect((await onetime(directory, 'file --file a.yaml', { STAGE: 'test' })).code).toBe(0);
  expect(rendered(directory)).toBe('\n');
});

test('removes the file of a deleted item, but only names it after other files of keys', async () => {
  const directory = directoryWith({ ...ITEMS, 'a.yaml': 'sites: {x: 1, y: 1}', 'b.yaml': 'sites: {x: 1}' });
  await onetime(directory, 'file --file a.yaml');
  expect(await onetime(directory, 'file --file b.yaml')).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(/y\.site isn't removed/),
  });
  expect(sitesIn(directory)).toEqual(['x.site', 'y.site']);
  writeFiles(directory, { 'a.yaml': 'sites: {x: 1}' });
  expect(await onetime(directory, 'file --file a.yaml')).toMatchObject({ code: 0, stderr: '' });
  expect(sitesIn(directory)).toEqual(['x.site']);
});

test('takes a descriptor for other files of keys each time', async () => {
  const cwd = directoryWith({ ...ITEMS, 'a.yaml': 'sites: {x: 1, y: 1}', 'b.yaml': 'sites: {x: 1}' });
  const line = `${inShell(CONFETD)} file --file /dev/fd/3 --onetime --confdir .`;
  expect(await run('/bin/sh', ['-c', `${line} 3<a.yaml && ${line} 3<b.yaml`], { cwd })).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(/y\.site isn't removed/),
  });
  expect(sitesIn(cwd)).toEqual(['x.site', 'y.site']);
});

test('names the file of an item whose variable is gone, for as long as it exists', async () => {
  const directory = directoryWith(ITEMS);
  await onetime(directory, 'env', { SITES_X: '1', SITES_Y: '1' });
  expect(await onetime(directory, 'env --strict', { SITES_X: '1' })).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/y\.site isn't removed/),
  });
  rmSync(join(directory, 'y.site'));
  expect(await onetime(directory, 'env --strict', { SITES_X: '1' })).toMatchObject({
    code: 0,
    stdout: '1 file up to date\n',
    stderr: '',
  });
});

test('leaves the files that a run with another variable in `dest` has written', async () => {
  const directory = directoryWith({ ...ITEMS, 'a.yaml': 'sites: {x: 1}' });
  const outputs = [scratch(), scratch()];
  for (const OUT of outputs)
    expect((await onetime(directory, 'file --file a.yaml --strict', { OUT })).code).toBe(0);
  expect(outputs.map(sitesIn)).toEqual([['x.site'], ['x.site']]);
});

test('writes a deleted file again, even if edits are only to be reported', async () => {
  const directory = confdir('on_drift = "report"');
  await onetime(directory, 'env', { APP_A: '1' });
  rmSync(join(directory, 'app.out'));
  expect(await onetime(directory, 'env --strict', { APP_A: '1' })).toMatchObject({ code: 0, stderr: '' });
  expect(rendered(directory)).toBe('a=1 \n');
});

test('keeps no content of a file after a success', async () => {
  const commands = 'check_cmd = "cat {{.src}}"\nreload_cmd = "cat app.out; test -e repaired"';
  const directory = confdir(commands, { 'app.out': 'content-0' });
  const home = scratch();
  const run = async (APP_A: string) =>
    (await onetime(directory, 'env --strict', { APP_A, CONFETD_STATE_HOME: home, TMPDIR: home })).code;
  expect(await run('content-1')).toBe(1);
  writeFiles(directory, { repaired: '', 'app.out': 'content-2' });
  expect(await run('content-3')).toBe(0);
  const paths = readdirSync(home, { recursive: true, encoding: 'utf8' }).map((name) => join(home, name));
  const kept = paths.filter((path) => statSync(path).isFile()).map((path) => readFileSync(path, 'utf8'));
  expect(kept.join()).toContain('app.out');
  expect(kept.join()).not.toContain('content-');
});

test('waits for its turn, unless --timeout ends that, and then renders the newest keys', async () => {
  const reload = 'reload_cmd = "echo >began; until test -e go; do sleep 0.05; done"';
  const directory = confdir(reload, { 'a.yaml': 'app: {a: 1}' });
  const start = () => spawnConfetd('file --file a.yaml --onetime --confdir .'.split(' '), { cwd: directory });
  const first = start();
  await waitForFile(join(directory, 'began'), () => true);
  const second = start();
  await second.printed('waiting for another one-shot');
  expect(await onetime(directory, 'file --file a.yaml --timeout 1s')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('is in use by another confetd'),
  });
  writeFiles(directory, { 'a.yaml': 'app: {a: 2}' });
  writeFiles(directory, { go: '' });
  expect([(await first.exited).code, (await second.exited).code]).toEqual([0, 0]);
  expect(rendered(directory)).toBe('a=2 \n');
});

test('a preview, and a run that opts out, create no directory', async () => {
  const directory = confdir();
  const env = { APP_A: '1', CONFETD_STATE_HOME: scratch() };
  for (const args of ['render env', 'validate', 'env --onetime --noop', 'env --onetime --state-dir none'])
    expect((await confetd(directory, args.split(' '), env)).code).toBe(0);
  expect(readdirSync(env.CONFETD_STATE_HOME)).toEqual([]);
  expect(existsSync(join(directory, 'none'))).toBe(false);
});

test('succeeds without any item once the files that it has kept are removed by hand', async () => {
  const directory = directoryWith({ ...ITEMS, 'a.yaml': 'sites: {x: 1, y: 1}' });
  await onetime(directory, 'file --file a.yaml');
  writeFiles(directory, { 'a.yaml': '' });
  rmSync(join(directory, 'x.site'));
  expect(await onetime(directory, 'file --file a.yaml')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('1 files without an item are kept'),
  });
  rmSync(join(directory, 'y.site'));
  expect(await onetime(directory, 'file --file a.yaml --strict')).toMatchObject({ code: 0, stderr: '' });
});

test('names a file that it accepts as left behind, without asking for that again', async () => {
  const directory = directoryWith({ ...ITEMS, 'a.yaml': 'sites: {x: 1, y: 1}' });
  await onetime(directory, 'file --file a.yaml');
  writeFiles(directory, { 'a.yaml': 'sites: {x: 1}', 'y.site': 'edited' });
  const { code, stderr } = await onetime(directory, 'file --file a.yaml --strict --accept-source');
  expect([code, stderr]).toEqual([0, expect.stringContaining('y.site is no longer wanted')]);
  expect(stderr).not.toContain('--accept-source');
});

test('--noop shows the removals that the run would make, and no others', async () => {
  const directory = directoryWith({ ...ITEMS, 'a.yaml': 'sites: {x: 1, y: 1}', 'b.yaml': 'sites: {x: 1}' });
  await onetime(directory, 'file --file a.yaml');
  expect((await onetime(directory, 'file --file b.yaml --noop')).stdout).not.toContain('-site');
  writeFiles(directory, { 'a.yaml': 'sites: {x: 1}' });
  expect((await onetime(directory, 'file --file a.yaml --noop')).stdout).toContain('-site');
  expect(sitesIn(directory)).toEqual(['x.site', 'y.site']);
});

test('--noop fails where the run would keep its file', async () => {
  const directory = confdir('', { 'a.yaml': 'app: {a: 1}', 'b.yaml': '' });
  const noop = async (args: string) => (await onetime(directory, `file --noop --file ${args}`)).code;
  await onetime(directory, 'file --file a.yaml');
  expect([await noop('a.yaml --prefix /typo'), await noop('b.yaml')]).toEqual([1, 0]);
  writeFiles(directory, { 'a.yaml': '' });
  expect([await noop('a.yaml'), await noop('a.yaml --accept-source')]).toEqual([1, 0]);
  expect((await onetime(directory, 'file --file a.yaml')).stderr).toMatch(KEYS_LOST);
});
