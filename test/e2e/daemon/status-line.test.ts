import { describe, expect, test } from 'vitest';
import type { Child } from '../../support/child.ts';
import { claimPort, Daemon, runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { WAITING_FOR_BACKEND, WAITING_FOR_KEYS } from '../../support/messages.ts';
import { CONFETCTL, CONFETD, type CommandLine, inShell } from '../../support/programs.ts';
import { hasTerminals, onTerminal, pidOf, remaining } from '../../support/terminal.ts';

const CLEAR = '\r\u001b[2K';

/** Runs a program on a new pseudo-terminal. */
function spawnOnTerminal(program: CommandLine, args: readonly string[], term = 'xterm'): Child {
  return onTerminal(`TERM=${term} exec ${inShell([...program, ...args])}`);
}

function createConfdir(command = 'sleep 2'): string {
  const directory = scratch();
  writeFiles(directory, {
    'templates/a.tmpl': '{{getv "/progress/a" "none"}}\n',
    'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${directory}/a.out"\ncheck_cmd = "${command}"\n`,
  });
  return directory;
}

describe.skipIf(!hasTerminals)('the status line', () => {
  test('of a one-shot shows the running command, is erased at the end, and is omitted on a pipe', async () => {
    const directory = createConfdir();
    const args = ['--onetime', '--backend', 'env', '--confdir', directory];
    const [terminal, piped] = [
      spawnOnTerminal(CONFETD, args),
      runConfetd([...args.slice(0, -1), createConfdir('sleep 1')], { cwd: directory }),
    ];
    expect((await terminal.exited).code).toBe(0);
    expect(terminal.stdout).toMatch(/running check of \S*a\.out for 1 s/);
    expect(remaining(terminal.stdout)).not.toContain('running check');
    expect(remaining(terminal.stdout)).toMatch(/a\.out .*created/);
    const { code, stdout, stderr } = await piped;
    expect(code).toBe(0);
    for (const mark of ['running check', '\r', '\u001b']) expect(stdout + stderr).not.toContain(mark);
  });

  test.each([
    ['with --log-format json', ['--log-format', 'json'], 'xterm'],
    ['with TERM=dumb', [], 'dumb'],
  ])('is omitted %s', async (_name, more, term) => {
    const args = ['--onetime', '--backend', 'env', '--confdir', createConfdir('sleep 1'), ...more];
    const terminal = spawnOnTerminal(CONFETD, args, term);
    expect((await terminal.exited).code).toBe(0);
    for (const mark of ['running check', CLEAR]) expect(terminal.stdout).not.toContain(mark);
  });

  test('of a one-shot shows which backend it is waiting for', async () => {
    const node = `http://127.0.0.1:${await claimPort()}`;
    const source = ['--backend', 'etcdv3', '--node', node, '--timeout', '2s'];
    const terminal = spawnOnTerminal(CONFETD, ['--onetime', ...source, '--confdir', createConfdir()]);
    expect((await terminal.exited).code).toBe(1);
    expect(terminal.stdout).toContain(`${WAITING_FOR_BACKEND} at ${node} for 1 s`);
    expect(remaining(terminal.stdout)).not.toContain(WAITING_FOR_BACKEND);
    expect(remaining(terminal.stdout)).toMatch(/^confetd: .*(ECONNREFUSED|no answer)/m);
  });

  test('of render shows which backend it is waiting for, and is omitted with JSON output', async () => {
    const node = `http://127.0.0.1:${await claimPort()}`;
    const source = ['--backend', 'etcdv3', '--node', node, '--timeout', '2s'];
    const args = ['render', ...source, '--confdir', createConfdir()];
    const [terminal, json] = [
      spawnOnTerminal(CONFETD, args),
      spawnOnTerminal(CONFETD, [...args, '--output', 'json']),
    ];
    expect((await terminal.exited).code).toBe(1);
    expect(terminal.stdout).toContain(`${WAITING_FOR_BACKEND} at ${node} for 1 s`);
    expect(remaining(terminal.stdout)).not.toContain(WAITING_FOR_BACKEND);
    expect(remaining(terminal.stdout)).toMatch(/^confetd: .*(ECONNREFUSED|no answer)/m);
    expect((await json.exited).code).toBe(1);
    expect(json.stdout).not.toContain(WAITING_FOR_BACKEND);
  });

  test('of put --wait names the pending files, and that of lock names the lock', async () => {
    const directory = createConfdir();
    const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
    const at = ['--endpoints', daemon.endpoint];
    const put = spawnOnTerminal(CONFETCTL, [...at, 'put', '--wait', '--check=false', '/progress/a', '1']);
    expect((await put.exited).code).toBe(0);
    expect(put.stdout).toMatch(/waiting for revision 2 to be rendered for [12] s: \S*a\.out/);
    expect(remaining(put.stdout)).toMatch(/^OK\n\S*a\.out {2}rev 2 /m);
    expect(remaining(put.stdout)).not.toContain('waiting');

    const interrupted = spawnOnTerminal(CONFETCTL, [
      ...at,
      'put',
      '--wait',
      '--check=false',
      '/progress/a',
      '2',
    ]);
    await interrupted.printed('waiting for revision 3');
    process.kill(await pidOf(interrupted), 'SIGINT');
    await interrupted.exited;
    expect(remaining(interrupted.stdout)).not.toContain('waiting');

    const first = spawnOnTerminal(CONFETCTL, [...at, 'lock', 'progress']);
    await first.printed('progress/');
    const second = spawnOnTerminal(CONFETCTL, [...at, 'lock', 'progress']);
    const pids = [await pidOf(first), await pidOf(second)];
    await second.printed('waiting for the lock progress for 1 s');
    process.kill(pids[0] ?? 0, 'SIGTERM');
    await second.printed(/\n?progress\/\w+/);
    process.kill(pids[1] ?? 0, 'SIGTERM');
    await second.exited;
    expect(remaining(second.stdout)).not.toContain('waiting');
    expect(first.stdout).not.toContain('waiting');
    await daemon.stop();
  });

  test('of a daemon shows what start-up is waiting for, without garbling the log', async () => {
    const directory = createConfdir('true');
    const store = await Daemon.start({ args: ['--no-render'] });
    await store.confetctl('put', '/progress/a', '1');
    await store.stop();
    const terminal = spawnOnTerminal(CONFETD, [
      '--confdir',
      directory,
      '--backend',
      'etcdv3',
      '--node',
      store.url,
    ]);
    const pid = await pidOf(terminal);
    await terminal.printed(`${WAITING_FOR_KEYS} from ${store.url} for 1 s`);
    await terminal.printed('ECONNREFUSED');
    await store.restart();
    await terminal.printed('created');
    process.kill(pid, 'SIGTERM');
    expect((await terminal.exited).code).toBe(0);
    expect(remaining(terminal.stdout)).not.toContain(WAITING_FOR_KEYS);
    expect(remaining(terminal.stdout)).toMatch(/etcdv3 lost\S* {2}.*ECONNREFUSED/);
    expect(remaining(terminal.stdout)).toMatch(/a\.out {2}\S*created/);
    await store.stop();
  });
});
