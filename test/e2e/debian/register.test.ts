import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { BootedHost, canBootHosts, FIRST_BOOT_TIMEOUT_MS } from '../../support/booted-host.ts';
import { Page } from '../operations/lan.ts';
import { addReadmeExample, expectServed } from './readme-example.ts';

const page = new Page('how-to/deploy.md');
const UNIT = '/etc/systemd/system/app.service';
const POLL = { timeout: 60_000, interval: 500 };

describe.skipIf(!canBootHosts())('the unit of docs/how-to/deploy.md', { timeout: 300_000 }, () => {
  const unit = page.block(UNIT).replace('/web/a', '/services/web/a');
  let host: BootedHost;

  beforeAll(async () => {
    host = await BootedHost.boot({ preinstalled: true });
    await addReadmeExample(host);
    await host.write('/usr/bin/server', '#!/bin/sh\nexec perl -MIO::Socket::INET /usr/local/lib/hello.pl\n');
    await host.sh(`systemctl disable --now hello; chmod +x /usr/bin/server
      ip address add 10.0.0.5/32 dev lo
      confetctl certs init a=10.0.0.5; confetd-setup certs/a
      ${page.block('certificate')}
      cd certs
      ${page.block('account')}`);
  }, FIRST_BOOT_TIMEOUT_MS);
  afterAll(() => host?.stop());

  const journal = (name: string) => host.sh(`journalctl --sync; journalctl --unit ${name} --output cat`);

  test('without its certificate, the account is refused, and gets no advice about roles', async () => {
    await host.write('/etc/systemd/system/refused.service', unit.replace(/^EnvironmentFile=.*/m, ''));
    await host.sh('systemctl start refused');
    await expect.poll(() => journal('refused'), POLL).toContain('confetd-admin');
    await host.sh('systemctl stop refused');
    expect(await journal('refused')).not.toMatch(/role|this user/);

    for (const command of ['rollout status', 'history', 'export /web', 'wait --hosts a']) {
      const { stderr } = await host.run(`runuser -u app -- confetctl --endpoints 127.0.0.1:2379 ${command}`);
      expect.soft(stderr, command).toContain('confetd-admin');
      expect.soft(stderr, command).not.toMatch(/role|this user|includes the key/);
    }
  });

  test('the server registers under its account, is drained at a shutdown, and returns at the boot', async () => {
    await host.write(UNIT, unit);
    await host.sh('systemctl enable --now app');
    await expectServed(host, 'web');
    await host.sh('pgrep --uid app perl; confetctl wait');

    await host.reboot();
    await expect.poll(() => journal('app'), POLL).toMatch(/: removed\n.*: registered\n/s);
    const log = await journal('app');
    expect(log).toContain('/services/web/a: drained\n');
    expect(log).not.toContain('Ignoring invalid environment');
    await expectServed(host, 'web');
  });
});
