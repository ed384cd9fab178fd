import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { CHROMIUM, openPage, POLL_OPTIONS, useBrowser } from '../../../e2e/ui/browser.ts';
import { put } from '../../../e2e/ui/fleet.ts';
import { Daemon, scratch } from '../../../support/daemon.ts';

useBrowser();

describe.skipIf(CHROMIUM === undefined)('the keys', () => {
  let daemon: Daemon;
  beforeAll(async () => {
    daemon = await Daemon.start({ args: ['--confdir', scratch()] });
  });
  afterAll(() => daemon.stop());

  test('are listed by directory, and each has its value and history', async () => {
    await put(daemon, '/sites/shop/cert', '2025');
    await put(daemon, '/sites/shop/cert', '2026');
    await put(daemon, '/sites/shop/name', 'shop.example.com');
    await put(daemon, 'no-slash', '1');
    await using opened = await openPage(`${daemon.url}/ui#keys`);
    const { page } = opened;
    await page.getByText('/sites/', { exact: true }).click();
    await page.getByText('shop/', { exact: true }).click();
    await page.getByRole('link', { name: 'cert 2026' }).click();
    await page.getByRole('heading', { name: '/sites/shop/cert' }).waitFor();
    await page
      .locator('summary')
      .filter({ hasText: /^shop\/2$/ })
      .waitFor();
    await page.getByRole('cell', { name: '2025 → 2026' }).waitFor();
    expect(await page.getByRole('row').allTextContents()).toEqual([
      expect.stringContaining('When'),
      expect.stringMatching(/2025 → 2026account \S+3current$/),
      expect.stringMatching(/new → 2025account \S+2$/),
    ]);
    await expect.poll(() => page.getByRole('link', { name: 'no-slash' }).count(), POLL_OPTIONS).toBe(1);
    // Without authentication, nothing can be changed.
    await expect.poll(() => page.getByRole('button', { name: 'Edit' }).count(), POLL_OPTIONS).toBe(0);
    await put(daemon, '/sites/shop/cert', '2027');
    await page.getByRole('cell', { name: '2026 → 2027' }).waitFor();
    await page.getByRole('link', { name: 'cert 2027' }).waitFor();
    // The search finds values too.
    await page.keyboard.press('/');
    await page.keyboard.type('EXAMPLE');
    await page.getByRole('link', { name: '/sites/shop/name shop.example.com' }).waitFor();
    await page.getByText('1 of 3 keys').waitFor();
  });

  test('with HTML, binary data or a megabyte of text are displayed safely', async () => {
    const html = '<img src=x onerror=alert(1)>';
    await put(daemon, `/odd/${html}`, html);
    await put(daemon, Buffer.from('/odd/\xff\n', 'latin1'), Buffer.from('a\xfe', 'latin1'));
    await put(daemon, `/odd/long${'x'.repeat(1_800)}`, 'short');
    await put(daemon, '/odd/value', 'y'.repeat(1_000_000));
    await using opened = await openPage(`${daemon.url}/ui#keys=/odd/value`);
    const { page } = opened;
    await page.getByText('and 980,000 more bytes').waitFor();
    // A long value doesn't make the name of its key wrap.
    const heightOf = async (name: RegExp) => (await page.getByRole('link', { name }).boundingBox())?.height;
    expect(await heightOf(/^value y/)).toBe(await heightOf(/^\\xff/));
    await page.getByRole('link', { name: html }).click();
    await page.getByRole('heading', { name: html }).waitFor();
    expect(await page.locator('pre.value').textContent()).toBe(html);
    await expect.poll(() => page.locator('img').count(), POLL_OPTIONS).toBe(0);
    await page.getByRole('link', { name: '\\xff\\x0a' }).click();
    await page.locator('pre.value').filter({ hasText: 'a\\xfe' }).waitFor();
    await page.getByRole('link', { name: /^longx+…/ }).click();
    await page.locator('pre.value').filter({ hasText: 'short' }).waitFor();
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(1300);
  });

  test('are searched and listed in pages, even if there are 100,000', async () => {
    const putHundred = async (directory: number) => {
      const success = Array.from({ length: 100 }, (_, index) => ({
        request_put: { key: Buffer.from(`/many/${directory}/${index}`).toString('base64'), value: 'MQ==' },
      }));
      const response = await fetch(`${daemon.url}/v3/kv/txn`, {
        method: 'POST',
        body: JSON.stringify({ success }),
      });
      expect(response.status).toBe(200);
    };
    const directories = Array.from({ length: 1_000 }, (_, directory) => directory);
    while (directories.length > 0) await Promise.all(directories.splice(0, 50).map(putHundred));
    await using opened = await openPage(`${daemon.url}/ui#keys`);
    const { page } = opened;
    await page.getByText('/many/', { exact: true }).click();
    const shown = page.locator('.tree details details summary');
    await shown.nth(99).waitFor();
    expect(await shown.count()).toBe(100);
    await page.getByRole('button', { name: 'More keys' }).click();
    await shown.nth(199).waitFor();
    await page.keyboard.press('/');
    await page.keyboard.type('999/42');
    await page.getByRole('link', { name: '/many/999/42' }).click();
    await page.getByRole('heading', { name: '/many/999/42' }).waitFor();
  });
});
