// The addresses on which the daemon listens, and who may connect to them.

import type { Socket } from 'node:net';
import { type Config, type DaemonFlags, requiresPeerCertificate, usesBackend } from '../../config/index.ts';
import { ConfetdError, isTlsUrl } from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import {
  accountName,
  type ConnectionOwner,
  findAccount,
  findGroup,
  importSocketOwner,
} from '../../lib/linux/index.ts';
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
} from '../../server/index.ts';

/** The access rules that all listeners share. */
export interface AccessPolicy {
  /** Undefined if all accounts of this host are admitted. */
  readonly adminGroup: AdminGroup | undefined;
  /** The same for the peer port. */
  readonly peerAdminGroup: () => AdminGroup | undefined;
  /** Whether `adminGroup` refuses even root over TCP, because this system can't name the owner of a connection. */
  readonly refusesLocalTcp: () => boolean;
  readonly accounts: ConnectionAccounts;
  readonly browsers: { readonly clients: BrowserPolicy; readonly peers: BrowserPolicy };
}

/** Whether `--admin-group '*'` admits all accounts of this host. */
export function admitsAllAccounts(flags: DaemonFlags): boolean {
  return flags['admin-group'] === '*';
}

/** The name of the Unix group that --admin-group adds; empty if there is none. */
export function adminGroupName(flags: DaemonFlags): string {
  return admitsAllAccounts(flags) ? '' : flags['admin-group'];
}

/** @throws `usage` if --admin-group names a group on a system other than Linux. */
export async function createAccessPolicy(flags: DaemonFlags, clock: Clock): Promise<AccessPolicy> {
  const name = adminGroupName(flags);
  if (name !== '' && process.platform !== 'linux')
    throw new ConfetdError(
      'usage',
      "--admin-group can name a group only on Linux: remove it, or admit all accounts of this host with --admin-group '*'",
    );
  // `namesTcpOwners` loads a native addon, so it is called only for a port.
  const { namesTcpOwners, ...system } = await importSocketOwner();
  const socketOwner = oncePerConnection(system.socketOwner);
  const ownUid = process.geteuid?.() ?? 0;
  const adminGroup = admitsAllAccounts(flags)
    ? undefined
    : new AdminGroup(name, { clock, ownUid, socketOwner, namesTcpOwners, findAccount, findGroup });
  return {
    adminGroup,
    // Members have no private socket for each other.
    peerAdminGroup: () => (name !== '' || namesTcpOwners() ? adminGroup : undefined),
    refusesLocalTcp: () => adminGroup !== undefined && !namesTcpOwners(),
    accounts: new ConnectionAccounts({
      clock,
      accountName,
      socketOwner: async (socket) => socketOwner(socket),
    }),
    browsers: browserPolicies(flags, await readHostNames()),
  };
}

/** Both the gate and the history need the owner, and asking the kernel is much of the cost of a connection. */
function oncePerConnection(find: (socket: Socket) => ConnectionOwner): (socket: Socket) => ConnectionOwner {
  const owners = new WeakMap<Socket, ConnectionOwner>();
  return (socket) => owners.getOrInsertComputed(socket, () => find(socket));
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
  });
}
