import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Daemon, scratch } from '../../support/daemon.ts';
import { CHROMIUM, LONG_TIMEOUT_FLAGS, openSignedIn, POLL_OPTIONS, useBrowser } from './browser.ts';

useBrowser();

describe.skipIf(CHROMIUM === undefined)('with authentication', () => {
  let daemon: Daemon;
  const asRoot = async (...args: readonly string[]) => {
    const result = await daemon.confetctl(...LONG_TIMEOUT_FLAGS, '--user', 'root:secret', ...args);
    expect(result).toMatchObject({ code: 0 });
  };
  beforeAll(async () => {
    daemon = await Daemon.start({ args: ['--confdir', scratch()] });
    for (const args of [
      ['put', '/web/port', '80'],
      ['put', '/private', 'x'],
      ['user', 'add', 'root:secret'],
      ['user', 'grant-role', 'root', 'root'],
      ['user', 'add', 'alice:pass'],
      ['role', 'add', 'web'],
      ['role', 'grant-permission', 'web', 'readwrite', '/web/', '--prefix'],
      ['role', 'grant-permission', 'web', 'read', '/shared/', '--prefix'],
      ['role', 'grant-permission', 'web', 'read', '/empty/', '--prefix'],
      ['role', 'grant-permission', 'web', 'read', '/_confetd/', '--prefix'],
      ['user', 'grant-role', 'alice', 'web'],
      ['auth', 'enable'],
    ])
      expect(await daemon.confetctl(...LONG_TIMEOUT_FLAGS, ...args)).toMatchObject({ code: 0 });
    await asRoot('put', '/shared/name', 'shop');
  });
  afterAll(() => daemon.stop());

  test('nothing is shown without signing in', async () => {
    await using opened = await openSignedIn(daemon, 'alice', 'wrong');
    const { page } = opened;
    await page.getByRole('alert').filter({ hasText: 'Authentication failed' }).waitFor();
    await expect.poll(() => page.getByRole('table').count(), POLL_OPTIONS).toBe(0);
    expect(await page.textContent('body')).not.toContain('/private');
  });

  test('users see the keys that they may read, and can change those that they may write', async () => {
    await using opened = await openSignedIn(daemon, 'alice', 'pass');
    const { page } = opened;
    await page.getByRole('banner').getByText('alice', { exact: true }).waitFor();
    await page.getByRole('link', { name: 'Keys' }).click();
    for (const directory of ['/shared/', '/web/']) await page.getByText(directory, { exact: true }).click();
    await page.getByRole('link', { name: 'port' }).waitFor();
    expect(await page.textContent('body')).not.toMatch(/private|No keys/);
    await page.getByRole('link', { name: 'name' }).click();
    await page.locator('pre.value').filter({ hasText: 'shop' }).waitFor();
    await expect.poll(() => page.getByRole('button', { name: 'Edit' }).count(), POLL_OPTIONS).toBe(0);

    await page.getByRole('link', { name: 'port' }).click();
    await page.getByRole('button', { name: 'Edit' }).click();
    await page.getByLabel('Value', { exact: true }).fill('8080');
    await page.getByRole('heading', { name: 'No file changes' }).waitFor();
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByRole('row').filter({ hasText: '80 → 8080alice' }).waitFor();
    // Still signed in after a reload.
    await page.reload();
    await page.getByRole('button', { name: 'Restore…' }).click();
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByRole('row').filter({ hasText: '8080 → 80' }).waitFor();
    await page.getByRole('button', { name: 'Sign out' }).click();
    await page.getByRole('heading', { name: 'Sign in' }).waitFor();
  });

  test('after a restart, the page explains why the user has to sign in again', async () => {
    await using opened = await openSignedIn(daemon, 'alice', 'pass');
    const { page } = opened;
    await page.getByRole('banner').getByText('alice', { exact: true }).waitFor();
    await page.getByText('Leader').waitFor();
    await daemon.stop();
    await daemon.restart();
    await page.getByText('Your session has expired').waitFor();
    expect(await page.getByText('Leader').count()).toBe(0);
  });

  test('a change is saved only if no one else has changed the key', async () => {
    await using opened = await openSignedIn(daemon, 'root', 'secret', '#keys=/private');
    const { page } = opened;
    await page.getByRole('button', { name: 'Edit' }).click();
    await page.getByLabel('Value', { exact: true }).fill('mine\nand more');
    await asRoot('put', '/private', 'theirs');
    await page.getByRole('button', { name: 'Save' }).click();
    await page
      .getByRole('alert')
      .filter({ hasText: 'Not saved: someone else has changed this key' })
      .waitFor();
    expect(await page.getByLabel('The change').locator('del, ins').allTextContents()).toEqual([
      'theirs',
      'mine',
      'and more',
    ]);
    await page.getByRole('button', { name: 'Overwrite' }).click();
    await page.getByRole('row').filter({ hasText: 'theirs → mine' }).waitFor();
    await page.getByRole('button', { name: 'Delete…' }).click();
    await page.getByRole('button', { name: 'Delete the key' }).click();
    await page.getByText('There is no such key.').waitFor();
    await page.getByRole('button', { name: 'Create' }).click();
    await page.getByLabel('Value', { exact: true }).fill('again');
    await page.getByRole('button', { name: 'Save' }).click();
    await page.locator('pre.value').filter({ hasText: 'again' }).waitFor();
  });
});
