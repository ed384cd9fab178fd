import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Pipes } from '../../../src/command/pipe.js';

it('offers no pipe without /proc, also to the commands after the first', async () => {
  const { existsSync } = fs;
  const spy = vi.spyOn(fs, 'existsSync');
  spy.mockImplementation((path) => path !== '/proc/self/fd' && existsSync(path));
  syncBuiltinESMExports();
  onTestFinished(() => {
    spy.mockRestore();
    syncBuiltinESMExports();
  });
  const pipes = new Pipes();
  expect(await pipes.open()).toBeUndefined();
  expect(await pipes.open()).toBeUndefined();
});
