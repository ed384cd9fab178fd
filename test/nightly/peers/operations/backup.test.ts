import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { LAN_TEST_TIMEOUT_MS, Lan, Page } from '../../../e2e/operations/lan.ts';
import { eventually } from '../../../support/daemon.ts';
import { canEnterMachine } from '../../../support/new-machine.ts';
import { etcdVersion, peers } from '../../../support/peers.ts';

const page = new Page('how-to/recover.md');
const HOSTS = ['a', 'b', 'c'];
const FILE = '/var/backups/confetd/2026-12-17.db';
const DATABASE = '/var/backups/confetd/database';
const RESTORE_DATABASE = page.block('restore on each host').replace(FILE, `${DATABASE} --skip-hash-check`);
const hasEtcd = peers('etcd', 'etcdutl', 'etcdctl') && etcdVersion()?.startsWith('3.4.') === false;

describe.skipIf(!canEnterMachine())('docs/how-to: snapshots', { timeout: LAN_TEST_TIMEOUT_MS }, () => {
  let lan: Lan;
  beforeAll(async () => {
    lan = await Lan.start(...HOSTS);
  });
  afterAll(() => lan?.close());

  /** Starts a cluster, saves a snapshot on each host, and then makes an unwanted change. */
  async function clusterWithMistake(): Promise<void> {
    await lan.cluster(HOSTS);
    await lan.run('a', 'confetctl put --wait /app/a 1');
    await Promise.all(HOSTS.map((host) => lan.follow(host, page, 'daily')));
    await lan.runOnAll(HOSTS, `mv /var/backups/confetd/*.db ${FILE}`);
    const copy = await lan.run('a', `base64 ${FILE}`);
    for (const host of ['b', 'c']) {
      await lan.write(host, '/home/copy', copy);
      await lan.run(host, `base64 -d /home/copy >${FILE}`);
    }
    // A file is blocked only if its revision is above the store's, which host reports raise after the restore.
    await lan.run('a', "curl -sS -X PUT -d value=1 'http://127.0.0.1:2379/v2/keys/later/[1-200]' >/dev/null");
    await lan.run('a', 'confetctl put --wait /app/a mistake');
    for (const host of HOSTS) await lan.expectOutput(host, 'cat /etc/app.conf', 'mistake ');
  }

  test('hosts with data are restored from the snapshot, and their files are blocked until they are released', async () => {
    await clusterWithMistake();
    await lan.follow('b', page, 'check the snapshot');
    for (const step of ['stop on each host', 'restore on each host', 'start on each host'])
      await Promise.all([lan.follow('a', page, step), lan.runOnAll(['b', 'c'], page.block(step))]);
    await lan.followUntilShown('a', page, 'check the cluster');
    await lan.expectOutput('a', 'confetctl member list', /(.*started.*\n){3}/);
    await lan.follow('a', page, 'check the keys');
    await lan.followUntilShown('a', page, 'blocked', { code: 1 });
    expect(await lan.run('a', 'cat /etc/app.conf')).toBe('mistake \n');
    await lan.follow('a', page, 'release on each host');
    await lan.runOnAll(['b', 'c'], page.block('release on each host'));
    for (const host of HOSTS) await lan.expectOutput(host, 'cat /etc/app.conf', /^1 \n$/);
  });

  test('new hosts get the keys, their history and the files', async () => {
    await clusterWithMistake();
    await lan.runOnAll(HOSTS, 'kill -KILL $(cat /run/confetd.pid); rm -r /var/lib/confetd /etc/app.conf');
    for (const step of ['restore on each host', 'start on each host'])
      await lan.runOnAll(HOSTS, page.block(step));
    for (const host of HOSTS) await lan.expectOutput(host, 'cat /etc/app.conf', /^1 \n$/);
    expect(await lan.run('c', 'confetctl history /app/a')).toMatch(
      /^\d+ {2}\S+ \S+ {2}\S+ on .+ {2}created: "1"\n$/,
    );
  });

  test('a lone member whose log is lost gets its keys, users and leases from its database', async () => {
    await lan.cluster(['a']);
    const lease = (await lan.run('a', 'confetctl lease grant 3600')).split(' ')[1];
    await lan.run('a', `confetctl put --wait /app/a 1; confetctl put --lease ${lease} /leased 2`);
    await lan.run('a', 'confetctl user add alice:secret');
    await lan.run('a', page.block('stop on each host'));
    await lan.run('a', 'rm -r /var/lib/confetd/member/wal');
    await lan.run('a', page.block('copy the database') + RESTORE_DATABASE);
    await lan.run('a', page.block('start on each host'));
    await lan.followUntilShown('a', page, 'check the keys');
    expect(await lan.run('a', 'confetctl user list')).toBe('alice\n');
    expect(await lan.run('a', `confetctl lease timetolive --keys ${lease}`)).toContain('/leased');
    await lan.expectOutput('a', 'confetctl status --local || true', /BLOCKED.*\n.*was restored/);
    await lan.follow('a', page, 'release on each host');
  });

  test('members that were restored from different data say so', async () => {
    const hosts = ['a', 'b'];
    await lan.cluster(hosts);
    for (const host of hosts)
      await lan.run(host, `confetctl put /app/a ${host}; confetctl snapshot save ${FILE}`);
    await lan.runOnAll(hosts, page.block('stop on each host'));
    await lan.runOnAll(hosts, page.block('restore on each host') + page.block('start on each host'));
    for (const host of hosts)
      await lan.expectOutput(
        host,
        'cat /var/log/confetd.log',
        'the members were restored from different data',
      );
  });

  test('settings with other members than the snapshot restore nothing, unless the list is given', async () => {
    await lan.cluster(HOSTS);
    // A member that has never started doesn't count.
    await eventually(() => lan.run('a', 'confetctl member add d --peer-urls=http://10.0.0.4:2380 --learner'));
    await lan.run('a', 'confetctl snapshot save /home/saved.db');
    const all = HOSTS.map((host, at) => `${host}=http://10.0.0.${at + 1}:2380`).join();
    const restore =
      'confetctl snapshot restore /home/saved.db --settings=/home/first --data-dir=/home/new --drop-auth';
    const refusal = async (settings: string) => {
      await lan.write('a', '/home/first', settings);
      return await lan.run('a', `if ${restore} 2>&1 || test -e /home/new; then exit 1; fi`);
    };
    expect(await refusal('ETCD_NAME=x')).toContain(`${restore} --initial-cluster NAME=PEER-URL,...\n`);
    const message = await refusal('ETCD_NAME=a\nETCD_INITIAL_ADVERTISE_PEER_URLS=http://10.0.0.1:2380');
    expect(message).toContain(
      `settings: a=http://10.0.0.1:2380\n  snapshot: ${all}\nAll hosts need the same list`,
    );
    expect(message).toContain(`${restore} --initial-cluster ${all}\n`);
    expect(await lan.run('a', `${restore} --initial-cluster ${all}`)).toContain(`Members: ${all}\n`);
    await expect(lan.run('a', `${restore} --name b`)).rejects.toThrow("can't be given together");
  });

  test.skipIf(!hasEtcd)('etcd can be restored from the snapshot', async () => {
    await clusterWithMistake();
    // etcd takes the place of confetd on the same hosts.
    const script = new Page('how-to/external-etcd.md')
      .block('restore on x')
      .replace('/var/backups/confetd/final.db', FILE)
      .replace(
        /--initial-cluster \S+/,
        `--initial-cluster ${HOSTS.map((host, at) => `${host}=http://10.0.0.${at + 1}:2380`).join()}`,
      );
    await Promise.all(
      HOSTS.map(async (host, at) => {
        const own = `--name ${host} --initial-advertise-peer-urls http://10.0.0.${at + 1}:2380`;
        await lan.run(host, 'systemctl stop confetd');
        await lan.run(
          host,
          script.replace('--name x --initial-advertise-peer-urls http://10.0.0.4:2380', own),
        );
        const urls = `--listen-peer-urls http://10.0.0.${at + 1}:2380 --listen-client-urls http://127.0.0.1:2379`;
        const cluster = /--initial-cluster \S+/.exec(script)?.[0];
        await lan.run(
          host,
          `setsid etcd --data-dir /var/lib/etcd ${own} ${cluster} ${urls} \
            --advertise-client-urls http://127.0.0.1:2379 >/var/log/etcd.log 2>&1 </dev/null &`,
        );
      }),
    );
    for (const host of HOSTS) await lan.expectOutput(host, 'etcdctl get /app/a', /^\/app\/a\n1\n$/);
    await lan.runOnAll(HOSTS, 'pkill -x etcd');
  });
});
