import { expect } from 'vitest';
import type { BootedHost } from '../../support/booted-host.ts';

/** Manages the files of services on a host, which may be booted later. */
export function wholeFiles(host: () => BootedHost) {
  /** The whole file is the value of a key. */
  const declare = async (name: string, dest: string, service: string, text: string): Promise<void> => {
    await host().write(`/etc/confetd/templates/${name}.tmpl`, `{{getv "/${name}"}}\n`);
    const settings = `src = "${name}.tmpl"\ndest = "${dest}"\nkeys = ["/${name}"]\nservice = ${service}`;
    await host().write(
      `/etc/confetd/conf.d/${name}.toml`,
      `[template]\n${settings}\nmin_reload_interval = "0s"\n`,
    );
    await host().sh(`confetctl put /${name} "$(cat)"`, text);
    await host().sh(
      `systemctl reload confetd; until confetctl status --local | grep -qF ${dest}; do sleep 0.1; done`,
    );
    expect(await put(name, `${text}\n# declared`)).toBe('');
  };
  /** Returns the error, or '' if the file is in effect. */
  const put = async (name: string, text: string): Promise<string> => {
    const { code, stdout } = await host().run(
      `confetctl put --wait --check=false /${name} "$(cat)" 2>&1`,
      text,
    );
    return code === 0 && !/warning/i.test(stdout) ? '' : stdout;
  };
  const get = (port: number): Promise<string> => host().sh(`curl -sS http://127.0.0.1:${port}/`);

  return { declare, put, get };
}
