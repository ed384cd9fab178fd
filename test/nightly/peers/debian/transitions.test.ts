// What confetd reports while systemd, a package or a person starts, stops or upgrades a service.

import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { BootedHost, canBootHosts, FIRST_BOOT_TIMEOUT_MS } from '../../../support/booted-host.ts';
import { eventually } from '../../../support/daemon.ts';

const SITE = '/etc/nginx/conf.d/site.conf';

/** The files of a resource whose template has the value of /`name`, at first `first`, in place of TEXT. */
const resource = (name: string, dest: string, template: string, settings: string) => ({
  [dest]: template.replace('TEXT', 'first'),
  [`/etc/confetd/templates/${name}.tmpl`]: template.replace('TEXT', `{{getv "/${name}" "first"}}`),
  [`/etc/confetd/conf.d/${name}.toml`]: `[template]
src = "${name}.tmpl"
dest = "${dest}"
keys = ["/${name}"]
min_reload_interval = "0s"
${settings}
`,
});

/**
 * A unit that copies its file to /run/NAME.loaded at a start and at a reload. It isn't ready while /run/NAME.hold
 * exists, and fails to start with the text `fatal`.
 */
function app(name: string, settings: string, { isCredential = false } = {}) {
  const dest = `/etc/${name}.conf`;
  const load = `cp ${isCredential ? '%d/conf' : dest} /run/${name}.loaded`;
  return {
    ...resource(name, dest, 'TEXT', settings),
    [`/etc/systemd/system/${name}.service`]: `[Service]
Type=notify
NotifyAccess=all
${isCredential ? `LoadCredential=conf:${dest}` : ''}
ExecStart=/bin/sh -ec '${load}; while [ -e /run/${name}.hold ]; do sleep 0.05; done; [ "$(cat /run/${name}.loaded)" != fatal ]; systemd-notify --ready; exec sleep infinity'
ExecReload=/bin/${load}
`,
  };
}

/** A proxy in /srv/NAME that gets its listening socket from systemd, as file descriptor 3. */
const activated = (name: string, port: number, service: string) => ({
  [`/etc/systemd/system/${name}.socket`]: `[Socket]\nListenStream=127.0.0.1:${port}\n`,
  [`/etc/systemd/system/${name}.service`]: `[Service]\n${service}\n`,
});

const FILES = {
  ...app('slow', 'service = "slow.service"'),
  ...app('stuck', 'service = "stuck.service"\nreload_cmd_timeout = "2s"'),
  ...app('copy', 'service = "copy.service"', { isCredential: true }),
  ...app('restartable', 'service = { name = "restartable.service", allow_restart = true }', {
    isCredential: true,
  }),
  // With this timeout, a wait that can't end makes a test fail, and not just take longer.
  ...resource(
    'site',
    SITE,
    'server { listen 127.0.0.1:8080; return 200 "TEXT"; }\n',
    'service = "nginx"\nreload_cmd_timeout = "10m"',
  ),
  // Words in the site make nginx's start take a second, or fail although the check has passed.
  '/etc/systemd/system/nginx.service.d/test.conf': `[Unit]
StartLimitIntervalSec=0
[Service]
ExecStartPre=/bin/sh -c 'if grep -q slow ${SITE}; then sleep 1; fi; ! grep -q fatal ${SITE}'
`,
  ...resource(
    'web',
    '/srv/web/nginx.conf',
    'pid nginx.pid;\nerror_log error.log;\nevents {}\nhttp { server { listen 127.0.0.1:8081; return 200 "TEXT"; } }\n',
    'service = { name = "nginx", unit = "web.service" }',
  ),
  ...activated(
    'web',
    8081,
    'Environment="NGINX=3;"\nExecStart=/usr/sbin/nginx -p /srv/web -c /srv/web/nginx.conf',
  ),
  ...resource(
    'lb',
    '/srv/lb/haproxy.cfg',
    `frontend web
  mode http
  timeout client 5s
  bind fd@3
  http-request return status 200 content-type text/plain string TEXT
`,
    // `haproxy -c` fails without that socket.
    'service = { name = "haproxy", unit = "lb.service" }\ncheck_cmd = "grep -q bind {{.src}}"\nverify_cmd = "true"',
  ),
  ...activated(
    'lb',
    8082,
    'Type=notify\nExecStart=/usr/sbin/haproxy -Ws -f /srv/lb/haproxy.cfg -p /srv/lb/haproxy.pid -S /srv/lb/master.sock',
  ),
};

describe.skipIf(!canBootHosts())('on a booted host', () => {
  let host: BootedHost;

  beforeAll(async () => {
    host = await BootedHost.boot({ preinstalled: true });
    for (const [path, text] of Object.entries(FILES)) await host.write(path, text);
    await host.sh(`systemctl daemon-reload; systemctl start web.socket lb.socket
      systemctl restart slow stuck copy restartable nginx web lb; systemctl restart confetd; confetctl wait --local`);
  }, FIRST_BOOT_TIMEOUT_MS);
  afterAll(() => host?.stop());

  const put = (name: string, text: string, flags = '') =>
    host.run(`confetctl put --wait --timeout=90s ${flags} /${name} ${text}`);
  const until = (condition: string): Promise<string> => host.sh(`until ${condition}; do sleep 0.05; done`);
  const loaded = (unit: string): Promise<string> => host.sh(`cat /run/${unit}.loaded`);
  const mainPid = (unit: string): Promise<string> => host.sh(`systemctl show -P MainPID ${unit}`);

  /** The distinct bodies that 20 new connections get. */
  async function answers(port = 8080): Promise<string[]> {
    const { stdout } = await host.run(
      `curl -s -H 'connection: close' -w '\\n' 'http://127.0.0.1:${port}/[1-20]' | sort -u`,
    );
    return stdout.split('\n').filter((body) => body !== '');
  }

  async function state(dest: string): Promise<string> {
    const { resources } = JSON.parse((await host.run('confetctl status --local -w json')).stdout);
    return resources.find((file: { dest: string }) => file.dest === dest).state;
  }
  const upToDate = (dest: string) => eventually(async () => expect(await state(dest)).toBe('up_to_date'));

  describe('a unit that has read its file, but is not ready yet,', () => {
    const beginStart = (unit: string): Promise<string> =>
      host.sh(`touch /run/${unit}.hold; rm /run/${unit}.loaded; systemctl restart --no-block ${unit}
        until [ -s /run/${unit}.loaded ]; do sleep 0.05; done`);

    test('is reloaded after its start', async () => {
      await beginStart('slow');
      const starting = await mainPid('slow');
      const changed = put('slow', 'second', '--strict');
      await Promise.race([changed, sleep(2_000)]);
      await host.sh('rm /run/slow.hold');
      expect(await changed).toMatchObject({ code: 0 });
      expect([await loaded('slow'), await mainPid('slow')]).toEqual(['second', starting]);
    });

    test('fails a change after the timeout, without a rollback, and gets it once it is ready', async () => {
      await beginStart('stuck');
      const starting = await mainPid('stuck');
      const { code, stderr } = await put('stuck', 'second');
      const stateDuringStart = await state('/etc/stuck.conf');
      await host.sh('rm /run/stuck.hold');
      expect([code, stderr]).toEqual([1, expect.stringMatching(/start|activating/)]);
      expect(stderr).not.toMatch(/rejected|restored/);
      expect(stateDuringStart).not.toBe('up_to_date');

      await upToDate('/etc/stuck.conf');
      expect([await loaded('stuck'), await mainPid('stuck')]).toEqual(['second', starting]);
    });
  });

  test('a crashed unit that is slow to fail with the new file is started with the previous one', async () => {
    await host.sh(`rm -f /run/slow.hold; systemctl restart slow; systemctl kill -s KILL slow
      until systemctl -q is-failed slow; do sleep 0.05; done; touch /run/slow.hold`);
    const good = await loaded('slow');
    const changed = put('slow', 'fatal');
    await until('grep -q fatal /run/slow.loaded');
    await host.sh('rm /run/slow.hold');
    expect(await changed).toMatchObject({ code: 1 });
    expect(await host.sh('systemctl is-active slow; cat /etc/slow.conf')).toBe(`active\n${good}`);
    expect(await loaded('slow')).toBe(good);
  });

  describe('a file that systemd copies for LoadCredential=', () => {
    test('is not in effect until the unit is restarted', async () => {
      const before = await mainPid('copy');
      expect(await put('copy', 'second')).toMatchObject({
        code: 1,
        stderr: expect.stringMatching(/restart/),
      });
      expect([await loaded('copy'), await mainPid('copy')]).toEqual(['first', before]);
      expect(await host.sh('cat /etc/copy.conf')).toBe('second');
      expect(await state('/etc/copy.conf')).not.toBe('up_to_date');

      await host.sh('systemctl restart copy');
      await upToDate('/etc/copy.conf');
      expect(await loaded('copy')).toBe('second');
    });

    test('is put into effect by a restart with allow_restart', async () => {
      expect(await put('restartable', 'second', '--strict')).toMatchObject({ code: 0 });
      expect(await loaded('restartable')).toBe('second');
    });
  });

  test.each([
    ['nginx', 'web', 8081],
    ['HAProxy', 'lb', 8082],
  ])('%s gets a change although systemd holds its socket too', async (_program, name, port) => {
    expect(await host.sh(`ss -Hltnp sport = ${port}`)).toContain('"systemd"');
    expect(await put(name, 'second', '--strict')).toMatchObject({ code: 0 });
    expect(await answers(port)).toEqual(['second']);
  });

  describe("Debian's nginx", () => {
    beforeEach(async () => {
      await host.sh('systemctl start nginx; confetctl put --wait /site before-$RANDOM');
    });

    /** Restarts nginx after confetd has sent SIGHUP for a change. A suspended master can't finish the reload first. */
    async function restartDuringReload(text: string) {
      const master = Number(await mainPid('nginx'));
      await host.sh(`kill -STOP ${master}`);
      const changed = put('site', text);
      await until(`grep -q '^ShdPnd:.*[13579bdf]$' /proc/${master}/status`);
      await host.sh('systemctl restart --no-block nginx');
      // The bit of SIGQUIT, which the unit's ExecStop= sends.
      await until(`grep -q '^ShdPnd:.*[4567cdef]$' /proc/${master}/status`);
      await host.sh(`kill -CONT ${master}`);
      return changed;
    }

    test("keeps a good file in spite of somebody's restart during the reload", async () => {
      expect(await restartDuringReload('slow')).toMatchObject({ code: 0 });
      expect(await answers()).toEqual(['slow']);
      await upToDate(SITE);
    });

    test('gets the previous file back if that restart fails with the new one', async () => {
      const before = [await host.sh(`cat ${SITE}`), await answers()];
      expect(await restartDuringReload('slow-and-fatal')).toMatchObject({ code: 1 });
      expect([await host.sh(`cat ${SITE}`), await answers()]).toEqual(before);
    });

    test.each(['stop', 'restart'])(
      'keeps a good file that comes while a %s waits for a request',
      async (job) => {
        // nginx accepts connections in order, so it has begun to read the unfinished request by the end of curl's. That
        // request outlasts the timeout of the proof, which is 3 s, but not the unit's 5 s.
        const finished = host.sh(`exec 3<>/dev/tcp/127.0.0.1/8080; printf 'GET / HTTP/1.0\\r\\n' >&3
        curl -s 127.0.0.1:8080; systemctl ${job} nginx 3>&- & sleep 4; exec 3>&-; wait $!`);
        await until('! curl -s 127.0.0.1:8080');
        const changed = await put('site', job);
        await finished;
        expect(changed).toMatchObject({ code: 0 });
        if (job === 'stop') await host.sh('systemctl start nginx');
        expect(await answers()).toEqual([job]);
        await upToDate(SITE);
      },
    );

    test('gives no old answer after exit code 0 while its package is reinstalled again and again', async () => {
      // Each installation upgrades the running binary, with SIGUSR2 and then SIGQUIT for the old master.
      const reinstalled = host.run(`touch /run/reinstall; while [ -e /run/reinstall ]; do
        dpkg --force-unsafe-io --install /var/cache/apt/archives/nginx_*.deb >/dev/null 2>&1 || true; done`);
      const masters = new Set<string>();
      const successes: { text: string; answers: string[] }[] = [];
      const failures: string[] = [];
      try {
        await until('[ -e /run/nginx.pid.oldbin ]');
        for (let change = 1; change <= 25; change++) {
          const text = `change-${change}`;
          const { code, stderr } = await put('site', text);
          if (code === 0) successes.push({ text, answers: await answers() });
          else failures.push(stderr);
          masters.add(await mainPid('nginx'));
        }
      } finally {
        await host.sh('rm /run/reinstall');
        await reinstalled;
      }
      expect(successes).toEqual(successes.map(({ text }) => ({ text, answers: [text] })));
      expect(failures.length, failures.join('\n')).toBeLessThanOrEqual(5);
      expect(masters.size).toBeGreaterThan(2);
      await upToDate(SITE);
      expect(await answers()).toEqual(['change-25']);
    });

    test('counts as stopped at boot, when its start is queued behind confetd', async () => {
      await host.sh(`confetctl put --wait /site first; systemctl stop confetd
        sed -i 's/return 200 "/&booted-/' /etc/confetd/templates/site.tmpl`);
      await host.reboot();
      await host.run('systemctl is-system-running --wait');
      expect(await answers()).toEqual(['booted-first']);
      await upToDate(SITE);
      // The file was written before nginx started, and not after a wait for that start.
      const [written, started] = (await host.sh(`stat -c %.6Z ${SITE} /run/nginx.pid`)).split('\n');
      expect(Number(written)).toBeLessThan(Number(started));
    });
  });
});
