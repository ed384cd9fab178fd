import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { eventually, waitForFile } from '../../support/daemon.ts';
import { expectShown } from '../../support/shown-output.ts';
import { Reader } from './reader.ts';

test('a webhook gets each of 1,000 changes across a restart, and a refused one can be skipped', async () => {
  const reader = await Reader.open('hooks: Post changes to a URL', [9099]);
  const orders = join(reader.directory, 'orders.txt');
  const daemon = await reader.startDaemon();
  await reader.runWithJobs(reader.block('receiver'));
  const status = () => reader.run(reader.inline('confetctl status'));
  await expect
    .poll(async () => (await status()).stdout, { timeout: 30_000 })
    .toMatch(/^up to date +.*orders#1/m);

  const [url = ''] = /http:[^"]+/.exec(reader.block('conf.d/orders.toml')) ?? [];
  await eventually(async () => expect(await (await fetch(url)).text()).toBe('wrong token'));
  const idle = await status();
  expectShown(
    idle.stdout + idle.stderr,
    'host …\nsource embedded: used by hooks\nup to date hook orders#1  rev 1',
  );
  expect(idle.code).toBe(0);
  for (const label of ['first', 'bodies']) await reader.follow(label);

  expect(
    await reader.run(`: >orders.txt; seq 1000 | sed 's|.*|/orders/&: new|' | confetctl apply - 2>&1`),
  ).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/: 1000 added, 0 changed, 0 deleted, 0 unchanged\n$/),
  });
  await waitForFile(orders, (text) => text.split('\n').length > 100, { timeoutMs: 60_000 });
  await daemon.kill();
  await daemon.restart();
  const count = await reader.run('confetctl wait --timeout 2m 2>&1; wc -l <orders.txt', {}, 130_000);
  expectShown(count.stdout, 'host …\nall hooks are up to date at revision …\n1000');
  expect(count.code).toBe(0);
  expect(new Set(readFileSync(orders, 'utf8').match(/\/orders\/\d+/g)).size).toBe(1_000);

  await reader.follow('refused', 1);
  expect(await status()).toMatchObject({ code: 1, stdout: expect.stringMatching(/^BLOCKED +.*orders#1/m) });
  await reader.follow('accept');
  expect(readFileSync(orders, 'utf8')).toMatch(/"\/orders\/1".*"value":"paid".*\n$/);
  expect(daemon.process.output).not.toContain('change-me');
}, 240_000);
