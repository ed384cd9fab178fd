// Where `snapshot save` writes: a regular file or standard output, and nothing else. And what it shows meanwhile.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { NodeClock } from '../../../src/lib/node/index.ts';
import { run } from '../../support/child.ts';
import { RunningCommand } from '../../support/confetctl.ts';
import { Daemon, scratch } from '../../support/daemon.ts';
import { CONFETCTL, inShell } from '../../support/programs.ts';

let daemon: Daemon;
beforeAll(async () => {
  daemon = await Daemon.start({ args: ['--no-render'] });
  // More than a pipe holds.
  for (const key of ['/a', '/b']) await daemon.confetctl('put', key, 'x'.repeat(100_000));
});
afterAll(async () => {
  await daemon?.stop();
});

function shell(script: string, cwd = scratch()) {
  const confetctl = `confetctl() { ${inShell(CONFETCTL)} --endpoints ${daemon.endpoint} "$@"; }`;
  return run('bash', ['-eo', 'pipefail', '-c', `${confetctl}\n${script}`], { cwd, timeoutMs: 60_000 });
}

test('- writes only the snapshot to standard output', async () => {
  expect(
    await shell('confetctl snapshot save - | cat >saved; confetctl snapshot restore saved'),
  ).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('Snapshot saved'),
  });
});

test.each(['| head -c 1', '>/dev/full'])('- fails with %s', async (redirection) => {
  const { code, stderr } = await shell(`confetctl snapshot save - ${redirection}`);
  expect([code, stderr]).toEqual([1, expect.stringMatching(/^Error: can't write to standard output.*\n$/)]);
});

test.each([
  ['mkfifo target', '-p'],
  ['touch file; ln -s file target', '-L'],
  ['mkdir target', '-d'],
])('the result of %s is refused, before the store is frozen', async (create, isIntact) => {
  const cwd = scratch();
  expect(await shell(`${create}; confetctl snapshot save --final target`, cwd)).toMatchObject({
    code: 128,
    stderr: expect.stringContaining("isn't a regular file"),
  });
  expect(await shell(`test ${isIntact} target; confetctl put /c 1`, cwd)).toMatchObject({ code: 0 });
});

test('save and restore show their progress on a terminal, and erase it', async () => {
  /** Each look at this clock finds a second gone, so that every step counts as slow. */
  class FastClock extends NodeClock {
    #looks = 0;
    override monotonicMs(): number {
      return super.monotonicMs() + 1_000 * this.#looks++;
    }
    override schedule(delayMs: number, task: () => void) {
      return super.schedule(delayMs <= 500 ? 0 : delayMs, task);
    }
  }
  const shown = async (...argv: string[]): Promise<string> => {
    let text = '';
    const status = { isTTY: true, write: (more: string) => (text += more) };
    const timeouts = ['--dial-timeout=500h', '--command-timeout=500h'];
    const args = ['--endpoints', daemon.endpoint, ...timeouts, 'snapshot', ...argv];
    const { result } = new RunningCommand(args, {}, { status, clock: new FastClock() });
    expect(await result).toMatchObject({ exitCode: 0 });
    return text.replaceAll('\r\u001b[2K', '|');
  };
  const directory = scratch();
  expect(await shown('save', `${directory}/saved`)).toMatch(
    /^\|Waiting for the member.*\|Saving the snapshot \[#+\] (\d+ kB) of \1\|$/,
  );
  expect(await shown('restore', `${directory}/saved`, '--data-dir', `${directory}/data`)).toMatch(
    /\|Restoring \[#+-*\][^|]*\|$/,
  );
});
