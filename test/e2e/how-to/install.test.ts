import { expect, test } from 'vitest';
import { Reader } from './reader.ts';

test('the commands that check an installation print what the page shows', async () => {
  const reader = await Reader.open('install');
  await reader.follow('render');
  await reader.startDaemon();
  expect(await reader.follow('store')).toContain('hello');
});
