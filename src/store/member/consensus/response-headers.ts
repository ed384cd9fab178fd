import type { ResponseHeader } from '../../../proto/generated/etcd_rpc.ts';
import type { RawNode } from '../../raft/index.ts';
import type { MemberIdentity } from '../directory/identity.ts';

/** A response, or any other result of applying an entry: some have no header. */
export type WithHeader = { readonly header?: ResponseHeader | undefined } | undefined;

/** Adds the fields that differ between members to the headers of responses. */
export class ResponseHeaders {
  readonly #identity: MemberIdentity;
  readonly #raft: Pick<RawNode, 'term'>;

  constructor(identity: MemberIdentity, raft: Pick<RawNode, 'term'>) {
    this.#identity = identity;
    this.#raft = raft;
  }

  /**
   * Completes the header of a response, if it has one, with this member's fields. Applying an entry produces a header
   * that is the same on every member.
   */
  complete<T extends WithHeader>(response: T): T {
    const header = response?.header;
    if (header === undefined) return response;
    header.clusterId = this.#identity.clusterId;
    header.memberId = this.#identity.memberId;
    header.raftTerm = this.#raft.term;
    return response;
  }
}
