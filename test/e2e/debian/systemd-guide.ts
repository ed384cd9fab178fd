import type { BootedHost } from '../../support/booted-host.ts';
import { Page } from '../operations/lan.ts';

export const page = new Page('how-to/install.md');

/** The steps that the tests of the page share, on a host that may be booted later. */
export function guideSteps(host: () => BootedHost) {
  const declare = async (name: string, template: string, settings: string): Promise<void> => {
    await host().write(`/etc/confetd/templates/${name}.tmpl`, template);
    await host().write(
      `/etc/confetd/conf.d/${name}.toml`,
      `[template]\nsrc = "${name}.tmpl"\nkeys = ["/"]\nmin_reload_interval = "0s"\n${settings}\n`,
    );
  };
  const status = () => host().sh('systemctl show -P StatusText confetd');
  const reboot = async (): Promise<string> => {
    await host().reboot();
    await host().run('systemctl is-system-running --wait');
    return host().sh('journalctl -b -o cat');
  };

  return { declare, status, reboot };
}
