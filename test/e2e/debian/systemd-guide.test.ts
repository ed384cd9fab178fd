import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { BootedHost, canBootHosts, FIRST_BOOT_TIMEOUT_MS, SUITES } from '../../support/booted-host.ts';
import { expectShown } from '../../support/shown-output.ts';
import { Page } from '../operations/lan.ts';
import { guideSteps, page } from './systemd-guide.ts';

/** Fails if its file is missing, as it is after each boot. */
const APP_UNIT = `[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/cat /run/app.conf
[Install]
WantedBy=multi-user.target
`;

// The tests share the host.
describe.skipIf(!canBootHosts()).each(SUITES)('the page on systemd, on %s', (suite) => {
  let host: BootedHost;
  const { declare, status, reboot } = guideSteps(() => host);

  beforeAll(async () => {
    host = await BootedHost.boot({ suite, preinstalled: true });
    await host.sh('systemctl enable --now nginx haproxy; confetctl put /greeting hello');
  }, FIRST_BOOT_TIMEOUT_MS);
  afterAll(() => host?.stop());

  test('services start with their files, even if a reload command waits for one of them', async () => {
    await host.write('/etc/systemd/system/app.service', APP_UNIT);
    await host.sh(`${page.block('order')}systemctl enable app`);
    await declare(
      'app',
      '{{getv "/greeting"}}',
      'dest = "/run/app.conf"\nservice = { name = "app.service", action = "restart" }',
    );
    await declare(
      'site',
      'server { listen 8080; return 200 {{getv "/greeting"}}; }',
      'dest = "/run/site.conf"\nreload_cmd = "systemctl reload nginx"',
    );
    // `wait` could return before confetd has noticed the second resource.
    await expect.poll(status, { timeout: 30_000 }).toMatch(/^files: 2 up to date/);
    await host.sh('echo "include /run/site.conf;" >/etc/nginx/conf.d/site.conf');
    expect(await reboot()).not.toMatch(/Failed to start (?:nginx|app)|timed out/);
    expect(await host.sh('curl -sS localhost:8080; systemctl is-active app')).toBe('helloactive\n');
    await expect.poll(status, { timeout: 30_000 }).toBe('files: 2 up to date\n');
  });

  test('the hook of the guide to hooks restores its routes after a reboot', async () => {
    const guide = new Page('how-to/hooks.md');
    const routes = () => host.sh('ip route show type blackhole');
    await host.sh('confetctl put /blocked/192.0.2.1 earlier');
    await host.write('/etc/confetd/conf.d/routes.toml', guide.block('routes'));
    await expect.poll(routes, { timeout: 30_000 }).toContain('192.0.2.1');
    await host.sh('confetctl del --wait /blocked/192.0.2.1');
    expectShown(await host.sh(guide.block('block')), guide.outputOf('block'));
    // The network of this host outlives its reboot.
    await host.sh('ip route flush type blackhole');
    await reboot();
    await host.sh('confetctl wait --strict');
    expect((await routes()).trim()).toBe('blackhole 192.0.2.7');
    await host.sh('rm /etc/confetd/conf.d/routes.toml');
  });

  test('the status line and the journal show a failure', async () => {
    await declare('broken', '{{getv "/missing"}}', 'dest = "/run/broken.conf"');
    await expect.poll(status, { timeout: 30_000 }).toBe('files: 1 failed, 2 up to date\n');
    expectShown(await host.sh(page.block('status')), page.outputOf('status'));
    const shown = await host.sh(page.block('journal'));
    expectShown(shown, page.outputOf('journal'));
    expect(shown).not.toContain(': INFO ');
    await host.sh('rm /etc/confetd/conf.d/*.toml /etc/nginx/conf.d/site.conf; systemctl disable app');
  });
});
