import { expect, test } from 'vitest';
import { readExec } from '../../../../src/render/confdir/exec.ts';
import type { ConfigProblem } from '../../../../src/render/confdir/problem.ts';
import { Fields } from '../../../../src/render/confdir/toml/fields.ts';
import { parseToml } from '../../../../src/render/confdir/toml/parse.ts';
import { Positions } from '../../../../src/render/confdir/toml/positions.ts';
import { BAD_SIGNAL } from '../../../support/messages.ts';

function read(text: string, command?: readonly string[]) {
  const problems: ConfigProblem[] = [];
  const table = parseToml(text).table ?? {};
  const fields = new Fields(table, [], 'c.toml', new Positions(text), problems);
  const settings = readExec(fields, command);
  return { settings, problems: problems.map(({ line, column, message }) => `${line}:${column} ${message}`) };
}

test('reads every key, and the command line takes precedence', () => {
  const text =
    'command = "nginx"\nreload_signal = "hup"\nkill_signal = "SIGQUIT"\nkill_timeout = "5s"\nsplay = 2\nhealthy_for = "3s"\nprobe = { tcp = "a:1" }\n';
  const rest = {
    reloadSignal: 'SIGHUP',
    killSignal: 'SIGQUIT',
    killTimeoutMs: 5000,
    splayMs: 2000,
    healthyForMs: 3000,
    probe: { tcp: 'a:1', timeoutMs: 5000 },
  };
  expect(read(text)).toEqual({ settings: { command: 'nginx', ...rest }, problems: [] });
  expect(read(text, ['nginx', '-g']).settings).toEqual({ command: ['nginx', '-g'], ...rest });
  expect(read('', ['x']).settings).toEqual({
    command: ['x'],
    reloadSignal: undefined,
    killSignal: undefined,
    killTimeoutMs: 30_000,
    splayMs: 0,
    healthyForMs: 1_000,
  });
});

test.each([
  [
    'reload_signal = "SIGFOO"',
    `1:17 reload_signal = "SIGFOO" ${BAD_SIGNAL}: expected a name such as "SIGHUP"`,
  ],
  ['kill_signal = "KILL"', `1:15 kill_signal = "KILL" can't be handled by any command: use another signal`],
  [
    'healthy_for = "3s"\nreload_signal = "none"',
    '1:15 healthy_for applies after a reload, but reload_signal = "none" causes none: remove one of them',
  ],
  ['kil_timeout = "1s"', '1:1 unknown key kil_timeout: did you mean kill_timeout?'],
])('names line, column and key: %s', (line, expected) => {
  expect(read(`${line}\ncommand = "x"`).problems).toEqual([expected]);
});

test('reports a missing command', () => {
  expect(read('splay = 1').problems[0]).toContain('command is missing: write command = "…" under [exec]');
});
