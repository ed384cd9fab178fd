// What a daemon's status hides from a user doesn't come back through that host's report.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Daemon, scratch, writeFiles } from '../../support/daemon.ts';

let daemon: Daemon;
async function ctl(line: string): Promise<string> {
  const { stdout, stderr, code } = await daemon.confetctl('--command-timeout', '60s', ...line.split(' '));
  return `${stdout}${stderr}exit ${code}`;
}

beforeAll(async () => {
  const directory = scratch();
  writeFiles(directory, {
    'conf.d/tenants.toml': `
[[template]]
src = "tenant.hbs"
dest = "{{name}}.conf"
for_each = "/tenants/*"
keys = ["/tenants/{{name}}", "/defaults"]
check_cmd = "! grep bad {{.src}}"

[[hook]]
keys = ["/tenants"]
optional = true
command = "cat >&2; exit 1"
`,
    'templates/tenant.hbs': '{{getv (print @item "/up")}}\n',
  });
  daemon = await Daemon.start({ args: ['--confdir', directory] });
  for (const line of [
    'put --wait /tenants/secretco/up hiddenup',
    'put --wait /tenants/acme/up blue',
    'user add root:pw',
    'user grant-role root root',
    'role add acme --deploy /tenants/acme/',
    'role grant-permission acme read /defaults --prefix',
    'user add al:pw',
    'user grant-role al acme',
    'auth enable',
  ])
    expect(await ctl(line)).toMatch(/exit 0$/);
}, 120_000);
afterAll(() => daemon.stop());

test('a hidden file that has failed fails the status, which says nothing else about it', async () => {
  expect(await ctl('--user al:pw status')).toMatch(/exit 0$/);
  expect(await ctl('--user root:pw put --wait --check=false /tenants/secretco/up badup')).toMatch(
    /badup.*exit 1$/s,
  );
  expect(await ctl('--user al:pw status')).toMatch(/1 file is not shown.*may\s+not\s+see.*exit 1$/s);
  for (const line of ['status', 'status -w json', 'status -w fields', 'why', 'why -w json'])
    expect(await ctl(`--user al:pw ${line}`)).not.toMatch(/secretco|badup|hiddenup|rollback/);
  expect(await ctl('--user root:pw status')).toContain('badup');
}, 120_000);
