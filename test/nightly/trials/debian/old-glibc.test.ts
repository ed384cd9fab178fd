import { expect, test } from 'vitest';
import { Container, canRunContainers } from '../../../e2e/executable/container.js';
import { DAEMON, documented, ONE_SHOT, RESOURCE } from '../../../e2e/executable/unsuitable-system.js';
import { BUILD_TIMEOUT_MS } from '../../../support/builds.js';

test.skipIf(!canRunContainers())(
  'on Debian 11, the executable renders, and says that a store needs a newer C library',
  { timeout: BUILD_TIMEOUT_MS },
  async () => {
    const container = await Container.create('bullseye', 'libatomic1');
    await container.sh(`${RESOURCE}; echo old >/a`);
    expect(await container.run(ONE_SHOT)).toMatchObject({ code: 0 });
    expect(await container.sh('cat /a')).toBe('new\n');
    const { code, stderr } = await container.run(DAEMON);
    expect([code, stderr]).toEqual([1, expect.stringContaining(documented('it needs glibc 2.34 or newer'))]);
    expect(stderr).not.toMatch(/bug|disk/);
  },
);
