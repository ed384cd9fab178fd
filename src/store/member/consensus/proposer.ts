import type { Thenable } from '../../../lib/index.js';
import { etcdError, messageOf } from '../../../lib/index.js';
import { AlarmRequest_AlarmAction, AlarmType } from '../../../proto/generated/etcd_rpc.js';
import type { MemberChange } from '../../../proto/generated/member.js';
import type { MembersChanged } from '../../../proto/generated/peer.js';
import { type Author, BY_MEMBER } from '../../auth/index.js';
import type { Core } from '../core.js';
import type { RequestKind } from '../log/entry-codec.js';
import { confChangeRefusal, toConfChange } from '../log/member-changes.js';
import type { Quota } from './quota.js';
import type { RaftLoop } from './raft-loop.js';

/** As in etcd, new requests are refused while more entries than this are committed but not applied. */
const MAX_APPLY_BACKLOG = 5_000;
/** Maximum number and total size of requests in progress. Clients that send more get the error to slow down. */
const MAX_PROPOSALS = 20_000;
const MAX_PROPOSAL_BYTES = 256 * 1024 * 1024;

export interface ProposerParts extends Core {
  readonly loop: RaftLoop;
  readonly quota: Quota;
}

/** A request that the member makes on its own. */
export interface OwnRequest {
  /** For the log message "could not …". */
  readonly what: string;
  readonly kind: RequestKind;
  /** Whether the request is void once another member leads. */
  readonly asLeader?: boolean;
  /** Called when the request was applied or has failed. */
  readonly ended: () => void;
}

/** Proposes requests that are within the limits and the quota. */
export class Proposer {
  readonly #parts: ProposerParts;
  #stopped = false;
  #raising = false;

  constructor(parts: ProposerParts) {
    this.#parts = parts;
  }

  /** From now on every new request fails. Requests in progress aren't affected. */
  stop(): void {
    this.#stopped = true;
  }

  /** Proposes a request. The result is what apply returned here, with a complete header. */
  propose<T>(kind: RequestKind, author = BY_MEMBER): Thenable<T> {
    return this.#submit(kind, author, 0);
  }

  /**
   * Like {@link propose}, for decisions that this member makes as the leader of its term: they are void once another
   * leads.
   */
  proposeAsLeader<T>(kind: RequestKind): Thenable<T> {
    return this.#submit(kind, BY_MEMBER, this.#parts.raft.term);
  }

  /** Logs a failure. The caller tries again the next time the duty is due. */
  attempt({ what, kind, asLeader = false, ended }: OwnRequest): void {
    const proposed = asLeader ? this.proposeAsLeader(kind) : this.propose(kind);
    proposed.then(ended, (error) => {
      if (!this.#stopped) this.#parts.log.warn({}, `could not ${what}: ${messageOf(error)}`);
      ended();
    });
  }

  /** Proposes a membership change; only a leader can do that. The result has the members after it. */
  changeMembers(change: MemberChange): Thenable<MembersChanged> {
    const { proposals, loop, clock, raft } = this.#parts;
    const proposal = proposals.registerSent(raft.term, clock.monotonicMs());
    const refused = loop.proposeConfChange(toConfChange({ ...change, id: proposals.idOf(proposal) }));
    if (refused !== undefined) proposals.refuse(proposal, confChangeRefusal(refused));
    return proposal;
  }

  #submit<T>(kind: RequestKind, author: Author, boundTo: number): Thenable<T> {
    const { proposals, loop, quota, clock, options } = this.#parts;
    if (this.#stopped) return Promise.reject(etcdError('stopped'));
    if (
      loop.backlog > MAX_APPLY_BACKLOG ||
      proposals.size >= MAX_PROPOSALS ||
      proposals.bytes >= MAX_PROPOSAL_BYTES
    ) {
      return Promise.reject(etcdError('tooManyRequests'));
    }
    const proposal = proposals.register(kind, author, boundTo, clock);
    const { length } = proposal.data;
    if (length > options.maxRequestBytes) {
      proposals.refuse(proposal, etcdError('requestTooLarge'));
    } else if (!quota.admits(kind, length)) {
      proposals.refuse(proposal, etcdError('noSpace'));
      this.#raiseNoSpace();
    } else {
      proposals.queue(proposal);
      loop.wake();
    }
    return proposal;
  }

  /** Once raised, the alarm stays until someone has freed space and disarms it. */
  #raiseNoSpace(): void {
    const { alarms, self, log } = this.#parts;
    const alarm = AlarmType.Nospace;
    if (this.#raising || alarms.raised.some((raised) => raised.alarm === alarm && raised.memberID === self))
      return;
    this.#raising = true;
    log.error(
      {},
      'the state has reached --quota-backend-bytes: puts are refused on all members until the NOSPACE alarm is disarmed. Delete keys that are not needed and run `confetctl compaction --latest`, or restart all members with a larger --quota-backend-bytes; then run `confetctl alarm disarm`',
    );
    const value = { action: AlarmRequest_AlarmAction.Activate, alarm, memberID: self };
    this.attempt({
      what: 'raise the NOSPACE alarm',
      kind: { $case: 'alarm', value },
      // If this fails, the next request that doesn't fit tries again.
      ended: () => {
        this.#raising = false;
      },
    });
  }
}
