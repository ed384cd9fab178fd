import type { Log } from '../../../lib/io/index.js';
import { type Hello, Refusal } from '../../../proto/generated/peer.js';
import { formatId } from '../../cluster/index.js';
import type { LocalState, Meeting, Standing } from '../directory/local-state.js';

/** Version of the protocol between members; a member with a larger one is refused. */
export const PEER_PROTOCOL = 1;

/**
 * Version of the kinds of entries in the log; a member with a smaller one is refused, because it would halt at an entry
 * that it doesn't know.
 */
export const LOG_VERSION = 3;

/** Maximum number of references in a hello. */
const MAX_REFERENCES = 64;
/** Strangers choose the URLs in their hellos. */
const MAX_LOGGED_URL_CHARS = 200;

const WHY_REFUSED: Readonly<Partial<Record<Refusal, string>>> = {
  [Refusal.ALONE]:
    'refused a peer: this member has no peers. If that host is to join it, run `confetctl member add` here first',
  [Refusal.UNKNOWN_MEMBER]:
    'refused a peer that is not in the member list. If it was just added, it is admitted as soon as this member has caught up',
  [Refusal.OTHER_CLUSTER]:
    'refused a peer: another cluster has this host in its member list. If this host belongs there, it was started without its data directory or with the wrong --initial-cluster',
  [Refusal.OLDER_VERSION]:
    'refused a peer: it runs an older confetd that cannot apply the log of this cluster. Upgrade it',
};

export interface KnownPeersOptions {
  readonly hello: Hello;
  readonly local: LocalState;
  readonly log: Log;
  readonly standing: Standing;
  /** Whether this is the only member of its cluster. */
  isAlone(): boolean;
  /** Whether this member has joined, but was restarted before it received the member list. */
  knowsNoMembers(): boolean;
  /** For the log. */
  nameOf(id: bigint): string;
  /** Whether the process that last connected as this member still answers. */
  isConnected(id: bigint): Promise<boolean>;
  /** Called when a second process has tried to connect as a member that is already connected, and was refused. */
  duplicate(theirs: Hello): void;
}

/**
 * Decides who may talk to this member. A member ID belongs to one data directory for ever, and that directory only
 * moves forward: a member that comes back with another directory, or with an older copy of it, has forgotten votes and
 * entries that it acknowledged. So before a member listens to a peer, it records the peer's directory and how often
 * that was started.
 *
 * Strangers are refused. IDs are no secret, so it is the instance of a directory that keeps a stranger from posing as a
 * member that has been met.
 */
export class KnownPeers {
  readonly #options: KnownPeersOptions;
  #hello: Hello;

  constructor(options: KnownPeersOptions) {
    this.#options = options;
    this.#hello = this.#helloWithReferences();
  }

  /** This member's hello, with which even a peer that hasn't heard of its addition admits it. */
  get hello(): Hello {
    return this.#hello;
  }

  #helloWithReferences(): Hello {
    const { hello, local } = this.#options;
    return { ...hello, references: local.metInstances().slice(-MAX_REFERENCES) };
  }

  /** Resolves once the meeting is recorded durably. */
  async admit(theirs: Hello): Promise<Refusal> {
    const { local, standing } = this.#options;
    if (this.#isOtherStart(theirs) && (await this.#options.isConnected(theirs.memberId))) {
      this.#options.duplicate(theirs);
      return this.#refuse(theirs, Refusal.DUPLICATE);
    }
    const refusal = this.#refusal(theirs);
    if (refusal !== Refusal.ADMITTED) return this.#refuse(theirs, refusal);
    await local.met(theirs.memberId, meetingOf(theirs), standing);
    this.#hello = this.#helloWithReferences();
    // While the disk was busy, the peer may have been removed, or another directory may have been admitted first.
    return this.#refusal(theirs);
  }

  #refuse(theirs: Hello, refusal: Refusal): Refusal {
    const { hello, log } = this.#options;
    log.warn(
      {
        peer: this.#options.nameOf(theirs.memberId),
        url: theirs.peerUrls.join().slice(0, MAX_LOGGED_URL_CHARS),
        theirCluster: formatId(theirs.clusterId),
        ourCluster: formatId(hello.clusterId),
        reason: Refusal[refusal],
      },
      WHY_REFUSED[refusal] ?? 'refused a peer: its own log says why, and what to do',
    );
    return refusal;
  }

  /**
   * Whether the peer has the right directory or a copy of it, but was started at another time than the process last
   * met.
   */
  #isOtherStart(theirs: Hello): boolean {
    const refusal = this.#refusal(theirs);
    const known = this.#options.local.meetingWith(theirs.memberId);
    return (
      known !== undefined &&
      known.bootId !== theirs.bootId &&
      (refusal === Refusal.ADMITTED || refusal === Refusal.OLDER_COPY)
    );
  }

  #refusal(theirs: Hello): Refusal {
    const { hello, local, standing } = this.#options;
    if (theirs.protocol > PEER_PROTOCOL) return Refusal.OTHER_PROTOCOL;
    if (theirs.clusterId !== hello.clusterId) return Refusal.OTHER_CLUSTER;
    if (theirs.memberId === hello.memberId) return Refusal.OTHER_MEMBER;
    if (standing.isRemoved(theirs.memberId)) return Refusal.REMOVED;
    if (this.#options.isAlone()) return Refusal.ALONE;
    if (!this.#belongsToCluster(theirs)) return Refusal.UNKNOWN_MEMBER;
    if (theirs.logVersion < LOG_VERSION) return Refusal.OLDER_VERSION;
    const known = local.meetingWith(theirs.memberId);
    if (known === undefined) return Refusal.ADMITTED;
    if (known.instance !== theirs.instance) return Refusal.OTHER_INSTANCE;
    return isOlder(meetingOf(theirs), known) ? Refusal.OLDER_COPY : Refusal.ADMITTED;
  }

  /**
   * The member list isn't enough: a member that is behind may need a leader that was added meanwhile in order to catch up,
   * and all members that it knows may be gone. Such a leader has met one of them, and proves it with a reference.
   */
  #belongsToCluster({ memberId, references }: Hello): boolean {
    const { hello, local, standing } = this.#options;
    if (memberId === 0n) return false;
    if (standing.isMember(memberId) || local.meetingWith(memberId) !== undefined) return true;
    const met = local.metInstances();
    if (met.length === 0 && this.#options.knowsNoMembers()) return true;
    const known = new Set([hello.instance, ...met]);
    return references.slice(0, MAX_REFERENCES).some((instance) => known.has(instance));
  }
}

function meetingOf({ instance, boot, bootId }: Hello): Meeting {
  return { instance, boot, bootId };
}

/**
 * A copy of a directory continues to count its starts from where it was made, so it reaches a count that is already
 * taken.
 */
function isOlder(theirs: Meeting, known: Meeting): boolean {
  return theirs.boot < known.boot || (theirs.boot === known.boot && theirs.bootId !== known.bootId);
}
