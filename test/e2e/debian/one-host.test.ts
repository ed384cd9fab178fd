import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { BootedHost, canBootHosts, FIRST_BOOT_TIMEOUT_MS, SUITES } from '../../support/booted-host.ts';
import { PROXY_IGNORED } from '../../support/messages.ts';
import { Page } from '../operations/lan.ts';
import { addReadmeExample, expectServed } from './readme-example.ts';

const install = new Page('how-to/install.md');

// The tests share the host, and each continues where the previous one left off.
describe.skipIf(!canBootHosts()).each(SUITES)('the package on one host of %s', (suite) => {
  let host: BootedHost;
  beforeAll(async () => {
    host = await BootedHost.boot({ suite });
    await host.install();
    await host.sh(`useradd alice; ${install.block('add an administrator')}`);
  }, FIRST_BOOT_TIMEOUT_MS);
  afterAll(() => host?.stop());

  const show = async (unit: string, property: string) =>
    (await host.sh(`systemctl show --value --property ${property} ${unit}`)).trim();

  async function expectOnlyAdministrators(): Promise<void> {
    for (const command of [
      'confetctl get /services/web/a',
      'confetctl put /intruder 1',
      'curl -sS --fail-with-body -X PUT -d value=1 http://127.0.0.1:2379/v2/keys/intruder',
    ]) {
      const { code, stdout, stderr } = await host.run(`runuser -u nobody -- ${command}`);
      expect([code === 0, stdout + stderr]).toEqual([false, expect.stringContaining('confetd-admin')]);
    }
    const asAlice = 'etcdctl put /alice 1; confetctl get --print-value-only /alice; etcdctl get /intruder';
    expect(await host.sh(`runuser -u alice -- sh -ec '${asAlice}'`)).toBe('OK\n1\n');
  }

  test('the configuration directory is /etc/confetd, or /etc/confd if only that has resources', async () => {
    const add = async (name: string) => {
      await host.write(`/etc/${name}/templates/a.tmpl`, name);
      await host.write(
        `/etc/${name}/conf.d/a.toml`,
        `[template]\nsrc = "a.tmpl"\ndest = "/etc/${name}.out"\n`,
      );
    };
    await add('confd');
    expect(await host.sh('systemctl restart confetd; cat /etc/confd.out')).toBe('confd');
    expect(await host.sh('confetd render 2>&1')).toMatch(/^confd$/m);
    await add('confetd');
    expect(await host.sh('systemctl restart confetd; cat /etc/confetd.out')).toBe('confetd');
    for (const command of ['confetd validate', 'confetctl service list', 'journalctl -u confetd'])
      expect(await host.sh(`${command} 2>&1`)).toContain('/etc/confd/conf.d is ignored');

    // confd.toml may be the only file there.
    await host.sh('mv /etc/confd /opt/confd; rm /etc/confetd/conf.d/a.toml');
    await host.write('/etc/confd/confd.toml', 'confdir = "/opt/confd"\n');
    expect(await host.sh('confetd render; rm -r /etc/confd')).toMatch(/^confd$/m);
  });

  const publicSettings = () => host.sh('find /etc/default /etc/confetd -type f -name "confetd*" -perm -o=r');

  test('the settings, which may get a password, are private', async () => {
    expect(await publicSettings()).toBe('');
  });

  test("the README's site changes beside one that logs below /home, and hooks have a home", async () => {
    const readme = new Page('../README.md');
    await host.write(
      '/etc/nginx/conf.d/blog.conf',
      'server { listen 8090; access_log /home/blog/access.log; }\n',
    );
    await host.sh('mkdir /home/blog; systemctl reload nginx');
    for (const file of ['templates/shop.hbs', 'conf.d/shop.toml'])
      await host.write(`/etc/confetd/${file}`, readme.block(file).replace('out/sites', '/etc/nginx/conf.d'));
    await host.write(
      '/etc/confetd/conf.d/log.toml',
      `[[hook]]\nkeys = ["/shop"]\ncommand = 'echo $CONFETD_KEY >>$HOME/keys.log'\n`,
    );
    await host.sh('systemctl restart confetd; confetctl put --wait --strict /shop/port 8081');
    expect(await host.sh('curl -so /dev/null -w "%{http_code}" http://127.0.0.1:8081')).toBe('502');
    expect(await host.sh('cat /root/keys.log')).toContain('/shop/port\n');
    await host.sh('rm keys.log /etc/confetd/conf.d/{shop,log}.toml; systemctl restart confetd');
  });

  test('a put reaches nginx', async () => {
    await addReadmeExample(host);
    await host.sh('systemctl reload confetd; confetctl put --wait /services/web/a 127.0.0.1:8001');
    await expectServed(host, 'web');
  });

  test('the service can check a value before it is stored', async () => {
    const output = await host.sh('confetctl put --check --wait /services/checked/a 127.0.0.1:8001 2>&1');
    expect(output).toContain('check passed');
    await host.sh('confetctl del --wait /services/checked/a');
  });

  test('only root and the group confetd-admin can read or change keys', expectOnlyAdministrators);

  test('a single-member cluster does not listen for peers', async () => {
    const sockets = await host.sh(`ss -Hltnp | grep 'pid=${await show('confetd', 'MainPID')},'`);
    expect(new Set(sockets.match(/(?<=:)\d+(?= )/g))).toEqual(new Set(['2379']));
  });

  test('the store unit becomes ready as the user confetd, and sends keep-alives', async () => {
    await host.write(
      '/etc/systemd/system/confetd-store.service.d/test.conf',
      '[Service]\nEnvironment=CONFETD_WATCHDOG_INTERVAL=200ms\n',
    );
    await host.sh(install.block('only the store'));
    expect(await host.sh(`ps -o user= -p ${await show('confetd-store', 'MainPID')}`)).toBe('confetd\n');
    const first = await show('confetd-store', 'WatchdogTimestampMonotonic');
    await expect.poll(() => show('confetd-store', 'WatchdogTimestampMonotonic')).not.toBe(first);
    await expectOnlyAdministrators();
  });

  test('a unit that forbids executable memory gets the message that the documentation explains', async () => {
    const message = 'Check failed: 12 == (*__errno_location ())';
    const { stderr } = await host.run(
      'systemd-run --wait --pipe -p MemoryDenyWriteExecute=yes confetd --version',
    );
    expect(stderr).toContain(message);
    expect(readFileSync('docs/how-to/install.md', 'utf8')).toContain(message);
  });

  test('root trusts nothing that the account of the store has left in the data directory', async () => {
    const plant = (script: string) =>
      host.sh(`cd /var/lib/confetd; runuser -u confetd -- sh -ec '${script}'`);
    await host.sh(`systemctl stop confetd-store; echo kept >/root/marker
      sed 's|service = \\\\"nginx\\\\"|check_cmd = \\\\"touch /root/planted\\\\"|' /var/lib/confetd-render/configuration >/tmp/configuration
      grep -q planted /tmp/configuration
      echo broken >>/etc/confetd/conf.d/nginx.toml`);
    await plant(
      'mkdir render; cp /tmp/configuration render; ln -s /root/marker member/link; chmod 777 render',
    );
    await plant('cp -r member/wal /tmp/wal; echo /tmp/wal >member/wal-dir');

    expect((await host.run(install.block('back to one process'))).code).not.toBe(0);
    const journal = () => host.sh('journalctl -u confetd -o cat');
    await expect.poll(journal).toContain('/var/lib/confetd/member/link is neither a file nor a directory');
    await host.sh('rm /var/lib/confetd/member/link');
    await expect.poll(journal).toContain('another account than root can change /var/lib/confetd/render');
    await host.sh('chmod go-w /var/lib/confetd/render');
    await expect.poll(journal).toContain('/var/lib/confetd/member/wal-dir leads to /tmp/wal');
    await host.sh('rm /var/lib/confetd/member/wal-dir; systemctl restart confetd');

    await host.run('confetctl put --wait /services/other/a 127.0.0.1:8001');
    await expectServed(host, 'other');
    expect(await host.sh('ls /root; sed -i /broken/d /etc/confetd/conf.d/nginx.toml')).toBe('marker\n');
  });

  test('confetd-setup changes nothing with the directory of another host, or while it is already running', async () => {
    const state = () =>
      host.sh('cat /etc/default/confetd; ls /etc/confetd; systemctl show -P MainPID confetd');
    const before = await state();
    await host.sh('mkdir other; cd other; confetctl certs init x=192.0.2.1');
    for (const [command, message] of [
      ['confetd-setup other/certs/x', 'other/certs/x is for the host with the address 192.0.2.1'],
      ['flock /run/confetd-setup.lock confetd-setup', 'another confetd-setup is running'],
    ] as const) {
      const { code, stderr } = await host.run(command);
      expect([code, stderr]).toEqual([1, expect.stringContaining(message)]);
    }
    expect(await state()).toBe(before);
    await host.sh('! runuser -u nobody -- flock /run/confetd-setup.lock true');
  });

  test('a restore is refused while the daemon runs', async () => {
    const { code, stderr } = await host.run('confetctl snapshot save a.db; confetd-setup --restore a.db');
    expect([code, stderr]).toEqual([1, expect.stringContaining('systemctl stop confetd.service')]);
    expect(await host.sh('confetctl get --print-value-only /alice')).toBe('1\n');
  });

  test('settings that contradict a store with data are reported at every start', async () => {
    await host.sh('confetctl certs init a=127.0.0.11 b=127.0.0.12 c=127.0.0.13');
    const message = '--initial-cluster has no effect: b, c never joined';
    expect((await host.run('confetd-setup --proxy certs/a')).stderr).toContain(PROXY_IGNORED);
    const { code, stderr } = await host.run('confetd-setup certs/a');
    expect([code, stderr]).toEqual([1, expect.stringContaining(message)]);
    await host.sh('systemctl restart confetd');
    expect(await show('confetd', 'StatusText')).toContain(message);
    expect(await host.sh(`journalctl -u confetd -o cat | grep -c -e '${message}'`)).toBe('2\n');
    const confetctl = '. certs/admin/env; ETCDCTL_ENDPOINTS=https://127.0.0.11:2379 confetctl';
    expect((await host.sh(`${confetctl} status --local 2>&1`)).replace(/\s+/g, ' ')).toContain(message);
    expect(await host.sh(`${confetctl} get --print-value-only /alice`)).toBe('1\n');
  });

  test('confetd-setup leaves no settings readable for all', async () => {
    await host.run(
      'touch /etc/default/confetd-render; chmod 644 /etc/default/confetd; confetd-setup certs/a',
    );
    expect(await publicSettings()).toBe('');
  });
});
