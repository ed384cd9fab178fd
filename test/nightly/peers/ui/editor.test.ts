// Save says only what it knows, and the editor loses no typed text.

import { chmodSync, mkdirSync } from 'node:fs';
import type { Page, Route } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { NGINX, resourceFiles } from '../../../e2e/services/proxies.ts';
import {
  CHROMIUM,
  expectAccessible,
  LONG_TIMEOUT_FLAGS,
  openPage,
  openSignedIn,
  POLL_OPTIONS,
  useBrowser,
} from '../../../e2e/ui/browser.ts';
import { callGateway, put } from '../../../e2e/ui/fleet.ts';
import type { Child } from '../../../support/child.ts';
import { claimPort, Daemon, eventually, scratch, writeFiles } from '../../../support/daemon.ts';
import { peer } from '../../../support/peers.ts';

useBrowser();

const SERVER = '127.0.0.1:9';
const site = (port: number) => `upstream web {
{{range gets "/web/*"}}server {{.Value}};
{{else}}server 127.0.0.1:1 down;
{{end}}}
server { listen 127.0.0.1:${port}; location / { proxy_pass http://web; } }`;

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const valueField = (page: Page) => page.getByLabel('Value', { exact: true });
const shownValue = (page: Page, text: string) => page.locator('pre.value').filter({ hasText: text });
const focused = (page: Page) =>
  page.evaluate<string>("document.activeElement === document.body ? '' : document.activeElement.textContent");

async function edit(page: Page, key: string, value: string): Promise<void> {
  await page.evaluate(`location.hash = '#keys=${key}'`);
  await page.getByRole('heading', { name: key }).waitFor();
  await button(page, 'Edit').click();
  await valueField(page).fill(value);
}

/** Runs an action that must raise a question of the browser, and answers that. */
async function answer(page: Page, reply: 'accept' | 'dismiss', action: () => Promise<unknown>) {
  await Promise.all([page.waitForEvent('dialog').then((dialog) => dialog[reply]()), action()]);
}

async function paste(page: Page, text: string): Promise<void> {
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  await valueField(page).focus();
  await page.evaluate(`navigator.clipboard.writeText(${JSON.stringify(text)})`);
  await page.keyboard.press('Control+V');
}

/** Passes the next write of the page to `handle` instead of the daemon. */
async function interceptWrite(page: Page, handle: (route: Route) => Promise<void>): Promise<void> {
  let isDone = false;
  await page.route('**/v3/kv/txn', async (route) => {
    if (isDone || !route.request().postData()?.includes('request_put')) return await route.continue();
    isDone = true;
    await handle(route);
  });
}

describe.skipIf(CHROMIUM === undefined || peer('nginx') === undefined).each([
  { mode: 'without users', hasUsers: false },
  { mode: 'with users', hasUsers: true },
])('the editor $mode', ({ hasUsers }) => {
  let daemon: Daemon;
  let nginx: Child;
  let token = '';
  const logIn = async () => {
    token = (await callGateway(daemon, 'auth/authenticate', { name: 'root', password: 'pass' })).token ?? '';
  };
  const set = (key: string, value: string | Buffer) => put(daemon, key, value, token);
  const get = async (key: string) => {
    const response = await callGateway(daemon, 'kv/range', { key: btoa(key) }, token);
    const value = (response as { kvs?: { value: string }[] }).kvs?.[0]?.value;
    return value && atob(value);
  };
  const open = async (user = 'root') => {
    const opened = hasUsers
      ? await openSignedIn(daemon, user, 'pass')
      : await openPage((await daemon.process.printed(/http:\S+#token=\w+\n/)).trim());
    await opened.page.getByRole('heading', { name: 'Recent changes' }).waitFor();
    opened.page.setDefaultTimeout(60_000);
    return opened;
  };

  beforeAll(async () => {
    const directory = scratch();
    chmodSync(directory, 0o755);
    mkdirSync(`${directory}/run`);
    const port = await claimPort();
    const template = NGINX.config(site(port));
    const service = `service = ${NGINX.service(directory)}`;
    writeFiles(directory, {
      ...resourceFiles(directory, NGINX.file, template, ['/web', '/other'], service),
      'templates/route.tmpl': '{{getv (printf "/route/pools/%s" (getv "/route/active" "a")) }}\n',
      'conf.d/route.toml': `[template]\nsrc = "route.tmpl"\ndest = "${directory}/route"\nkeys = ["/route"]\n`,
    });
    daemon = await Daemon.start({ args: ['--demo', '--confdir', directory] });
    await set('/route/pools/a', '1');
    await set('/route/active', 'a');
    expect(await daemon.confetctl('put', '--wait', '/web/a', SERVER)).toMatchObject({ code: 0 });
    nginx = NGINX.start(directory);
    await eventually(() => fetch(`http://127.0.0.1:${port}/`, { method: 'HEAD' }));
    if (!hasUsers) return;
    expect(await daemon.confetctl('role', 'add', 'web', '--deploy', '/web/')).toMatchObject({ code: 0 });
    const perm = { permType: 'WRITE', key: btoa('/inbox/'), range_end: btoa('/inbox0') };
    await callGateway(daemon, 'auth/role/grant', { name: 'web', perm });
    await callGateway(daemon, 'auth/role/grant', { name: 'web', perm: { key: btoa('/web0') } });
    for (const name of ['root', 'web']) {
      await callGateway(daemon, 'auth/user/add', { name, password: 'pass' });
      await callGateway(daemon, 'auth/user/grant', { user: name, role: name });
    }
    await callGateway(daemon, 'auth/enable', {});
    await logIn();
  });
  afterAll(async () => {
    await daemon.stop();
    await nginx.end('SIGTERM');
  });

  test("doesn't remove the last server of an upstream, and keeps the focus", async () => {
    await using opened = await open();
    const { page } = opened;
    await page.evaluate("location.hash = '#keys=/web/a'");
    await button(page, 'Delete…').click();
    await page.getByText('The key will be deleted').waitFor();
    await button(page, 'Delete the key').click();
    await button(page, 'Delete the key anyway').waitFor();
    // A second click in the same place checks again.
    await button(page, 'Delete the key').click();
    await button(page, 'Delete the key anyway').waitFor();
    expect(await page.locator('.preview pre.output').textContent()).toMatch(/upstream.*web.*no server/);
    expect(await get('/web/a')).toBe(SERVER);
    await expect.poll(() => focused(page), POLL_OPTIONS).toContain('Nothing was saved');
    await button(page, 'Cancel').click();
    await expect.poll(() => focused(page), POLL_OPTIONS).toBe('/web/a');
    await button(page, 'New key').click();
    await button(page, 'Cancel').click();
    await expect.poll(() => focused(page), POLL_OPTIONS).toBe('New key');
  });

  test('checks again before it saves', async () => {
    await set('/route/pools/b', '2');
    await using opened = await open();
    const { page } = opened;
    await edit(page, '/route/active', 'b');
    await button(page, 'Run checks').click();
    await page.getByText('Nothing was checked').waitFor();
    await callGateway(daemon, 'kv/deleterange', { key: btoa('/route/pools/b') }, token);
    await button(page, 'Save').click();
    await button(page, 'Save anyway').waitFor();
    expect(await get('/route/active')).toBe('a');
  });

  test('waits for the turn of another change, and then checks with what that has stored', async () => {
    await set('/route/pools/b', '2');
    await using opened = await open();
    const { page } = opened;
    await edit(page, '/route/active', 'b');
    const turn = (fields: object) =>
      callGateway(daemon, 'render/turn', { secret: btoa('another change..'), ...fields }, token);
    // The other change asks for its turn just before each request of the page, so that it can't expire.
    await page.route('**/v3/render/turn', async (route) => {
      await turn({ keys: [btoa('/route/pools/b')] });
      await route.continue();
    });
    const asked = page.waitForResponse('**/v3/render/turn');
    await button(page, 'Save').click();
    expect(await (await asked).json()).toMatchObject({ is_waiting: true });
    await callGateway(daemon, 'kv/deleterange', { key: btoa('/route/pools/b') }, token);
    await page.unrouteAll({ behavior: 'wait' });
    await turn({ ends: true });
    await button(page, 'Save anyway').waitFor();
    expect(await page.locator('.preview').textContent()).toContain('key does not exist');
    expect(await get('/route/active')).toBe('a');
  });

  test('says that nothing was saved if its turn expires during the checks', async () => {
    await set('/app/slow', 'old');
    await using opened = await open();
    const { page } = opened;
    await edit(page, '/app/slow', 'new');
    // The turn is granted, but not renewed. The checks last until the third attempt to renew it.
    const expired = Promise.withResolvers<void>();
    let requests = 0;
    await page.route('**/v3/render/turn', async (route) => {
      await route.fulfill({ json: { is_held: ++requests === 1 } });
      if (requests > 3) expired.resolve();
    });
    await page.route('**/v3/render/check', (route) => expired.promise.then(() => route.continue()));
    await button(page, 'Save').click();
    await page.getByText('Nothing was checked or saved. Its turn has expired').waitFor();
    expect(await get('/app/slow')).toBe('old');
  });

  test('finds out that a write without a response was saved, even if the key has changed again', async () => {
    await set('/app/lost', 'old');
    await using opened = await open();
    const { page } = opened;
    await edit(page, '/app/lost', 'mine');
    let isDown = true;
    await interceptWrite(page, async (route) => {
      await route.fetch();
      await page.route('**/v3/kv/txn', (later) => (isDown ? later.abort() : later.continue()));
      await route.abort();
    });
    await button(page, 'Save').click();
    await page.getByText("It isn't known yet whether the change was saved").waitFor();
    await expectAccessible(page, 'unknown');
    await set('/app/lost', 'theirs');
    isDown = false;
    await shownValue(page, 'theirs').waitFor();
  });

  test('finds out that a suspended daemon has saved the change, which keeps its lease', async () => {
    await callGateway(daemon, 'lease/grant', { ID: 9, TTL: 3_600 }, token);
    await callGateway(daemon, 'kv/put', { key: btoa('/app/slow'), value: btoa('old'), lease: 9 }, token);
    await using opened = await open();
    const { page } = opened;
    await edit(page, '/app/slow', 'mine');
    await page.getByLabel('Message').fill('late');
    await interceptWrite(page, async (route) => {
      daemon.process.signal('SIGSTOP');
      await route.continue();
    });
    try {
      await button(page, 'Save').click();
      await page.getByText("It isn't known yet whether the change was saved").waitFor();
    } finally {
      daemon.process.signal('SIGCONT');
    }
    await shownValue(page, 'mine').waitFor();
    await page.getByText(/The key is deleted when its lease 0*9 ends/).waitFor();
    await page.getByText("Saved, but the host hasn't confirmed the message").waitFor();
    await expectAccessible(page, 'unconfirmed');
  });

  test("finds out that a write without a response wasn't saved, and says so beside the button", async () => {
    await using opened = await open();
    const { page } = opened;
    await page.evaluate("location.hash = '#keys'");
    await button(page, 'New key').click();
    await page.getByLabel('Key', { exact: true }).fill('/app/tall');
    await valueField(page).fill('line\n'.repeat(100));
    await interceptWrite(page, (route) => route.abort());
    await button(page, 'Save').click();
    const alert = page.getByRole('alert').filter({ hasText: 'Not saved' });
    await alert.waitFor();
    const top = async () => (await alert.boundingBox())?.y ?? 0;
    expect(((await button(page, 'Save').boundingBox())?.y ?? 0) - (await top())).toBeLessThan(100);
    expect(await get('/app/tall')).toBeUndefined();
    await button(page, 'Save').click();
    await shownValue(page, 'line').waitFor();
  });

  test('asks before a link, a reload, a button or Escape discards typed text', async () => {
    for (const key of ['/ask/one', '/ask/two']) await set(key, 'old');
    await using opened = await open();
    const { page } = opened;
    await edit(page, '/ask/one', 'typed');
    const follow = () => page.getByRole('link', { name: 'two' }).click();
    await answer(page, 'dismiss', follow);
    await answer(page, 'dismiss', () => page.evaluate('setTimeout(() => location.reload())'));
    for (const name of hasUsers ? ['Cancel', 'Sign out'] : ['Cancel'])
      await answer(page, 'dismiss', () => button(page, name).click());
    expect([await valueField(page).inputValue(), page.url()]).toEqual([
      'typed',
      `${daemon.url}/ui#keys=/ask/one`,
    ]);
    await answer(page, 'accept', follow);
    await page.getByRole('heading', { name: '/ask/two' }).waitFor();

    await button(page, 'New key').click();
    await valueField(page).fill('typed');
    const pressEscape = () => page.keyboard.press('Escape');
    // A browser doesn't let a page cancel Escape again and again.
    for (let count = 0; count < 3; count++) {
      await answer(page, 'dismiss', pressEscape);
      await valueField(page).waitFor();
    }
    expect(await valueField(page).inputValue()).toBe('typed');
    await answer(page, 'accept', pressEscape);
    await page.getByRole('dialog').waitFor({ state: 'detached' });
  });

  test("keeps CRLF, asks before it changes line endings, and says why a value can't be edited", async () => {
    await set('/text/crlf', 'old');
    await using opened = await open();
    const { page } = opened;
    await edit(page, '/text/crlf', '');
    await paste(page, 'a\r\nb');
    await page.getByLabel('CRLF', { exact: false }).waitFor();
    await expectAccessible(page, 'crlf');
    await button(page, 'Save').click();
    await button(page, 'Edit').click();
    expect(await get('/text/crlf')).toBe('a\r\nb');
    await answer(page, 'dismiss', () => paste(page, 'c\nd'));
    await valueField(page).press('Control+End');
    await valueField(page).press('Enter');
    await button(page, 'Save').click();
    await button(page, 'Edit').waitFor();
    expect(await get('/text/crlf')).toBe('a\r\nb\r\n');

    for (const [value, reason] of [
      ['x'.repeat(22_000), 'more than 20,000 bytes'],
      ['a\r\nb\n', 'mixed line endings'],
      [Buffer.from([255]), "isn't UTF-8"],
    ] as const) {
      await set('/text/crlf', value);
      await page.getByText(new RegExp(`${reason}.*confetctl put`)).waitFor();
    }
  });

  test('keeps a conflict visible, and corrects a new key of a transaction', async () => {
    await set('/txn/shared', 'old');
    await using opened = await open();
    const { page } = opened;
    await edit(page, '/txn/shared', 'mine');
    await set('/txn/shared', 'theirs');
    await button(page, 'Save').click();
    const conflict = page.getByRole('alert').filter({ hasText: '/txn/shared is now theirs' });
    await conflict.waitFor();
    await button(page, 'Add to transaction').click();
    for (const name of hasUsers ? ['Discard', 'Sign out'] : ['Discard'])
      await answer(page, 'dismiss', () => button(page, name).click());
    await button(page, 'New key').click();
    await page.getByLabel('Key', { exact: true }).fill('/txn/tpyo');
    await valueField(page).fill('wrong');
    await button(page, 'Add to transaction').click();
    await button(page, 'Review…').click();
    await conflict.waitFor();
    await button(page, 'Edit the change of /txn/tpyo').click();
    await page.getByLabel('Key', { exact: true }).fill('/txn/typo');
    expect(await valueField(page).inputValue()).toBe('wrong');
    await valueField(page).fill('right');
    await button(page, 'Add to transaction').click();
    await set('/txn/shared', 'theirs again');
    await button(page, 'Overwrite').click();
    await conflict.filter({ hasText: 'theirs again' }).waitFor();
    await button(page, 'Cancel').click();
    await button(page, 'Review…').click();
    await conflict.filter({ hasText: 'again' }).waitFor();
    await expectAccessible(page, 'conflict');
    expect(await button(page, 'Save').isDisabled()).toBe(true);
    await button(page, 'Overwrite').click();
    await page.getByRole('region', { name: 'Transaction' }).waitFor({ state: 'detached' });
    expect(await Promise.all(['/txn/shared', '/txn/tpyo', '/txn/typo'].map(get))).toEqual([
      'mine',
      undefined,
      'right',
    ]);
  });

  test('saves a message with a change, also through a transaction', async () => {
    await set('/why/a', 'old');
    await using opened = await open();
    const { page } = opened;
    const field = page.getByLabel('Message');
    await edit(page, '/why/a', 'first');
    await field.fill('ü'.repeat(513));
    await page.getByText('The message has 1026 bytes, but the limit is 1024').waitFor();
    expect(await button(page, 'Save').isDisabled()).toBe(true);
    await field.fill('<b>größer</b> 100%');
    // The form disappears while there is nothing to save.
    await valueField(page).fill('old');
    await field.waitFor({ state: 'detached' });
    await valueField(page).fill('first');
    await page.getByText('Whoever sees the change sees this text too').waitFor();
    await button(page, 'Save').click();
    await edit(page, '/why/a', 'second');
    await field.fill('in a transaction');
    await button(page, 'Add to transaction').click();
    await button(page, 'Review…').click();
    expect(await field.inputValue()).toBe('in a transaction');
    await button(page, 'Save').click();
    await shownValue(page, 'second').waitFor();
    const flags = hasUsers ? [...LONG_TIMEOUT_FLAGS, '--user', 'root:pass'] : [];
    const { stdout } = await daemon.confetctl(...flags, 'history', '/why/a');
    for (const message of ['<b>größer</b> 100%', 'in a transaction']) expect(stdout).toContain(message);
    expect(await page.getByText('Saved, but').count()).toBe(0);
  });

  if (!hasUsers) {
    test('asks if a button that overrides a refusal has moved under the pointer', async () => {
      await using opened = await open();
      const { page } = opened;
      await edit(page, '/route/active', 'missing');
      await button(page, 'Save').click();
      const anyway = button(page, 'Save anyway');
      await anyway.waitFor();
      await page.getByLabel('Message').click();
      const { x = 0, y = 0, width = 0, height = 0 } = (await page.getByLabel('Message').boundingBox()) ?? {};
      const place = `left: ${x + width / 2 - 20}px; top: ${y + height / 2 - 10}px`;
      await page.evaluate(
        `document.querySelector('[data-overrides]').style.cssText = 'position: fixed; ${place}'`,
      );
      await answer(page, 'dismiss', () => page.mouse.click(x + width / 2, y + height / 2));
      expect(await get('/route/active')).toBe('a');
    });

    test('shows a long change as a diff, and restores the value before the oldest change, also if it is no text', async () => {
      const long = 'word '.repeat(50);
      await set('/old/a', Buffer.from([255, 0]));
      await set('/old/a', `${long}one`);
      const { header } = await callGateway(daemon, 'kv/put', { key: btoa('/old/b') });
      await callGateway(daemon, 'kv/compaction', { revision: Number(header?.revision) - 2 });
      await set('/old/a', `${long}two`);
      await using opened = await open();
      const { page } = opened;
      await page.evaluate("location.hash = '#keys=/old/a'");
      await page.getByText('Before that, the value was \\xff\\x00').waitFor();
      await button(page, 'Diff').first().click();
      expect(await page.locator('.diff mark').allTextContents()).toEqual(['one', 'two']);
      await button(page, 'Restore…').last().click();
      await page.getByText('can only be saved as it is').waitFor();
      await expectAccessible(page, 'restore');
      await button(page, 'Save').click();
      await shownValue(page, '\\xff').waitFor();
      expect(await get('/old/a')).toBe('\xff\0');
    });

    test("follows another client's write, and doesn't save without the link of this start", async () => {
      await set('/same/a', 'old');
      await using opened = await open();
      const { page } = opened;
      await edit(page, '/same/a', 'new');
      await page.getByRole('searchbox').fill('/same/');
      await page.getByRole('link', { name: '/same/a old' }).waitFor();
      await set('/same/a', 'new');
      await page.getByRole('link', { name: '/same/a new' }).waitFor();
      await button(page, 'Save').click();
      await page.getByText('Nothing was written, because the same change was stored').waitFor();

      await edit(page, '/same/a', 'typed');
      await daemon.stop();
      await daemon.restart();
      await page.locator('.outcome').getByText('Each start prints a new one').waitFor();
      expect(await button(page, 'Save').isDisabled()).toBe(true);
    });
    return;
  }

  test('checks a file that the user may not see too, for Save and Undo', async () => {
    await set('/other/x', '1');
    await set('/web/a', '127.0.0.1:7');
    await set('/web/a', '127.0.0.1:8');
    await using opened = await open('web');
    const { page } = opened;
    const heading = page.getByRole('heading', { name: '1 file that you may not see may change' });
    await button(page, 'Undo…').first().click();
    await heading.waitFor();
    await button(page, 'Undo').click();
    await expect.poll(() => get('/web/a')).toBe('127.0.0.1:7');
    await heading.waitFor({ state: 'detached' });
    await edit(page, '/web/a', '127.0.0.1:80002');
    await heading.waitFor();
    await button(page, 'Save').click();
    await button(page, 'Save anyway').waitFor();
    await expectAccessible(page, 'hidden failure');
    expect(await get('/web/a')).toBe('127.0.0.1:7');
  });

  test('offers no write that will be denied', async () => {
    const success = ['/web/b', '/web0'].map((key) => ({
      request_put: { key: btoa(key), value: btoa(SERVER) },
    }));
    await callGateway(daemon, 'kv/txn', { success }, token);
    await using opened = await open('web');
    const { page } = opened;
    const row = page.getByRole('row').filter({ hasText: '2 keys' });
    await row.waitFor();
    expect(await row.getByRole('button', { name: 'Undo…' }).count()).toBe(0);
    await page.evaluate("location.hash = '#keys'");
    await button(page, 'New key').click();
    await page.getByLabel('Key', { exact: true }).fill('/inbox/a');
    await page.getByText('You need permission to read and write this key').waitFor();
  });

  test('keeps typed text while the user signs in again', async () => {
    await set('/app/kept', 'old');
    await using opened = await open();
    const { page } = opened;
    await edit(page, '/app/kept', 'typed');
    await daemon.stop();
    await daemon.restart();
    await page.getByLabel('User').fill('root');
    await answer(page, 'dismiss', () => page.evaluate('setTimeout(() => location.reload())'));
    await page.getByLabel('Password').fill('pass');
    await button(page, 'Sign in').click();
    expect(await valueField(page).inputValue()).toBe('typed');
    await logIn();
  });
});
