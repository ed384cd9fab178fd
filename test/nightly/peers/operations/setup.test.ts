import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { LAN_TEST_TIMEOUT_MS, Lan, Page } from '../../../e2e/operations/lan.ts';
import { canEnterMachine } from '../../../support/new-machine.ts';
import { peer } from '../../../support/peers.ts';

const MEMBERS = ['a', 'b', 'c'];

describe.skipIf(!canEnterMachine())('setting up hosts', { timeout: LAN_TEST_TIMEOUT_MS }, () => {
  let lan: Lan;
  beforeAll(async () => {
    lan = await Lan.start(...MEMBERS, 'd');
  });
  afterAll(() => lan?.close());

  test('docs/how-to/cluster.md: a proxy serves and renders the keys of the members', async () => {
    await lan.cluster(MEMBERS);
    const settings = new Page('how-to/cluster.md').block('/etc/default/confetd on a proxy');
    await lan.configure('d', settings);
    await lan.run('d', 'systemctl start confetd; confetctl put --wait /app/a 1');
    for (const host of ['a', 'd']) await lan.expectOutput(host, 'cat /etc/app.conf', /^1 \n$/);
  });

  test('docs/how-to/cluster.md: members find each other through a discovery service', async () => {
    const section = new Page('how-to/cluster.md').section('### Discovery');
    const here = (text: string): string => text.replaceAll('10.0.0.9', '10.0.0.4');
    await lan.cluster(['d']);
    await lan.follow('d', section, 'size of the cluster', { adapt: here });
    await lan.cluster(MEMBERS, `ETCD_INITIAL_CLUSTER=\n${here(section.block('the token'))}`);
    expect((await lan.run('a', 'confetctl member list')).match(/started/g)).toHaveLength(3);
  });

  test('docs/how-to/cluster.md: a single member gets certificates, and announces a second one', async () => {
    const page = new Page('how-to/cluster.md');
    await lan.runOnAll(MEMBERS, 'systemctl stop confetd');
    await lan.cluster(['a']);
    await lan.run('a', 'confetctl certs init a=10.0.0.1');
    // These hosts lack confetd-setup, which would record this URL.
    await lan.run('a', 'confetctl member update a --peer-urls=https://10.0.0.1:2380');
    for (const label of ['certificates of a proxy', 'certificates of b', 'add b'])
      await lan.follow('a', page, label);
    await lan.run('a', 'rm -r certs');
  });

  /** Starts a new cluster, whose certificates are created on `d` as the page says. */
  async function clusterWithCertificates(page: Page): Promise<void> {
    const tls = new Page('how-to/access.md');
    await lan.cluster(MEMBERS);
    await lan.runOnAll([...MEMBERS, 'd'], 'systemctl stop confetd; echo 10.0.0.3 c.example.com >>/etc/hosts');
    await lan.run('d', 'rm -rf certs certs.old');
    await lan.follow('d', page, 'certificates');
    for (const host of MEMBERS) {
      await lan.write(host, '/home/certs', await lan.run('d', `tar c -C certs/${host} . | base64`));
      await lan.run(
        host,
        'rm -rf /var/lib/confetd; mkdir /etc/confetd/certs; base64 -d certs | tar x -C /etc/confetd/certs',
      );
      await lan.write(host, '/etc/default/confetd', tls.block('settings'));
    }
    await lan.runOnAll(MEMBERS, 'systemctl start confetd');
  }

  test('docs/how-to/access.md: the CA is replaced, and new connections work after each step on each host', async () => {
    const tls = new Page('how-to/access.md');
    await clusterWithCertificates(tls);
    await lan.followUntilShown('d', tls, 'connect');
    await lan.follow('d', tls, 'renew');
    await lan.run('d', tls.block('new CA'));
    for (const host of MEMBERS) {
      await lan.write(host, '/home/copy', await lan.run('d', `tar c both.crt -C certs ${host} | base64`));
      await lan.run(host, 'base64 -d copy | tar x');
    }
    const asUser = (directory: string, command: string): string =>
      `. certs/admin/env; export ETCDCTL_CACERT=both.crt ETCDCTL_CERT=${directory}/admin/client.crt ETCDCTL_KEY=${directory}/admin/client.key; ${command}`;
    const asHost = `${tls.block('with certificates')}confetctl endpoint health --cluster`;
    for (const step of ['trust both', 'swap on a', 'drop on a']) {
      for (const host of MEMBERS) {
        await lan.run(host, tls.block(step).replaceAll(' a/', ` ${host}/`));
        await lan.expectOutput(host, asHost, /(.*is healthy.*\n){3}/);
        // Members keep their connections, so only a restart shows that they accept each other's certificates.
        if (step === 'swap on a' && host === 'a') await lan.run(host, 'systemctl restart confetd');
      }
      if (step !== 'drop on a') await lan.run('d', asUser('certs.old', 'confetctl put /app/a old'));
    }
    await lan.run('d', '. certs/admin/env; confetctl put /app/a new');
    for (const host of MEMBERS) await lan.expectOutput(host, 'cat /etc/app.conf', 'new');
    await expect(
      lan.run('d', asUser('certs.old', 'confetctl --dial-timeout 2s --command-timeout 2s get /app/a')),
    ).rejects.toThrow();
  });

  test('docs/how-to/access.md: certificates, users, a lost password, and a restore with all of them', async () => {
    const page = new Page('how-to/access.md');
    const cluster = new Page('how-to/cluster.md');
    await clusterWithCertificates(cluster);
    await lan.followUntilShown('a', cluster, 'check the new cluster');

    // etcdctl and curl can use the cluster too, but only with a certificate.
    const asAdmin = (script: string): string => `. certs/admin/env; ${script}`;
    await lan.followUntilShown('d', page, 'curl', { adapt: asAdmin });
    expect(await lan.run('d', asAdmin(`${peer('etcdctl') ?? 'confetctl'} put /a b`))).toBe('OK\n');
    const curl = 'curl -s --cacert $ETCDCTL_CACERT https://10.0.0.2:2379/v2/keys/a?quorum=true';
    expect(await lan.run('d', asAdmin(`${curl} --cert $ETCDCTL_CERT --key $ETCDCTL_KEY`))).toContain(
      '"value":"b"',
    );
    expect(await lan.run('d', asAdmin(`! ${curl}`))).toBe('');

    const adapt = (script: string): string =>
      script.replace(/(user add|--user) root/g, '$&:first').replace(/(user add|--user) web/g, '$&:w');
    for (const label of ['root', 'role', 'user', 'enable', 'daemon', 'waiting roles', 'operator'])
      await lan.follow('a', page, label, { adapt });
    await lan.follow('b', page, 'try', { adapt, code: 1 });
    await lan.follow('d', page, 'certificate', { adapt });
    expect(await lan.run('d', 'cd certs/alice; . ./env; confetctl put /web/a 1')).toBe('OK\n');
    await expect(lan.run('b', 'confetctl get /web/a')).rejects.toThrow('user name is empty');

    const file = '/home/password';
    await lan.run('a', `echo second >${file}; chmod 600 ${file}`);
    await lan.append('a', `CONFETD_ROOT_PASSWORD_FILE=${file}`);
    await lan.run('a', 'systemctl restart confetd');
    await lan.expectOutput(
      'a',
      'journalctl -u confetd',
      'the user root has the password in --root-password-file now',
    );
    const snapshot = '/var/backups/confetd/2026-12-17.db';
    await lan.run('a', `confetctl --user root:second snapshot save ${snapshot}`);

    const restore = new Page('how-to/recover.md');
    const copy = await lan.run('a', `base64 ${snapshot}`);
    for (const host of MEMBERS) {
      await lan.write(host, '/home/copy', copy);
      await lan.run(host, `mkdir -p /var/backups/confetd; base64 -d copy >${snapshot}`);
    }
    for (const step of ['stop on each host', 'restore on each host', 'start on each host'])
      await lan.runOnAll(MEMBERS, restore.block(step));
    await lan.expectOutput('c', 'confetctl --user web:w get /web/a', /^\/web\/a\n1\n$/);
    const withCertificates = page.block('with certificates');
    const health = 'confetctl --user root:second endpoint health --cluster';
    expect((await lan.run('c', `${withCertificates}${health}`)).match(/is healthy/g)).toHaveLength(3);
  });

  test('docs/how-to/deploy.md: a service has a key as long as it runs', async () => {
    await lan.cluster(['a']);
    const server = `#!/usr/bin/env node
      require('node:http').createServer((_, response) => response.end('well')).listen(8001)`;
    await lan.write('a', '/home/server', server);
    const register = new Page('how-to/deploy.md').block('register').replaceAll('10.0.0.5', '10.0.0.1').trim();
    await lan.run(
      'a',
      `chmod +x server; setsid ${register} >/var/log/register.log 2>&1 </dev/null & echo $! >registered`,
    );
    await lan.expectOutput('a', 'confetctl get /web/a', /^\/web\/a\n10\.0\.0\.1:8001\n$/);
    await lan.run('a', 'kill $(cat registered)');
    await lan.expectOutput('a', 'confetctl get /web/a', /^$/);
  });
});
