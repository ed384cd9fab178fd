import { ConfetdError, etcdError } from '../../../lib/index.js';
import type * as rpc from '../../../proto/generated/etcd_rpc.js';
import { type MemberChange, MemberChange_Kind } from '../../../proto/generated/member.js';
import type { MembersChanged } from '../../../proto/generated/peer.js';
import { ANONYMOUS, type Author } from '../../auth/index.js';
import type { Member } from '../../cluster/index.js';
import { isPeerUrl, memberChangeError, memberId } from '../../cluster/index.js';
import { additionNeedsListener } from '../peers/peer-listener.js';
import type { Serving } from '../serving.js';
import { learnerFault, quorumFault } from './reconfig-check.js';

/** Maximum number of changes that wait for the one in progress; raft accepts one at a time. */
const MAX_WAITING = 16;

/** Membership changes. Any member accepts the requests, and the leader decides. Errors are etcd's. */
export class Membership {
  readonly #parts: Serving;
  #waiting = 0;
  /** Settles when all earlier changes have ended. Never rejects. */
  #before: Promise<unknown> = Promise.resolve();

  constructor(parts: Serving) {
    this.#parts = parts;
  }

  /**
   * The new member's ID is derived from its URLs and the time, so a member that is removed and added again gets another
   * ID.
   */
  async add(
    { peerURLs, isLearner }: rpc.MemberAddRequest,
    author = ANONYMOUS,
  ): Promise<rpc.MemberAddResponse> {
    const peerUrls = parsePeerUrls(peerURLs);
    if (this.#parts.options.peerListener === 'none') throw additionNeedsListener();
    const id = this.#freshId(peerUrls);
    const member: Member = { id, name: '', peerUrls, clientUrls: [], isLearner };
    const { members } = await this.#decide(MemberChange_Kind.ADD, member, author);
    return { header: undefined, member: toRpcMember(member), members: members.map(toRpcMember) };
  }

  async remove({ ID }: rpc.MemberRemoveRequest, author = ANONYMOUS): Promise<rpc.MemberRemoveResponse> {
    const { members } = await this.#decide(MemberChange_Kind.REMOVE, named(ID), author);
    return { header: undefined, members: members.map(toRpcMember) };
  }

  /** Changes a member's peer URLs. The member keeps its ID and continues to listen on the URLs in its own flags. */
  async update(
    { ID, peerURLs }: rpc.MemberUpdateRequest,
    author = ANONYMOUS,
  ): Promise<rpc.MemberUpdateResponse> {
    const wanted = { ...named(ID), peerUrls: parsePeerUrls(peerURLs) };
    const { members } = await this.#decide(MemberChange_Kind.UPDATE, wanted, author);
    return { header: undefined, members: members.map(toRpcMember) };
  }

  /** Makes a learner a voting member. */
  async promote({ ID }: rpc.MemberPromoteRequest, author = ANONYMOUS): Promise<rpc.MemberPromoteResponse> {
    const { members } = await this.#decide(MemberChange_Kind.PROMOTE, named(ID), author);
    return { header: undefined, members: members.map(toRpcMember) };
  }

  /** Skips IDs that were ever used: the same URLs produce the same ID within one second. */
  #freshId(peerUrls: readonly string[]): bigint {
    const { clock, options, members, isRemoved } = this.#parts;
    const taken = (id: bigint) => isRemoved(id) || members().some((member) => member.id === id);
    for (let seconds = Math.floor(clock.wallMs() / 1_000); ; seconds++) {
      const id = memberId(peerUrls, options.clusterToken, seconds);
      if (!taken(id)) return id;
    }
  }

  async #decide(
    kind: MemberChange_Kind,
    member: Member,
    { user, certificate }: Author,
  ): Promise<MembersChanged> {
    const { self, leadership, leaderCalls } = this.#parts;
    const change: MemberChange = {
      id: undefined,
      kind,
      member,
      requester: { user, certificate, member: self },
    };
    if (!leadership.isOurs) {
      const response = await leaderCalls.ask({ $case: 'changeMembers', value: change });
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
    const { loop, proposer } = this.#parts;
    // A new leader must know of its predecessor's changes.
    await loop.readIndex();
    const fault = this.#fault(change);
    if (fault !== undefined) throw fault;
    const id = change.member?.id;
    const before = this.#parts.members().find((member) => member.id === id);
    const { members } = await proposer.changeMembers(change);
    return { member: members.find((member) => member.id === id) ?? before, members };
  }

  /** Checks in etcd's order, which determines the error if several things are wrong. */
  #fault(change: MemberChange): ConfetdError | undefined {
    const { self, options, clock, raft, transport, leadership, isRemoved } = this.#parts;
    if (!leadership.isOurs) return etcdError('leaderChanged');
    const members = this.#parts.members();
    const view = {
      self,
      members,
      status: raft.status,
      nowMs: clock.monotonicMs(),
      activeSince: (id: bigint) => transport.activeSince(id),
    };
    return (
      (change.kind === MemberChange_Kind.PROMOTE ? learnerFault(view, change.member?.id ?? 0n) : undefined) ??
      (options.strictReconfigCheck ? quorumFault(view, change) : undefined) ??
      memberChangeError({ members, isRemoved }, change)
    );
  }
}

/** Returns the URLs sorted, as etcd shows them. Throws `invalid_argument`. */
export function parsePeerUrls(urls: readonly string[]): string[] {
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
