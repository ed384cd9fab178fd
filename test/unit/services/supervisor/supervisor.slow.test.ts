import {
  appendFileSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { loadChildStarter, shellExitCode } from '../../../../src/lib/subprocess/child.ts';
import { type GracefulStop, linuxOs, stopServices } from '../../../../src/services/index.ts';
import { EXEC_DEFAULTS, type ExecSettings } from '../../../../src/services/supervisor/settings.ts';
import { Supervisor } from '../../../../src/services/supervisor/supervisor.ts';
import { eventually } from '../../../support/daemon.ts';

let directory: string;
let supervisor: Supervisor | undefined;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'confetd-exec-'));
});
afterEach(async () => {
  await supervisor?.stop();
  rmSync(directory, { recursive: true, force: true });
});

const log = (): string =>
  existsSync(join(directory, 'log')) ? readFileSync(join(directory, 'log'), 'utf8') : '';

/** A script that writes what it gets to a file. */
function script(...lines: readonly string[]): readonly string[] {
  const path = join(directory, 'child.sh');
  writeFileSync(path, ['say() { echo "$1" >> log; }', ...lines, ''].join('\n'));
  return ['sh', '-c', `cd "${directory}" && . ./child.sh`];
}

const WAIT = 'say up; while :; do sleep 0.02; done';

async function supervise(
  settings: Partial<ExecSettings> & Pick<ExecSettings, 'command'>,
  { sharesTerminal = false, endOfReloads = async () => {}, services = [] as readonly GracefulStop[] } = {},
): Promise<Supervisor> {
  const start = await loadChildStarter(new NodeClock(), { sharesTerminal });
  supervisor = new Supervisor(
    { ...EXEC_DEFAULTS, ...settings },
    {
      log: silentLog,
      start,
      endOfReloads,
      stopServices: (child, timeoutMs) => stopServices(child, services, timeoutMs, linuxOs(new NodeClock())),
    },
  );
  return supervisor;
}

describe('a supervised child', () => {
  test('starts once, and gets its signals also if it is given as text', async () => {
    script(`cd "${directory}"`, "trap 'say hup' HUP", WAIT);
    const subject = await supervise({ command: `sh "${directory}/child.sh"` });
    await subject.restart();
    expect(await subject.state()).toEqual({ is: 'stopped' });
    subject.start();
    subject.start();
    await eventually(() => expect(log()).toBe('up\n'));
    await subject.signal('SIGHUP');
    await eventually(() => expect(log()).toBe('up\nhup\n'));
    expect(await subject.stop()).toEqual({ signal: 'SIGTERM' });
    expect(log()).toBe('up\nhup\n');
  });

  test.each([false, true])(
    'behind a script has its kill_timeout; sharesTerminal: %s',
    async (sharesTerminal) => {
      const command = script(`(trap 'sleep 1.5; say down; exit' TERM; ${WAIT})`, 'say unreached');
      const subject = await supervise({ command }, { sharesTerminal });
      subject.start();
      await eventually(() => expect(log()).toBe('up\n'));
      expect(await subject.stop()).toEqual({ signal: 'SIGTERM' });
      expect(log()).toBe('up\ndown\n');
    },
  );

  test.each([
    [undefined, 'INT'],
    ['SIGTERM', 'TERM'],
  ] as const)(
    'with the kill_signal %s ends a service that has a stop_signal by %s',
    async (killSignal, got) => {
      symlinkSync('/bin/sh', join(directory, 'db'));
      const traps = "trap 'echo INT >>log; exit' INT; trap 'echo TERM >>log; exit' TERM";
      const command = script(`./db -c "${traps}; echo up >>log; while :; do sleep 0.02; done"`, 'sleep 1000');
      const services = [{ programs: ['db'], stopSignal: 'SIGINT' }] as const;
      const subject = await supervise({ command, killSignal }, { services });
      subject.start();
      await eventually(() => expect(log()).toBe('up\n'));
      expect(await subject.stop()).toEqual({ signal: 'SIGTERM' });
      expect(log()).toBe(`up\n${got}\n`);
    },
  );

  test('that exits during a reload can be started again by the rollback', async () => {
    const command = script('[ -e log ] || { say bad; exit 1; }', WAIT);
    const endOfReloads = (): Promise<void> => subject.restart();
    const subject = await supervise({ command }, { endOfReloads });
    subject.start();
    await eventually(() => expect(log()).toBe('bad\nup\n'));
    expect(await Promise.race([subject.exited, subject.stop()])).toEqual({ signal: 'SIGTERM' });
  });

  test('is restarted: never two at a time, and once for all requests until the new one starts', async () => {
    const command = script(
      "trap 'sleep 0.1; say down; exit 0' TERM",
      'if [ -e pid ] && kill -0 $(cat pid) 2>/dev/null; then say two; fi',
      'echo $$ > pid',
      WAIT,
    );
    const subject = await supervise({ command });
    subject.start();
    await eventually(() => expect(log()).toBe('up\n'));
    await Promise.all([subject.restart(), subject.restart()]);
    await eventually(() => expect(log()).toBe('up\ndown\nup\n'));
    await subject.restart();
    await eventually(() => expect(log()).toBe('up\ndown\nup\ndown\nup\n'));
    expect(await subject.stop()).toEqual({ exitCode: 0 });
    expect(log()).not.toContain('two');
  });

  test("gets its kill signal, and then SIGKILL for its whole group if it doesn't exit in time", async () => {
    const command = script(
      "trap 'say quit' QUIT; trap '' TERM",
      "(trap '' TERM QUIT; while :; do say alive; sleep 0.02; done) &",
      WAIT,
    );
    const subject = await supervise({ command, killSignal: 'SIGQUIT', killTimeoutMs: 1_000 });
    subject.start();
    await eventually(() => expect(log()).toContain('alive'));
    expect(await subject.stop()).toEqual({ signal: 'SIGKILL' });
    expect(log()).toContain('quit\n');
    const length = log().length;
    await new Promise((wake) => setTimeout(wake, 100));
    expect(log().length).toBe(length);
  });

  test.each([
    ['exit 3', 3],
    ['kill -9 $$', 137],
  ])('that exits by itself is reported with its exit code: %s', async (line, code) => {
    const subject = await supervise({ command: script(line) });
    subject.start();
    expect(shellExitCode(await subject.exited)).toBe(code);
  });

  test("that can't be started gets a shell's exit code", async () => {
    const missing = await supervise({ command: ['/no/such/program'] });
    missing.start();
    expect(shellExitCode(await missing.exited)).toBe(127);
    appendFileSync(join(directory, 'plain'), 'x');
    const plain = await supervise({ command: [join(directory, 'plain')] });
    plain.start();
    const exit = await plain.exited;
    expect([shellExitCode(exit), exit.failure]).toEqual([
      126,
      expect.stringContaining(`can't run ${directory}/plain`),
    ]);
  });

  test('leaves no processes behind when it exits by itself', async () => {
    const subject = await supervise({
      command: script('(while :; do say left; sleep 0.02; done) &', 'sleep 0.1', 'exit 0'),
    });
    subject.start();
    await subject.exited;
    await subject.stop();
    const length = log().length;
    await new Promise((wake) => setTimeout(wake, 100));
    expect(log().length).toBe(length);
  });
});
