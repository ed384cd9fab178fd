import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Daemon, eventually, runConfetd, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';

/** Waits for the file `go`, and then prints more than fits in a pipe buffer. */
const SERVICE = `while [ ! -e go ]; do sleep 0.02; done
seq 200000 && echo PRIVATE && echo PRIVATE >&2 && echo alive > survived
`;

function confdir(): string {
  const directory = scratch();
  writeFiles(directory, {
    'service.sh': SERVICE,
    'templates/a.tmpl': 'a\n',
    'conf.d/a.toml': '[template]\nsrc = "a.tmpl"\ndest = "a.out"\nreload_cmd = "sh service.sh &"\n',
  });
  onTestFinished(() => writeFileSync(join(directory, 'go'), ''));
  return directory;
}

async function expectSurvival(directory: string): Promise<void> {
  expect(existsSync(join(directory, 'survived'))).toBe(false);
  writeFileSync(join(directory, 'go'), '');
  await waitForFile(join(directory, 'survived'), (text) => text === 'alive\n');
}

describe('a process that a command leaves in the background can still print', () => {
  test('after a one-shot', async () => {
    const cwd = confdir();
    expect((await runConfetd(['--onetime', '--backend', 'env', '--confdir', '.'], { cwd })).code).toBe(0);
    await expectSurvival(cwd);
  });

  test.each(['SIGTERM', 'SIGKILL'] as const)(
    'after %s to the daemon, and not into its log',
    async (signal) => {
      const cwd = confdir();
      const daemon = await Daemon.start({ cwd, args: ['--confdir', '.'] });
      await eventually(async () => {
        expect((await daemon.confetctl('status', '--local', '-w', 'json')).stdout).toContain('"reloads":1');
      });
      await daemon.process.end(signal);
      await expectSurvival(cwd);
      expect(daemon.process.output).not.toContain('PRIVATE');
    },
  );
});
