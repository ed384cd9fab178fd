import { userInfo } from 'node:os';
import { afterEach, expect, test, vi } from 'vitest';
import { runInForeground } from '../../../../src/lib/subprocess/child.ts';
import { commandEnvironment } from '../../../../src/lib/subprocess/environment.ts';

afterEach(() => vi.unstubAllEnvs());

test.each([
  [undefined, userInfo().homedir],
  ['/elsewhere', '/elsewhere'],
])('if confetd has HOME=%s, commands and programs get a home directory', async (given, expected) => {
  vi.stubEnv('HOME', given);
  expect(commandEnvironment().HOME).toBe(expected);
  expect(await runInForeground('test "$HOME" = "$EXPECTED"', { EXPECTED: expected })).toMatchObject({
    exitCode: 0,
  });
});
