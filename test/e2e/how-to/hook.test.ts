import { expect, test } from 'vitest';
import { Reader } from './reader.js';

test('a hook that fails says why, and gets its change once it is repaired', async () => {
  const reader = await Reader.open('hook');
  await reader.startDaemon();
  const status = () => reader.run(reader.inline('confetctl render status'));
  // Keys that were written before the hook has started don't trigger it.
  await expect.poll(async () => (await status()).stdout).toMatch(/^up to date +.*releases#1/m);

  expect(await reader.follow('fail', 1)).toContain('log/releases.txt');
  expect(await status()).toMatchObject({ code: 1 });
  // A change that the hook doesn't read has succeeded nevertheless.
  expect(await reader.run(`echo 'other: 1' | confetctl apply --wait -`)).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('warning: releases#1: hook failed'),
  });
  expect(await reader.run('confetctl render wait')).toMatchObject({ code: 1 });

  await reader.follow('repair');
});
