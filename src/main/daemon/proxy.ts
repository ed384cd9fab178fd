import { join } from 'node:path';
import { nodeTlsOptions, openClusterClient, openTls, storeOf } from '../../backends/index.ts';
import type { Client } from '../../client/index.ts';
import {
  commandWithOtherPorts,
  type DaemonFlags,
  dataDirectory,
  logsIn,
  namedStateDirectory,
  sourceSpec,
  withMemberAsEtcd,
} from '../../config/index.ts';
import { lockDirectory, NodeDisk } from '../../lib/fs/index.ts';
import { ConfetdError, formatServerAddress, toBytes } from '../../lib/index.ts';
import { httpClient } from '../../lib/net/index.ts';
import { NodeRandom } from '../../lib/node/index.ts';
import { apiVersions, parseListenUrl, readPage, registerCertificateMetrics } from '../../server/index.ts';
import {
  ClusterProxy,
  isHttpUrl,
  type ListKeys,
  type ProxyDeps,
  type ProxyOptions,
  SavedPeers,
} from '../../server/proxy/index.ts';
import { findSrvUrls, parseMembers, waitForRegisteredMembers } from '../../store/cluster/index.ts';
import { prepareDirectory } from '../../store/index.ts';
import { watchCertificateProblems } from './certificate-problems.ts';
import type { DaemonContext } from './context.ts';
import { createPageLink } from './demo.ts';
import { type DiscoveryNetwork, parseDiscoveryProxy, rejectConflictingBootstrapFlags } from './discovery.ts';
import { type AccessPolicy, createExposure, localClientUrl } from './listeners.ts';
import { listenPrivately } from './private-sockets.ts';
import type { DaemonServer } from './server.ts';
import { clientCertificate, loadClientTls, loadPeerTls, loadUpstreamTls } from './tls.ts';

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
  access: AccessPolicy,
  context: DaemonContext,
): Promise<DaemonServer> {
  const { flags, clock, log, lifecycle } = context;
  const disk = new NodeDisk();
  await prepareDirectory(disk, directory);
  const lock = await lockDirectory(directory);
  try {
    const peerTls = (await loadPeerTls(flags, directory, { clock, log, stopped: lifecycle.stopped }))
      ?.connecting;
    const tls = await loadUpstreamTls(flags, peerTls, { clock, log });
    const savedPeers = new SavedPeers(disk, directory);
    const saved = await savedPeers.read();
    const configured = saved === undefined ? await findPeers() : configuredPeerUrls(flags);
    const warning = saved && otherClusterWarning(flags, saved.peerUrls, directory);
    if (warning !== undefined) log.warn({}, warning);
    const upstream = {
      peers: { peerUrls: configured, ...saved, initial: configured },
      send: httpClient(undefined, peerTls),
      saved: savedPeers,
      tls,
    };
    const server = await createProxyServer(upstream, flagsForRenderer(flags), directory, access, context);
    return {
      ...server,
      dataDirectory: directory,
      async close() {
        await server.close();
        await lock.release();
      },
    };
  } catch (error) {
    await lock.release();
    throw error;
  }
}

/**
 * Starts a proxy in front of the backend's nodes, which needs neither their peer ports nor a data directory. The renderer
 * has its own connection, so the host's certificate can still be its user.
 * @throws `usage` if a node or a certificate can't be used.
 */
export async function startBackendProxy(
  conflicts: readonly string[],
  access: AccessPolicy,
  context: DaemonContext,
): Promise<DaemonServer> {
  const { flags, clock, log } = context;
  const { endpoints, tls: files = {} } = etcdSpec(flags);
  const scheme = files.caFile === undefined && files.certFile === undefined ? 'http' : 'https';
  const clientUrls = endpoints.map((node) => (node.includes('://') ? node : `${scheme}://${node}`));
  if (!clientUrls.every(isHttpUrl))
    throw new ConfetdError(
      'usage',
      '--proxy reaches its nodes over TCP: write each --node as http(s)://HOST:PORT',
    );
  const current = await openTls(files, { clock, log });
  const tls = async () => nodeTlsOptions(await current());
  const upstream = { peers: { clientUrls }, send: httpClient(undefined, tls), tls };
  const directory = namedStateDirectory(flags) ?? dataDirectory(flags);
  return {
    ...(await createProxyServer(upstream, flags, directory, access, context)),
    conflicts: () => conflicts,
  };
}

/** How a proxy finds and reaches the members. */
type Upstream = Pick<ProxyOptions, 'peers'> & Pick<ProxyDeps, 'send' | 'saved' | 'tls'>;

/** `directory` is for the certificate of --auto-tls. */
async function createProxyServer(
  { peers, ...upstream }: Upstream,
  rendererFlags: DaemonFlags,
  directory: string,
  access: AccessPolicy,
  { flags, clock, log, isInteractive, progress, lifecycle }: DaemonContext,
): Promise<DaemonServer> {
  const { adminGroup, browsers } = access;
  const random = new NodeRandom();
  const listenerTls = await loadClientTls(flags, directory, { clock, log, stopped: lifecycle.stopped });
  const ownProblems = await watchCertificateProblems({ flags, clock }, listenerTls);
  const link = flags.demo && !flags['no-render'] ? createPageLink(localClientUrl(flags), random) : undefined;
  let ownClient: Promise<Client> | undefined;
  const listKeys: ListKeys = async ({ key, end }, limit) => {
    ownClient ??= openClusterClient(etcdSpec(rendererFlags), { clock, random, log });
    const range = { key: toBytes(key), rangeEnd: toBytes(end), keysOnly: true, limit };
    return (await (await ownClient).range(range)).kvs.map((pair) => pair.key);
  };
  const proxy = new ClusterProxy(
    {
      peers,
      readOnly: flags.proxy === 'readonly',
      browsers: browsers.clients,
      hasStoreCredentials: logsIn(flags),
      adminGroup,
      restrictsRender: flags['proxy-restrict-render'],
      failureWaitMs: flags['proxy-failure-wait'],
      refreshMs: flags['proxy-refresh-interval'],
      timeouts: {
        dialMs: flags['proxy-dial-timeout'],
        readMs: flags['proxy-read-timeout'],
        writeMs: flags['proxy-write-timeout'],
      },
      limits: { maxTxnOps: flags['max-txn-ops'], maxRequestBytes: flags['max-request-bytes'] },
      versions: apiVersions(flags['reported-version']),
      pageToken: link?.token,
    },
    {
      ...upstream,
      sendToClientUrl: httpClient(undefined, upstream.tls),
      clock,
      log,
      random,
      listenerTls,
      listKeys,
      ownProblems,
      page: readPage,
    },
  );
  registerCertificateMetrics(proxy.registry, listenerTls, undefined);
  const exposure = createExposure(flags);
  return {
    pageLink: link?.url,
    registry: proxy.registry,
    ownProblems,
    rendererFlags,
    tls: listenerTls,
    exposure,
    conflicts: () => [],
    async serve(render) {
      const suggestion = commandWithOtherPorts(process.argv.slice(2), flags);
      const urls = flags['listen-client-urls'];
      const bound = await proxy.serve(urls, suggestion, render);
      for (const [index, address] of bound.entries()) {
        const url = urls[index] ?? '';
        exposure.add('proxy', url, address);
        await listenPrivately(proxy, url, address, access, { flags, log });
      }
      const clients = urls.join(', ');
      log.info({ clients }, 'serving clients as a proxy');
      if (isInteractive) progress.print(`proxy serves ${clients}\n`);
      return async () => proxy.serveGrpc;
    },
    async close() {
      await proxy.close();
      (await ownClient?.catch(() => undefined))?.close();
    },
  };
}

function etcdSpec(flags: DaemonFlags) {
  const spec = storeOf(sourceSpec(flags));
  if (spec.type !== 'etcdv3') throw new ConfetdError('internal', `a proxy can't read from ${spec.type}`);
  return spec;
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
  const address = formatServerAddress({ host: LOOPBACK_BY_WILDCARD.get(host) ?? host, port });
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
