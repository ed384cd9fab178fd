import { readFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import type { BrowserPolicy } from '../../server/index.js';
import { listedHosts, ownHosts } from '../../server/index.js';
import type { DaemonFlags } from '../flags/flags.js';

export interface BrowserPolicies {
  readonly clients: BrowserPolicy;
  readonly peers: BrowserPolicy;
}

/** From --cors, --host-whitelist, and `hostNames`, which are those of {@link readHostNames}. */
export function browserPolicies(flags: DaemonFlags, hostNames: readonly string[]): BrowserPolicies {
  const urls = [
    ...flags['advertise-client-urls'],
    ...flags['listen-client-urls'],
    ...flags['initial-advertise-peer-urls'],
    ...flags['listen-peer-urls'],
  ];
  const own = ownHosts([
    ...hostNames,
    ...urls.filter((url) => URL.canParse(url)).map((url) => new URL(url).hostname),
  ]);
  const whitelist = flags['host-whitelist'];
  const listed = listedHosts(whitelist);
  return {
    clients: { origins: flags.cors, hosts: whitelist.length === 0 ? own : listed },
    // In etcd the list is only for clients, so it must not shut out the proxies that ask the peer port for the members.
    peers: { hosts: (host) => own(host) || listed(host) },
  };
}

/** This host's name, and those that /etc/hosts lists beside it, such as the fully qualified one. DNS isn't asked. */
export async function readHostNames(): Promise<readonly string[]> {
  const name = hostname();
  const lines = (await readFile('/etc/hosts', 'utf8').catch(() => '')).split('\n');
  const entries = lines
    .filter((line) => line.includes(name))
    .map((line) => line.replace(/#.*/, '').trim().split(/\s+/).slice(1));
  return [name, ...entries.filter((names) => names.includes(name)).flat()];
}
