import { toByteString } from '../../../src/lib/bytes.ts';
import type * as rpc from '../../../src/proto/generated/etcd_rpc.ts';
import { Compare_CompareResult, Compare_CompareTarget } from '../../../src/proto/generated/etcd_rpc.ts';
import type { KeyValue } from '../../../src/store/mvcc/types.ts';
import { isInRange, type Model, type ModelEvent } from './model.ts';
import { describeOperation, hasWritten, type Operation, revisionOf } from './operation.ts';
import type { Violations } from './violations.ts';

/**
 * Replays every completed operation at its place in the order of revisions, and compares its response and its writes
 * with a model of the keyspace.
 */
export function checkResponses(violations: Violations, model: Model, operations: readonly Operation[]): void {
  for (const operation of operations) {
    if (operation.response === undefined) continue;
    const revision = revisionOf(operation);
    if (revision > model.head) {
      violations.add(
        'no acknowledged write is lost',
        `${describeOperation(operation)} returned at revision ${revision}, which no member has`,
      );
      return;
    }
    const wrote = hasWritten(operation);
    const [expected, summary] = evaluate(
      model,
      wrote ? revision - 1 : revision,
      operation,
      operation.response,
    );
    if (expected.summary !== summary) {
      violations.add(
        'responses are correct',
        `${describeOperation(operation)} at revision ${revision} returned "${summary}" instead of "${expected.summary}"`,
      );
      return;
    }
    if (wrote && !hasExactly(expected.events, model.events(revision))) {
      violations.add(
        'no acknowledged write is lost',
        `${describeOperation(operation)} returned at revision ${revision}, which has other changes`,
      );
      return;
    }
  }
}

function evaluate(
  model: Model,
  revision: number,
  { request }: Operation,
  response: NonNullable<Operation['response']>,
): [Evaluated, string] {
  switch (request.kind) {
    case 'range':
      return [evaluateRange(model, revision, request.range), summarizeRange(response as rpc.RangeResponse)];
    case 'put':
      return [evaluatePut(model, revision, request.put), summarizePut(response as rpc.PutResponse)];
    case 'delete':
      return [
        evaluateDelete(model, revision, request.delete),
        summarizeDelete(response as rpc.DeleteRangeResponse, request.delete.prevKv),
      ];
    case 'txn':
      return [
        evaluateTxn(model, revision, request.txn),
        summarizeTxn(response as rpc.TxnResponse, request.txn),
      ];
  }
}

function hasExactly(expected: ReadonlyMap<string, ModelEvent>, actual: readonly ModelEvent[]): boolean {
  return (
    expected.size === actual.length &&
    actual.every(({ type, key, value, lease }) => {
      const event = expected.get(key);
      return event?.type === type && event.value.equals(value) && event.lease === lease;
    })
  );
}

/** The expected response of an operation, as text that is easy to compare and to read. */
interface Evaluated {
  readonly summary: string;
  /** The expected changes, by key. */
  readonly events: ReadonlyMap<string, ModelEvent>;
}

/** The keyspace at one revision, including the writes of the operation being evaluated. */
class View {
  readonly #model: Model;
  readonly #revision: number;
  readonly #written = new Map<string, KeyValue | undefined>();
  readonly events = new Map<string, ModelEvent>();

  constructor(model: Model, revision: number) {
    this.#model = model;
    this.#revision = revision;
  }

  range(key: string, end: string): KeyValue[] {
    const before = this.#model.range(key, end, this.#revision).filter((kv) => !this.#written.has(kv.key));
    const written = [...this.#written.values()].filter(
      (kv) => kv !== undefined && isInRange(kv.key, key, end),
    );
    return [...before, ...(written as KeyValue[])].sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  put(key: string, value: Buffer, lease: bigint): void {
    const [before] = this.range(key, '');
    const modRevision = this.#revision + 1;
    this.#written.set(key, {
      key,
      value,
      lease,
      modRevision,
      createRevision: before?.createRevision ?? modRevision,
      version: (before?.version ?? 0) + 1,
    });
    this.#record({ type: 'put', key, value, lease });
  }

  delete(key: string, end: string): KeyValue[] {
    const deleted = this.range(key, end);
    for (const kv of deleted) {
      this.#written.set(kv.key, undefined);
      this.#record({ type: 'delete', key: kv.key, value: Buffer.alloc(0), lease: 0n });
    }
    return deleted;
  }

  /** Only the last change of a key counts. */
  #record(event: ModelEvent): void {
    this.events.delete(event.key);
    this.events.set(event.key, event);
  }
}

function evaluateRange(model: Model, revision: number, request: rpc.RangeRequest): Evaluated {
  const at = request.revision > 0 ? request.revision : revision;
  return { summary: applyRange(new View(model, at), request), events: new Map() };
}

function evaluatePut(model: Model, revision: number, request: rpc.PutRequest): Evaluated {
  const view = new View(model, revision);
  return { summary: applyPut(view, request), events: view.events };
}

function evaluateDelete(model: Model, revision: number, request: rpc.DeleteRangeRequest): Evaluated {
  const view = new View(model, revision);
  return { summary: applyDelete(view, request), events: view.events };
}

function evaluateTxn(model: Model, revision: number, request: rpc.TxnRequest): Evaluated {
  const view = new View(model, revision);
  const succeeded = request.compare.every((compare) => comparisonHolds(view, compare));
  const parts = (succeeded ? request.success : request.failure).map(({ request: operation }) => {
    if (operation?.$case === 'requestRange') return applyRange(view, operation.value);
    if (operation?.$case === 'requestPut') return applyPut(view, operation.value);
    if (operation?.$case === 'requestDeleteRange') return applyDelete(view, operation.value);
    return '?';
  });
  return { summary: `${succeeded}: ${parts.join('; ')}`, events: view.events };
}

function applyRange(view: View, { key, rangeEnd }: rpc.RangeRequest): string {
  return formatPairs(view.range(toByteString(key), toByteString(rangeEnd)));
}

function applyPut(view: View, { key, value, lease, prevKv }: rpc.PutRequest): string {
  const before = prevKv ? view.range(toByteString(key), '') : [];
  view.put(toByteString(key), value, lease);
  return formatPairs(before);
}

function applyDelete(view: View, { key, rangeEnd, prevKv }: rpc.DeleteRangeRequest): string {
  const deleted = view.delete(toByteString(key), toByteString(rangeEnd));
  return `${deleted.length} ${prevKv ? formatPairs(deleted) : ''}`;
}

/** Formats an actual response like {@link Evaluated.summary}. */
function summarizeRange({ kvs }: rpc.RangeResponse): string {
  return formatPairs(kvs.map((kv) => ({ ...kv, key: toByteString(kv.key) })));
}

function summarizePut({ prevKv }: rpc.PutResponse): string {
  return prevKv === undefined ? formatPairs([]) : formatPairs([{ ...prevKv, key: toByteString(prevKv.key) }]);
}

function summarizeDelete({ deleted, prevKvs }: rpc.DeleteRangeResponse, prevKv: boolean): string {
  return `${deleted} ${prevKv ? formatPairs(prevKvs.map((kv) => ({ ...kv, key: toByteString(kv.key) }))) : ''}`;
}

function summarizeTxn(response: rpc.TxnResponse, txn: rpc.TxnRequest): string {
  const operations = response.succeeded ? txn.success : txn.failure;
  const parts = response.responses.map(({ response: result }, at) => {
    const request = operations[at]?.request;
    if (result?.$case === 'responseRange') return summarizeRange(result.value);
    if (result?.$case === 'responsePut') return summarizePut(result.value);
    if (result?.$case !== 'responseDeleteRange') return '?';
    return summarizeDelete(result.value, request?.$case === 'requestDeleteRange' && request.value.prevKv);
  });
  return `${response.succeeded}: ${parts.join('; ')}`;
}

function formatPairs(kvs: readonly KeyValue[]): string {
  return kvs
    .map(({ key, value, modRevision, createRevision, version, lease }) => {
      const suffix = lease === 0n ? '' : ` l${lease.toString(16)}`;
      return `${key}=${value.toString('latin1')}@${modRevision}/${createRevision}v${version}${suffix}`;
    })
    .join(' ');
}

function comparisonHolds(view: View, compare: rpc.Compare): boolean {
  const [kv] = view.range(toByteString(compare.key), '');
  const difference = compareWith(compare, kv);
  if (difference === undefined) return false;
  if (compare.result === Compare_CompareResult.Equal) return difference === 0;
  if (compare.result === Compare_CompareResult.NotEqual) return difference !== 0;
  return compare.result === Compare_CompareResult.Greater ? difference > 0 : difference < 0;
}

/** Returns undefined for the value of a missing key, for which no comparison holds. */
function compareWith({ target, targetUnion }: rpc.Compare, kv: KeyValue | undefined): number | undefined {
  if (target === Compare_CompareTarget.Value)
    return kv?.value.compare(targetUnion?.$case === 'value' ? targetUnion.value : Buffer.alloc(0));
  const guard = Number(targetUnion?.value ?? 0);
  if (target === Compare_CompareTarget.Version) return (kv?.version ?? 0) - guard;
  if (target === Compare_CompareTarget.Create) return (kv?.createRevision ?? 0) - guard;
  return (kv?.modRevision ?? 0) - guard;
}
