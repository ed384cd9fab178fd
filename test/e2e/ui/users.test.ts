import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Daemon, scratch } from '../../support/daemon.js';
import { CHROMIUM, PATIENCE, useBrowser } from './browser.js';
import { PATIENT, signedIn } from './signed-in.js';

useBrowser();

describe.skipIf(CHROMIUM === undefined)('with authentication', () => {
  let daemon: Daemon;
  const asRoot = async (...words: readonly string[]) => {
    const result = await daemon.confetctl(...PATIENT, '--user', 'root:secret', ...words);
    expect(result).toMatchObject({ code: 0 });
  };
  beforeAll(async () => {
    daemon = await Daemon.start({ args: ['--confdir', scratch()] });
    for (const words of [
      ['put', '/web/port', '80'],
      ['put', '/secret', 'x'],
      ['user', 'add', 'root:secret'],
      ['user', 'grant-role', 'root', 'root'],
      ['user', 'add', 'alice:pass'],
      ['role', 'add', 'web'],
      ['role', 'grant-permission', 'web', 'readwrite', '/web/', '--prefix'],
      ['role', 'grant-permission', 'web', 'read', '/shared/', '--prefix'],
      ['role', 'grant-permission', 'web', 'read', '/_confetd/', '--prefix'],
      ['user', 'grant-role', 'alice', 'web'],
      ['auth', 'enable'],
    ])
      expect(await daemon.confetctl(...PATIENT, ...words)).toMatchObject({ code: 0 });
    await asRoot('put', '/shared/name', 'shop');
  });
  afterAll(() => daemon.stop());

  test('nothing is shown to whoever isn’t signed in', async () => {
    await using opened = await signedIn(daemon, 'alice', 'wrong');
    const { page } = opened;
    await page.getByRole('alert').filter({ hasText: 'Authentication failed' }).waitFor();
    await expect.poll(() => page.getByRole('table').count(), PATIENCE).toBe(0);
    expect(await page.textContent('body')).not.toContain('/secret');
  });

  test('a user sees what he may read, and can change what he may write', async () => {
    await using opened = await signedIn(daemon, 'alice', 'pass');
    const { page } = opened;
    await page.getByText('alice', { exact: true }).waitFor();
    await page.getByRole('link', { name: 'Keys' }).click();
    for (const folder of ['/shared/', '/web/']) await page.getByText(folder, { exact: true }).click();
    await page.getByRole('link', { name: 'port' }).waitFor();
    expect(await page.textContent('body')).not.toMatch(/secret|No keys/);
    await page.getByRole('link', { name: 'name' }).click();
    await page.locator('pre.value').filter({ hasText: 'shop' }).waitFor();
    await expect.poll(() => page.getByRole('button', { name: 'Edit' }).count(), PATIENCE).toBe(0);

    await page.getByRole('link', { name: 'port' }).click();
    await page.getByRole('button', { name: 'Edit' }).click();
    await page.getByLabel('Value', { exact: true }).fill('8080');
    await page.getByRole('heading', { name: 'No file changes' }).waitFor();
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByRole('row').filter({ hasText: '80 to 8080alice' }).waitFor();
    // Still signed in after the page is loaded again.
    await page.reload();
    await page.getByRole('button', { name: 'Use again…' }).click();
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByRole('row').filter({ hasText: '8080 to 80' }).waitFor();
    await page.getByRole('button', { name: 'Sign out' }).click();
    await page.getByRole('heading', { name: 'Sign in' }).waitFor();
  });

  test('whoever was signed in is told why he must do it again after a restart', async () => {
    await using opened = await signedIn(daemon, 'alice', 'pass');
    const { page } = opened;
    await page.getByText('alice', { exact: true }).waitFor();
    await page.getByText('Leader').waitFor();
    await daemon.stop();
    await daemon.restart();
    await page.getByText('Your session has ended').waitFor();
    expect(await page.getByText('Leader').count()).toBe(0);
  });

  test('a change is only saved if nobody else has changed the key', async () => {
    await using opened = await signedIn(daemon, 'root', 'secret', '#keys=/secret');
    const { page } = opened;
    await page.getByRole('button', { name: 'Edit' }).click();
    await page.getByLabel('Value', { exact: true }).fill('mine\nand more');
    await asRoot('put', '/secret', 'theirs');
    await page.getByRole('button', { name: 'Save' }).click();
    await page
      .getByRole('alert')
      .filter({ hasText: 'Not saved: somebody else has changed this key' })
      .waitFor();
    expect(await page.getByLabel('The change').locator('del, ins').allTextContents()).toEqual([
      'theirs',
      'mine',
      'and more',
    ]);
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByRole('row').filter({ hasText: 'theirs to mine' }).waitFor();
    await page.getByRole('button', { name: 'Delete…' }).click();
    await page.getByRole('button', { name: 'Delete the key' }).click();
    await page.getByText('There is no such key.').waitFor();
    await page.getByRole('button', { name: 'Create' }).click();
    await page.getByLabel('Value', { exact: true }).fill('again');
    await page.getByRole('button', { name: 'Save' }).click();
    await page.locator('pre.value').filter({ hasText: 'again' }).waitFor();
  });
});
