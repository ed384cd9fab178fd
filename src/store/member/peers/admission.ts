import type { Log } from '../../../lib/io/index.ts';
import { HandshakeResult, type Hello } from '../../../proto/generated/peer.ts';
import { enumName } from '../../../proto/index.ts';
import { formatId, type RaftCluster } from '../../cluster/index.ts';
import type { Incarnation, LocalState, MembershipLookup } from '../directory/local-state.ts';

/** Version of the protocol between members; a peer with a higher one is rejected. */
export const PEER_PROTOCOL = 1;

/** The newest version of the log's entries that this member applies in full. */
export const LOG_VERSION = 4;
/** A peer with a lower version is rejected, because it would halt at a kind of entry that it doesn't know. */
export const MIN_LOG_VERSION = 3;
/** A peer with a lower version applies a change without its message. */
const MESSAGES_LOG_VERSION = 4;

/** Maximum number of other members' directory IDs in a handshake message (`Hello.references`). */
const MAX_HELLO_DIRECTORY_IDS = 64;
/** The URLs in a hello are untrusted input. */
const MAX_LOGGED_URL_CHARS = 200;

const REJECTION_MESSAGES: Readonly<Partial<Record<HandshakeResult, string>>> = {
  [HandshakeResult.ALONE]:
    'rejected a peer: this member has no peers. If that host is to join it, run `confetctl member add --auto-promote` here first',
  [HandshakeResult.UNKNOWN_MEMBER]:
    'rejected a peer that is not in the member list. If it was just added, it is admitted as soon as this member has caught up',
  [HandshakeResult.OTHER_CLUSTER]:
    'rejected a peer: another cluster has this host in its member list. If this host belongs there, it was started without its data directory or with the wrong --initial-cluster. To join that cluster as a new member, stop confetd, move the directory `member` out of its data directory, and start it with --initial-cluster-state existing',
  [HandshakeResult.OLDER_VERSION]:
    'rejected a peer: it runs an older confetd that cannot apply the log of this cluster. Upgrade it',
};

export interface PeerAdmissionDeps {
  /** The handshake message with which this member identifies itself to its peers. */
  readonly hello: Hello;
  readonly log: Log;
  readonly localState: Pick<LocalState, 'knownDirectoryIds' | 'knownPeer' | 'recordPeer'>;
  readonly cluster: MembershipLookup & Pick<RaftCluster, 'isSingleMember' | 'nameOf'>;
  /** Whether this member has joined, but was restarted before it received the member list. */
  knowsNoMembers(): boolean;
  /** Whether the process that last connected as this member still responds. */
  isConnected(id: bigint): Promise<boolean>;
  /** Called when a second process has tried to connect as a member that is already connected, and was rejected. */
  onDuplicate(remote: Hello): void;
}

/**
 * Decides which peers may talk to this member. A member ID belongs to one data directory forever, and that directory
 * only moves forward: a member that comes back with another directory, or with an older copy of it, has forgotten votes
 * and entries that it acknowledged. So before this member accepts messages from a peer, it durably records the random
 * ID of the peer's directory (`Hello.instance`) and the number of its starts.
 *
 * Callers that aren't members are rejected. Member IDs are public, so it is the secret directory ID that keeps a caller
 * from impersonating a known peer.
 */
export class PeerAdmission {
  readonly #deps: PeerAdmissionDeps;
  #hello: Hello;

  constructor(deps: PeerAdmissionDeps) {
    this.#deps = deps;
    this.#hello = this.#buildHello();
  }

  /**
   * This member's hello. It lists the directory IDs of the peers that this member knows, so that even a peer that
   * hasn't applied this member's addition admits it.
   */
  get hello(): Hello {
    return this.#hello;
  }

  #buildHello(): Hello {
    const { hello, localState } = this.#deps;
    return { ...hello, references: localState.knownDirectoryIds().slice(-MAX_HELLO_DIRECTORY_IDS) };
  }

  /** Decides on a peer's hello. Resolves with `ADMITTED` only once the peer's incarnation is recorded durably. */
  async admit(remote: Hello): Promise<HandshakeResult> {
    const { localState, cluster } = this.#deps;
    if (this.#isOtherIncarnation(remote) && (await this.#deps.isConnected(remote.memberId))) {
      this.#deps.onDuplicate(remote);
      return this.#reject(remote, HandshakeResult.DUPLICATE);
    }
    const verdict = this.#check(remote);
    if (verdict !== HandshakeResult.ADMITTED) return this.#reject(remote, verdict);
    await localState.recordPeer(remote.memberId, toIncarnation(remote), cluster);
    this.#hello = this.#buildHello();
    // While the disk was busy, the peer may have been removed, or another directory may have been admitted first.
    return this.#check(remote);
  }

  #reject(remote: Hello, verdict: HandshakeResult): HandshakeResult {
    const { hello, log, cluster } = this.#deps;
    log.warn(
      {
        peer: cluster.nameOf(remote.memberId),
        url: remote.peerUrls.join().slice(0, MAX_LOGGED_URL_CHARS),
        theirCluster: formatId(remote.clusterId),
        ourCluster: formatId(hello.clusterId),
        reason: enumName(HandshakeResult, verdict),
      },
      REJECTION_MESSAGES[verdict] ?? 'rejected a peer: its own log says why, and what to do',
    );
    return verdict;
  }

  /** Whether the peer has the known data directory or a copy of it, but isn't the process that was last seen. */
  #isOtherIncarnation(remote: Hello): boolean {
    const verdict = this.#check(remote);
    const known = this.#deps.localState.knownPeer(remote.memberId);
    return (
      known !== undefined &&
      known.bootId !== remote.bootId &&
      (verdict === HandshakeResult.ADMITTED || verdict === HandshakeResult.OLDER_COPY)
    );
  }

  #check(remote: Hello): HandshakeResult {
    const { hello, localState, cluster } = this.#deps;
    if (remote.protocol > PEER_PROTOCOL) return HandshakeResult.OTHER_PROTOCOL;
    if (remote.clusterId !== hello.clusterId) return HandshakeResult.OTHER_CLUSTER;
    if (remote.memberId === hello.memberId) return HandshakeResult.OTHER_MEMBER;
    if (cluster.isRemoved(remote.memberId)) return HandshakeResult.REMOVED;
    if (cluster.isSingleMember()) return HandshakeResult.ALONE;
    if (!this.#belongsToCluster(remote)) return HandshakeResult.UNKNOWN_MEMBER;
    if (remote.logVersion < MIN_LOG_VERSION) return HandshakeResult.OLDER_VERSION;
    const known = localState.knownPeer(remote.memberId);
    if (known === undefined) return HandshakeResult.ADMITTED;
    if (known.directoryId !== remote.instance) return HandshakeResult.OTHER_INSTANCE;
    return isOlder(toIncarnation(remote), known) ? HandshakeResult.OLDER_COPY : HandshakeResult.ADMITTED;
  }

  /**
   * The member list isn't enough: a member that is behind may need a leader that was added meanwhile in order to catch
   * up, and all members that it knows may be gone. Such a leader proves that it belongs to the cluster by sending, in
   * `references`, the secret directory ID of a member that both know.
   */
  #belongsToCluster({ memberId, references }: Hello): boolean {
    const { hello, localState, cluster } = this.#deps;
    if (memberId === 0n) return false;
    if (cluster.isMember(memberId) || localState.knownPeer(memberId) !== undefined) return true;
    const directoryIds = localState.knownDirectoryIds();
    if (directoryIds.length === 0 && this.#deps.knowsNoMembers()) return true;
    const known = new Set([hello.instance, ...directoryIds]);
    return references.slice(0, MAX_HELLO_DIRECTORY_IDS).some((directoryId) => known.has(directoryId));
  }
}

/**
 * Whether every other member kept the messages of changes when it was last seen. One that was never seen from here may
 * be of any release, so it counts as old, unless it has never started.
 */
export function peersKeepMessages(
  self: bigint,
  cluster: Pick<RaftCluster, 'members'>,
  localState: Pick<LocalState, 'knownPeer'>,
): boolean {
  return cluster.members().every(({ id, clientUrls }) => {
    if (id === self) return true;
    const known = localState.knownPeer(id);
    return known === undefined ? clientUrls.length === 0 : (known.logVersion ?? 0) >= MESSAGES_LOG_VERSION;
  });
}

function toIncarnation({ instance, boot, bootId, logVersion }: Hello): Incarnation {
  return { directoryId: instance, boot, bootId, logVersion };
}

/**
 * A copy of a directory continues to count its starts from where it was made, so it reaches a count that has already
 * been seen.
 */
function isOlder(remote: Incarnation, known: Incarnation): boolean {
  return remote.boot < known.boot || (remote.boot === known.boot && remote.bootId !== known.bootId);
}
