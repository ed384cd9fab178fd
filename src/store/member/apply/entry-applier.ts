import type { Sliced } from '../../../lib/index.js';
import { ConfetdError } from '../../../lib/index.js';
import {
  MemberChange,
  type Request,
  type Requester,
  type RequestId,
} from '../../../proto/generated/member.js';
import { ConfChange, ConfState, type Entry, EntryType } from '../../../proto/generated/raft.js';
import { listMembers } from '../../cluster/index.js';
import type { Origin, WriteTxn } from '../../mvcc/index.js';
import { CONF_STATE_ROW, isTtlLease } from '../../mvcc/index.js';
import { requestedAction } from '../../v2/index.js';
import type { Core } from '../core.js';
import { decodeRequest, type RequestKind } from '../log/entry-codec.js';
import { applyInSlices, applyRequest, type LongKind, mayBeLong } from './apply.js';
import type { ApplyContext } from './context.js';
import { applyMemberChange } from './membership.js';
import type { AppliedPermissions } from './permissions.js';

export interface EntryApplierParts extends Core {
  readonly permissions: AppliedPermissions;
}

/** The outcome of an entry, for the member that proposed it. */
export interface Applied {
  /** ID of the request; undefined if the entry held none. */
  readonly id: RequestId | undefined;
  readonly response?: unknown;
  readonly refused?: ConfetdError;
  /** The list of members may have changed. */
  readonly membersChanged?: boolean;
  /** Who asked for that change. */
  readonly requester?: Requester | undefined;
}

const NO_REQUEST: Applied = { id: undefined };

/** Any other exception is a defect, here or in the log: the entry must not count as applied. */
function refusalOf(error: unknown): ConfetdError {
  if (!(error instanceof ConfetdError)) throw error;
  return error;
}

/** Undefined for entries of versions that didn't record it. */
function originOf({ id, origin }: Request): Origin | undefined {
  if (id === undefined || origin === undefined) return undefined;
  const { timeMs, user, certificate, byMember } = origin;
  return { timeMs, user, certificate, member: id.member, byMember };
}

/** Applies committed entries to the state, one after another. */
export class EntryApplier {
  readonly #parts: EntryApplierParts;

  constructor(parts: EntryApplierParts) {
    this.#parts = parts;
  }

  /**
   * Applies one entry. A long entry continues in further turns, and no other may be applied until the promise resolves;
   * it resolves to undefined if the entry was abandoned because the state was closed or replaced. If this throws or
   * rejects, the state can't be trusted and the member must halt. An error that only concerns the request is part of
   * the result.
   */
  apply(entry: Entry): Applied | Promise<Applied | undefined> {
    if (entry.type === EntryType.CONF_CHANGE) return this.#applyConfChange(entry);
    if (entry.data.length === 0) {
      this.#parts.store.skip(entry.index, entry.term);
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
    const refused = this.#refusal(kind, request.origin);
    if (refused !== undefined) {
      this.#parts.store.skip(entry.index, entry.term);
      return { id: request.id, refused };
    }
    return mayBeLong(kind) ? this.#applyLong(entry, request, kind) : this.#applyRequest(entry, request, kind);
  }

  #refusal(kind: RequestKind, origin: Request['origin']): ConfetdError | undefined {
    try {
      this.#parts.permissions.confirm(kind, origin);
      return undefined;
    } catch (error) {
      return refusalOf(error);
    }
  }

  #applyRequest(entry: Entry, request: Request, kind: RequestKind): Applied {
    const { id } = request;
    const txn = this.#parts.store.begin(originOf(request));
    let applied: Applied;
    try {
      applied = { id, response: applyRequest(this.#context(txn, entry), kind) };
    } catch (error) {
      applied = { id, refused: refusalOf(error) };
    }
    txn.end(entry.index, entry.term);
    if (kind.$case === 'auth') this.#parts.auth.load();
    return applied;
  }

  #context(txn: WriteTxn, { index }: Entry): ApplyContext {
    const { store, lessor, alarms, auth } = this.#parts;
    return { store, lessor, alarms, auth, txn, index };
  }

  #applyLong(entry: Entry, request: Request, kind: LongKind): Applied | Promise<Applied | undefined> {
    const txn = this.#parts.store.beginSliced(originOf(request));
    const slices = this.#slices(txn, entry, request.id, kind);
    const first = slices.next();
    return first.done === true ? first.value : this.#goOn(txn, slices);
  }

  async #goOn(txn: WriteTxn, slices: Sliced<Applied>): Promise<Applied | undefined> {
    for (;;) {
      await this.#parts.clock.yield();
      if (txn.isAbandoned) return undefined;
      const next = slices.next();
      if (next.done === true) return next.value;
    }
  }

  *#slices(txn: WriteTxn, entry: Entry, id: RequestId | undefined, kind: LongKind): Sliced<Applied> {
    let applied: Applied;
    try {
      applied = { id, response: yield* applyInSlices(this.#context(txn, entry), kind) };
    } catch (error) {
      applied = { id, refused: refusalOf(error) };
    }
    this.#countV2(kind, applied.refused === undefined);
    yield* txn.writeEventRows();
    txn.end(entry.index, entry.term);
    if (kind.$case === 'auth') this.#parts.auth.load();
    return applied;
  }

  #countV2(kind: LongKind, succeeded: boolean): void {
    const { v2Counts } = this.#parts;
    if (kind.$case === 'v2') v2Counts.record(requestedAction(kind.value), succeeded);
    else if (kind.$case === 'leaseRevoke' && isTtlLease(kind.value.ID)) v2Counts.record('expire', succeeded);
  }

  #applyConfChange(entry: Entry): Applied {
    const { store, raft } = this.#parts;
    const change = ConfChange.decode(entry.data);
    const txn = store.begin();
    const { accepted, member, refused } = applyMemberChange(txn, change);
    // Raft must see a refused change too, as one that changes nothing.
    const confState = raft.applyConfChange(accepted);
    txn.table('meta').put(CONF_STATE_ROW, ConfState.encode(confState).finish());
    const members = listMembers(txn.table('members'));
    txn.end(entry.index, entry.term);
    const { id, requester } = MemberChange.decode(change.context);
    return refused === undefined
      ? { id, response: { member, members }, membersChanged: true, requester }
      : { id, refused, membersChanged: true };
  }
}
