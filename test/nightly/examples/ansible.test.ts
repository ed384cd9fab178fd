import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Page } from '../../e2e/operations/lan.ts';
import { type BootedHost, canBootHosts, FIRST_BOOT_TIMEOUT_MS, SUITES } from '../../support/booted-host.ts';
import { AnsibleSite, PLAYBOOK_TIMEOUT_MS } from './ansible-site.ts';

const guide = new Page('the README', readFileSync('examples/ansible/README.md', 'utf8'));
const [createCertificates = '', install = ''] = guide.block('install').split('\n');
const deploy = (release: string): string => guide.block('deploy').trim().replace('v2', release);
const UNCHANGED = { a: 0, b: 0, c: 0, web1: 0, web2: 0 };
/** A private key, or a line of the settings, which could be a password. */
const SECRETS = /PRIVATE KEY|CONFETD_LOG_LEVEL=/;
const TIMEOUT = { timeout: 3 * PLAYBOOK_TIMEOUT_MS };

/** Builds confetd.deb again, with a higher version. */
const RENUMBER_PACKAGE = `dpkg-deb --raw-extract confetd.deb ../newer; sed -i 's/^Version: .*/&+1/' ../newer/DEBIAN/control
rm confetd.deb; dpkg-deb -Znone --build ../newer confetd.deb`;

// The tests share the hosts, and each continues where the previous one left off.
describe.skipIf(!canBootHosts()).each(SUITES)('the playbooks with the Ansible of %s', TIMEOUT, (suite) => {
  let site: AnsibleSite;
  let a: BootedHost;
  let b: BootedHost;
  let c: BootedHost;

  const servers = async () => (await a.sh('confetctl get --prefix /web/ --keys-only')).match(/web\d/g);
  const daemons = () =>
    Promise.all([a, b, c].map((host) => host.sh('systemctl show -P InvocationID confetd')));

  /** Expects that both servers are in service with this release. */
  async function expectDeployed(release: string): Promise<void> {
    expect(await servers()).toEqual(['web1', 'web2']);
    const urls = '10.0.0.11:8080 10.0.0.12:8080 10.0.0.1 10.0.0.2';
    expect(await a.sh(`curl -fsS ${urls}`)).toBe(release.repeat(4));
  }

  /** Expects that `action` restarts each member, and that the member is ready before the next one stops. */
  async function expectRollingRestart(action: () => Promise<unknown>): Promise<void> {
    const since = Date.now() * 1000;
    await action();
    const times: number[] = [];
    for (const host of [a, b, c]) {
      for (const event of ['ActiveExit', 'ActiveEnter']) {
        const time = `systemctl show --timestamp=us+utc -P ${event}Timestamp confetd`;
        times.push(Number(await host.sh(`date +%s%6N -d "$(${time})"`)));
      }
    }
    expect([since, ...times]).toEqual([since, ...times].sort((x, y) => x - y));
  }

  beforeAll(async () => {
    site = await AnsibleSite.boot(suite);
    ({ a, b, c } = site.hosts);
  }, FIRST_BOOT_TIMEOUT_MS);
  afterAll(() => site?.stop());

  test('--check passes on new hosts, and installs nothing', async () => {
    const { output } = await site.succeed(`${createCertificates}; ${install} --check --diff`);
    expect(output).not.toMatch(SECRETS);
    expect((await a.run('test -e /etc/confetd || test -e /root/confetd-certs')).code).toBe(1);
  });

  test('the first run builds the cluster with TLS, serves the release, and logs no secret', async () => {
    const { output } = await site.succeed(`${install} --diff -vvv`);
    expect(output).not.toMatch(SECRETS);
    expect(
      (await c.sh('confetctl endpoint health --cluster 2>&1')).match(/^https:.* is healthy/gm),
    ).toHaveLength(3);
    await expectDeployed('v1');
  });

  test('a second run changes and restarts nothing', () =>
    site.underRequests(async () => {
      const before = await daemons();
      const { changed, output } = await site.succeed(install);
      expect(changed, output).toEqual(UNCHANGED);
      expect(await daemons()).toEqual(before);
    }));

  test('--check reports a new key and a new release, and a real run deploys them', () =>
    site.underRequests(async () => {
      const { changed } = await site.succeed(`sed -i s/30s/40s/ files/keys.yaml; ${deploy('v2')} --check`);
      expect(changed).toEqual({ a: 1, b: 0, web1: 1, web2: 1 });
      expect(await a.sh('confetctl get --print-value-only /haproxy/timeout')).toBe('30s\n');
      await expectDeployed('v1');

      await site.succeed(deploy('v2'));
      expect(await b.sh('cat /etc/haproxy/haproxy.cfg')).toContain('timeout server 40s');
      await expectDeployed('v2');
    }));

  test('a template that HAProxy rejects stops the run before the first drain', () =>
    site.underRequests(async () => {
      const { code, output } = await site.run(`sed -i s/balance/balanse/ files/*.hbs; ${deploy('v3')}`);
      await site.hosts.control.sh('cp /opt/example/files/*.hbs ansible/files');
      expect(code, output).toBe(2);
      expect(output).toContain("unknown keyword 'balanse'");
      expect(output).not.toContain('Drain the server');
    }));

  test('a deployment that is interrupted after its drain succeeds when it is run again', () =>
    site.underRequests(async () => {
      const { web1 } = site.hosts;
      await web1.sh('mv /etc/nginx/conf.d .');
      const interrupted = await site.run(deploy('v3'));
      await web1.sh('mv conf.d /etc/nginx');
      expect(interrupted.code, interrupted.output).toBe(2);
      expect(await servers()).toEqual(['web2']);

      // A drain that fails now hasn't deleted the key, so the key must not come back.
      await b.sh('systemctl stop confetd');
      const failed = await site.run(`${deploy('v3')} --limit web -e drain_timeout=3s`);
      await b.sh('systemctl start confetd');
      expect(failed.code, failed.output).toBe(2);
      expect(failed.output).toContain("web1 wasn't replaced");
      expect(await servers()).toEqual(['web2']);

      await site.succeed(deploy('v3'));
      await expectDeployed('v3');
    }));

  test('a server that fails to start stays out of service, and the last one is put back after its drain', () =>
    site.underRequests(async () => {
      const { web2 } = site.hosts;
      const dropIn = '/etc/systemd/system/nginx.service.d/fail.conf';
      await web2.write(dropIn, '[Service]\nExecStartPre=false\n');
      await web2.sh('systemctl daemon-reload');
      const broken = await site.run(`${deploy('v4')} --limit web2`);
      await web2.sh(`rm ${dropIn}; systemctl daemon-reload`);
      expect(broken.code, broken.output).toBe(2);
      expect(await servers()).toEqual(['web1']);

      const refused = await site.run(`${deploy('v4')} --limit web`);
      expect(refused.code, refused.output).toBe(2);
      expect(refused.output).toContain("web1 wasn't replaced");
      expect(await servers()).toEqual(['web1']);

      await site.succeed(`${deploy('v4')} --limit web2; ${deploy('v4')}`);
      await expectDeployed('v4');
    }));

  test.each([
    ['setting', 'sed -i "s/LOG_LEVEL: info/LOG_LEVEL: warn/" inventory.yml'],
    ['package', RENUMBER_PACKAGE],
  ])('a new %s restarts one member after another', (_, change) =>
    site.underRequests(() =>
      expectRollingRestart(() => site.succeed(`${change}; ansible-playbook install.yml`)),
    ),
  );

  test.each([
    ['stopped', 'v5', () => c.sh('systemctl stop confetd')],
    ['without power', 'v6', () => c.sh('systemctl start confetd; confetctl wait').then(() => c.stop())],
  ])('a deployment succeeds while the third member is %s', (_, release, takeDown) =>
    site.underRequests(async () => {
      await takeDown();
      await site.succeed(deploy(release));
      await expectDeployed(release);
    }),
  );
});
