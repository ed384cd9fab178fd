import type { Action, Operation, Output, Value } from './history.ts';
import { type SearchResult, searchOrder } from './search.ts';

export interface CheckOptions {
  /** The values before the first operation. Other keys don't exist. */
  readonly initial?: ReadonlyMap<string, string>;
  /** Limit for the search of one key, beyond which the verdict is `undecided`. A step tries one operation. */
  readonly maxSteps?: number;
  /** Maximum number of operations in an explanation. */
  readonly maxLines?: number;
}

export type Verdict =
  | { readonly verdict: 'linearizable'; readonly steps: number }
  | {
      readonly verdict: 'not linearizable';
      readonly steps: number;
      readonly key: string;
      /**
       * The shortest prefix of the key's history that isn't linearizable. Calls still pending at its end have no
       * output.
       */
      readonly prefix: readonly Operation[];
      /** The prefix, with one line per operation. */
      readonly explanation: string;
    }
  | {
      readonly verdict: 'undecided';
      readonly steps: number;
      readonly key: string;
      readonly explanation: string;
    };

const MAX_STEPS = 1_000_000;
const MAX_LINES = 60;

const VALID_OUTPUTS: Readonly<Record<Action['kind'], readonly Output['kind'][]>> = {
  put: ['done'],
  get: ['found'],
  delete: ['done', 'changed'],
  compareAndSwap: ['changed'],
};

/**
 * Checks whether a history is linearizable (Herlihy and Wing, 1990), with each key as a register. Keys are checked
 * separately, because linearizability is a local property (their section 3.1). The verdict is deterministic.
 *
 * @throws RangeError if an operation returned before it was called, or its output doesn't fit its action.
 */
export function checkLinearizable(operations: Iterable<Operation>, options: CheckOptions = {}): Verdict {
  const { initial = new Map<string, string>(), maxSteps = MAX_STEPS, maxLines = MAX_LINES } = options;
  let steps = 0;
  let undecided: Verdict | undefined;
  for (const [key, history] of groupByKey(operations)) {
    const from = initial.get(key) ?? null;
    const result = searchOrder(history, from, maxSteps);
    steps += result.steps;
    if (result.linearizable === undefined) {
      const explanation = `key ${JSON.stringify(key)}: undecided after ${result.steps} steps (${history.length} operations)`;
      undecided ??= { verdict: 'undecided', steps, key, explanation };
    } else if (!result.linearizable) {
      const { prefix, culprit } = shortestPrefix(history, from, maxSteps);
      const title = `key ${JSON.stringify(key)}: no linearization explains the operation marked by an arrow`;
      const explanation = `${title}\n${explain(prefix, culprit, maxLines)}`;
      return { verdict: 'not linearizable', steps, key, prefix, explanation };
    }
  }
  return undecided ?? { verdict: 'linearizable', steps };
}

function groupByKey(operations: Iterable<Operation>): Map<string, Operation[]> {
  const keys = new Map<string, Operation[]>();
  for (const operation of operations) {
    const { action, output, called, returned, client } = operation;
    if (output !== undefined && returned < called) {
      throw new RangeError(`an operation of ${client} returned before it was called`);
    }
    if (output !== undefined && !VALID_OUTPUTS[action.kind].includes(output.kind)) {
      throw new RangeError(`${client}: ${output.kind} is not a valid output of a ${action.kind}`);
    }
    const history = keys.get(operation.key);
    if (history === undefined) keys.set(operation.key, [operation]);
    else history.push(operation);
  }
  return keys;
}

/** A binary search, which works because every extension of a non-linearizable prefix is non-linearizable. */
function shortestPrefix(
  operations: readonly Operation[],
  initial: Value,
  maxSteps: number,
): { prefix: readonly Operation[]; culprit: Operation | undefined } {
  const byReturn = operations
    .filter(({ output }) => output !== undefined)
    .sort((a, b) => a.returned - b.returned);
  const check = (count: number): SearchResult =>
    searchOrder(prefixUpTo(operations, byReturn, count), initial, maxSteps);
  let good = 0;
  let bad = byReturn.length;
  while (bad - good > 1) {
    const middle = (good + bad) >>> 1;
    if (check(middle).linearizable === false) bad = middle;
    else good = middle;
  }
  return { prefix: prefixUpTo(operations, byReturn, bad), culprit: byReturn[bad - 1] };
}

/** The history at the moment when `count` operations had returned. Those still pending have an unknown outcome. */
function prefixUpTo(
  operations: readonly Operation[],
  byReturn: readonly Operation[],
  count: number,
): Operation[] {
  const moment = byReturn[count - 1]?.returned ?? Number.NEGATIVE_INFINITY;
  const completed = new Set(byReturn.slice(0, count));
  return operations
    .filter((operation) => completed.has(operation) || operation.called <= moment)
    .map((operation) =>
      completed.has(operation)
        ? operation
        : { ...operation, returned: Number.POSITIVE_INFINITY, output: undefined },
    );
}

/** Lists the last `maxLines` operations in the order of their calls, with an arrow at `marked`. */
function explain(operations: readonly Operation[], marked: Operation | undefined, maxLines: number): string {
  const ordered = [...operations].sort((a, b) => a.called - b.called);
  const shown = ordered.slice(-maxLines);
  const lines = shown.map(
    (operation) => `${operation === marked ? '→' : ' '} ${describeOperation(operation)}`,
  );
  const hidden = ordered.length - shown.length;
  if (hidden > 0) lines.unshift(`  (${hidden} operations before these)`);
  return lines.join('\n');
}

/** `client 12.5–14.2 put "x": done` */
function describeOperation({ client, action, called, returned, output }: Operation): string {
  const until = output === undefined ? '?' : formatTime(returned);
  return `${client} ${formatTime(called)}–${until} ${describeAction(action)}: ${output === undefined ? 'unknown' : describeOutput(output)}`;
}

function describeAction(action: Action): string {
  switch (action.kind) {
    case 'put':
      return `put ${describeValue(action.value)}`;
    case 'compareAndSwap':
      return `swap ${describeValue(action.expected)} for ${describeValue(action.value)}`;
    case 'get':
    case 'delete':
      return action.kind;
  }
}

function describeOutput(output: Output): string {
  switch (output.kind) {
    case 'done':
      return 'done';
    case 'found':
      return describeValue(output.value);
    case 'changed':
      return output.changed ? 'changed' : 'unchanged';
  }
}

function describeValue(value: Value): string {
  return value === null ? 'nothing' : JSON.stringify(value);
}

function formatTime(timestamp: number): string {
  return String(Math.round(timestamp * 1000) / 1000);
}
