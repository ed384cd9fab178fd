import { ConfetdError, withoutBrackets } from '../../../lib/index.ts';
import { type Dns, etcdSrvRecords, etcdSrvUrls } from '../../../lib/io/index.ts';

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
  const urls = await findSrvUrls(domain, suffix, dns);
  const targets = urls.map((url) => ({ url, hostPort: url.replace(/^https?:\/\//, '') }));
  const own = await findOwnTarget(targets, peerUrls, dns);
  if (own === undefined) {
    throw new ConfetdError(
      'usage',
      `--discovery-srv ${domain}: cannot find local etcd member "${name}" in SRV records: they list ${urls.join(', ')}, but this member is ${peerUrls.join(', ')}: add it, or set --initial-advertise-peer-urls to one of them`,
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

/** The peer URLs of all members. Fails like {@link discoverSrv}. */
export async function findSrvUrls(domain: string, suffix: string, dns: Dns): Promise<readonly string[]> {
  const records = etcdSrvRecords('server', domain, suffix);
  const urls = await etcdSrvUrls(dns, records);
  if (urls.length > 0) return urls;
  throw new ConfetdError(
    'usage',
    `--discovery-srv ${domain}: ${records.map(({ record }) => record).join(' and ')} don't exist: create one of them with a target for each member, or correct the domain`,
  );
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
