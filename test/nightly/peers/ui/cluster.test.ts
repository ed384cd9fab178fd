import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { CHROMIUM, expectAccessible, openPage, POLL_OPTIONS, useBrowser } from '../../../e2e/ui/browser.ts';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../../support/cluster.ts';
import { confetctl } from '../../../support/confetctl.ts';
import { scratch, writeFiles } from '../../../support/daemon.ts';
import { allUpToDate } from '../../../support/messages.ts';
import { checkFailed } from '../../../support/reasons.ts';

useBrowser();

/** Only the check of m3 rejects the value `odd`. */
function createConfdir(name: string): string {
  const directory = scratch();
  const check =
    name === 'm3' ? "if grep -q odd {{.src}}; then echo 'odd is unknown'; exit 1; fi" : 'true {{.src}}';
  writeFiles(directory, {
    'templates/web.tmpl': 'web {{getv "/web" ""}}\n',
    'conf.d/web.toml': `[template]
src = "web.tmpl"
dest = "${directory}/web.conf"
keys = ["/web"]
check_cmd = "${check}"
`,
  });
  return directory;
}

describe.skipIf(CHROMIUM === undefined)('a cluster', () => {
  let cluster: Cluster;
  beforeAll(async () => {
    const confdirs = new Map<string, string>();
    const args = (name: string) => ['--confdir', confdirs.getOrInsertComputed(name, createConfdir)];
    cluster = await Cluster.start({ kind: 'confetd', renders: true, args });
  }, CLUSTER_TEST_TIMEOUT_MS);
  afterAll(() => cluster.close());

  test(
    "doesn't date the outage of a member to its start",
    async () => {
      await using opened = await openPage(`http://${cluster.member('m1').endpoint}/ui`);
      const upToDate = opened.page.getByRole('heading', { name: allUpToDate(3, 3) });
      await upToDate.waitFor();
      const killedAt = Date.now();
      await cluster.member('m2').kill();
      const time = opened.page.getByRole('heading', { name: /^m2 is offline/ }).locator('time');
      const since = await time.getAttribute('datetime', { timeout: 60_000 });
      expect(Date.parse(since ?? '')).toBeGreaterThanOrEqual(killedAt);
      await opened.page.getByRole('link', { name: 'Cluster' }).click();
      await opened.page.getByRole('row', { name: /^m2 unreachable/ }).waitFor();
      await opened.page.getByRole('link', { name: 'Hosts' }).click();
      await cluster.member('m2').restart();
      await upToDate.waitFor();
    },
    CLUSTER_TEST_TIMEOUT_MS,
  );

  test(
    'shows on every member which host failed and why, even without a quorum',
    async () => {
      const { endpoint } = cluster.member('m1');
      await using first = await openPage(`http://${endpoint}/ui`);
      await first.page.getByRole('heading', { name: allUpToDate(3, 3) }).waitFor();
      expect(await confetctl(['--endpoints', endpoint, 'put', '/web', 'odd'])).toMatchObject({ exitCode: 0 });
      await first.page.getByRole('heading', { name: '1 file failed on m3' }).waitFor();
      const problem = await first.page.getByRole('article').textContent();
      expect(problem).toMatch(/after account \S+ changed \/web/);
      expect(problem).toContain(checkFailed('exit 1: odd is unknown'));
      // Each host has the file in another directory. Their revisions differ although none lags, so none is shown.
      expect(await first.page.locator('.grid th[scope=col]').allInnerTexts()).toEqual(['Host', 'web.conf']);
      await expectAccessible(first.page, 'three-hosts');
      await first.page.getByRole('link', { name: 'Cluster' }).click();
      await expect
        .poll(() => first.page.getByRole('row', { name: /^m\d follower/ }).count(), POLL_OPTIONS)
        .toBe(2);

      await cluster.member('m1').stop();
      await cluster.member('m2').stop();
      await using last = await openPage(`http://${cluster.member('m3').endpoint}/ui`);
      await last.page.getByRole('heading', { name: /no majority.*m1, m2/ }).waitFor({ timeout: 60_000 });
      await last.page.getByRole('article').filter({ hasText: 'odd is unknown' }).waitFor();
      await last.page.getByText('none', { exact: true }).waitFor();
    },
    2 * CLUSTER_TEST_TIMEOUT_MS,
  );
});
