import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { BUILD_TIMEOUT_MS } from '../../support/builds.js';
import { NIGHTLY } from '../../support/nightly.js';
import { Container, canRunContainers } from './container.js';

const DAEMON = ['confetd', '--data-dir', '/data'];
const ONE_SHOT = ['confetd', 'env', '--onetime'];
const RESOURCE = `mkdir -p /etc/confetd/conf.d /etc/confetd/templates; cd /etc/confetd; echo new >templates/a
  printf '[template]\nsrc = "a"\ndest = "/a"\n' >conf.d/a.toml`;

/** Returns a message after checking that the documentation quotes it. */
function documented(message: string): string {
  expect(readFileSync('docs/how-to/install.md', 'utf8')).toContain(`\`${message}\``);
  return message;
}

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

    test.runIf(NIGHTLY)(
      'on Debian 11, it renders, and says that a store needs a newer C library',
      async () => {
        const container = await Container.create('bullseye', 'libatomic1');
        await container.sh(`${RESOURCE}; echo old >/a`);
        expect(await container.run(ONE_SHOT)).toMatchObject({ code: 0 });
        expect(await container.sh('cat /a')).toBe('new\n');
        const { code, stderr } = await container.run(DAEMON);
        expect([code, stderr]).toEqual([
          1,
          expect.stringContaining(documented('it needs glibc 2.34 or newer')),
        ]);
        expect(stderr).not.toMatch(/bug|disk/);
      },
    );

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
