import { expect, test } from 'vitest';
import { Reader } from './reader.js';

test('the output of a check shows a password only with --reveal', async () => {
  const reader = await Reader.open('secrets');
  expect(await reader.follow('hidden', 1)).not.toContain('hunter2');
  expect(await reader.follow('revealed', 1)).toContain('hunter2');
});
