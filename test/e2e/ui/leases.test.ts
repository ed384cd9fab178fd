import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Daemon, scratch } from '../../support/daemon.ts';
import { CHROMIUM, openPage, useBrowser } from './browser.ts';
import { callGateway, writeReports } from './fleet.ts';

useBrowser();

describe.skipIf(CHROMIUM === undefined)('an earlier version of a key', () => {
  let daemon: Daemon;
  beforeAll(async () => {
    daemon = await Daemon.start({ args: ['--confdir', scratch(), '--report=false', '--demo'] });
    await writeReports(daemon, [{ name: 'web1', files: ['/x'] }]);
    for (const ID of [1, 2, 3, 4]) await callGateway(daemon, 'lease/grant', { ID, TTL: 600 });
  });
  afterAll(() => daemon.stop());

  const open = async () => await openPage((await daemon.process.printed(/http:\S+#token=\w+\n/)).trim());
  const write = (...puts: readonly [key: string, value: string, lease: number][]) =>
    callGateway(daemon, 'kv/txn', {
      success: puts.map(([key, value, lease]) => ({
        request_put: { key: btoa(key), value: btoa(value), lease },
      })),
    });
  const stored = async (key: string) => {
    const { stdout } = await daemon.confetctl('get', key, '-w', 'json');
    const [{ value, lease = 0 }] = JSON.parse(stdout).kvs;
    return [atob(value), lease];
  };

  test('gets its lease back from Undo, which skips a key whose lease has ended', async () => {
    await write(['/u/permanent', 'old', 0], ['/u/leased', 'old', 1], ['/u/ended', 'old', 3]);
    await write(['/u/permanent', 'new', 2], ['/u/leased', 'new', 0], ['/u/ended', 'new', 0]);
    await callGateway(daemon, 'lease/revoke', { ID: 3 });
    await using opened = await open();
    await opened.page.getByRole('button', { name: 'Undo…' }).first().click();
    const dialog = opened.page.getByRole('dialog');
    await dialog.getByRole('button', { name: 'Undo' }).waitFor();
    expect(await dialog.textContent()).toContain('Not restored, because the lease has ended: /u/ended');
    await dialog.getByRole('button', { name: 'Undo' }).click();
    await dialog.waitFor({ state: 'detached' });
    expect(await Promise.all(['/u/permanent', '/u/leased', '/u/ended'].map(stored))).toEqual([
      ['old', 0],
      ['old', 1],
      ['new', 0],
    ]);
  });

  test('is listed with the message of its change, as text', async () => {
    await daemon.confetctl('put', '/noted', '1', '--message', '<b>größer</b>\n\u202esecond');
    await using opened = await open();
    const { page } = opened;
    const shown = () => page.locator('.change-message').innerText();
    expect(await shown()).toBe('<b>größer</b>\n\\u{202e}second');
    await page.evaluate("location.hash = '#keys=/noted'");
    await page.getByRole('columnheader', { name: 'Revision' }).waitFor();
    expect(await shown()).toBe('<b>größer</b>\n\\u{202e}second');
  });

  test('gets its lease back from Restore, unless that has ended', async () => {
    await write(['/r', 'ended', 4]);
    await write(['/r', 'same', 0]);
    await write(['/r', 'same', 1]);
    await callGateway(daemon, 'lease/revoke', { ID: 4 });
    await using opened = await open();
    const { page } = opened;
    await page.evaluate("location.hash = '#keys=/r'");
    const restore = page.getByRole('button', { name: 'Restore…' });
    await restore.last().click();
    await page
      .getByRole('alert')
      .or(page.getByLabel('Value', { exact: true }))
      .waitFor();
    expect(await page.getByRole('alert').allTextContents()).toEqual([expect.stringContaining('has ended')]);
    for (const [versions, lease] of [
      [3, 0],
      [4, 1],
    ] as const) {
      await restore.first().click();
      await page.getByRole('button', { name: 'Save' }).click();
      await restore.nth(versions - 1).waitFor();
      expect(await stored('/r')).toEqual(['same', lease]);
    }
    await page.getByText('deleted when its lease 0000000000000001 ends').waitFor();
  });
});
