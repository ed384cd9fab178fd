/** The page says only what it knows about files and keys, and offers only what the user may do. */

import { readFileSync, writeFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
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
import { run } from '../../../support/child.ts';
import { Daemon, scratch, writeFiles } from '../../../support/daemon.ts';
import { CONFETCTL, inShell } from '../../../support/programs.ts';

useBrowser();

/** The checks reject the value `odd` until a file `solved` exists. `all.conf` has no `keys`, so it may read every key. */
function createConfdir(): string {
  const directory = scratch();
  const check = `check_cmd = "test -e ${directory}/solved || ! grep -q odd '{{.src}}'"`;
  const resource = (name: string, more: string) =>
    `[template]\nsrc = "${name}.hbs"\ndest = "${directory}/${name}.conf"\n${more}\n`;
  writeFiles(directory, {
    'templates/web.hbs': 'port {{getv "/web/port"}}\n',
    'templates/shop.hbs': 'port {{getv "/shop/port" "80"}}\n',
    'templates/all.hbs': 'port {{getv "/team/port" "80"}}\n',
    'templates/site.hbs': 'site\n',
    'conf.d/web.toml': resource('web', `keys = ["/web"]\n${check}`),
    'conf.d/shop.toml': resource('shop', `keys = ["/shop"]\n${check}`),
    'conf.d/all.toml': resource('all', check),
    'conf.d/site.toml': `[template]\nsrc = "site.hbs"\nfor_each = "/sites/*"\ndest = "${directory}/site-{{name}}.conf"\n`,
  });
  return directory;
}

const heading = (page: Page, name: string | RegExp) => page.getByRole('heading', { name });
const diffLines = (page: Page, title: string) => page.getByLabel(title).locator('del, ins').allTextContents();
const expectDiff = (page: Page, title: string, lines: readonly string[]) =>
  expect.poll(() => diffLines(page, title), POLL_OPTIONS).toEqual(lines);

describe.skipIf(CHROMIUM === undefined)('the page', () => {
  let daemon: Daemon;
  let directory: string;
  let link: string;
  beforeAll(async () => {
    directory = createConfdir();
    daemon = await Daemon.start({ args: ['--demo', '--name', 'web1', '--confdir', directory] });
    link = (await daemon.process.printed(/http:\S+#token=\w+\n/)).trim();
    await put(daemon, '/web/port', '1');
  });
  afterAll(() => daemon.stop());

  const ctl = async (...args: readonly string[]) => {
    const result = await daemon.confetctl(...LONG_TIMEOUT_FLAGS, ...args);
    expect(result, args.join(' ')).toMatchObject({ code: 0 });
    return result.stdout;
  };
  const fileView = (name: string) => `#file=web1${directory}/${name}.conf`;
  const open = async (fragment: string) => {
    const opened = await openPage(link);
    await opened.page.getByText('Served by').waitFor();
    await opened.page.goto(`${daemon.url}/ui${fragment}`);
    return opened;
  };
  const putMany = async (prefix: string, count: number) => {
    for (let start = 0; start < count; start += 100) {
      const keys = Array.from({ length: 100 }, (_, index) => `${prefix}${1_000 + start + index}`);
      const success = keys.map((key) => ({ request_put: { key: btoa(key), value: btoa('1') } }));
      await callGateway(daemon, 'kv/txn', { success });
    }
  };

  describe('without users', () => {
    test('titles each diff by what became of it, and shows what Resume applies', async () => {
      await ctl('put', '--wait', '/web/port', '2');
      await using opened = await open(fileView('web'));
      const { page } = opened;
      await put(daemon, '/web/port', 'odd');
      await expectDiff(page, 'Rejected change', ['port 2', 'port odd']);
      expect(await ctl('why', '--reveal', 'web')).toMatch(
        /^rejected change of the file, at revision \d+:\n---/m,
      );
      await put(daemon, '/web/port', '2');
      await expectDiff(page, 'Applied change', ['port 1', 'port 2']);

      await ctl('del', '/web/port');
      await page.getByText('There is no new version of the file to show.').waitFor();
      await ctl('put', '--wait', '/web/port', '2');
      await page.getByRole('button', { name: 'Pause on web1' }).click();
      await page.getByText('No change is waiting.').waitFor();
      writeFileSync(`${directory}/web.conf`, 'by hand\n');
      // Only a user gets the lines of an edit, which weren't rendered from keys.
      await page.getByText('Resume overwrites an edit by hand.').waitFor();
      await ctl('del', '/web/port');
      await heading(page, 'After Resume, the file will fail').waitFor();
      writeFileSync(`${directory}/web.conf`, 'port 2\n');
      for (const port of ['3', '4']) {
        await put(daemon, '/web/port', port);
        await expectDiff(page, 'Waiting change', ['port 2', `port ${port}`]);
      }
      await expectAccessible(page, 'waiting-change');
      await page.goto(`${daemon.url}/ui#hosts`);
      await page.getByRole('button', { name: 'Resume on web1…' }).click();
      await expectDiff(page, 'Waiting change', ['port 2', 'port 4']);
      await page.getByRole('dialog').getByRole('button', { name: 'Resume' }).click();
      await page.goto(`${daemon.url}/ui${fileView('web')}`);
      await expectDiff(page, 'Applied change', ['port 2', 'port 4']);
      expect(readFileSync(`${directory}/web.conf`, 'utf8')).toBe('port 4\n');
    });

    test('follows the time of a key that a file reads', async () => {
      await ctl('put', '--wait', '/web/port', '5');
      await using opened = await open(fileView('web'));
      const time = () =>
        opened.page.locator('section:has(> h2:text-is("Dependencies")) time').getAttribute('datetime');
      const before = await time();
      await put(daemon, '/web/port', '6');
      await expect.poll(time, POLL_OPTIONS).not.toBe(before);
    });

    test("calls no file up to date that was removed, or that doesn't exist", async () => {
      await ctl('put', '--wait', '/sites/a', '1');
      await using opened = await open(fileView('site-a'));
      const { page } = opened;
      await heading(page, 'Up to date').waitFor();
      await ctl('put', '--wait', '/sites/b', '1');
      await ctl('del', '--wait', '/sites/a');
      for (const name of ['site-a', 'never']) {
        await page.goto(`${daemon.url}/ui${fileView(name)}`);
        await heading(page, `${name}.conf on web1`).waitFor();
        await page.getByText('confetd manages no such file on web1.').waitFor();
        expect(await page.textContent('main')).not.toMatch(/up to date/i);
      }
    });

    test('lists each key once while earlier pages of a directory change', async () => {
      await putMany('/tree/', 200);
      await using opened = await open('#keys=/tree/1000');
      const { page } = opened;
      const names = () =>
        page
          .locator('.tree details[open] a')
          .evaluateAll((links) => links.map((one) => one.firstChild?.textContent));
      const range = (from: number, to: number) =>
        Array.from({ length: to - from }, (_, at) => String(from + at));
      await page.getByRole('button', { name: 'More keys' }).click();
      await expect.poll(names, POLL_OPTIONS).toEqual(range(1_000, 1_200));
      await ctl('del', '/tree/1000');
      await expect.poll(names, POLL_OPTIONS).toEqual(range(1_001, 1_200));
      await put(daemon, '/tree/0', '1');
      await put(daemon, '/tree/1', '1');
      await expect.poll(names, POLL_OPTIONS).toEqual(['0', '1', ...range(1_001, 1_199)]);
    });

    test('finds a pasted name, and ignores the case of all letters', async () => {
      await put(daemon, '/names/Ärger', '1');
      await using opened = await open('#keys');
      await opened.page.getByLabel('Find a key or value').fill(' /names/äRGER ');
      await opened.page.getByRole('link', { name: '/names/Ärger' }).waitFor();
    });

    test('counts a large deletion, and shows a command that undoes it', async () => {
      await putMany('/big/', 1_200);
      await ctl('del', '--prefix', '/big/');
      await using opened = await open('#hosts');
      const { page } = opened;
      const row = page.getByRole('row').filter({ hasText: '1,200 keys in /big/' });
      await row.getByRole('button', { name: '1,200 keys' }).click();
      expect(await row.getByRole('button', { name: 'Undo' }).count()).toBe(0);
      const command = await page.getByText('confetctl rollback').innerText();
      expect(await run('sh', ['-c', command.replace('confetctl', inShell(CONFETCTL))])).toMatchObject({
        code: 0,
      });
      expect(await ctl('get', '/big/2199')).toBe('/big/2199\n1\n');
    });
  });

  describe('with users', () => {
    const asRoot = (...args: readonly string[]) => ctl('--user', 'root:secret', ...args);
    beforeAll(async () => {
      await put(daemon, '/team/port', 'odd');
      await put(daemon, '/shop/port', 'odd');
      await ctl('role', 'add', 'team', '--deploy', '/team/');
      await ctl('role', 'add', 'shop', '--deploy', '/shop/');
      await ctl('role', 'add', 'narrow');
      await ctl('role', 'grant-permission', 'narrow', 'readwrite', '/shop/', '--prefix');
      for (const name of ['root', 'team', 'shop', 'narrow']) {
        await callGateway(daemon, 'auth/user/add', { name, password: 'secret' });
        await callGateway(daemon, 'auth/user/grant', { user: name, role: name });
      }
      await callGateway(daemon, 'auth/enable', {});
    }, 120_000);

    test('says that files are hidden, and nothing good about them', async () => {
      await using opened = await openSignedIn(daemon, 'team', 'secret');
      const { page } = opened;
      await heading(page, 'The state of web1 is hidden from you').waitFor();
      await page.getByText(/You can't see the state of \d files on web1/).waitFor();
      await page
        .getByRole('row')
        .filter({ hasText: /\/team\/port.*unknown: files are hidden/ })
        .waitFor();
      await expectAccessible(page, 'hidden-files');
      await page.goto(`${daemon.url}/ui${fileView('all')}`);
      await page.getByText('The state of this file is unknown').waitFor();
      expect(await page.textContent('main')).not.toMatch(/up to date|denied/i);
    });

    test('offers no Retry that would be denied, and tells no user to sign in', async () => {
      await using opened = await openSignedIn(daemon, 'narrow', 'secret', fileView('shop'));
      const { page } = opened;
      await heading(page, 'Rejected change').waitFor();
      await page.getByText('confetctl retry').waitFor();
      expect(await page.getByRole('button', { name: /^R/ }).allTextContents()).toEqual([
        'Roll back /shop/port…',
      ]);
      expect(await page.textContent('main')).not.toContain('Sign in');
      await page.getByRole('link', { name: 'Cluster' }).click();
      await page.getByText('No key with a lease was found').waitFor();
    });

    test('lets a deployment retry its own file, and says when that has recovered', async () => {
      await using opened = await openSignedIn(daemon, 'shop', 'secret');
      const { page } = opened;
      await page.getByRole('button', { name: 'Retry on web1' }).click();
      await page.getByText(`web1: failed again: ${directory}/shop.conf`).waitFor();
      // The daemon also retries by itself, so a repair before the click could remove the button.
      await page.route('**/render/retry', (route) => {
        writeFileSync(`${directory}/solved`, '');
        return route.continue();
      });
      await page.getByRole('button', { name: 'Retry on web1' }).click();
      await page.getByText(`web1: up to date now: ${directory}/shop.conf`).waitFor();
      await heading(page, 'The file that you may see is up to date on web1').waitFor();
    });

    test("doesn't blame inactivity for a new password, nor the leader for the end of authentication", async () => {
      await using opened = await openSignedIn(daemon, 'narrow', 'secret');
      const { page } = opened;
      await page.getByText('Served by').waitFor();
      const { token } = await callGateway(daemon, 'auth/authenticate', { name: 'root', password: 'secret' });
      await callGateway(daemon, 'auth/user/changepw', { name: 'narrow', password: 'other' }, token);
      await page.getByText(/Your session .* change of your password/).waitFor();
      await asRoot('auth', 'disable');
      await page.getByRole('button', { name: 'Read-only' }).waitFor();
      expect(await page.textContent('main')).not.toContain('no leader');
    });
  });
});
