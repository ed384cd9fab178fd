// The addresses on which the daemon listens, and who may connect to them.

import { type Config, type DaemonFlags, requiresPeerCertificate, usesBackend } from '../../config/index.js';
import { ConfetdError, isTlsUrl } from '../../lib/index.js';
import type { Clock } from '../../lib/io/index.js';
import { accountName, findAccount, findGroup, importSocketOwner } from '../../lib/linux/index.js';
import {
  AdminGroup,
  type BrowserPolicy,
  type ConfiguredAddress,
  ConnectionAccounts,
  Exposure,
  listedHosts,
  metricsAddresses,
  ownHosts,
  parseListenUrl,
  readHostNames,
} from '../../server/index.js';

/** The access rules that all listeners share. */
export interface AccessPolicy {
  /** Undefined without --admin-group. */
  readonly adminGroup: AdminGroup | undefined;
  readonly accounts: ConnectionAccounts;
  readonly browsers: { readonly clients: BrowserPolicy; readonly peers: BrowserPolicy };
}

/** @throws `usage` for --admin-group on systems other than Linux. */
export async function createAccessPolicy(flags: DaemonFlags, clock: Clock): Promise<AccessPolicy> {
  const group = flags['admin-group'];
  return {
    adminGroup: group === '' ? undefined : await createAdminGroup(group, clock),
    accounts: createConnectionAccounts(clock),
    browsers: browserPolicies(flags, await readHostNames()),
  };
}

function createConnectionAccounts(clock: Clock): ConnectionAccounts {
  let loaded: ReturnType<typeof importSocketOwner> | undefined;
  return new ConnectionAccounts({
    clock,
    accountName,
    async socketOwner(socket) {
      loaded ??= importSocketOwner();
      return (await loaded).socketOwner(socket);
    },
  });
}

async function createAdminGroup(name: string, clock: Clock): Promise<AdminGroup> {
  if (process.platform !== 'linux')
    throw new ConfetdError(
      'usage',
      '--admin-group works only on Linux: remove it, and enable authentication, after which scripts and backups by cron need a user',
    );
  const { socketOwner } = await importSocketOwner();
  return new AdminGroup(name, {
    clock,
    ownUid: process.geteuid?.() ?? 0,
    socketOwner,
    findAccount,
    findGroup,
  });
}

/** Implements --cors and --host-whitelist. */
function browserPolicies(flags: DaemonFlags, hostNames: readonly string[]): AccessPolicy['browsers'] {
  const urls = [
    ...flags['advertise-client-urls'],
    ...flags['listen-client-urls'],
    ...flags['initial-advertise-peer-urls'],
    ...flags['listen-peer-urls'],
  ];
  const isOwn = ownHosts([
    ...hostNames,
    ...urls.filter((url) => URL.canParse(url)).map((url) => new URL(url).hostname),
  ]);
  const whitelist = flags['host-whitelist'];
  const isListed = listedHosts(whitelist);
  return {
    clients: { origins: flags.cors, hosts: whitelist.length === 0 ? isOwn : isListed },
    // In etcd the list applies only to clients, so it must not block proxies, which get the members from the peer port.
    peers: { hosts: (host) => isOwn(host) || isListed(host) },
  };
}

/**
 * All addresses on which this daemon will listen.
 * @throws `usage` if one is malformed.
 */
export function listenAddresses({ flags, clientUrlsGiven }: Config, isProxy: boolean): ConfiguredAddress[] {
  const parse = (flag: 'listen-client-urls' | 'listen-peer-urls') =>
    flags[flag].map((url) => ({ flag: `--${flag}`, ...parseListenUrl(url) }));
  const isMember = usesBackend(flags, 'embedded') && !isProxy;
  return [
    ...(isMember ? parse('listen-peer-urls') : []),
    ...(isMember || isProxy || clientUrlsGiven ? parse('listen-client-urls') : []),
    ...metricsAddresses(flags['metrics-addr'], metricsUrls(flags)),
  ];
}

export function metricsUrls(flags: DaemonFlags): readonly string[] {
  return flags['listen-metrics-urls'].filter((url) => url !== '');
}

/** Whether a client or metrics URL needs a certificate. */
export function listensWithTls(flags: DaemonFlags): boolean {
  return [...flags['listen-client-urls'], ...flags['listen-metrics-urls']].some(isTlsUrl);
}

export function needsClientCertificate(url: string, flags: DaemonFlags): boolean {
  return isTlsUrl(url) && flags['trusted-ca-file'] !== '';
}

/** The client URL for programs on this host; preferably one without TLS. */
export function localClientUrl(flags: DaemonFlags): string {
  const urls = flags['listen-client-urls'];
  return urls.find((url) => !isTlsUrl(url)) ?? urls[0] ?? '';
}

export function createExposure(flags: DaemonFlags, isAuthEnabled = () => false): Exposure {
  return new Exposure({
    insecureListen: flags['insecure-listen'],
    requiresClientCertificate: flags['trusted-ca-file'] !== '',
    requiresPeerCertificate: requiresPeerCertificate(flags),
    isAuthEnabled,
    nghttp2: process.versions.nghttp2 ?? '',
  });
}
