import { describe, expect, test } from 'vitest';
import { BUILD_TIMEOUT_MS, testedExecutable } from '../../support/builds.js';
import { run } from '../../support/child.js';
import { scratch } from '../../support/daemon.js';
import { peers } from '../../support/peers.js';
import { Container, canRunContainers } from './container.js';
import { DAEMON, documented, ONE_SHOT, RESOURCE } from './unsuitable-system.js';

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

test.skipIf(!peers('strace'))(
  'in a sandbox that forbids memfd_create, the executable says what it needs',
  { timeout: BUILD_TIMEOUT_MS },
  async () => {
    const sandbox = ['-f', '-o', '/dev/null', '-e', 'inject=memfd_create:error=EPERM'];
    const daemon = [await testedExecutable(), '--data-dir', 'data'];
    const { code, stderr } = await run('strace', [...sandbox, ...daemon], { cwd: scratch() });
    expect([code, stderr]).toEqual([
      1,
      expect.stringContaining(documented('it needs permission to run code')),
    ]);
    expect(stderr).not.toMatch(/bug|disk/);
  },
);
