// The hosts of examples/ansible/inventory.yml, and a control machine that reaches them by SSH.
import { resolve } from 'node:path';
import { expect } from 'vitest';
import { BootedHost, Network, type Suite } from '../../support/booted-host.ts';

const ADDRESSES = { a: 1, b: 2, c: 3, web1: 11, web2: 12, control: 100 };
type Hosts = Readonly<Record<keyof typeof ADDRESSES, BootedHost>>;

export const PLAYBOOK_TIMEOUT_MS = 600_000;

/** Requests both load balancers until the file `stop` exists, and prints the body and the status of each response. */
const CLIENT = `until [ -e stop ]; do
  curl -sm 30 -w ' %{http_code}\\n' http://10.0.0.1/ http://10.0.0.2/ || true
  sleep 0.1
done`;

export interface PlaybookRun {
  readonly code: number | null;
  readonly output: string;
  /** The number of changed tasks, for each host of the recap. */
  readonly changed: Readonly<Record<string, number>>;
}

export class AnsibleSite {
  readonly hosts: Hosts;
  readonly #network: Network;

  private constructor(hosts: Hosts, network: Network) {
    this.hosts = hosts;
    this.#network = network;
  }

  /** The control machine has the suite's Ansible, confetctl, and the example with the package in /root/ansible. */
  static async boot(suite: Suite): Promise<AnsibleSite> {
    const network = await Network.create();
    const booting = Object.entries(ADDRESSES).map(async ([name, number]) => {
      const host = await BootedHost.boot({
        name,
        suite,
        packages: ['ansible-core', 'openssh-client', 'openssh-server', 'python3-apt', 'sudo'],
        mounts: { '/opt/example': resolve('examples/ansible') },
        link: { network, address: `10.0.0.${number}` },
      });
      return [name, host] as const;
    });
    const hosts = Object.fromEntries(await Promise.all(booting)) as Hosts;
    const key = await hosts.control.sh(`
      dpkg-deb --extract /opt/confetd.deb /opt/confetd; ln -s /opt/confetd/usr/bin/confetd /usr/bin/confetctl
      cp -r /opt/example ansible; ln -s /opt/confetd.deb ansible/
      mkdir -p .ssh; echo 'StrictHostKeyChecking accept-new' >.ssh/config
      ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519; cat .ssh/id_ed25519.pub`);
    for (const host of Object.values(hosts)) {
      await host.write('/root/.ssh/authorized_keys', key);
      // No mirror can be reached, and nginx would take HAProxy's port.
      await host.sh(': >/etc/apt/sources.list; systemctl disable --now nginx');
    }
    return new AnsibleSite(hosts, network);
  }

  /** Runs commands in the example's directory, the last of which is ansible-playbook. */
  async run(commands: string): Promise<PlaybookRun> {
    const script = `cd ansible; { ${commands}\n} 2>&1 </dev/null | cat; exit \${PIPESTATUS[0]}`;
    const { code, stdout: output } = await this.hosts.control.run(script, undefined, PLAYBOOK_TIMEOUT_MS);
    const recap = [...output.matchAll(/^(\w+) +: ok=\d+ +changed=(\d+)/gm)];
    return { code, output, changed: Object.fromEntries(recap.map(([, host, n]) => [host, Number(n)])) };
  }

  /** Like {@link run}, but expects the exit code 0. */
  async succeed(commands: string): Promise<PlaybookRun> {
    const run = await this.run(commands);
    expect(run.code, run.output).toBe(0);
    return run;
  }

  /** Sends requests while `action` runs, and fails unless a server has answered each of them. */
  async underRequests(action: () => Promise<unknown>): Promise<void> {
    const { control } = this.hosts;
    await control.sh('rm -f stop');
    const client = control.run(CLIENT, undefined, 3 * PLAYBOOK_TIMEOUT_MS);
    try {
      await action();
    } finally {
      await control.sh('touch stop');
      await client;
    }
    const responses = (await client).stdout.trimEnd().split('\n');
    expect(responses.filter((line) => !/^v\d+ 200$/.test(line))).toEqual([]);
    console.log(`${responses.length} requests without a failure`);
  }

  async stop(): Promise<void> {
    await Promise.all(Object.values(this.hosts).map((host) => host.stop()));
    await this.#network.close();
  }
}
