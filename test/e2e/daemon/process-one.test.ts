import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Child, type ChildOptions } from '../../support/child.ts';
import { canRunContainers, childrenOf, inContainer, initOf, signalInit } from '../../support/container.ts';
import { Daemon, eventually, scratch, waitForFile, withArguments, writeFiles } from '../../support/daemon.ts';
import { CONFETCTL, CONFETD, type CommandLine, NPM_CONFETD } from '../../support/programs.ts';

/** Leaves three orphans, and prints `reaped` when they are gone. kill(2) still finds a zombie. */
const ORPHANS = `
  for pid in $(for i in 1 2 3; do sleep 0.02 >/dev/null & echo $!; done); do
    while kill -0 $pid 2>/dev/null; do sleep 0.01; done
  done
  echo reaped`;

const ONE_SHOT = ['env', '--onetime', '--confdir', '.'];
const RENDER_ONLY = ['--backend', 'env', '--confdir', '.'];

function start(program: CommandLine, args: readonly string[], options: ChildOptions = {}): Child {
  return new Child(...withArguments(inContainer(program), args), options);
}

function confdir(reload?: string): string {
  const command = reload === undefined ? '' : `reload_cmd = '''${reload}'''`;
  const directory = scratch();
  writeFiles(directory, {
    'templates/a.hbs': '{{getv "/a" "none"}}\n',
    'conf.d/a.toml': `[template]\nsrc = "a.hbs"\ndest = "a.out"\n${command}\n`,
  });
  return directory;
}

/** The environment that makes the main thread of the npm package run this code first. */
function preloading(code: string): Readonly<Record<string, string>> {
  const directory = scratch();
  writeFiles(directory, { 'hook.cjs': `if (require('node:worker_threads').isMainThread) { ${code} }` });
  return { NODE_OPTIONS: `--require ${join(directory, 'hook.cjs')}` };
}

const hasText = (text: string): boolean => text !== '';

describe.skipIf(!canRunContainers())('as process 1', () => {
  test('a one-shot reaps orphans, and then becomes its command', async () => {
    const cwd = confdir(`${ORPHANS} >log`);
    const child = start(CONFETD, [...ONE_SHOT, '--', 'sh', '-c', 'cat log; echo $$; exit 7'], { cwd });
    expect(await child.exited, child.output).toEqual({ code: 7, signal: null });
    expect(child.stdout).toBe('reaped\n1\n');
  });

  test('the command of a one-shot has no blocked signals', async () => {
    const child = start(CONFETD, [...ONE_SHOT, '--', 'grep', 'SigBlk', '/proc/self/status'], {
      cwd: confdir(),
    });
    await child.exited;
    expect(child.stdout).toMatch(/^SigBlk:\s+0+\n$/);
  });

  test('a member reaps the orphans of its commands, and gets the exit status of each command', async () => {
    // The orphans exit at about the same time as the command.
    const orphans = 'for i in 1 2 3 4 5 6; do true & done';
    const cwd = confdir(orphans);
    const names = Array.from({ length: 20 }, (_, index) => `file${index}`);
    for (const name of names) {
      const resource = `[template]\nsrc = "a.hbs"\ndest = "${name}"\ncheck_cmd = "${orphans}; exit 9"\n`;
      writeFiles(cwd, { [`conf.d/${name}.toml`]: resource });
    }
    const daemon = await Daemon.start({ program: inContainer(CONFETD), cwd, args: ['--confdir', '.'] });
    const child = daemon.process;
    for (const name of names) await child.printed(new RegExp(`${name}\\b.*exit 9`));
    await eventually(() => expect(childrenOf(initOf(child))).toEqual([]));
    signalInit(child, 'SIGTERM');
    expect(await child.exited).toEqual({ code: 0, signal: null });
  });

  test('a zombie that is older than confetd is reaped', async () => {
    const program = inContainer(CONFETD, 'sleep 0.01 &');
    const child = new Child(...withArguments(program, RENDER_ONLY), { cwd: confdir() });
    await child.printed('a.out');
    await eventually(() => expect(childrenOf(initOf(child))).toEqual([]));
  });

  test('a supervised command gets signals, its orphans are reaped, and its exit code is passed on', async () => {
    const signals = ['USR1', 'USR2', 'QUIT', 'WINCH', 'CONT', 'ALRM'] as const;
    const traps = signals.map((name) => `trap 'echo got ${name}' ${name}`).join('\n');
    const script = `${traps}\ntrap 'exit 3' TERM\n${ORPHANS}\nwhile :; do sleep 9 & wait; done`;
    const child = start(CONFETD, [...RENDER_ONLY, '--', 'sh', '-c', script], { cwd: confdir() });
    await child.printed(/^reaped$/m);
    for (const name of signals) {
      signalInit(child, `SIG${name}`);
      await child.printed(new RegExp(`^got ${name}$`, 'm'));
    }
    signalInit(child, 'SIGTERM');
    expect(await child.exited).toEqual({ code: 3, signal: null });
  });

  test('the exit status of a child of the main thread is left to libuv, and orphans behind it are reaped', async () => {
    // A listener that runs before libuv has waited for the child, which has exited by then.
    const env = preloading(`
      const { spawn, execSync } = require('node:child_process');
      process.on('SIGWINCH', () => {
        const child = spawn('sh', ['-c', 'true & exit 5']).on('exit', (code) => console.log('exit code', code));
        process.nextTick(() => {
          while (!/\\) Z /.test(require('node:fs').readFileSync('/proc/' + child.pid + '/stat', 'utf8')));
          process.emit('SIGCHLD');
        });
      });`);
    const child = start(NPM_CONFETD, RENDER_ONLY, { cwd: confdir(), env });
    await child.printed('a.out');
    signalInit(child, 'SIGWINCH');
    await child.printed('exit code 5');
    await eventually(() => expect(childrenOf(initOf(child))).toEqual([]));
  });

  test.each([
    ['SIGTERM', 1],
    ['SIGINT', 1],
    ['SIGHUP', 1],
    ['SIGQUIT', 131],
  ] as const)('%s ends a one-shot with %i, and its command is not run', async (signal, code) => {
    const cwd = confdir('echo running >log; sleep 1');
    const child = start(CONFETD, [...ONE_SHOT, '--', 'echo', 'started'], { cwd });
    await waitForFile(join(cwd, 'log'), hasText);
    signalInit(child, signal);
    expect(await child.exited).toEqual({ code, signal: null });
    expect(child.stdout).toBe('');
  });

  test('SIGTERM ends a one-shot that is still loading', async () => {
    const env = preloading(`
      process.on('newListener', (name) => name === 'SIGCHLD' && process.kill(1, 'SIGTERM'));`);
    const child = start(NPM_CONFETD, [...ONE_SHOT, '--', 'echo', 'started'], { cwd: confdir(), env });
    expect([1, 143]).toContain((await child.exited).code);
    expect(child.stdout).toBe('');
  });

  test('SIGTERM during the last step of a one-shot keeps its command from being run', async () => {
    const env = preloading(`
      process.on('newListener', (name) => name === 'exit' && process.exitCode === undefined &&
        require('node:fs').existsSync('a.out') && process.kill(1, 'SIGTERM'));`);
    const child = start(NPM_CONFETD, [...ONE_SHOT, '--', 'echo', 'started'], { cwd: confdir(), env });
    expect(await child.exited).toEqual({ code: 143, signal: null });
    expect(child.stdout).toBe('');
  });

  test('a daemon exits although a thread is blocked in a system call', async () => {
    const cwd = confdir();
    execFileSync('mkfifo', [join(cwd, 'fifo')]);
    const env = preloading(`process.on('SIGTERM', () => require('node:fs').open('fifo', () => {}));`);
    const child = start(NPM_CONFETD, RENDER_ONLY, { cwd, env });
    await child.printed('a.out');
    signalInit(child, 'SIGTERM');
    expect(await child.exited).toEqual({ code: 137, signal: null });
  });

  test('confetctl reaps the orphans of a registered command, and ends on SIGTERM while it reads input', async () => {
    const daemon = await Daemon.start({ args: ['--no-render'] });
    const endpoints = ['--endpoints', daemon.endpoint];
    const register = start(CONFETCTL, [
      ...endpoints,
      'register',
      '/a',
      '1',
      '--',
      'sh',
      '-c',
      `${ORPHANS}; exit 4`,
    ]);
    expect(await register.exited, register.output).toEqual({ code: 4, signal: null });
    expect(register.stdout).toMatch(/^reaped$/m);

    const txn = start(CONFETCTL, [...endpoints, 'txn', '--interactive'], { open: true });
    await txn.printed('compares:');
    signalInit(txn, 'SIGTERM');
    expect(await txn.exited).toEqual({ code: 143, signal: null });
  });
});
