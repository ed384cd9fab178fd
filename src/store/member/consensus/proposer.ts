import { ConfetdError, etcdError, messageOf, type Thenable } from '../../../lib/index.ts';
import type { Clock, Log } from '../../../lib/io/index.ts';
import { AlarmRequest_AlarmAction, AlarmType } from '../../../proto/generated/etcd_rpc.ts';
import type { MemberChange } from '../../../proto/generated/member.ts';
import type { MembersChanged } from '../../../proto/generated/peer.ts';
import { INTERNAL_PRINCIPAL, type Principal } from '../../auth/index.ts';
import { toConfChange } from '../../cluster/index.ts';
import type { ConfChangeRejection, RawNode } from '../../raft/index.ts';
import type { Alarms } from '../apply/alarms.ts';
import { mayGrow } from '../apply/apply.ts';
import type { DiskMonitor } from '../directory/disk-monitor.ts';
import type { DiskReserve } from '../directory/disk-reserve.ts';
import { type RequestKind, requestBytes } from '../log/entry-codec.ts';
import { type PendingProposals, proposalError } from './proposals.ts';
import type { Quota } from './quota.ts';
import type { RaftLoop } from './raft-loop.ts';

/** As in etcd, new requests are rejected while more entries than this are committed but not applied. */
const MAX_APPLY_BACKLOG = 5_000;
/** Maximum number and total size of requests in progress. Further ones are rejected with etcd's `too many requests`. */
const MAX_PROPOSALS = 20_000;
const MAX_PROPOSAL_BYTES = 256 * 1024 * 1024;

/** A request that a background task proposes. */
export interface BackgroundRequest {
  /** Completes the log message "could not …". */
  readonly action: string;
  readonly kind: RequestKind;
  /** Whether the request is valid only in the current term; see {@link Proposer.proposeAsLeader}. */
  readonly asLeader?: boolean;
  /** Called when the request was applied or has failed. */
  readonly onSettled: () => void;
}

export interface ProposerDeps {
  readonly self: bigint;
  readonly options: { readonly maxRequestBytes: number };
  readonly clock: Clock;
  readonly log: Log;
  readonly raft: Pick<RawNode, 'term'>;
  readonly loop: Pick<RaftLoop, 'backlog' | 'proposeConfChange' | 'wake'>;
  readonly proposals: PendingProposals;
  readonly quota: Pick<Quota, 'admits'>;
  readonly alarms: Pick<Alarms, 'raised'>;
  readonly reserve: Pick<DiskReserve, 'isShort'>;
  readonly diskMonitor: Pick<DiskMonitor, 'describeFull'>;
  /** Why the member can't apply entries; undefined if it can. */
  readonly stall: { readonly cause: string | undefined };
}

/** The entry point for writes: checks a request against the limits and the quota, and proposes it to raft. */
export class Proposer {
  readonly #deps: ProposerDeps;
  #stopped = false;
  #isRaisingAlarm = false;

  constructor(deps: ProposerDeps) {
    this.#deps = deps;
  }

  /** From now on every new request fails. Requests in progress aren't affected. */
  stop(): void {
    this.#stopped = true;
  }

  /** Proposes a request. The result is the response from applying it on this member, with a complete header. */
  propose<T>(kind: RequestKind, principal = INTERNAL_PRINCIPAL): Thenable<T> {
    return this.#submit(kind, principal, 0);
  }

  /**
   * Like {@link propose}, for decisions that this member makes as the leader of its term. The request fails instead of
   * being passed to another leader.
   */
  proposeAsLeader<T>(kind: RequestKind): Thenable<T> {
    return this.#submit(kind, INTERNAL_PRINCIPAL, this.#deps.raft.term);
  }

  /** Proposes a request without awaiting it. A failure is only logged: the task retries when it runs next. */
  proposeInBackground({ action, kind, asLeader = false, onSettled }: BackgroundRequest): void {
    const proposed = asLeader ? this.proposeAsLeader(kind) : this.propose(kind);
    proposed.then(onSettled, (error) => {
      if (!this.#stopped) this.#deps.log.warn({}, `could not ${action}: ${messageOf(error)}`);
      onSettled();
    });
  }

  /** Proposes a membership change; only a leader can do that. The result has the members after it. */
  changeMembers(change: MemberChange): Thenable<MembersChanged> {
    const { proposals, loop, clock, raft } = this.#deps;
    const proposal = proposals.registerSent(raft.term, clock.monotonicMs());
    const rejection = loop.proposeConfChange(toConfChange({ ...change, id: proposals.idOf(proposal) }));
    if (rejection !== undefined) proposals.fail(proposal, confChangeError(rejection));
    return proposal as Thenable<MembersChanged>;
  }

  #submit<T>(kind: RequestKind, principal: Principal, requiredTerm: number): Thenable<T> {
    const { proposals, loop, quota, clock, options, stall, reserve, diskMonitor } = this.#deps;
    if (this.#stopped) return Promise.reject(etcdError('stopped'));
    // The member's own tasks may wait: they would repeat a rejected request at once.
    if (stall.cause !== undefined && principal !== INTERNAL_PRINCIPAL)
      return Promise.reject(new ConfetdError('unavailable', stall.cause));
    // What is left of the disk is for the requests that free space.
    if (principal !== INTERNAL_PRINCIPAL && reserve.isShort() && mayGrow(kind)) {
      const message = `${diskMonitor.describeFull('reserve')}, so this member refuses puts: free space there, or delete keys and run \`confetctl compaction --latest --physical\` and \`confetctl defrag\``;
      return Promise.reject(new ConfetdError('unavailable', message));
    }
    if (
      loop.backlog > MAX_APPLY_BACKLOG ||
      proposals.size >= MAX_PROPOSALS ||
      proposals.bytes >= MAX_PROPOSAL_BYTES
    ) {
      return Promise.reject(etcdError('tooManyRequests'));
    }
    const proposal = proposals.register(kind, principal, requiredTerm, clock);
    const { length } = proposal.data;
    // The ID and the origin in an entry don't count: they are longer than in etcd, whose requests must fit here too.
    if (length > options.maxRequestBytes && requestBytes(kind) > options.maxRequestBytes) {
      proposals.fail(proposal, etcdError('requestTooLarge'));
    } else if (!quota.admits(kind, length)) {
      proposals.fail(proposal, etcdError('noSpace'));
      this.#raiseNoSpace();
    } else {
      proposals.enqueue(proposal);
      loop.wake();
    }
    return proposal as Thenable<T>;
  }

  /** Once raised, the alarm stays until someone has freed space and disarms it. */
  #raiseNoSpace(): void {
    const { alarms, self, log } = this.#deps;
    const alarm = AlarmType.Nospace;
    if (
      this.#isRaisingAlarm ||
      alarms.raised.some((raised) => raised.alarm === alarm && raised.memberID === self)
    )
      return;
    this.#isRaisingAlarm = true;
    log.error(
      {},
      'the state has reached --quota-backend-bytes: puts are rejected on all members until the NOSPACE alarm is disarmed. Delete keys that are not needed and run `confetctl compaction --latest`, or restart all members with a larger --quota-backend-bytes; then run `confetctl alarm disarm`',
    );
    const value = { action: AlarmRequest_AlarmAction.Activate, alarm, memberID: self };
    this.proposeInBackground({
      action: 'raise the NOSPACE alarm',
      kind: { $case: 'alarm', value },
      // If this fails, the next request that doesn't fit tries again.
      onSettled: () => {
        this.#isRaisingAlarm = false;
      },
    });
  }
}

function confChangeError(reason: ConfChangeRejection): ConfetdError {
  if (reason === 'a configuration change is pending') {
    return new ConfetdError('unavailable', 'another membership change is in progress: try again');
  }
  if (reason === 'no voter would be left') {
    return new ConfetdError('failed_precondition', 'etcdserver: the last voting member can not be removed');
  }
  return proposalError(reason);
}
