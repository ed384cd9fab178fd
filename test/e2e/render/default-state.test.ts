// Daemons with a backend and without --state-dir: across a restart, in a new container, and without a writable place.
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../../support/child.ts';
import { confetctl } from '../../support/confetctl.ts';
import { canRunContainers, inContainer } from '../../support/container.ts';
import {
  claimPort,
  Daemon,
  directoryWith,
  eventually,
  runConfetd,
  spawnConfetd,
  waitForFile,
  withArguments,
  writeFiles,
} from '../../support/daemon.ts';
import { CONFETD } from '../../support/programs.ts';

const FILES = {
  'conf.d/a.toml': '[template]\nsrc = "a.tmpl"\ndest = "a"\nreload_cmd = "test ! -e broken && cp a loaded"\n',
  'conf.d/hook.toml': `[[hook]]\nkeys = ["/h"]\ncommand = 'echo "$CONFETD_VALUE:$CONFETD_GAP" >> log'\n`,
  'templates/a.tmpl': '{{getv "/a"}}',
};
/** Not even root can create a directory below a file. */
const UNWRITABLE = 'templates/a.tmpl';

async function setUp(stateHome: string) {
  const cwd = directoryWith(FILES);
  const store = await Daemon.start({ args: ['--no-render'] });
  onTestFinished(async () => {
    await store.kill();
  });
  const url = `http://127.0.0.1:${await claimPort()}`;
  const args = ['etcdv3', '--node', store.url, '--watch', '--confdir', cwd, '--listen-client-urls', url];
  const put = (key: string, value: string) => confetctl(['--endpoints', store.endpoint, 'put', key, value]);
  const ctl = (...words: string[]) => confetctl(['--endpoints', url, ...words]);
  const shows = (name: string, text: string) => waitForFile(join(cwd, name), (found) => found === text);
  /** Resolves with a function that stops the daemon. */
  async function start(): Promise<() => Promise<unknown>> {
    const daemon = spawnConfetd(args, { cwd, env: { CONFETD_STATE_HOME: join(cwd, stateHome) } });
    const stop = () => daemon.end('SIGTERM');
    onTestFinished(async () => {
      await stop();
    });
    await eventually(async () => expect((await ctl('status', '--local')).stdout).toContain('hook#1'));
    return stop;
  }
  async function failReload(): Promise<void> {
    await shows('loaded', '1');
    writeFiles(cwd, { broken: '' });
    await put('/a', '2');
    await eventually(async () => expect((await ctl('status', '--local')).stdout).toMatch(/exit 1/));
  }
  await put('/a', '1');
  return { cwd, args, put, ctl, shows, start, failReload };
}

test("a restart keeps a due reload, a hook's changes, and a pause with its edit", async () => {
  const { cwd, put, ctl, shows, start, failReload } = await setUp('state');
  let stop = await start();
  await shows('log', ':replaced\n');
  await failReload();
  await stop();
  rmSync(join(cwd, 'broken'));
  await put('/h', 'x');
  stop = await start();
  await shows('loaded', '2');
  await shows('log', ':replaced\nx:\n');

  expect((await ctl('pause', join(cwd, 'a'))).stdout).toContain(`the pause is kept in ${cwd}/state/`);
  writeFiles(cwd, { a: 'by hand' });
  await stop();
  stop = await start();
  await ctl('wait', '--local');
  const { exitCode, stdout } = await ctl('status', '--local');
  expect([exitCode, stdout]).toEqual([0, expect.not.stringContaining('overwrites the edit')]);
  await stop();
  await put('/a', '3');
  await start();
  await eventually(async () => expect((await ctl('status', '--local')).stdout).toMatch(/paused by/));
  await shows('a', 'by hand');
  await ctl('resume', join(cwd, 'a'));
  await shows('a', '3');
});

test('without a writable place, pauses are refused, hooks get gaps, and a failed reload is repeated', async () => {
  const { cwd, ctl, shows, start, failReload } = await setUp(UNWRITABLE);
  const stop = await start();
  await shows('log', ':replaced\n');
  expect(await ctl('pause')).toMatchObject({ exitCode: 1, stderr: expect.stringContaining('--state-dir') });
  await failReload();
  await stop();
  await shows('a', '1');
  rmSync(join(cwd, 'broken'));
  await start();
  await shows('loaded', '2');
  await shows('log', ':replaced\n:replaced\n');
});

test('a one-shot without a writable place repeats a failed reload', async () => {
  const cwd = directoryWith({ ...FILES, a: 'old', broken: '' });
  const env = { CONFETD_STATE_HOME: join(cwd, UNWRITABLE), A: 'new' };
  const render = async () => (await runConfetd(['env', '--onetime', '--confdir', cwd], { cwd, env })).code;
  const read = (name: string) => readFileSync(join(cwd, name), 'utf8');
  expect([await render(), read('a')]).toEqual([1, 'old']);
  rmSync(join(cwd, 'broken'));
  expect([await render(), read('loaded')]).toEqual([0, 'new']);
});

test.skipIf(!canRunContainers())('a pause holds after its directory has become read-only', async () => {
  const cwd = directoryWith(FILES);
  const env = { CONFETD_STATE_HOME: join(cwd, 'state'), A: 'new' };
  const render = (setup = '') =>
    run(...withArguments(inContainer(CONFETD, setup), ['env', '--onetime', '--confdir', cwd]), { cwd, env });
  await render();
  const pauses = JSON.stringify({ [join(cwd, 'a')]: { author: 'ops', at: 1, until: 0 } });
  writeFiles(cwd, { a: 'by hand', [`state/${readdirSync(join(cwd, 'state'))[0]}/pauses`]: pauses });
  const { code, stderr } = await render('mount --bind state state; mount -o remount,bind,ro state');
  expect([code, readFileSync(join(cwd, 'a'), 'utf8')]).toEqual([1, 'by hand']);
  expect(stderr).toContain('paused by ops');
});

test('controls name an emergency edit that they leave, and a one-shot warns that it overwrites one', async () => {
  const { cwd, args, ctl, shows, start } = await setUp('state');
  let stop = await start();
  await shows('loaded', '1');
  await stop();
  const dest = join(cwd, 'a');
  writeFiles(cwd, { a: 'by hand' });
  stop = await start();
  await eventually(async () => expect((await ctl('status', '--local')).stdout).toContain('left unchanged'));
  const note = `${dest} stays blocked by an edit by hand: \`confetctl resume ${dest}\` discards it`;
  expect.soft((await ctl('retry', dest)).stdout).toContain(`nothing to retry; ${note}`);
  expect.soft((await ctl('resume')).stderr).toContain(note);
  await ctl('pause');
  expect.soft((await ctl('resume')).stdout).toContain(note);
  await stop();

  const env = { CONFETD_STATE_HOME: join(cwd, 'state'), TMPDIR: cwd };
  const { code, stderr } = await runConfetd([...args.slice(0, 3), '--onetime', '--confdir', cwd], {
    cwd,
    env,
  });
  expect([code, stderr]).toEqual([0, expect.stringContaining('had been edited by hand')]);
  expect(readFileSync(/\S+\.edit\.1/.exec(stderr)?.[0] ?? '', 'utf8')).toBe('by hand');
});

test.skipIf(!canRunContainers())('an emergency edit keeps a read-only directory in use', async () => {
  const { cwd, args, ctl, shows, start } = await setUp('state');
  let stop = await start();
  await shows('loaded', '1');
  await stop();
  writeFiles(cwd, { a: 'by hand' });
  stop = await start();
  await eventually(async () => expect((await ctl('status', '--local')).stdout).toContain('left unchanged'));
  // The status can show the edit before the daemon has recorded it.
  await eventually(() =>
    run('grep', ['-rq', '"keptEdit":', 'state'], { cwd }).then(({ code }) => expect(code).toBe(0)),
  );
  await stop();
  const program = inContainer(CONFETD, 'mount --bind state state; mount -o remount,bind,ro state');
  const env = { CONFETD_STATE_HOME: join(cwd, 'state'), TMPDIR: cwd };
  const oneShot = withArguments(program, [...args.slice(0, 3), '--onetime', '--confdir', cwd]);
  const { code } = await run(...oneShot, { cwd, env });
  expect([code, readFileSync(join(cwd, 'a'), 'utf8')]).toEqual([1, 'by hand']);
});
