import { chmodSync, readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  CHROMIUM,
  expectAccessible,
  LONG_TIMEOUT_FLAGS,
  openPage,
  POLL_OPTIONS,
  useBrowser,
} from '../../../e2e/ui/browser.ts';
import { callGateway, put } from '../../../e2e/ui/fleet.ts';
import { Daemon, directoryWith, scratch, writeFiles } from '../../../support/daemon.ts';
import { peer } from '../../../support/peers.ts';

useBrowser();

const LINK = /http:\S+\/ui#token=[0-9a-f]{32}\n/;
const linkOf = async (daemon: Daemon) => (await daemon.process.printed(LINK)).trim();
const base64 = (text: string) => Buffer.from(text).toString('base64');
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const valueField = (page: Page) => page.getByLabel('Value', { exact: true });

describe.skipIf(CHROMIUM === undefined)('the link of --demo', () => {
  test('lets the page change keys until the daemon stops, and its token stays out of URLs and the log', async () => {
    const daemon = await Daemon.start({ args: ['--demo', '--confdir', scratch(), '--log-level', 'debug'] });
    const link = await linkOf(daemon);
    await using opened = await openPage(`${daemon.url}/ui#token=${'0'.repeat(32)}`);
    const { page } = opened;
    await button(page, 'Read-only').click();
    await page.getByRole('dialog').getByText('open the link that npm start').waitFor();
    await expectAccessible(page, 'read-only-demo');
    await button(page, 'Close').click();

    const urls: string[] = [];
    page.on('request', (request) => urls.push(request.url()));
    await page.goto(link);
    await button(page, 'Read-only').waitFor({ state: 'detached' });
    expect(page.url()).toBe(`${daemon.url}/ui`);
    await page.getByRole('link', { name: 'Keys', exact: true }).first().click();
    await page.reload();
    await button(page, 'New key').waitFor();
    expect([...urls, daemon.process.stderr].join()).not.toContain(link.slice(-32));
    expect(await page.context().cookies()).toEqual([]);

    await daemon.stop();
    await daemon.restart();
    expect(await linkOf(daemon)).not.toBe(link);
    await page.locator('main').getByText('Each start prints a new one').waitFor();
    expect(await button(page, 'New key').count()).toBe(0);
    await daemon.stop();
  });

  test('is no way around users, or for other web sites', async () => {
    const daemon = await Daemon.start({ args: ['--demo', '--confdir', scratch()] });
    const link = await linkOf(daemon);
    const post = async (path: string, request: object, headers = {}) => {
      const response = await fetch(`${daemon.url}/v3/${path}`, {
        method: 'POST',
        headers: { 'confetd-page-token': link.slice(-32), ...headers },
        body: JSON.stringify(request),
      });
      return response.ok;
    };
    const key = base64('/a');
    const preview = (headers = {}) => post('render/preview', { keys: [{ key }] }, headers);
    expect(await preview()).toBe(true);
    expect(await preview({ 'confetd-page-token': link.slice(-31) })).toBe(false);
    expect(await preview({ origin: 'http://example.com' })).toBe(false);
    for (const args of [
      ['user', 'add', 'root:secret'],
      ['user', 'grant-role', 'root', 'root'],
      ['auth', 'enable'],
    ])
      expect(await daemon.confetctl(...LONG_TIMEOUT_FLAGS, ...args)).toMatchObject({ code: 0 });
    expect([await preview(), await post('kv/put', { key })]).toEqual([false, false]);
    await using opened = await openPage(link);
    await opened.page.getByRole('heading', { name: 'Sign in' }).waitFor();
    await expectAccessible(opened.page, 'sign-in');
    await daemon.stop();
  });

  test('is not printed into a log on standard output', async () => {
    const daemon = await Daemon.start({
      args: ['--demo', '--confdir', scratch(), '--log-outputs', 'stdout'],
    });
    expect(await daemon.confetctl('put', '--wait', '/a', '1')).toMatchObject({ code: 0 });
    await daemon.stop();
    expect(daemon.process.output).not.toContain('token=');
  });

  test('does not exist without --demo, and the page says how to create a user', async () => {
    const daemon = await Daemon.start({ args: ['--confdir', scratch()] });
    await using opened = await openPage(`${daemon.url}/ui#token=`);
    await opened.page.goto(`${daemon.url}/ui#keys`);
    await opened.page.locator('main').getByText('confetctl auth enable').waitFor();
    await expectAccessible(opened.page, 'read-only');
    await daemon.stop();
    expect(daemon.process.output).not.toContain('token=');
  });
});

test.skipIf(CHROMIUM === undefined)('the page shows a skipped key, and refuses to save one', async () => {
  const cwd = scratch();
  writeFiles(cwd, {
    'templates/a.tmpl': '{{range validGets "/ports/*" "port"}}{{.Value}}{{end}}\n',
    'conf.d/a.toml': '[template]\nsrc = "a.tmpl"\ndest = "a.conf"\nkeys = ["/ports"]\n',
  });
  const daemon = await Daemon.start({ cwd, args: ['--demo', '--confdir', '.'] });
  await daemon.confetctl(...LONG_TIMEOUT_FLAGS, 'put', '--wait', '--check=false', '/ports/bad', 'nope');
  await using opened = await openPage(await linkOf(daemon));
  const { page } = opened;
  await page.getByRole('heading', { name: `1 file has a problem on ${hostname()}` }).waitFor();
  await page.getByRole('article').getByText('no key of "/ports/*" is valid').waitFor();
  await daemon.confetctl('put', '/ports/good', '80');
  await page
    .getByRole('heading', { name: `The file is up to date on ${hostname()}, with warnings` })
    .waitFor();
  await page
    .getByRole('article')
    .filter({ hasText: 'a.conf has a warning' })
    .getByText('skipped "/ports/bad"')
    .waitFor();

  await page.goto(`${daemon.url}/ui#keys=/ports/bad`);
  await page.getByText(`this key is skipped on ${hostname()}`).waitFor();
  await button(page, 'Edit').click();
  await valueField(page).fill('still no port');
  await page.getByText('skips the new value').waitFor();
  await button(page, 'Save').click();
  await button(page, 'Save anyway').waitFor();
  expect((await daemon.confetctl('get', '--print-value-only', '/ports/bad')).stdout).toBe('nope\n');
  await daemon.stop();
});

test.skipIf(CHROMIUM === undefined)(
  "a value that would be syntax isn't saved, but one of two is repaired",
  async () => {
    const cwd = scratch();
    writeFiles(cwd, {
      'conf.d/a.toml': '[template]\nsrc = "a.hbs"\ndest = "a.conf"\nkeys = ["/names"]\n',
      'conf.d/hook.toml': '[[hook]]\nname = "notify"\nkeys = ["/names"]\ncommand = "true"\n',
      'templates/a.hbs': '{{#each (gets "/names/*")}}name {{value}};{{/each}}',
    });
    const daemon = await Daemon.start({ cwd, args: ['--demo', '--confdir', '.'] });
    for (const key of ['/names/a', '/names/b']) await put(daemon, key, 'one\ntwo');
    await using opened = await openPage(await linkOf(daemon));
    const { page } = opened;
    await page.goto(`${daemon.url}/ui#keys=/names/b`);
    await button(page, 'Edit').click();
    await valueField(page).fill('three\nfour');
    await page.getByText("can't be rendered", { exact: true }).waitFor({ timeout: 60_000 });
    await button(page, 'Save').click();
    await button(page, 'Save anyway').waitFor();
    expect((await daemon.confetctl('get', '--print-value-only', '/names/b')).stdout).toBe('one\ntwo\n');

    await valueField(page).fill('three');
    await page.getByRole('heading', { name: 'No file changes' }).waitFor();
    await page.getByText('The hook notify will run.').waitFor();
    await button(page, 'Save').click();
    await page.locator('pre.value').filter({ hasText: 'three' }).waitFor();
    await daemon.stop();
  },
);

describe.skipIf(CHROMIUM === undefined || peer('nginx') === undefined)('working with keys', () => {
  let daemon: Daemon;
  let nginxConf: string;
  const open = async (key?: string) => {
    const opened = await openPage(await linkOf(daemon));
    if (key !== undefined) await select(opened.page, key);
    return opened;
  };
  const select = (page: Page, key: string) => page.goto(`${daemon.url}/ui#keys=${key}`);
  const get = async (key: string) =>
    (await daemon.confetctl('get', '--print-value-only', key)).stdout.trimEnd();
  const revision = async () =>
    Number((await callGateway(daemon, 'kv/range', { key: 'AA==' })).header?.revision);
  const edit = async (page: Page, key: string, value: string) => {
    await select(page, key);
    await page.getByRole('heading', { name: key }).waitFor();
    await button(page, 'Edit').click();
    await valueField(page).fill(value);
  };

  beforeAll(async () => {
    const directory = scratch();
    nginxConf = `${directory}/nginx.conf`;
    writeFiles(directory, {
      'templates/nginx.tmpl': `pid nginx.pid;
error_log error.log;
events {}
http {
  access_log off;
  keepalive_timeout {{getv "/nginx/keepalive" "65"}};
}
`,
      'templates/db.tmpl': 'password {{getv "/db/password" ""}}\n',
      'conf.d/all.toml': `[[template]]
src = "nginx.tmpl"
dest = "${nginxConf}"
keys = ["/nginx"]
service = { name = "nginx", config = "${nginxConf}", pid_file = "${directory}/nginx.pid", log_file = "${directory}/error.log", options = "-p ${directory}" }
[[template]]
src = "db.tmpl"
dest = "${directory}/db.conf"
keys = ["/db"]
mode = "0600"
check_cmd = "if grep bad {{.src}}; then exit 1; fi"
`,
    });
    daemon = await Daemon.start({ args: ['--demo', '--confdir', directory] });
  });
  afterAll(() => daemon.stop());

  test('a new key is created, but never in place of an existing one', async () => {
    await put(daemon, '/app/taken', 'theirs');
    await using opened = await open('/app/taken');
    const { page } = opened;
    await button(page, 'New key').click();
    const name = page.getByLabel('Key', { exact: true });
    expect(await name.inputValue()).toBe('/app/');
    await name.fill('/app/taken');
    await page.getByText('This key already exists').waitFor();
    await name.fill('/app/raced');
    await valueField(page).fill('mine');
    await page.getByRole('heading', { name: 'No file changes' }).waitFor({ timeout: 60_000 });
    await expectAccessible(page, 'new-key');
    await put(daemon, '/app/raced', 'theirs');
    await button(page, 'Save').click();
    await page.getByRole('alert').filter({ hasText: '/app/raced is now theirs' }).waitFor();
    await name.fill('/app/größe');
    await button(page, 'Save').click();
    await page.getByRole('heading', { name: '/app/größe' }).waitFor();
    expect([await get('/app/größe'), await get('/app/raced')]).toEqual(['mine', 'theirs']);
  });

  test('JSON is shown formatted, and saved as it was typed', async () => {
    const json = (limit: number) => `{"id":12345678901234567890,"limit":${limit}}`;
    await put(daemon, '/app/json', json(1));
    await using opened = await open('/app/json');
    const { page } = opened;
    const formatted = (limit: number) => `{\n  "id": 12345678901234567890,\n  "limit": ${limit}\n}`;
    expect(await page.locator('pre.value').textContent()).toBe(formatted(1));
    await expectAccessible(page, 'json');
    await button(page, 'Show as stored').click();
    expect(await page.locator('pre.value').textContent()).toBe(json(1));
    await button(page, 'Edit').click();
    expect(await valueField(page).inputValue()).toBe(json(1));
    await valueField(page).fill('{"id":');
    await page.getByText("The stored value is JSON, but this one isn't").waitFor();
    await valueField(page).fill(json(2));
    await button(page, 'Save').click();
    await page.locator('pre.value').filter({ hasText: '"limit": 2' }).waitFor();
    expect(await get('/app/json')).toBe(json(2));
    await button(page, 'Edit').click();
    await button(page, 'Format JSON').click();
    await expect.poll(() => valueField(page).inputValue(), POLL_OPTIONS).toBe(formatted(2));
  });

  test('a value that nginx rejects is saved only by another button, and its undo changes no file', async () => {
    await put(daemon, '/nginx/keepalive', '30');
    await using opened = await open();
    const { page } = opened;
    await edit(page, '/nginx/keepalive', '40');
    await page.locator('ins').filter({ hasText: 'keepalive_timeout 40;' }).waitFor({ timeout: 60_000 });
    await button(page, 'Run checks').click();
    await page.getByText(`Checked on ${hostname()}: 1 passed.`).waitFor({ timeout: 60_000 });
    await valueField(page).fill('banana');
    await page.getByText(`Checked on ${hostname()}`).waitFor({ state: 'detached' });
    await button(page, 'Save').click();
    await page.getByText(`The check failed on ${hostname()}`).waitFor();
    await page.getByText('"keepalive_timeout" directive invalid value').waitFor();
    expect(await get('/nginx/keepalive')).toBe('30');
    await expectAccessible(page, 'check-failed');
    await button(page, 'Save anyway').click();
    await page.locator('pre.value').filter({ hasText: 'banana' }).waitFor();

    await page.goto(`${daemon.url}/ui#hosts`);
    await page
      .getByRole('article')
      .getByRole('button', { name: /^Roll back/ })
      .click();
    await page.getByText('stays as it is', { exact: true }).waitFor();
    await page.getByRole('heading', { name: 'No file changes' }).waitFor();
    await button(page, 'Roll back').click();
    await page.getByRole('dialog').waitFor({ state: 'detached' });
    expect(await get('/nginx/keepalive')).toBe('30');
    expect(readFileSync(nginxConf, 'utf8')).toContain('keepalive_timeout 30;');
  });

  test('several edits are saved as one transaction or not at all, and are undone together', async () => {
    await put(daemon, '/nginx/keepalive', '10');
    await put(daemon, '/app/old', 'x');
    await using opened = await open();
    const { page } = opened;
    await edit(page, '/nginx/keepalive', '20');
    await button(page, 'Add to transaction').click();
    await select(page, '/app/old');
    await button(page, 'Delete…').click();
    await button(page, 'Add to transaction').click();
    await button(page, 'New key').click();
    await page.getByLabel('Key', { exact: true }).fill('/app/new');
    await valueField(page).fill('y');
    await button(page, 'Add to transaction').click();
    await page.getByText('3 unsaved changes').waitFor();
    await page.getByText('Unsaved: x → deleted').waitFor();
    await expectAccessible(page, 'pending');

    await put(daemon, '/app/old', 'theirs');
    const before = await revision();
    await button(page, 'Review…').click();
    const dialog = page.getByRole('dialog');
    await dialog.getByRole('heading', { name: 'This changes 1 file' }).waitFor({ timeout: 60_000 });
    await expectAccessible(page, 'review');
    await button(page, 'Save').click();
    const alert = dialog.getByRole('alert');
    await alert.filter({ hasText: '/app/old is now theirs' }).waitFor();
    expect(await alert.textContent()).not.toContain('/app/new');
    expect(await revision()).toBe(before);
    await dialog.getByText('theirs → deleted').waitFor();
    await button(page, 'Overwrite').click();
    await page.getByRole('region', { name: 'Transaction' }).waitFor({ state: 'detached' });
    expect(await revision()).toBe(before + 1);
    const values = () => Promise.all(['/nginx/keepalive', '/app/old', '/app/new'].map(get));
    expect(await values()).toEqual(['20', '', 'y']);
    await expect.poll(() => readFileSync(nginxConf, 'utf8'), POLL_OPTIONS).toContain('timeout 20;');

    await page.goto(`${daemon.url}/ui#hosts`);
    const row = page.getByRole('row').filter({ hasText: /3 keys.*nginx\.conf/ });
    await row.getByRole('button', { name: '3 keys' }).click();
    await page.getByText('/nginx/keepalive 10 → 20').waitFor();
    await row.getByRole('button', { name: 'Diff' }).click();
    await page.locator('ins').filter({ hasText: 'keepalive_timeout 20;' }).waitFor();
    await expectAccessible(page, 'changes');
    await row.getByRole('button', { name: 'Undo…' }).click();
    await dialog.getByRole('heading', { name: 'This changes 1 file' }).waitFor();
    await expectAccessible(page, 'undo');
    await button(page, 'Undo').click();
    await dialog.waitFor({ state: 'detached' });
    expect(await values()).toEqual(['10', 'theirs', '']);
  });

  test('a transaction is one row, however many keys it has', async () => {
    const putHundred = (directory: string) =>
      callGateway(daemon, 'kv/txn', {
        success: Array.from({ length: 100 }, (_, index) => ({
          request_put: { key: base64(`${directory}/${index}`), value: 'MQ==' },
        })),
      });
    await put(daemon, '/earlier', '1');
    for (let index = 0; index < 6; index++) await putHundred(`/bulk/${index}`);
    await daemon.confetctl('del', '--prefix', '/bulk/');
    await using opened = await open();
    const { page } = opened;
    const rows = page.getByRole('region', { name: 'Recent changes' }).getByRole('row');
    await rows.filter({ hasText: '/earlier' }).waitFor();
    await putHundred('/live');
    await rows.filter({ hasText: '100 keys in /live/' }).waitFor();
    await rows.filter({ hasText: '600 keys' }).waitFor();
    expect((await rows.locator('td:nth-child(2)').allTextContents()).slice(0, 9)).toEqual([
      '100 keys in /live/',
      '600 keys in /bulk/',
      ...[5, 4, 3, 2, 1, 0].map((index) => `100 keys in /bulk/${index}/`),
      '/earlier new → 1',
    ]);
    await rows.filter({ hasText: '/live/' }).getByRole('button', { name: 'Undo…' }).click();
    await page.getByRole('heading', { name: 'No file changes' }).waitFor({ timeout: 60_000 });
    await expectAccessible(page, 'undo-100');
    await button(page, 'Undo').click();
    await page.getByRole('dialog').waitFor({ state: 'detached' });
    expect((await daemon.confetctl('get', '--prefix', '/live/')).stdout).toBe('');
  });

  test('a sensitive value stays masked in an unsaved change and in the output of its check', async () => {
    await put(daemon, '/db/password', 'hunter2');
    await using opened = await open('/db/password');
    const { page } = opened;
    await button(page, 'Show value').click();
    await edit(page, '/db/password', 'hunter2-bad');
    await button(page, 'Add to transaction').click();
    await button(page, 'Hide value').click();
    await button(page, 'Edit').click();
    await button(page, 'Cancel').waitFor();
    expect(await valueField(page).count()).toBe(0);
    await button(page, 'Cancel').click();
    await button(page, 'Review…').click();
    await button(page, 'Run checks').click();
    await page.getByText('fails its check').waitFor({ timeout: 60_000 });
    expect(await page.content()).not.toContain('hunter2');
    expect(await page.evaluate('JSON.stringify([localStorage, sessionStorage])')).not.toContain('hunter2');
    page.once('dialog', (question) => void question.accept());
    await button(page, 'Discard the change of /db/password').click();
    await page.getByRole('region', { name: 'Transaction' }).waitFor({ state: 'detached' });
    expect(await get('/db/password')).toBe('hunter2');
  });
});

test.skipIf(CHROMIUM === undefined)(
  'a wrong port shows its reason at once, and the check of a sensitive file after a click',
  async () => {
    const cwd = scratch();
    writeFiles(cwd, {
      'templates/shop.hbs': 'listen {{validGetv "/shop/port" "port" "8000"}};\n',
      'templates/db.tmpl': 'login {{getv "/db/login" ""}} hunter2\n',
      'conf.d/all.toml':
        '[[template]]\nsrc = "shop.hbs"\ndest = "shop.conf"\n' +
        '[[template]]\nsrc = "db.tmpl"\ndest = "db.conf"\nkeys = ["/db"]\nmode = "0600"\n' +
        `check_cmd = "! sed -n 's/.*bad/rejected/p' {{.src}} | grep ."\n`,
    });
    const daemon = await Daemon.start({ cwd, args: ['--demo', '--confdir', '.'] });
    await using opened = await openPage(await linkOf(daemon));
    const { page } = opened;
    const save = async (key: string, value: string) => {
      await page.goto(`${daemon.url}/ui#keys`);
      await button(page, 'New key').click();
      await page.getByLabel('Key', { exact: true }).fill(key);
      await valueField(page).fill(value);
      await button(page, 'Save').click({ timeout: 60_000 });
      await button(page, 'Save anyway').waitFor({ timeout: 60_000 });
    };
    await save('/shop/port', 'banana');
    await page
      .locator('pre.output')
      .getByText(/must be a whole number/)
      .waitFor();
    expect(await button(page, 'Reveal sensitive text').count()).toBe(0);
    page.once('dialog', (question) => void question.accept());
    await button(page, 'Cancel').click();

    await save('/db/login', 'bad');
    await page.locator('pre.output').getByText('[redacted]').waitFor();
    expect(await page.content()).not.toContain('hunter2');
    await button(page, 'Reveal sensitive text').click();
    await page.locator('pre.output').getByText('rejected hunter2').waitFor({ timeout: 60_000 });
    await expectAccessible(page, 'check-revealed');
    await daemon.stop();
  },
);

test.skipIf(CHROMIUM === undefined)('the page shows, previews and undoes a stored template', async () => {
  const cwd = directoryWith({
    'conf.d/web.toml': '[template]\nsrc = "web.tmpl"\ndest = "web.conf"\nkeys = ["/web"]',
  });
  // Otherwise the file would be sensitive.
  chmodSync(cwd, 0o755);
  const daemon = await Daemon.start({ cwd, args: ['--demo', '--confdir', cwd, '--template-set=prod'] });
  const [key, dest] = ['/_templates/prod/web.tmpl', `${cwd}/web.conf`];
  const commit = async (word: string, port: string) => {
    const keys = { [key]: `${word} {{getv "/web/${word}"}}\n`, [`/web/${word}`]: port };
    const success = Object.entries(keys).map(([name, value]) => ({
      request_put: { key: base64(name), value: base64(value) },
    }));
    await callGateway(daemon, 'kv/txn', { success });
    await expect.poll(() => readFileSync(dest, 'utf8'), POLL_OPTIONS).toBe(`${word} ${port}\n`);
  };
  await commit('port', '80');
  await commit('listen', '81');
  await using opened = await openPage(await linkOf(daemon));
  const { page } = opened;
  const added = (text: string) => page.locator('ins').filter({ hasText: text });

  await button(page, 'Diff').first().click();
  await added('listen {{getv').waitFor();
  await added('listen 81').waitFor();
  await expectAccessible(page, 'template-diff');
  await button(page, 'Undo…').first().click();
  await added('port {{getv').waitFor();
  await added('port 80').waitFor();
  await button(page, 'Undo').click();
  await expect.poll(() => readFileSync(dest, 'utf8'), POLL_OPTIONS).toBe('port 80\n');
  expect((await daemon.confetctl('get', '/web/listen')).stdout).toBe('');

  await page.getByRole('link', { name: 'web.conf' }).first().click();
  await page
    .getByRole('region', { name: `Template ${key}` })
    .getByText('port {{getv')
    .waitFor();
  await page.getByRole('link', { name: key }).first().click();
  await page.getByRole('heading', { name: 'History' }).waitFor();
  await button(page, 'Diff').first().click();
  await added('port {{getv').waitFor();
  await button(page, 'Edit').click();
  await valueField(page).fill('bind {{getv "/web/port"}}\n');
  await added('bind 80').waitFor();
  await daemon.stop();
});
