import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Daemon, scratch, writeFiles } from '../../support/daemon.ts';
import { CHROMIUM, LONG_TIMEOUT_FLAGS, type OpenPage, openSignedIn, useBrowser } from './browser.ts';
import { put, writeReports } from './fleet.ts';

useBrowser();

const MARKER = 'hunter2';

describe.skipIf(CHROMIUM === undefined)('the values of sensitive keys', () => {
  let daemon: Daemon;
  let directory: string;
  const open = (fragment = '') => openSignedIn(daemon, 'root', 'secret', fragment);
  /** Returns the page's markup and the values of its textareas, which aren't part of the markup. */
  const pageText = async ({ page }: OpenPage): Promise<string> =>
    (await page.content()) +
    (await page.evaluate('[...document.querySelectorAll("textarea")].map((field) => field.value).join()'));

  beforeAll(async () => {
    directory = scratch();
    const resource = (name: string, more = '') =>
      `[[template]]\nsrc = "${name}.tmpl"\ndest = "${directory}/${name}.conf"\nkeys = ["/${name}"]\n${more}\n`;
    writeFiles(directory, {
      'templates/db.tmpl': 'password {{base64Encode (getv "/db/password" "")}}\n',
      'templates/shared.tmpl': 'token {{getv "/shared/url" ""}}\n',
      'conf.d/all.toml': resource('db', 'mode = "0600"') + resource('shared'),
    });
    // The only reports are those of the test.
    daemon = await Daemon.start({ args: ['--confdir', directory, '--name=ams-1', '--report=false'] });
    await put(daemon, '/web/port', '8080');
    // No file reads these two.
    await put(daemon, '/other/apiToken', MARKER);
    await put(daemon, '/other/pem', `${MARKER} -----BEGIN PRIVATE KEY-----`);
    for (const version of ['old', 'new']) {
      await put(daemon, '/shared/url', `${MARKER}-token-${version}`);
      await put(daemon, '/db/password', `${MARKER}-${version}\nsecond line`);
    }
    await writeReports(daemon, [
      {
        name: 'ams-1',
        files: [`${directory}/db.conf`, `${directory}/shared.conf`],
        subtrees: ['/db', '/shared'],
      },
      { name: 'fra-1', files: ['/etc/token'], subtrees: ['/shared'], sensitive: ['/shared'] },
    ]);
    for (const args of [
      ['user', 'add', 'root:secret'],
      ['user', 'grant-role', 'root', 'root'],
      ['auth', 'enable'],
    ])
      expect(await daemon.confetctl(...LONG_TIMEOUT_FLAGS, ...args)).toMatchObject({ code: 0 });
  });
  afterAll(() => daemon.stop());

  test('are masked in changes, diffs and the undo dialog until they are revealed, even if they are sensitive only on another host', async () => {
    await using opened = await open();
    const { page } = opened;
    await page.getByText('8080').waitFor();
    const row = (key: string) => page.getByRole('row').filter({ hasText: key }).first();
    await row('/db/password').getByRole('button', { name: 'Diff' }).click();
    await page.getByText('Not shown: the file is sensitive').waitFor({ timeout: 60_000 });
    await row('/shared/url').getByRole('button', { name: 'Diff' }).click();
    await page.getByRole('button', { name: 'Show diff' }).waitFor();
    await row('/db/password').getByRole('button', { name: 'Undo…' }).click();
    await page.getByText('will be restored to').waitFor();
    expect(await pageText(opened)).not.toContain(MARKER);
    await page.getByRole('button', { name: 'Cancel' }).click();
    await page.getByRole('button', { name: 'Show the value of /db/password' }).first().click();
    await page.locator('code').getByText(`${MARKER}-new`).waitFor();
    expect(await pageText(opened)).not.toContain(`${MARKER}-token`);
    await page.getByRole('button', { name: 'Show diff' }).click();
    await page
      .locator('ins')
      .filter({ hasText: `${MARKER}-token-new` })
      .waitFor();
  });

  test('are masked in the list of keys, the history and the editor, and are not searched', async () => {
    await using opened = await open('#keys=/db/password');
    const { page } = opened;
    await page.getByRole('link', { name: 'password ••••••' }).waitFor();
    await page.getByRole('button', { name: 'Restore…' }).waitFor();
    expect(await pageText(opened)).not.toContain(MARKER);
    for (const name of ['Restore…', 'Edit', 'Delete…']) {
      await page.getByRole('button', { name }).click();
      await page.getByRole('button', { name: 'Cancel' }).waitFor();
      expect(await pageText(opened)).not.toContain(MARKER);
      await page.getByRole('button', { name: 'Cancel' }).click();
    }
    await page.getByRole('searchbox').fill('hunter');
    await page.getByText(/^0 of \d+ keys/).waitFor();
    await page.getByRole('button', { name: 'Show value' }).click();
    await page
      .locator('pre.value')
      .filter({ hasText: `${MARKER}-new` })
      .waitFor();
    await page.getByRole('button', { name: 'Hide value' }).click();
    await page.getByRole('button', { name: 'Show value' }).waitFor();
    expect(await pageText(opened)).not.toContain(MARKER);
  });

  test('are the only ones that a search masks, and its list follows a save', async () => {
    await using opened = await open('#keys=/web/port');
    const { page } = opened;
    await page.getByRole('searchbox').fill('/');
    await page.getByRole('link', { name: '/db/password ••••••' }).waitFor();
    await page.getByRole('link', { name: '/web/port 8080' }).waitFor();
    expect(await pageText(opened)).not.toContain(MARKER);
    await page.getByRole('button', { name: 'Edit' }).click();
    await page.getByRole('textbox').fill('9090');
    await page.getByRole('button', { name: 'Save', exact: true }).click();
    await page.getByRole('link', { name: '/web/port 9090' }).waitFor();
  });
});
