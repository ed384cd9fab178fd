import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { BootedHost, canBootHosts, FIRST_BOOT_TIMEOUT_MS, SUITES } from '../../support/booted-host.js';
import { expectShown } from '../../support/shown-output.js';
import { guideSteps, page } from './systemd-guide.js';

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

  test('the status line and the journal show a failure', async () => {
    await declare('broken', '{{getv "/missing"}}', 'dest = "/run/broken.conf"');
    await expect.poll(status, { timeout: 30_000 }).toBe('files: 1 failed, 2 up to date\n');
    expectShown(await host.sh(page.block('status')), page.outputOf('status'));
    const shown = await host.sh(page.block('journal'));
    expectShown(shown, page.outputOf('journal'));
    expect(shown).not.toContain('"level":"info"');
    await host.sh('rm /etc/confetd/conf.d/*.toml /etc/nginx/conf.d/site.conf; systemctl disable app');
  });
});
