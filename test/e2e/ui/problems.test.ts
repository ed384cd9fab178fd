import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { run } from '../../support/child.ts';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.ts';
import { confetctl } from '../../support/confetctl.ts';
import { scratch, writeFiles } from '../../support/daemon.ts';
import { allUpToDate } from '../../support/messages.ts';
import { peer } from '../../support/peers.ts';
import { CHROMIUM, expectAccessible, openPage, useBrowser } from './browser.ts';

useBrowser();

const MOTD = 'Welcome.\n';

function createConfdir(): string {
  const directory = scratch();
  const resource = (name: string, key: string) =>
    `[template]\nsrc = "${name}.hbs"\ndest = "${directory}/${name}"\nkeys = ["${key}"]\n`;
  writeFiles(directory, {
    'templates/nginx.conf.hbs':
      'pid nginx.pid;\nerror_log error.log;\nevents { worker_connections {{getv "/web/connections" "10"}}; }\n',
    'templates/flags.env.hbs': 'BETA={{getv "/flags/beta" "off"}}\n',
    'templates/weights.map.hbs':
      'canary {{#each (validGets "/weights/*" "0..256")}}{{value}}{{else}}100{{/each}}\n',
    'templates/motd.hbs': MOTD,
    'conf.d/flags.toml': resource('flags.env', '/flags'),
    'conf.d/weights.toml': resource('weights.map', '/weights'),
    'conf.d/motd.toml': resource('motd', '/motd'),
    'conf.d/purge.toml': '[[hook]]\nkeys = ["/web"]\ncommand = "true"\nafter_files = true\n',
    'conf.d/nginx.toml': `${resource('nginx.conf', '/web')}
service = { name = "nginx", config = "${directory}/nginx.conf", pid_file = "${directory}/nginx.pid", log_file = "${directory}/error.log", options = "-p ${directory}" }
rollout = { parallel = 1, healthy_for = "100ms" }
`,
  });
  return directory;
}

describe.skipIf(CHROMIUM === undefined || peer('nginx') === undefined)(
  'three hosts with several problems',
  () => {
    const directories = new Map<string, string>();
    let cluster: Cluster;
    beforeAll(async () => {
      const args = (name: string) => {
        const directory = directories.get(name) ?? createConfdir();
        directories.set(name, directory);
        return ['--demo', '--confdir', directory];
      };
      cluster = await Cluster.start({ kind: 'confetd', renders: true, args });
    }, CLUSTER_TEST_TIMEOUT_MS);
    afterAll(async () => {
      await nginx('-s', 'stop');
      await cluster.close();
    });

    const ctl = async (...args: readonly string[]) => {
      const { exitCode, stderr } = await confetctl(['--endpoints', cluster.member('m1').endpoint, ...args]);
      expect(exitCode, stderr).toBe(0);
    };
    const nginx = (...args: readonly string[]) =>
      Promise.all(
        [...directories.values()].map((directory) =>
          run('nginx', ['-p', directory, '-c', 'nginx.conf', ...args]),
        ),
      );
    const writeMotd = (text: string) => {
      for (const directory of directories.values()) writeFiles(directory, { 'templates/motd.hbs': text });
    };

    test(
      'have one card for each cause, whose first button repairs it',
      async () => {
        await using opened = await openPage(
          (await cluster.member('m1').process?.printed(/http\S+#token=\w+/)) ?? '',
        );
        const { page } = opened;
        const card = (name: RegExp) =>
          page.getByRole('article').filter({ has: page.getByRole('heading', { name }) });
        const change = (text: RegExp) => page.getByRole('row').filter({ hasText: text });
        const upToDate = page.getByRole('heading', { name: allUpToDate(12, 3) });
        await upToDate.waitFor();
        expect(await nginx()).toMatchObject([{ code: 0 }, { code: 0 }, { code: 0 }]);
        await ctl('put', '/weights/stable', '1');
        await ctl('put', '/motd/text', 'hello');
        await ctl('put', '/web/connections', '512', '--wait');
        await ctl('pause', 'flags', '--hosts', 'm2,m3');
        await ctl('put', '/flags/beta', 'on');
        await ctl('put', '/flags/btea', 'on');
        await ctl('put', '/weights/canary', '999');
        await ctl('put', '/web/connections', 'many');
        const failure = card(/nginx\.conf failed on m\d .*\/web\/connections/);
        await failure.getByText(/^nginx\.conf is blocked on m\d and m\d/).waitFor();
        writeMotd('{{#if true}}');

        await card(/^motd failed on m1, m2 and m3/)
          .getByText('motd.hbs')
          .waitFor();
        await card(/^weights\.map has a warning on m1, m2 and m3/).waitFor();
        await failure.getByText(/^Hook purge#1 is blocked on m1, m2 and m3/).waitFor();
        await page.getByRole('heading', { name: '3 problems on 3 hosts' }).waitFor();
        await change(/\/flags\/btea.*changed no file on m1/).waitFor();
        const beta = change(/\/flags\/beta.*flags\.env on m1.*unknown on m2 and m3/);
        await beta.getByRole('button', { name: 'Ask' }).click();
        await page
          .getByRole('status')
          .filter({ hasText: /m2 and m3: paused.*m1: applied/ })
          .waitFor();
        await change(/\/weights\/canary.*a value is skipped/).waitFor();
        await expectAccessible(page, 'problems');

        await page.setViewportSize({ width: 390, height: 844 });
        expect((await page.locator('.grid').boundingBox())?.y).toBeLessThan(400);
        expect(
          await change(/\/flags\/beta/)
            .getByText(/^account \S+$/)
            .isVisible(),
        ).toBe(true);

        const pause = card(/^flags\.env is paused on m2 and m3$/);
        expect(await pause.getByRole('button').allTextContents()).toEqual(['Resume on m2 and m3…']);
        await pause.getByRole('button').click();
        await page.getByText('What Resume writes on m2 and m3 is unknown').waitFor();
        await page.getByRole('dialog').getByRole('button', { name: 'Resume' }).click();
        await page
          .getByRole('status')
          .filter({ hasText: /m2: resumed.*m3: resumed/ })
          .waitFor();
        await beta.getByRole('button', { name: 'Ask' }).click();
        await page.getByText('m1, m2 and m3: applied').waitFor();
        expect(readFileSync(`${directories.get('m3')}/flags.env`, 'utf8')).toBe('BETA=on\n');

        // Resuming the rollout would spread the bad change, so that button is folded away.
        expect(await page.getByRole('button', { name: /^Resume/ }).count()).toBe(0);
        await failure.getByText(/^nginx\.conf is blocked/).click();
        await failure.getByRole('button', { name: /^Resume the rollout/ }).waitFor();
        await expectAccessible(page, 'answers');

        writeMotd(MOTD);
        await failure.getByRole('button').first().click();
        const dialog = page.getByRole('dialog');
        await dialog.getByText('/web/connections will be restored to 512').waitFor();
        await dialog.getByRole('button', { name: /^Roll back/ }).click();
        await upToDate.waitFor();
      },
      CLUSTER_TEST_TIMEOUT_MS,
    );
  },
);
