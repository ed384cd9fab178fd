import type { BrowserPolicy, ConfiguredAddress } from '../../server/index.js';
import { Exposure, listedHosts, metricsAddresses, ownHosts, parseListenUrl } from '../../server/index.js';
import { requiresPeerCertificate } from '../flags/client-tls-flags.js';
import type { Config } from '../flags/config.js';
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

/** All addresses that this daemon will listen on. Fails with `usage` if one is malformed. */
export function wantedAddresses({ flags, listens }: Config, isProxy: boolean): ConfiguredAddress[] {
  const of = (flag: 'listen-client-urls' | 'listen-peer-urls') =>
    flags[flag].map((url) => ({ flag: `--${flag}`, ...parseListenUrl(url) }));
  const isMember = flags.backend === 'embedded' && !isProxy;
  const [address, urls] = [flags['metrics-addr'], flags['listen-metrics-urls'].filter((url) => url !== '')];
  return [
    ...(isMember ? of('listen-peer-urls') : []),
    ...(isMember || isProxy || listens ? of('listen-client-urls') : []),
    ...metricsAddresses(address, urls),
  ];
}

export function createExposure(flags: DaemonFlags, isAuthEnabled: () => boolean): Exposure {
  return new Exposure({
    insecureListen: flags['insecure-listen'],
    requiresClientCertificate: flags['trusted-ca-file'] !== '',
    requiresPeerCertificate: requiresPeerCertificate(flags),
    isAuthEnabled,
  });
}
