import type { Sliced } from '../../../lib/index.js';
import type * as rpc from '../../../proto/generated/etcd_rpc.js';
import { comparesHold } from './compare.js';
import type { ApplyContext, ReadContext } from './context.js';
import { revisionHeader } from './convert.js';
import { applyDelete, applyDeleteRange, applyGet, applyPut, applyRange, checkPut } from './kv.js';

/** A transaction with its branches chosen, including those of nested transactions. */
interface Chosen {
  readonly succeeded: boolean;
  readonly operations: readonly rpc.RequestOp[];
  /** For each operation; undefined unless it is a transaction. */
  readonly nested: readonly (Chosen | undefined)[];
}

/**
 * Applies a transaction: first all comparisons, including nested ones, then all checks, then the operations. So a
 * refused transaction has no effect.
 */
export function* applyTxn(context: ApplyContext, request: rpc.TxnRequest): Sliced<rpc.TxnResponse> {
  const chosen = yield* choose(context, request);
  check(context, chosen);
  const { succeeded, responses } = yield* respond(chosen, context, context);
  return { header: revisionHeader(context.txn.revision), succeeded, responses };
}

function* choose(context: ReadContext, request: rpc.TxnRequest): Sliced<Chosen> {
  const succeeded = yield* comparesHold(context, request.compare);
  const operations = succeeded ? request.success : request.failure;
  const nested: (Chosen | undefined)[] = [];
  for (const { request } of operations)
    nested.push(request?.$case === 'requestTxn' ? yield* choose(context, request.value) : undefined);
  return { succeeded, operations, nested };
}

/**
 * Checks in order, as etcd 3.6 does, so that the client gets the first error. (etcd 3.4 checks all puts before the
 * ranges.)
 */
function check(context: ApplyContext, { operations, nested }: Chosen): void {
  for (const [position, { request }] of operations.entries()) {
    const inner = nested[position];
    if (inner !== undefined) check(context, inner);
    if (request?.$case === 'requestPut') checkPut(context, request.value);
    // Ranges check their revision when they run, but a put may have taken effect by then.
    if (request?.$case === 'requestRange') context.store.checkRevision(request.value.revision);
  }
}

/** Runs the chosen branches and returns their responses, in order. A read-only transaction has no `writes`. */
function* respond(chosen: Chosen, reads: ReadContext, writes?: ApplyContext): Sliced<rpc.TxnResponse> {
  const responses: rpc.ResponseOp[] = [];
  for (const operation of chosen.operations) {
    const { request } = operation;
    const nested = chosen.nested[responses.length];
    let response: rpc.ResponseOp['response'];
    if (nested !== undefined) {
      response = { $case: 'responseTxn', value: yield* respond(nested, reads, writes) };
    } else if (request?.$case === 'requestRange') {
      const value = isOfRange(operation)
        ? yield* applyRange(reads, request.value)
        : applyGet(reads, request.value);
      response = { $case: 'responseRange', value };
    } else if (request?.$case === 'requestPut' && writes !== undefined) {
      response = { $case: 'responsePut', value: applyPut(writes, request.value) };
    } else if (request?.$case === 'requestDeleteRange' && writes !== undefined) {
      const value = isOfRange(operation)
        ? yield* applyDeleteRange(writes, request.value)
        : applyDelete(writes, request.value);
      response = { $case: 'responseDeleteRange', value };
    }
    responses.push({ response });
  }
  return { header: revisionHeader(0), succeeded: chosen.succeeded, responses };
}

/** Runs a read-only transaction, without an entry in the log. Throws like its ranges. */
export function* readTxn(context: ReadContext, request: rpc.TxnRequest): Sliced<rpc.TxnResponse> {
  const { succeeded, responses } = yield* respond(yield* choose(context, request), context);
  return { header: revisionHeader(context.txn.revision), succeeded, responses };
}

/** Whether any part of a transaction concerns more than single keys, so that it may take long. */
export function hasRanges({ compare, success, failure }: rpc.TxnRequest): boolean {
  if (compare.some(({ rangeEnd }) => rangeEnd.length > 0)) return true;
  return success.some(isOfRange) || failure.some(isOfRange);
}

function isOfRange({ request }: rpc.RequestOp): boolean {
  if (request === undefined || request.$case === 'requestPut') return false;
  return request.$case === 'requestTxn' ? hasRanges(request.value) : request.value.rangeEnd.length > 0;
}

/** Whether a read-only transaction may be answered from local state, without asking the quorum. */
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
