import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { canEnterMachine } from '../../support/new-machine.js';
import { LAN_TEST_TIMEOUT_MS, Lan, Page } from './lan.js';

const MEMBERS = ['a', 'b', 'c'];

describe.skipIf(!canEnterMachine())('setting up hosts', { timeout: LAN_TEST_TIMEOUT_MS }, () => {
  let lan: Lan;
  beforeAll(async () => {
    lan = await Lan.start(...MEMBERS, 'd');
  });
  afterAll(() => lan?.close());

  test('docs/clusters.md: a proxy serves and renders the keys of the members', async () => {
    await lan.cluster(MEMBERS);
    const settings = new Page('clusters.md').block('/etc/default/confetd on a proxy');
    await lan.configure('d', settings);
    await lan.type('d', 'systemctl start confetd; confetctl put --wait /app/a 1');
    for (const host of ['a', 'd']) await lan.shows(host, 'cat /etc/app.conf', /^1 \n$/);
  });

  test('docs/clusters.md: members find each other through a discovery service', async () => {
    const section = new Page('clusters.md').section('## Discovery');
    const here = (text: string): string => text.replaceAll('10.0.0.9', '10.0.0.4').replace('/TOKEN', '/t1');
    await lan.cluster(['d']);
    await lan.type('d', `TOKEN=t1\n${here(section.block('size of the cluster'))}`);
    await lan.cluster(MEMBERS, `ETCD_INITIAL_CLUSTER=\n${here(section.block('the token'))}`);
    expect((await lan.type('a', 'confetctl member list')).match(/started/g)).toHaveLength(3);
  });

  test('docs/access.md: certificates, users, a lost password, and a restore with all of them', async () => {
    const page = new Page('access.md');
    await lan.cluster(MEMBERS);
    await lan.each([...MEMBERS, 'd'], 'systemctl stop confetd; echo 10.0.0.3 c.example.com >>/etc/hosts');
    await lan.type('d', page.block('certificates'));
    for (const host of MEMBERS) {
      await lan.write(host, '/home/certs', await lan.type('d', `tar c -C certs/${host} . | base64`));
      await lan.type(
        host,
        'rm -rf /var/lib/confetd; mkdir /etc/confetd/certs; base64 -d certs | tar x -C /etc/confetd/certs',
      );
      await lan.write(host, '/etc/default/confetd', page.block('settings'));
    }
    await lan.each(MEMBERS, 'systemctl start confetd');
    expect(
      (await lan.type('d', '. certs/admin/env; confetctl endpoint health')).match(/is healthy/g),
    ).toHaveLength(3);

    const users = page
      .block('users')
      .replace('user add root', 'user add root:first')
      .replace('user add web', 'user add web:w');
    await lan.type('a', users);
    await lan.type('a', page.block('enable'));
    await lan.type('b', 'confetctl --user web:w put /web/a 1');
    await expect(lan.type('b', 'confetctl --user web:w put /other 1')).rejects.toThrow('permission denied');
    await expect(lan.type('b', 'confetctl get /web/a')).rejects.toThrow('user name is empty');

    const file = '/home/password';
    await lan.type('a', `echo second >${file}; chmod 600 ${file}`);
    await lan.append('a', `CONFETD_ROOT_PASSWORD_FILE=${file}`);
    await lan.type('a', 'systemctl restart confetd');
    await lan.shows(
      'a',
      'journalctl -u confetd',
      'the user root has the password in --root-password-file now',
    );
    const snapshot = '/var/backups/confetd/2026-12-17.db';
    await lan.type('a', `confetctl --user root:second snapshot save ${snapshot}`);

    const restore = new Page('operations.md').section('### Restore a cluster');
    const copy = await lan.type('a', `base64 ${snapshot}`);
    for (const host of MEMBERS) {
      await lan.write(host, '/home/copy', copy);
      await lan.type(host, `mkdir -p /var/backups/confetd; base64 -d copy >${snapshot}`);
    }
    for (const step of ['stop on each host', 'restore on each host', 'start on each host'])
      await lan.each(MEMBERS, restore.block(step));
    await lan.shows('c', 'confetctl --user web:w get /web/a', /^\/web\/a\n1\n$/);
    const withCertificates = new Page('operations.md').block('with certificates');
    const health = 'confetctl --user root:second endpoint health --cluster';
    expect((await lan.type('c', `${withCertificates}${health}`)).match(/is healthy/g)).toHaveLength(3);
  });

  test('docs/registering.md: a service has a key as long as it runs', async () => {
    await lan.cluster(['a']);
    const server = `#!/usr/bin/env node
      require('node:http').createServer((_, response) => response.end('well')).listen(8001)`;
    await lan.write('a', '/home/server', server);
    const register = new Page('registering.md').block('register').replaceAll('10.0.0.5', '10.0.0.1').trim();
    await lan.type(
      'a',
      `chmod +x server; setsid ${register} >/var/log/register.log 2>&1 </dev/null & echo $! >registered`,
    );
    await lan.shows('a', 'confetctl get /services/web/a', /^\/services\/web\/a\n10\.0\.0\.1:8001\n$/);
    await lan.type('a', 'kill $(cat registered)');
    await lan.shows('a', 'confetctl get /services/web/a', /^$/);
  });
});
