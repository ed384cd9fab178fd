import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { waitForFile } from '../../support/daemon.js';
import { Reader } from './reader.js';

test('a webhook gets each of 1,000 changes across a restart, and a refused one can be skipped', async () => {
  const reader = await Reader.open('webhook', [9099]);
  const orders = join(reader.directory, 'orders.txt');
  const daemon = await reader.startDaemon();
  await reader.runWithJobs(reader.block('receiver'));
  const status = () => reader.run(reader.inline('confetctl render status'));
  await expect
    .poll(async () => (await status()).stdout, { timeout: 30_000 })
    .toMatch(/^up to date +.*orders#1/m);

  expect(await reader.run(reader.block('changes'))).toMatchObject({ code: 0 });
  await waitForFile(orders, (text) => text.split('\n').length > 100, { timeoutMs: 60_000 });
  await daemon.kill();
  await daemon.restart();
  const count = await reader.run(reader.block('count'), {}, 130_000);
  expect(count).toMatchObject({ code: 0, stdout: expect.stringContaining(reader.block('output')) });
  expect(new Set(readFileSync(orders, 'utf8').trim().split('\n')).size).toBe(1_000);

  expect(await reader.run(reader.block('refused'))).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/hook refused: HTTP 400 from \S+: no value/),
  });
  expect(await status()).toMatchObject({ code: 1, stdout: expect.stringMatching(/^BLOCKED +.*orders#1/m) });
  expect(await reader.run(reader.block('accept'))).toMatchObject({ code: 0 });
  expect(readFileSync(orders, 'utf8')).toMatch(/\n\/orders\/1 paid\n$/);
  expect(daemon.process.output).not.toContain('change-me');
}, 240_000);
