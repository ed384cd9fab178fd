import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { type Command, selected } from '../distributions.ts';
import { configureConfd, configureConfetd, requireConfd } from '../reloads/programs.ts';
import type { Service } from '../reloads/services.ts';
import { programVersion, type ServerKind } from '../servers.ts';
import { sleep } from '../timeout.ts';
import type { App } from './app.ts';

const SLEEP_MS = 2_000;

/** A way to take servers into and out of service. `endpoint` is that of the store. */
export interface Method {
  readonly name: string;
  readonly store: ServerKind;
  /** Writes the configuration of a host, and returns the command of its renderer. */
  prepareHost(service: Service, endpoint: string): Promise<Command>;
  /** The command that runs a server, and adds and removes its key itself. */
  register?(app: App, endpoint: string): Command;
  /** Removes the key, and returns when the server is to be stopped. */
  remove?(app: App, endpoint: string): Promise<unknown>;
}

export function confetctl(endpoint: string, ...args: readonly string[]): Command {
  return [...selected.confetctl, `--endpoints=${endpoint}`, ...args];
}

export function run([program, ...args]: Command): Promise<unknown> {
  return promisify(execFile)(program, args);
}

function hostFlags({ directory }: Service, endpoint: string): readonly string[] {
  return ['--watch', '--backend=etcdv3', `--node=http://${endpoint}`, `--confdir=${directory}`];
}

export const CONFETD: Pick<Method, 'store' | 'prepareHost'> = {
  store: 'confetd',
  async prepareHost(service, endpoint) {
    await configureConfetd(service);
    const own = [`--name=${service.kind.name.toLowerCase()}`, `--state-dir=${service.directory}/state`];
    return [...selected.confetd, ...hostFlags(service, endpoint), ...own];
  },
};

export function methods(): readonly Method[] {
  const confd = requireConfd();
  return [
    {
      ...CONFETD,
      name: '`del --drain`, then stop',
      remove: ({ key }, endpoint) => run(confetctl(endpoint, 'del', '--drain', key)),
    },
    {
      ...CONFETD,
      name: '`register -- server`',
      register: ({ key, address, command }, endpoint) =>
        confetctl(endpoint, 'register', `--probe-tcp=${address}`, key, address, '--', ...command),
    },
    {
      ...CONFETD,
      name: '`del --wait`, then 2 s',
      remove: ({ key }, endpoint) =>
        run(confetctl(endpoint, 'del', '--wait', key)).then(() => sleep(SLEEP_MS)),
    },
    {
      name: `confd ${programVersion(confd)}, then 2 s`,
      store: 'etcd',
      async prepareHost(service, endpoint) {
        await configureConfd(service);
        return [confd, ...hostFlags(service, endpoint)];
      },
      remove: ({ key }, endpoint) => run(confetctl(endpoint, 'del', key)).then(() => sleep(SLEEP_MS)),
    },
  ];
}
