// A daemon runs as a member, as a proxy, or only renders the keys of another backend. Each mode loads only its own code,
// which test/e2e/daemon/imports.test.ts checks.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import {
  dataDirectory,
  importMemberConfig,
  type MemberConfig,
  proxiesBackend,
  usesBackend,
} from '../../config/index.ts';
import { NodeDisk } from '../../lib/fs/index.ts';
import { probeAddress, waitForAddresses } from '../../server/index.ts';
import type { DaemonContext } from './context.ts';
import { type AccessPolicy, listenAddresses } from './listeners.ts';
import { type ProxyConfig, proxyConfig } from './proxy-config.ts';
import { createRenderOnlyServer } from './render-only.ts';
import type { DaemonServer } from './server.ts';

export type DaemonMode =
  | { readonly kind: 'member'; readonly member: MemberConfig }
  | { readonly kind: 'proxy'; readonly proxy: ProxyConfig }
  | { readonly kind: 'render-only' | 'backend-proxy'; readonly conflicts: readonly string[] };

/**
 * Chooses the mode from the flags and the data directory. A member that was never used may be moved aside first.
 * @throws `usage` if the cluster flags are invalid, and the errors of `lockDirectory`.
 */
export async function chooseMode(context: DaemonContext): Promise<DaemonMode> {
  const { config, flags } = context;
  const existing = await existingMember(context);
  if (!usesBackend(flags, 'embedded')) {
    const kind = proxiesBackend(flags) ? 'backend-proxy' : 'render-only';
    return { kind, conflicts: (await existing?.warnings()) ?? [] };
  }
  await existing?.archiveIfUnused();
  const proxy = proxyConfig(config);
  if (proxy !== undefined) return { kind: 'proxy', proxy };
  return { kind: 'member', member: (await importMemberConfig()).memberConfig(config) };
}

/** Returns undefined if the data directory has no member. */
async function existingMember({ flags, clock, log }: DaemonContext) {
  if (!existsSync(join(dataDirectory(flags), 'member'))) return undefined;
  const { abandonedMemberWarnings, archiveMemberIfUnused } = await import('./existing-member.ts');
  const { sqliteStateDeps } = await import('../adapters/sqlite-state.ts');
  const deps = { ...sqliteStateDeps(new NodeDisk()), clock, log };
  return {
    warnings: () => abandonedMemberWarnings(flags, deps),
    archiveIfUnused: () => archiveMemberIfUnused(flags, deps),
  };
}

/** Waits for the network, starts the server of this mode, and registers it with the lifecycle. It serves no clients yet. */
export async function startServer(
  mode: DaemonMode,
  access: AccessPolicy,
  context: DaemonContext,
): Promise<DaemonServer> {
  const { config, clock, log, lifecycle, unit } = context;
  const addresses = listenAddresses(config, mode.kind === 'proxy' || mode.kind === 'backend-proxy');
  await lifecycle.interruptibly((signal) =>
    unit.waitFor(
      'waiting for an address to listen on',
      waitForAddresses(addresses, { clock, log, probe: probeAddress }, signal),
    ),
  );
  switch (mode.kind) {
    case 'member':
      return lifecycle.add(await (await import('./join.ts')).startAsMember(mode.member, access, context));
    case 'proxy':
      return lifecycle.add(await (await import('./join.ts')).startAsProxy(mode.proxy, access, context));
    case 'backend-proxy':
      return lifecycle.add(
        await (await import('./proxy.ts')).startBackendProxy(mode.conflicts, access, context),
      );
    case 'render-only':
      return lifecycle.add(await createRenderOnlyServer(mode.conflicts, access, context));
  }
}
