import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  CHROMIUM,
  LONG_TIMEOUT_FLAGS,
  openSignedIn,
  POLL_OPTIONS,
  useBrowser,
} from '../../../e2e/ui/browser.ts';
import { confetctl } from '../../../support/confetctl.ts';
import { Daemon, scratch, writeFiles } from '../../../support/daemon.ts';
import { EtcdCluster } from '../../../support/etcd-cluster.ts';
import { eachEtcd } from '../../../support/stores.ts';

useBrowser();

const SLOW = { timeout: 60_000 };

describe.skipIf(CHROMIUM === undefined).each(eachEtcd({ cheap: true }))(
  'three members of $name',
  ({ etcd }) => {
    const directory = scratch();
    const web = `${directory}/web.conf`;
    let cluster: EtcdCluster;
    let host: Daemon;

    beforeAll(async () => {
      cluster = await EtcdCluster.start(3, etcd);
      for (const line of [
        ...['put /web/port 80', 'put --ttl 1h /web/server up', 'put /secret x'],
        ...['user add root:secret', 'user grant-role root root', 'user add alice:pass', 'role add web'],
        'role grant-permission web readwrite /web/ --prefix',
        'role grant-permission web read /_confetd/ --prefix',
        ...['user grant-role alice web', 'auth enable'],
      ]) {
        const args = ['--endpoints', cluster.endpoints.join(), ...LONG_TIMEOUT_FLAGS, ...line.split(' ')];
        expect(await confetctl(args)).toMatchObject({ exitCode: 0 });
      }
      writeFiles(directory, {
        'templates/web.tmpl': 'listen {{getv "/web/port"}}\n',
        'conf.d/web.toml': `[template]
src = "web.tmpl"
dest = "${web}"
keys = ["/web"]
check_cmd = "if grep -q odd {{.src}}; then echo odd is unknown; exit 1; fi"
`,
      });
      const login = ['--username', 'root', '--password', 'secret'];
      host = await Daemon.start({
        args: [...cluster.proxyFlags, ...login, '--name', 'a', '--confdir', directory],
      });
    }, 180_000);
    afterAll(async () => {
      await host?.stop();
      await cluster?.stop();
    });

    test('through a proxy, a user sees the host, checks, saves and undoes a change', {
      timeout: 180_000,
    }, async () => {
      await using opened = await openSignedIn(host, 'alice', 'pass');
      const { page } = opened;
      const button = (name: string | RegExp) => page.getByRole('button', { name }).first();
      const value = page.getByLabel('Value', { exact: true });
      const file = () => readFileSync(web, 'utf8');
      await page.getByRole('heading', { name: /up to date/ }).waitFor(SLOW);
      await page.getByRole('row').filter({ hasText: '/web/port' }).first().waitFor();
      expect(await page.textContent('body')).not.toContain('/secret');

      await page.goto(`${host.url}/ui#keys=/web/port`);
      await button('Edit').click();
      await value.fill('odd');
      await page.locator('ins').filter({ hasText: 'listen odd' }).waitFor(SLOW);
      await button(/^Save/).click();
      await page.getByText('The check failed on a').waitFor(SLOW);
      await value.fill('81');
      await page.locator('ins').filter({ hasText: 'listen 81' }).waitFor(SLOW);
      await page.getByLabel('Message').fill('a free port');
      await button(/^Save/).click();
      await page.getByText('Saved, but the message was not stored').waitFor(SLOW);
      await button('Dismiss').click();
      await page.getByRole('row').filter({ hasText: '80 → 81' }).waitFor(SLOW);
      await expect.poll(file, POLL_OPTIONS).toBe('listen 81\n');

      await page.getByRole('link', { name: 'Hosts' }).click();
      const change = page.getByRole('row').filter({ hasText: '80 → 81' });
      await change.getByRole('button', { name: 'Diff' }).click();
      await page.locator('del').filter({ hasText: 'listen 80' }).waitFor(SLOW);
      await change.getByRole('button', { name: 'Undo…' }).click();
      await page.getByRole('dialog').locator('ins').filter({ hasText: 'listen 80' }).waitFor(SLOW);
      await page.getByRole('dialog').getByRole('button', { name: /^Undo/ }).click();
      await page.getByRole('row').filter({ hasText: '81 → 80' }).waitFor(SLOW);
      await expect.poll(file, POLL_OPTIONS).toBe('listen 80\n');

      await page.getByRole('link', { name: 'Cluster' }).click();
      await page.getByRole('row', { name: /of 3,600 s \/web\/server$/ }).waitFor();
      await expect
        .poll(() => page.getByRole('row', { name: /^m\d (leader|unknown)/ }).count(), POLL_OPTIONS)
        .toBe(3);
    });
  },
);
