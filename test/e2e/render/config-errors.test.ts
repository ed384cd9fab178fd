import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { Daemon, directoryWith, scratch, writeFiles } from '../../support/daemon.ts';

const resource = (name: string, more = ''): string =>
  `[template]\nsrc = "${name}.hbs"\ndest = "${name}.out"\nkeys = ["/${name}"]\n${more}\n`;

const FILES: Readonly<Record<string, string>> = {
  'conf.d/a.toml': resource('a'),
  'conf.d/b.toml': resource('b'),
  'conf.d/c.toml': resource('c', 'service = "own"'),
  'conf.d/hook.toml': '[[hook]]\nkeys = ["/hook"]\ncommand = "true"\n',
  'services/own.toml':
    'programs = ["no-such-program"]\nproof = { exit = true }\n[settings]\nconfig = "c.out"\n',
  'helpers/twice.js': 'exports.twice = (text) => text + text;\n',
  'templates/shared.hbs': 'shared',
  'templates/a.hbs': '{{> shared}} {{getv "/a" ""}}',
  'templates/b.hbs': '{{> shared}} {{twice "b"}}',
  'templates/c.hbs': 'c',
};

let directory: string;
let daemon: Daemon;

/** Deploys the files with an error in one of them, and waits until the daemon has seen that. */
function breakFile(name: string) {
  writeFiles(directory, { ...FILES, [name]: '{{#if' });
  return daemon.confetctl('wait', '--local');
}

beforeAll(async () => {
  directory = scratch();
  writeFiles(directory, FILES);
  daemon = await Daemon.start({ cwd: directory, args: ['--confdir', '.'] });
  expect(await daemon.confetctl('wait', '--local')).toMatchObject({ code: 0 });
});
afterAll(() => daemon.stop());

test.each([
  ['templates/shared.hbs', ['a.out', 'b.out']],
  ['helpers/twice.js', ['b.out']],
  ['services/own.toml', ['c.out']],
  ['conf.d/a.toml', ['a.out']],
  ['conf.d/hook.toml', ['hook#1']],
])('an error in %s is told once, with what it holds back', async (name, held) => {
  const wait = await breakFile(name);
  const status = await daemon.confetctl('status', '--local');
  expect([wait.code, status.code]).toEqual([1, 1]);
  for (const text of [wait.stderr, status.stdout]) {
    expect(text.split(name), text).toHaveLength(2);
    expect(text).toContain('The last valid version stays in use');
  }
  const readiness = await (await fetch(`${daemon.url}/readyz/render`)).text();
  expect(readiness.match(/[\w.#]+(?=\tfailed)/g)).toEqual(held);
});

test('a file that is held back follows its keys, and no rollback is suggested', async () => {
  await breakFile('templates/a.hbs');
  const put = await daemon.confetctl('put', '--wait', '/a', '1');
  expect(put.code).toBe(1);
  expect(readFileSync(join(directory, 'a.out'), 'utf8')).toBe('shared 1');
  const why = await daemon.confetctl('why', '--local', 'a');
  for (const text of [put.stderr, why.stdout]) {
    expect(text).toContain('a.hbs:1');
    expect(text).not.toContain('rollback');
  }
  expect(await daemon.confetctl('put', '--wait', '/b', '1')).toMatchObject({ code: 0 });
  writeFiles(directory, FILES);
  expect(await daemon.confetctl('wait', '--local')).toMatchObject({ code: 0 });
});

test('an empty conf.d is no error: nothing happens, and files and hooks catch up when it is filled again', async () => {
  const confd = {
    'conf.d/all.toml': `${resource('a')}[[hook]]\nkeys = ["/sites"]\ncommand = 'echo "$CONFETD_KEY" >>hook.log'\n`,
    'conf.d/sites.toml': '[template]\nsrc = "a.hbs"\nfor_each = "/sites/*"\ndest = "{{name}}.site"\n',
  };
  const cwd = directoryWith({ ...confd, 'templates/a.hbs': 'text' });
  const own = await Daemon.start({ cwd, args: ['--confdir', '.'] });
  onTestFinished(async () => {
    await own.stop();
  });
  const succeed = async (...args: string[]) =>
    expect(await own.confetctl(...args)).toMatchObject({ code: 0 });
  const existing = () =>
    ['a.out', 'x.site', 'y.site', 'z.site'].filter((name) => existsSync(join(cwd, name)));
  const received = () => readFileSync(join(cwd, 'hook.log'), 'utf8').trim().split('\n');
  await succeed('put', '--wait', '/sites/x', '1');

  const keys = ['/sites/x'];
  for (const [gone, added, restarts] of [
    ['x', 'y', false],
    ['y', 'z', true],
  ] as const) {
    for (const name of Object.keys(confd)) rmSync(join(cwd, name));
    await succeed('wait', '--local');
    rmSync(join(cwd, 'a.out'));
    await succeed('put', `/sites/${added}`, '1');
    await succeed('del', `/sites/${gone}`);
    if (restarts) await own.restart();
    await succeed('wait', '--local');
    const status = await own.confetctl('status', '--local');
    expect([status.code, status.stdout]).toEqual([
      0,
      expect.stringContaining('note: conf.d has no files left'),
    ]);
    expect([existing(), received()]).toEqual([[`${gone}.site`], keys]);

    writeFiles(cwd, confd);
    await succeed('wait', '--local');
    keys.push(`/sites/${added}`, `/sites/${gone}`);
    expect([existing(), received()]).toEqual([['a.out', `${added}.site`], keys]);
  }
});
