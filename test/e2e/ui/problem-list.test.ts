import { renameSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.ts';
import { confetctl } from '../../support/confetctl.ts';
import { eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { allUpToDate } from '../../support/messages.ts';
import { samplesOf, scrape } from '../../support/metrics.ts';
import {
  CHROMIUM,
  expectAccessible,
  LONG_TIMEOUT_FLAGS,
  openPage,
  openSignedIn,
  useBrowser,
} from './browser.ts';

useBrowser();

const NAMES = ['m1', 'm2', 'm3'];
const WAIT = { timeout: 60_000 };

interface StatusJson {
  readonly daemon_problems: readonly { readonly code: string; readonly severity: string }[];
}

/** The severity and the reason of each card, as in `warning Modified`. */
async function shownEntries(page: Page): Promise<readonly string[]> {
  const labels = await page.locator('article .labels').allTextContents();
  return labels.map((text) => text.split(' · ').slice(0, 2).join(' ')).sort();
}

describe.skipIf(CHROMIUM === undefined)("the daemons' lists of problems", () => {
  const directories = new Map(NAMES.map((name) => [name, scratch()]));
  const directoryOf = (name: string) => directories.get(name) ?? '';
  let cluster: Cluster;
  const urlOf = (name: string) => `http://${cluster.member(name).endpoint}`;
  const ctl = (...args: readonly string[]) =>
    confetctl(['--endpoints', cluster.member('m1').endpoint, ...LONG_TIMEOUT_FLAGS, ...args]);
  const row = (page: Page, name: string) => page.locator('.grid tbody tr').filter({ hasText: name });
  const editByHand = (text: string) => writeFiles(directoryOf('m1'), { 'web.conf': text });

  beforeAll(async () => {
    for (const directory of directories.values())
      writeFiles(directory, {
        'backups/.keep': '',
        'templates/web.tmpl': 'web\n',
        'conf.d/web.toml': `[template]\nsrc = "web.tmpl"\ndest = "${directory}/web.conf"\nkeys = ["/web"]\non_drift = "report"\n`,
      });
    const args = (name: string) => [
      ...['--confdir', directoryOf(name), '--bcrypt-cost', '4'],
      // A host compares its member's problems three times in this period.
      ...['--report-ttl', '9s'],
      ...['--snapshot-dir', `${directoryOf(name)}/backups`, '--snapshot-every', '1s'],
    ];
    cluster = await Cluster.start({ kind: 'confetd', renders: true, args });
  }, CLUSTER_TEST_TIMEOUT_MS);
  afterAll(() => cluster.close());

  /** Waits until the page, the gauge and the status of m1 have the same entries, among which are these reasons. */
  const expectAgreement = (page: Page, codes: readonly string[]) =>
    eventually(
      async () => {
        const samples = samplesOf(await scrape(cluster.member('m1').endpoint), 'confetd_problem');
        expect(samples.map(({ labels }) => labels.reason)).toEqual(expect.arrayContaining([...codes]));
        const exported = samples.map(({ labels }) => `${labels.severity} ${labels.reason}`).sort();
        expect(await shownEntries(page)).toEqual(exported);
        const status: StatusJson = JSON.parse((await ctl('status', '--local', '-w', 'json')).stdout);
        expect(status.daemon_problems.map(({ code, severity }) => `${severity} ${code}`).sort()).toEqual(
          exported,
        );
      },
      { timeoutMs: WAIT.timeout },
    );

  const stopOthers = () => Promise.all(['m2', 'm3'].map((name) => cluster.member(name).kill()));
  const startOthers = () => ['m2', 'm3'].map((name) => cluster.member(name).start('existing'));

  test(
    'are the same on the page, in the gauge and in the status, with and without a majority',
    async () => {
      await using before = await openPage(`${urlOf('m1')}/ui`);
      await using other = await openPage(`${urlOf('m2')}/ui`);
      const upToDate = { name: allUpToDate(3, 3), exact: true };
      await before.page.getByRole('heading', upToDate).waitFor(WAIT);

      const backups = `${directoryOf('m1')}/backups`;
      renameSync(backups, `${backups}.away`);
      // No event of the renderer makes m1 write its report here.
      await other.page.getByRole('article').filter({ hasText: 'BackupFailed' }).waitFor(WAIT);
      editByHand('edited\n');
      await expectAgreement(before.page, ['BackupFailed', 'Modified']);
      await before.page.getByRole('heading', { name: '2 problems on m1' }).waitFor();
      await before.page.getByRole('link', { name: /^Hosts 2 ?problems$/ }).waitFor();
      await expectAccessible(before.page, 'problem-list');
      renameSync(`${backups}.away`, backups);
      editByHand('web\n');
      for (const { page } of [before, other]) await page.getByRole('heading', upToDate).waitFor(WAIT);

      await stopOthers();
      editByHand('edited without a majority\n');
      await using during = await openPage(`${urlOf('m1')}/ui`);
      for (const { page } of [before, during]) {
        await expectAgreement(page, ['NoLeader', 'Modified']);
        await page.getByRole('heading', { level: 1, name: 'no majority' }).waitFor();
        await row(page, 'm1').getByRole('link', { name: 'blocked' }).waitFor();
        for (const name of ['m2', 'm3']) await row(page, name).getByText('unknown').waitFor();
      }
      // With --hosts, the command would need a majority.
      expect(await during.page.locator('.commands').textContent()).toMatch(
        /^confetctl accept \S+ --endpoints/,
      );
      await expectAccessible(during.page, 'no-majority');

      editByHand('web\n');
      startOthers();
      for (const { page } of [before, during]) await page.getByRole('heading', upToDate).waitFor(WAIT);
      await during.page.getByRole('button', { name: 'Read-only' }).click();
      await during.page.getByText('create a user and sign in').waitFor(WAIT);
    },
    3 * CLUSTER_TEST_TIMEOUT_MS,
  );

  test(
    'are shown without a majority only to those who have signed in',
    async () => {
      for (const args of [
        ['user', 'add', 'root:secret'],
        ['user', 'grant-role', 'root', 'root'],
        ['user', 'add', 'alice:pass'],
        ['role', 'add', 'web'],
        ['role', 'grant-permission', 'web', 'read', '/web', '--prefix'],
        ['user', 'grant-role', 'alice', 'web'],
        ['auth', 'enable'],
      ])
        expect(await ctl(...args)).toMatchObject({ exitCode: 0 });
      await using alice = await openSignedIn({ url: urlOf('m1') }, 'alice', 'pass');
      await row(alice.page, 'm1').waitFor(WAIT);
      await using stranger = await openPage(`${urlOf('m1')}/ui`);

      await stopOthers();
      editByHand('edited again\n');
      await stranger.page.getByRole('heading', { name: "can't be shown" }).waitFor(WAIT);
      expect(await stranger.page.textContent('body')).not.toContain('web.conf');
      await expectAccessible(stranger.page, 'no-sign-in');
      // The roles of alice can't be read now.
      await alice.page.reload();
      await row(alice.page, 'm1').getByRole('link', { name: 'blocked' }).waitFor(WAIT);

      startOthers();
      await stranger.page.getByRole('button', { name: 'Sign in' }).waitFor(WAIT);
    },
    2 * CLUSTER_TEST_TIMEOUT_MS,
  );
});
