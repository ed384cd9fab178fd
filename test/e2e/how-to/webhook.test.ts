import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { eventually, waitForFile } from '../../support/daemon.js';
import { Reader } from './reader.js';

test('a webhook gets each of 1,000 changes across a restart, and a refused one can be skipped', async () => {
  const reader = await Reader.open('webhook', [9099]);
  const orders = join(reader.directory, 'orders.txt');
  const daemon = await reader.startDaemon();
  await reader.runWithJobs(reader.block('receiver'));
  const status = () => reader.run(reader.inline('confetctl status'));
  await expect
    .poll(async () => (await status()).stdout, { timeout: 30_000 })
    .toMatch(/^up to date +.*orders#1/m);

  const [url = ''] = /http:[^"]+/.exec(reader.block('conf.d/orders.toml')) ?? [];
  await eventually(async () => expect(await (await fetch(url)).text()).toBe('wrong token'));
  for (const label of ['status', 'first', 'bodies', 'changes']) await reader.follow(label);
  await waitForFile(orders, (text) => text.split('\n').length > 100, { timeoutMs: 60_000 });
  await daemon.kill();
  await daemon.restart();
  const count = await reader.run(`exec 2>&1\n${reader.block('count')}`, {}, 130_000);
  reader.expectOutput('count', count.stdout);
  expect(count.code).toBe(0);
  expect(new Set(readFileSync(orders, 'utf8').match(/\/orders\/\d+/g)).size).toBe(1_000);

  await reader.follow('refused', 1);
  expect(await status()).toMatchObject({ code: 1, stdout: expect.stringMatching(/^BLOCKED +.*orders#1/m) });
  await reader.follow('accept');
  expect(readFileSync(orders, 'utf8')).toMatch(/"\/orders\/1".*"value":"paid".*\n$/);
  expect(daemon.process.output).not.toContain('change-me');
}, 240_000);
