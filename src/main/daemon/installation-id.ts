import type { DaemonFlags } from '../../config/index.ts';
import { isLoopback, withoutBrackets } from '../../lib/index.ts';
import type { DirectoryIdentity } from '../../store/index.ts';

/** As in etcd, this follows from the default peer URL and the default cluster token. */
const DEFAULT_CLUSTER_ID = 0xcdf818194e3a8c32n;

/**
 * Returns the random ID of the data directory, which alone tells stores with the default cluster ID apart. Undefined for
 * another cluster ID, and if other hosts can reach the store: they don't know that ID, and have to agree with this host.
 *
 * Two stores that listen on the network, and were created with the same peer URLs, thus give the same change at the same
 * revision the same webhook `id`. So do two stores whose hooks run in a separate daemon. A shared receiver may discard
 * one of these requests, unless the stores have different values of `--initial-cluster-token`.
 */
export function installationIdOf(
  identity: Pick<DirectoryIdentity, 'clusterId' | 'directoryId'>,
  flags: Pick<DaemonFlags, 'listen-client-urls' | 'listen-peer-urls'>,
): string | undefined {
  const isLocal = [...flags['listen-client-urls'], ...flags['listen-peer-urls']].every((url) => {
    const host = URL.canParse(url) ? withoutBrackets(new URL(url).hostname) : '';
    return host === 'localhost' || isLoopback(host);
  });
  return identity.clusterId === DEFAULT_CLUSTER_ID && isLocal ? identity.directoryId.toString(16) : undefined;
}
