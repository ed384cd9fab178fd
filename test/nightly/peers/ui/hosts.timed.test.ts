import { hostname } from 'node:os';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { CHROMIUM, expectAccessible, openPage, POLL_OPTIONS, useBrowser } from '../../../e2e/ui/browser.ts';
import { put, writeReports } from '../../../e2e/ui/fleet.ts';
import { Daemon, scratch, writeFiles } from '../../../support/daemon.ts';
import { reportedFile } from '../../../support/file-status.ts';
import { expectFasterThan } from '../../../support/timing.ts';

useBrowser();

const CERTIFICATE = 'nginx: [emerg] cannot load certificate "/etc/ssl/2026.pem"';

/** A file in conf.d whose check rejects the value `odd`. */
const WEB = (directory: string) => ({
  'templates/web.tmpl': 'web {{getv "/web" ""}}\nnote {{getv "/note" ""}}\n',
  'conf.d/web.toml': `[template]
src = "web.tmpl"
dest = "${directory}/web.conf"
keys = ["/web", "/note"]
check_cmd = "if grep -q odd {{.src}}; then echo '<b>odd</b> is unknown'; exit 1; fi"
`,
});

describe.skipIf(CHROMIUM === undefined)('the page of a single member', () => {
  let daemon: Daemon;
  let directory: string;
  beforeAll(async () => {
    directory = scratch();
    writeFiles(directory, WEB(directory));
    daemon = await Daemon.start({ args: ['--confdir', directory, '--demo'] });
  });
  afterAll(() => daemon.stop());

  test('shows a rejected change with its cause, and the recovery, without a reload', async () => {
    await using opened = await openPage(`${daemon.url}/ui`);
    const { page } = opened;
    await page.getByRole('heading', { name: `The file is up to date on ${hostname()}` }).waitFor();
    await put(daemon, '/web', 'odd');
    await page.getByRole('heading', { name: `1 file failed on ${hostname()}` }).waitFor();
    expect(await page.title()).toBe(`1 file failed on ${hostname()} · confetd`);
    const problem = page.getByRole('article');
    // HTML in the output of a command is text.
    expect(await problem.textContent()).toContain('<b>odd</b> is unknown');
    expect(await problem.getByRole('link', { name: '/web', exact: true }).getAttribute('href')).toBe(
      '#keys=/web',
    );
    // A later change of the same file isn't the cause.
    await put(daemon, '/note', 'harmless');
    await page.getByRole('row').filter({ hasText: '/note new → harmless' }).waitFor();
    await expect.poll(() => problem.getByRole('link', { name: '/note' }).count(), POLL_OPTIONS).toBe(0);
    expect(await problem.getByRole('heading').textContent()).toMatch(/after account \S+ changed \/web$/);
    await put(daemon, '/web', 'even');
    await page.getByRole('heading', { name: `The file is up to date on ${hostname()}` }).waitFor();
  });

  test('shows the diff of each change, and loads older changes', async () => {
    for (let index = 0; index < 50; index++) await put(daemon, `/old/${index}`, 'x');
    await put(daemon, '/web', 'new');
    // Without users, only the link of --demo shows diffs.
    await using opened = await openPage((await daemon.process.printed(/http:\S+#token=\w+\n/)).trim());
    const { page } = opened;
    const row = page.getByRole('row').filter({ hasText: /\/web\s+even\s+→\s+newaccount \S+web\.conf/ });
    await row.getByRole('button', { name: 'Diff' }).click();
    const diff = page.getByLabel(`Change of ${directory}/web.conf`);
    // The first preview starts a thread, which takes long on a busy machine.
    await diff.waitFor({ timeout: 60_000 });
    expect(await diff.locator('del, ins').allTextContents()).toEqual(['web even', 'web new']);

    const older = page.getByRole('button', { name: 'Older changes' });
    for (const [key, rows] of [
      ['/old/45', 10],
      ['/old/20', 40],
      ['/note', 70],
    ] as const) {
      await page.getByRole('link', { name: key, exact: true }).waitFor();
      expect(await page.locator('.changes tbody tr:not(.open)').count()).toBeLessThanOrEqual(rows);
      await older.click();
    }
    await page.getByText('No older changes are available').waitFor();
  });

  test('keeps its content while the connection is lost, and reconnects when the daemon is back', async () => {
    await using opened = await openPage(`${daemon.url}/ui`);
    const { page } = opened;
    await page.getByRole('heading', { name: 'up to date' }).waitFor();
    await daemon.stop();
    await page
      .getByRole('alert')
      .filter({ hasText: `No connection to ${hostname()} since` })
      .waitFor();
    await page.getByRole('heading', { name: 'up to date' }).waitFor();
    await expectAccessible(page, 'connection-lost');
    await daemon.restart();
    await page.getByRole('button', { name: 'Retry now' }).click();
    await page.getByRole('alert').waitFor({ state: 'detached' });
  });

  test('reloads after an upgrade of its host, but not while the user is editing', async () => {
    await using opened = await openPage(`${daemon.url}/ui#keys=/web`);
    const { page } = opened;
    const reconnect = async () => {
      const scriptResponse = page.waitForResponse('**/ui/page.js');
      await page.evaluate("dispatchEvent(new Event('online'))");
      await scriptResponse;
    };
    await reconnect();
    let loads = 0;
    page.on('load', () => loads++);
    // This comes first, because an earlier request for the script may still be on its way.
    await page.evaluate("document.body.append(document.createElement('textarea'))");
    await page.route('**/ui/page.js', async (route) => {
      const response = await route.fetch();
      await route.fulfill({ response, headers: { ...response.headers(), etag: '"newer"' } });
    });
    await reconnect();
    // The page may not have handled the first response yet.
    await reconnect();
    expect(loads).toBe(0);
    // One call, because the page may reload at any time once the textarea is gone.
    await page.evaluate("document.querySelector('textarea').remove(); dispatchEvent(new Event('online'))");
    await expect.poll(() => loads, POLL_OPTIONS).toBe(1);
  });

  test('is small', async () => {
    const files = ['/ui', '/ui/page.js', '/ui/page.css'].map(async (path) => {
      const response = await fetch(daemon.url + path);
      expect(response.headers.get('content-security-policy')).toContain(
        "default-src 'none'; script-src 'self'",
      );
      return gzipSync(await response.text()).length;
    });
    // A new TCP connection delivers 10, 20 and 40 packets of 1,460 bytes in its first three round trips. A larger page
    // would need a fourth.
    expect((await Promise.all(files)).reduce((sum, size) => sum + size)).toBeLessThan(70 * 1460);
  });

  test('is shown at / to browsers only', async () => {
    await using opened = await openPage(daemon.url);
    await opened.page.getByRole('heading', { name: 'up to date' }).waitFor();
    expect((await fetch(daemon.url)).status).toBe(404);
    expect((await fetch(daemon.url, { method: 'POST', headers: { accept: 'text/html' } })).status).toBe(404);
  });
});

describe.skipIf(CHROMIUM === undefined)('many hosts', () => {
  let daemon: Daemon;
  beforeAll(async () => {
    daemon = await Daemon.start({ args: ['--confdir', scratch(), '--report=false'] });
  });
  afterAll(() => daemon.stop());

  const files = [
    '/etc/nginx/nginx.conf',
    '/etc/haproxy/haproxy.cfg',
    ...Array.from({ length: 198 }, (_, index) => `/etc/nginx/sites/${index}.conf`),
  ];
  const author = { user: 'alice', certificate: '', member: 'm1', isInternal: false };
  const cause = { key: '/web/cert', revision: 1, deleted: false, author, at: Date.now() - 120_000 };
  const failedFiles = ['/etc/nginx/sites/7.conf', '/etc/nginx/sites/8.conf'].map((dest) =>
    reportedFile(dest, 'failed', 'CheckFailed', `Config check failed: exit 1: ${dest}: ${CERTIFICATE}`, {
      revision: 1,
      subtrees: ['/web'],
      cause,
    }),
  );

  const HOSTS = Array.from({ length: 50 }, (_, index) => ({
    name: `web${index}`,
    files,
    problemFiles: index === 3 || index === 4 ? failedFiles : [],
    presence: index === 5 ? ('offline' as const) : ('running' as const),
  }));

  test('with 200 files each fit on the page, and identical problems are grouped', async () => {
    await using opened = await openPage(`${daemon.url}/ui`);
    const { page } = opened;
    await page.getByRole('heading', { name: 'No files yet' }).waitFor();
    await expectAccessible(page, 'no-files');
    await writeReports(daemon, HOSTS);
    await page.getByRole('heading', { name: '2 problems on 3 hosts' }).waitFor();
    // The reports arrive one after another.
    await page.getByText('50 hosts: 2 failed, 1 offline, 47 up to date').waitFor();
    const [problem, offline] = await page.getByRole('article').allTextContents();
    expect(problem).toMatch(/^2 files failed on web3 and web4 \d+ min ago, after alice changed \/web\/cert/);
    expect(problem).toContain(CERTIFICATE);
    expect(offline).toContain('web5 is offline');
    await page.getByText(/^web5 is offline (just now|\d+ (s|min) ago)$/).waitFor();

    const rows = page.getByRole('row');
    await expect.poll(() => rows.filter({ hasText: '47 hosts identical' }).count(), POLL_OPTIONS).toBe(1);
    await expectAccessible(page, 'many-hosts');
    await page.getByRole('button', { name: /^Show all/ }).click();
    await expect.poll(() => rows.count(), POLL_OPTIONS).toBeGreaterThan(50);
    // "/" selects the search, which also finds files.
    await page.keyboard.press('/');
    await page.keyboard.type('web42');
    await expect.poll(() => page.locator('.grid tbody tr').count(), POLL_OPTIONS).toBe(1);
    await page.getByRole('link', { name: 'web42' }).click();
    await page.getByRole('heading', { name: 'web42' }).waitFor();
    await expect
      .poll(
        () => page.getByRole('listitem').filter({ hasText: '/etc/nginx/sites/7.conf' }).count(),
        POLL_OPTIONS,
      )
      .toBe(1);
  });

  test('are named on the page of a file, with the state that they have reported', async () => {
    await using opened = await openPage(`${daemon.url}/ui#file=web3${failedFiles[0]?.dest}`);
    const { page } = opened;
    await page.getByRole('heading', { name: 'Failed' }).waitFor();
    await page.getByText(CERTIFICATE).waitFor();
    const others = page.getByRole('navigation', { name: 'The same file on other hosts' });
    expect(await others.getByRole('link').count()).toBe(16);
    expect(await others.getByRole('link', { name: 'web4 failed' }).count()).toBe(1);
    await page.getByText(`confetctl why --local ${failedFiles[0]?.dest}`).waitFor();
    await page.getByText('The file, its template and its history are available only on web3.').waitFor();
    await expectAccessible(page, 'remote-file');
    await page.goto(`${daemon.url}/ui#file=web3/etc/unknown`);
    await page.getByText("The report of web3 doesn't say what state this file is in.").waitFor();
  });

  test("can be reached by the arrow keys, while Tab stops only at files that aren't up to date", async () => {
    await using opened = await openPage(`${daemon.url}/ui`);
    const { page } = opened;
    await page.locator('.grid a.failed').first().focus();
    const focused = () => page.evaluate('document.activeElement.closest("tr").textContent');
    const first = await focused();
    await page.keyboard.press('ArrowDown');
    expect(await focused()).not.toBe(first);
    await page.keyboard.press('ArrowUp');
    await page.keyboard.press('ArrowLeft');
    expect(await page.evaluate('document.activeElement.className')).toBe('badge up_to_date');
    await expect
      .poll(() => page.locator('.grid a.badge.up_to_date[tabindex="0"]').count(), POLL_OPTIONS)
      .toBe(0);
  });

  test("fit on a phone, where a host lists only the files that aren't up to date", async () => {
    await using opened = await openPage(`${daemon.url}/ui`, { viewport: { width: 380, height: 800 } });
    const { page } = opened;
    await page.getByRole('heading', { name: '2 problems on 3 hosts' }).waitFor();
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(380);
    const row = page.locator('.grid tbody tr').filter({ hasText: 'web3' });
    expect(await row.locator('a.badge:visible').allTextContents()).toEqual(['…/sites/ 2 failed']);
    await row.getByRole('button', { name: '198 up to date' }).click();
    expect(await row.locator('a.badge:visible').count()).toBe(3);
  });

  test("aren't counted for a change whose files are unknown, nor for one that was undone", async () => {
    await put(daemon, '/web/cert', 'refused');
    await put(daemon, '/web/cert', 'undone');
    await using opened = await openPage(`${daemon.url}/ui`);
    const rows = opened.page.locator('.changes tr');
    await rows.filter({ hasText: /refused → undone/, hasNotText: /superseded|\d of \d+ hosts/ }).waitFor();
    await rows.filter({ hasText: /new → refused.*superseded/ }).waitFor();
  });

  test('show the files that they report as pending, and why', async () => {
    const reason = 'waits for a slot in the rollout of nginx';
    const problemFiles = [reportedFile('/etc/nginx/nginx.conf', 'pending', 'RolloutWait', reason)];
    // The others catch up with the last test's changes.
    await writeReports(daemon, [...HOSTS, { name: 'web9', files, problemFiles }]);
    await using opened = await openPage(`${daemon.url}/ui`);
    const { page } = opened;
    await page.getByText('1 pending', { exact: true }).waitFor();
    await page.getByRole('link', { name: 'nginx.conf pending' }).click();
    await page.getByText(reason).waitFor();
  });

  test('show the warnings of their files', async () => {
    const [dest = ''] = files;
    const warnings = [{ dest, reason: { code: 'Unverified', message: 'nginx gives no proof' } }] as const;
    await writeReports(daemon, [{ name: 'web9', files, details: { warnings } }]);
    await using opened = await openPage(`${daemon.url}/ui#file=web9${dest}`);
    await opened.page.getByText('Warning: nginx gives no proof').waitFor();
  });

  test('have totals and versions, and the page reads equal records from only one of them', async () => {
    await using opened = await openPage('about:blank');
    const { page } = opened;
    const keys = new Set<string>();
    page.on('request', (request) => {
      for (const [, key = ''] of (request.postData() ?? '').matchAll(/"key":"(.*?)"/g)) keys.add(atob(key));
    });
    await page.goto(`${daemon.url}/ui`);
    await page.getByText('confetd 1.0.0. Configuration 3f2a9c1b7d40.').waitFor();
    await writeReports(daemon, [
      { name: 'web10', files, presence: 'stopped' },
      { name: 'web11', files, summary: { digest: '000000000000' } },
    ]);
    await put(daemon, '/_confetd/hosts/copy', '{}');
    await page
      .getByText('50 hosts: 2 failed, 1 offline, 1 stopped, 46 up to date. Stopped: web10.')
      .waitFor();
    await page.getByText('The hosts have 2 different configurations').click();
    await page.getByRole('listitem').filter({ hasText: '000000000000 web11' }).waitFor();
    await page.getByText('Warning: /_confetd/hosts/copy is ignored: it has no lease').waitFor();
    await expectAccessible(page, 'drift');
    expect([...keys].filter((key) => /^\/_confetd\/(details|resources)/.test(key)).sort()).toEqual([
      '/_confetd/details/web3',
      '/_confetd/details/web9',
      '/_confetd/resources/web0',
    ]);
  });

  test('are still shown if a report has an impossible time, or if a part of the page fails', async () => {
    // The page names no cause whose key has changed since, as /web/cert has.
    const problemFiles = failedFiles.map((file) => ({
      ...file,
      cause: { ...cause, key: '/web/key', at: 1e20 },
    }));
    await writeReports(daemon, [{ name: 'web3', files, problemFiles }]);
    await using opened = await openPage('about:blank');
    const { page } = opened;
    // The page logs the errors that it catches.
    await page.addInitScript('console.error = () => {}');
    await page.route('**/history/changes', async (route) => {
      const text = await (await route.fetch()).text();
      await route.fulfill({ body: text.replaceAll(/"time_ms":"\d+"/g, '"time_ms":"1e20"') });
    });
    await page.goto(`${daemon.url}/ui`);
    await page.getByText("The recent changes can't be shown").waitFor();
    await page.getByText("The offline hosts can't be shown").waitFor();
    await page
      .getByRole('heading', { name: '2 files failed on web3 and web4 after alice changed' })
      .waitFor();
    await page.getByRole('heading', { name: 'Files on each host' }).waitFor();
  });

  test("10,000 changes a minute don't freeze the page", async () => {
    await using opened = await openPage(`${daemon.url}/ui`);
    const { page } = opened;
    await page.getByRole('heading', { name: '2 problems on 3 hosts' }).waitFor();
    // The longest time in which the page can't respond.
    await page.evaluate(`
      window.longest = 0;
      new PerformanceObserver((list) => {
        for (const { duration } of list.getEntries()) window.longest = Math.max(window.longest, duration);
      }).observe({ type: 'longtask' });
    `);
    for (let index = 0; index < 500; index++) await put(daemon, `/busy/${index % 10}`, String(index));
    await page
      .getByRole('row')
      .filter({ hasText: /\/busy\/9 .*499/ })
      .waitFor();
    expectFasterThan(500, await page.evaluate<number>('window.longest'));
  });
});
