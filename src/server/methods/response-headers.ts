import type { ResponseHeader } from '../../proto/generated/etcd_rpc.js';
import type { MemberService } from '../../store/index.js';
import { encodeHeader } from '../grpc/services/watch/encoding.js';

type Source = Pick<MemberService, 'identity' | 'revision' | 'term' | 'appliedIndex'>;

/** Creates the headers of responses that the member doesn't create itself. */
export class ResponseHeaders {
  readonly #member: Source;
  #encodedOf = { revision: -1, term: -1 };
  #encoded: Buffer = Buffer.alloc(0);

  constructor(member: Source) {
    this.#member = member;
  }

  now(): ResponseHeader {
    return this.at(this.#member.revision);
  }

  /** Revision 0 omits the field, as the cluster service does. */
  at(revision: number): ResponseHeader {
    const { identity, term } = this.#member;
    return { clusterId: identity.clusterId, memberId: identity.memberId, revision, raftTerm: term };
  }

  /** The same header, encoded. The buffer is shared by the responses of many watchers and must not be modified. */
  encoded(revision: number): Buffer {
    const { term } = this.#member;
    if (revision !== this.#encodedOf.revision || term !== this.#encodedOf.term) {
      this.#encoded = encodeHeader(this.at(revision));
      this.#encodedOf = { revision, term };
    }
    return this.#encoded;
  }

  /** The HTTP headers of etcd's v2 keys API. */
  ofKeys(index = this.#member.revision): Readonly<Record<string, string>> {
    const { appliedIndex, term } = this.#member;
    return {
      'X-Etcd-Index': String(index),
      'X-Raft-Index': String(appliedIndex),
      'X-Raft-Term': String(term),
    };
  }

  /** The ID of the cluster, in the format of the v2 API. */
  get clusterId(): string {
    return this.#member.identity.clusterId.toString(16);
  }
}
