// biome-ignore-all lint/suspicious/noTemplateCurlyInString: services write variables like this
// A recipe's check sees what the service sees under its own unit, and leaves nothing behind that harms it.

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { wholeFiles } from '../../../e2e/debian/whole-files.ts';
import { BootedHost, canBootHosts, FIRST_BOOT_TIMEOUT_MS, SUITES } from '../../../support/booted-host.ts';
import { portUsedBy } from '../../../support/messages.ts';

describe.skipIf(!canBootHosts()).each(SUITES)('checks on %s', (suite) => {
  let host: BootedHost;
  const { declare, put, get } = wholeFiles(() => host);

  beforeAll(async () => {
    host = await BootedHost.boot({ suite, preinstalled: true, allDaemons: true });
    // HAProxy only occupies a port.
    await host.write('/etc/haproxy/haproxy.cfg', 'frontend taken\n  bind :8104\n');
    await host.sh('systemctl restart haproxy');
  }, FIRST_BOOT_TIMEOUT_MS);
  afterAll(() => host?.stop());

  const setVariable = async (unit: string, assignment: string): Promise<void> => {
    await host.write(
      `/etc/systemd/system/${unit}.service.d/variable.conf`,
      `[Service]\nEnvironment=${assignment}\n`,
    );
    await host.sh(`systemctl daemon-reload; systemctl restart ${unit}`);
  };

  test('Caddy has its variables, and its check leaves nothing that belongs to root', async () => {
    await host.write('/etc/caddy/Caddyfile', ':8300\n');
    await setVariable('caddy', 'GREETING=hello');
    const text =
      '{\nauto_https disable_redirects\nskip_install_trust\n}\n:8300 {\nrespond {$GREETING}\nlog {\noutput file /var/log/caddy/app.log\n}\n}\nlocalhost:8301 {\ntls internal\n}';
    await declare('caddy', '/etc/caddy/Caddyfile', '"caddy"', text);
    expect(await get(8300)).toBe('hello');
    expect(
      await host.sh(
        'find /var/log/caddy /var/lib/caddy -user root; find / /root -maxdepth 1 -name caddy -o -name .local',
      ),
    ).toBe('');
    await host.sh('systemctl stop caddy');
    expect(await put('caddy', `${text}\n:8104 {\n}`)).toContain(portUsedBy(8104, 'haproxy'));
    await put('caddy', text);
    await host.sh('systemctl start caddy');
    expect(await put('caddy', `${text}\n# started`)).toBe('');
  });

  test('Apache has the variables of its unit and of envvars, and gets no address that the host lacks', async () => {
    await host.write('/etc/apache2/ports.conf', 'Listen 8400\n');
    await host.sh('echo "export SECOND=8402" >>/etc/apache2/envvars');
    await setVariable('apache2', 'FIRST=8401');
    const text = 'Listen ${FIRST}\nListen ${SECOND}';
    await declare('apache', '/etc/apache2/ports.conf', '"apache2"', text);
    await Promise.all([get(8401), get(8402)]);
    expect(await put('apache', `${text}\nListen 10.9.9.9:8403`)).toContain('has the address 10.9.9.9');
  });
});
