import type { Client } from '../../../client/index.ts';
import { isRemoteEtcdError, mapConcurrently, messageOf } from '../../../lib/index.ts';
import { humanBytes, plural } from '../../../lib/text/index.ts';
import {
  type Compare,
  Compare_CompareResult,
  type RequestOp,
  type TxnRequest,
} from '../../../proto/generated/etcd_rpc.ts';
import { createdAt, deleteOp, modifiedAt, putOp } from '../../../proto/index.ts';
import { EXIT, ExitError, failure } from '../../exit-error.ts';
import { goQuote } from '../../output/text.ts';
import type { RangeSelector } from '../invocation/arguments.ts';
import { splitIntoTransactions, type TransactionLimits } from './bulk.ts';
import { type KeyWrite, maxChanges, nestedTransaction } from './nested-transaction.ts';
import type { Plan, PlannedKeyChange } from './plan.ts';

/** The default of the server's --max-request-bytes. */
const DEFAULT_REQUEST_BYTES = 1_572_864;
/** Upper bounds for what a request needs besides keys and values: once, and for each key. */
const REQUEST_OVERHEAD_BYTES = 1_024;
export const STEP_OVERHEAD_BYTES = 48;
/** An upper bound for what a check needs for each proposed key, besides the key and its value. */
const CHECKED_KEY_OVERHEAD_BYTES = 12;
const CONCURRENT_READS = 8;

/** A condition of a transaction, and the write that depends on it, if any. */
interface Step {
  readonly compare: Compare;
  readonly op?: RequestOp;
  readonly bytes: number;
}

interface Transaction {
  readonly request: TxnRequest;
  /** The number of keys that it writes. */
  readonly count: number;
}

export interface Transactions {
  /** Conditions that don't fit into the first write. They are tested right before it. */
  readonly preconditions: readonly Transaction[];
  readonly writes: readonly Transaction[];
}

/** `maxRequestBytes` is the value of the global flag, where 0 stands for the server's default. */
export function transactionLimits(maxOps: number, maxRequestBytes: number): TransactionLimits {
  return { maxOps, maxBytes: maxPayloadBytes(maxRequestBytes) };
}

/** The room for keys and values in one request, given the value of --max-request-bytes. */
export function maxPayloadBytes(maxRequestBytes: number): number {
  return (maxRequestBytes || DEFAULT_REQUEST_BYTES) - REQUEST_OVERHEAD_BYTES;
}

/**
 * Converts a plan to transactions, each of which also has the conditions `guards`. Fails if the changes need more than one,
 * unless `allowsBatches`. That error suggests higher limits, or the `alternative`.
 */
export function toTransactions(
  plan: Plan,
  limits: TransactionLimits,
  allowsBatches: boolean,
  guards: readonly Compare[] = [],
  alternative = "use --batches, which isn't atomic",
): Transactions {
  const noneAddedTo = ({ key, rangeEnd }: RangeSelector) =>
    condition({ ...createdAt(key, plan.revision + 1), rangeEnd, result: Compare_CompareResult.Less });
  const noneAdded = plan.pruned.map(noneAddedTo);
  const changes = plan.changes.map(({ key, before, value }): Step & KeyWrite => {
    const { compare, bytes } = condition(modifiedAt(key, before?.modRevision ?? 0));
    const op = value === undefined ? deleteOp({ key }) : putOp({ key, value, lease: plan.lease });
    return { key, compare, op, bytes: bytes + key.length + (value?.length ?? 0) };
  });
  const oversized = changes.find(({ bytes }) => bytes > limits.maxBytes);
  if (oversized !== undefined)
    throw failure(
      `the value of ${goQuote(oversized.compare.key)} exceeds the ${humanBytes(limits.maxBytes)} of a request: raise --max-request-bytes, here and on the servers`,
    );
  const common = guards.map(condition);
  const remaining = {
    maxOps: limits.maxOps - common.length,
    maxBytes: common.reduce((left, { bytes }) => left - bytes, limits.maxBytes),
  };
  const split = (steps: readonly Step[]) =>
    [...splitIntoTransactions(steps, remaining, ({ bytes }) => bytes)].map((batch) =>
      flatTransaction([...common, ...batch]),
    );
  const required = [...noneAdded, ...changes];
  const unchanged = [
    ...plan.unchanged.map(({ key, modRevision }) => condition(modifiedAt(key, modRevision))),
    ...(plan.lists ?? []).map(noneAddedTo),
  ];
  const all = split([...required, ...unchanged]);
  if (all.length === 1) return { preconditions: [], writes: all };
  const writes = split(required);
  if (writes.length > 1) {
    const request = nestedTransaction(
      changes,
      plan.revision,
      limits,
      [...common, ...noneAdded].map(({ compare }) => compare),
    );
    // Only a condition on the key itself shows that it was deleted while the change was being checked.
    const preconditions = split([...changes.map(({ compare }) => condition(compare)), ...unchanged]);
    if (request !== undefined) return { preconditions, writes: [{ request, count: changes.length }] };
    if (!allowsBatches) throw failure(`${tooLarge(changes, limits)}, or ${alternative}`);
  }
  return { preconditions: split(unchanged), writes };
}

function flatTransaction(steps: readonly Step[]): Transaction {
  const success = steps.flatMap(({ op }) => op ?? []);
  return {
    request: { compare: steps.map(({ compare }) => compare), success, failure: [] },
    count: success.length,
  };
}

function condition(compare: Compare): Step {
  return { compare, bytes: compare.key.length + compare.rangeEnd.length + STEP_OVERHEAD_BYTES };
}

function tooLarge(steps: readonly Step[], { maxOps, maxBytes }: TransactionLimits): string {
  const size = humanBytes(steps.reduce((sum, { bytes }) => sum + bytes, 0));
  return (
    `applying ${plural(steps.length, 'change')} takes up to ${size}, but one revision has at most ${maxChanges(maxOps)} changes (with --max-txn-ops ${maxOps}) and ${humanBytes(maxBytes)} (--max-request-bytes): ` +
    'raise the limits, here and on the servers'
  );
}

/**
 * Says why the changes are too large for a check, if they are. A part of them would give files that no host is meant
 * to keep.
 */
export function tooLargeToCheck(
  changes: readonly PlannedKeyChange[],
  maxBytes: number,
): { readonly type: 'unavailable'; readonly reason: string } | undefined {
  const bytes = changes.reduce(
    (sum, { key, value }) => sum + key.length + (value?.length ?? 0) + CHECKED_KEY_OVERHEAD_BYTES,
    0,
  );
  if (bytes <= maxBytes) return undefined;
  return {
    type: 'unavailable',
    reason: `the changes have ${humanBytes(bytes)}, and a check is one request of at most ${humanBytes(maxBytes)} (--max-request-bytes)`,
  };
}

export interface WriteDeps {
  readonly client: Pick<Client, 'txn'>;
  /** Gets the number of keys so far. */
  readonly onWritten: (count: number) => void;
  /** Explains how to undo the writes that began at this revision. */
  readonly undo: (firstRevision: number) => string;
}

/** Runs the transactions, and returns the revisions that they have created. */
export async function write(
  { client, onWritten, undo }: WriteDeps,
  { preconditions, writes }: Transactions,
): Promise<readonly number[]> {
  const revisions: number[] = [];
  let count = 0;
  const stopped = (error: unknown) => {
    const [first] = revisions;
    // The code of the error tells whether the write may still arrive.
    if (first === undefined) return error;
    return failure(
      `${messageOf(error)}\n${plural(count, 'key')} had been written, from revision ${first} on\n${undo(first)}`,
    );
  };
  const send = async ({ request }: Transaction): Promise<number> => {
    const { succeeded, header } = await client.txn(request).catch((error: unknown) => {
      throw stopped(explainLimit(error));
    });
    if (!succeeded)
      throw count === 0
        ? new Conflict(EXIT.error, CHANGED_MEANWHILE)
        : stopped(failure('keys were changed meanwhile: run the command again'));
    return header?.revision ?? 0;
  };
  await mapConcurrently(preconditions, CONCURRENT_READS, send);
  for (const transaction of writes) {
    const revision = await send(transaction);
    if (transaction.count === 0) continue;
    revisions.push(revision);
    count += transaction.count;
    onWritten(count);
  }
  return revisions;
}

/** Runs one put or deletion, unless somebody has changed what was examined before. Returns the fields of its response. */
export async function writeIf(client: Pick<Client, 'txn'>, conditions: readonly Compare[], op: RequestOp) {
  const { succeeded, header, responses } = await client.txn({ compare: [...conditions], success: [op] });
  if (!succeeded) throw failure(CHANGED_MEANWHILE);
  return { ...responses[0]?.response?.value, header };
}

/** A condition has failed before anything was written. */
export class Conflict extends ExitError {}

const CHANGED_MEANWHILE =
  'nothing was written, because keys were changed meanwhile: run the command again to see what would change now';

/** Explains the errors of a server whose limits are lower than this command assumes. Returns other errors as they are. */
export function explainLimit(error: unknown): unknown {
  const advise = (flag: string) => failure(`${messageOf(error)}: set ${flag} to the server's limit`);
  if (isRemoteEtcdError(error, 'tooManyOps')) return advise('--max-txn-ops');
  return isRemoteEtcdError(error, 'requestTooLarge') ? advise('--max-request-bytes') : error;
}
