import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.ts';
import { confetctl } from '../../support/confetctl.ts';
import { scratch, writeFiles } from '../../support/daemon.ts';
import { allUpToDate } from '../../support/messages.ts';
import { peer } from '../../support/peers.ts';
import { CHROMIUM, openPage, useBrowser } from './browser.ts';

useBrowser();

function createConfdir(): string {
  const directory = scratch();
  writeFiles(directory, {
    'templates/nginx.tmpl':
      'pid nginx.pid;\nerror_log error.log;\nevents { worker_connections {{getv "/web" "10"}}; }\n',
    'conf.d/nginx.toml': `[template]
src = "nginx.tmpl"
dest = "${directory}/nginx.conf"
keys = ["/web"]
service = { name = "nginx", config = "${directory}/nginx.conf", pid_file = "${directory}/nginx.pid", log_file = "${directory}/error.log", options = "-p ${directory}" }
rollout = { parallel = 1, healthy_for = "100ms" }
`,
  });
  return directory;
}

describe.skipIf(CHROMIUM === undefined || peer('nginx') === undefined)('after a halted rollout', () => {
  let cluster: Cluster;
  beforeAll(async () => {
    const args = () => ['--demo', '--confdir', createConfdir()];
    cluster = await Cluster.start({ kind: 'confetd', renders: true, args });
  }, CLUSTER_TEST_TIMEOUT_MS);
  afterAll(() => cluster.close());

  test(
    'the preview of the undo says that no file changes on the serving host, and claims nothing about the others',
    async () => {
      const linkOf = async (name: string) =>
        (await cluster.member(name).process?.printed(/http\S+#token=\w+/)) ?? '';
      const put = (value: string) =>
        confetctl(['--endpoints', cluster.member('m1').endpoint, 'put', '/web', value]);
      await using opened = await openPage(await linkOf('m1'));
      const { page } = opened;
      await page.getByRole('heading', { name: allUpToDate(3, 3) }).waitFor();
      expect(await put('bad')).toMatchObject({ exitCode: 0 });
      for (const name of ['m2', 'm3', 'm1']) {
        await page.goto(await linkOf(name));
        await page.getByText(/^Rollout of .* halted at/).waitFor();
        await page.getByRole('button', { name: 'Undo…' }).click();
        await page.getByRole('heading', { name: `No file changes on ${name}` }).waitFor();
        await page.getByText(new RegExp(`^The effect on m. and m. is unknown: only ${name} was`)).waitFor();
      }
      await page.getByRole('button', { name: 'Undo', exact: true }).click();
      await page.getByRole('heading', { name: allUpToDate(3, 3) }).waitFor();
      await page.getByText(/^Rollout of .* halted at/).waitFor({ state: 'detached' });
    },
    CLUSTER_TEST_TIMEOUT_MS,
  );
});
