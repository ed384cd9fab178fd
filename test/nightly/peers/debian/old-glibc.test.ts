import { expect, test } from 'vitest';
import { Container, canRunContainers } from '../../../e2e/executable/container.ts';
import { DAEMON, ONE_SHOT, RESOURCE } from '../../../e2e/executable/unsuitable-system.ts';
import { BUILD_TIMEOUT_MS } from '../../../support/builds.ts';

test.skipIf(!canRunContainers())(
  'on Debian 11, the executable renders, and stores a key',
  { timeout: BUILD_TIMEOUT_MS },
  async () => {
    const container = await Container.create('bullseye', 'libatomic1');
    await container.sh(`${RESOURCE}; echo old >/a`);
    expect(await container.run(ONE_SHOT)).toMatchObject({ code: 0 });
    expect(await container.sh('cat /a')).toBe('new\n');
    container.start(DAEMON);
    await container.sh('confetd ctl put /key stored --dial-timeout 30s --command-timeout 30s');
    expect(await container.sh('confetd ctl get /key --print-value-only')).toBe('stored\n');
  },
);
