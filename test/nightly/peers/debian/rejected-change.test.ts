import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { BootedHost, canBootHosts, FIRST_BOOT_TIMEOUT_MS, SUITES } from '../../../support/booted-host.ts';
import { eventually } from '../../../support/daemon.ts';
import { KEPT_UNTIL_START, ROLLED_BACK } from '../../../support/messages.ts';
import { lastLineOf, rejectedBy } from '../../../support/reasons.ts';

const HAPROXY = '/etc/haproxy/haproxy.cfg';
const SITE = '/etc/nginx/conf.d/site.conf';
const USERS = '/etc/nginx/users';

const resource = (name: string, dest: string, more: string): string =>
  `[template]\nsrc = "${name}.tmpl"\ndest = "${dest}"\nkeys = ["/${name}"]\n${more}\n`;

const FILES = {
  'conf.d/haproxy.toml': resource('haproxy', HAPROXY, 'service = "haproxy"'),
  'templates/haproxy.tmpl': `global
  {{getv "/haproxy/line" ""}}
defaults
  mode http
  timeout client 5s
frontend web
  bind 127.0.0.1:8080
  http-request return status 200 content-type text/plain string {{getv "/haproxy/text" "one"}}
`,
  'conf.d/site.toml': resource('site', SITE, 'service = "nginx"'),
  'templates/site.tmpl': `limit_req_zone {{getv "/site/variable" "$binary_remote_addr" | raw}} zone=requests:1m rate=100r/s;
server { listen 127.0.0.1:8081; return 200 {{getv "/site/text" "one"}}; }
server { listen 127.0.0.1:8082; root /etc; auth_basic users; auth_basic_user_file ${USERS}; }
`,
  'conf.d/users.toml': resource(
    'users',
    USERS,
    'service = "nginx"\nprobe = { command = "curl -fsu ann:right http://127.0.0.1:8082/hostname", timeout = "2s" }',
  ),
  'templates/users.tmpl': '# {{getv "/users/text" "one"}}\nann:{PLAIN}{{getv "/users/ann" "right"}}\n',
};

/** Each passes the service's check. */
const BAD_CHANGES = [
  ["HAProxy's reload rejects", 'haproxy', HAPROXY, 'line', 'stats socket /run/missing/haproxy.sock', ''],
  ["nginx's reload rejects", 'site', SITE, 'variable', '$request_uri', '$binary_remote_addr'],
  ['a probe notices', 'users', USERS, 'ann', 'wrong', 'right'],
] as const;

describe.skipIf(!canBootHosts()).each(SUITES)('a reboot of %s', (suite) => {
  let host: BootedHost;
  beforeAll(async () => {
    host = await BootedHost.boot({ suite, preinstalled: true });
    for (const [name, text] of Object.entries(FILES)) await host.write(`/etc/confetd/${name}`, text);
    await host.sh('confetctl put /haproxy/text one; systemctl restart confetd; confetctl wait --local');
  }, FIRST_BOOT_TIMEOUT_MS);
  afterAll(() => host?.stop());

  const answers = (): Promise<string> =>
    host.sh(`systemctl is-active nginx haproxy; cat ${HAPROXY} ${SITE} ${USERS}
      curl -fs 127.0.0.1:8080 127.0.0.1:8081; curl -fsu ann:right 127.0.0.1:8082/hostname`);

  async function rebootAndExpect(good: string, dest: string): Promise<void> {
    await host.reboot();
    await host.run('systemctl is-system-running --wait');
    // A service that had failed at the boot would have been started again by now, so only the journal shows that.
    expect(await host.sh('journalctl -b -u nginx -u haproxy')).not.toContain('Failed to start');
    expect((await host.run('confetctl status --local')).code).toBe(1);
    // Once the service runs, it rejects the file again, unless that has failed the probe.
    await eventually(async () => {
      const { resources } = JSON.parse((await host.run('confetctl status --local -w json')).stdout);
      const status = JSON.stringify(resources.find((file: { dest: string }) => file.dest === dest));
      const rejected = rejectedBy('');
      const outcomes = [rejected, { ...rejected, mayHeal: true }, { ...rejected, staysOut: true }];
      expect(status).toContain(rejected.code);
      expect(status).toMatch(new RegExp(outcomes.map(lastLineOf).join('|')));
      expect(await answers()).toBe(good);
    });
  }

  test.each(BAD_CHANGES)(
    'leaves the last good file in place of one that only %s',
    async (_what, name, dest, key, bad, corrected) => {
      const good = await answers();
      const put = await host.run(`confetctl put --wait --check=false /${name}/${key} '${bad}' 2>&1`);
      expect([put.code, put.stdout]).toEqual([1, expect.stringContaining(ROLLED_BACK)]);
      await rebootAndExpect(good, dest);

      await host.sh('systemctl stop nginx haproxy');
      const other = await host.run(`confetctl put --wait --check=false /${name}/text two 2>&1`);
      expect([other.code, other.stdout]).toEqual([1, expect.stringContaining(KEPT_UNTIL_START)]);
      await rebootAndExpect(good, dest);

      await host.sh(`confetctl put --wait /${name}/${key} '${corrected}'`);
      expect(await host.sh(`cat ${dest}`)).toContain('two');
    },
    300_000,
  );
});
