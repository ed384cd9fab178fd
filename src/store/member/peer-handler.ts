import { ConfetdError, codeOf, etcdError, messageOf, unreachable } from '../../lib/index.js';
import {
  type Description,
  type Hello,
  type PeerRequest,
  type PeerResponse,
  Refusal,
} from '../../proto/generated/peer.js';
import type { Message } from '../../proto/generated/raft.js';
import { isStarted, samePeerUrls } from '../cluster/index.js';
import type { OutgoingSnapshot, PeerHost } from '../transport/index.js';
import { expulsion } from './directory/errors.js';
import type { KnownPeers } from './peers/admission.js';
import type { Leases } from './services/leases.js';
import type { Membership } from './services/membership.js';
import type { Serving } from './serving.js';
import { hashKv } from './tasks/corruption-checker.js';

export interface PeersParts extends Serving {
  readonly knownPeers: KnownPeers;
  readonly membership: Membership;
  readonly leases: Leases;
  /** Digest of the cluster's token, which a joining member takes over. */
  readonly tokenDigest: Buffer;
}

/** Handles what the other members ask of this one. */
export class Peers implements PeerHost {
  readonly memberName: (id: bigint) => string;
  readonly #parts: PeersParts;

  constructor(parts: PeersParts) {
    this.memberName = parts.nameOf;
    this.#parts = parts;
  }

  get hello(): Hello {
    return this.#parts.knownPeers.hello;
  }

  async admit(hello: Hello): Promise<Refusal> {
    try {
      return await this.#parts.knownPeers.admit(hello);
    } catch (error) {
      // The meeting can't be recorded, so for now this member talks to no new peers.
      const isStopping = codeOf(error) === 'unavailable';
      if (!isStopping && !this.#parts.halt.isDecided)
        this.#parts.log.error(
          { peer: this.memberName(hello.memberId) },
          `could not record a peer: ${messageOf(error)}`,
        );
      return Refusal.STARTING;
    }
  }

  onRejected(by: bigint, refusal: Refusal): void {
    const { hello, log } = this.#parts;
    const reason = expulsion(refusal, hello.memberId, by);
    if (reason !== undefined) this.#parts.halt.because(reason);
    else if (refusal !== Refusal.STARTING) {
      log.warn(
        { peer: this.memberName(by), reason: Refusal[refusal] },
        WHY_REFUSED[refusal] ?? 'a peer refuses us',
      );
    }
  }

  receive(messages: readonly Message[]): void {
    this.#parts.loop.receive(messages);
  }

  unreachable(id: bigint): void {
    this.#parts.loop.tell((raft) => raft.reportUnreachable(id));
  }

  snapshotSent(to: bigint, succeeded: boolean): void {
    const { loop, retention, log } = this.#parts;
    log.info({ peer: this.memberName(to), succeeded }, 'sending the state to a member has ended');
    retention.sent(to, succeeded);
    loop.tell((raft) => raft.reportSnapshot(to, succeeded));
  }

  async openSnapshot(): Promise<OutgoingSnapshot> {
    return await this.#parts.store.copy();
  }

  async receiveSnapshot(message: Message, chunks: AsyncIterable<Buffer>): Promise<void> {
    const { install, loop, log } = this.#parts;
    log.info({ peer: this.memberName(message.from) }, 'receiving the state from the leader');
    await install.stage(chunks, (metadata) => {
      loop.receive([{ ...message, snapshot: { data: Buffer.alloc(0), metadata } }]);
    });
  }

  async handleCall(request: PeerRequest): Promise<PeerResponse> {
    try {
      // All other requests come from admitted peers, which a lone member doesn't have.
      if (request.kind?.$case === 'describe' && this.#parts.isAlone()) return ALONE;
      return { refusal: Refusal.ADMITTED, error: undefined, kind: await this.#answer(request) };
    } catch (error) {
      const failure = { code: codeOf(error) ?? 'internal', message: messageOf(error) };
      return { refusal: Refusal.ADMITTED, error: failure, kind: undefined };
    }
  }

  async #answer({ hello, kind }: PeerRequest): Promise<PeerResponse['kind']> {
    const { membership, members } = this.#parts;
    switch (kind?.$case) {
      case 'describe':
        return { $case: 'description', value: this.#describe(kind.value.about, hello) };
      case 'renewLease': {
        this.#refuseUnlessLeading();
        const TTL = await this.#parts.leases.keepAlive(kind.value.ID);
        return { $case: 'renewedLease', value: { header: undefined, ID: kind.value.ID, TTL } };
      }
      case 'leaseTimeToLive':
        this.#refuseUnlessLeading();
        return { $case: 'leaseTimeToLive', value: await this.#parts.leases.timeToLive(kind.value) };
      case 'changeMembers':
        this.#refuseUnlessLeading();
        if (!members().some(({ id }) => id === hello?.memberId)) throw etcdError('memberNotFound');
        return { $case: 'membersChanged', value: await membership.change(kind.value) };
      case 'hashKv':
        return { $case: 'hashKv', value: await hashKv(this.#parts.store, kind.value.revision) };
      case 'duplicate':
        this.#parts.log.error({ theirUrls: kind.value.peerUrls.join() }, DUPLICATE);
        return undefined;
      case undefined:
        throw new ConfetdError('unimplemented', 'this member does not know the request: upgrade it');
      default:
        return unreachable(kind);
    }
  }

  /** Only the leader handles these requests, so that members don't forward them in circles. */
  #refuseUnlessLeading(): void {
    if (!this.#parts.leadership.isOurs) throw etcdError('noLeader');
  }

  /** The caller may be anyone, so this contains no instance, and the IDs that are still free only for a joining member. */
  #describe(about: bigint, caller: Hello | undefined): Description {
    const { hello, tokenDigest, options, store, local, isRemoved } = this.#parts;
    const members = this.#parts.members();
    const isJoining = members.some(
      (member) => !isStarted(member) && samePeerUrls(member.peerUrls, caller?.peerUrls ?? []),
    );
    const met = local.meetingWith(about);
    return {
      clusterId: hello.clusterId,
      memberId: hello.memberId,
      members: members.map((member) => (isJoining || isStarted(member) ? member : { ...member, id: 0n })),
      otherInstance: met !== undefined && met.instance !== caller?.instance,
      removed: isRemoved(about),
      version: options.reportedVersion,
      tokenDigest: isJoining ? tokenDigest : Buffer.alloc(0),
      applied: store.applied.index,
    };
  }
}

/** See `askAll` for the code. */
const ALONE: PeerResponse = {
  refusal: Refusal.ALONE,
  error: { code: 'failed_precondition', message: 'this member has no peers' },
  kind: undefined,
};

const WHY_REFUSED: Readonly<Partial<Record<Refusal, string>>> = {
  [Refusal.ALONE]: 'a peer is a cluster of its own: compare `confetctl member list` here and there',
  [Refusal.UNKNOWN_MEMBER]:
    'a peer does not know this member yet. If it stays so, that peer is too far behind: remove it and add it again',
  [Refusal.OTHER_CLUSTER]:
    'a peer belongs to another cluster: compare --initial-cluster and --initial-cluster-token of both',
  [Refusal.OTHER_MEMBER]: 'somebody else listens on a peer URL: compare the peer URLs in `member list`',
  [Refusal.OTHER_PROTOCOL]: 'a peer runs an older confetd that does not understand this one: upgrade it',
  [Refusal.OLDER_VERSION]:
    'a peer runs a newer confetd, whose log this version cannot apply: upgrade this member',
};

const DUPLICATE =
  'another daemon has called with the identity of this member and was refused: its data directory is a copy of the one here, as on a cloned host; stop it there, and give it an empty --data-dir';
