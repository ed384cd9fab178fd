// A daemon runs as a member, as a proxy, or only renders the keys of another backend.

import { httpClient, NodeDisk, nodeDns } from '../../lib/node/index.js';
import { probeAddress, waitForAddresses } from '../../server/index.js';
import { lmdbStateDeps } from '../adapters/lmdb-state.js';
import { usesBackend } from '../flags/layers.js';
import type { MemberConfig } from '../flags/member-config.js';
import { memberConfig, quotaBytes } from '../flags/member-config.js';
import type { DaemonContext } from './context.js';
import type { DiscoveryNetwork } from './discovery.js';
import { clusterFullError, discoverMember } from './discovery.js';
import { abandonedMemberWarnings, archiveMemberIfUnused } from './existing-member.js';
import type { AccessPolicy } from './listeners.js';
import { createAccessPolicy, listenAddresses } from './listeners.js';
import { startMemberServer } from './member.js';
import type { ProxyConfig } from './proxy.js';
import { findPeerUrls, proxyConfig, startProxyServer } from './proxy.js';
import { createRenderOnlyServer } from './render-only.js';
import type { DaemonServer } from './server.js';

export type DaemonMode =
  | { readonly kind: 'member'; readonly member: MemberConfig }
  | { readonly kind: 'proxy'; readonly proxy: ProxyConfig }
  | { readonly kind: 'render-only'; readonly conflicts: readonly string[] };

/**
 * Chooses the mode from the flags and the data directory. A member that was never used may be moved aside first.
 * @throws `usage` if the cluster flags are invalid, and the errors of `lockDirectory`.
 */
export async function chooseMode({ config, flags, clock, log }: DaemonContext): Promise<DaemonMode> {
  const deps = { ...lmdbStateDeps(new NodeDisk(), quotaBytes(flags)), clock, log };
  if (!usesBackend(flags, 'embedded'))
    return { kind: 'render-only', conflicts: await abandonedMemberWarnings(flags, deps) };
  await archiveMemberIfUnused(flags, deps);
  const proxy = proxyConfig(config);
  return proxy === undefined ? { kind: 'member', member: memberConfig(config) } : { kind: 'proxy', proxy };
}

/** Waits for the network, starts the server of this mode, and registers it with the lifecycle. It serves no clients yet. */
export async function startServer(mode: DaemonMode, context: DaemonContext): Promise<DaemonServer> {
  const { config, flags, clock, log, lifecycle, unit } = context;
  const access = await createAccessPolicy(flags, clock);
  const addresses = listenAddresses(config, mode.kind === 'proxy');
  await lifecycle.interruptibly((signal) =>
    unit.waitFor(
      'waiting for an address to listen on',
      waitForAddresses(addresses, { clock, log, probe: probeAddress }, signal),
    ),
  );
  switch (mode.kind) {
    case 'member':
      return lifecycle.add(await startAsMember(mode.member, access, context));
    case 'proxy':
      return lifecycle.add(await startAsProxy(mode.proxy, access, context));
    case 'render-only':
      return lifecycle.add(await createRenderOnlyServer(mode.conflicts, access, context));
  }
}

/** A new member that finds its cluster full becomes a proxy, unless --discovery-fallback is `exit`. */
async function startAsMember(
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
  if (found.kind === 'member') return await startMemberServer(found.flags, found.member, access, context);
  if (flags['discovery-fallback'] === 'exit') throw clusterFullError(found, flags);
  log.warn({}, 'discovery: the cluster is full: this daemon becomes a proxy (--discovery-fallback)');
  const peerUrls = found.members.flatMap((peer) => peer.peerUrls);
  return await startProxyServer(member.directory, async () => peerUrls, access, context);
}

function startAsProxy(
  { directory, warnings }: ProxyConfig,
  access: AccessPolicy,
  context: DaemonContext,
): Promise<DaemonServer> {
  const { flags, log, lifecycle, unit } = context;
  for (const warning of warnings) log.warn({}, warning);
  return lifecycle.interruptibly((signal) =>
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
