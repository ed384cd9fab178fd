// biome-ignore-all lint/suspicious/noTemplateCurlyInString: services write variables like this
// A recipe's check sees what the service sees under its own unit, and leaves nothing behind that harms it.

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { BootedHost, canBootHosts, FIRST_BOOT_TIMEOUT_MS, SUITES } from '../../support/booted-host.ts';
import { portUsedBy } from '../../support/messages.ts';
import { wholeFiles } from './whole-files.ts';

const HAPROXY = `defaults
  mode http
  timeout client 5s
  timeout connect 5s
  timeout server 5s
frontend web
  bind ":\${WEBPORT}"`;

/** One HAProxy for each name, with a user and a directory of files besides the main one. */
const INSTANCE_UNIT = `[Service]
Type=notify
User=haproxy
RuntimeDirectory=lb-%i
EnvironmentFile=/etc/lb/%i.env
ExecStart=/usr/sbin/haproxy -Ws -f /etc/lb/%i.cfg -S /run/lb-%i/master.sock $EXTRAOPTS
`;

const NGINX = `pid /run/nginx.pid;
events {}
http { server { listen 80; return 200 ok; } }`;

describe.skipIf(!canBootHosts()).each(SUITES)('checks on %s', (suite) => {
  let host: BootedHost;
  const { declare, put, get } = wholeFiles(() => host);

  beforeAll(async () => {
    host = await BootedHost.boot({ suite, preinstalled: true });
  }, FIRST_BOOT_TIMEOUT_MS);
  afterAll(() => host?.stop());

  describe('HAProxy', () => {
    const main = `${HAPROXY}\n  default_backend extra`;
    const backend = (text: string) =>
      `backend extra\n  http-request return status 200 content-type text/plain string ${text}\n`;

    test('has the variables and the further files of /etc/default/haproxy', async () => {
      await host.write('/etc/haproxy/conf.d/extra.cfg', backend('extra'));
      await host.write(
        '/etc/default/haproxy',
        'WEBPORT=8104\nLACKED=10.9.9.9\nPASSWORD=correct-horse\nEXTRAOPTS="-S /run/haproxy-master.sock -f /etc/haproxy/conf.d"\n',
      );
      await host.sh('systemctl restart haproxy');
      await declare('lb', '/etc/haproxy/haproxy.cfg', '"haproxy"', main);
      expect(await get(8104)).toBe('extra');
      expect(await host.sh('confetctl service try haproxy')).toContain('passes its check');
      await host.sh('confetctl put --check /lb "$(cat)"', `${main}\n# checked`);
    });

    test('the value of a variable is neither in the status nor in the log', async () => {
      const error = await put('lb', `${main}\n  maxconn 1 "$PASSWORD"`);
      expect(error).toContain('${PASSWORD}');
      expect(
        error + (await host.sh('confetctl status -w json || true; journalctl -u confetd')),
      ).not.toContain('correct-horse');
    });

    test('is not reloaded for an address that the host lacks, unless it can bind that', async () => {
      const reloads = () => host.sh('systemctl show --property StateChangeTimestampMonotonic haproxy');
      const before = await reloads();
      expect(await put('lb', `${main}\n  bind "\${LACKED}:81"`)).toContain(
        'no network interface of this host has the address 10.9.9.9',
      );
      expect(await reloads()).toBe(before);
      expect(
        await put('lb', `${main}\n  bind 10.9.9.8:81 transparent\n.if 0\n  bind 10.9.9.7:81\n.endif`),
      ).toBe('');
    });

    test('needs a restart for a variable that its master keeps, but not for what a socket already has', async () => {
      const config = (line: string, options: string): string =>
        `global\n  ${line}\n  description "v\${KEPT}"\n  stats socket /run/haproxy/kept.sock ${options}\n${main}`;
      expect(await put('lb', config('setenv KEPT 1', ''))).toBe('');
      expect(await put('lb', config('setenv KEPT 1', 'mode 755 user root group haproxy'))).toBe('');
      // The master of Debian 12 and 13 keeps its variables.
      expect(await put('lb', config('', ''))).toContain('the variable KEPT');
      expect(await put('lb', main)).toBe('');
    });

    test('has the account and the drop-ins of each instance of a unit', async () => {
      await host.write('/etc/systemd/system/lb@.service', INSTANCE_UNIT);
      for (const [name, port] of [
        ['a', 8201],
        ['b', 8202],
      ] as const) {
        await host.write(
          `/etc/systemd/system/lb@${name}.service.d/more.conf`,
          '[Service]\nEnvironment="EXTRAOPTS=-f /etc/lb/%i.d"\n',
        );
        await host.write(`/etc/lb/${name}.env`, `WEBPORT=${port}\n`);
        await host.write(`/etc/lb/${name}.d/extra.cfg`, backend(name));
        await host.write(`/etc/lb/${name}.cfg`, `${HAPROXY}\n`);
        await host.sh(`systemctl daemon-reload; systemctl start lb@${name}`);
        await declare(
          name,
          `/etc/lb/${name}.cfg`,
          `{ name = "haproxy", config = "/etc/lb/${name}.cfg", unit = "lb@${name}.service" }`,
          main,
        );
        expect(await get(port)).toBe(name);
      }
      await host.sh('install -m 600 /dev/null /etc/lb/private.acl');
      expect(await put('a', `${main}\n  acl private src -f /etc/lb/private.acl`)).toMatch(
        /check failed[\s\S]*private\.acl/,
      );
      expect(await put('a', main)).toBe('');
    });

    test('keeps its file while an environment file is missing', async () => {
      await host.sh('mv /etc/lb/b.env /root');
      expect(await put('b', `${main}\n# new`)).toContain(
        "lb@b.service needs the environment file /etc/lb/b.env, which doesn't exist",
      );
      expect(await get(8202)).toBe('b');
      await host.sh('mv /root/b.env /etc/lb; until grep -q new /etc/lb/b.cfg; do sleep 0.1; done');
    });
  });

  describe('nginx', () => {
    const main = `user www-data;\n${NGINX}`;
    const taken = (text: string) => text.replace('listen 80;', 'listen 80; listen 8104;');

    test('has the directives of -g', async () => {
      await host.sh('systemctl start nginx');
      await declare('web', '/etc/nginx/nginx.conf', '"nginx"', main);
      expect(await put('web', `daemon off;\n${main}`)).toMatch(
        /check failed[\s\S]*"daemon" directive is duplicate/,
      );
    });

    test('keeps its directories if a change of its user is refused', async () => {
      expect(await put('web', taken(`user daemon;\n${NGINX}`))).toContain(portUsedBy(8104, 'haproxy'));
      expect(await host.sh('stat -c %U /var/lib/nginx/* | sort -u')).toBe('www-data\n');
    });

    test('keeps the PID file of its unit', async () => {
      expect(await put('web', main.replace('nginx.pid', 'other.pid'))).toContain(
        'nginx.service has PIDFile=/run/nginx.pid',
      );
    });

    test('gets no taken port while it is stopped', async () => {
      // After a rejected change, a stopped service would keep its last good file.
      await put('web', main);
      await host.sh('systemctl stop nginx');
      expect(await put('web', taken(main))).toContain(portUsedBy(8104, 'haproxy'));
      await host.sh('systemctl start nginx');
      expect(await get(80)).toBe('ok');
      expect(await put('web', main)).toBe('');
    });
  });
});
