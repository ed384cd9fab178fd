import { ConfetdError, codeOf, defer, etcdError, Mutex, unreachable } from '../../../lib/index.ts';
import type { Clock } from '../../../lib/io/index.ts';
import type * as rpc from '../../../proto/generated/etcd_rpc.ts';
import { type MemberChange, MemberChange_Kind } from '../../../proto/generated/member.ts';
import type { MembersChanged } from '../../../proto/generated/peer.ts';
import { ANONYMOUS, type Principal } from '../../auth/index.ts';
import {
  isPeerUrl,
  type Member,
  memberChangeError,
  memberId,
  type RaftCluster,
  samePeerUrls,
} from '../../cluster/index.ts';
import type { RawNode } from '../../raft/index.ts';
import type { Transport } from '../../transport/index.ts';
import type { Leadership } from '../consensus/leadership.ts';
import type { Proposer } from '../consensus/proposer.ts';
import type { RaftLoop } from '../consensus/raft-loop.ts';
import type { PeerClient } from '../peers/peer-client.ts';
import { memberAddNeedsListenerError, type PeerListener } from '../peers/peer-listener.ts';
import { learnerNotReadyError, strictReconfigError } from './reconfig-check.ts';

/** Maximum number of changes that are queued or in progress; raft accepts one at a time. */
const MAX_PENDING_CHANGES = 16;

export interface MembershipDeps {
  readonly self: bigint;
  readonly options: {
    readonly clusterToken: string;
    readonly peerListener: PeerListener;
    readonly strictReconfigCheck: boolean;
  };
  readonly requestTimeoutMs: number;
  readonly clock: Clock;
  readonly cluster: Pick<RaftCluster, 'isRemoved' | 'members'>;
  readonly raft: Pick<RawNode, 'status'>;
  readonly transport: Pick<Transport, 'activeSince'>;
  readonly loop: Pick<RaftLoop, 'readIndex'>;
  readonly proposer: Pick<Proposer, 'changeMembers'>;
  readonly leadership: Pick<Leadership, 'isLeader' | 'stepDown'>;
  readonly peerClient: Pick<PeerClient, 'callLeader'>;
}

/**
 * Handles requests to change the membership. Any member accepts them and forwards them to the leader. The errors are
 * etcd's.
 */
export class Membership {
  readonly #deps: MembershipDeps;
  #pending = 0;
  readonly #mutex = new Mutex();

  constructor(deps: MembershipDeps) {
    this.#deps = deps;
  }

  /**
   * The new member's ID is derived from its URLs and the time, so a member that is removed and added again gets another
   * ID.
   */
  async add(
    { peerURLs, isLearner, autoPromote }: rpc.MemberAddRequest,
    principal = ANONYMOUS,
  ): Promise<rpc.MemberAddResponse> {
    const peerUrls = parsePeerUrls(peerURLs);
    if (this.#deps.options.peerListener === 'none') throw memberAddNeedsListenerError();
    const id = this.#unusedId(peerUrls);
    const extension = isLearner && autoPromote ? { autoPromote } : {};
    const member: Member = { id, name: '', peerUrls, clientUrls: [], isLearner, ...extension };
    const { members } = await this.#submit(MemberChange_Kind.ADD, member, principal);
    return {
      header: undefined,
      member: toRpcMember(member),
      members: members.map(toRpcMember),
      ...extension,
    };
  }

  async remove({ ID }: rpc.MemberRemoveRequest, principal = ANONYMOUS): Promise<rpc.MemberRemoveResponse> {
    const { members } = await this.#submit(MemberChange_Kind.REMOVE, memberWithId(ID), principal);
    return { header: undefined, members: members.map(toRpcMember) };
  }

  /** Changes a member's peer URLs. The member keeps its ID and continues to listen on the URLs in its own flags. */
  async update(
    { ID, peerURLs }: rpc.MemberUpdateRequest,
    principal = ANONYMOUS,
  ): Promise<rpc.MemberUpdateResponse> {
    const updated = { ...memberWithId(ID), peerUrls: parsePeerUrls(peerURLs) };
    const { members } = await this.#submit(MemberChange_Kind.UPDATE, updated, principal);
    return { header: undefined, members: members.map(toRpcMember) };
  }

  /** Makes a learner a voting member. */
  async promote({ ID }: rpc.MemberPromoteRequest, principal = ANONYMOUS): Promise<rpc.MemberPromoteResponse> {
    const { members } = await this.#submit(MemberChange_Kind.PROMOTE, memberWithId(ID), principal);
    return { header: undefined, members: members.map(toRpcMember) };
  }

  /** Skips IDs that were ever used: the same URLs produce the same ID within one second. */
  #unusedId(peerUrls: readonly string[]): bigint {
    const { clock, options, cluster } = this.#deps;
    const isUsed = (id: bigint) =>
      cluster.isRemoved(id) || cluster.members().some((member) => member.id === id);
    for (let seconds = Math.floor(clock.wallMs() / 1_000); ; seconds++) {
      const id = memberId(peerUrls, options.clusterToken, seconds);
      if (!isUsed(id)) return id;
    }
  }

  /**
   * The leader's response may be lost, and often because of the change itself: members reconnect to a peer that has new
   * URLs, and disconnect from a removed one. This member's own copy of the membership then shows the outcome.
   */
  async #submit(
    kind: MemberChange_Kind,
    member: Member,
    { user, certificate }: Principal,
  ): Promise<MembersChanged> {
    const { self, requestTimeoutMs, clock, raft, loop, cluster } = this.#deps;
    const requester = { user, certificate, member: self };
    const change: MemberChange = { id: undefined, kind, member, requester };
    const wasInEffect = isInEffect(cluster, kind, member);
    const hasTakenEffect = () => !wasInEffect && isInEffect(cluster, kind, member);
    const deadlineMs = clock.monotonicMs() + requestTimeoutMs;
    for (;;) {
      const { leader } = raft.status;
      try {
        return await this.#sendToLeader(change);
      } catch (error) {
        if (codeOf(error) !== 'unavailable') throw error;
        // After a linearizable read, whatever a previous leader has proposed is either applied here or lost for good.
        if (!hasTakenEffect()) await loop.readIndex().catch(() => Promise.reject(error));
        if (hasTakenEffect()) {
          const members = cluster.members();
          return { member: members.find(({ id }) => id === member.id), members: [...members] };
        }
        // A new leader gets the change, unless the client has probably given up on it.
        if (raft.status.leader === leader || clock.monotonicMs() >= deadlineMs) throw error;
      }
    }
  }

  async #sendToLeader(change: MemberChange): Promise<MembersChanged> {
    const { leadership, peerClient } = this.#deps;
    if (!leadership.isLeader) {
      const response = await peerClient.callLeader({ $case: 'changeMembers', value: change });
      if (response?.kind?.$case === 'membersChanged') return response.kind.value;
      if (response !== undefined)
        throw new ConfetdError('internal', 'the leader sent an unexpected response');
    }
    return await this.change(change);
  }

  /**
   * Checks the change against the current cluster and carries it out. Only the leader may call this. Changes run one
   * after another.
   */
  async change(change: MemberChange): Promise<MembersChanged> {
    if (this.#pending >= MAX_PENDING_CHANGES) throw etcdError('tooManyRequests');
    this.#pending++;
    using _ = defer(() => this.#pending--);
    return await this.#mutex.run(() => this.#propose(change));
  }

  async #propose(change: MemberChange): Promise<MembersChanged> {
    const { self, loop, proposer, leadership } = this.#deps;
    // A new leader must know of its predecessor's changes.
    await loop.readIndex();
    const error = this.#validate(change);
    if (error !== undefined) throw error;
    const id = change.member?.id;
    if (change.kind === MemberChange_Kind.REMOVE && id === self) {
      // The next leader removes this member, so that no write has to wait for an election.
      await leadership.stepDown();
      if (!leadership.isLeader) throw etcdError('leaderChanged');
    }
    const before = this.#deps.cluster.members().find((member) => member.id === id);
    const { members } = await proposer.changeMembers(change);
    return { member: members.find((member) => member.id === id) ?? before, members };
  }

  /** Checks in etcd's order, which determines the error if several checks fail. */
  #validate(change: MemberChange): ConfetdError | undefined {
    const { self, options, clock, raft, transport, leadership, cluster } = this.#deps;
    if (!leadership.isLeader) return etcdError('leaderChanged');
    const members = cluster.members();
    const view = {
      self,
      members,
      status: raft.status,
      nowMs: clock.monotonicMs(),
      activeSince: (id: bigint) => transport.activeSince(id),
    };
    return (
      (change.kind === MemberChange_Kind.PROMOTE
        ? learnerNotReadyError(view, change.member?.id ?? 0n)
        : undefined) ??
      (options.strictReconfigCheck ? strictReconfigError(view, change) : undefined) ??
      memberChangeError({ members, isRemoved: (id) => cluster.isRemoved(id) }, change)
    );
  }
}

/** Whether the membership is as the change would leave it. */
function isInEffect(cluster: MembershipDeps['cluster'], kind: MemberChange_Kind, requested: Member): boolean {
  const current = cluster.members().find(({ id }) => id === requested.id);
  switch (kind) {
    case MemberChange_Kind.ADD:
      return current !== undefined;
    case MemberChange_Kind.REMOVE:
      return cluster.isRemoved(requested.id);
    case MemberChange_Kind.UPDATE:
      return current !== undefined && samePeerUrls(current.peerUrls, requested.peerUrls);
    case MemberChange_Kind.PROMOTE:
      return current?.isLearner === false;
    default:
      return unreachable(kind);
  }
}

/**
 * Validates peer URLs and returns them sorted, as etcd shows them.
 *
 * @throws `invalid_argument` if there is none, or if one is malformed.
 */
export function parsePeerUrls(urls: readonly string[]): string[] {
  const trimmed = urls.map((url) => url.trim());
  if (trimmed.length === 0 || !trimmed.every(isPeerUrl)) throw etcdError('badMemberUrls');
  return trimmed.sort();
}

function memberWithId(id: bigint): Member {
  return { id, name: '', peerUrls: [], clientUrls: [], isLearner: false };
}

export function toRpcMember({ id, name, peerUrls, clientUrls, isLearner }: Member): rpc.Member {
  return { ID: id, name, peerURLs: peerUrls, clientURLs: clientUrls, isLearner };
}
