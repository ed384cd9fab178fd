import { ConfetdError, type Sliced } from '../../../lib/index.ts';
import type { Clock } from '../../../lib/io/index.ts';
import {
  MemberChange,
  type Request,
  type Requester,
  type RequestId,
} from '../../../proto/generated/member.ts';
import { ConfChange, ConfState, type Entry, EntryType } from '../../../proto/generated/raft.ts';
import type { AuthState } from '../../auth/index.ts';
import { listMembers } from '../../cluster/index.ts';
import type { Lessor } from '../../lease/index.ts';
import {
  CONF_STATE_ROW,
  DamagedStateError,
  isV2TtlLease,
  type Origin,
  type Store,
  type WriteTxn,
} from '../../mvcc/index.ts';
import type { RawNode } from '../../raft/index.ts';
import { requestedAction, type V2Stats } from '../../v2/index.ts';
import { decodeRequest, type RequestKind } from '../log/entry-codec.ts';
import type { Alarms } from './alarms.ts';
import { applyInSlices, applyRequest, mayBeLong, type SlicedKind } from './apply.ts';
import type { ApplyContext } from './context.ts';
import { applyMemberChange } from './membership.ts';
import type { OperationCounts } from './operation-counts.ts';
import type { ApplyAuthorizer } from './permissions.ts';

/** The result of an entry, for the member that proposed it. */
export interface ApplyResult {
  /** ID of the request; undefined if the entry contains none. */
  readonly id: RequestId | undefined;
  readonly response?: unknown;
  /** Set instead of `response` if the request was rejected. */
  readonly error?: ConfetdError;
  /** The list of members may have changed. */
  readonly membersChanged?: boolean;
  /** Who requested that change. */
  readonly requester?: Requester | undefined;
}

const NO_REQUEST: ApplyResult = { id: undefined };

/**
 * Rethrows what the other members wouldn't answer too, because the entry must then not count as applied: damage to this
 * member's state, and anything but a ConfetdError, which is a bug here or in the log.
 */
function asRequestError(error: unknown): ConfetdError {
  if (!(error instanceof ConfetdError) || error instanceof DamagedStateError) throw error;
  return error;
}

/** The author, time and message to record with the request's revision; undefined if the request doesn't contain them. */
function toOrigin({ id, origin }: Request): Origin | undefined {
  if (id === undefined || origin === undefined) return undefined;
  const { timeMs, user, certificate, account, byMember, message } = origin;
  return { timeMs, user, certificate, account, member: id.member, isInternal: byMember, message };
}

export interface EntryApplierDeps {
  readonly clock: Pick<Clock, 'yield'>;
  readonly raft: Pick<RawNode, 'applyConfChange'>;
  readonly store: Store;
  readonly lessor: Lessor;
  readonly alarms: Alarms;
  readonly auth: AuthState;
  readonly authorizer: Pick<ApplyAuthorizer, 'authorize'>;
  readonly proposals: { has(id: RequestId | undefined): boolean };
  readonly operations: Pick<OperationCounts, 'record'>;
  readonly v2Stats: Pick<V2Stats, 'record'>;
}

/** Applies committed entries to the state, one after another. */
export class EntryApplier {
  readonly #deps: EntryApplierDeps;

  constructor(deps: EntryApplierDeps) {
    this.#deps = deps;
  }

  /**
   * Applies one entry. A long entry, one that may touch any number of keys ({@link mayBeLong}), continues in later
   * iterations of the event loop, and no other may be applied until the promise resolves; it resolves to undefined if
   * the entry was abandoned because the state was closed or replaced. If this throws or rejects, the state can't be
   * trusted and the member must halt. An error that only concerns the request is part of the result.
   */
  apply(entry: Entry): ApplyResult | Promise<ApplyResult | undefined> {
    if (entry.type === EntryType.CONF_CHANGE) return this.#applyConfChange(entry);
    if (entry.data.length === 0) {
      this.#deps.store.skip(entry.index, entry.term);
      return NO_REQUEST;
    }
    const request = decodeRequest(entry.data);
    const { kind } = request;
    if (kind === undefined) {
      // Skipping it would let this member's state diverge from the others'.
      throw new ConfetdError(
        'data_dir',
        `entry ${entry.index} of the log was written by a newer confetd, and this version can't apply it: start a newer one with the same data directory`,
      );
    }
    const error = this.#authorize(kind, request.origin);
    if (error !== undefined) {
      this.#deps.store.skip(entry.index, entry.term);
      return { id: request.id, error };
    }
    return mayBeLong(kind) ? this.#applyLong(entry, request, kind) : this.#applyRequest(entry, request, kind);
  }

  #authorize(kind: RequestKind, origin: Request['origin']): ConfetdError | undefined {
    try {
      this.#deps.authorizer.authorize(kind, origin);
      return undefined;
    } catch (error) {
      return asRequestError(error);
    }
  }

  #applyRequest(entry: Entry, request: Request, kind: RequestKind): ApplyResult {
    const { id } = request;
    const txn = this.#deps.store.begin(toOrigin(request));
    let result: ApplyResult;
    try {
      result = { id, response: applyRequest(this.#context(txn, entry, id), kind) };
      this.#deps.operations.record(kind.$case, result.response);
    } catch (error) {
      result = { id, error: asRequestError(error) };
    }
    txn.end(entry.index, entry.term);
    if (kind.$case === 'auth') this.#deps.auth.load();
    return result;
  }

  #context(txn: WriteTxn, { index }: Entry, id: RequestId | undefined): ApplyContext {
    const { store, lessor, alarms, auth, proposals } = this.#deps;
    return { store, lessor, alarms, auth, txn, index, isAwaited: proposals.has(id) };
  }

  #applyLong(
    entry: Entry,
    request: Request,
    kind: SlicedKind,
  ): ApplyResult | Promise<ApplyResult | undefined> {
    const txn = this.#deps.store.beginSliced(toOrigin(request));
    const slices = this.#slices(txn, entry, request.id, kind);
    const first = slices.next();
    return first.done === true ? first.value : this.#applyRemainingSlices(txn, slices);
  }

  async #applyRemainingSlices(txn: WriteTxn, slices: Sliced<ApplyResult>): Promise<ApplyResult | undefined> {
    for (;;) {
      await this.#deps.clock.yield();
      if (txn.isAbandoned) return undefined;
      const next = slices.next();
      if (next.done === true) return next.value;
    }
  }

  *#slices(txn: WriteTxn, entry: Entry, id: RequestId | undefined, kind: SlicedKind): Sliced<ApplyResult> {
    let result: ApplyResult;
    try {
      result = { id, response: yield* applyInSlices(this.#context(txn, entry, id), kind) };
      this.#deps.operations.record(kind.$case, result.response);
    } catch (error) {
      result = { id, error: asRequestError(error) };
    }
    this.#countV2(kind, result.error === undefined);
    yield* txn.writeEventRows();
    txn.end(entry.index, entry.term);
    if (kind.$case === 'auth') this.#deps.auth.load();
    return result;
  }

  #countV2(kind: SlicedKind, succeeded: boolean): void {
    const { v2Stats } = this.#deps;
    if (kind.$case === 'v2') v2Stats.record(requestedAction(kind.value), succeeded);
    else if (kind.$case === 'leaseRevoke' && isV2TtlLease(kind.value.ID)) v2Stats.record('expire', succeeded);
  }

  #applyConfChange(entry: Entry): ApplyResult {
    const { store, raft } = this.#deps;
    const change = ConfChange.decode(entry.data);
    const txn = store.begin();
    const { accepted, member, error } = applyMemberChange(txn, change);
    // Raft must see a rejected change too, as a no-op.
    const confState = raft.applyConfChange(accepted);
    txn.table('meta').put(CONF_STATE_ROW, ConfState.encode(confState).finish());
    const members = listMembers(txn.table('members'));
    txn.end(entry.index, entry.term);
    const { id, requester } = MemberChange.decode(change.context);
    return error === undefined
      ? { id, response: { member, members }, membersChanged: true, requester }
      : { id, error, membersChanged: true };
  }
}
