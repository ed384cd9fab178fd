import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { run } from '../../support/child.ts';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.ts';
import { confetctl } from '../../support/confetctl.ts';
import { scratch, writeFiles } from '../../support/daemon.ts';
import { allUpToDate } from '../../support/messages.ts';
import { peer } from '../../support/peers.ts';
import { CHROMIUM, expectAccessible, openPage, POLL_OPTIONS, useBrowser } from './browser.ts';

useBrowser();

/** The first host keeps its slot for the whole test. */
function createConfdir(): string {
  const directory = scratch();
  writeFiles(directory, {
    'templates/nginx.tmpl':
      'pid nginx.pid;\nerror_log error.log;\nevents { worker_connections {{getv "/web/connections" "10"}}; }\n',
    'templates/flags.tmpl': '{{getv "/flags/a" "off"}}\n',
    'conf.d/all.toml': `[[template]]
src = "nginx.tmpl"
dest = "${directory}/nginx.conf"
keys = ["/web"]
service = { name = "nginx", config = "${directory}/nginx.conf", pid_file = "${directory}/nginx.pid", log_file = "${directory}/error.log", options = "-p ${directory}" }
rollout = { parallel = 1, healthy_for = "10m" }
[[template]]
src = "flags.tmpl"
dest = "${directory}/flags.json"
keys = ["/flags"]
`,
  });
  return directory;
}

describe.skipIf(CHROMIUM === undefined || peer('nginx') === undefined)('during a rollout', () => {
  const directories = new Map<string, string>();
  let cluster: Cluster;
  const nginx = (...args: readonly string[]) =>
    Promise.all(
      [...directories.values()].map((directory) =>
        run('nginx', ['-p', directory, '-c', 'nginx.conf', ...args]),
      ),
    );
  beforeAll(async () => {
    const args = (name: string) => {
      const directory = directories.get(name) ?? createConfdir();
      directories.set(name, directory);
      return ['--confdir', directory];
    };
    cluster = await Cluster.start({ kind: 'confetd', renders: true, args });
  }, CLUSTER_TEST_TIMEOUT_MS);
  afterAll(async () => {
    await nginx('-s', 'stop');
    await cluster.close();
  });

  test(
    'the grid and the list of changes agree that another file is up to date',
    async () => {
      const { endpoint } = cluster.member('m1');
      await using opened = await openPage(`http://${endpoint}/ui`);
      const { page } = opened;
      await page.getByRole('heading', { name: allUpToDate(6, 3) }).waitFor();
      expect(await nginx()).toMatchObject([{ code: 0 }, { code: 0 }, { code: 0 }]);
      await confetctl(['--endpoints', endpoint, 'put', '/web/connections', '20']);
      await page.getByRole('region', { name: /^Rollout of/ }).waitFor();
      await confetctl(['--endpoints', endpoint, 'put', '/flags/a', 'on']);
      const change = (key: string) => page.getByRole('row').filter({ hasText: key }).textContent();
      await expect
        .poll(() => page.getByRole('link', { name: 'nginx.conf pending' }).count(), POLL_OPTIONS)
        .toBeGreaterThan(1);
      await expect
        .poll(() => change('/flags/a'), { timeout: 60_000 })
        .toMatch(/(?<!not yet in )flags\.json on m1/);
      // A host that has a pending file reports a fast change of another within 10 s.
      await expect
        .poll(() => page.getByRole('link', { name: 'flags.json up to date' }).count(), { timeout: 60_000 })
        .toBe(3);
      expect(await change('/web/connections')).toContain('unknown on m2 and m3');
      await expectAccessible(page, 'rollout');
    },
    CLUSTER_TEST_TIMEOUT_MS,
  );
});
