import { ConfetdError } from '../../base/errors.js';
import { etcdError } from '../../base/etcd-errors.js';
import { memberId } from '../../cluster/identity.js';
import { memberChangeFault } from '../../cluster/member-rules.js';
import type { Member } from '../../cluster/members.js';
import { isPeerUrl } from '../../cluster/peer-urls.js';
import type { Clock } from '../../io/clock.js';
import type * as rpc from '../../proto/generated/etcd_rpc.js';
import { type MemberChange, MemberChange_Kind } from '../../proto/generated/member.js';
import type { MembersChanged, PeerRequest, PeerResponse } from '../../proto/generated/peer.js';
import type { RaftStatus } from '../../raft/rawnode.js';
import type { Identity } from '../types.js';
import { learnerFault, quorumFault } from './reconfiguration.js';

/** Maximum number of changes that wait for the one in progress; raft accepts one at a time. */
const MAX_WAITING = 16;

export interface MembershipPorts {
  readonly identity: Identity;
  readonly token: string;
  readonly clock: Clock;
  readonly strictReconfigCheck: boolean;
  status(): RaftStatus;
  members(): readonly Member[];
  isRemoved(id: bigint): boolean;
  activeSince(id: bigint): number | undefined;
  /**
   * Resolves once this member has applied everything that was committed at the time of the call, so that a new leader
   * knows of its predecessor's changes.
   */
  linearizable(): Promise<void>;
  /** Leader only: sends the change through the log, and resolves with the resulting members once it is applied. */
  propose(change: MemberChange): Promise<readonly Member[]>;
  /** Undefined if this member has become the leader. */
  askLeader(request: NonNullable<PeerRequest['kind']>): Promise<PeerResponse | undefined>;
}

/** Membership changes. Any member accepts the requests, and the leader decides. Errors are etcd's. */
export class Membership {
  readonly #ports: MembershipPorts;
  #waiting = 0;
  /** Settles when all earlier changes have ended. Never rejects. */
  #before: Promise<unknown> = Promise.resolve();

  constructor(ports: MembershipPorts) {
    this.#ports = ports;
  }

  /**
   * The new member's ID is derived from its URLs and the time, so a member that is removed and added again gets another
   * ID.
   */
  async add({ peerURLs, isLearner }: rpc.MemberAddRequest): Promise<rpc.MemberAddResponse> {
    const peerUrls = checkedUrls(peerURLs);
    const id = this.#freshId(peerUrls);
    const member: Member = { id, name: '', peerUrls, clientUrls: [], isLearner };
    const { members } = await this.#decide(MemberChange_Kind.ADD, member);
    return { header: undefined, member: toRpcMember(member), members: members.map(toRpcMember) };
  }

  async remove({ ID }: rpc.MemberRemoveRequest): Promise<rpc.MemberRemoveResponse> {
    const { members } = await this.#decide(MemberChange_Kind.REMOVE, named(ID));
    return { header: undefined, members: members.map(toRpcMember) };
  }

  /** Changes a member's peer URLs. The member keeps its ID and continues to listen on the URLs in its own flags. */
  async update({ ID, peerURLs }: rpc.MemberUpdateRequest): Promise<rpc.MemberUpdateResponse> {
    const wanted = { ...named(ID), peerUrls: checkedUrls(peerURLs) };
    const { members } = await this.#decide(MemberChange_Kind.UPDATE, wanted);
    return { header: undefined, members: members.map(toRpcMember) };
  }

  /** Makes a learner a voting member. */
  async promote({ ID }: rpc.MemberPromoteRequest): Promise<rpc.MemberPromoteResponse> {
    const { members } = await this.#decide(MemberChange_Kind.PROMOTE, named(ID));
    return { header: undefined, members: members.map(toRpcMember) };
  }

  /** Skips IDs that were ever used: the same URLs produce the same ID within one second. */
  #freshId(peerUrls: readonly string[]): bigint {
    const ports = this.#ports;
    const taken = (id: bigint) => ports.isRemoved(id) || ports.members().some((member) => member.id === id);
    for (let seconds = Math.floor(ports.clock.wallMs() / 1_000); ; seconds++) {
      const id = memberId(peerUrls, ports.token, seconds);
      if (!taken(id)) return id;
    }
  }

  async #decide(kind: MemberChange_Kind, member: Member): Promise<MembersChanged> {
    const ports = this.#ports;
    const change: MemberChange = { id: undefined, kind, member };
    const { leader, id } = ports.status();
    if (leader !== id) {
      const response = await ports.askLeader({ $case: 'changeMembers', value: change });
      if (response?.kind?.$case === 'membersChanged') return response.kind.value;
      if (response !== undefined) throw new ConfetdError('internal', 'the leader answered something else');
    }
    return await this.change(change);
  }

  /**
   * Checks the change against the current cluster and carries it out. Only the leader may call this. Changes run one
   * after another.
   */
  async change(change: MemberChange): Promise<MembersChanged> {
    if (this.#waiting >= MAX_WAITING) throw etcdError('tooManyRequests');
    this.#waiting++;
    const made = this.#before.then(() => this.#make(change));
    this.#before = made.catch(() => undefined);
    try {
      return await made;
    } finally {
      this.#waiting--;
    }
  }

  async #make(change: MemberChange): Promise<MembersChanged> {
    await this.#ports.linearizable();
    const fault = this.#fault(change);
    if (fault !== undefined) throw fault;
    const id = change.member?.id;
    const before = this.#ports.members().find((member) => member.id === id);
    const members = await this.#ports.propose(change);
    return { member: members.find((member) => member.id === id) ?? before, members: [...members] };
  }

  /** Checks in etcd's order, which determines the error if several things are wrong. */
  #fault(change: MemberChange): ConfetdError | undefined {
    const ports = this.#ports;
    const members = ports.members();
    const view = {
      self: ports.identity.memberId,
      members,
      status: ports.status(),
      nowMs: ports.clock.monotonicMs(),
      activeSince: (id: bigint) => ports.activeSince(id),
    };
    if (view.status.leader !== view.self) return etcdError('leaderChanged');
    return (
      (change.kind === MemberChange_Kind.PROMOTE ? learnerFault(view, change.member?.id ?? 0n) : undefined) ??
      (ports.strictReconfigCheck ? quorumFault(view, change) : undefined) ??
      memberChangeFault({ members, isRemoved: (id) => ports.isRemoved(id) }, change)
    );
  }
}

/** Returns the URLs sorted, as etcd shows them. Throws `invalid_argument`. */
export function checkedUrls(urls: readonly string[]): string[] {
  const trimmed = urls.map((url) => url.trim());
  if (trimmed.length === 0 || !trimmed.every(isPeerUrl)) throw etcdError('badMemberUrls');
  return trimmed.sort();
}

function named(id: bigint): Member {
  return { id, name: '', peerUrls: [], clientUrls: [], isLearner: false };
}

export function toRpcMember({ id, name, peerUrls, clientUrls, isLearner }: Member): rpc.Member {
  return { ID: id, name, peerURLs: peerUrls, clientURLs: clientUrls, isLearner };
}
