import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { eventually } from '../../support/daemon.js';
import { canEnterMachine } from '../../support/new-machine.js';
import { LAN_TEST_TIMEOUT_MS, Lan, Page } from './lan.js';

const page = new Page('how-to/recover.md');
const HOSTS = ['a', 'b', 'c'];

describe.skipIf(!canEnterMachine())('docs/how-to: members', { timeout: LAN_TEST_TIMEOUT_MS }, () => {
  let lan: Lan;
  beforeAll(async () => {
    lan = await Lan.start(...HOSTS);
  });
  afterAll(() => lan?.close());
  beforeEach(() => lan.cluster(HOSTS), LAN_TEST_TIMEOUT_MS);

  /** Runs a script that replaces a member, and appends the output of `member add` to the new member's settings. */
  async function replace(host: string, script: string): Promise<void> {
    const at = script.indexOf('confetctl member add');
    await lan.run('a', script.slice(0, at));
    // The request is rejected until the other members have been connected for five seconds, and this cluster is new.
    const printed = await eventually(() => lan.run('a', script.slice(at)));
    await lan.append(host, printed.replace(/^(?!ETCD_).*\n/gm, ''));
  }
  const replacing = page.section('## Replace one member');

  test('a new cluster lists its members', async () => {
    const status = await lan.run('a', new Page('how-to/cluster.md').block('check the new cluster'));
    expect(status.match(/http:\/\/10\.0\.0\.\d:2379/g)).toHaveLength(3);
  });

  test('a rolling upgrade loses no write', async () => {
    const upgrade = new Page('how-to/upgrade.md');
    await lan.run('a', upgrade.block('before the upgrade'));
    const endpoints = [1, 2, 3].map((number) => `10.0.0.${number}:2379`).join();
    const writer = lan.run(
      'b',
      `at=0
      until [ -e /home/done ]; do at=$((at + 1)); confetctl --endpoints ${endpoints} put /app/a $at >/dev/null; done
      echo $at`,
      LAN_TEST_TIMEOUT_MS,
    );
    for (const host of HOSTS) {
      await lan.run(host, upgrade.block('upgrade'));
      const checked = await lan.run(host, upgrade.block('after each host'));
      expect(checked.match(/is healthy/g)).toHaveLength(3);
      // The writer never pauses, so the status may find a change on its way to the file.
      expect(checked).toMatch(/^(up to date|pending) +\/etc\/app\.conf/m);
    }
    await lan.run('b', 'touch /home/done');
    const last = (await writer).trim();
    for (const host of HOSTS) await lan.expectOutput(host, 'cat /etc/app.conf', `${last} `);
  });

  test('a member with a stale copy of its data explains what to do, and can be replaced', async () => {
    await lan.run('c', 'systemctl stop confetd; cp -a /var/lib/confetd /home/copy; systemctl start confetd');
    await lan.run('a', 'confetctl put --wait /app/a new');
    await lan.run('c', 'systemctl stop confetd; rm -r /var/lib/confetd; mv /home/copy /var/lib/confetd');
    await expect(lan.run('c', 'systemctl start confetd')).rejects.toThrow(
      /^confetd: the data directory is older than what this member .*member remove/m,
    );
    await replace('c', replacing.block('on a'));
    expect(await lan.run('c', replacing.block('on c'))).toContain('http://10.0.0.3:2379');
    await lan.expectOutput('c', 'cat /etc/app.conf', 'new ');
  });

  test('after the loss of quorum, one member continues alone at a new address, and others can be added', async () => {
    await lan.run('a', 'confetctl put --wait /app/a kept');
    await lan.runOnAll(['b', 'c'], 'kill -KILL $(cat /run/confetd.pid); rm -r /var/lib/confetd');
    await lan.expectOutput('a', 'journalctl -u confetd', 'no leader: writes fail');
    await lan.append(
      'a',
      'ETCD_LISTEN_PEER_URLS=http://10.0.0.1:2480\nETCD_INITIAL_ADVERTISE_PEER_URLS=http://10.0.0.1:2480',
    );
    await lan.run('a', page.section('## Recover after the majority is lost').block('on a'));
    expect(await lan.run('a', 'confetctl member list')).toMatch(
      /^\w+, started, a, http:\/\/10.0.0.1:2480, .*\n$/,
    );

    const add = replacing.block('on a').replace(/^.*member remove.*\n/gm, '');
    await replace('c', add);
    await lan.run('c', 'systemctl start confetd');
    // The script has removed ETCD_FORCE_NEW_CLUSTER again, so a restart keeps the members that were added since.
    await lan.run('a', 'systemctl restart confetd');
    await lan.expectOutput(
      'a',
      'confetctl member list',
      /^\w+, started, a.*\n\w+, started, c|^\w+, started, c.*\n\w+, started, a/,
    );
    await lan.expectOutput('c', 'cat /etc/app.conf', 'kept ');
  });
});
