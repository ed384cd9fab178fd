import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { guideSteps, page } from '../../../e2e/debian/systemd-guide.ts';
import { BootedHost, canBootHosts, FIRST_BOOT_TIMEOUT_MS, SUITES } from '../../../support/booted-host.ts';
import { ADD_POLKIT_RULE, NEW_MEMBER } from '../../../support/messages.ts';

const HAPROXY = `defaults
  mode http
  timeout client 1s
  timeout server 1s
  timeout connect 1s
frontend web
  bind {{getv "/bind"}}
  http-request return status 200 content-type text/plain string hello
`;

// The tests share the host. Only the large tree has polkit and sudo.
describe.skipIf(!canBootHosts()).each(SUITES)('the page on systemd, on %s', (suite) => {
  let host: BootedHost;
  const { declare, status, reboot } = guideSteps(() => host);

  beforeAll(async () => {
    host = await BootedHost.boot({ suite, preinstalled: true, allDaemons: true });
    await host.sh('systemctl enable --now nginx haproxy; confetctl put /greeting hello');
  }, FIRST_BOOT_TIMEOUT_MS);
  afterAll(() => host?.stop());

  test.each([
    ['etcd is down', 'CONFETD_BACKEND=etcdv3\nCONFETD_NODE=http://127.0.0.1:9', 'is unreachable'],
    [
      'a new member has no peers',
      'ETCD_NAME=a\nETCD_LISTEN_PEER_URLS=http://127.0.0.1:2380\nETCD_INITIAL_ADVERTISE_PEER_URLS=http://127.0.0.1:2380\nETCD_INITIAL_CLUSTER=a=http://127.0.0.1:2380,b=http://127.0.0.1:9',
      NEW_MEMBER,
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
  const bind = (address: string) => host.run(`confetctl put --wait --check=false /bind ${address} 2>&1`);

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
    await host.sh(`systemctl restart confetd; confetctl wait --local\n${page.block('polkit')}`);
    expect(await host.sh('ps -o user= -C confetd')).toBe('confetd\n');
    await host.sh('confetctl wait --local --endpoints unix://$(ls /run/confetd/*.sock)');
    await expectVerified(8101);
    await host.sh(`mkdir /run/systemd/system/haproxy.service.d; cd $_; printf '[Service]\\nRestart=no\\n' >a.conf
        systemctl daemon-reload; systemctl kill -s KILL haproxy; until systemctl -q is-failed haproxy; do sleep 0.05; done`);
    await expectVerified(8102);
  });

  test('a reload that is denied fails the change, and says what to allow', async () => {
    await host.sh('rm /etc/polkit-1/rules.d/confetd.rules; systemctl restart polkit');
    expect(await bind('127.0.0.1:8103')).toMatchObject({
      code: 1,
      stdout: expect.stringContaining(ADD_POLKIT_RULE),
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
