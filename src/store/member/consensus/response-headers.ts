import type { ResponseHeader } from '../../../proto/generated/etcd_rpc.js';
import type { RawNode } from '../../raft/index.js';
import type { Identity } from '../member-service.js';

/** A response, or what else apply returns: some results have no header. */
export type Headed = { readonly header?: ResponseHeader | undefined } | undefined;

export class ResponseHeaders {
  readonly #identity: Identity;
  readonly #raft: Pick<RawNode, 'term'>;

  constructor(identity: Identity, raft: Pick<RawNode, 'term'>) {
    this.#identity = identity;
    this.#raft = raft;
  }

  /**
   * Completes the header of a response, if it has one, with this member's fields. Apply makes headers that are the same
   * on every member.
   */
  complete<T extends Headed>(response: T): T {
    const header = response?.header;
    if (header === undefined) return response;
    header.clusterId = this.#identity.clusterId;
    header.memberId = this.#identity.memberId;
    header.raftTerm = this.#raft.term;
    return response;
  }
}
