import { chownSync, mkdirSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { eventually, runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { CAN_ISOLATE, IsolatedHost } from '../../support/isolated-host.ts';
import { peers } from '../../support/peers.ts';
import { CONFETD, inShell } from '../../support/programs.ts';

const USER = 65_534;

/** The blocks of commands in the output, which are indented. */
const blocksOf = (output: string): readonly string[] => output.match(/(?:^ {2}.*\n)+/gm) ?? [];

describe.skipIf(!CAN_ISOLATE || !peers('nginx', 'haproxy'))('an ordinary user types the next steps', () => {
  const home = scratch();
  const directory = join(home, 'my files');
  // As on Debian, an ordinary user has no sbin in PATH.
  const env = { PATH: `${dirname(process.execPath)}:/usr/bin:/bin`, HOME: home };
  beforeAll(() => chownSync(home, USER, USER));

  // All kinds share one directory.
  test.each([
    ['nginx', 'Hello from the server behind nginx\n'],
    ['haproxy', 'Hello from the server behind HAProxy\n'],
    ['hook', '"key":"/services/web/a","value":"127.0.0.1:8001"'],
    ['env', 'port = 9000\ndatabase = db.internal:5432\n'],
  ])('%s', async (kind, expected) => {
    const host = await IsolatedHost.start();
    const terminal = (cwd: string, commands: string) =>
      host.spawn(USER, ['env', '-C', cwd, 'bash', '-ec', commands], env);
    const type = async (cwd: string, commands: string): Promise<string> => {
      const shell = terminal(cwd, commands);
      expect(await shell.exited, shell.output).toMatchObject({ code: 0 });
      return shell.output;
    };
    const [first = '', second, stop = ''] = blocksOf(
      await type(home, `${inShell(CONFETD)} init ${kind} 'my files'`),
    );
    if (second === undefined) {
      expect(await type(home, first)).toContain(expected);
      return;
    }
    const daemon = terminal(home, first);
    const isReady = 'curl -fsS http://127.0.0.1:23790/readyz/render';
    await eventually(() => type(home, isReady), { what: () => daemon.output });
    try {
      expect(await type(directory, second)).toContain(expected);
    } finally {
      await daemon.end('SIGINT');
      await type(directory, stop);
    }
    expect(daemon.output).not.toMatch(/"level":"?(error|50)/);
  });

  test('the result has no problems, and all that has run wrote only to out/', async () => {
    expect(await runConfetd(['validate', '--strict', '--confdir', '.'], { cwd: directory })).toMatchObject({
      code: 0,
    });
    expect(readdirSync(directory).sort()).toEqual([
      'conf.d',
      'conf.d.schema.json',
      'local.yaml',
      'on-change.sh',
      'out',
      'templates',
    ]);
    for (const name of readdirSync(join(directory, 'conf.d')))
      expect(readFileSync(join(directory, 'conf.d', name), 'utf8')).toMatch(
        /^#:schema \.\.\/conf\.d\.schema\.json\n/,
      );
  });
});

test('init overwrites nothing', async () => {
  const cwd = scratch();
  writeFiles(cwd, { 'templates/nginx.conf.hbs': 'mine', 'local.yaml': 'mine' });
  expect(await runConfetd(['init', 'nginx'], { cwd })).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('templates/nginx.conf.hbs exists, so nothing was written'),
  });
  expect(readdirSync(cwd).sort()).toEqual(['local.yaml', 'templates']);

  const { code, stdout } = await runConfetd(['init', 'env'], { cwd });
  expect([code, stdout]).toEqual([0, expect.stringMatching(/^kept +local\.yaml$/m)]);
  expect(stdout).not.toContain(' cd ');
  expect(readFileSync(join(cwd, 'local.yaml'), 'utf8')).toBe('mine');

  mkdirSync(join(cwd, 'elsewhere'));
  symlinkSync('elsewhere/script', join(cwd, 'on-change.sh'));
  expect((await runConfetd(['init', 'hook'], { cwd })).code).toBe(1);
  expect(readdirSync(join(cwd, 'elsewhere'))).toEqual([]);
});

test('init suggests a kind', async () => {
  expect(await runConfetd(['init', 'ngnix'], { cwd: scratch() })).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('did you mean nginx?'),
  });
});

test.each([
  ['nginx', 'docs/how-to/nginx.md'],
  ['haproxy', 'docs/how-to/haproxy.md'],
  ['env', 'docs/how-to/containers.md'],
  ['hook', 'docs/how-to/hooks.md'],
])("init %s refuses the system's directory, and names the guide", async (kind, guide) => {
  expect(await runConfetd(['init', kind, 'confetd/'], { cwd: '/etc' })).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(guide),
  });
});
