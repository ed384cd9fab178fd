import { type Backoff, backoffMs, ConfetdError, codeOf, messageOf } from '../../../lib/index.ts';
import { type Clock, type Log, sleep } from '../../../lib/io/index.ts';
import {
  type Description,
  HandshakeResult,
  Hello,
  type PeerResponse,
} from '../../../proto/generated/peer.ts';
import {
  bootstrapEntries,
  formatId,
  hashClusterToken,
  type InitialCluster,
  type InitialMember,
  type Member,
  memberAddCommand,
  samePeerUrls,
} from '../../cluster/index.ts';
import type { PeerNetwork } from '../../transport/index.ts';
import type { BootstrapResult } from '../directory/data-directory.ts';
import { replacementAdvice } from '../directory/errors.ts';
import { LOG_VERSION, PEER_PROTOCOL } from './admission.ts';
import { type PeerListener, peerListenerRequiredError } from './peer-listener.ts';

/** A running member responds immediately, and one that is down must not delay the start. */
const DESCRIBE_TIMEOUT_MS = 2_000;
/** How long a joining member waits for any peer to describe the cluster. */
const JOIN_TIMEOUT_MS = 60_000;
/** A peer that lags behind may not know yet that this member was added. It gets this long, from the first response. */
const MAX_PEER_LAG_MS = 5_000;
const JOIN_BACKOFF: Backoff = { initialMs: 100, maxMs: 2_000 };

/** The subset of the member's options that bootstrapping uses. */
export interface BootstrapOptions {
  readonly cluster: InitialCluster;
  readonly clusterState: 'new' | 'existing';
  readonly clusterToken: string;
  readonly peerUrls: readonly string[];
  readonly peerListener: PeerListener;
}

export interface BootstrapDeps {
  readonly network: Pick<PeerNetwork, 'call'>;
  readonly clock: Clock;
  readonly log: Log;
}

/** The cluster as one of the members in --initial-cluster describes it. */
interface PeerDescription {
  readonly from: InitialMember;
  readonly description: Description;
}

interface DescribeResults {
  readonly responses: readonly PeerDescription[];
  /** Peers that are the only member of their cluster. They reject the request with `failed_precondition`. */
  readonly singleMembers: readonly InitialMember[];
}

/**
 * Determines the identity of the member of a new data directory. `directoryId` is the random ID of that directory.
 *
 * @throws `data_dir` if the peers report that the member must not start with these settings, `usage` if the settings
 * contradict each other, and `unavailable` if the cluster to join doesn't respond or doesn't know this member.
 */
export async function bootstrap(
  options: BootstrapOptions,
  deps: BootstrapDeps,
  directoryId: bigint,
): Promise<BootstrapResult> {
  const isSingleMember = options.clusterState === 'new' && options.cluster.members.length === 1;
  if (!isSingleMember && options.peerListener === 'none') throw peerListenerRequiredError(options.peerUrls);
  const hello = Hello.fromPartial({
    instance: directoryId,
    peerUrls: [...options.peerUrls],
    protocol: PEER_PROTOCOL,
    logVersion: LOG_VERSION,
  });
  if (options.clusterState === 'existing') return await joinCluster(options.cluster, deps, hello);
  return await bootstrapNewCluster(options, deps, hello);
}

/** Bootstraps an initial member of a new cluster, unless a peer already knows its ID or belongs to another cluster. */
async function bootstrapNewCluster(
  { clusterToken, cluster }: BootstrapOptions,
  deps: BootstrapDeps,
  hello: Hello,
): Promise<BootstrapResult> {
  const { self, clusterId, members } = cluster;
  const others = members.filter(({ id }) => id !== self.id);
  const identified = { ...hello, clusterId, memberId: self.id };
  const { responses, singleMembers } = await describeAll(deps, others, identified, self.id);
  // The settings may be older than the decision to add this host to a running cluster.
  const isAwaited = ({ isLearner, autoPromote, peerUrls }: Member) =>
    isLearner && autoPromote && samePeerUrls(peerUrls, self.peerUrls);
  if (responses.some(({ description }) => description.members.some(isAwaited)))
    return await joinCluster(cluster, deps, hello);
  for (const response of responses) {
    rejectClusterIdMismatch(response, cluster);
    rejectReusedMemberId(response, self.id);
  }
  if (singleMembers[0] !== undefined) throw singleMemberError(singleMembers[0], self);
  return {
    memberId: self.id,
    clusterId,
    entries: bootstrapEntries(cluster),
    peers: others,
    joinedExistingCluster: false,
    clusterTokenDigest: hashClusterToken(clusterToken),
  };
}

function rejectClusterIdMismatch(
  { from, description }: PeerDescription,
  { self, clusterId }: InitialCluster,
): void {
  if (description.clusterId === clusterId) return;
  throw new ConfetdError(
    'data_dir',
    `the flags describe cluster ${formatId(clusterId)}, but ${from.name} at ${from.peerUrls.join(', ')} belongs to cluster ${formatId(description.clusterId)}: compare --initial-cluster (every name and URL) and --initial-cluster-token of both; to join that cluster, which lists ${description.members.map(formatMember).join(' ')}, first run \`${memberAddCommand(self.name, self.peerUrls)}\` there`,
  );
}

function singleMemberError({ name, peerUrls }: InitialMember, self: InitialMember): ConfetdError {
  return new ConfetdError(
    'data_dir',
    `the flags describe a new cluster with ${name}, but ${name} at ${peerUrls.join(', ')} is the only member of a cluster of its own: it was first started without this --initial-cluster, or the others were removed. To join it, first run \`${memberAddCommand(self.name, self.peerUrls)}\` there; if its keys aren't needed, start ${name} with an empty --data-dir`,
  );
}

/** Asks the other members for the identity of the member that was added with these peer URLs. */
async function joinCluster(
  cluster: InitialCluster,
  deps: BootstrapDeps,
  hello: Hello,
): Promise<BootstrapResult> {
  const { self, members } = cluster;
  const others = members.filter(({ name }) => name !== self.name);
  if (others.length === 0) {
    throw new ConfetdError(
      'usage',
      `--initial-cluster-state existing, but --initial-cluster names no member except ${self.name}: name the members of the cluster too, as \`confetctl member add\` prints them`,
    );
  }
  const { member, clusterId, clusterMembers, clusterTokenDigest } = await findSelf(self, others, deps, hello);
  // Only now is the member's ID known, so that the others can be asked whether it has run before.
  const identified = { ...hello, clusterId, memberId: member.id };
  const { responses } = await describeAll(deps, others, identified, member.id);
  for (const response of responses) rejectReusedMemberId(response, member.id);
  warnIfMembersDiffer(cluster, clusterMembers, deps);
  const peers = clusterMembers
    .filter(({ id }) => id !== member.id && id !== 0n)
    .map(({ id, peerUrls }) => ({ id, peerUrls }));
  return {
    memberId: member.id,
    clusterId,
    entries: [],
    peers,
    joinedExistingCluster: true,
    clusterTokenDigest,
  };
}

/** This member's entry in the member list of the cluster that it joins, and the whole list. */
interface JoinInfo extends Pick<BootstrapResult, 'clusterTokenDigest'> {
  readonly member: Member;
  readonly clusterMembers: readonly Member[];
  readonly clusterId: bigint;
}

async function findSelf(
  self: InitialMember,
  others: readonly InitialMember[],
  deps: BootstrapDeps,
  hello: Hello,
): Promise<JoinInfo> {
  const { clock, log } = deps;
  const startMs = clock.monotonicMs();
  let firstResponseMs: number | undefined;
  for (let retries = 0; ; retries++) {
    const results = await describeAll(deps, others, hello, 0n);
    const responses = results.responses.filter(({ description }) => description.members.length > 0);
    const clusterId = commonClusterId(responses);
    const nowMs = clock.monotonicMs();
    // A member that lags behind may still list a removed member with these URLs.
    const [response] = responses.sort((a, b) => b.description.applied - a.description.applied);
    const clusterMembers = response?.description.members ?? [];
    const member = clusterMembers.find(({ peerUrls }) => samePeerUrls(peerUrls, self.peerUrls));
    if (response !== undefined && member !== undefined) {
      rejectNameMismatch(self, member);
      return { member, clusterMembers, clusterId, clusterTokenDigest: response.description.tokenDigest };
    }
    const [singleMember] = results.singleMembers;
    const reason = response
      ? describeMismatch(self, others, response)
      : singleMember && `${singleMember.name} is the only member of its cluster`;
    if (reason !== undefined) {
      firstResponseMs ??= nowMs;
      if (nowMs - firstResponseMs >= MAX_PEER_LAG_MS) throw notAddedError(self, reason);
    } else if (nowMs - startMs >= JOIN_TIMEOUT_MS) {
      throw new ConfetdError(
        'unavailable',
        `could not retrieve cluster information from ${formatInitialMembers(others)}: no response in ${JOIN_TIMEOUT_MS / 1_000} s; check the URLs in --initial-cluster, and that these members are running and no firewall blocks their ports`,
      );
    }
    log.info(
      { from: formatInitialMembers(others) },
      reason === undefined
        ? 'waiting for a member of the cluster that knows this one: check that one is running, and that no firewall blocks its port'
        : 'waiting until the cluster knows of this member',
    );
    await sleep(clock, backoffMs(retries, JOIN_BACKOFF));
  }
}

/** Returns the cluster ID on which all responses agree, or 0n if there are none. */
function commonClusterId([first, ...responses]: readonly PeerDescription[]): bigint {
  if (first === undefined) return 0n;
  const { clusterId } = first.description;
  const other = responses.find(({ description }) => description.clusterId !== clusterId);
  if (other === undefined) return clusterId;
  throw new ConfetdError(
    'data_dir',
    `--initial-cluster names members of different clusters: ${first.from.name} belongs to ${formatId(clusterId)}, ${other.from.name} to ${formatId(other.description.clusterId)}; name the members of one`,
  );
}

function rejectNameMismatch({ name, peerUrls }: InitialMember, member: Member): void {
  if (member.name === '' || member.name === name) return;
  throw new ConfetdError(
    'data_dir',
    `${peerUrls.join(', ')} belongs to member ${member.name} (${formatId(member.id)}) of the cluster, but this one is --name ${name}: give it a URL of its own in --initial-advertise-peer-urls and --initial-cluster`,
  );
}

/** Describes, in etcd's words, how the members in a response differ from those that this member expects. */
function describeMismatch(
  self: InitialMember,
  others: readonly InitialMember[],
  response: PeerDescription,
): string {
  const { members } = response.description;
  const reason =
    members.length === others.length + 1
      ? `unmatched member while checking PeerURLs: the cluster has no member at ${self.peerUrls.join(', ')}`
      : `member count is unequal: --initial-cluster names ${others.length + 1}, the cluster has ${members.length}`;
  return `${reason} (${response.from.name} lists ${members.map(formatMember).join(' ')})`;
}

function notAddedError(self: InitialMember, reason: string): ConfetdError {
  return new ConfetdError(
    'unavailable',
    `${reason}; add this member first, at any other: ${memberAddCommand(self.name, self.peerUrls)}`,
  );
}

/**
 * Logs differences between --initial-cluster and the actual members. They do no harm, because the cluster's own list is
 * used.
 */
function warnIfMembersDiffer(
  { members }: InitialCluster,
  clusterMembers: readonly Member[],
  { log }: BootstrapDeps,
): void {
  const inBoth = members.filter(({ peerUrls }) =>
    clusterMembers.some((member) => samePeerUrls(member.peerUrls, peerUrls)),
  );
  if (inBoth.length === members.length && inBoth.length === clusterMembers.length) return;
  log.warn(
    { given: formatInitialMembers(members), cluster: clusterMembers.map(formatMember).join(' ') },
    "--initial-cluster differs from the members that the cluster has: the cluster's own list is used",
  );
}

function formatInitialMembers(members: readonly InitialMember[]): string {
  return members.map(({ name, peerUrls }) => `${name}=${peerUrls.join(',')}`).join(' ');
}

function formatMember({ id, name, peerUrls }: Member): string {
  return `${name || (id === 0n ? '(unstarted)' : formatId(id))}=${peerUrls.join(',')}`;
}

/**
 * Asks all peers concurrently to describe their cluster and what they know of member `about` (0: none). Peers that are
 * down, still starting, or not part of a cluster yet are left out. Each URL gets {@link DESCRIBE_TIMEOUT_MS}.
 */
async function describeAll(
  deps: BootstrapDeps,
  peers: readonly InitialMember[],
  hello: Hello,
  about: bigint,
): Promise<DescribeResults> {
  const results = await Promise.all(
    peers.map(async (from) => ({ from, description: await describe(deps, from, hello, about) })),
  );
  return {
    responses: results.filter((result): result is PeerDescription => typeof result.description === 'object'),
    singleMembers: results
      .filter(({ description }) => description === 'singleMember')
      .map(({ from }) => from),
  };
}

async function describe(
  { network, log }: BootstrapDeps,
  { name, peerUrls }: InitialMember,
  hello: Hello,
  about: bigint,
): Promise<Description | 'singleMember' | undefined> {
  for (const url of peerUrls) {
    try {
      const request = { hello, to: 0n, kind: { $case: 'describe', value: { about } } } as const;
      const description = extractDescription(await network.call(url, request, DESCRIBE_TIMEOUT_MS));
      if (description !== undefined) return description;
      log.debug({ name, url }, 'a member queried about the cluster is still starting');
    } catch (error) {
      if (codeOf(error) === 'failed_precondition') return 'singleMember';
      log.debug(
        { name, url, reason: messageOf(error) },
        'a member queried about the cluster does not respond',
      );
    }
  }
  return undefined;
}

function extractDescription({ handshake, error, kind }: PeerResponse): Description | undefined {
  if (handshake !== HandshakeResult.ADMITTED || error !== undefined || kind?.$case !== 'description')
    return undefined;
  return kind.value;
}

/**
 * A member whose directory was lost has forgotten its votes: with an empty one it could vote twice in a term, and two
 * leaders would acknowledge different writes (the amnesia problem).
 */
function rejectReusedMemberId({ from, description }: PeerDescription, id: bigint): void {
  const { otherInstance, removed } = description;
  const formattedId = formatId(id);
  if (removed) {
    throw new ConfetdError(
      'data_dir',
      `this member (${formattedId}) was removed from the cluster, according to ${from.name}: to bring the host back, add it again with \`confetctl member add --auto-promote\` and start it with --initial-cluster-state existing`,
    );
  }
  if (otherInstance) {
    throw new ConfetdError(
      'data_dir',
      `member ${formattedId} has already been bootstrapped: ${from.name} knows it with another data directory, and with an empty one it could vote twice. Restore the previous data directory; or ${replacementAdvice(id)}`,
    );
  }
}
