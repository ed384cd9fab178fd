import { ConfetdError } from '../../../lib/index.js';
import type { Hello } from '../../../proto/generated/peer.js';
import { bootstrapEntries, formatId, tokenDigest } from '../../cluster/index.js';
import {
  type Answer,
  askAll,
  type Bootstrap,
  type BootstrapPorts,
  type Informant,
  refuseSecondLife,
} from '../directory/descriptions.js';
import { join } from '../directory/joining.js';
import type { MemberOptions } from '../options.js';
import { LOG_VERSION, PEER_PROTOCOL } from './admission.js';
import { peerListenerRequiredError } from './peer-listener.js';

/**
 * Determines the identity of the member of a new data directory. `instance` is the random ID of that directory. Fails
 * with `data_dir` if the other members report that it must not join, or not with these settings.
 */
export async function bootstrap(
  options: MemberOptions,
  ports: BootstrapPorts,
  instance: bigint,
): Promise<Bootstrap> {
  const isAlone = options.clusterState === 'new' && options.cluster.members.length === 1;
  if (!isAlone && options.peerListener === 'none') throw peerListenerRequiredError(options.peerUrls);
  const hello: Hello = {
    clusterId: 0n,
    memberId: 0n,
    instance,
    peerUrls: [...options.peerUrls],
    protocol: PEER_PROTOCOL,
    logVersion: LOG_VERSION,
    boot: 0,
    bootId: 0n,
    references: [],
  };
  if (options.clusterState === 'existing') return await join(options.cluster, ports, hello);
  return await begin(options, ports, hello);
}

/** Starts a first member of a new cluster, unless one of the others already knows this member or another cluster. */
async function begin(
  { clusterToken, cluster }: MemberOptions,
  ports: BootstrapPorts,
  hello: Hello,
): Promise<Bootstrap> {
  const { self, clusterId, members } = cluster;
  const others = members.filter(({ id }) => id !== self.id);
  const asking = { ...hello, clusterId, memberId: self.id };
  const { answers, lone } = await askAll(ports, others, asking, self.id);
  for (const answer of answers) {
    refuseOtherCluster(answer, clusterId);
    refuseSecondLife(answer, self.id);
  }
  if (lone[0] !== undefined) throw loneMemberError(lone[0]);
  return {
    memberId: self.id,
    clusterId,
    entries: bootstrapEntries(cluster),
    peers: others,
    joined: false,
    tokenDigest: tokenDigest(clusterToken),
  };
}

function refuseOtherCluster({ from, description }: Answer, clusterId: bigint): void {
  if (description.clusterId === clusterId) return;
  throw new ConfetdError(
    'data_dir',
    `the flags make cluster ${formatId(clusterId)}, but ${from.name} at ${from.peerUrls.join(', ')} belongs to cluster ${formatId(description.clusterId)}: compare --initial-cluster (every name and URL) and --initial-cluster-token of both; to join a cluster that runs, \`confetctl member add\` this member first and start it with --initial-cluster-state existing`,
  );
}

function loneMemberError({ name, peerUrls }: Informant): ConfetdError {
  return new ConfetdError(
    'data_dir',
    `the flags make a new cluster with ${name}, but ${name} at ${peerUrls.join(', ')} is the only member of a cluster of its own: it was first started without this --initial-cluster, or the others were removed. To join it, \`confetctl member add\` this member there and start it with --initial-cluster-state existing; if its keys aren't needed, start ${name} with an empty --data-dir`,
  );
}
