import { dirname } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { addReadmeExample, expectServed } from '../../../e2e/debian/readme-example.ts';
import { Page } from '../../../e2e/operations/lan.ts';
import {
  BootedHost,
  canBootHosts,
  FIRST_BOOT_TIMEOUT_MS,
  type HostOptions,
  Network,
  SUITES,
} from '../../../support/booted-host.ts';
import { eventually } from '../../../support/daemon.ts';
import { peer } from '../../../support/peers.ts';

const clusters = new Page('how-to/cluster.md');
const installation = new Page('how-to/install.md');
const externalEtcd = new Page('how-to/external-etcd.md');
const backup = new Page('how-to/recover.md');
const SNAPSHOT = '/var/backups/confetd/2026-12-17.db';
const TIMEOUT = { timeout: 300_000 };

/** Puts a key five times a second, and logs each HTTP status. */
const WRITER = `token=$(curl -s -d '{"name":"root","password":"secret"}' localhost:2379/v3/auth/authenticate | sed 's/.*"token":"//; s/".*//')
while sleep 0.2; do
  curl -sm 5 -o /dev/null -w '%{http_code}\\n' -H "Authorization: $token" -d '{"key":"L2E="}' localhost:2379/v3/kv/put >>puts
done`;

const LOGGING_HOOK = `[[hook]]
keys = ["/services"]
command = 'echo $CONFETD_GAP $CONFETD_KEY >>/root/runs'`;

const asRoot = (command: string): string => `export ETCDCTL_USER=root:secret; ${command}`;

/** Returns the first command in a message that begins with these words. */
function printed(message: string, beginning: string): string {
  expect(message).toContain(beginning);
  return message.slice(message.indexOf(beginning)).replace(/[`\n].*/s, '');
}

// The tests share the hosts, and each continues where the previous one left off.
describe.skipIf(!canBootHosts()).each(SUITES)('the package on several hosts of %s', TIMEOUT, (suite) => {
  let network: Network;
  const booted: Promise<BootedHost>[] = [];
  let a: BootedHost;
  let b: BootedHost;
  let c: BootedHost;
  let d: BootedHost;

  /** Boots a host as in the documentation, with the package and the README's example. */
  async function install(name: string, options: HostOptions = {}): Promise<BootedHost> {
    const address = `10.0.0.${'abcd'.indexOf(name) + 1}`;
    const booting = BootedHost.boot({ name, suite, link: { network, address }, ...options });
    booted.push(booting);
    const host = await booting;
    if (!options.preinstalled) await host.install();
    await addReadmeExample(host);
    return host;
  }

  /** Copies a file or directory into /root, like `scp -r`. */
  async function copy(from: BootedHost, path: string, to: BootedHost): Promise<void> {
    await to.sh(
      'base64 -d | tar x',
      await from.sh(`tar c -C $(dirname ${path}) $(basename ${path}) | base64`),
    );
  }

  async function expectMembers(host: BootedHost, names: readonly string[]): Promise<void> {
    const started = async () =>
      (await host.sh('confetctl member list')).match(/(?<=, started, )\w+/g)?.sort();
    await expect.poll(started, { timeout: 60_000 }).toEqual(names);
  }

  const countVoters = async () => (await a.sh(asRoot('confetctl member list'))).match(/, false$/gm)?.length;

  beforeAll(async () => {
    network = await Network.create();
    [a, b, c, d] = await Promise.all([install('a'), install('b'), install('c'), install('d')]);
  }, FIRST_BOOT_TIMEOUT_MS);
  afterAll(async () => {
    await Promise.allSettled(booted.map(async (host) => (await host).stop()));
    await network?.close();
  });

  test('three hosts form one cluster with one command each, and a put reaches nginx on all of them', async () => {
    // This file is rendered from the store that the installation started.
    await b.write('/etc/confetd/templates/a.tmpl', '{{getv "/services/web/a" "none"}}');
    await b.write(
      '/etc/confetd/conf.d/a.toml',
      '[template]\nsrc = "a.tmpl"\ndest = "/etc/a"\nkeys = ["/"]\n',
    );
    expect(await b.sh('systemctl restart confetd; cat /etc/a')).toBe('none');

    expect(await a.sh(clusters.block('certificates'))).toContain(clusters.block('set up a'));
    await Promise.all([copy(a, 'certs/a', a), copy(a, 'certs/b', b), copy(a, 'certs/c', c)]);
    await a.sh(clusters.block('set up a'));
    await b.sh(clusters.block('set up a').replace('./a', './b'));
    await c.sh(installation.block('set up a without privileges').replace('./a', './c'));
    await expectMembers(a, ['a', 'b', 'c']);
    expect(
      (await b.sh(`exec 2>&1; ${clusters.block('check the new cluster')}`)).match(/https:\/\/10\./g),
    ).toHaveLength(3);

    await a.sh('confetctl put /services/web/a 127.0.0.1:8001');
    for (const host of [a, b, c]) await expectServed(host, 'web');
    await expect.poll(() => b.sh('cat /etc/a')).toBe('127.0.0.1:8001');
    expect(await a.sh('ls /var/lib/confetd')).toBe('member\nmember.unused\n');
  });

  test('in a cluster, other accounts can read neither keys nor private keys, and other hosts need a certificate', async () => {
    for (const host of [a, c]) {
      const readable = (user: string) =>
        host.sh(`cd /etc/confetd/certs; runuser -u ${user} -- find . -name '*.key' -readable`);
      await host.sh(`useradd alice; ${installation.block('add an administrator')}`);
      expect([await readable('nobody'), await readable('alice')]).toEqual(['', './client.key\n']);
      expect((await host.run('runuser -u nobody -- confetctl get /services/web/a')).stderr).toContain(
        'confetd-admin',
      );
      const health = await host.sh('runuser -u alice -- confetctl endpoint health --cluster 2>&1');
      expect(health.match(/is healthy/g)).toHaveLength(3);
    }
    const version = 'curl -sS --insecure https://10.0.0.1:2379/version';
    await d.sh(`! ${version}`);
    await d.sh(`! ${version.replace('2379', '2380')}`);
    await b.sh(`${version} --cert b/client.crt --key b/client.key`);
  });

  test('with --unprivileged, root listens only on the loopback address, also after a reboot', async () => {
    await c.reboot();
    expect(await c.sh('systemctl is-system-running --wait')).toBe('running\n');
    const listeners = async (unit: string) =>
      await c.sh(`pid=$(systemctl show --value --property MainPID ${unit})
        ps -o user= -p $pid; ss -Hltnp | awk "/pid=$pid,/ { print \\$4 }" | sort`);
    expect(await listeners('confetd-render')).toBe('root\n127.0.0.1:2379\n127.0.0.1:2389\n[::1]:2379\n');
    expect(await listeners('confetd-store')).toBe('confetd\n10.0.0.3:2379\n10.0.0.3:2380\n');
    expect((await c.run('systemctl restart confetd')).stderr).toContain('masked');
    expect(await c.sh('systemctl show --value --property MainPID confetd')).toBe('0\n');

    await expect.poll(() => c.sh('confetctl status')).toMatch(/^up to date +c /m);
    const output = await c.sh(installation.block('ask the renderer').replace('/web/', '/second/'));
    expect(output).toContain('checked on c: 1 passed');
    expect(output).toMatch(/^up to date +\/etc\/nginx\/nginx\.conf/m);
    await expectServed(c, 'second');
    for (const endpoint of ['127.0.0.1:2379', '127.0.0.1:2389']) {
      const refused = await c.run(`confetctl --endpoints ${endpoint} put --check /services/bad/a 'banana;'`);
      expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining('nothing was written')]);
    }
    expect(await c.sh('curl -sS localhost:2379/ui')).toContain('<html');
  });

  test('a fourth host becomes a proxy', async () => {
    await a.sh(clusters.block('certificates of a proxy'));
    await copy(a, 'certs/d', d);
    await d.sh(clusters.block('set up a proxy'));
    await eventually(() => d.sh('confetctl put /services/third/a 127.0.0.1:8001'));
    for (const host of [a, d]) await expectServed(host, 'third');
    await expectMembers(d, ['a', 'b', 'c']);
    const { code, stderr } = await d.run('confetd-setup ./d');
    expect([code, stderr]).toEqual([1, expect.stringContaining('this host is a proxy')]);
  });

  test('a snapshot is restored on a new host and on hosts with data', async () => {
    await a.sh('confetctl snapshot save saved.db; confetctl del --prefix /services/third');
    await Promise.all([b.stop(), d.stop()]);
    b = await install('b');
    await copy(a, 'certs/b', b);
    const stop = backup.block('stop on each host');
    await Promise.all([a.sh(stop), b.sh(stop), c.sh(stop.replace('stop confetd', 'stop confetd-store'))]);
    for (const host of [a, b, c]) {
      await copy(a, 'saved.db', host);
      await host.sh(`install -D saved.db ${SNAPSHOT}`);
      await host.sh(`${backup.block('set up each host').trim()} ${host === b ? './b' : ''}`);
    }
    await expectMembers(c, ['a', 'b', 'c']);
    await c.sh(backup.block('check the cluster'));
    expect(await c.sh(backup.block('check the keys').replace('/app/', '/'))).toContain('/services/third/a');
    await expectServed(b, 'third');
  });

  test('a single member with keys and users grows to three by the printed commands, despite mistakes', async () => {
    await Promise.all(booted.map(async (host) => (await host).stop()));
    [a, b, c] = await Promise.all([install('a'), install('b'), install('c')]);
    // With the large value, a new member receives the first peer URL of `a` well before the corrected one.
    await a.sh(`test -f /usr/share/doc/confetd/docs/how-to/cluster.md
      confetctl put /services/web/a 127.0.0.1:8001; seq 100000 | confetctl put /large
      confetctl role add root; confetctl user add root:secret; confetctl user grant-role root root
      confetctl role add b; confetctl user add b --no-password; confetctl user grant-role b b
      confetctl role grant-permission b read /services --prefix
      confetctl role grant-permission b readwrite /_confetd/ --prefix
      confetctl auth enable`);
    const created = await a.sh(clusters.block('certificates'));
    await Promise.all([copy(a, 'certs/a', a), copy(a, 'certs/b', b), copy(a, 'certs/c', c)]);
    const { stderr: advice } = await a.run(printed(created, 'confetd-setup ./a'));

    // The host `a` doesn't restart again, so no put may fail from here on.
    await a.write('/root/writer', WRITER);
    await a.sh('systemd-run --unit writer --same-dir sh writer');

    const mistyped = printed(advice, 'confetctl member add b').replace('10.0.0.2', '10.0.0.22');
    await a.sh(asRoot(mistyped));
    const { stderr: refusal } = await b.run(printed(created, 'confetd-setup ./b'));
    const addedB = await a.sh(asRoot(printed(refusal, 'confetctl member add b')));
    await a.sh(asRoot(printed(addedB, 'confetctl member remove')));
    const addedC = await a.sh(asRoot(printed(advice, 'confetctl member add c')));

    // A firewall lets `c` connect to `a`, but not `a` to `c`.
    const rule = 'to 10.0.0.3 dport 2380 prohibit';
    await a.sh(`ip rule add ${rule}`);
    const settingUp = c.run(printed(addedC, 'confetd-setup'));
    await expect
      .poll(() => c.sh('systemctl show -P StatusText confetd'), { timeout: 60_000 })
      .toContain('firewall');
    expect(await countVoters()).toBe(1);
    await a.sh(`ip rule del ${rule}`);
    expect(await settingUp).toMatchObject({ code: 0 });
    expect(await countVoters()).toBe(2);

    await b.sh(`${printed(addedB, 'confetd-setup')} --unprivileged`);
    expect(await countVoters()).toBe(3);
    // The renderer of `b` logs in as the user that is named after its host.
    for (const host of [b, c]) await expectServed(host, 'web');
    expect(await a.sh('systemctl stop writer; sort -u puts')).toBe('200\n');
    await a.sh(printed(created, 'confetd-setup ./a'));
  });

  test('a member with keys moves to a new address', async () => {
    await eventually(() => a.sh(asRoot('confetctl auth disable')));
    await a.sh(clusters.block('certificates for the new address'));
    await copy(a, 'certs/c', c);
    await a.sh(clusters.block('record the new address'));
    await c.sh('ip address flush dev eth0; ip address add 10.0.0.13/24 dev eth0; confetd-setup ./c');
    await eventually(() => c.sh('confetctl put /services/second/a 127.0.0.1:8001'));
    for (const host of [b, c]) await expectServed(host, 'second');
  });

  test('when members with keys die, the status begins with the trouble, and its command repairs it', async () => {
    const status = async () => (await b.run('confetctl status')).stdout;
    /** Returns the command that the status suggests. */
    const kill = async (host: BootedHost, trouble: RegExp): Promise<string> => {
      await host.sh('kill -KILL $(systemctl show -P MainPID confetd); systemctl stop confetd');
      await expect.poll(status, { timeout: 30_000 }).toMatch(trouble);
      return printed(await status(), 'systemctl');
    };
    const startC = await kill(c, /^error: member c is down/);
    const startA = await kill(a, /^error: the cluster has no majority: b can't reach [ac]\b.* [ac]\b/);
    await Promise.all([a.sh(startA), c.sh(startC)]);
    await eventually(() => b.sh('confetctl put --wait /services/web/b 127.0.0.1:8001; confetctl status'), {
      timeoutMs: 60_000,
    });
  });

  test('in a cluster that has grown host by host, the printed commands replace the first host and restore all', async () => {
    /** The hook first runs against the host's own unused store. */
    const bootNew = async (name: string) => {
      const host = await install(name, { preinstalled: true });
      await host.write('/etc/confetd/conf.d/log.toml', LOGGING_HOOK);
      await host.sh('touch runs; systemctl restart confetd');
      return host;
    };
    const output = (host: BootedHost, command: string) => host.sh(`${command} 2>&1 || true`);
    /** Waits until the status suggests a command that begins with these words. */
    const suggested = (host: BootedHost, beginning: string) =>
      eventually(async () => printed(await output(host, 'confetctl status'), beginning), {
        timeoutMs: 60_000,
      });
    await Promise.all(booted.map(async (host) => (await host).stop()));
    [a, b, c] = await Promise.all([bootNew('a'), bootNew('b'), bootNew('c')]);
    await b.sh(
      'mkdir /var/backups/confetd; cat >>/etc/default/confetd',
      backup.block('automatic snapshots').replace('6h', '2s'),
    );
    await a.sh('confetctl put /services/web/a 127.0.0.1:8001');
    await a.sh('confetctl certs init a=10.0.0.1; confetd-setup certs/a');
    for (const [host, name, address] of [
      [b, 'b', '10.0.0.2'],
      [c, 'c', '10.0.0.3'],
    ] as const) {
      const created = await a.sh(`confetctl certs init ${name}=${address}`);
      await copy(a, `certs/${name}`, host);
      await host.sh(printed(await a.sh(printed(created, 'confetctl member add')), 'confetd-setup'));
    }

    // The directory of `a` lists no other member.
    await copy(a, 'certs/a', b);
    await a.stop();
    a = await bootNew('a');
    await copy(b, 'a', a);
    const addition = await suggested(b, 'confetctl member add');
    // The other suggested removal also forgets the host, which a replacement must not do.
    const replacement = (await output(b, 'confetctl status')).replace(/.*To replace a instead/s, '');
    await b.sh(printed(replacement, 'confetctl member remove').replace(` && ${addition}`, ''));
    await a.sh(printed(await eventually(() => b.sh(addition)), 'confetd-setup'));
    await expectMembers(a, ['a', 'b', 'c']);
    await expectServed(a, 'web');
    // The new host is a~2 until the old one's lease expires. The wait outlasts that, so that no snapshot has this name.
    await a.sh('confetctl wait');

    const put = await a.sh('confetctl put -w json /services/second/a 127.0.0.1:8001');
    await eventually(
      () =>
        b.sh(`cp "$(ls /var/backups/confetd/*.db | tail -n 1)" saved.db
          test "$(confetctl snapshot status saved.db | cut -d , -f 2)" -ge ${JSON.parse(put).header.revision}`),
      { timeoutMs: 60_000 },
    );
    await a.sh('confetctl del --wait /services/second/a');
    const hosts = [a, b, c];
    // No hook has run for /services/web/a, which was put before these hosts joined.
    const runs = '/services/second/a\n/services/second/a\n';
    const onAll = (command: string) => Promise.all(hosts.map((host) => host.sh(command)));
    await expect.poll(() => onAll('cat runs'), { timeout: 60_000 }).toEqual([runs, runs, runs]);
    const state = () => onAll('cat runs /etc/nginx/nginx.conf; find /etc -maxdepth 1 -name new.conf');
    const before = await state();
    await onAll(backup.block('stop on each host'));
    // A file that doesn't exist yet has to wait too.
    await c.write('/etc/confetd/templates/new.tmpl', '{{getv "/services/web/a"}}');
    await c.write('/etc/confetd/conf.d/new.toml', '[template]\nsrc = "new.tmpl"\ndest = "/etc/new.conf"');
    await Promise.all([copy(b, 'saved.db', a), copy(b, 'saved.db', c)]);
    const restore = 'confetd-setup --restore saved.db';
    // The settings of `b` don't list `c`.
    const refused = await b.run(restore);
    expect(refused.code).toBe(1);
    await b.sh('test -d /var/lib/confetd/member; test "$(systemctl is-active confetd)" = inactive');
    const restored = await Promise.all([
      a.sh(restore),
      b.sh(printed(refused.stderr, restore)),
      c.sh(restore),
    ]);
    for (const text of restored)
      expect(
        printed(text, 'Members: ')
          .match(/\w(?==)/g)
          ?.sort(),
      ).toEqual(['a', 'b', 'c']);
    for (const host of hosts) await expectMembers(host, ['a', 'b', 'c']);

    for (const host of hosts) await suggested(host, 'confetctl accept --all');
    expect(await state()).toEqual(before);
    await a.sh(await suggested(a, 'confetctl accept --all --hosts'));
    await a.sh('confetctl put --wait --strict /services/third/a 127.0.0.1:8001');
    for (const host of hosts) for (const service of ['second', 'third']) await expectServed(host, service);
    const later = `${runs}replaced\n/services/third/a\n`;
    await expect.poll(() => onAll('cat runs'), { timeout: 60_000 }).toEqual([later, later, later]);
    expect(await c.sh('cat /etc/new.conf')).toBe('127.0.0.1:8001');
  });

  test.skipIf(peer('etcd') === undefined)(
    'with --etcd, a new host renders from etcd, and checks values',
    async () => {
      await b.stop();
      d = await install('d', { mounts: { '/opt/etcd': dirname(peer('etcd') ?? '') } });
      const urls = '--listen-client-urls http://10.0.0.4:2379 --advertise-client-urls http://10.0.0.4:2379';
      await d.sh(`systemd-run --unit etcd /opt/etcd/etcd --data-dir /var/lib/etcd ${urls}`);
      await d.sh(externalEtcd.block('set up a host'));
      await eventually(() => d.sh('confetctl put --check --wait /services/web/a 127.0.0.1:8001'));
      await expectServed(d, 'web');
      expect(await d.sh('etcdctl --endpoints 10.0.0.4:2379 get /services/web/a')).toContain('8001');
      expect((await d.run('runuser -u nobody -- confetctl get /services/web/a')).stderr).toContain(
        'confetd-admin',
      );
    },
  );
});
