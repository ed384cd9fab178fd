// Finds the daemon's cluster, and starts a member or a proxy. Only the code of the one that is started is loaded.

import type { MemberConfig } from '../../config/index.ts';
import { httpClient, nodeDns } from '../../lib/net/index.ts';
import type { DaemonContext } from './context.ts';
import { clusterFullError, type DiscoveryNetwork, discoverMember } from './discovery.ts';
import type { AccessPolicy } from './listeners.ts';
import type { ProxyConfig } from './proxy-config.ts';
import type { DaemonServer } from './server.ts';

/** A new member that finds its cluster full becomes a proxy, unless --discovery-fallback is `exit`. */
export async function startAsMember(
  member: MemberConfig,
  access: AccessPolicy,
  context: DaemonContext,
): Promise<DaemonServer> {
  const { config, flags, log, progress, lifecycle, unit } = context;
  progress.starting();
  const found = await lifecycle.interruptibly((signal) =>
    unit.waitFor(
      'discovering the cluster',
      discoverMember(config, member, discoveryNetwork(context), signal),
    ),
  );
  if (found.kind === 'member') {
    const { startMemberServer } = await import('./member.ts');
    return await startMemberServer(found.flags, found.member, access, context);
  }
  if (flags['discovery-fallback'] === 'exit') throw clusterFullError(found, flags);
  log.warn({}, 'discovery: the cluster is full: this daemon becomes a proxy (--discovery-fallback)');
  const peerUrls = found.members.flatMap((peer) => peer.peerUrls);
  const { startProxyServer } = await import('./proxy.ts');
  return await startProxyServer(member.directory, async () => peerUrls, access, context);
}

export async function startAsProxy(
  { directory, warnings }: ProxyConfig,
  access: AccessPolicy,
  context: DaemonContext,
): Promise<DaemonServer> {
  const { flags, log, lifecycle, unit } = context;
  for (const warning of warnings) log.warn({}, warning);
  const { findPeerUrls, startProxyServer } = await import('./proxy.ts');
  return await lifecycle.interruptibly((signal) =>
    unit.waitFor(
      'looking for the members of the cluster',
      startProxyServer(
        directory,
        () => findPeerUrls(flags, discoveryNetwork(context), signal),
        access,
        context,
      ),
    ),
  );
}

function discoveryNetwork({ clock, log, progress }: DaemonContext): DiscoveryNetwork {
  return { clock, log, waiting: progress.discovering, dns: nodeDns, http: httpClient };
}
