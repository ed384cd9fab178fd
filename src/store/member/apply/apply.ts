import {
  AssertionError,
  ConfetdError,
  etcdError,
  runToCompletion,
  type Sliced,
  unreachable,
} from '../../../lib/index.ts';
import {
  AlarmType,
  type CompactionRequest,
  type CompactionResponse,
  type LeaseGrantRequest,
  type LeaseGrantResponse,
  type LeaseRevokeRequest,
  type LeaseRevokeResponse,
  type RequestOp,
  type ResponseHeader,
  type TxnRequest,
} from '../../../proto/generated/etcd_rpc.ts';
import { V2Request_Kind } from '../../../proto/generated/member.ts';
import { FROZEN_ALARM } from '../../../proto/index.ts';
import { isV2TtlLease } from '../../mvcc/index.ts';
import { applyChange, expireNode } from '../../v2/index.ts';
import type { RequestKind } from '../log/entry-codec.ts';
import { applyClusterVersion } from './cluster-version.ts';
import type { ApplyContext } from './context.ts';
import { revisionHeader } from './convert.ts';
import { applyDeleteRange, applyPut, applyRange } from './kv.ts';
import { applyMemberAttributes } from './membership.ts';
import { applyTxn, countDeletions, hasRanges } from './txn.ts';

/** The kinds of request that can be applied in time slices, between which the event loop runs. */
export type SlicedKind = Extract<
  RequestKind,
  { $case: 'range' | 'deleteRange' | 'txn' | 'leaseRevoke' | 'v2' | 'auth' }
>;

export interface AppliedAuthChange {
  readonly header: ResponseHeader;
  /** The index of the entry in the log. */
  readonly index: number;
}

/**
 * Whether the work of a request is limited only by the size of the state, so that it may take many iterations of the
 * event loop.
 */
export function mayBeLong(kind: RequestKind): kind is SlicedKind {
  if (!isSliced(kind)) return false;
  if (kind.$case === 'leaseRevoke' || kind.$case === 'v2') return true;
  // Deleting a role updates every user that has it.
  if (kind.$case === 'auth') return kind.value.change?.$case === 'roleDelete';
  if (kind.$case !== 'txn') return kind.value.rangeEnd.length > 0;
  // Only the buffer of a long entry can delete keys without holding their values.
  return hasRanges(kind.value) || countDeletions(kind.value) > 1;
}

function isSliced(kind: RequestKind): kind is SlicedKind {
  return (
    kind.$case === 'range' ||
    kind.$case === 'deleteRange' ||
    kind.$case === 'txn' ||
    kind.$case === 'leaseRevoke' ||
    kind.$case === 'v2' ||
    kind.$case === 'auth'
  );
}

/** Like {@link applyRequest}, but in time slices. */
export function* applyInSlices(context: ApplyContext, kind: SlicedKind): Sliced<unknown> {
  rejectIfAlarmed(context, kind);
  switch (kind.$case) {
    case 'range':
      return yield* applyRange(context, kind.value);
    case 'deleteRange':
      return yield* applyDeleteRange(context, kind.value);
    case 'txn':
      return yield* applyTxn(context, kind.value);
    case 'leaseRevoke':
      return yield* applyLeaseRevoke(context, kind.value);
    case 'v2':
      return yield* applyChange(context, kind.value);
    case 'auth':
      yield* context.auth.apply(context.txn, kind.value, context.index);
      return {
        header: revisionHeader(context.txn.revision),
        index: context.index,
      } satisfies AppliedAuthChange;
    default:
      return unreachable(kind);
  }
}

/**
 * Applies one request synchronously and returns its response. Throws a ConfetdError if the state doesn't allow the
 * request; then nothing has changed. After any other exception the state can't be trusted any more.
 */
export function applyRequest(context: ApplyContext, kind: RequestKind): unknown {
  if (isSliced(kind)) return runToCompletion(applyInSlices(context, kind));
  rejectIfAlarmed(context, kind);
  switch (kind.$case) {
    case 'put':
      return applyPut(context, kind.value);
    case 'compaction':
      return applyCompaction(context, kind.value);
    case 'leaseGrant':
      return applyLeaseGrant(context, kind.value);
    case 'alarm':
      return {
        header: revisionHeader(context.txn.revision),
        alarms: context.alarms.apply(context.txn.table('alarms'), kind.value),
      };
    case 'memberAttributes':
      return applyMemberAttributes(context, kind.value);
    case 'clusterVersion':
      return applyClusterVersion(context, kind.value);
    default:
      // A newer member wrote this request. Skipping it would let this member's state diverge from the others'.
      throw new AssertionError(
        'the log contains a request that this version does not know: upgrade this member',
      );
  }
}

/** The history is unreadable once apply returns; `physical` resolves when it has been deleted from the disk too. */
export interface AppliedCompaction {
  readonly physical: Promise<void>;
  readonly response: CompactionResponse;
}

function applyCompaction({ txn, store }: ApplyContext, { revision }: CompactionRequest): AppliedCompaction {
  // A program that keeps the last N revisions may ask for 0 while the store is young, which etcd accepts.
  const hasNoEffect = revision === 0 && store.compactedRevision === 0;
  const physical = hasNoEffect ? Promise.resolve() : txn.compact(revision);
  return { physical, response: { header: revisionHeader(txn.revision) } };
}

/**
 * NOSPACE blocks everything that may grow the state, CORRUPT everything that reads or writes keys (as in etcd), and FROZEN
 * every change that its final snapshot would lack.
 */
function rejectIfAlarmed({ alarms }: ApplyContext, kind: RequestKind): void {
  if (alarms.raised.length === 0) return;
  const keyRequests = ['put', 'range', 'deleteRange', 'txn', 'compaction', 'leaseGrant', 'leaseRevoke', 'v2'];
  if (alarms.isRaised(AlarmType.Corrupt) && keyRequests.includes(kind.$case)) throw etcdError('corrupt');
  if (alarms.isRaised(FROZEN_ALARM) && changesData(kind)) {
    throw new ConfetdError(
      'failed_precondition',
      'confetd: the store is frozen, because it is being moved: try again afterwards, or give up the move with `confetctl alarm disarm`',
    );
  }
  if (alarms.isRaised(AlarmType.Nospace) && mayGrow(kind)) throw etcdError('noSpace');
}

/** Whether a request may change keys, leases or users. Logins and the reset of root's password are needed to disarm. */
function changesData(kind: RequestKind): boolean {
  if (kind.$case === 'auth') return !['tokenGrant', 'rootPassword'].includes(kind.value.change?.$case ?? '');
  return ['put', 'deleteRange', 'txn', 'leaseGrant', 'leaseRevoke', 'v2'].includes(kind.$case);
}

/** Whether a request may add to the state. */
export function mayGrow(kind: RequestKind): boolean {
  if (kind.$case === 'put' || kind.$case === 'leaseGrant') return true;
  if (kind.$case === 'v2') return kind.value.kind !== V2Request_Kind.DELETE;
  return kind.$case === 'txn' && mayPut(kind.value);
}

/** Whether any branch of a transaction puts. */
function mayPut({ success, failure }: TxnRequest): boolean {
  return success.some(containsPut) || failure.some(containsPut);
}

function containsPut({ request }: RequestOp): boolean {
  return request?.$case === 'requestTxn' ? mayPut(request.value) : request?.$case === 'requestPut';
}

/** The proposer has already chosen the ID, if the client didn't, and raised the TTL to its minimum. */
function applyLeaseGrant(context: ApplyContext, request: LeaseGrantRequest): LeaseGrantResponse {
  context.lessor.grant(context.txn, request.ID, request.TTL);
  return { header: revisionHeader(context.txn.revision), ID: request.ID, TTL: request.TTL, error: '' };
}

/** Deletes the lease and its keys, in sorted order and in one revision. */
function* applyLeaseRevoke(context: ApplyContext, request: LeaseRevokeRequest): Sliced<LeaseRevokeResponse> {
  if (isV2TtlLease(request.ID)) yield* expireNode(context, request.ID);
  else yield* context.lessor.revoke(context.txn, request.ID);
  return { header: revisionHeader(context.txn.revision) };
}
