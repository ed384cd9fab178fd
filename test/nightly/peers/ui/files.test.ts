import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  CHROMIUM,
  LONG_TIMEOUT_FLAGS,
  openPage,
  openSignedIn,
  POLL_OPTIONS,
  useBrowser,
} from '../../../e2e/ui/browser.ts';
import { put } from '../../../e2e/ui/fleet.ts';
import { type Child, run } from '../../../support/child.ts';
import { claimPort, Daemon, scratch, spawnConfetd, writeFiles } from '../../../support/daemon.ts';
import { allUpToDate } from '../../../support/messages.ts';
import { CONFETCTL, inShell } from '../../../support/programs.ts';
import { reasonText } from '../../../support/reasons.ts';

useBrowser();

/**
 * Creates a confdir whose check rejects the value `odd` until a file `solved` exists. The names of its files begin with
 * `prefix`.
 */
function createConfdir(prefix = ''): string {
  const directory = scratch();
  const resource = (name: string, more: string) => `[template]
src = "${name}.tmpl"
dest = "${directory}/${prefix}${name}.conf"
keys = ["/${name}"]
${more}
`;
  const check = `if grep -q odd '{{.src}}' && [ ! -e ${directory}/solved ]; then echo '<b>odd</b> is unknown'; exit 1; fi`;
  writeFiles(directory, {
    'templates/web.tmpl': '# Web\nvalue {{getv "/web" ""}}\n',
    'templates/note.tmpl': 'note {{getv "/note" ""}}\n',
    'conf.d/web.toml': resource('web', `check_cmd = "${check}"`),
    'conf.d/note.toml': resource('note', 'on_drift = "report"'),
  });
  return directory;
}

/** Part of a file name that a shell would split and run if it weren't quoted. */
const UNSAFE = 'a $(touch marker) ';

describe.skipIf(CHROMIUM === undefined)('with two hosts', () => {
  let daemon: Daemon;
  let other: Child;
  /** The member has no --name, so it reports under the host name and not under its member name. */
  const serving = hostname();
  let directory: string;
  /** The other host has no member. */
  let otherDirectory: string;
  let otherUrl: string;
  const asRoot = (...args: readonly string[]) =>
    daemon.confetctl(...LONG_TIMEOUT_FLAGS, '--user', 'root:secret', ...args);

  beforeAll(async () => {
    directory = createConfdir();
    daemon = await Daemon.start({ args: ['--confdir', directory] });
    for (const args of [
      ['put', '/web', '<i>even</i>'],
      ['put', '/note', '1'],
      ['user', 'add', 'root:secret'],
      ['user', 'grant-role', 'root', 'root'],
      ['role', 'add', 'host'],
      ['role', 'grant-permission', 'host', 'readwrite', '/_confetd/', '--prefix'],
      ['role', 'grant-permission', 'host', 'readwrite', '/_confetd.private/', '--prefix'],
      ['role', 'grant-permission', 'host', 'read', '/', '--prefix'],
      ['user', 'add', 'host:pass'],
      ['user', 'grant-role', 'host', 'host'],
      ['role', 'add', 'viewer'],
      ['role', 'grant-permission', 'viewer', 'read', '/', '--prefix'],
      ['role', 'grant-permission', 'viewer', 'read', '/_confetd/', '--prefix'],
      ['user', 'add', 'viewer:pass'],
      ['user', 'grant-role', 'viewer', 'viewer'],
      ['auth', 'enable'],
    ])
      expect(await daemon.confetctl(...LONG_TIMEOUT_FLAGS, ...args)).toMatchObject({ code: 0 });
    otherDirectory = createConfdir(UNSAFE);
    otherUrl = `http://127.0.0.1:${await claimPort()}`;
    other = spawnConfetd([
      ...['--name', 'web2', '--confdir', otherDirectory, '--state-dir', join(otherDirectory, 'state')],
      ...['--listen-client-urls', otherUrl],
      ...['--backend', 'etcdv3', '--node', daemon.url],
      ...['--basic-auth', '--username', 'host', '--password', 'pass'],
    ]);
  });
  afterAll(async () => {
    await other.end('SIGTERM');
    await daemon.stop();
  });

  test('files of the serving host are explained, retried, restored and resumed on the page', async () => {
    await using opened = await openSignedIn(daemon, 'root', 'secret');
    const { page } = opened;
    await page.getByRole('heading', { name: allUpToDate(4, 2) }).waitFor();
    expect(await asRoot('put', '/web', '<i>odd</i>')).toMatchObject({ code: 0 });
    await page.getByRole('heading', { name: '2 files failed on 2 hosts' }).waitFor();

    // Each host is asked for its own file.
    await page.getByRole('button', { name: /^Retry on .* and / }).click();
    await page.getByText(`${serving}: failed again: ${directory}/web.conf`).waitFor();
    await page.getByText(`web2: failed again: ${otherDirectory}/${UNSAFE}web.conf`).waitFor();
    await page.getByRole('button', { name: 'Dismiss' }).click();

    const file = join(directory, 'web.conf');
    await page.getByRole('link', { name: serving, exact: true }).first().click();
    await page.getByRole('link', { name: file }).last().click();
    await page.getByRole('heading', { name: `web.conf on ${serving}` }).waitFor();
    const change = page.getByLabel('Rejected change');
    await change.waitFor();
    expect(await change.locator('del, ins, span').allTextContents()).toEqual([
      '# Web',
      'value <i>even</i>',
      'value <i>odd</i>',
    ]);
    expect(await page.locator('pre').first().textContent()).toContain('<b>odd</b> is unknown');
    const dependency = page.getByRole('listitem').filter({ hasText: '/web' });
    await dependency.getByRole('time').first().waitFor();
    await page
      .getByRole('listitem')
      .filter({ hasText: /^Failed.*after root changed \/web$/ })
      .first()
      .waitFor();

    // The daemon also retries by itself, so a repair before the click could remove the button.
    await page.route('**/render/retry', (route) => {
      writeFileSync(join(directory, 'solved'), '');
      return route.continue();
    });
    await page.getByRole('button', { name: `Retry on ${serving}` }).click();
    await page.getByText(`${serving}: up to date now: ${file}`).waitFor();
    await page.getByRole('heading', { name: 'Up to date' }).waitFor();
    expect(readFileSync(file, 'utf8')).toBe('# Web\nvalue <i>odd</i>\n');

    const note = join(directory, 'note.conf');
    writeFileSync(note, 'mine\n');
    await page.goto(`${daemon.url}/ui#file=${serving}${note}`);
    // The host checks for drift every few seconds.
    await page.getByRole('heading', { name: 'Blocked' }).waitFor();
    await page.getByRole('link', { name: 'Hosts' }).first().click();
    const edit = page.getByLabel('Manual edit');
    await edit.waitFor();
    expect(await edit.locator('del, ins').allTextContents()).toEqual(['note 1', 'mine']);
    await page
      .getByRole('article')
      .getByText(reasonText({ code: 'Modified', detail: '' }))
      .waitFor();
    await page.goBack();
    await page.getByRole('button', { name: `Accept on ${serving}…` }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Accept' }).click();
    await page.getByRole('heading', { name: 'Up to date' }).waitFor();
    expect(readFileSync(note, 'utf8')).toBe('note 1\n');

    expect(await asRoot('pause', note)).toMatchObject({ code: 0 });
    await page.getByRole('button', { name: 'Resume' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Resume' }).click();
    await page.getByRole('heading', { name: 'Up to date' }).waitFor();
  }, 120_000);

  test('a file of another host has its reported state, and commands that work when pasted', async () => {
    await using opened = await openSignedIn(daemon, 'viewer', 'pass');
    const { page } = opened;
    const calls: string[] = [];
    page.on('request', (request) => calls.push(request.url()));
    const command = (name: string) => page.getByText(`confetctl ${name}`).innerText();
    const paste = async (text: string, flags: string) => {
      const confetctl = `confetctl() { ${inShell(CONFETCTL)} ${flags} "$@"; }`;
      return await run('sh', ['-c', `${confetctl}\n${text}`], { cwd: otherDirectory });
    };
    expect(await asRoot('put', '/web', 'odd again')).toMatchObject({ code: 0 });
    const file = join(otherDirectory, `${UNSAFE}web.conf`);
    await page.getByRole('article').getByTitle(file).click();
    await page.getByRole('heading', { name: `web.conf on web2` }).waitFor();
    await page.getByRole('heading', { name: 'Failed' }).waitFor();
    await page.getByText('<b>odd</b> is unknown').waitFor();
    expect(await page.getByRole('button', { name: 'Retry' }).count()).toBe(0);
    const why = await command('why');
    const retry = await command('retry');
    expect(await paste(why, `--endpoints ${otherUrl}`)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining(file),
    });

    writeFileSync(join(otherDirectory, 'solved'), '');
    expect(await paste(retry, `--password secret ${LONG_TIMEOUT_FLAGS.join(' ')}`)).toMatchObject({
      code: 0,
    });
    await page.getByRole('heading', { name: 'Up to date' }).waitFor();
    expect(readFileSync(file, 'utf8')).toBe('# Web\nvalue odd again\n');
    expect(existsSync(join(otherDirectory, 'marker'))).toBe(false);
    // The serving host would describe its own file of that name.
    expect(calls.filter((url) => url.endsWith('/render/why'))).toEqual([]);
  }, 60_000);
});

describe.skipIf(CHROMIUM === undefined)('without authentication', () => {
  let daemon: Daemon;
  let directory: string;
  beforeAll(async () => {
    directory = createConfdir();
    daemon = await Daemon.start({ args: ['--confdir', directory] });
  });
  afterAll(() => daemon.stop());

  test('a file is explained on a phone too, with commands instead of buttons', async () => {
    await using opened = await openPage(`${daemon.url}/ui`, { viewport: { width: 380, height: 800 } });
    const { page } = opened;
    await put(daemon, '/web', 'odd');
    await page.getByRole('link', { name: `${directory}/web.conf` }).click();
    await page.getByRole('heading', { name: 'Rejected change' }).waitFor();
    // The diff has lines of the file.
    await page.getByText('Not shown: the file may contain secrets').first().waitFor();
    expect(await page.getByLabel('Rejected change').count()).toBe(0);
    await expect.poll(() => page.getByRole('button', { name: 'Retry' }).count(), POLL_OPTIONS).toBe(0);
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(380);
    const retry = await page.getByText('confetctl retry').innerText();
    writeFileSync(join(directory, 'solved'), '');
    expect(await run('sh', ['-c', retry.replace('confetctl', inShell(CONFETCTL))])).toMatchObject({
      code: 0,
    });
    await page.getByRole('heading', { name: 'Up to date' }).waitFor();
  });

  test('an edit by hand is explained in the words of the daemon, which is going to overwrite it', async () => {
    await using opened = await openPage(`${daemon.url}/ui`);
    writeFileSync(join(directory, 'web.conf'), 'mine\n');
    await opened.page.getByRole('article').getByText('confetd overwrites the edit within').waitFor();
  });
});
