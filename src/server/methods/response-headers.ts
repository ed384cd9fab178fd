import { type ResponseHeader, WatchResponse } from '../../proto/generated/etcd_rpc.ts';
import type { MemberService } from '../../store/index.ts';

type HeaderSource = Pick<MemberService, 'identity' | 'revision' | 'term' | 'appliedIndex'>;

const NO_FIELDS = WatchResponse.fromPartial({});

/** Creates the headers of responses that the member doesn't create itself. */
export class ResponseHeaders {
  readonly #member: HeaderSource;
  #encodedFor = { revision: -1, term: -1 };
  #encoded: Buffer = Buffer.alloc(0);

  constructor(member: HeaderSource) {
    this.#member = member;
  }

  get revision(): number {
    return this.#member.revision;
  }

  now(): ResponseHeader {
    return this.at(this.#member.revision);
  }

  /** Revision 0 omits the field, as the cluster service does. */
  at(revision: number): ResponseHeader {
    const { identity, term } = this.#member;
    return { clusterId: identity.clusterId, memberId: identity.memberId, revision, raftTerm: term };
  }

  /**
   * A WatchResponse that has only this header, encoded. The buffer is shared by the responses of many watchers and must
   * not be modified.
   */
  encoded(revision: number): Buffer {
    const { term } = this.#member;
    if (revision !== this.#encodedFor.revision || term !== this.#encodedFor.term) {
      this.#encoded = WatchResponse.encode({ ...NO_FIELDS, header: this.at(revision) }).finish();
      this.#encodedFor = { revision, term };
    }
    return this.#encoded;
  }

  /** The HTTP headers of etcd's v2 keys API. */
  v2Keys(index = this.#member.revision): Readonly<Record<string, string>> {
    const { appliedIndex, term } = this.#member;
    return {
      'X-Etcd-Index': String(index),
      'X-Raft-Index': String(appliedIndex),
      'X-Raft-Term': String(term),
    };
  }

  /** The ID of the cluster in hex, as the v2 API reports it. */
  get clusterId(): string {
    return this.#member.identity.clusterId.toString(16);
  }
}
