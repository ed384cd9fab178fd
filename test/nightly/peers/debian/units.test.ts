import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { expectPasswordsArrive, formsOf } from '../../../e2e/how-to/password-forms.ts';
import { askHaproxy } from '../../../support/ask-haproxy.ts';
import { BootedHost, canBootHosts, FIRST_BOOT_TIMEOUT_MS } from '../../../support/booted-host.ts';

/** Exits at once on a bad file. The unit isn't enabled, which must not prevent a rollback. */
const APP_UNIT = `[Service]
ExecStart=/bin/sh -c '! grep -q bad /etc/app.conf && exec sleep infinity'
Restart=on-failure
[Install]
WantedBy=multi-user.target
`;

/** Exits two seconds after it has started with a bad file, and thus during any reload. */
const SLOW_UNIT = `[Unit]
StartLimitIntervalSec=0
[Service]
ExecStart=/bin/sh -c 'if grep -q bad /etc/slow.conf; then sleep 2; exit 1; fi; exec sleep infinity'
ExecReload=/bin/sh -c 'sleep 2; kill -0 $MAINPID'
Restart=on-failure
`;

const OWN_UNIT = `[Service]
ExecStart=/usr/sbin/nginx -p /srv/own -c /srv/own/nginx.conf -g "daemon off;"
`;

describe.skipIf(!canBootHosts())('services under systemd', () => {
  let host: BootedHost;

  const declare = async (name: string, dest: string, service: string, template: string): Promise<void> => {
    await host.write(`/etc/confetd/templates/${name}.tmpl`, `${template}\n# {{getv "/${name}"}}\n`);
    const settings = `src = "${name}.tmpl"\ndest = "${dest}"\nkeys = ["/${name}"]\nservice = ${service}`;
    await host.write(
      `/etc/confetd/conf.d/${name}.toml`,
      `[template]\n${settings}\nmin_reload_interval = "0s"\n`,
    );
  };
  const put = (key: string, value: string): Promise<string> =>
    host.sh(`confetctl put --wait ${key} ${value} 2>&1`);
  const processes = async (program: string): Promise<string> =>
    (await host.run(`pgrep -x ${program}`)).stdout;
  const crash = (unit: string): Promise<string> =>
    host.sh(`systemctl kill -s KILL ${unit}; until systemctl -q is-failed ${unit}; do sleep 0.05; done`);

  beforeAll(async () => {
    host = await BootedHost.boot();
    await host.install();
    await host.write('/etc/systemd/system/app.service', APP_UNIT);
    await host.sh(
      'touch /etc/app.conf; systemctl start app; for key in app haproxy nginx; do confetctl put /$key first; done',
    );
    await declare('app', '/etc/app.conf', '{ name = "app.service", action = "restart" }', '');
    await declare(
      'haproxy',
      '/etc/haproxy/haproxy.cfg',
      '"haproxy"',
      await host.sh('cat /etc/haproxy/haproxy.cfg'),
    );
    await declare('nginx', '/etc/nginx/conf.d/a.conf', '"nginx"', '');
    await host.sh('systemctl restart confetd; confetctl wait --local');
  }, FIRST_BOOT_TIMEOUT_MS);
  afterAll(() => host?.stop());

  test.each(formsOf('systemd'))('the documented form of a password works in $place', async (form) => {
    await expectPasswordsArrive(form, async (text, password) => {
      await host.write('/srv/password', `P=${text}\n`);
      const line =
        form.place === '`Environment=`' ? `Environment=P=${text}` : 'EnvironmentFile=/srv/password';
      await host.write(
        '/etc/systemd/system/password.service',
        `[Unit]\nStartLimitIntervalSec=0\n[Service]\nType=oneshot\n${line}\nExecStart=/usr/bin/env\nStandardOutput=truncate:/srv/environment\n`,
      );
      const environment = await host.sh(
        'systemctl daemon-reload; systemctl start password; cat /srv/environment',
      );
      return environment.split('\n').includes(`P=${password}`);
    });
  });

  test("a changed ExecReload= runs, and the state that it saves doesn't undo the change", async () => {
    const ask = (command: string): string => askHaproxy('/run/haproxy-master.sock', command);
    const packaged = await host.sh('cat /etc/haproxy/haproxy.cfg');
    await host.write(
      '/srv/save',
      `${ask('show servers state')} > /var/lib/haproxy/state; echo haproxy >> /srv/ran\n`,
    );
    await host.write(
      '/etc/systemd/system/haproxy.service.d/state.conf',
      '[Service]\nExecReload=\nExecReload=/bin/sh /srv/save\nExecReload=/bin/kill -USR2 $MAINPID\n',
    );
    await host.write(
      '/etc/systemd/system/nginx.service.d/note.conf',
      "[Service]\nExecReload=/bin/sh -c 'echo nginx >> /srv/ran'\n",
    );
    // HAProxy takes 127.2 for a host name, which resolves to 127.0.0.2.
    await declare(
      'haproxy',
      '/etc/haproxy/haproxy.cfg',
      '"haproxy"',
      `${packaged}global
        server-state-file /var/lib/haproxy/state
      backend web
        load-server-state-from-file global
        server a 127.0.0.1:81
        server b {{getv "/haproxy/b" "127.2"}}:82`,
    );
    await host.sh('systemctl daemon-reload; systemctl restart confetd; confetctl wait --local; : > /srv/ran');
    await host.sh(ask('set server web/a state maint'));
    await host.sh(
      'confetctl put --wait --strict /haproxy/b 127.3 && confetctl put --wait --strict /nginx unit',
    );
    await host.sh('confetctl put --wait --strict /haproxy unit');
    expect(await host.sh(ask('show servers state web'))).toMatch(/ a 127.0.0.1 0 1 .*\n.* b 127.0.0.3 2 0 /);
    expect(await host.sh('cat /srv/ran')).toBe('haproxy\nnginx\nhaproxy\n');
  });

  test("a masked service isn't started, although it has left its PID file behind", async () => {
    await host.sh('systemctl mask --now haproxy; test -s /run/haproxy.pid');
    const printed = await put('/haproxy', 'second');
    expect(await processes('haproxy')).toBe('');
    expect(printed).toContain('haproxy.service is masked');
    expect(await host.sh('tail -1 /etc/haproxy/haproxy.cfg')).toBe('# second\n');
  });

  test('a service that has crashed is started in its unit, but not once it is disabled', async () => {
    await crash('nginx');
    await put('/nginx', 'second');
    expect(await host.sh('cat /proc/$(cat /run/nginx.pid)/cgroup')).toContain('/nginx.service');
    await crash('nginx');
    await host.sh('systemctl disable --now nginx');
    const printed = await put('/nginx', 'third');
    expect(await processes('nginx')).toBe('');
    expect(printed).toContain('nginx.service is failed and disabled');
  });

  test("a separate instance is started in its own unit, although the resource doesn't name the unit", async () => {
    const main = 'pid nginx.pid;\nerror_log error.log;\nevents {}';
    await host.write('/srv/own/nginx.conf', main);
    await host.write('/etc/systemd/system/own.service', OWN_UNIT);
    await host.sh(
      'systemctl start own; until test -s /srv/own/nginx.pid; do sleep 0.05; done; confetctl put /own first',
    );
    await declare('own', '/srv/own/nginx.conf', '"nginx"', main);
    await host.sh('systemctl restart confetd; confetctl wait --local');
    await crash('own');
    await put('/own', 'second');
    expect(await host.sh('cat /proc/$(cat /srv/own/nginx.pid)/cgroup')).toContain('/own.service');
  });

  test("the correction of a crash loop isn't rolled back", async () => {
    await host.write('/etc/systemd/system/slow.service', SLOW_UNIT);
    await host.sh('touch /etc/slow.conf; systemctl start slow; confetctl put /slow first');
    await declare('slow', '/etc/slow.conf', '"slow.service"', '');
    await host.sh('systemctl restart confetd; confetctl wait --local');
    await put('/slow', 'bad');
    const isLooping = 'systemctl -q is-active slow && [ $(systemctl show -P NRestarts slow) != 0 ]';
    await host.sh(`systemctl restart slow; until ${isLooping}; do sleep 0.05; done`);
    await put('/slow', 'good');
    expect(await host.sh('tail -1 /etc/slow.conf; systemctl show -P NRestarts slow')).toBe('# good\n0\n');
    expect(await host.sh('ps -o args= $(systemctl show -P MainPID slow)')).toBe('sleep infinity\n');
  });

  test("a rollback doesn't hit systemd's start limit", async () => {
    for (let round = 0; round < 4; round++) {
      expect((await host.run(`confetctl put --wait /app bad-${round}`)).code).toBe(1);
      expect(await host.sh('systemctl is-active app; tail -1 /etc/app.conf')).toBe('active\n# first\n');
    }
  });

  test("more restarts than systemd allows in ten seconds don't hit the limit either", async () => {
    await host.sh('for round in $(seq 7); do confetctl put --wait /app good-$round; done');
    expect(await host.sh('systemctl is-active app; tail -1 /etc/app.conf')).toBe('active\n# good-7\n');
  });

  test('without root, a reload of HAProxy is verified, and a file that it refuses is rolled back', async () => {
    const config = '/srv/lb/haproxy.cfg';
    const defaults =
      'defaults\n timeout client 1s\n timeout server 1s\n timeout connect 1s\nlisten web\n bind';
    await host.write(config, `${defaults} 127.0.0.1:8100\n`);
    await host.write('/srv/lb/templates/lb.tmpl', `${defaults} {{getv "/bind"}}\n`);
    await host.write(
      '/srv/lb/conf.d/lb.toml',
      `[template]\nsrc = "lb.tmpl"\ndest = "${config}"\nkeys = ["/bind"]\nservice = { name = "haproxy", pid_file = "/srv/haproxy.pid" }\nreload_cmd = "/srv/as-root --reuid 0 systemctl reload lb"\n`,
    );
    await host.write(
      '/etc/systemd/system/lb.service',
      `[Service]\nType=notify\nExecStart=/usr/sbin/haproxy -Ws -f ${config} -p /srv/haproxy.pid -S /run/lb.sock\nExecReload=/bin/kill -USR2 $MAINPID\n`,
    );
    // The copy of setpriv stands in for sudo.
    await host.sh(
      'useradd ops; chown -R ops /srv/lb; install -m 4755 /usr/bin/setpriv /srv/as-root; systemctl start lb',
    );
    const render = (bind: string) =>
      host.run(
        `cd /srv/lb; BIND=${bind} runuser -u ops -- confetd --onetime --backend env --confdir . --data-dir data 2>&1`,
      );
    const good = await render('127.0.0.1:8101');
    expect(good).toMatchObject({ code: 0, stdout: expect.not.stringMatching(/warn|permission/i) });
    // Only the reload finds out that the directory of this socket is missing.
    const bad = await render('/missing/web.sock');
    expect(bad).toMatchObject({ code: 1, stdout: expect.stringContaining('no new worker process') });
    expect(await host.sh(`systemctl stop lb; tail -1 ${config}`)).toBe(' bind 127.0.0.1:8101\n');
  });
});
