import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { BootedHost, canBootHosts, FIRST_BOOT_TIMEOUT_MS } from '../../support/booted-host.ts';
import { Page } from '../operations/lan.ts';

const backup = new Page('how-to/recover.md');
/** Asks the renderer, which needs no certificate. */
const CONFETCTL = 'confetctl --endpoints 127.0.0.1:2389';

// The tests share the host, and each continues where the previous one left off.
describe.skipIf(!canBootHosts())('confetd-setup, run repeatedly', () => {
  let host: BootedHost;
  beforeAll(async () => {
    host = await BootedHost.boot({ preinstalled: true });
    await host.sh('confetctl certs init a=127.0.0.11');
  }, FIRST_BOOT_TIMEOUT_MS);
  afterAll(() => host?.stop());

  const state = () =>
    host.sh(`systemctl show -P InvocationID confetd confetd-store confetd-render
      find /etc/confetd /etc/default/confetd /etc/systemd/system -printf '%p %C@\\n'`);

  async function expectChanged(command: string): Promise<void> {
    expect(await host.sh(command)).not.toContain('unchanged');
  }

  async function expectUnchanged(command: string): Promise<void> {
    const before = await state();
    expect(await host.sh(command)).toMatch(/^unchanged/);
    expect(await state()).toBe(before);
  }

  test('only the first run changes anything, and no file of the package', async () => {
    await expectChanged('confetd-setup certs/a');
    await expectUnchanged('confetd-setup certs/a');
    expect(await host.sh('dpkg --verify confetd')).not.toContain('/etc/');
  });

  test("the administrator's settings need a restart only if the unit doesn't have them yet", async () => {
    await host.sh('echo CONFETD_LOG_LEVEL=debug >/etc/default/confetd; systemctl restart confetd');
    await expectUnchanged('confetd-setup certs/a');
    await expectChanged(': >/etc/default/confetd; confetd-setup certs/a');
  });

  test('each of the two units without privileges must run', async () => {
    const setUp = 'confetd-setup --unprivileged certs/a';
    await expectChanged(setUp);
    await host.sh('systemctl start confetd-render');
    await expectUnchanged(setUp);
    await expectChanged(`systemctl stop confetd-render; ${setUp}`);
  });

  test('the store without privileges starts after a restore of its database, by either command', async () => {
    await host.sh(`systemctl start confetd-render; ${CONFETCTL} put /a 1; systemctl stop confetd-render confetd-store
      mkdir -m 700 /var/backups/confetd; ${backup.block('copy the database')}`);
    const byHand = backup
      .block('restore on each host')
      .replace(/\S+\.db/, '/var/backups/confetd/database --skip-hash-check');
    for (const restore of [byHand, backup.block('set up each host from the database')]) {
      expect(await host.sh(restore)).toContain('Members: a=https://127.0.0.11:2380');
      await host.sh('systemctl start confetd-store confetd-render');
      expect(await host.sh(`${CONFETCTL} get --print-value-only /a`)).toBe('1\n');
      await host.sh(`${CONFETCTL} put /a 2; systemctl stop confetd-render confetd-store`);
    }
  });
});
