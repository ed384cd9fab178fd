import { once } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { ListSource } from '../../../../../../../../src/cli/confetctl/commands/keys/apply/follow/source.ts';
import type { RunCommand } from '../../../../../../../../src/lib/subprocess/index.ts';
import { ManualClock } from '../../../../../../../support/clocks.ts';

/** Plays runs for some virtual seconds, and repeats the last one. A run without an exit code hangs. */
async function play(follow: boolean, seconds: number, ...runs: (readonly [stdout: string, code?: number])[]) {
  const clock = new ManualClock();
  const seen = { starts: [] as number[], states: [] as unknown[], log: [] as string[] };
  const startMs = clock.monotonicMs();
  const run: RunCommand = async (_command, { onStdout, signal }) => {
    const [stdout = '', code] = runs[seen.starts.length] ?? runs.at(-1) ?? [];
    seen.starts.push((clock.monotonicMs() - startMs) / 1_000);
    onStdout?.(Buffer.from(stdout));
    if (code !== undefined)
      return { ok: code === 0, exit: { type: 'exited', code }, output: '', durationMs: 0 };
    if (signal?.aborted === false) await once(signal, 'abort');
    onStdout?.(Buffer.from('{}\n'));
    return { ok: false, exit: { type: 'cancelled' }, output: '', durationMs: 0 };
  };
  const print = (text: string) => void seen.log.push(text);
  const source = new ListSource(
    { prefix: '/w/', follow, interval: follow ? 0 : 5_000 },
    {
      clock,
      run,
      log: { info: print, warn: print },
      onChange: ({ list }) => seen.states.push(list === undefined ? 'failed' : Object.fromEntries(list)),
    },
  );
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  void source.runCommand(['script'], stop.signal);
  for (let second = 0; second < seconds; second++) {
    await setImmediate();
    clock.advance(1_000);
  }
  return seen;
}

const LIST = '{"/w/a":"1"}\n';

test('a command that fails is retried with backoff, and reported once', async () => {
  const fails = ['{}', 3] as const;
  expect(await play(false, 14, fails, fails, fails, [LIST, 0])).toEqual({
    starts: [0, 1, 3, 7, 12],
    states: ['failed', { '/w/a': '1' }],
    log: [expect.stringContaining('script: exit 3'), 'the source works again'],
  });
});

test.each([true, false])(
  'a command that hangs is killed, and what it prints then is ignored (follow: %s)',
  async (follow) => {
    expect(await play(follow, 35, [''])).toEqual({
      starts: [0, 31],
      states: ['failed'],
      log: [expect.stringMatching(/was killed: .* within 30s/)],
    });
  },
);

test('silence, a repeated list and an exit with 0 change nothing', async () => {
  expect((await play(true, 100, [LIST, 0], [LIST + LIST])).states).toEqual([{ '/w/a': '1' }]);
});

test('after a failure, the same list is a change', async () => {
  expect((await play(true, 5, [LIST, 1], [LIST])).states).toEqual([
    { '/w/a': '1' },
    'failed',
    { '/w/a': '1' },
  ]);
});

test('a skipped entry is reported once, and a list without any other is a failure', async () => {
  expect(await play(true, 1, ['{"/w/a":"1","/w/..":"2"}\n{"/w/..":"2"}\n'])).toMatchObject({
    states: [{ '/w/a': '1' }, 'failed'],
    log: [expect.stringContaining('skipped "/w/.."'), expect.stringContaining('the source failed')],
  });
});

test('garbage is a failure, but the command keeps running', async () => {
  expect(await play(true, 100, [`${LIST}oops\nagain\n`])).toEqual({
    starts: [0],
    states: [{ '/w/a': '1' }, 'failed'],
    log: [expect.stringContaining("isn't a JSON object")],
  });
});

test('an unfinished line is no list', async () => {
  expect(await play(true, 5, ['{}', 0], ['\n', 0])).toMatchObject({
    states: ['failed'],
    log: [expect.stringContaining('without a list')],
  });
});

test.each([true, false])('output is bounded (follow: %s)', async (follow) => {
  expect((await play(follow, 1, ['x'.repeat(17 << 20)])).log).toEqual([
    expect.stringContaining('larger than 16 MiB'),
  ]);
});
