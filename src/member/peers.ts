import { unreachable } from '../base/assert.js';
import { ConfetdError, codeOf, messageOf } from '../base/errors.js';
import { etcdError } from '../base/etcd-errors.js';
import {
  type Description,
  type Hello,
  type PeerRequest,
  type PeerResponse,
  Refusal,
} from '../proto/generated/peer.js';
import type { Message } from '../proto/generated/raft.js';
import type { OutgoingSnapshot, PeerHost } from '../transport/types.js';
import { expulsion } from './directory/expulsion.js';
import type { KnownPeers } from './directory/known-peers.js';
import type { Leases } from './leases.js';
import type { Membership } from './membership/membership.js';
import type { Serving } from './serving.js';
import { hashKv } from './upkeep/hash-check.js';

export interface PeersParts extends Serving {
  readonly knownPeers: KnownPeers;
  readonly membership: Membership;
  readonly leases: Leases;
}

/** Handles what the other members ask of this one. */
export class Peers implements PeerHost {
  readonly hello: Hello;
  readonly nameOf: (id: bigint) => string;
  readonly #parts: PeersParts;

  constructor(parts: PeersParts) {
    this.hello = parts.hello;
    this.nameOf = parts.nameOf;
    this.#parts = parts;
  }

  async admit(hello: Hello): Promise<Refusal> {
    try {
      return await this.#parts.knownPeers.admit(hello);
    } catch (error) {
      // The meeting can't be recorded, so for now this member talks to no new peers.
      const isStopping = codeOf(error) === 'unavailable';
      if (!isStopping && !this.#parts.halt.isDecided)
        this.#parts.log.error(
          { peer: this.nameOf(hello.memberId) },
          `could not record a peer: ${messageOf(error)}`,
        );
      return Refusal.STARTING;
    }
  }

  refused(by: bigint, refusal: Refusal): void {
    const { hello, log } = this.#parts;
    const reason = expulsion(refusal, hello.memberId, by);
    if (reason !== undefined) this.#parts.halt.because(reason);
    else if (refusal !== Refusal.STARTING) {
      log.warn(
        { peer: this.nameOf(by), reason: Refusal[refusal] },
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
    log.info({ peer: this.nameOf(to), succeeded }, 'sending the state to a member has ended');
    retention.sent(to, succeeded);
    loop.tell((raft) => raft.reportSnapshot(to, succeeded));
  }

  async openSnapshot(): Promise<OutgoingSnapshot> {
    return await this.#parts.store.copy();
  }

  async receiveSnapshot(message: Message, chunks: AsyncIterable<Buffer>): Promise<void> {
    const { install, loop, log } = this.#parts;
    log.info({ peer: this.nameOf(message.from) }, 'receiving the state from the leader');
    await install.stage(chunks, (metadata) => {
      loop.receive([{ ...message, snapshot: { data: Buffer.alloc(0), metadata } }]);
    });
  }

  async answer(request: PeerRequest): Promise<PeerResponse> {
    try {
      return { refusal: Refusal.ADMITTED, error: undefined, kind: await this.#answer(request.kind) };
    } catch (error) {
      const failure = { code: codeOf(error) ?? 'internal', message: messageOf(error) };
      return { refusal: Refusal.ADMITTED, error: failure, kind: undefined };
    }
  }

  async #answer(kind: PeerRequest['kind']): Promise<PeerResponse['kind']> {
    const { membership } = this.#parts;
    switch (kind?.$case) {
      case 'describe':
        return { $case: 'description', value: this.#describe(kind.value.about) };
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

  #describe(about: bigint): Description {
    const { hello, options, store, local, members, isRemoved } = this.#parts;
    return {
      clusterId: hello.clusterId,
      memberId: hello.memberId,
      members: members(),
      instance: local.meetingWith(about)?.instance ?? 0n,
      removed: isRemoved(about),
      version: options.reportedVersion,
      tokenDigest: hello.tokenDigest,
      applied: store.applied.index,
    };
  }
}

const WHY_REFUSED: Readonly<Partial<Record<Refusal, string>>> = {
  [Refusal.OTHER_CLUSTER]:
    'a peer belongs to another cluster: compare --initial-cluster and --initial-cluster-token of both',
  [Refusal.OTHER_TOKEN]:
    'a peer runs an older confetd, which compares --initial-cluster-token: upgrade it, or use its token',
  [Refusal.OTHER_MEMBER]: 'somebody else listens on a peer URL: compare the peer URLs in `member list`',
  [Refusal.OTHER_PROTOCOL]: 'a peer runs an older confetd that does not understand this one: upgrade it',
  [Refusal.OLDER_VERSION]:
    'the cluster uses users and roles, which this version of confetd does not know: upgrade this member',
};

const DUPLICATE =
  'another daemon has called with the identity of this member and was refused: its data directory is a copy of the one here, as on a cloned host; stop it there, and give it an empty --data-dir';
