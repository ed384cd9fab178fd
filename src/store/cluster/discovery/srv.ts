import { ConfetdError, messageOf, withoutBrackets } from '../../../lib/index.js';
import type { Dns, SrvTarget } from '../../../lib/io/index.js';

export interface SrvDiscoveryOptions {
  readonly domain: string;
  /** Added to the service's name, as in `_etcd-server-SUFFIX._tcp`; may be empty. */
  readonly suffix: string;
  readonly name: string;
  readonly peerUrls: readonly string[];
}

export interface SrvCluster {
  /**
   * In the syntax of --initial-cluster. DNS doesn't know the names of the other members, so they are named HOST:PORT.
   */
  readonly initialCluster: string;
  /** This member's URL as DNS has it, from which the IDs are derived. */
  readonly ownUrl: string;
}

interface PeerAddress {
  readonly hostPort: string;
  readonly url: string;
}

/**
 * Reads the members of a new cluster from the SRV records `_etcd-server-ssl._tcp.DOMAIN` (https) and
 * `_etcd-server._tcp.DOMAIN` (http). Fails with `usage`, or with `unavailable` if DNS doesn't respond.
 */
export async function discoverSrv(
  { domain, suffix, name, peerUrls }: SrvDiscoveryOptions,
  dns: Dns,
): Promise<SrvCluster> {
  const targets = await listTargets(domain, suffix, dns);
  const own = await findOwnTarget(targets, peerUrls, dns);
  if (own === undefined) {
    throw new ConfetdError(
      'usage',
      `--discovery-srv ${domain}: cannot find local etcd member "${name}" in SRV records: they list ${targets.map(({ url }) => url).join(', ')}, but this member is ${peerUrls.join(', ')}: add it, or set --initial-advertise-peer-urls to one of them`,
    );
  }
  const scheme = new URL(own.url).protocol;
  const others = targets
    // Both records may list the same members.
    .filter(
      ({ url, hostPort }) =>
        url.startsWith(scheme) || !targets.some((other) => other.hostPort === hostPort && other.url !== url),
    )
    .filter(({ hostPort }) => hostPort !== own.hostPort)
    .map(({ url, hostPort }) => `${hostPort}=${url}`);
  return { initialCluster: [`${name}=${own.url}`, ...others].join(), ownUrl: own.url };
}

/** The peer URLs of all members, for a daemon that isn't one of them. Fails like {@link discoverSrv}. */
export async function findSrvUrls(domain: string, suffix: string, dns: Dns): Promise<readonly string[]> {
  return (await listTargets(domain, suffix, dns)).map(({ url }) => url);
}

async function listTargets(domain: string, suffix: string, dns: Dns): Promise<readonly PeerAddress[]> {
  const recordName = (service: string): string =>
    `_${service}${suffix === '' ? '' : `-${suffix}`}._tcp.${domain.replace(/\.$/, '')}`;
  const services = [
    { scheme: 'https', record: recordName('etcd-server-ssl') },
    { scheme: 'http', record: recordName('etcd-server') },
  ];
  const targets: PeerAddress[] = [];
  for (const { scheme, record } of services) {
    for (const { host, port } of await lookupSrv(dns, record)) {
      targets.push({ hostPort: `${host}:${port}`, url: `${scheme}://${host}:${port}` });
    }
  }
  const records = services.map(({ record }) => record).join(' and ');
  if (targets.length === 0) {
    throw new ConfetdError(
      'usage',
      `--discovery-srv ${domain}: ${records} don't exist: create one of them with a target for each member, or correct the domain`,
    );
  }
  return targets;
}

async function lookupSrv(dns: Dns, record: string): Promise<readonly SrvTarget[]> {
  try {
    return await dns.srv(record);
  } catch (error) {
    // With only one of the records, the members could disagree about the cluster.
    throw new ConfetdError(
      'unavailable',
      `--discovery-srv: error querying DNS for ${record}: ${messageOf(error)}; check this host's resolver`,
      { cause: error },
    );
  }
}

/** The target with one of this member's URLs or, failing that, with the same scheme, port and IP address. */
async function findOwnTarget(
  targets: readonly PeerAddress[],
  peerUrls: readonly string[],
  dns: Dns,
): Promise<PeerAddress | undefined> {
  const listed = targets.find(({ url }) => peerUrls.includes(url));
  if (listed !== undefined) return listed;
  const ownUrls = await Promise.all(peerUrls.map((url) => resolveUrl(url, dns)));
  for (const target of targets) {
    const urls = await resolveUrl(target.url, dns);
    if (urls.some((url) => ownUrls.flat().includes(url))) return target;
  }
  return undefined;
}

/** Returns one URL for each IP address of the URL's host. */
async function resolveUrl(text: string, dns: Dns): Promise<readonly string[]> {
  const { protocol, hostname, port } = new URL(text);
  const addresses = await dns.addresses(withoutBrackets(hostname));
  return addresses.map((address) => `${protocol}//${address}:${port}`);
}
