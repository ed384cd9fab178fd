import { type Interval, intervalOf, type Sliced, toByteString } from '../../../lib/index.ts';
import * as rpc from '../../../proto/generated/etcd_rpc.ts';
import { clientLease, type KeyValue, rangeQuery } from '../../mvcc/index.ts';
import type { ApplyContext, ReadContext } from './context.ts';
import { revisionHeader } from './convert.ts';
import { applyDelete, applyDeleteRange, applyGet, applyPut, applyRange, checkPut } from './kv.ts';

/** The most pairs, and bytes, that a comparison over a range holds at once. */
const COMPARED_PAGE = { limit: 1_000, maxBytes: 1024 * 1024 };

/** A transaction with its branches chosen, including those of nested transactions. */
interface TxnPath {
  readonly succeeded: boolean;
  readonly operations: readonly rpc.RequestOp[];
  /** For each operation; undefined unless it is a transaction. */
  readonly nested: readonly (TxnPath | undefined)[];
}

/**
 * Applies a transaction: first all comparisons, including nested ones, then all checks, then the operations. So a
 * rejected transaction has no effect.
 */
export function* applyTxn(context: ApplyContext, request: rpc.TxnRequest): Sliced<rpc.TxnResponse> {
  const path = yield* choosePath(context, request);
  checkPath(context, path, []);
  const { succeeded, responses } = yield* execute(path, context, context);
  return { header: revisionHeader(context.txn.revision), succeeded, responses };
}

function* choosePath(context: ReadContext, request: rpc.TxnRequest): Sliced<TxnPath> {
  const succeeded = yield* evaluateCompares(context, request.compare);
  const operations = succeeded ? request.success : request.failure;
  const nested: (TxnPath | undefined)[] = [];
  for (const { request } of operations)
    nested.push(request?.$case === 'requestTxn' ? yield* choosePath(context, request.value) : undefined);
  return { succeeded, operations, nested };
}

/**
 * Checks in order, as etcd 3.6 does, so that the client gets the first error. (etcd 3.4 checks all puts before the
 * ranges.) `deleted` collects the ranges that the operations so far will delete.
 */
function checkPath(context: ApplyContext, { operations, nested }: TxnPath, deleted: Interval[]): void {
  for (const [position, { request }] of operations.entries()) {
    const inner = nested[position];
    if (inner !== undefined) checkPath(context, inner, deleted);
    if (request?.$case === 'requestPut') checkPut(context, request.value, deleted);
    if (request?.$case === 'requestDeleteRange')
      deleted.push(intervalOf(request.value.key, request.value.rangeEnd));
    // Ranges check their revision when they run, but a put may have taken effect by then.
    if (request?.$case === 'requestRange') context.store.checkRevision(request.value.revision);
  }
}

/** Runs the chosen branches and returns their responses, in order. A read-only transaction has no `writes`. */
function* execute(path: TxnPath, reads: ReadContext, writes?: ApplyContext): Sliced<rpc.TxnResponse> {
  const responses: rpc.ResponseOp[] = [];
  for (const operation of path.operations) {
    const { request } = operation;
    const nested = path.nested[responses.length];
    let response: rpc.ResponseOp['response'];
    if (nested !== undefined) {
      response = { $case: 'responseTxn', value: yield* execute(nested, reads, writes) };
    } else if (request?.$case === 'requestRange' && writes?.isAwaited === false) {
      response = { $case: 'responseRange', value: rpc.RangeResponse.fromPartial({}) };
    } else if (request?.$case === 'requestRange') {
      const value = spansRange(operation)
        ? yield* applyRange(reads, request.value)
        : applyGet(reads, request.value);
      response = { $case: 'responseRange', value };
    } else if (request?.$case === 'requestPut' && writes !== undefined) {
      response = { $case: 'responsePut', value: applyPut(writes, request.value) };
    } else if (request?.$case === 'requestDeleteRange' && writes !== undefined) {
      const value = spansRange(operation)
        ? yield* applyDeleteRange(writes, request.value)
        : applyDelete(writes, request.value);
      response = { $case: 'responseDeleteRange', value };
    }
    responses.push({ response });
  }
  return { header: revisionHeader(0), succeeded: path.succeeded, responses };
}

/** Runs a read-only transaction, without an entry in the log. Throws like its ranges. */
export function* readTxn(context: ReadContext, request: rpc.TxnRequest): Sliced<rpc.TxnResponse> {
  const { succeeded, responses } = yield* execute(yield* choosePath(context, request), context);
  return { header: revisionHeader(context.txn.revision), succeeded, responses };
}

/** Whether any part of a transaction concerns more than single keys, so that it may take long. */
export function hasRanges({ compare, success, failure }: rpc.TxnRequest): boolean {
  if (compare.some(({ rangeEnd }) => rangeEnd.length > 0)) return true;
  return success.some(spansRange) || failure.some(spansRange);
}

/** The number of deletions in all branches of a transaction. */
export function countDeletions({ success, failure }: rpc.TxnRequest): number {
  let count = 0;
  for (const { request } of [...success, ...failure]) {
    if (request?.$case === 'requestDeleteRange') count++;
    else if (request?.$case === 'requestTxn') count += countDeletions(request.value);
  }
  return count;
}

function spansRange({ request }: rpc.RequestOp): boolean {
  if (request === undefined || request.$case === 'requestPut') return false;
  return request.$case === 'requestTxn' ? hasRanges(request.value) : request.value.rangeEnd.length > 0;
}

/** Whether a read-only transaction may be served from the local state, without a read index. */
export function isSerializable(request: rpc.TxnRequest): boolean {
  return [...request.success, ...request.failure].every(({ request: operation }) => {
    if (operation?.$case === 'requestRange') return operation.value.serializable;
    return operation?.$case !== 'requestTxn' || isSerializable(operation.value);
  });
}

/** Whether a transaction can't change anything: then it is a read and isn't proposed. */
export function isReadOnly(request: rpc.TxnRequest): boolean {
  return [...request.success, ...request.failure].every(({ request: operation }) => {
    if (operation === undefined || operation.$case === 'requestRange') return true;
    return operation.$case === 'requestTxn' && isReadOnly(operation.value);
  });
}

/** Whether all comparisons of a transaction succeed. A comparison over a range must succeed for every key in it. */
function* evaluateCompares(context: ReadContext, compares: readonly rpc.Compare[]): Sliced<boolean> {
  for (const compare of compares) {
    const succeeded =
      compare.rangeEnd.length === 0
        ? compareKeyValue(compare, context.txn.get(toByteString(compare.key)))
        : yield* compareRange(context, compare);
    if (!succeeded) return false;
  }
  return true;
}

function* compareRange(context: ReadContext, compare: rpc.Compare): Sliced<boolean> {
  const [start, end] = [toByteString(compare.key), toByteString(compare.rangeEnd)];
  const keysOnly = compare.target !== rpc.Compare_CompareTarget.Value;
  for (let key = start; ;) {
    const query = rangeQuery({ key, end }, { ...COMPARED_PAGE, keysOnly, skipCount: true });
    const { kvs, more } = yield* context.txn.range(query);
    const last = kvs.at(-1);
    // Only the first page can be empty. etcd treats an empty range like a missing key.
    if (last === undefined) return compareKeyValue(compare, undefined);
    if (!kvs.every((kv) => compareKeyValue(compare, kv))) return false;
    if (!more) return true;
    key = `${last.key}\0`;
  }
}

function compareKeyValue(compare: rpc.Compare, kv: KeyValue | undefined): boolean {
  const difference = compareTarget(compare, kv);
  if (difference === undefined) return false;
  switch (compare.result) {
    case rpc.Compare_CompareResult.Equal:
      return difference === 0;
    case rpc.Compare_CompareResult.NotEqual:
      return difference !== 0;
    case rpc.Compare_CompareResult.Greater:
      return difference > 0;
    case rpc.Compare_CompareResult.Less:
      return difference < 0;
    default:
      return true;
  }
}

/**
 * Returns the actual value minus the expected one, of which only the sign matters. Returns undefined if every
 * comparison fails, as for the value of a missing key.
 */
function compareTarget(compare: rpc.Compare, kv: KeyValue | undefined): number | undefined {
  const union = compare.targetUnion;
  switch (compare.target) {
    case rpc.Compare_CompareTarget.Value: {
      if (kv === undefined) return undefined;
      return kv.value.compare(union?.$case === 'value' ? union.value : Buffer.alloc(0));
    }
    case rpc.Compare_CompareTarget.Version:
      return (kv?.version ?? 0) - (union?.$case === 'version' ? union.value : 0);
    case rpc.Compare_CompareTarget.Create:
      return (kv?.createRevision ?? 0) - (union?.$case === 'createRevision' ? union.value : 0);
    case rpc.Compare_CompareTarget.Mod:
      return (kv?.modRevision ?? 0) - (union?.$case === 'modRevision' ? union.value : 0);
    case rpc.Compare_CompareTarget.Lease: {
      const expected = union?.$case === 'lease' ? union.value : 0n;
      const actual = clientLease(kv?.lease ?? 0n);
      return actual < expected ? -1 : actual > expected ? 1 : 0;
    }
    default:
      return 0;
  }
}
