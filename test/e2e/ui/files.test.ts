import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type Child, run } from '../../support/child.js';
import { CONFETCTL, claimPort, Daemon, scratch, spawnConfetd, writeFiles } from '../../support/daemon.js';
import { CHROMIUM, openPage, PATIENCE, useBrowser } from './browser.js';
import { put } from './fleet.js';
import { PATIENT, signedIn } from './signed-in.js';

useBrowser();

/** A host whose files take the value `odd` only after a file `solved` exists. Their names begin with `prefix`. */
function confdirOf(prefix = ''): string {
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
  /** The member has no --name, so it reports under a name that isn't that of the member. */
  const serving = hostname();
  let directory: string;
  /** The other host has no member. */
  let otherDirectory: string;
  let otherUrl: string;
  const asRoot = (...words: readonly string[]) =>
    daemon.confetctl(...PATIENT, '--user', 'root:secret', ...words);

  beforeAll(async () => {
    directory = confdirOf();
    daemon = await Daemon.start({ args: ['--confdir', directory] });
    for (const words of [
      ['put', '/web', '<i>even</i>'],
      ['put', '/note', '1'],
      ['user', 'add', 'root:secret'],
      ['user', 'grant-role', 'root', 'root'],
      ['role', 'add', 'host'],
      ['role', 'grant-permission', 'host', 'readwrite', '/_confetd/', '--prefix'],
      ['role', 'grant-permission', 'host', 'read', '/', '--prefix'],
      ['user', 'add', 'host:pass'],
      ['user', 'grant-role', 'host', 'host'],
      ['auth', 'enable'],
    ])
      expect(await daemon.confetctl(...PATIENT, ...words)).toMatchObject({ code: 0 });
    otherDirectory = confdirOf(UNSAFE);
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

  test('files of the serving host are explained, tried again, put back and resumed on the page', async () => {
    await using opened = await signedIn(daemon, 'root', 'secret');
    const { page } = opened;
    await page.getByRole('heading', { name: 'All 4 files are in sync on 2 hosts' }).waitFor();
    expect(await asRoot('put', '/web', '<i>odd</i>')).toMatchObject({ code: 0 });
    await page.getByRole('heading', { name: '2 files failed on 2 hosts' }).waitFor();

    // The problem names a file of each host, and the button is only for that of the serving host.
    await page.getByRole('button', { name: `Try again on ${serving}` }).click();
    const result = page.getByRole('status').filter({ hasText: 'It failed again' });
    expect(await result.textContent()).toBe(`It failed again on ${serving}.`);
    await page.getByRole('figure', { name: 'Try again on web2:' }).waitFor();

    const file = join(directory, 'web.conf');
    await page.getByRole('link', { name: serving, exact: true }).first().click();
    await page.getByRole('link', { name: file }).last().click();
    await page.getByRole('heading', { name: `${file} on ${serving}` }).waitFor();
    const change = page.getByLabel('What the change would do');
    await change.waitFor();
    expect(await change.locator('del, ins, span').allTextContents()).toEqual([
      '# Web',
      'value <i>even</i>',
      'value <i>odd</i>',
    ]);
    expect(await page.locator('pre').first().textContent()).toContain('<b>odd</b> is unknown');
    const madeFrom = page.getByRole('listitem').filter({ hasText: '/web' });
    await madeFrom.getByRole('time').first().waitFor();
    await page
      .getByRole('listitem')
      .filter({ hasText: /^Failed.*after root changed \/web$/ })
      .first()
      .waitFor();

    await page.getByRole('button', { name: 'Try again' }).click();
    await page
      .getByRole('status')
      .filter({ hasText: `It failed again on ${serving}.` })
      .waitFor();
    writeFileSync(join(directory, 'solved'), '');
    await page.getByRole('button', { name: 'Try again' }).click();
    await page.getByRole('heading', { name: 'In sync' }).waitFor();
    expect(readFileSync(file, 'utf8')).toBe('# Web\nvalue <i>odd</i>\n');

    const note = join(directory, 'note.conf');
    writeFileSync(note, 'mine\n');
    await page.goto(`${daemon.url}/ui#file=${serving}${note}`);
    // The host looks for such edits every few seconds.
    await page.getByRole('heading', { name: 'Edited by hand' }).waitFor();
    await page.getByRole('link', { name: 'Hosts' }).first().click();
    const edit = page.getByLabel('The edit');
    await edit.waitFor();
    expect(await edit.locator('del, ins').allTextContents()).toEqual(['note 1', 'mine']);
    await page.goBack();
    await page.getByRole('button', { name: 'Put the file back' }).click();
    await page.getByRole('heading', { name: 'In sync' }).waitFor();
    expect(readFileSync(note, 'utf8')).toBe('note 1\n');

    expect(await asRoot('render', 'pause', note)).toMatchObject({ code: 0 });
    await page.getByRole('button', { name: 'Resume' }).click();
    await page.getByRole('heading', { name: 'In sync' }).waitFor();
  }, 120_000);

  test('a file of another host has its reported state, and commands that work when pasted there', async () => {
    await using opened = await signedIn(daemon, 'root', 'secret');
    const { page } = opened;
    const calls: string[] = [];
    page.on('request', (request) => calls.push(request.url()));
    const commandIn = (name: string) => page.getByRole('figure', { name }).locator('pre').innerText();
    const paste = async (text: string) => {
      const confetctl = `confetctl() { "$NODE" "$CONFETCTL" --endpoints ${otherUrl} "$@"; }`;
      const env = { ...process.env, NODE: process.execPath, CONFETCTL };
      return await run('sh', ['-c', `${confetctl}\n${text}`], { cwd: otherDirectory, env });
    };
    expect(await asRoot('put', '/web', 'odd again')).toMatchObject({ code: 0 });
    const file = join(otherDirectory, `${UNSAFE}web.conf`);
    await page.getByRole('link', { name: file }).click();
    await page.getByRole('heading', { name: `${file} on web2` }).waitFor();
    await page.getByRole('heading', { name: 'Failed' }).waitFor();
    await page.getByText('<b>odd</b> is unknown').waitFor();
    expect(await page.getByRole('button', { name: 'Try again' }).count()).toBe(0);
    const why = await commandIn('Run on web2:');
    const retry = await commandIn('Try again on web2:');
    expect(await paste(why)).toMatchObject({ code: 0, stdout: expect.stringContaining(file) });

    writeFileSync(join(otherDirectory, 'solved'), '');
    expect(await paste(retry)).toMatchObject({ code: 0 });
    await page.getByRole('heading', { name: 'In sync' }).waitFor();
    expect(readFileSync(file, 'utf8')).toBe('# Web\nvalue odd again\n');
    expect(existsSync(join(otherDirectory, 'marker'))).toBe(false);
    // The serving host would answer about its own file of that name.
    expect(calls.filter((url) => url.endsWith('/render/why'))).toEqual([]);
  }, 60_000);
});

describe.skipIf(CHROMIUM === undefined)('without authentication', () => {
  let daemon: Daemon;
  let directory: string;
  beforeAll(async () => {
    directory = confdirOf();
    daemon = await Daemon.start({ args: ['--confdir', directory] });
  });
  afterAll(() => daemon.stop());

  test('a file is explained on a phone too, but there is nothing to click', async () => {
    await using opened = await openPage(`${daemon.url}/ui`, { viewport: { width: 380, height: 800 } });
    const { page } = opened;
    await put(daemon, '/web', 'odd');
    await page.getByRole('link', { name: `${directory}/web.conf` }).click();
    await page.getByLabel('What the change would do').waitFor();
    await expect.poll(() => page.getByRole('button', { name: 'Try again' }).count(), PATIENCE).toBe(0);
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(380);
  });
});
