import { describe, expect, it, onTestFinished } from 'vitest';
import { BootedHost, canBootHosts, FIRST_BOOT_TIMEOUT_MS, Network } from '../../booted-host.js';

describe.skipIf(!canBootHosts())('booted hosts', () => {
  it('reach each other, and keep their files and addresses over a reboot', {
    timeout: FIRST_BOOT_TIMEOUT_MS,
  }, async () => {
    const network = await Network.create();
    onTestFinished(() => network.close());
    const boot = async (name: string, address: string) => {
      const host = await BootedHost.boot({ name, link: { network, address } });
      onTestFinished(() => host.stop());
      return host;
    };
    const [a, b] = await Promise.all([boot('a', '10.0.0.1'), boot('b', '10.0.0.2')]);
    await a.install();
    await a.sh('confetctl put k v');
    await a.write('/var/www/html/name', 'a');
    await a.reboot();
    expect(await a.sh('systemctl is-system-running --wait')).toBe('running\n');
    expect(await b.sh('curl -s http://10.0.0.1/name')).toBe('a');
    expect(await a.sh('etcdctl get k')).toBe('k\nv\n');
  });
});
