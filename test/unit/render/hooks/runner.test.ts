import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Clock, Timer } from '../../../../src/lib/io/clock.js';
import { type Log, silentLog } from '../../../../src/lib/io/log.js';
import { NodeClock } from '../../../../src/lib/node/clock.js';
import { commandRunner } from '../../../../src/lib/subprocess/run.js';
import type { CommandOptions, CommandResult, RunCommand } from '../../../../src/lib/subprocess/types.js';
import { type HookOptions, HookRunner } from '../../../../src/render/hooks/runner.js';
import { put } from './events.js';

/** A clock that the test advances. */
class ManualClock implements Clock {
  #now = 0;
  #timers: { at: number; task: () => void }[] = [];
  readonly delays: number[] = [];
  monotonicMs = () => this.#now;
  wallMs = () => this.#now;
  yield = () => Promise.resolve();
  schedule(delayMs: number, task: () => void): Timer {
    const timer = { at: this.#now + delayMs, task };
    this.delays.push(delayMs);
    this.#timers.push(timer);
    const cancel = (): void => {
      this.#timers = this.#timers.filter((other) => other !== timer);
    };
    return { cancel };
  }
  async advance(ms: number): Promise<void> {
    this.#now += ms;
    const due = this.#timers.filter(({ at }) => at <= this.#now);
    this.#timers = this.#timers.filter(({ at }) => at > this.#now);
    for (const { task } of due) task();
    await this.yield();
  }
}

/** A command that exits when the test says so. Fails the test if two runs overlap. */
class ManualCommand {
  readonly started: CommandOptions[] = [];
  #end: ((ok: boolean) => void) | undefined;
  readonly run: RunCommand = (_spec, options) => {
    expect(this.#end).toBeUndefined();
    this.started.push(options);
    return new Promise((resolve) => {
      const end = (ok: boolean, outcome = ok ? 'exit 0' : 'exit 1'): void => {
        this.#end = undefined;
        options.signal?.removeEventListener('abort', cancelled);
        resolve({ ok, outcome, exitCode: ok ? 0 : 1, output: '', durationMs: 1 });
      };
      const cancelled = (): void => end(false, 'cancelled');
      this.#end = end;
      options.signal?.addEventListener('abort', cancelled);
    });
  };
  async end(ok = true): Promise<void> {
    this.#end?.(ok);
    for (let tick = 0; tick < 10; tick++) await Promise.resolve();
  }
  keys(run: number): string[] {
    return (this.started[run]?.input ?? '')
      .split('\n')
      .filter((line) => line !== '')
      .map((line): string => JSON.parse(line).key);
  }
}

const batch = (revision: number, ...keys: string[]) => ({
  revision,
  events: keys.map((key) => put(key, revision)),
});

function setup(options: Partial<HookOptions> = {}) {
  const runs = new ManualCommand();
  const clock = new ManualClock();
  const hook = new HookRunner({
    name: 'h',
    command: 'x',
    timeoutMs: 1000,
    run: runs.run,
    clock,
    log: silentLog,
    retry: 'again',
    ...options,
  });
  return { runs, clock, hook };
}

describe('HookRunner', () => {
  it('runs one command at a time, and passes events that arrive meanwhile to the next run, in order', async () => {
    const { runs, hook } = setup();
    hook.push(batch(1, '/a', '/b'));
    hook.push(batch(2, '/a'));
    hook.push(batch(3, '/c'));
    expect(runs.started).toHaveLength(1);
    await runs.end();
    expect(runs.started).toHaveLength(2);
    await runs.end();
    expect([runs.keys(0), runs.keys(1)]).toEqual([
      ['/a', '/b'],
      ['/a', '/c'],
    ]);
    expect(runs.started[1]?.env).toMatchObject({
      CONFETD_KEY: '/c',
      CONFETD_REVISION: '3',
      CONFETD_COUNT: '2',
    });
    await hook.idle();
    expect(runs.started).toHaveLength(2);
  });

  it('retries a failed batch together with newer events, with exponential backoff', async () => {
    const { runs, clock, hook } = setup();
    hook.push(batch(1, '/a'));
    await runs.end(false);
    hook.push(batch(2, '/b'));
    expect(runs.started).toHaveLength(1);
    await clock.advance(1000);
    expect(runs.keys(1)).toEqual(['/a', '/b']);
    for (let failures = 0; failures < 8; failures++) {
      await runs.end(false);
      await clock.advance(60_000);
    }
    expect(clock.delays).toEqual([1000, 2000, 4000, 8000, 16_000, 32_000, 60_000, 60_000, 60_000]);
    await runs.end(true);
    await hook.idle();
    hook.push(batch(3, '/c'));
    await runs.end(false);
    expect(clock.delays.at(-1)).toBe(1000);
  });

  it('continues after a failure if retries are disabled', async () => {
    const results: CommandResult[] = [];
    const { runs, hook } = setup({ retry: 'never', onResult: (result) => results.push(result) });
    hook.push(batch(1, '/a'));
    hook.push(batch(2, '/b'));
    await runs.end(false);
    expect(runs.keys(1)).toEqual(['/b']);
    await runs.end();
    expect(results.map(({ outcome }) => outcome)).toEqual(['exit 1', 'exit 0']);
  });

  it('warns when events are coalesced, and signals backpressure', async () => {
    const warnings: string[] = [];
    const log: Log = { ...silentLog, warn: (_fields, message) => warnings.push(message) };
    const { runs, hook } = setup({ log, limits: { maxEvents: 3, maxBytes: 1 << 20, maxKeys: 100 } });
    hook.push(batch(1, '/first'));
    const accepted = Array.from({ length: 10 }, (_, at) => hook.push(batch(at + 2, `/k${at % 2}`)));
    expect(accepted.slice(0, 3)).toEqual([true, true, true]);
    expect(accepted.slice(3)).not.toContain(true);
    expect(warnings).toHaveLength(1);
    await runs.end();
    expect(new Set(runs.keys(1))).toEqual(new Set(['/k0', '/k1']));
    expect(runs.started[1]?.env).toMatchObject({
      CONFETD_COUNT: '10',
      CONFETD_DROPPED: '0',
      CONFETD_REVISION: '11',
    });
  });

  it('terminates its command when closed, and starts no other', async () => {
    const { runs, hook } = setup();
    hook.push(batch(1, '/a'));
    hook.push(batch(2, '/b'));
    await hook.close();
    expect(runs.started).toHaveLength(1);
    hook.push(batch(3, '/c'));
    await hook.idle();
    expect(runs.started).toHaveLength(1);
  });

  it('closes during a backoff', async () => {
    const { runs, clock, hook } = setup();
    hook.push(batch(1, '/a'));
    await runs.end(false);
    const idle = hook.idle();
    await hook.close();
    await idle;
    await clock.advance(100_000);
    expect(runs.started).toHaveLength(1);
  });

  it('loses no event and repeats none after a success, in any order of events and exits', async () => {
    const step = fc.constantFrom('push', 'push', 'succeed', 'fail', 'wait');
    await fc.assert(
      fc.asyncProperty(fc.array(step, { maxLength: 30 }), async (steps) => {
        const succeeded: string[] = [];
        const { runs, clock, hook } = setup({
          onResult: (result, input) => result.ok && succeeded.push(...input.events.map(({ key }) => key)),
        });
        let pushed = 0;
        for (const action of steps) {
          if (action === 'push') hook.push(batch(++pushed, `/k${pushed}`));
          else if (action === 'wait') await clock.advance(60_000);
          else await runs.end(action === 'succeed');
        }
        const done = hook.idle();
        // At most: the run under way, one retry, and the changes that waited for it.
        for (let left = 0; left < 4; left++) {
          await clock.advance(60_000);
          await runs.end();
        }
        await done;
        expect(succeeded).toEqual(Array.from({ length: pushed }, (_, at) => `/k${at + 1}`));
      }),
    );
  });

  it('gives a real command its batch and its variables', async () => {
    let output = '';
    const { hook } = setup({
      run: commandRunner(new NodeClock()),
      timeoutMs: 10_000,
      command: 'cat; echo "$ETCD_WATCH_ACTION $ETCD_WATCH_KEY=$ETCD_WATCH_VALUE@$ETCD_WATCH_MODIFIED_INDEX"',
      onOutput: (chunk) => {
        output += chunk;
      },
    });
    const value = 'a "b"\n$c';
    hook.push({
      revision: 7,
      events: [put('/a', 7, value), { type: 'delete', key: '/b c', value: '', modRevision: 7 }],
    });
    await hook.idle();
    expect(output).toBe(
      `{"type":"put","action":"set","key":"/a","value":${JSON.stringify(value)},"modRevision":7}\n` +
        '{"type":"delete","action":"delete","key":"/b c","modRevision":7}\n' +
        'delete /b c=@7\n',
    );
  });
});
