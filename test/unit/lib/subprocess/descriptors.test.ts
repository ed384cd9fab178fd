import { execFileSync } from 'node:child_process';
import { closeSync, openSync, readdirSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { describeExit } from '../../../../src/lib/subprocess/exit.ts';
import { commandRunner } from '../../../../src/lib/subprocess/run.ts';

const run = commandRunner(new NodeClock());

function prlimit(...args: readonly string[]): string {
  return execFileSync('prlimit', ['--pid', String(process.pid), ...args], { encoding: 'utf8' }).trim();
}

/** Opens /dev/null until only `free` descriptors are left. */
function exhaust(free: number): readonly number[] {
  const held: number[] = [];
  try {
    for (;;) held.push(openSync('/dev/null', 'r'));
  } catch {
    for (const descriptor of held.splice(0, free)) closeSync(descriptor);
    return held;
  }
}

test.each([
  ['without input', {}, [0, 1, 2, 3]],
  ['with input', { input: 'x'.repeat(1 << 20) }, [0, 1, 2, 3, 4, 5]],
])(
  'a command %s fails without free descriptors, leaks none, and works again when there are some',
  async (_what, options, tooFew) => {
    const limit = prlimit('--nofile', '--output=SOFT', '--noheadings');
    prlimit('--nofile=256:');
    onTestFinished(() => void prlimit(`--nofile=${limit}:`));
    const echo = () => run('echo out > /dev/stdout', { timeoutMs: 30_000, ...options });
    await echo();
    const open = readdirSync('/proc/self/fd').length;
    const outcomes: string[] = [];
    for (const free of [...tooFew, 16]) {
      const held = exhaust(free);
      try {
        outcomes.push(describeExit((await echo()).exit));
      } finally {
        for (const descriptor of held) closeSync(descriptor);
      }
    }
    expect(outcomes).toEqual([...tooFew.map(() => expect.stringMatching(/^can't run .*EMFILE/)), 'exit 0']);
    expect(readdirSync('/proc/self/fd')).toHaveLength(open);
  },
);
