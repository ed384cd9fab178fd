import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { BUILD_TIMEOUT_MS, testedExecutable } from '../../support/builds.ts';
import { run } from '../../support/child.ts';
import { scratch } from '../../support/daemon.ts';
import { Container, canRunContainers } from './container.ts';
import { DAEMON, documented, ONE_SHOT, RESOURCE } from './unsuitable-system.ts';

describe.skipIf(!canRunContainers())(
  'the executable on an unsuitable system',
  { timeout: BUILD_TIMEOUT_MS },
  () => {
    test('without /proc, it creates a file, and says what to do before it replaces one or opens a store', async () => {
      const container = await Container.create();
      await container.sh(RESOURCE);
      const options = { withoutProc: true };
      expect(await container.run(ONE_SHOT, options)).toMatchObject({ code: 0 });
      await container.sh('echo old >/a');
      // The message isn't inside of another one, with other advice.
      const stderr = expect.stringMatching(`: ${documented('mount /proc')}\\s`);
      expect(await container.run(ONE_SHOT, options)).toMatchObject({ code: 1, stderr });
      expect(await container.sh('cat /a')).toBe('old\n');
      expect(await container.run(DAEMON, options)).toMatchObject({ code: 1, stderr });
    });

    test('without libatomic, the system names the library', async () => {
      const container = await Container.create();
      await container.sh('rm /usr/lib/*/libatomic.so*');
      expect(await container.run(DAEMON)).toMatchObject({
        code: 127,
        stderr: expect.stringContaining(documented('error while loading shared libraries: libatomic.so.1')),
      });
    });
  },
);

/** A library for LD_PRELOAD, with which memfd_create(2) fails. */
const NO_MEMFD = 'int memfd_create(const char *name, unsigned flags) { return -1; }';

test.skipIf(spawnSync('cc', ['--version']).status !== 0)(
  'in a sandbox that forbids memfd_create, the executable says what it needs',
  { timeout: BUILD_TIMEOUT_MS },
  async () => {
    const cwd = scratch();
    const env = { LD_PRELOAD: join(cwd, 'sandbox.so') };
    execFileSync('cc', ['-shared', '-fPIC', '-o', env.LD_PRELOAD, '-x', 'c', '-'], { input: NO_MEMFD });
    const { code, stderr } = await run(await testedExecutable(), ['--data-dir', 'data'], { cwd, env });
    expect([code, stderr]).toEqual([
      1,
      expect.stringContaining(documented('it needs permission to run code')),
    ]);
    expect(stderr).not.toMatch(/bug|disk/);
  },
);
