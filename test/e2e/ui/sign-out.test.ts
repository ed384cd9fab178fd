import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Daemon, directoryWith, scratch } from '../../support/daemon.ts';
import { CHROMIUM, LONG_TIMEOUT_FLAGS, openSignedIn, useBrowser } from './browser.ts';

useBrowser();

describe.skipIf(CHROMIUM === undefined)('signing out', () => {
  let daemon: Daemon;
  beforeAll(async () => {
    const confdir = directoryWith({
      'templates/a.tmpl': '{{getv "/hidden/name" ""}}',
      'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${scratch()}/a"\nkeys = ["/hidden"]\nsensitive = false`,
    });
    daemon = await Daemon.start({ args: ['--confdir', confdir, '--bcrypt-cost=4'] });
    for (const line of [
      'put /hidden/name marker',
      'user add root:secret',
      'user grant-role root root',
      'user add alice:pass',
      'auth enable',
    ])
      expect(await daemon.confetctl(...LONG_TIMEOUT_FLAGS, ...line.split(' '))).toMatchObject({ code: 0 });
  });
  afterAll(() => daemon.stop());

  const openValue = async (server: Pick<Daemon, 'url'>) => {
    const opened = await openSignedIn(server, 'root', 'secret', '#keys=/hidden/name');
    await opened.page.locator('pre.value').filter({ hasText: 'marker' }).waitFor();
    return opened;
  };
  const tokenOf = async (page: Page): Promise<string> =>
    JSON.parse(await page.evaluate<string>('sessionStorage.confetd')).token;
  const statusOfRead = async (authorization: string): Promise<number> => {
    const request = { method: 'POST', headers: { authorization }, body: '{"key":"YQ=="}' };
    return (await fetch(`${daemon.url}/v3/kv/range`, request)).status;
  };
  const leftovers = async (page: Page): Promise<string> =>
    [
      page.url(),
      await page.content(),
      await page.evaluate('JSON.stringify([sessionStorage, localStorage])'),
    ].join();

  test.each(['a member', 'a store proxy'])('on %s ends the token, and no other one', async (kind) => {
    let server = daemon;
    if (kind === 'a store proxy') {
      const args = ['--backend=etcdv3', '--node', daemon.url, '--proxy=on', '--username=root:secret'];
      server = await Daemon.start({ args: [...args, '--confdir', scratch()] });
      onTestFinished(async () => {
        await server.stop();
      });
    }
    await using other = await openValue(server);
    await using opened = await openValue(server);
    const { page } = opened;
    const token = await tokenOf(page);
    expect(await statusOfRead(token)).toBe(200);
    await page.getByRole('button', { name: 'Sign out' }).click();
    await page.getByRole('heading', { name: 'Sign in' }).waitFor();
    expect(await statusOfRead(token)).toBe(401);
    expect(await statusOfRead(await tokenOf(other.page))).toBe(200);
    expect(await leftovers(page)).not.toMatch(/marker|\/hidden|root/);
  });

  test('clears the page while the daemon hangs, and ends the token afterwards', async () => {
    await using opened = await openValue(daemon);
    const { page } = opened;
    const token = await tokenOf(page);
    daemon.process.signal('SIGSTOP');
    try {
      await page.getByRole('button', { name: 'Sign out' }).click();
      await page.getByRole('heading', { name: 'You are signed out' }).waitFor();
      expect(await leftovers(page)).not.toMatch(/marker|\/hidden|root/);
    } finally {
      daemon.process.signal('SIGCONT');
    }
    await page.getByRole('heading', { name: 'Sign in' }).waitFor();
    expect(await statusOfRead(token)).toBe(401);
  });

  test('clears the page while the daemon is down', async () => {
    await using opened = await openValue(daemon);
    const { page } = opened;
    const token = await tokenOf(page);
    await daemon.stop();
    await page.getByRole('button', { name: 'Sign out' }).click();
    await page.getByRole('heading', { name: 'You are signed out' }).waitFor();
    expect(await leftovers(page)).not.toMatch(/marker|\/hidden|root/);
    await daemon.restart();
    await page.getByRole('heading', { name: 'Sign in' }).waitFor();
    expect(await statusOfRead(token)).toBe(401);
  });

  test('after an expired session, an open dialog closes, and another user gets a new page', async () => {
    await using opened = await openValue(daemon);
    const { page } = opened;
    await page.getByRole('button', { name: 'Edit' }).click();
    await page.getByLabel('Value', { exact: true }).fill('marker 2');
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByRole('row').filter({ hasText: 'marker → marker 2' }).waitFor();
    await page.getByRole('link', { name: 'Hosts' }).click();
    await page.getByRole('button', { name: /^Undo/ }).first().click();
    await page.getByRole('dialog').filter({ hasText: 'marker' }).waitFor();
    await page.evaluate('window.oldState = true');
    await daemon.stop();
    await daemon.restart();
    await page.getByText('Your session has expired').waitFor();
    expect(await leftovers(page)).not.toContain('marker');
    await page.getByLabel('User').fill('alice');
    await page.getByLabel('Password').fill('pass');
    await page.getByRole('button', { name: 'Sign in' }).click();
    await page.getByRole('banner').getByText('alice', { exact: true }).waitFor();
    expect(await page.evaluate('window.oldState')).toBeUndefined();
    expect(await leftovers(page)).not.toMatch(/marker|\/hidden/);
  });
});
