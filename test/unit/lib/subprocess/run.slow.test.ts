import { existsSync, symlinkSync } from 'node:fs';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { runInForeground } from '../../../../src/lib/subprocess/child.ts';
import { describeExit } from '../../../../src/lib/subprocess/exit.ts';
import { commandRunner } from '../../../../src/lib/subprocess/run.ts';

const run = commandRunner(new NodeClock());
const node = process.execPath;
let directory: string;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'command-'));
});
afterEach(() => vi.unstubAllEnvs());
afterAll(() => rm(directory, { recursive: true }));

const alive = (pid: number): boolean => {
  try {
    process.kill(pid, 0);
    // A dead child that nobody waits for is no longer running.
    return true;
  } catch {
    return false;
  }
};

/** Until a process is gone or only waits to be reaped. */
async function gone(pid: number): Promise<boolean> {
  for (let tries = 0; tries < 3_000; tries++) {
    if (!alive(pid)) return true;
    const state = await readFile(`/proc/${pid}/stat`, 'utf8').catch(() => '');
    if (/\) Z /.test(state)) return true;
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  return false;
}

describe('a command', () => {
  test('runs a string in /bin/sh and a list without a shell', async () => {
    expect(await run('echo $((1 + 2)) && exit 3', { timeoutMs: 5000 })).toMatchObject({
      ok: false,
      exit: { type: 'exited', code: 3 },
      output: '3\n',
    });
    expect(await run(['echo', '$((1 + 2))', 'a  b'], { timeoutMs: 5000 })).toMatchObject({
      ok: true,
      exit: { type: 'exited', code: 0 },
      output: '$((1 + 2)) a  b\n',
    });
  });

  test('gets the environment added, and the input', async () => {
    const { output } = await run('echo "$ADDED"; cat', {
      timeoutMs: 5000,
      env: { ADDED: 'a b' },
      input: 'line\nnext',
    });
    expect(output).toBe('a b\nline\nnext');
  });

  test('has an empty standard input where none is given', async () => {
    expect(await run('cat; echo end', { timeoutMs: 5000 })).toMatchObject({ ok: true, output: 'end\n' });
  });

  test.each([
    ['no', 0],
    ['a short', 10],
    ['a long', 4 << 20],
  ])('may open its standard input by name, with %s text', async (_what, bytes) => {
    const options = { timeoutMs: 30_000, input: 'x'.repeat(bytes) };
    const { ok, output } = await run('test -p /dev/stdin && cat /dev/stdin | wc -c', options);
    expect([ok, output.trim()]).toEqual([true, String(bytes)]);
  });

  test('waits for the rest of its input, and sees its end while other commands run', async () => {
    const input = 'x'.repeat(1 << 20);
    const controller = new AbortController();
    const reading = run([node, '-p', 'fs.readFileSync(0).length'], { timeoutMs: 30_000, input });
    const other = run('sleep 300', { timeoutMs: 300_000, input, signal: controller.signal });
    const { output } = await reading;
    controller.abort();
    expect([output, (await other).exit]).toEqual([`${1 << 20}\n`, { type: 'cancelled' }]);
  });

  test('may leave its input unread', async () => {
    const input = 'x'.repeat(4 << 20);
    expect(await run('exit 0', { timeoutMs: 5000, input })).toMatchObject({ ok: true });
    expect(await run('exec <&-; sleep 0.05; exit 4', { timeoutMs: 5000, input })).toMatchObject({
      exit: { type: 'exited', code: 4 },
    });
  });

  test('gets input in pieces, which are produced only as fast as it reads', async () => {
    let produced = 0;
    function* pieces(count: number) {
      for (produced = 0; produced < count; produced++) yield 'x'.repeat(1 << 20);
    }
    expect((await run('wc -c', { timeoutMs: 5000, input: pieces(4) })).output.trim()).toBe(String(4 << 20));
    expect(await run('sleep 0.1', { timeoutMs: 5000, input: pieces(1_000) })).toMatchObject({ ok: true });
    expect(produced).toBeLessThan(20);
  });

  test('fails if its input breaks off, whatever its exit code', async () => {
    function* pieces() {
      yield 'first';
      throw new Error('no second piece');
    }
    expect(await run('cat', { timeoutMs: 5000, input: pieces() })).toMatchObject({
      ok: false,
      exit: { error: 'no second piece' },
    });
  });

  test('is told of by what it printed on both outputs', async () => {
    const { output } = await run('echo out; sleep 0.05; echo err >&2; sleep 0.05; echo again', {
      timeoutMs: 5000,
    });
    expect(output).toBe('out\nerr\nagain\n');
  });

  test('may open its outputs by name, as nginx does in a container', async () => {
    const { exit, output } = await run('echo out > /dev/stdout; echo err > /dev/stderr', {
      timeoutMs: 5000,
    });
    expect([describeExit(exit), output]).toEqual(['exit 0', 'out\nerr\n']);
  });

  test('gets its pipe without a temporary directory or other programs', async () => {
    vi.stubEnv('TMPDIR', join(directory, 'missing'));
    vi.stubEnv('PATH', directory);
    const fresh = commandRunner(new NodeClock());
    expect(await fresh('echo out > /dev/stdout', { timeoutMs: 5000 })).toMatchObject({ output: 'out\n' });
  });

  test('searches the directories of daemons after those of PATH', async () => {
    vi.stubEnv('PATH', '/usr/bin:/sbin:/bin');
    expect((await run(['printenv', 'PATH'], { timeoutMs: 5000 })).output).toBe(
      '/usr/bin:/sbin:/bin:/usr/local/sbin:/usr/sbin\n',
    );
  });

  test('leaves no timer behind, which would delay the exit of a one-shot', async () => {
    const clock = new NodeClock();
    const schedule = clock.schedule.bind(clock);
    const pending = new Set<unknown>();
    clock.schedule = (delayMs, task) => {
      const timer = schedule(delayMs, task);
      pending.add(timer);
      return {
        cancel: () => {
          if (pending.delete(timer)) timer.cancel();
        },
      };
    };
    await commandRunner(clock)('echo a', { timeoutMs: 5000 });
    await commandRunner(clock)('sleep 1 &', { timeoutMs: 5000 });
    expect(pending.size).toBe(0);
  });

  test('loses no output if many end at the same time', async () => {
    const runs = Array.from({ length: 20 }, () => run('seq 10000', { timeoutMs: 5000 }));
    const expected = Array.from({ length: 10_000 }, (_, at) => `${at + 1}\n`).join('');
    for (const { output } of await Promise.all(runs)) expect(output).toBe(expected);
  });

  test('keeps the last 64 KiB of output, at a whole character', async () => {
    const script = 'process.stdout.write("é".repeat(500_000) + "end")';
    const { output, ok } = await run([node, '-e', script], { timeoutMs: 20_000 });
    expect(ok).toBe(true);
    expect(output.endsWith('éend')).toBe(true);
    expect(output).not.toContain('\ufffd');
    const bytes = Buffer.byteLength(output);
    expect(bytes).toBeLessThanOrEqual(64 * 1024);
    expect(bytes).toBeGreaterThan(64 * 1024 - 4);
  });

  test('says in words why it could not run', async () => {
    const file = join(directory, 'plain');
    await writeFile(file, 'text');
    const outcome = async (...words: string[]) => describeExit((await run(words, { timeoutMs: 5000 })).exit);
    expect(await outcome('no-such-program')).toBe('not found: no-such-program');
    expect(await outcome(file)).toBe(`not executable: ${file}`);
    expect(await outcome('echo', 'a\0b')).toMatch(/^can't run/);
    expect(await outcome('echo', 'x'.repeat(4 << 20))).toMatch(/too many bytes|can't run/);
    expect((await run('kill -9 $$', { timeoutMs: 5000 })).exit).toEqual({
      type: 'killed',
      signal: 'SIGKILL',
    });
  });
});

describe('a timeout', () => {
  test('ends the whole process group', async () => {
    const result = await run('sleep 300 & echo $!; sleep 301 & echo $!; wait', { timeoutMs: 150 });
    expect(result).toMatchObject({ ok: false, exit: { type: 'timedOut', timeoutMs: 150 } });
    const children = result.output.trim().split('\n').map(Number);
    expect(children).toHaveLength(2);
    for (const pid of children) expect(await gone(pid)).toBe(true);
  });

  test('kills what ignores SIGTERM, after the grace, also where the leader has gone', async () => {
    const script = 'sh -c \'trap "" TERM; echo $$; while :; do sleep 0.05; done\' & wait';
    const result = await run(script, { timeoutMs: 150, killGraceMs: 200 });
    expect(describeExit(result.exit)).toBe('timed out after 150ms');
    expect(result.durationMs).toBeGreaterThan(340);
    expect(await gone(Number(result.output.trim()))).toBe(true);
  });

  test('leaves time to end in good order', async () => {
    const script = 'trap "echo bye; exit 0" TERM; echo up; while :; do sleep 0.02; done';
    const result = await run(script, { timeoutMs: 150 });
    expect(result).toMatchObject({
      ok: false,
      exit: { type: 'timedOut', timeoutMs: 150 },
      output: expect.stringMatching(/^up\n(?:Terminated\n)?bye\n$/),
    });
  });
});

describe('a child left in the background', () => {
  test('holds nothing up, though it keeps the pipe open, and goes on running', async () => {
    const file = join(directory, 'late');
    const waits = `while [ ! -e ${file}.go ]; do sleep 0.02; done`;
    const result = await run(`(${waits}; echo noise; echo noise >&2; echo done > ${file}) & echo started`, {
      timeoutMs: 20_000,
    });
    expect(result).toMatchObject({ ok: true, output: 'started\n' });
    await writeFile(`${file}.go`, '');
    // Had its pipe been closed, the first echo would have ended it.
    await expect.poll(() => readFile(file, 'utf8')).toBe('done\n');
  });

  test('holds nothing up if it prints without a pause', async () => {
    const file = join(directory, 'flood');
    expect(await run(`yes & echo $! > ${file}; sleep 0.05`, { timeoutMs: 5000 })).toMatchObject({ ok: true });
    process.kill(Number(await readFile(file, 'utf8')));
  });

  test('keeps a reader on a host without cat', async () => {
    const bin = await mkdtemp(join(directory, 'bin-'));
    for (const program of ['sleep', 'seq']) symlinkSync(`/usr/bin/${program}`, join(bin, program));
    vi.stubEnv('PATH', bin);
    const file = join(bin, 'late');
    const waits = `while [ ! -e ${file}.go ]; do sleep 0.02; done`;
    await run(`(${waits}; seq 100000 && echo done > ${file}) &`, { timeoutMs: 5000 });
    await writeFile(`${file}.go`, '');
    await expect.poll(() => readFile(file, 'utf8')).toBe('done\n');
  });
});

describe('a cancelled run', () => {
  test('ends the group, and is not begun where it was cancelled before', async () => {
    const controller = new AbortController();
    const began = join(directory, 'began');
    const running = run(`echo $$; touch ${began}; sleep 300`, {
      timeoutMs: 60_000,
      signal: controller.signal,
    });
    await expect.poll(() => existsSync(began)).toBe(true);
    controller.abort();
    const result = await running;
    expect(describeExit(result.exit)).toBe('cancelled');
    expect(await gone(Number(result.output.trim()))).toBe(true);
    expect(await run('echo x', { timeoutMs: 1000, signal: controller.signal })).toMatchObject({
      exit: { type: 'cancelled' },
      output: '',
    });
  });
});

test('a script with CRLF is not called missing', async () => {
  const script = join(directory, 'crlf.sh');
  await writeFile(script, '#!/bin/sh\r\ntrue\r\n', { mode: 0o755 });
  const expected = `can't run ${script}: its lines end with CRLF: save the script with LF`;
  for (const command of [[script], `${script} a`])
    expect(describeExit((await run(command, { timeoutMs: 60_000 })).exit)).toBe(expected);
  expect((await runInForeground([script], {})).failure).toBe(expected);
});

test('a script with CRLF is not called missing if it is found through PATH', async () => {
  await writeFile(join(directory, 'crlf-hook'), '#!/bin/sh\r\ntrue\r\n', { mode: 0o755 });
  vi.stubEnv('PATH', `${process.env.PATH}:${directory}`);
  const expected = "can't run crlf-hook: its lines end with CRLF: save the script with LF";
  for (const command of [['crlf-hook'], 'crlf-hook a'])
    expect(describeExit((await run(command, { timeoutMs: 60_000 })).exit)).toBe(expected);
  expect((await runInForeground(['crlf-hook'], {})).failure).toBe(expected);
});
