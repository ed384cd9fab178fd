import { resolve } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';

afterEach(() => vi.unstubAllEnvs());

test("after a snapshot, process.env isn't read again until the next snapshot", async () => {
  // The query makes a separate instance of the module, so that other tests don't get the snapshot.
  const { givenEnvironment, snapshotEnvironment }: typeof import('../../../src/lib/masked-variables.ts') =
    await import(`${resolve('src/lib/masked-variables.ts')}?snapshot`);
  vi.stubEnv('NOTIFY_SOCKET', '/run/notify');
  snapshotEnvironment();
  vi.stubEnv('NOTIFY_SOCKET', undefined);
  expect(givenEnvironment().NOTIFY_SOCKET).toBe('/run/notify');
  snapshotEnvironment();
  expect(givenEnvironment().NOTIFY_SOCKET).toBeUndefined();
});
