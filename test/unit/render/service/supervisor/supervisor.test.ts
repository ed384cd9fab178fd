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

async function until(holds: () => boolean): Promise<void> {
  const end = Date.now() + 10_000;
  while (!holds()) {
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
    const one = supervise({ command, reloadSignal: 'SIGHUP' });
    one.changed();
    one.start();
    one.start();
    await until(() => log() === 'up\n');
    one.changed();
    await until(() => log() === 'up\nhup\n');
    one.signal('SIGUSR2');
    await until(() => log() === 'up\nhup\nusr2\n');
    expect(await one.stop()).toEqual({ signal: 'SIGTERM' });
    expect(log()).toBe('up\nhup\nusr2\n');
  });

  it('is restarted where it has no reload signal: never two at a time, once for all that changes until the new one starts', async () => {
    const command = script(
      "trap 'sleep 0.1; say down; exit 0' TERM",
      'if [ -e pid ] && kill -0 $(cat pid) 2>/dev/null; then say two; fi',
      'echo $$ > pid',
      WAIT,
    );
    const one = supervise({ command });
    one.start();
    await until(() => log() === 'up\n');
    one.changed();
    one.changed();
    one.changed();
    await until(() => log() === 'up\ndown\nup\n');
    one.changed();
    await until(() => log() === 'up\ndown\nup\ndown\nup\n');
    expect(await one.stop()).toEqual({ exitCode: 0 });
    expect(log()).not.toContain('two');
  });

  it('gets its kill signal, and SIGKILL with all of its group when it doesn’t end in time', async () => {
    const command = script(
      "trap 'say quit' QUIT; trap '' TERM",
      "(trap '' TERM QUIT; while :; do say alive; sleep 0.02; done) &",
      WAIT,
    );
    const one = supervise({ command, killSignal: 'SIGQUIT', killTimeoutMs: 1_000 });
    one.start();
    await until(() => log().includes('alive'));
    expect(await one.stop()).toEqual({ signal: 'SIGKILL' });
    expect(log()).toContain('quit\n');
    const length = log().length;
    await new Promise((wake) => setTimeout(wake, 100));
    expect(log().length).toBe(length);
  });

  it.each([
    ['exit 3', 3],
    ['kill -9 $$', 137],
  ])('that ends by itself is told with its code: %s', async (line, code) => {
    const one = supervise({ command: script(line) });
    one.start();
    expect(shellExitCode(await one.exited)).toBe(code);
  });

  it('that can’t be started is told as shells do', async () => {
    const missing = supervise({ command: ['/no/such/program'] });
    missing.start();
    expect(shellExitCode(await missing.exited)).toBe(127);
    appendFileSync(join(directory, 'plain'), 'x');
    const plain = supervise({ command: [join(directory, 'plain')] });
    plain.start();
    const end = await plain.exited;
    expect([shellExitCode(end), end.failure]).toEqual([
      126,
      expect.stringContaining(`can't run ${directory}/plain`),
    ]);
  });

  it('leaves nothing of its own running when it ends by itself', async () => {
    const one = supervise({
      command: script('(while :; do say left; sleep 0.02; done) &', 'sleep 0.1', 'exit 0'),
    });
    one.start();
    await one.exited;
    const length = log().length;
    await new Promise((wake) => setTimeout(wake, 100));
    expect(log().length).toBe(length);
  });
});

function fakeChild(): { child: ExecChild; signals: string[] } {
  const signals: string[] = [];
  let end = (_end: ChildExit): void => undefined;
  const child: ExecChild = {
    pid: 1,
    exited: new Promise((resolve) => {
      end = resolve;
    }),
    signal: (signal) => {
      signals.push(signal);
      if (signal === 'SIGTERM') end({ exitCode: 0 });
    },
    killProcessGroup: () => Promise.resolve(),
  };
  return { child, signals };
}

describe('a reload', () => {
  it('is spread at random by the splay, one for all changes until it is over, and none after a stop', async () => {
    const delays: number[] = [];
    for (const seed of [1, 2, 3]) {
      const clock = new ManualClock();
      const { child, signals } = fakeChild();
      const prng = new Prng(seed);
      const random = { uint32: () => prng.uint32(), float: () => prng.float() };
      const settings = { ...EXEC_DEFAULTS, command: 'x', reloadSignal: 'SIGHUP', splayMs: 10_000 } as const;
      const one = new Supervisor(settings, { clock, random, log: silentLog, start: () => child });
      one.start();
      one.changed();
      one.changed();
      let waited = 0;
      for (; signals.length === 0 && waited <= 10_000; waited += 10) clock.advance(10);
      delays.push(waited);
      expect(signals).toEqual(['SIGHUP']);
      one.changed();
      expect(await one.stop()).toEqual({ exitCode: 0 });
      clock.advance(20_000);
      expect(signals).toEqual(['SIGHUP', 'SIGTERM']);
    }
    expect(new Set(delays).size).toBe(3);
  });

  it('comes once a second at most, for all that has changed', async () => {
    const clock = new ManualClock();
    const { child, signals } = fakeChild();
    const settings = { ...EXEC_DEFAULTS, command: 'x', reloadSignal: 'SIGHUP' } as const;
    const one = new Supervisor(settings, {
      clock,
      random: { uint32: () => 0, float: () => 0 },
      log: silentLog,
      start: () => child,
    });
    one.start();
    const counts: number[] = [];
    for (let change = 0; change < 25; change++) {
      one.changed();
      counts.push(signals.length);
      clock.advance(100);
    }
    clock.advance(1_000);
    expect([counts[0], counts[9], counts[24], signals.length]).toEqual([1, 1, 3, 4]);
    await one.stop();
  });
});
