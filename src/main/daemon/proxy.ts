import { join } from 'node:path';
import { httpClient, lockDirectory, NodeDisk, NodeRandom } from '../../lib/node/index.js';
import { hostPort, parseListenUrl, registerCertificateMetrics } from '../../server/index.js';
import { ClusterProxy, SavedPeers } from '../../server/proxy/index.js';
import { findSrvUrls, parseMembers, waitForRegisteredMembers } from '../../store/cluster/index.js';
import { prepareDirectory } from '../../store/index.js';
import type { DaemonFlags } from '../flags/flags.js';
import { withMemberAsEtcd } from '../flags/layers.js';
import { commandWithOtherPorts } from '../flags/other-ports.js';
import { logsIn } from '../flags/source-spec.js';
import type { DaemonContext } from './context.js';
import { type DiscoveryNetwork, parseDiscoveryProxy, rejectConflictingBootstrapFlags } from './discovery.js';
import type { AccessPolicy } from './listeners.js';
import { createExposure, localClientUrl } from './listeners.js';
import type { DaemonServer } from './server.js';
import { clientCertificate, loadClientTls, loadPeerTls, loadUpstreamTls } from './tls.js';

/** The peer URLs of the initial members, from the flags, the discovery service or DNS. */
export async function findPeerUrls(
  flags: DaemonFlags,
  network: DiscoveryNetwork,
  signal: AbortSignal,
): Promise<readonly string[]> {
  rejectConflictingBootstrapFlags(flags);
  if (flags.discovery !== '') {
    const send = network.http(parseDiscoveryProxy(flags['discovery-proxy']));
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

/** Returns a warning if none of the saved members is in --initial-cluster, as after a move to another cluster. */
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

/**
 * Locks the data directory and starts a proxy. `findPeers` returns the peer URLs of the initial members; it isn't called
 * if an earlier run has saved the members.
 */
export async function startProxyServer(
  directory: string,
  findPeers: () => Promise<readonly string[]>,
  { adminGroup, browsers }: AccessPolicy,
  { flags, clock, log, isInteractive, progress }: DaemonContext,
): Promise<DaemonServer> {
  const disk = new NodeDisk();
  await prepareDirectory(disk, directory);
  const lock = await lockDirectory(directory);
  try {
    const peerTls = (await loadPeerTls(flags, directory, { clock, log }))?.connecting;
    const tls = await loadUpstreamTls(flags, peerTls, { clock, log });
    const listenerTls = await loadClientTls(flags, directory, { clock, log });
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
        hasStoreCredentials: logsIn(flags),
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
        send: httpClient(undefined, peerTls),
        sendToClientUrl: httpClient(undefined, tls),
        saved: savedPeers,
        tls,
        listenerTls,
      },
    );
    registerCertificateMetrics(proxy.registry, listenerTls, undefined);
    const exposure = createExposure(flags);
    return {
      dataDirectory: directory,
      registry: proxy.registry,
      rendererFlags: flagsForRenderer(flags),
      tls: listenerTls,
      exposure,
      conflicts: () => [],
      async serve(render) {
        const suggestion = commandWithOtherPorts(process.argv.slice(2), flags);
        const urls = flags['listen-client-urls'];
        const bound = await proxy.serve(urls, suggestion, render);
        for (const [index, address] of bound.entries()) exposure.add('proxy', urls[index] ?? '', address);
        const clients = urls.join(', ');
        log.info({ clients }, 'serving clients as a proxy');
        if (isInteractive) progress.write(`proxy serves ${clients}\n`);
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

/** The address at which a listener on a wildcard address is reached from its own host. */
const LOOPBACK_BY_WILDCARD = new Map([
  ['0.0.0.0', '127.0.0.1'],
  ['::', '::1'],
]);

/** Returns flags that make the renderer of a proxy read its keys like any client, from the proxy's own client port. */
export function flagsForRenderer(flags: DaemonFlags): DaemonFlags {
  // Use the bound address: `localhost` may resolve to another one, where any account could listen.
  const url = localClientUrl(flags);
  const { host, port, path, tls: isSecure } = parseListenUrl(url);
  const address = hostPort({ host: LOOPBACK_BY_WILDCARD.get(host) ?? host, port });
  const { certFile = '', keyFile = '' } = clientCertificate(flags) ?? {};
  // As in etcd, the certificate isn't verified: it needn't be valid for the loopback address.
  const tls = {
    'client-cert': certFile,
    'client-key': keyFile,
    'client-ca-keys': '',
    'client-insecure': true,
  };
  return withMemberAsEtcd(flags, {
    ...(isSecure ? tls : {}),
    node: [path === undefined ? `${isSecure ? 'https' : 'http'}://${address}` : url],
  });
}
