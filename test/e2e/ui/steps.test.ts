import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ListEntry } from '../../../src/fleet/hosts/entries.ts';
import { ROLLOUTS_PREFIX } from '../../../src/fleet/index.ts';
import { blankRecord } from '../../../src/fleet/rollout/record.ts';
import { Daemon, scratch } from '../../support/daemon.ts';
import { reportedFile } from '../../support/file-status.ts';
import { CHROMIUM, openPage, useBrowser } from './browser.ts';
import { callGateway, put, writeReports } from './fleet.ts';

useBrowser();

describe.skipIf(CHROMIUM === undefined)('a step in the report of another host', () => {
  let daemon: Daemon;
  beforeAll(async () => {
    daemon = await Daemon.start({ args: ['--confdir', scratch(), '--report=false', '--demo'] });
  });
  afterAll(() => daemon.stop());

  const openWith = async (...steps: NonNullable<ListEntry['reason']['steps']>) => {
    const file = reportedFile('/x', 'blocked', '', '', {
      reason: { code: 'New', message: 'blocked', steps },
    });
    await writeReports(daemon, [{ name: 'web1', files: ['/x'], problemFiles: [file] }]);
    return await openPage((await daemon.process.printed(/http:\S+#token=\w+\n/)).trim());
  };
  const get = async (prefix: string) => (await daemon.confetctl('get', '--prefix', prefix)).stdout;

  test("is labelled by its command, and is withdrawn if the host doesn't answer", async () => {
    await using opened = await openWith({ text: 'To try again', command: 'accept', hosts: '*' });
    const { page } = opened;
    await page.getByRole('button', { name: 'Accept everything on web1…' }).click();
    const sent = page.waitForRequest((request) => request.postData()?.includes('request_put') === true);
    await page.getByRole('dialog').getByRole('button', { name: 'Accept' }).click();
    await sent;
    await page.evaluate('performance.now = () => Infinity');
    await page.getByText('web1: no answer').waitFor();
    expect(await get('/_confetd/requests/')).toBe('');
  });

  test('is not sent to a host of another protocol', async () => {
    const steps = [{ text: 'To try again', command: 'retry' as const, hosts: '*' }];
    const file = reportedFile('/x', 'failed', '', '', { reason: { code: 'New', message: 'failed', steps } });
    const summary = { version: '9.0.0', protocol: 3 };
    await writeReports(daemon, [{ name: 'web1', files: ['/x'], problemFiles: [file], summary }]);
    await using opened = await openPage((await daemon.process.printed(/http:\S+#token=\w+\n/)).trim());
    await opened.page.getByRole('button', { name: 'Retry everything on web1' }).click();
    await opened.page
      .getByText(/On web1, confetd 9.0.0 speaks protocol 3, but this page's confetd/)
      .waitFor();
    expect(await get('/_confetd/requests/')).toBe('');
  });

  test('has one button for each distinct rollback', async () => {
    const rollback = (text: string, revision: number) => ({
      text,
      command: 'rollback' as const,
      operands: ['/a'],
      revision,
    });
    await using opened = await openWith(
      rollback('To undo', 3),
      rollback('Or else', 3),
      rollback('Or else', 2),
    );
    const buttons = opened.page.getByRole('button', { name: /^Roll back/ });
    await buttons.first().waitFor();
    expect(await buttons.allTextContents()).toEqual([
      'Roll back /a to revision 3…',
      'Roll back /a to revision 2…',
    ]);
  });

  test('rolls back several changes of a directory, but not its leased keys or its neighbours', async () => {
    await put(daemon, '/app/a', '1');
    await put(daemon, '/app/same', '1');
    const { ID: lease, header } = await callGateway(daemon, 'lease/grant', { TTL: 600 });
    for (const [key, value] of [
      ['/app/a', '2'],
      ['/app/a', '3'],
      ['/app/b', 'new'],
      ['/apple', 'red'],
    ] as const)
      await put(daemon, key, value);
    await callGateway(daemon, 'kv/put', { key: btoa('/app/c'), value: btoa('up'), lease });
    await callGateway(daemon, 'kv/put', { key: btoa('/app/same'), value: btoa('1'), lease });
    const revision = Number(header?.revision);
    await using opened = await openWith({
      text: 'To undo',
      command: 'rollback',
      operands: ['/app/'],
      revision,
    });
    await opened.page.getByRole('button', { name: 'Roll back /app/…' }).click();
    const dialog = opened.page.getByRole('dialog');
    await dialog.getByText('Not deleted, because of a lease: /app/c').waitFor();
    await dialog.getByRole('button', { name: 'Roll back' }).click();
    await dialog.waitFor({ state: 'detached' });
    expect(await get('/app')).toBe('/app/a\n1\n/app/c\nup\n/app/same\n1\n/apple\nred\n');
    await callGateway(daemon, 'lease/revoke', { ID: lease });
    expect(await get('/app/same')).toBe('/app/same\n1\n');
  });

  test('resumes a rollout, whose pause counts even with an impossible time', async () => {
    const record = { ...blankRecord('1'), pause: { author: 'alice', at: 1e20 } };
    await put(daemon, `${ROLLOUTS_PREFIX}nginx`, JSON.stringify(record));
    await using opened = await openWith({
      text: 'To continue',
      command: 'rollout resume',
      operands: ['nginx'],
    });
    const { page } = opened;
    const status = page.getByText('Rollout paused: nginx by alice', { exact: true });
    await status.waitFor();
    await page.getByRole('button', { name: 'Resume the rollout of nginx…' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Resume' }).click();
    await status.waitFor({ state: 'detached' });
  });
});
