import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Daemon, runConfetctl, runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { CONFETD, inShell } from '../../support/programs.ts';
import { hasTerminals, onTerminal } from '../../support/terminal.ts';

/** BEL, ESC, DEL, the C1 CSI and a bidirectional override, in an order that has no effect on a terminal. */
const VALUE = 'before\x07\x1b\x7f\x9b\u202eafter';
const FILTERED = `before${'\ufffd'.repeat(5)}after`;

function expectFiltered(output: string): void {
  expect(output).toContain('after');
  for (const control of ['\x07', '\x7f', '\x9b', '\u202e']) expect(output).not.toContain(control);
}

/** Each process needs its own, since two never work on one destination. */
function confdir(): string {
  const directory = scratch();
  writeFiles(directory, {
    'templates/a.tmpl': '{{getv "/a" "good"}}\n',
    'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "a.conf"\nmode = "0644"\nkeys = ["/a"]\ncheck_cmd = "! grep before {{.src}}"\n`,
    'mock.json': JSON.stringify({ a: VALUE }),
  });
  return directory;
}

describe('control characters from a key, which a failing check prints', () => {
  const cwd = confdir();
  let daemon: Daemon;
  beforeAll(async () => {
    daemon = await Daemon.start({ cwd, args: ['--confdir', '.'] });
    await daemon.confetctl('put', '--wait', '--check=false', '/a', VALUE);
  });
  afterAll(() => daemon?.stop());

  test("are replaced in confetctl's messages", async () => {
    expect((await daemon.confetctl('put', '--wait', '/a', VALUE)).stderr).toContain(FILTERED);
    const commands = [
      'wait --local',
      'status --local',
      'status --local -w table',
      'status --local -w json',
      `why --local ${cwd}/a.conf`,
    ];
    for (const command of commands) {
      const { stdout, stderr } = await daemon.confetctl(...command.split(' '));
      expectFiltered(stdout + stderr);
    }
  });

  test('are preserved in the output of get, in both APIs', async () => {
    expect((await daemon.confetctl('get', '/a')).stdout).toBe(`/a\n${VALUE}\n`);
    const v2 = await runConfetctl(['--endpoints', `http://${daemon.endpoint}`, 'get', '/a'], {
      env: { ETCDCTL_API: '2' },
    });
    expect(v2.stdout).toBe(`${VALUE}\n`);
  });

  test("are replaced in confetd's logs and messages", async () => {
    expectFiltered(daemon.process.output);
    const once = ['--onetime', '--backend', 'file', '--file', 'mock.json'];
    for (const args of [once, [...once, '--log-format', 'json'], ['validate', '--mock', 'mock.json']]) {
      const { stdout, stderr } = await runConfetd([...args, '--confdir', '.'], { cwd: confdir() });
      expectFiltered(stdout + stderr);
    }
  });

  test.skipIf(!hasTerminals)("are replaced on confetd's terminal, which keeps its colors", async () => {
    const command = `exec ${inShell(CONFETD)} --confdir . --backend file --file mock.json`;
    const terminal = onTerminal(command, { cwd: confdir() });
    await terminal.printed('1 file failed', 60_000);
    await terminal.end('SIGTERM');
    expectFiltered(terminal.stdout);
    expect(terminal.stdout).toContain(FILTERED);
    expect(terminal.stdout).toContain('\x1b[31mfailed');
  });
});
