import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { httpClient, lockDirectory, NodeDisk, NodeRandom } from '../../lib/node/index.js';
import { hostPort, parseListenUrl, registerCertificateMetrics } from '../../server/index.js';
import { ClusterProxy, SavedPeers } from '../../server/proxy/index.js';
import { findSrvUrls, parseMembers, waitForRegisteredMembers } from '../../store/cluster/index.js';
import { prepareDirectory } from '../../store/index.js';
import type { Config } from '../flags/config.js';
import type { DaemonFlags } from '../flags/flags.js';
import { logsIn } from '../wiring/source-spec.js';
import { type DiscoveryNetwork, discoveryProxy, refuseConflictingFlags } from './discovery.js';
import { dataDirectory } from './member-config.js';
import type { HostPorts, MemberHost } from './member-host.js';
import { commandWithOtherPorts } from './other-ports.js';
import { clientTls, localUrl, memberTls, ownCertificate } from './tls/client-tls.js';
import { peerTls } from './tls/peer-tls.js';

interface ProxyConfig {
  readonly directory: string;
  /** Messages to log. */
  readonly warnings: readonly string[];
}

/**
 * The configuration of a proxy, or undefined if this daemon is a member. As in etcd, existing data decides: a daemon
 * that has become a proxy stays one, and a member keeps its vote whatever --proxy says.
 */
export function proxyConfig(
  { flags }: Pick<Config, 'flags'>,
  exists: (path: string) => boolean = existsSync,
): ProxyConfig | undefined {
  if (flags.backend !== 'embedded') return undefined;
  const directory = dataDirectory(flags);
  const [isMember, isProxy] = [exists(join(directory, 'member')), exists(join(directory, 'proxy'))];
  if (isMember || (flags.proxy === 'off' && !isProxy)) return undefined;
  if (flags.proxy !== 'off') return { directory, warnings: [] };
  return {
    directory,
    warnings: [
      `this daemon goes on as a proxy, because it was one before; to make it a member, stop it, remove ${join(directory, 'proxy')} and add it with \`confetctl member add\``,
    ],
  };
}

/** The peer URLs of the initial members, from the flags, the discovery service or DNS. */
export async function findPeerUrls(
  flags: DaemonFlags,
  network: DiscoveryNetwork,
  signal: AbortSignal,
): Promise<readonly string[]> {
  refuseConflictingFlags(flags);
  if (flags.discovery !== '') {
    const send = network.http(discoveryProxy(flags['discovery-proxy']));
    const members = await waitForRegisteredMembers(flags.discovery, { ...network, send }, signal);
    return members.flatMap(({ peerUrls }) => peerUrls);
  }
  if (flags['discovery-srv'] !== '')
    return await findSrvUrls(flags['discovery-srv'], flags['discovery-srv-name'], network.dns);
  // As in etcd, the default is a member on this host.
  return flags['initial-cluster'] === '' ? flags['initial-advertise-peer-urls'] : configuredPeerUrls(flags);
}

/**
 * The peer URLs in --initial-cluster, without a default: a proxy falls back on them when it loses its members, and any
 * account could listen at the peer URL of this host.
 */
function configuredPeerUrls(flags: DaemonFlags): readonly string[] {
  if (flags['initial-cluster'] === '') return [];
  return [...parseMembers(flags['initial-cluster']).values()].flat();
}

/** A warning if the saved members aren't those that the user has configured, as after a move to another cluster. */
export function otherClusterWarning(
  flags: DaemonFlags,
  saved: readonly string[],
  directory: string,
): string | undefined {
  if (flags['initial-cluster'] === '') return undefined;
  const configured = configuredPeerUrls(flags);
  if (configured.some((url) => saved.includes(url))) return undefined;
  return `proxy: --initial-cluster has no effect, because this proxy already uses a cluster with other members (${saved.join(', ')}): to change the cluster, stop confetd and delete ${join(directory, 'proxy')}`;
}

/** A proxy that has locked its data directory. */
export type ProxyHost = Omit<MemberHost, 'member'>;

/** `findPeers` returns the peer URLs of the initial members; it isn't called if the members are known from before. */
export async function startProxyHost(
  flags: DaemonFlags,
  directory: string,
  findPeers: () => Promise<readonly string[]>,
  { clock, log, exposure, adminGroup, browsers }: HostPorts,
): Promise<ProxyHost> {
  const disk = new NodeDisk();
  await prepareDirectory(disk, directory);
  const lock = await lockDirectory(directory);
  try {
    const forPeers = (await peerTls(flags, directory, { clock, log }))?.connecting;
    const tls = await memberTls(flags, forPeers, { clock, log });
    const listenerTls = await clientTls(flags, directory, { clock, log });
    const savedPeers = new SavedPeers(disk, directory);
    const saved = await savedPeers.read();
    const configured = saved === undefined ? await findPeers() : configuredPeerUrls(flags);
    const warning = saved && otherClusterWarning(flags, saved.peerUrls, directory);
    if (warning !== undefined) log.warn({}, warning);
    const proxy = new ClusterProxy(
      {
        peers: { peerUrls: configured, ...saved, initial: configured },
        readOnly: flags.proxy === 'readonly',
        browsers: browsers.clients,
        logsIn: logsIn(flags),
        adminGroup,
        failureWaitMs: flags['proxy-failure-wait'],
        refreshMs: flags['proxy-refresh-interval'],
        timeouts: {
          dialMs: flags['proxy-dial-timeout'],
          readMs: flags['proxy-read-timeout'],
          writeMs: flags['proxy-write-timeout'],
        },
      },
      {
        clock,
        log,
        random: new NodeRandom(),
        send: httpClient(undefined, forPeers),
        sendToClientUrl: httpClient(undefined, tls),
        saved: savedPeers,
        tls,
        listenerTls,
      },
    );
    registerCertificateMetrics(proxy.registry, listenerTls, undefined);
    return {
      registry: proxy.registry,
      tls: listenerTls,
      async serve(render) {
        const instead = commandWithOtherPorts(process.argv.slice(2), flags);
        const urls = flags['listen-client-urls'];
        const bound = await proxy.serve(urls, instead, render);
        for (const [at, address] of bound.entries()) exposure.add('proxy', urls[at] ?? '', address);
      },
      async close() {
        await proxy.close();
        await lock.release();
      },
    };
  } catch (error) {
    await lock.release();
    throw error;
  }
}

/** Where a listener on all addresses is reached from its own host. */
const LOOPBACK_OF = new Map([
  ['0.0.0.0', '127.0.0.1'],
  ['::', '::1'],
]);

/** The flags with which the renderer of a proxy gets its keys: through the proxy's own client port, as any client. */
export function throughProxy(flags: DaemonFlags): DaemonFlags {
  // The address that is bound: `localhost` may resolve to another one, where any account could listen.
  const { host, port, tls: isSecure } = parseListenUrl(localUrl(flags));
  const { certFile = '', keyFile = '' } = ownCertificate(flags) ?? {};
  // As in etcd, the certificate isn't verified: it needn't be valid for the loopback address.
  const tls = {
    'client-cert': certFile,
    'client-key': keyFile,
    'client-ca-keys': '',
    'client-insecure': true,
  };
  return {
    ...flags,
    ...(isSecure ? tls : {}),
    backend: 'etcdv3',
    node: [`${isSecure ? 'https' : 'http'}://${hostPort({ host: LOOPBACK_OF.get(host) ?? host, port })}`],
  };
}
