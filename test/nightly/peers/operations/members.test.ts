import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { LAN_TEST_TIMEOUT_MS, Lan, Page } from '../../../e2e/operations/lan.ts';
import { eventually } from '../../../support/daemon.ts';
import { canEnterMachine } from '../../../support/new-machine.ts';

const page = new Page('how-to/recover.md');
const HOSTS = ['a', 'b', 'c'];

describe.skipIf(!canEnterMachine())('docs/how-to: members', { timeout: LAN_TEST_TIMEOUT_MS }, () => {
  let lan: Lan;
  beforeAll(async () => {
    lan = await Lan.start(...HOSTS);
  });
  afterAll(() => lan?.close());
  beforeEach(() => lan.cluster(HOSTS), LAN_TEST_TIMEOUT_MS);

  /** Appends the settings in the output of `member add` to those of `c`. */
  const configureC = (printed: string) => lan.append('c', printed.replace(/^(?!ETCD_).*\n/gm, ''));

  test('a rolling upgrade loses no write', async () => {
    const upgrade = new Page('how-to/install.md');
    await lan.follow('a', upgrade, 'before the upgrade');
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
      await lan.follow(host, upgrade, 'after each host');
      // The writer never pauses, so the status may find a change on its way to the file.
      expect(await lan.run(host, upgrade.block('files'))).toMatch(/^(up to date|pending) +\/etc\/app\.conf/m);
    }
    await lan.run('b', 'touch /home/done');
    const last = (await writer).trim();
    for (const host of HOSTS) await lan.expectOutput(host, 'cat /etc/app.conf', `${last} `);
    await lan.followUntilShown('a', upgrade, 'files');
  });

  test('a member with a stale copy of its data explains what to do, and can be replaced', async () => {
    await lan.run('c', 'systemctl stop confetd; cp -a /var/lib/confetd /home/copy; systemctl start confetd');
    await lan.run('a', 'confetctl put --wait /app/a new');
    await lan.run('c', 'systemctl stop confetd; rm -r /var/lib/confetd; mv /home/copy /var/lib/confetd');
    await expect(lan.run('c', 'systemctl start confetd')).rejects.toThrow(
      /^confetd: the data directory is older than what this member .*member remove/m,
    );
    await lan.follow('a', page, 'remove c');
    await configureC(await lan.follow('a', page, 'add c'));
    await lan.follow('c', page, 'on c');
    await lan.followUntilShown('c', page, 'check the cluster');
    expect(
      (await lan.run('c', 'confetctl endpoint status --cluster -w table')).match(
        /http:\/\/10\.0\.0\.\d:2379/g,
      ),
    ).toHaveLength(3);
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
    await lan.follow('a', page, 'continue alone');
    expect(await lan.run('a', 'confetctl member list')).toMatch(
      /^\w+, started, a, http:\/\/10.0.0.1:2480, .*\n$/,
    );

    await configureC(await eventually(() => lan.run('a', page.block('add c'))));
    await lan.run('c', 'systemctl start confetd');
    // The script has removed ETCD_FORCE_NEW_CLUSTER again, so a restart keeps the members that were added since.
    await lan.run('a', 'systemctl restart confetd');
    await lan.expectOutput(
      'a',
      'confetctl member list',
      /^\w+, started, a.*\n\w+, started, c|^\w+, started, c.*\n\w+, started, a/,
    );
    await lan.expectOutput('c', 'cat /etc/app.conf', 'kept ');

    await lan.run('a', 'confetctl forget b; confetctl put /app/a later');
    // Only `a` is blocked, because `c` has also lost its state directory.
    await lan.expectOutput('c', 'confetctl status || true', /^BLOCKED +a\b/m);
    expect(await lan.run('a', 'cat /etc/app.conf')).toBe('kept \n');
    await lan.run('a', page.block('accept'));
    for (const host of ['a', 'c']) await lan.expectOutput(host, 'cat /etc/app.conf', 'later ');
  });
});
