import { appendFileSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { silentLog } from '../../../../../src/lib/io/log.js';
import { NodeClock } from '../../../../../src/lib/node/clock.js';
import { Prng } from '../../../../../src/lib/prng.js';
import {
  type ChildExit,
  childStarter,
  type ExecChild,
  shellExitCode,
} from '../../../../../src/render/service/supervisor/child.js';
import { EXEC_DEFAULTS, type ExecSettings } from '../../../../../src/render/service/supervisor/settings.js';
import { Supervisor } from '../../../../../src/render/service/supervisor/supervisor.js';
import { ManualClock } from '../../engine/rig.js';

let directory: string;
let supervisor: Supervisor | undefined;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'confetd-exec-'));
});
afterEach(async () => {
  await supervisor?.kill();
  rmSync(directory, { recursive: true, force: true });
});

const log = (): string =>
  existsSync(join(directory, 'log')) ? readFileSync(join(directory, 'log'), 'utf8') : '';

async function until(condition: () => boolean): Promise<void> {
  const end = Date.now() + 10_000;
  while (!condition()) {
    if (Date.now() > end) throw new Error(`not in 10 s: ${log()}`);
    await new Promise((wake) => setTimeout(wake, 5));
  }
}

/** A script that writes what it gets to a file. */
function script(...lines: readonly string[]): readonly string[] {
  const path = join(directory, 'child.sh');
  writeFileSync(path, ['say() { echo "$1" >> log; }', ...lines, ''].join('\n'));
  return ['sh', '-c', `cd "${directory}" && . ./child.sh`];
}

const WAIT = 'say up; while :; do sleep 0.02; done';

function supervise(settings: Partial<ExecSettings> & Pick<ExecSettings, 'command'>): Supervisor {
  const clock = new NodeClock();
  const prng = new Prng(1);
  const random = { uint32: () => prng.uint32(), float: () => prng.float() };
  supervisor = new Supervisor(
    { ...EXEC_DEFAULTS, ...settings },
    { clock, random, log: silentLog, start: childStarter(clock) },
  );
  return supervisor;
}

describe('a supervised child', () => {
  it('gets the reload signal when files have changed, and every forwarded one', async () => {
    const command = script("trap 'say hup' HUP", "trap 'say usr2' USR2", WAIT);
    const subject = supervise({ command, reloadSignal: 'SIGHUP' });
    subject.changed();
    subject.start();
    subject.start();
    await until(() => log() === 'up\n');
    subject.changed();
    await until(() => log() === 'up\nhup\n');
    subject.signal('SIGUSR2');
    await until(() => log() === 'up\nhup\nusr2\n');
    expect(await subject.stop()).toEqual({ signal: 'SIGTERM' });
    expect(log()).toBe('up\nhup\nusr2\n');
  });

  it('is left alone at a change if its reload signal is none', async () => {
    const subject = supervise({ command: script("trap 'say usr2' USR2", WAIT), reloadSignal: 'none' });
    subject.start();
    await until(() => log() === 'up\n');
    subject.changed();
    subject.signal('SIGUSR2');
    await until(() => log() === 'up\nusr2\n');
  });

  it('is restarted if it has no reload signal: never two at a time, and once for all changes until the new one starts', async () => {
    const command = script(
      "trap 'sleep 0.1; say down; exit 0' TERM",
      'if [ -e pid ] && kill -0 $(cat pid) 2>/dev/null; then say two; fi',
      'echo $$ > pid',
      WAIT,
    );
    const subject = supervise({ command });
    subject.start();
    await until(() => log() === 'up\n');
    subject.changed();
    subject.changed();
    subject.changed();
    await until(() => log() === 'up\ndown\nup\n');
    subject.changed();
    await until(() => log() === 'up\ndown\nup\ndown\nup\n');
    expect(await subject.stop()).toEqual({ exitCode: 0 });
    expect(log()).not.toContain('two');
  });

  it('gets its kill signal, and then SIGKILL for its whole group if it doesn’t exit in time', async () => {
    const command = script(
      "trap 'say quit' QUIT; trap '' TERM",
      "(trap '' TERM QUIT; while :; do say alive; sleep 0.02; done) &",
      WAIT,
    );
    const subject = supervise({ command, killSignal: 'SIGQUIT', killTimeoutMs: 1_000 });
    subject.start();
    await until(() => log().includes('alive'));
    expect(await subject.stop()).toEqual({ signal: 'SIGKILL' });
    expect(log()).toContain('quit\n');
    const length = log().length;
    await new Promise((wake) => setTimeout(wake, 100));
    expect(log().length).toBe(length);
  });

  it.each([
    ['exit 3', 3],
    ['kill -9 $$', 137],
  ])('that exits by itself is reported with its exit code: %s', async (line, code) => {
    const subject = supervise({ command: script(line) });
    subject.start();
    expect(shellExitCode(await subject.exited)).toBe(code);
  });

  it('that can’t be started gets a shell’s exit code', async () => {
    const missing = supervise({ command: ['/no/such/program'] });
    missing.start();
    expect(shellExitCode(await missing.exited)).toBe(127);
    appendFileSync(join(directory, 'plain'), 'x');
    const plain = supervise({ command: [join(directory, 'plain')] });
    plain.start();
    const exit = await plain.exited;
    expect([shellExitCode(exit), exit.failure]).toEqual([
      126,
      expect.stringContaining(`can't run ${directory}/plain`),
    ]);
  });

  it('leaves no processes behind when it exits by itself', async () => {
    const subject = supervise({
      command: script('(while :; do say left; sleep 0.02; done) &', 'sleep 0.1', 'exit 0'),
    });
    subject.start();
    await subject.exited;
    const length = log().length;
    await new Promise((wake) => setTimeout(wake, 100));
    expect(log().length).toBe(length);
  });
});

function fakeChild(): { child: ExecChild; signals: string[] } {
  const signals: string[] = [];
  let exit = (_exit: ChildExit): void => undefined;
  const child: ExecChild = {
    pid: 1,
    exited: new Promise((resolve) => {
      exit = resolve;
    }),
    signal: (signal) => {
      signals.push(signal);
      if (signal === 'SIGTERM') exit({ exitCode: 0 });
    },
    killProcessGroup: () => Promise.resolve(),
  };
  return { child, signals };
}

describe('a reload', () => {
  it('is delayed by a random splay, covers all changes until then, and is cancelled by a stop', async () => {
    const delays: number[] = [];
    for (const seed of [1, 2, 3]) {
      const clock = new ManualClock();
      const { child, signals } = fakeChild();
      const prng = new Prng(seed);
      const random = { uint32: () => prng.uint32(), float: () => prng.float() };
      const settings = { ...EXEC_DEFAULTS, command: 'x', reloadSignal: 'SIGHUP', splayMs: 10_000 } as const;
      const subject = new Supervisor(settings, { clock, random, log: silentLog, start: () => child });
      subject.start();
      subject.changed();
      subject.changed();
      let waited = 0;
      for (; signals.length === 0 && waited <= 10_000; waited += 10) clock.advance(10);
      delays.push(waited);
      expect(signals).toEqual(['SIGHUP']);
      subject.changed();
      expect(await subject.stop()).toEqual({ exitCode: 0 });
      clock.advance(20_000);
      expect(signals).toEqual(['SIGHUP', 'SIGTERM']);
    }
    expect(new Set(delays).size).toBe(3);
  });

  it('happens at most once a second, and covers all changes', async () => {
    const clock = new ManualClock();
    const { child, signals } = fakeChild();
    const settings = { ...EXEC_DEFAULTS, command: 'x', reloadSignal: 'SIGHUP' } as const;
    const subject = new Supervisor(settings, {
      clock,
      random: { uint32: () => 0, float: () => 0 },
      log: silentLog,
      start: () => child,
    });
    subject.start();
    const counts: number[] = [];
    for (let change = 0; change < 25; change++) {
      subject.changed();
      counts.push(signals.length);
      clock.advance(100);
    }
    clock.advance(1_000);
    expect([counts[0], counts[9], counts[24], signals.length]).toEqual([1, 1, 3, 4]);
    await subject.stop();
  });
});
