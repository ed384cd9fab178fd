import { AssertionError, etcdError, runToCompletion, type Sliced, unreachable } from '../../../lib/index.js';
import {
  AlarmType,
  type CompactionRequest,
  type CompactionResponse,
  type RequestOp,
  type ResponseHeader,
  type TxnRequest,
} from '../../../proto/generated/etcd_rpc.js';
import {
  type ClusterVersion,
  type MemberAttributes,
  V2Request_Kind,
} from '../../../proto/generated/member.js';
import { getMember, putMember } from '../../cluster/index.js';
import { applyChange } from '../../v2/index.js';
import type { RequestKind } from '../log/entry-codec.js';
import { applyDowngrade } from './cluster-version.js';
import type { ApplyContext } from './context.js';
import { revisionHeader } from './convert.js';
import { applyDeleteRange, applyPut, applyRange } from './kv.js';
import { applyLeaseGrant, applyLeaseRevoke } from './lease.js';
import { applyTxn, hasRanges } from './txn.js';

/** Row of table `meta`: the version that every member of the cluster understands. */
export const CLUSTER_VERSION_ROW = 'clusterVersion';

/** Whether the work of a request is limited only by the size of the state, so that it may take many turns. */
export function mayBeLong(kind: RequestKind): kind is LongKind {
  if (!isSliced(kind)) return false;
  if (kind.$case === 'leaseRevoke' || kind.$case === 'v2') return true;
  // It concerns all users that have the role.
  if (kind.$case === 'auth') return kind.value.change?.$case === 'roleDelete';
  return kind.$case === 'txn' ? hasRanges(kind.value) : kind.value.rangeEnd.length > 0;
}

function isSliced(kind: RequestKind): kind is LongKind {
  return (
    kind.$case === 'range' ||
    kind.$case === 'deleteRange' ||
    kind.$case === 'txn' ||
    kind.$case === 'leaseRevoke' ||
    kind.$case === 'v2' ||
    kind.$case === 'auth'
  );
}

/** Kinds that are applied in slices. */
export type LongKind = Extract<
  RequestKind,
  { $case: 'range' | 'deleteRange' | 'txn' | 'leaseRevoke' | 'v2' | 'auth' }
>;

export interface AppliedAuthChange {
  readonly header: ResponseHeader;
  /** The index of the entry in the log. */
  readonly index: number;
}

/** Like {@link applyRequest}, but in slices. */
export function* applyInSlices(context: ApplyContext, kind: LongKind): Sliced<unknown> {
  refuseWhileAlarmed(context, kind);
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
 * Applies one request completely in this turn and returns its response. Throws a ConfetdError if the state doesn't
 * allow the request; then nothing has changed. After any other exception the state can't be trusted any more.
 */
export function applyRequest(context: ApplyContext, kind: RequestKind): unknown {
  if (isSliced(kind)) return runToCompletion(applyInSlices(context, kind));
  refuseWhileAlarmed(context, kind);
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
    case 'downgrade':
      return applyDowngrade(context, kind.value);
    default:
      // Written by a newer member. Skipping it would let this member's state diverge from the others'.
      throw new AssertionError(
        'the log holds a request that this version does not know: upgrade this member',
      );
  }
}

/** The history is unreadable once apply returns; `physical` resolves when it has been deleted from the disk too. */
export interface AppliedCompaction {
  readonly physical: Promise<void>;
  readonly response: CompactionResponse;
}

function applyCompaction({ txn }: ApplyContext, { revision }: CompactionRequest): AppliedCompaction {
  const physical = txn.compact(revision);
  return { physical, response: { header: revisionHeader(txn.revision) } };
}

/** NOSPACE blocks everything that may grow the state, CORRUPT everything that reads or writes keys (as in etcd). */
function refuseWhileAlarmed({ alarms }: ApplyContext, kind: RequestKind): void {
  if (alarms.raised.length === 0) return;
  const kv = ['put', 'range', 'deleteRange', 'txn', 'compaction', 'leaseGrant', 'leaseRevoke', 'v2'];
  if (alarms.isRaised(AlarmType.Corrupt) && kv.includes(kind.$case)) throw etcdError('corrupt');
  if (alarms.isRaised(AlarmType.Nospace) && mayGrow(kind)) throw etcdError('noSpace');
}

/** Whether a request may add to the state. */
export function mayGrow(kind: RequestKind): boolean {
  if (kind.$case === 'put' || kind.$case === 'leaseGrant') return true;
  if (kind.$case === 'v2') return kind.value.kind !== V2Request_Kind.DELETE;
  return kind.$case === 'txn' && mayPut(kind.value);
}

/** Whether any branch of a transaction puts. */
function mayPut({ success, failure }: TxnRequest): boolean {
  return success.some(puts) || failure.some(puts);
}

function puts({ request }: RequestOp): boolean {
  return request?.$case === 'requestTxn' ? mayPut(request.value) : request?.$case === 'requestPut';
}

function applyMemberAttributes(context: ApplyContext, attributes: MemberAttributes): undefined {
  const rows = context.txn.table('members');
  const member = getMember(rows, attributes.member);
  // If the member was removed in the meantime, it stays removed.
  if (member !== undefined) {
    putMember(rows, { ...member, name: attributes.name, clientUrls: attributes.clientUrls });
  }
  return undefined;
}

function applyClusterVersion(context: ApplyContext, { version }: ClusterVersion): undefined {
  context.txn.table('meta').put(CLUSTER_VERSION_ROW, Buffer.from(version));
  return undefined;
}
