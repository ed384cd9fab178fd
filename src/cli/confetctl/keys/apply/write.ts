import type { Client } from '../../../../client/index.js';
import { isRemoteEtcdError, messageOf } from '../../../../lib/index.js';
import { humanBytes, plural } from '../../../../lib/text/index.js';
import { type Compare, Compare_CompareResult, type RequestOp } from '../../../../proto/generated/etcd_rpc.js';
import { createdAt, deleteOp, modifiedAt, putOp } from '../../../../proto/index.js';
import { failure } from '../../../exit-error.js';
import { goQuote } from '../../../output/text.js';
import { splitIntoTransactions, type TransactionLimits } from '../bulk.js';
import type { Plan } from './plan.js';

/** The default of the server's --max-request-bytes. */
const DEFAULT_REQUEST_BYTES = 1_572_864;
/** Upper bounds for what a request needs besides keys and values: once, and for each key. */
const REQUEST_OVERHEAD_BYTES = 1_024;
const STEP_OVERHEAD_BYTES = 48;

/** A condition of a transaction, and the write that depends on it, if any. */
interface Step {
  readonly compare: Compare;
  readonly op?: RequestOp;
  readonly bytes: number;
}

export interface Transactions {
  /** Conditions that don't fit into the first write. They are tested right before it. */
  readonly preconditions: readonly (readonly Step[])[];
  readonly writes: readonly (readonly Step[])[];
}

/** `maxRequestBytes` is the value of the global flag, where 0 stands for the server's default. */
export function transactionLimits(maxOps: number, maxRequestBytes: number): TransactionLimits {
  return { maxOps, maxBytes: (maxRequestBytes || DEFAULT_REQUEST_BYTES) - REQUEST_OVERHEAD_BYTES };
}

/** Converts a plan to transactions. Fails if its changes need more than one, unless `allowsBatches`. */
export function toTransactions(plan: Plan, limits: TransactionLimits, allowsBatches: boolean): Transactions {
  const noneAdded = plan.pruned.map(({ key, rangeEnd }) =>
    condition({ ...createdAt(key, plan.revision + 1), rangeEnd, result: Compare_CompareResult.Less }),
  );
  const changes = plan.changes.map(({ key, before, value }): Step => {
    const { compare, bytes } = condition(modifiedAt(key, before?.modRevision ?? 0));
    const op = value === undefined ? deleteOp({ key }) : putOp({ key, value });
    return { compare, op, bytes: bytes + key.length + (value?.length ?? 0) };
  });
  const oversized = changes.find(({ bytes }) => bytes > limits.maxBytes);
  if (oversized !== undefined)
    throw failure(
      `the value of ${goQuote(oversized.compare.key)} exceeds the ${humanBytes(limits.maxBytes)} of a request: raise --max-request-bytes, here and on the servers`,
    );
  const split = (steps: readonly Step[]) => [...splitIntoTransactions(steps, limits, ({ bytes }) => bytes)];
  const required = [...noneAdded, ...changes];
  const writes = split(required);
  if (writes.length > 1 && !allowsBatches) throw failure(tooLarge(required, changes.length, limits));
  const unchanged = plan.unchanged.map(({ key, modRevision }) => condition(modifiedAt(key, modRevision)));
  const all = split([...required, ...unchanged]);
  return all.length === 1 ? { preconditions: [], writes: all } : { preconditions: split(unchanged), writes };
}

function condition(compare: Compare): Step {
  return { compare, bytes: compare.key.length + compare.rangeEnd.length + STEP_OVERHEAD_BYTES };
}

function tooLarge(
  steps: readonly Step[],
  changeCount: number,
  { maxOps, maxBytes }: TransactionLimits,
): string {
  const size = humanBytes(steps.reduce((sum, { bytes }) => sum + bytes, 0));
  return (
    `applying ${plural(changeCount, 'change')} takes ${steps.length} operations and ${size}, but a transaction has at most ${maxOps} (--max-txn-ops) and ${humanBytes(maxBytes)} (--max-request-bytes): ` +
    "raise the limits, here and on the servers, or use --batches, which isn't atomic"
  );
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
  const stopped = (reason: string) => {
    const [first] = revisions;
    if (first === undefined) return failure(reason);
    return failure(
      `${reason}\n${plural(count, 'key')} had been written, from revision ${first} on\n${undo(first)}`,
    );
  };
  for (const steps of [...preconditions, ...writes]) {
    const success = steps.flatMap(({ op }) => op ?? []);
    const { succeeded, header } = await client
      .txn({ compare: steps.map(({ compare }) => compare), success })
      .catch((error: unknown) => {
        throw stopped(messageOf(explainLimit(error)));
      });
    if (!succeeded)
      throw stopped(count === 0 ? CHANGED_MEANWHILE : 'keys were changed meanwhile: run the command again');
    if (success.length === 0) continue;
    revisions.push(header?.revision ?? 0);
    count += success.length;
    onWritten(count);
  }
  return revisions;
}

export const CHANGED_MEANWHILE =
  'nothing was written, because keys were changed meanwhile: run the command again to see what would change now';

/** Explains the errors of a server whose limits are lower than this command assumes. Returns other errors as they are. */
export function explainLimit(error: unknown): unknown {
  const advise = (flag: string) => failure(`${messageOf(error)}: set ${flag} to the server's limit`);
  if (isRemoteEtcdError(error, 'tooManyOps')) return advise('--max-txn-ops');
  return isRemoteEtcdError(error, 'requestTooLarge') ? advise('--max-request-bytes') : error;
}
