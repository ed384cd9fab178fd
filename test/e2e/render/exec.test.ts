import { execFileSync } from 'node:child_process';
import { appendFileSync, chmodSync, constants, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { issue } from '../../support/certificates.ts';
import { Child } from '../../support/child.ts';
import {
  Daemon,
  eventually,
  runConfetd,
  scratch,
  spawnConfetd,
  waitForFile,
  writeFiles,
} from '../../support/daemon.ts';
import { ROLLED_BACK, SUPERVISED_STARTED } from '../../support/messages.ts';
import { CONFETD, inShell } from '../../support/programs.ts';

/**
 * Logs each signal in `said`, with the rendered file's content. Exits with the code in the file `code` once that
 * exists.
 */
const SERVICE = `#!/bin/sh
cd "$(dirname "$0")"
say() { echo "$1 $(cat a.out)" >> said; }
trap 'say reload' HUP
trap 'say usr1' USR1
trap 'say end; exit 0' TERM
say "start $*"
echo $$ > pid
while [ ! -e code ]; do sleep 0.05; done
exit "$(cat code)"
`;

/** Creates a resource that can't be rendered until its key exists, and a service that reads its file. */
function service(exec = ''): { directory: string; signalLog: string; args: string[]; command: string[] } {
  const directory = scratch();
  writeFiles(directory, {
    'templates/a.hbs': '{{getv "/app/value"}}\n',
    'conf.d/a.toml': `[template]\nsrc = "a.hbs"\ndest = "${directory}/a.out"\nkeys = ["/app"]\n`,
    'confd.toml': exec,
    'service.sh': SERVICE,
  });
  const args = ['--confdir', directory, '--config-file', join(directory, 'confd.toml')];
  return {
    directory,
    signalLog: join(directory, 'said'),
    args,
    command: ['sh', join(directory, 'service.sh')],
  };
}

const isRunning = (pid: number): boolean => {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
};

describe('a supervised command', () => {
  test('starts once all files are rendered, is signaled when they change, and stops with the daemon', async () => {
    const { directory, signalLog, args, command } = service('[exec]\nreload_signal = "HUP"\n');
    const daemon = await Daemon.start({ args: [...args, '--', ...command, 'one', '--two'] });
    const waitOptions = { what: () => daemon.process.output };
    await daemon.process.printed('key does not exist: /app/value');
    expect(existsSync(signalLog)).toBe(false);
    await daemon.confetctl('put', '/app/value', '1');
    await waitForFile(signalLog, (text) => text === 'start one --two 1\n', waitOptions);
    await daemon.confetctl('put', '/app/value', '2');
    await waitForFile(signalLog, (text) => text.endsWith('\nreload 2\n'), waitOptions);
    daemon.process.signal('SIGUSR1');
    await waitForFile(signalLog, (text) => text.endsWith('\nusr1 2\n'), waitOptions);
    const pid = Number(readFileSync(join(directory, 'pid'), 'utf8'));
    expect(isRunning(pid)).toBe(true);
    expect(await daemon.stop()).toEqual({ code: 0, signal: null });
    expect(readFileSync(signalLog, 'utf8')).toBe('start one --two 1\nreload 2\nusr1 2\nend 2\n');
    expect(isRunning(pid)).toBe(false);
  });

  test('is restarted if there is no reload signal', async () => {
    const { signalLog, args, command } = service(`[exec]\nkill_timeout = "5s"\n`);
    const daemon = await Daemon.start({ args: [...args, '--', ...command] });
    await daemon.confetctl('put', '/app/value', '1');
    await waitForFile(signalLog, (text) => text === 'start  1\n');
    await daemon.confetctl('put', '/app/value', '2');
    await waitForFile(signalLog, (text) => text === 'start  1\nend 2\nstart  2\n');
    expect((await daemon.stop()).code).toBe(0);
  });

  test('gets SIGQUIT while it runs; during a restart, that signal stops the daemon as SIGTERM does', async () => {
    const { directory, signalLog, args } = service();
    const script = `trap 'echo quit >> said' QUIT
      trap 'echo end >> said; until [ -e go ]; do sleep 0.05; done; exit 0' TERM
      echo start >> said; while :; do sleep 0.05; done`;
    const daemon = await Daemon.start({ cwd: directory, args: [...args, '--', 'sh', '-c', script] });
    await daemon.confetctl('put', '/app/value', '1');
    await waitForFile(signalLog, (text) => text === 'start\n');
    daemon.process.signal('SIGQUIT');
    await waitForFile(signalLog, (text) => text === 'start\nquit\n');
    await daemon.confetctl('put', '/app/value', '2');
    await waitForFile(signalLog, (text) => text.endsWith('end\n'));
    daemon.process.signal('SIGQUIT');
    await daemon.process.printed('SIGQUIT: stopping');
    writeFiles(directory, { go: '' });
    expect(await daemon.process.exited).toEqual({ code: 0, signal: null });
    expect(readFileSync(signalLog, 'utf8').match(/quit/g)).toHaveLength(1);
  });

  test('that a change ends gets its previous file back, and the daemon keeps running', async () => {
    const { directory, signalLog, args } = service();
    const command = ['sh', '-c', 'read value < a.out; [ $value = 1 ] || exit 3; exec sh service.sh'];
    const daemon = await Daemon.start({ cwd: directory, args: [...args, '--', ...command] });
    await daemon.confetctl('put', '/app/value', '1');
    await waitForFile(signalLog, (text) => text === 'start  1\n');
    const { code, stderr } = await daemon.confetctl('put', '--wait', '/app/value', '2');
    expect([code, stderr]).toEqual([1, expect.stringMatching(`${ROLLED_BACK}.*exit 3`)]);
    await waitForFile(signalLog, (text) => text === 'start  1\nend 2\nstart  1\n');
    expect((await daemon.stop()).code).toBe(0);
  });

  test.each([
    ['exits within healthy_for', 'healthy_for = "4s"', 'exit 3', /exit 3/],
    ['exits while it is probed', 'probe = { command = "test -e ready", timeout = "1h" }', 'exit 3', /exit 3/],
    ['fails its probe', 'probe = { command = "test -e ready", timeout = "4s" }', 'sleep 600', /probe failed/],
  ])('that starts slowly and %s gets its previous file back', async (_how, setting, failure, reason) => {
    const { directory, signalLog, args } = service(`[exec]\n${setting}\n`);
    const script = `rm -f ready; read v < a.out; sleep 1.5; [ $v = 1 ] || ${failure}; : > ready; exec sh service.sh`;
    const daemon = await Daemon.start({ cwd: directory, args: [...args, '--', 'sh', '-c', script] });
    await daemon.confetctl('put', '/app/value', '1');
    await waitForFile(signalLog, (text) => text === 'start  1\n');
    const { code, stderr } = await daemon.confetctl('put', '--wait', '/app/value', '2');
    expect([code, stderr]).toEqual([1, expect.stringMatching(reason)]);
    await waitForFile(signalLog, (text) => text === 'start  1\nend 2\nstart  1\n');
    expect((await daemon.stop()).code).toBe(0);
  });

  test('is stopped if the daemon is killed', async () => {
    const { signalLog, args, command } = service();
    const daemon = spawnConfetd(['env', ...args, '--', ...command], { env: { APP_VALUE: '1' } });
    await daemon.printed(SUPERVISED_STARTED);
    await waitForFile(signalLog, (text) => text === 'start  1\n');
    daemon.signal('SIGKILL');
    await waitForFile(signalLog, (text) => text === 'start  1\nend 1\n');
  });

  test('has the guards of a service in a check too', async () => {
    const { directory, signalLog, args, command } = service();
    writeFiles(directory, { 'templates/a.hbs': '{{{getv "/app/value" "1"}}}\n' });
    appendFileSync(join(directory, 'conf.d/a.toml'), 'check_cmd = "grep -q . {{.src}}"\n');
    const daemon = await Daemon.start({ args: [...args, '--', ...command] });
    await waitForFile(signalLog, (text) => text === 'start  1\n');
    const put = (flag: string, value: string) => daemon.confetctl('put', flag, '--', '/app/value', value);
    expect(await put('--check', '2')).toMatchObject({ code: 0 });
    const mismatched = (await issue('a')).crt + (await issue('b')).key;
    for (const flag of ['--check', '--wait']) {
      const { code, stdout, stderr } = await put(flag, mismatched);
      expect([code, stdout + stderr]).toEqual([1, expect.stringMatching(/don't\s+belong\s+together/)]);
    }
  });

  test('can open the terminal', async () => {
    const { directory, args } = service();
    const line = `${inShell(CONFETD)} env ${args.join(' ')} -- sh -c 'echo "on the" terminal > /dev/tty'`;
    const options = { cwd: directory, env: { APP_VALUE: '1' }, open: true };
    const terminal = new Child('script', ['-qec', line, '/dev/null'], options);
    expect(await terminal.exited, terminal.output).toEqual({ code: 0, signal: null });
    expect(terminal.stdout).toContain('on the terminal');
  });

  test('that exits makes the daemon exit with the same code', async () => {
    const found = service();
    writeFiles(found.directory, {
      'confd.toml': `[exec]\ncommand = ["sh", "${found.directory}/service.sh"]\n`,
    });
    const daemon = await Daemon.start({ args: found.args });
    await daemon.confetctl('put', '/app/value', '1');
    await waitForFile(found.signalLog, (text) => text.startsWith('start'));
    writeFiles(found.directory, { code: '7' });
    expect(await daemon.process.exited).toEqual({ code: 7, signal: null });
    expect(daemon.process.output).toContain('the supervised command has exited');
  });

  test.each([
    ['its exit code', `trap 'exit 7' TERM; echo running; while :; do sleep 0.05; done`, 7],
    ['0 if it dies of the signal', 'echo running; exec sleep 60', 0],
  ])('that is stopped makes the daemon exit with %s', async (_what, script, code) => {
    const { directory, args } = service();
    writeFiles(directory, { 'app.sh': script });
    const command = ['sh', join(directory, 'app.sh')];
    const daemon = spawnConfetd(['env', ...args, '--', ...command], { env: { APP_VALUE: '1' } });
    await daemon.printed('running\n');
    expect(await daemon.end('SIGTERM')).toEqual({ code, signal: null });
  });

  test("that can't be found makes the daemon exit with 127, like a shell", async () => {
    const { directory, args } = service();
    const daemon = await Daemon.start({ args: [...args, '--', join(directory, 'none')] });
    await daemon.confetctl('put', '/app/value', '1');
    expect(await daemon.process.exited).toEqual({ code: 127, signal: null });
    expect(daemon.process.output).toContain(`can't run ${directory}/none`);
  });

  test('that ignores SIGTERM is killed when the daemon gets a second signal', async () => {
    const { directory, args } = service();
    writeFiles(directory, {
      'stubborn.sh': `trap '' TERM\necho $$ > "${directory}/pid"\nwhile :; do sleep 0.05; done\n`,
    });
    const daemon = await Daemon.start({ args: [...args, '--', 'sh', join(directory, 'stubborn.sh')] });
    await daemon.confetctl('put', '/app/value', '1');
    const pid = Number(await waitForFile(join(directory, 'pid'), (text) => text !== ''));
    daemon.process.signal('SIGTERM');
    expect((await daemon.process.end('SIGINT')).code).toBe(1);
    await eventually(() => expect(isRunning(pid)).toBe(false));
  });
});

describe('the command of a one-shot run', () => {
  const env = { APP_VALUE: '1', 'app.mode': 'test' };

  test('replaces confetd, and inherits nothing that Node.js has changed', async () => {
    const { directory, args } = service();
    // Unlike a shell, cat changes neither its signals nor its environment.
    const files = ['a.out', '/proc/self/status', '/proc/self/fdinfo/2', '/proc/self/environ'];
    const child = spawnConfetd(['env', '--onetime', ...args, '--', 'cat', ...files], { cwd: directory, env });
    expect(await child.exited).toEqual({ code: 0, signal: null });
    const { stdout, stderr, pid } = child;
    expect(stderr).toBe('a.out  created  1 line\n');
    expect(stdout).toMatch(new RegExp(`^1\\nName:\\tcat\\n.*\\nPid:\\t${pid}\\n`, 's'));
    expect(stdout).toMatch(/^SigBlk:\t0+\nSigIgn:\t0+$/m);
    const flags = /^flags:\t(\d+)$/m.exec(stdout)?.[1];
    expect([flags, Number.parseInt(flags ?? '', 8) & constants.O_NONBLOCK]).toEqual([expect.any(String), 0]);
    expect(stdout).toContain('app.mode=test\0');
  });

  test.each([
    [['sh', '-c', 'exit 7'], { code: 7 }],
    [['ls', '/proc/self/fd'], { stdout: execFileSync('ls', ['/proc/self/fd'], { encoding: 'utf8' }) }],
    [['sh', '-c', 'kill $$'], { signal: 'SIGTERM' }],
    [['no-such-program'], { code: 127, stderr: expect.stringContaining('no-such-program: not found') }],
    [['./a.out'], { code: 126, stderr: expect.stringContaining('./a.out: not executable') }],
  ])('%j ends as in a shell', async (command, result) => {
    const { directory, args } = service();
    const options = { cwd: directory, env };
    expect(await runConfetd(['env', '--onetime', ...args, '--', ...command], options)).toMatchObject(result);
  });

  test("isn't run if a file fails, or if there is none", async () => {
    for (const args of [service().args, ['--confdir', scratch()]]) {
      const result = await runConfetd(['env', '--onetime', ...args, '--', 'echo', 'started']);
      expect(result).toMatchObject({ code: 1, stdout: '' });
    }
  });
});

test('a change succeeds although the command adds to its own file at each start, with on_drift = "report"', async () => {
  const { directory, signalLog, args, command } = service();
  appendFileSync(join(directory, 'conf.d/a.toml'), 'on_drift = "report"\n');
  writeFiles(directory, { 'service.sh': SERVICE.replace('echo $$ > pid', 'echo id >> a.out') });
  const daemon = await Daemon.start({ cwd: directory, args: [...args, '--', ...command] });
  await daemon.confetctl('put', '/app/value', '1');
  await waitForFile(join(directory, 'a.out'), (text) => text === '1\nid\n');
  expect(await daemon.confetctl('put', '--wait', '/app/value', '2')).toMatchObject({ code: 0 });
  await waitForFile(join(directory, 'a.out'), (text) => text === '2\nid\n');
  expect(readFileSync(signalLog, 'utf8')).toMatch(/^start.* 2\n$/m);
  expect(await daemon.confetctl('wait')).toMatchObject({ code: 1 });
  await daemon.stop();
});

test('a change fails if the command overwrites it as it exits, also with on_drift = "report"', async () => {
  const { directory, args, command } = service();
  appendFileSync(join(directory, 'conf.d/a.toml'), 'on_drift = "report"\n');
  const script = [
    'loaded=$(cat a.out)',
    `trap 'echo "$loaded" > a.out; exit' TERM`,
    'echo "$loaded" > loaded',
  ];
  writeFiles(directory, { 'service.sh': [...script, 'while :; do sleep 0.05; done'].join('\n') });
  const daemon = await Daemon.start({ cwd: directory, args: [...args, '--', ...command] });
  await daemon.confetctl('put', '/app/value', '1');
  await waitForFile(join(directory, 'loaded'), (text) => text === '1\n');
  const { code, stdout, stderr } = await daemon.confetctl('put', '--wait', '/app/value', '2');
  expect([code, stdout + stderr]).toEqual([1, expect.stringContaining('edited')]);
  await daemon.stop();
});

test('a one-shot names the cause if its program is a script with CRLF', async () => {
  const cwd = scratch();
  writeFiles(cwd, { 'in.tmpl': 'text\n', 'start.sh': '#!/bin/sh\r\ntrue\r\n' });
  chmodSync(join(cwd, 'start.sh'), 0o755);
  const args = ['render', 'env', '--template', 'in.tmpl:out', '--', './start.sh'];
  expect(await runConfetd(args, { cwd })).toMatchObject({
    code: 127,
    stderr: expect.stringContaining('./start.sh: its lines end with CRLF'),
  });
});
