import { ConfetdError, codeOf, etcdError, isOutOfSpace, messageOf, unreachable } from '../../lib/index.ts';
import type { Log } from '../../lib/io/index.ts';
import {
  type Description,
  HandshakeResult,
  type Hello,
  type PeerRequest,
  type PeerResponse,
} from '../../proto/generated/peer.ts';
import type { Message } from '../../proto/generated/raft.ts';
import { enumName } from '../../proto/index.ts';
import { formatId, isStarted, type RaftCluster, samePeerUrls } from '../cluster/index.ts';
import type { Store } from '../mvcc/index.ts';
import type { OutgoingSnapshot, PeerHandler } from '../transport/index.ts';
import type { Leadership } from './consensus/leadership.ts';
import type { RaftLoop } from './consensus/raft-loop.ts';
import type { DiskMonitor } from './directory/disk-monitor.ts';
import { replacementAdvice, staleDirectoryError } from './directory/errors.ts';
import type { LocalState } from './directory/local-state.ts';
import type { SnapshotInstaller } from './directory/snapshot-installer.ts';
import type { Halt } from './halt.ts';
import type { LogRetention } from './log/log-retention.ts';
import type { PeerAdmission } from './peers/admission.ts';
import type { ForeignClaims } from './peers/foreign-claims.ts';
import type { Leases } from './services/leases.ts';
import type { Membership } from './services/membership.ts';
import { hashKv } from './tasks/corruption-checker.ts';
import type { Departure } from './tasks/departure.ts';

export interface MemberPeerHandlerDeps {
  /** The handshake message with which this member identifies itself to its peers. */
  readonly hello: Hello;
  /** SHA-256 of the cluster token, which a joining member stores. */
  readonly clusterTokenDigest: Buffer;
  readonly log: Log;
  readonly cluster: Pick<RaftCluster, 'isRemoved' | 'isSingleMember' | 'members' | 'nameOf'>;
  readonly localState: Pick<LocalState, 'knownPeer'>;
  readonly store: Pick<Store, 'applied' | 'copy' | 'hash'>;
  readonly loop: Pick<RaftLoop, 'receive' | 'withRaft'>;
  readonly retention: Pick<LogRetention, 'snapshotFinished'>;
  readonly installer: Pick<SnapshotInstaller, 'stage'>;
  readonly diskMonitor: Pick<DiskMonitor, 'setFull'>;
  readonly leadership: Pick<Leadership, 'isLeader'>;
  readonly admission: Pick<PeerAdmission, 'admit' | 'hello'>;
  readonly foreignClaims: Pick<ForeignClaims, 'onCalled'>;
  readonly membership: Pick<Membership, 'change'>;
  readonly leases: Pick<Leases, 'keepAlive' | 'timeToLive'>;
  readonly departure: Pick<Departure, 'onRejected'>;
  readonly halt: Pick<Halt, 'isHalted' | 'trigger'>;
}

/** Handles the connections, raft messages, snapshots and requests that arrive from peers. */
export class MemberPeerHandler implements PeerHandler {
  readonly #deps: MemberPeerHandlerDeps;

  constructor(deps: MemberPeerHandlerDeps) {
    this.#deps = deps;
  }

  memberName(id: bigint): string {
    return this.#deps.cluster.nameOf(id);
  }

  get hello(): Hello {
    return this.#deps.admission.hello;
  }

  async admit(hello: Hello): Promise<HandshakeResult> {
    try {
      return await this.#deps.admission.admit(hello);
    } catch (error) {
      // The peer can't be recorded, so it isn't admitted for now.
      const isStopping = codeOf(error) === 'unavailable';
      if (!isStopping && !this.#deps.halt.isHalted)
        this.#deps.log.error(
          { peer: this.memberName(hello.memberId) },
          `could not record a peer: ${messageOf(error)}`,
        );
      return HandshakeResult.STARTING;
    }
  }

  onCalled(caller: Hello): void {
    try {
      this.#deps.foreignClaims.onCalled(caller);
    } catch (error) {
      // Peers still call while this member stops, when its list of members can no longer be read.
      if (codeOf(error) !== 'unavailable') throw error;
    }
  }

  onRejected(by: bigint, handshake: HandshakeResult): void {
    const { hello, log } = this.#deps;
    const reason = fatalRejectionError(handshake, hello.memberId, by);
    if (reason !== undefined) this.#deps.halt.trigger(reason);
    else if (handshake === HandshakeResult.REMOVED) this.#deps.departure.onRejected();
    else if (handshake !== HandshakeResult.STARTING) {
      log.warn(
        { peer: this.memberName(by), reason: enumName(HandshakeResult, handshake) },
        REJECTION_MESSAGES[handshake] ?? 'a peer rejects this member',
      );
    }
  }

  receive(messages: readonly Message[]): void {
    this.#deps.loop.receive(messages);
  }

  unreachable(id: bigint): void {
    this.#deps.loop.withRaft((raft) => raft.reportUnreachable(id));
  }

  snapshotSent(to: bigint, succeeded: boolean): void {
    const { loop, retention, log } = this.#deps;
    log.info({ peer: this.memberName(to), succeeded }, 'finished sending a snapshot to a member');
    retention.snapshotFinished(to, succeeded);
    loop.withRaft((raft) => raft.reportSnapshot(to, succeeded));
  }

  async openSnapshot(): Promise<OutgoingSnapshot> {
    return await this.#deps.store.copy();
  }

  async receiveSnapshot(message: Message, chunks: AsyncIterable<Buffer>): Promise<void> {
    const { installer, loop, log, diskMonitor } = this.#deps;
    log.info({ peer: this.memberName(message.from) }, 'receiving the state from the leader');
    try {
      await installer.stage(chunks, (metadata) => {
        diskMonitor.setFull('snapshot', false);
        loop.receive([{ ...message, snapshot: { data: Buffer.alloc(0), metadata } }]);
      });
    } catch (error) {
      if (isOutOfSpace(error)) diskMonitor.setFull('snapshot', true);
      throw error;
    }
  }

  async handleCall(request: PeerRequest): Promise<PeerResponse> {
    try {
      // All other requests come from admitted peers, which a single-member cluster doesn't have.
      if (request.kind?.$case === 'describe' && this.#deps.cluster.isSingleMember())
        return SINGLE_MEMBER_RESPONSE;
      return { handshake: HandshakeResult.ADMITTED, error: undefined, kind: await this.#dispatch(request) };
    } catch (error) {
      const failure = { code: codeOf(error) ?? 'internal', message: messageOf(error) };
      return { handshake: HandshakeResult.ADMITTED, error: failure, kind: undefined };
    }
  }

  async #dispatch({ hello, kind }: PeerRequest): Promise<PeerResponse['kind']> {
    const { membership, cluster } = this.#deps;
    switch (kind?.$case) {
      case 'describe':
        return { $case: 'description', value: this.#describe(kind.value.about, hello) };
      case 'renewLease': {
        this.#requireLeader();
        const TTL = await this.#deps.leases.keepAlive(kind.value.ID);
        return { $case: 'renewedLease', value: { header: undefined, ID: kind.value.ID, TTL } };
      }
      case 'leaseTimeToLive':
        this.#requireLeader();
        return { $case: 'leaseTimeToLive', value: await this.#deps.leases.timeToLive(kind.value) };
      case 'changeMembers':
        this.#requireLeader();
        if (!cluster.members().some(({ id }) => id === hello?.memberId)) throw etcdError('memberNotFound');
        return { $case: 'membersChanged', value: await membership.change(kind.value) };
      case 'hashKv':
        return { $case: 'hashKv', value: await hashKv(this.#deps.store, kind.value.revision) };
      case 'duplicate':
        this.#deps.log.error({ theirUrls: kind.value.peerUrls.join() }, DUPLICATE_MESSAGE);
        return undefined;
      case undefined:
        throw new ConfetdError('unimplemented', 'this member does not know the request: upgrade it');
      default:
        return unreachable(kind);
    }
  }

  /** Only the leader handles these requests, so that members don't forward them in circles. */
  #requireLeader(): void {
    if (!this.#deps.leadership.isLeader) throw etcdError('noLeader');
  }

  /**
   * The caller is unauthenticated, so the description contains no directory ID (a secret among members), and only a
   * joining member learns the IDs of unstarted members.
   */
  #describe(about: bigint, caller: Hello | undefined): Description {
    const { hello, clusterTokenDigest, store, localState, cluster } = this.#deps;
    const members = cluster.members();
    const isJoining = members.some(
      (member) => !isStarted(member) && samePeerUrls(member.peerUrls, caller?.peerUrls ?? []),
    );
    const known = localState.knownPeer(about);
    return {
      clusterId: hello.clusterId,
      memberId: hello.memberId,
      members: members.map((member) => (isJoining || isStarted(member) ? member : { ...member, id: 0n })),
      otherInstance: known !== undefined && known.directoryId !== caller?.instance,
      removed: cluster.isRemoved(about),
      tokenDigest: isJoining ? clusterTokenDigest : Buffer.alloc(0),
      applied: store.applied.index,
    };
  }
}

/** A bootstrapping peer recognizes a single-member cluster by this error code. */
const SINGLE_MEMBER_RESPONSE: PeerResponse = {
  handshake: HandshakeResult.ALONE,
  error: { code: 'failed_precondition', message: 'this member has no peers' },
  kind: undefined,
};

const REJECTION_MESSAGES: Readonly<Partial<Record<HandshakeResult, string>>> = {
  [HandshakeResult.ALONE]: 'a peer is a cluster of its own: compare `confetctl member list` here and there',
  [HandshakeResult.UNKNOWN_MEMBER]:
    'a peer does not know this member yet. If it stays so, that peer is too far behind: remove it and add it again',
  [HandshakeResult.OTHER_CLUSTER]:
    'a peer belongs to another cluster: compare --initial-cluster and --initial-cluster-token of both',
  [HandshakeResult.OTHER_MEMBER]:
    'another member listens on a peer URL: compare the peer URLs in `member list`',
  [HandshakeResult.OTHER_PROTOCOL]:
    'a peer runs an older confetd that does not understand this one: upgrade it',
  [HandshakeResult.OLDER_VERSION]:
    'a peer runs a newer confetd, whose log this version cannot apply: upgrade this member',
};

const DUPLICATE_MESSAGE =
  'another daemon has called with the identity of this member and was rejected: its data directory is a copy of the one here, as on a cloned host; stop it there, and give it an empty --data-dir';

/** Returns the error with which member `id` must halt at once because member `by` rejects it, if there is one. */
function fatalRejectionError(handshake: HandshakeResult, id: bigint, by: bigint): ConfetdError | undefined {
  const [self, peer] = [formatId(id), formatId(by)];
  if (handshake === HandshakeResult.OLDER_COPY)
    return staleDirectoryError(id, `member ${peer} has seen a later start of it`);
  if (handshake === HandshakeResult.OTHER_INSTANCE) {
    return new ConfetdError(
      'data_dir',
      `member ${peer} knows this member (${self}) with another data directory: what it has voted for and acknowledged there is missing here, and continuing could lose data. Restore the previous data directory; or ${replacementAdvice(id)}`,
    );
  }
  if (handshake === HandshakeResult.DUPLICATE) {
    return new ConfetdError(
      'data_dir',
      `another daemon has this identity (member ${self}) and is connected to member ${peer}: the data directory here is a copy of that one's, as on a cloned host. Start here with an empty --data-dir; to make this host a further member, first run \`confetctl member add --auto-promote\`, and set --initial-cluster-state existing`,
    );
  }
  return undefined;
}
