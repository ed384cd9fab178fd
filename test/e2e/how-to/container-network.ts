import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import type { Child, Result } from '../../support/child.ts';
import { directoryWith, scratch } from '../../support/daemon.ts';
import { IsolatedHost } from '../../support/isolated-host.ts';
import { CONFETCTL, CONFETD, inShell } from '../../support/programs.ts';

export type Variables = Readonly<Record<string, string>>;

/** The user ID of confetd's image. */
export const IMAGE_USER = 900;

interface ContainerOptions {
  readonly uid?: number;
  readonly env?: Variables;
  /** Directories of this machine, by their path in the container: below /etc, /mnt, /srv or /var/lib. */
  readonly mounts?: Variables;
}

/** Stands in for a container of confetd's image, with its own addresses, volumes and user. */
export class Container {
  readonly #host: IsolatedHost;
  readonly #uid: number;
  readonly #env: Variables;

  constructor(host: IsolatedHost, uid: number, env: Variables) {
    this.#host = host;
    this.#uid = uid;
    this.#env = env;
  }

  /** Starts a program, which is killed at the end of the test file. */
  spawn(command: readonly string[]): Child {
    return this.#host.spawn(this.#uid, command, this.#env);
  }

  async run(script: string): Promise<Result> {
    const child = this.spawn(['sh', '-ec', script]);
    return { ...(await child.exited), stdout: child.stdout, stderr: child.stderr };
  }

  /** Like {@link run}, but returns standard output, and rejects if the script fails. */
  async sh(script: string): Promise<string> {
    const { code, stdout, stderr } = await this.run(script);
    if (code !== 0) throw new Error(`${script}\nexit ${code}:\n${stdout}${stderr}`);
    return stdout;
  }
}

/** A network of containers that reach each other by name, and reach nothing else. */
export class ContainerNetwork {
  readonly #bridge: IsolatedHost;
  readonly #names: readonly string[];
  readonly #bin = directoryWith({
    confetd: `#!/bin/sh\nexec ${inShell(CONFETD)} "$@"\n`,
    confetctl: `#!/bin/sh\nexec ${inShell(CONFETCTL)} "$@"\n`,
  });
  #containers = 0;

  private constructor(bridge: IsolatedHost, names: readonly string[]) {
    this.#bridge = bridge;
    this.#names = names;
    for (const name of ['.', 'confetd', 'confetctl']) chmodSync(join(this.#bin, name), 0o755);
  }

  /** `names` has the host names of the first containers that will be added. One entry may have several, with spaces. */
  static async start(names: readonly string[]): Promise<ContainerNetwork> {
    const bridge = await IsolatedHost.start();
    await bridge.sh('ip link add bridge0 up type bridge');
    return new ContainerNetwork(bridge, names);
  }

  async add({ uid = IMAGE_USER, env = {}, mounts = {} }: ContainerOptions = {}): Promise<Container> {
    const number = ++this.#containers;
    const host = await IsolatedHost.start({
      passwd: `confetd:x:${IMAGE_USER}:${IMAGE_USER}::/var/lib/confetd:/bin/sh\n`,
      group: `confetd:x:${IMAGE_USER}:\n`,
    });
    await this.#bridge.sh(`ip link add port${number} type veth peer name eth0 netns ${host.pid}
      ip link set port${number} master bridge0 up`);
    const hosts = ['127.0.0.1 localhost', ...this.#names.map((name, index) => `10.0.0.${index + 1} ${name}`)];
    // A copy of /etc can take new mount points without a change to this machine.
    const etc = join(scratch(), 'etc');
    await host.sh(`ip address add 10.0.0.${number}/24 dev eth0; ip link set eth0 up
      cp -a /etc ${etc}; mount --bind ${etc} /etc
      rm -rf /etc/hosts /etc/confetd; echo '${hosts.join('\n')}' >/etc/hosts
      for path in /mnt /run /srv /var/lib /dev/shm; do mount -t tmpfs -o mode=755 none $path; done
      install -d -o ${IMAGE_USER} /var/lib/confetd
      ${Object.entries(mounts)
        .map(([path, source]) => `mount --mkdir --bind ${source} ${path}`)
        .join('\n')}`);
    const image = { PATH: `${this.#bin}:${process.env.PATH}`, CONFETD_DEFAULT_DATA_DIR: '/var/lib/confetd' };
    return new Container(host, uid, { ...image, no_proxy: '*', ...env });
  }
}
