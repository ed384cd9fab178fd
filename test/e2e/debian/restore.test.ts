import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { BootedHost, canBootHosts, FIRST_BOOT_TIMEOUT_MS } from '../../support/booted-host.ts';

// The tests share the host, and each continues where the previous one left off.
describe.skipIf(!canBootHosts())('a restore on one host', () => {
  let host: BootedHost;
  beforeAll(async () => {
    host = await BootedHost.boot({ preinstalled: true });
    await host.sh(`echo CONFETD_WAL_DIR=/var/lib/wal >>/etc/default/confetd; systemctl restart confetd
      confetctl put /a saved; confetctl snapshot save a.db; confetctl put /a later`);
  }, FIRST_BOOT_TIMEOUT_MS);
  afterAll(() => host?.stop());

  const value = () => host.sh('confetctl get --print-value-only /a');

  test('a refusal changes no file, and starts nothing', async () => {
    const restore = 'confetd-setup --restore a.db';
    const pid = await host.sh('systemctl show --property MainPID confetd');
    expect((await host.run(restore)).stderr).toContain('confetd.service is running');
    expect(await host.sh('systemctl show --property MainPID confetd')).toBe(pid);

    await host.sh('systemctl stop confetd');
    const state = () =>
      host.sh(`find /var/lib/confetd/member* /var/lib/wal /etc/default/confetd -type f -exec md5sum {} + | sort
        systemctl show --property ActiveState confetd`);
    const before = await state();
    const { code, stderr } = await host.run(`${restore} --initial-cluster other=http://10.0.0.9:2380`);
    expect([code, stderr]).toEqual([1, expect.stringContaining('nothing was restored')]);
    expect(await state()).toBe(before);
  });

  test('each restore keeps the old data, with its WAL, under a new name', async () => {
    const restore = async () => {
      const printed = await host.sh('systemctl stop confetd; confetd-setup --restore a.db');
      await expect.poll(value).toBe('saved\n');
      return /^Moved the old data to (.*\/member\.\d{4}-.*)$/m.exec(printed)?.[1];
    };
    const first = await restore();
    expect(await restore()).not.toBe(first);
    await host.sh(`systemctl stop confetd; rm -r /var/lib/confetd/member /var/lib/wal
      mv ${first} /var/lib/confetd/member; systemctl start confetd`);
    expect(await value()).toBe('later\n');
  });

  test('the journal has text, unless JSON is asked for', async () => {
    const journal = () => host.sh('journalctl -u confetd -t confetd -o cat');
    expect(await journal()).toMatch(/^INFO SIGTERM: stopping/m);
    expect(await journal()).not.toMatch(/^\{/m);
    await host.sh('echo CONFETD_LOG_FORMAT=json >>/etc/default/confetd; systemctl restart confetd');
    await expect.poll(journal).toMatch(/^\{"level":"info"/m);
  });
});
