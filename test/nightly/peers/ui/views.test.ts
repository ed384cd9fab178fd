import { chmodSync, writeFileSync } from 'node:fs';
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
import { claimPort, Daemon, scratch, spawnConfetd, writeFiles } from '../../../support/daemon.ts';

useBrowser();

const MARKER = 'hunter2';
const base64 = (text: string) => Buffer.from(text).toString('base64');

describe.skipIf(CHROMIUM === undefined)('files, hooks, members and leases', () => {
  let daemon: Daemon;
  let directory: string;
  const fileView = (name: string) => `#file=m1${directory}/${name}.conf`;
  /** From the link of --demo. Without it or a user, the daemon sends no texts. */
  let pageToken: string;
  const openFile = async (name: string) => {
    const opened = await openPage(`${daemon.url}/ui#token=${pageToken}`);
    await opened.page.waitForURL(`${daemon.url}/ui`);
    await opened.page.goto(`${daemon.url}/ui${fileView(name)}`);
    return opened;
  };
  /** The whole response, with its texts decoded, because the page might merely hide what it has received. */
  const explain = async (name: string, token = '') => {
    const response = await callGateway(
      daemon,
      'render/why',
      { dest: `${directory}/${name}.conf`, texts: true },
      token,
      { 'confetd-page-token': pageToken },
    );
    return JSON.stringify(response, (key, value) =>
      key === 'text' ? Buffer.from(value, 'base64').toString() : value,
    );
  };
  const putLeased = (lease: number, keys: readonly string[]) =>
    callGateway(daemon, 'kv/txn', {
      success: keys.map((key) => ({ request_put: { key: base64(key), lease } })),
    });

  beforeAll(async () => {
    directory = scratch();
    // Otherwise, other accounts can't read the files, which makes all of them sensitive.
    chmodSync(directory, 0o755);
    const resource = (name: string, more = '') =>
      `[[template]]\nsrc = "${name}.tmpl"\ndest = "${directory}/${name}.conf"\nkeys = ["/${name}"]\n${more}\n`;
    writeFiles(directory, {
      'templates/web.tmpl': '# <b>Grüße</b>\n1\n2\n3\n4\nport {{getv "/web/port" "80"}}\n',
      'templates/db.tmpl': `password ${MARKER}\n`,
      'templates/env.tmpl': `{{fileExists "/"}} {{getenv "UNSET" (print "hunter" 2)}}\n`,
      'templates/big.tmpl': `x${'ü'.repeat(200_000)}`,
      'templates/chosen.tmpl': '{{include "header.inc"}}{{include (getv "/chosen/name" "header.inc")}}',
      'templates/header.inc': '# header\n',
      'templates/edited.tmpl': 'original\n',
      'conf.d/files.toml': [
        resource('web', 'check_cmd = "! grep odd {{.src}}"'),
        resource('db', 'mode = "0600"'),
        resource('env'),
        resource('big'),
        resource('chosen'),
        resource('edited', 'on_drift = "report"'),
      ].join(''),
      'conf.d/notify.toml':
        '[[hook]]\nkeys = ["/web"]\ncommand = "true"\n[[hook]]\nkeys = ["/jobs"]\ncommand = "false"\n',
    });
    daemon = await Daemon.start({ args: ['--demo', '--name', 'm1', '--confdir', directory] });
    pageToken = (await daemon.process.printed(/#token=\w{32}/)).slice(-32);
    expect(await daemon.confetctl('put', '--wait', '/web/port', '8080')).toMatchObject({ code: 0 });
    for (const ID of [0xa1, 0xb2]) await callGateway(daemon, 'lease/grant', { ID, TTL: 3_600 });
    await putLeased(0xa1, ['/web/servers/1', '/team/a']);
    await putLeased(0xb2, ['/team/b']);
  });
  afterAll(() => daemon.stop());

  test('the page of a file shows the file in place and its template, and follows both', async () => {
    await using opened = await openFile('web');
    const { page } = opened;
    const file = () => page.getByRole('region', { name: 'File on disk' }).textContent();
    expect(await file()).toBe('# <b>Grüße</b>\n1\n2\n3\n4\nport 8080\n');
    const template = page.getByRole('region', { name: /^Template/ });
    expect(await template.textContent()).toContain('port {{getv "/web/port" "80"}}');
    await put(daemon, '/web/port', 'odd');
    await page.getByRole('heading', { name: 'Rejected change' }).waitFor();
    expect(await file()).toContain('port 8080');
    await expectAccessible(page, 'file');
    await put(daemon, '/web/port', '81');
    await expect.poll(file, POLL_OPTIONS).toContain('port 81');
    writeFiles(directory, { 'templates/web.tmpl': 'listen {{getv "/web/port"}}\n' });
    await expect.poll(file, POLL_OPTIONS).toBe('listen 81\n');
    expect(await template.textContent()).toContain('listen');
  });

  test('without the link of --demo, neither the file nor its template is shown', async () => {
    await using opened = await openPage(`${daemon.url}/ui${fileView('web')}`);
    await opened.page
      .locator('section:has(> h2:text-is("File on disk"))')
      .getByText('To see it, open the link')
      .waitFor();
    expect(await opened.page.getByRole('region', { name: /^Template/ }).count()).toBe(0);
  });

  test("an include with a computed name doesn't reveal the templates of other files", async () => {
    const response = await explain('chosen');
    expect(response).not.toContain(MARKER);
    expect(JSON.parse(response).templates).toMatchObject([
      { path: `${directory}/templates/chosen.tmpl` },
      { text: '# header\n' },
    ]);
  });

  test('a large file is truncated', async () => {
    await using opened = await openFile('big');
    await opened.page.getByText('Only the first 262,144 of 400,001 bytes are shown.').first().waitFor();
    expect(await opened.page.getByRole('region', { name: 'File on disk' }).textContent()).toMatch(/^xü+$/);
  });

  test("a file isn't sent if it is sensitive, reads variables, or has content from elsewhere", async () => {
    writeFileSync(`${directory}/edited.conf`, `original\n${'\n'.repeat(10)}`);
    expect(await explain('edited')).toContain('"omitted":"FOREIGN"');
    writeFileSync(`${directory}/edited.conf`, 'original\n');
    chmodSync(`${directory}/edited.conf`, 0o600);
    expect(await explain('edited')).toContain('"omitted":"SENSITIVE"');
    chmodSync(`${directory}/edited.conf`, 0o644);
    await using opened = await openFile('web');
    for (const [name, notice] of [
      ['db', 'Neither the file nor its template is shown'],
      ['env', 'may contain secrets of its host'],
    ] as const) {
      await opened.page.goto(`${daemon.url}/ui${fileView(name)}`);
      await opened.page.locator('section:has(> h2:text-is("File on disk"))').getByText(notice).waitFor();
      expect(await explain(name)).not.toContain(MARKER);
    }
  });

  test('hooks are listed with their keys and states', async () => {
    await put(daemon, '/jobs/1', 'x');
    await using opened = await openPage(`${daemon.url}/ui`);
    const { page } = opened;
    const rows = () => page.getByRole('table', { name: 'Hooks' }).locator('tbody tr').allTextContents();
    const expected = ['notify#2/jobsfailed', 'notify#1/webup to date'];
    await expect.poll(rows, POLL_OPTIONS).toEqual(expected);
    await expectAccessible(page, 'overview');
    await page.locator('.grid').getByRole('link', { name: 'm1', exact: true }).click();
    await page.getByRole('heading', { name: 'm1', exact: true }).waitFor();
    expect(await rows()).toEqual(expected);
    await expectAccessible(page, 'host');
    await page.getByRole('button', { name: 'Help' }).click();
    await expectAccessible(page, 'help');
  });

  test('members and leases are listed, also through a proxy', async () => {
    const url = `http://127.0.0.1:${await claimPort()}`;
    const proxy = spawnConfetd([
      ...['--proxy', 'on', '--initial-cluster', `m1=http://127.0.0.1:${daemon.peerPort}`],
      ...['--listen-client-urls', url, '--data-dir', scratch(), '--no-render'],
    ]);
    try {
      await expect.poll(async () => (await fetch(`${url}/ui`)).status, POLL_OPTIONS).toBe(200);
      await using opened = await openPage(url);
      const { page } = opened;
      await page.getByRole('link', { name: 'Cluster' }).click();
      await page.getByRole('row', { name: /^m1 leader [\da-f]+ http:/ }).waitFor();
      await page.getByRole('row', { name: /^0+a1 3,\d+ of 3,600 s \/team\/a \/web\/servers\/1$/ }).waitFor();
      await page.getByRole('row', { name: /^0+b2 .* \/team\/b$/ }).waitFor();
      await expectAccessible(page, 'cluster');
    } finally {
      await proxy.end('SIGTERM');
    }
  });

  test('of many leases and keys only the first are loaded, and a prefix finds the others', async () => {
    await Promise.all(
      Array.from({ length: 101 }, async (_, index) => {
        const ID = 1_000 + index;
        await callGateway(daemon, 'lease/grant', { ID, TTL: 3_600 });
        await putLeased(
          ID,
          Array.from({ length: 100 }, (_key, key) => `/many/${ID}/${key}`),
        );
      }),
    );
    await using opened = await openPage(`${daemon.url}/ui#cluster`);
    const { page } = opened;
    await page.getByText('Only the first 10,000 keys were searched. 50 more leases were found.').waitFor();
    const rows = page.getByRole('table', { name: 'Leases' }).locator('tbody tr');
    expect(await rows.count()).toBe(50);
    expect(await rows.last().textContent()).toMatch(/and 90 more$/);
    await page.getByRole('searchbox').fill('/team/b');
    await expect
      .poll(() => rows.allTextContents(), POLL_OPTIONS)
      .toEqual([expect.stringMatching(/b2.*\/team\/b$/)]);
  });

  test('a user sees only the leases and files of readable keys', async () => {
    for (const args of [
      ['user', 'add', 'root:secret'],
      ['user', 'grant-role', 'root', 'root'],
      ['role', 'add', 'web'],
      ['role', 'grant-permission', 'web', 'read', '/web', '--prefix'],
      ['role', 'grant-permission', 'web', 'read', '/env', '--prefix'],
      ['role', 'grant-permission', 'web', 'read', '/_confetd/', '--prefix'],
      ['user', 'add', 'web:pass'],
      ['user', 'grant-role', 'web', 'web'],
      ['auth', 'enable'],
    ])
      expect(await daemon.confetctl(...LONG_TIMEOUT_FLAGS, ...args)).toMatchObject({ code: 0 });
    await using opened = await openSignedIn(daemon, 'web', 'pass', '#cluster');
    const { page } = opened;
    await page.getByRole('row', { name: /^m1 leader/ }).waitFor();
    const rows = page.getByRole('table', { name: 'Leases' }).locator('tbody tr');
    await expect
      .poll(() => rows.allTextContents(), POLL_OPTIONS)
      .toEqual([expect.stringMatching(/a1.* s\/web\/servers\/1$/)]);
    await expectAccessible(page, 'cluster-user');
    await page.getByRole('searchbox').fill('/team');
    await page.getByText('No key with a lease was found.').waitFor();
    expect(await page.getByRole('alert').count()).toBe(0);

    const { token } = await callGateway(daemon, 'auth/authenticate', { name: 'web', password: 'pass' });
    expect(await explain('env', token)).toContain(MARKER);
    await expect(explain('big', token)).rejects.toThrow('permission denied');
  });
});
