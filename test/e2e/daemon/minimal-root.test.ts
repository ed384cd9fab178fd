import { mkdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { run } from '../../support/child.ts';
import {
  canRunContainers,
  childrenOf,
  inContainer,
  initOf,
  readOnlyRoot,
  signalInit,
  WITHOUT_PROC,
} from '../../support/container.ts';
import {
  claimPort,
  Daemon,
  eventually,
  scratch,
  waitForFile,
  withArguments,
  writeFiles,
} from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { CONFETD, fileOf, NPM_CONFETD } from '../../support/programs.ts';

const hasContainers = canRunContainers();
const ONE_SHOT = ['env', '--onetime', '--confdir', '.'];

/** Returns a directory with conf.d, `out` and `data`. The file out/a.conf exists, and is out of date. */
function confdir(settings: string, template = '{{getv "/a" "none"}}\n'): string {
  const directory = scratch();
  mkdirSync(join(directory, 'data'), { mode: 0o700 });
  writeFiles(directory, {
    'out/a.conf': 'old\n',
    'templates/a.hbs': template,
    'conf.d/a.toml': `[template]\nsrc = "a.hbs"\ndest = "out/a.conf"\n${settings}\n`,
  });
  return directory;
}

const COMMANDS = `check_cmd = "test -s {{src}}"\nreload_cmd = "cat out/a.conf >out/reloaded"`;

test('of the directories that a member creates, only its own is private', async () => {
  const cwd = scratch();
  await (await Daemon.start({ cwd, args: ['--data-dir', 'out/store'] })).stop();
  const modes = ['out', 'out/store'].map((path) => statSync(join(cwd, path)).mode & 0o777);
  expect(modes).toEqual([0o755 & ~process.umask(), 0o700]);
});

describe.skipIf(!hasContainers)('with a read-only root', () => {
  const program = inContainer(CONFETD, readOnlyRoot('out', 'data'));

  test('a one-shot checks, replaces and reloads a file', async () => {
    const cwd = confdir(COMMANDS);
    const command = [
      'sh',
      '-c',
      'cat out/reloaded; mktemp || mktemp -p /dev/shm || mktemp -p . || echo read-only',
    ];
    const result = await run(...withArguments(program, [...ONE_SHOT, '--', ...command]), {
      cwd,
      env: { A: '1' },
    });
    expect(result, result.stderr).toMatchObject({ code: 0, stdout: '1\nread-only\n' });
  });

  test('a one-shot checks a writable file next to its neighbors, overwrites it, and rolls it back', async () => {
    const cwd = confdir(
      `check_cmd = "cat {{src}} $(dirname {{src}})/included"\nverify_cmd = "! grep bad out/a.conf"`,
    );
    writeFiles(cwd, { 'out/included': '' });
    const withFile = inContainer(CONFETD, `${readOnlyRoot('out/a.conf')}\nmount -t tmpfs none /dev/shm`);
    const render = async (value: string) => {
      const { code, stderr } = await run(...withArguments(withFile, ONE_SHOT), { cwd, env: { A: value } });
      return [code, readFileSync(join(cwd, 'out/a.conf'), 'utf8'), stderr];
    };
    expect(await render('1')).toEqual([0, '1\n', expect.any(String)]);
    expect(await render('bad')).toEqual([1, '1\n', expect.stringContaining('restored')]);
  });

  test('a member checks, replaces and reloads a file', async () => {
    const cwd = confdir(COMMANDS);
    const daemon = await Daemon.start({ program, cwd, args: ['--confdir', '.'] });
    await daemon.confetctl('put', '/a', '1');
    await waitForFile(join(cwd, 'out/reloaded'), (text) => text === '1\n', {
      what: () => daemon.process.output,
    });
    signalInit(daemon.process, 'SIGTERM');
    expect(await daemon.process.exited).toEqual({ code: 0, signal: null });
  });

  test.each(['missing', 'templates'])(
    'a member says what to mount for the data directory %s',
    async (dataDir) => {
      const { process: child } = await Daemon.spawn({ program, cwd: confdir(''), dataDir });
      expect(await child.exited).toEqual({ code: 1, signal: null });
      expect(child.stderr).toMatch(/data directory .*: mount a writable volume there/);
    },
  );

  test.skipIf(peer('nginx') === undefined)(
    'nginx is reloaded, and is started again if a change ends it',
    async () => {
      const [port, fatalPort] = [await claimPort(), await claimPort()];
      const get = (at: number): string => `curl -s --noproxy '*' 127.0.0.1:${at}`;
      const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
        (name) => `${name}_temp_path ${name};`,
      );
      const config = (text: string, more = ''): string => `user root;
      pid nginx.pid;
      error_log error.log;
      events {}
      http {
        access_log off;
        ${temporary.join('\n')}
        server { listen 127.0.0.1:${port}; ${more} return 200 "${text}"; }
      }\n`;
      // Through the probe, a change that opens the second port makes nginx crash.
      const cwd = confdir(
        `service = { name = "nginx", config = "out/a.conf", pid_file = "out/nginx.pid", log_file = "out/error.log" }
      probe = { command = "if ${get(fatalPort)}; then kill -9 -$(cat out/nginx.pid); exit 1; fi; ${get(port)}", timeout = "1s" }`,
        config('{{getv "/a"}}', '{{{getv "/more" ""}}}'),
      );
      writeFiles(cwd, { 'out/a.conf': config('old') });
      const setup = `${readOnlyRoot('out', 'data')}\n${peer('nginx')} -p "$PWD/out" -c "$PWD/out/a.conf"`;
      const daemon = await Daemon.start({
        program: inContainer(CONFETD, setup),
        cwd,
        args: ['--confdir', '.'],
      });
      const what = (): string => daemon.process.output;
      const serves = (text: string) =>
        eventually(async () => expect(await (await fetch(`http://127.0.0.1:${port}/`)).text()).toBe(text), {
          what,
        });
      const pidFile = join(cwd, 'out/nginx.pid');

      await daemon.confetctl('put', '/a', 'good');
      await serves('good');
      const first = readFileSync(pidFile, 'utf8');
      await daemon.confetctl('put', '/more', `listen 127.0.0.1:${fatalPort};`);
      await waitForFile(pidFile, (text) => text !== first, { what });
      await serves('good');
      const states = () =>
        childrenOf(initOf(daemon.process)).map((pid) => readFileSync(`/proc/${pid}/stat`, 'utf8'));
      await eventually(() => expect(states().join('')).not.toContain(') Z '));
    },
  );
});

// The executable needs /proc for its addon.
describe.skipIf(!hasContainers)('the npm package without /proc', () => {
  // As after `#!/usr/bin/env node`, which leaves Node.js without the path of its own file.
  const path = `PATH=${dirname(process.execPath)}:$PATH`;
  const program = inContainer(['node', fileOf(NPM_CONFETD)], `${WITHOUT_PROC}\n${path}`);

  test.each([
    ['a one-shot', ONE_SHOT],
    ['a render-only daemon', ['--backend', 'env', '--confdir', '.']],
  ])('%s renders, and runs its command', async (_name, args) => {
    const cwd = confdir(COMMANDS);
    const result = await run(...withArguments(program, [...args, '--', 'cat', 'out/reloaded']), { cwd });
    expect(result, result.stderr).toMatchObject({ code: 0, stdout: 'none\n' });
  });

  test('a member stores a key', async () => {
    const daemon = await Daemon.start({ program, args: ['--no-render'] });
    expect(await daemon.confetctl('put', '/a', '1')).toMatchObject({ code: 0 });
    expect(await daemon.confetctl('get', '/a')).toMatchObject({ code: 0, stdout: '/a\n1\n' });
    await daemon.kill();
  });
});
