import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  blankRecord,
  queuePrefix,
  ROLLOUTS_PREFIX,
  type RolloutRecord,
} from '../../../../src/fleet/rollout/record.ts';
import {
  CHROMIUM,
  LONG_TIMEOUT_FLAGS,
  openSignedIn,
  POLL_OPTIONS,
  useBrowser,
} from '../../../e2e/ui/browser.ts';
import { callGateway, put, writeReports } from '../../../e2e/ui/fleet.ts';
import { Daemon, scratch, writeFiles } from '../../../support/daemon.ts';

useBrowser();

describe.skipIf(CHROMIUM === undefined)('a user with write permission', () => {
  let daemon: Daemon;
  let web: string;
  const asRoot = async (...args: readonly string[]) => {
    const result = await daemon.confetctl(...LONG_TIMEOUT_FLAGS, '--user', 'root:secret', ...args);
    expect(result).toMatchObject({ code: 0 });
  };
  const open = (fragment = '') => openSignedIn(daemon, 'root', 'secret', fragment);
  beforeAll(async () => {
    const directory = scratch();
    web = `${directory}/web.conf`;
    writeFiles(directory, {
      'templates/web.tmpl': 'listen {{getv "/web/port"}}\nname {{getv "/web/name" ""}}\n',
      'conf.d/web.toml': `[template]
src = "web.tmpl"
dest = "${web}"
keys = ["/web"]
check_cmd = "if grep -q odd {{.src}}; then echo odd is unknown; exit 1; fi"
`,
    });
    // The only reports are those of the test.
    daemon = await Daemon.start({ args: ['--confdir', directory, '--name=ams-1', '--report=false'] });
    await put(daemon, '/web/port', '80');
    await writeReports(daemon, [
      { name: 'ams-1', files: [web] },
      { name: 'fra-1', files: [web], revision: 1 },
      { name: 'fra-2', files: ['/etc/other.conf'], revision: 1 },
    ]);
    for (const args of [
      ['user', 'add', 'root:secret'],
      ['user', 'grant-role', 'root', 'root'],
      ['auth', 'enable'],
    ])
      expect(await daemon.confetctl(...LONG_TIMEOUT_FLAGS, ...args)).toMatchObject({ code: 0 });
  });
  afterAll(() => daemon.stop());

  test('sees which files a new value changes on which hosts, before it is saved', async () => {
    await using opened = await open('#keys=/web/port');
    const { page } = opened;
    await page.getByRole('button', { name: 'Edit' }).click();
    await page.getByLabel('Value', { exact: true }).fill('<i>81</i>');
    // The first preview starts a thread, which takes long on a busy machine.
    await page.getByRole('heading', { name: 'This changes 1 file on ' }).waitFor({ timeout: 60_000 });
    const diff = page.getByLabel(`Change of ${web}`);
    expect(await diff.locator('del, ins').allTextContents()).toEqual(['listen 80', 'listen <i>81</i>']);
    await page.getByText('fra-2 may use this key in other files').waitFor();
    await page.getByRole('button', { name: 'Save for 2 hosts' }).click();
    await page.locator('pre.value').filter({ hasText: '<i>81</i>' }).waitFor();
    // The template requires the key.
    await page.getByRole('button', { name: 'Delete…' }).click();
    await page.getByRole('heading', { name: 'No file can be updated with this change' }).waitFor();
    await page.getByText("can't be rendered").waitFor();
    await page.getByRole('button', { name: 'Cancel' }).click();
  });

  test('undoes a change from the list of changes, with all keys that it has changed', async () => {
    await asRoot('put', '/web/name', 'shop');
    await using opened = await open();
    const { page } = opened;
    const row = page.getByRole('row').filter({ hasText: '/web/name' }).first();
    await row.getByRole('button', { name: 'Undo…' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByText('/web/name will be deleted').waitFor();
    await dialog.getByRole('heading', { name: 'This changes 1 file on ' }).waitFor();
    // Another client writes first.
    await asRoot('put', '/web/name', 'new shop');
    await dialog.getByRole('button', { name: 'Undo for 2 hosts' }).click();
    await dialog.getByRole('alert').filter({ hasText: '/web/name is now new shop' }).waitFor();
    await dialog.getByText('although it has been modified since').waitFor();
    await dialog.getByRole('button', { name: 'Overwrite' }).click();
    await dialog.waitFor({ state: 'detached' });
    await page.getByRole('row').filter({ hasText: 'new shop → deleted' }).waitFor();
  });

  const callAsRoot = async (method: string, request: Record<string, unknown>) => {
    const login = await callGateway(daemon, 'auth/authenticate', { name: 'root', password: 'secret' });
    return callGateway(daemon, method, request, (login as { token: string }).token);
  };

  test('undoes a whole transaction whose history takes several responses', async () => {
    const keys = ['a', 'b', 'c', 'd'].map((name) => `/large/${name}`);
    for (const key of keys) await callAsRoot('kv/put', { key: btoa(key), value: btoa('x'.repeat(600_000)) });
    await asRoot('del', '--prefix', '/large/');
    await using opened = await open();
    const { page } = opened;
    await page.getByRole('row').filter({ hasText: '4 keys' }).getByRole('button', { name: 'Undo…' }).click();
    const listed = page.getByRole('dialog').locator('.key-list li > code:first-child');
    await listed.first().waitFor();
    expect(await listed.allTextContents()).toEqual(keys);
  });

  test("can't undo the deletion of a key whose lease has ended", async () => {
    await callAsRoot('lease/grant', { ID: 7, TTL: 3_600 });
    await callAsRoot('kv/put', { key: btoa('/servers/1'), value: btoa('up'), lease: 7 });
    await asRoot('del', '/servers/1');
    await callAsRoot('lease/revoke', { ID: 7 });
    await using opened = await open();
    const { page } = opened;
    const row = page.getByRole('row').filter({ hasText: 'up → deleted' });
    await row.getByRole('button', { name: 'Undo…' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByText('/servers/1').waitFor();
    expect(await dialog.textContent()).toContain('Not restored, because the lease has ended: /servers/1');
    expect(await dialog.getByRole('button').allTextContents()).toEqual(['Cancel']);
  });

  test('is told that saving a key that has expired meanwhile creates it without a lease', async () => {
    await callAsRoot('lease/grant', { ID: 8, TTL: 3_600 });
    await callAsRoot('kv/put', { key: btoa('/servers/2'), value: btoa('up'), lease: 8 });
    await using opened = await open('#keys=/servers/2');
    const { page } = opened;
    await page.getByRole('button', { name: 'Edit' }).click();
    await page.getByLabel('Value', { exact: true }).fill('down');
    await callAsRoot('lease/revoke', { ID: 8 });
    await page.getByRole('button', { name: 'Save' }).click();
    await page.getByText('no longer exists. Saving again creates it without a lease.').waitFor();
  });

  test("can't restore an old value while editing, which would hide a concurrent change", async () => {
    for (const value of ['1', '2']) await asRoot('put', '/counter', value);
    await using opened = await open('#keys=/counter');
    const { page } = opened;
    const restore = page.getByRole('button', { name: 'Restore…' });
    await restore.waitFor();
    await page.getByRole('button', { name: 'Edit' }).click();
    await page.getByLabel('Value', { exact: true }).fill('3');
    expect(await restore.count()).toBe(0);
  });

  test('controls a rollout', async () => {
    const record = blankRecord('1');
    const tester = { host: 'fra-1', service: 'nginx' };
    const granted = await daemon.confetctl(
      ...LONG_TIMEOUT_FLAGS,
      '--user',
      'root:secret',
      'lease',
      'grant',
      '600',
    );
    const lease = granted.stdout.split(' ')[1] ?? '';
    await asRoot(
      'put',
      '--lease',
      lease,
      `${queuePrefix('nginx')}slots/0`,
      JSON.stringify({ ...tester, canTest: true }),
    );
    await asRoot('put', `${ROLLOUTS_PREFIX}nginx`, JSON.stringify(record));
    await using opened = await open();
    const rollout = opened.page.getByRole('region', { name: 'Rollout of nginx' });
    await rollout.getByText('now fra-1').waitFor();
    await rollout.getByRole('button', { name: 'Pause' }).click();
    await rollout.getByText('Rollout paused: nginx').waitFor();
    await rollout.getByRole('button', { name: 'Resume' }).click();
    await rollout.getByText('Rolling out nginx').waitFor();
    const asked = opened.page.waitForEvent('dialog').then((question) => question.accept());
    await rollout.getByRole('button', { name: 'Abort' }).click();
    await asked;
    await rollout.getByText('Rollout of nginx halted', { exact: true }).click();
    await rollout.getByText('an operator has aborted it').waitFor();
    await opened.page.setViewportSize({ width: 380, height: 800 });
    expect(await opened.page.evaluate('document.documentElement.scrollWidth')).toBe(380);
    await expect
      .poll(() => rollout.getByRole('button', { disabled: false }).allTextContents(), POLL_OPTIONS)
      .toEqual(['Resume']);
    expect(
      (await daemon.confetctl(...LONG_TIMEOUT_FLAGS, '--user', 'root:secret', 'rollout', 'status')).stdout,
    ).toContain('HALTED');

    const failure = { ...tester, reason: 'exit 1', revision: 1, dests: [], isInPlace: false };
    const halted: RolloutRecord = { ...record, phase: { state: 'halted', failure } };
    await asRoot('put', `${ROLLOUTS_PREFIX}nginx`, JSON.stringify(halted));
    await rollout.getByText('Rollout of nginx halted at fra-1').waitFor();
    await rollout.getByText('exit 1', { exact: true }).waitFor();

    await asRoot('put', `${ROLLOUTS_PREFIX}nginx`, JSON.stringify({ ...halted, revision: 1_000_000 }));
    await opened.page.getByText(/nginx is ignored: it names revision 1000000/).waitFor();
  });
});
