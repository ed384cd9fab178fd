import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { BootedHost, canBootHosts, FIRST_BOOT_TIMEOUT_MS, SUITES } from '../../support/booted-host.js';
import { NIGHTLY } from '../../support/nightly.js';
import { expectShown } from '../../support/shown-output.js';
import { Page } from '../operations/lan.js';

const page = new Page('how-to/systemd.md');

/** Fails if its file is missing, as it is after each boot. */
const APP_UNIT = `[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/cat /run/app.conf
[Install]
WantedBy=multi-user.target
`;

const HAPROXY = `defaults
  mode http
  timeout client 1s
  timeout server 1s
  timeout connect 1s
frontend web
  bind {{getv "/bind"}}
  http-request return status 200 content-type text/plain string hello
`;

// The tests share the host. Only the large tree of the nightly run has polkit and sudo.
describe.skipIf(!canBootHosts()).each(SUITES)('the page on systemd, on %s', (suite) => {
  let host: BootedHost;

  const declare = async (name: string, template: string, settings: string): Promise<void> => {
    await host.write(`/etc/confetd/templates/${name}.tmpl`, template);
    await host.write(
      `/etc/confetd/conf.d/${name}.toml`,
      `[template]\nsrc = "${name}.tmpl"\nkeys = ["/"]\nmin_reload_interval = "0s"\n${settings}\n`,
    );
  };
  const status = () => host.sh('systemctl show -P StatusText confetd');
  const reboot = async (): Promise<string> => {
    await host.reboot();
    await host.run('systemctl is-system-running --wait');
    return host.sh('journalctl -b -o cat');
  };

  beforeAll(async () => {
    host = await BootedHost.boot({ suite, preinstalled: true, allDaemons: NIGHTLY });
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
    // `render wait` could return before confetd has noticed the second resource.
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

  describe.runIf(NIGHTLY)('at night', () => {
    test.each([
      ['etcd is down', 'CONFETD_BACKEND=etcdv3\nCONFETD_NODE=http://127.0.0.1:9', 'is unreachable'],
      [
        'a new member has no peers',
        'ETCD_NAME=a\nETCD_LISTEN_PEER_URLS=http://127.0.0.1:2380\nETCD_INITIAL_ADVERTISE_PEER_URLS=http://127.0.0.1:2380\nETCD_INITIAL_CLUSTER=a=http://127.0.0.1:2380,b=http://127.0.0.1:9',
        'this member is new',
      ],
    ])('the boot finishes although %s', async (_name, settings, expected) => {
      await declare('late', '{{getv "/greeting"}}', 'dest = "/run/late.conf"');
      await host.sh('systemctl stop confetd; rm -r /var/lib/confetd');
      await host.write('/etc/default/confetd', `${settings}\n`);
      expect(await reboot()).toContain('systemd no longer waits for confetd');
      expect(await host.sh('systemctl is-active confetd nginx')).toBe('active\nactive\n');
      expect(await status()).toContain(expected);
    });

    const declareHaproxy = (more = '') =>
      declare('haproxy', HAPROXY, `dest = "/etc/haproxy/haproxy.cfg"\nservice = "haproxy"\n${more}`);
    const bind = (address: string) => host.run(`confetctl put --wait /bind ${address} 2>&1`);

    async function expectVerified(port: number): Promise<void> {
      expect(await bind(`127.0.0.1:${port}`)).toMatchObject({
        code: 0,
        stdout: expect.not.stringContaining('warning'),
      });
      // Only the reload finds out that the directory of this socket is missing.
      expect(await bind('/missing/web.sock')).toMatchObject({
        code: 1,
        stdout: expect.not.stringMatching(/EPERM|EACCES/),
      });
      expect(await host.sh(`curl -sS localhost:${port}; grep bind /etc/haproxy/haproxy.cfg`)).toBe(
        `hello  bind 127.0.0.1:${port}\n`,
      );
    }

    test('without root, polkit lets confetd reload a service, and start it after a crash', async () => {
      await host.sh(
        'systemctl stop confetd; rm -rf /var/lib/confetd{,-render} /etc/confetd/conf.d/*; : >/etc/default/confetd',
      );
      await host.sh('systemctl start confetd; confetctl put /bind 127.0.0.1:8100');
      await declareHaproxy();
      await host.sh(`systemctl restart confetd; confetctl render wait\n${page.block('polkit')}`);
      expect(await host.sh('ps -o user= -C confetd')).toBe('confetd\n');
      await host.sh('confetctl render wait --endpoints unix://$(ls /run/confetd/*.sock)');
      await expectVerified(8101);
      await host.sh(`mkdir /run/systemd/system/haproxy.service.d; cd $_; printf '[Service]\\nRestart=no\\n' >a.conf
        systemctl daemon-reload; systemctl kill -s KILL haproxy; until systemctl -q is-failed haproxy; do sleep 0.05; done`);
      await expectVerified(8102);
    });

    test('a reload that is denied fails the change, and says what to allow', async () => {
      await host.sh('rm /etc/polkit-1/rules.d/confetd.rules; systemctl restart polkit');
      expect(await bind('127.0.0.1:8103')).toMatchObject({
        code: 1,
        stdout: expect.stringContaining('add a polkit rule'),
      });
      expect(await host.sh('cat /etc/haproxy/haproxy.cfg')).toContain(':8102');
      await declareHaproxy('reload_cmd = "sudo systemctl reload haproxy"');
      await host.sh('systemctl restart confetd');
      expect(await bind('127.0.0.1:8104')).toMatchObject({
        code: 1,
        stdout: expect.stringContaining('NOPASSWD'),
      });
    });

    test('without root, sudo lets confetd reload a service', async () => {
      await host.sh(page.block('sudo'));
      await expectVerified(8105);
    });
  });
});
