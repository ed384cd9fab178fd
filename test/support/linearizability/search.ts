import type { Operation, Value } from './history.ts';
import { IMPOSSIBLE, step } from './register.ts';

export interface SearchResult {
  /** Undefined if the limit of steps was reached. */
  readonly linearizable: boolean | undefined;
  readonly steps: number;
}

/** A state of the depth-first search: the register's value so far, and the operations that may be linearized next. */
interface Frame {
  readonly value: Value;
  /** All completed operations below this index are linearized. */
  readonly low: number;
  readonly candidates: readonly number[];
  next: number;
  /** The candidate that led to the next frame, to be undone when backtracking. */
  linearized: number;
}

/**
 * Searches for a linearization of one key's operations: a total order that is valid for a register and respects real
 * time. This is Wing and Gong's algorithm (1993) with Lowe's cache of visited states (2017, section 3). A state is the
 * set of linearized operations and the resulting value.
 */
export function searchOrder(
  operations: readonly Operation[],
  initial: Value,
  maxSteps: number,
): SearchResult {
  return new Search(operations, initial, maxSteps).run();
}

class Search {
  /** Completed operations, sorted by call time. */
  readonly #known: readonly Operation[];
  /** Operations with an unknown outcome, sorted by call time. A linearization may omit them. */
  readonly #unknown: readonly Operation[];
  /** One flag per operation: first those of `#known`, then those of `#unknown`. */
  readonly #linearized: Uint8Array;
  readonly #initial: Value;
  readonly #maxSteps: number;
  readonly #visited = new Set<string>();

  constructor(operations: readonly Operation[], initial: Value, maxSteps: number) {
    const byCall = [...operations].sort((a, b) => a.called - b.called);
    this.#known = byCall.filter(({ output }) => output !== undefined);
    this.#unknown = byCall.filter(({ output }) => output === undefined);
    this.#linearized = new Uint8Array(this.#known.length + this.#unknown.length);
    this.#initial = initial;
    this.#maxSteps = maxSteps;
  }

  run(): SearchResult {
    const linearized = this.#linearized;
    let steps = 0;
    const frames: Frame[] = [this.#frame(this.#initial, 0)];
    for (;;) {
      const frame = frames.at(-1);
      if (frame === undefined) return { linearizable: false, steps };
      if (frame.low === this.#known.length) return { linearizable: true, steps };
      const candidate = frame.candidates[frame.next++];
      if (candidate === undefined) {
        frames.pop();
        const parent = frames.at(-1);
        if (parent !== undefined) linearized[parent.linearized] = 0;
        continue;
      }
      if (++steps > this.#maxSteps) return { linearizable: undefined, steps };
      const { action, output } = this.#operation(candidate);
      const value = step(frame.value, action, output);
      if (value === IMPOSSIBLE) continue;
      linearized[candidate] = 1;
      const low = this.#firstRemaining(frame.low);
      if (this.#visit(low, value)) {
        frame.linearized = candidate;
        frames.push(this.#frame(value, low));
      } else {
        linearized[candidate] = 0;
      }
    }
  }

  #operation(index: number): Operation {
    return (this.#known[index] ?? this.#unknown[index - this.#known.length]) as Operation;
  }

  /**
   * The candidates are the operations that were called before the earliest return of any remaining operation. They are
   * sorted so that the likeliest is tried first: by return time, except that a write precedes the reads of its value.
   */
  #frame(value: Value, low: number): Frame {
    const known: number[] = [];
    let firstReturn = Number.POSITIVE_INFINITY;
    for (let index = low; index < this.#known.length; index++) {
      const operation = this.#operation(index);
      if (operation.called > firstReturn) break;
      if (this.#linearized[index] === 1) continue;
      known.push(index);
      firstReturn = Math.min(firstReturn, operation.returned);
    }
    const open = known.filter((index) => this.#operation(index).called <= firstReturn);
    for (let index = this.#known.length; index < this.#linearized.length; index++) {
      if (this.#operation(index).called > firstReturn) break;
      if (this.#linearized[index] === 0) open.push(index);
    }
    const waiting = open
      .map((index) => this.#operation(index))
      .filter((operation) => !dependsOn(operation, value));
    const candidates = open
      .map((index) => ({ index, rank: this.#rank(index, value, waiting) }))
      .filter(({ rank }) => rank !== undefined)
      .sort((a, b) => Number(a.rank) - Number(b.rank))
      .map(({ index }) => index);
    return { value, low, candidates, next: 0, linearized: -1 };
  }

  /**
   * The earliest return time of this operation and of those that depend on the value it writes; undefined if it needn't
   * be tried.
   *
   * Each operation with an unknown outcome would double the search space. But a linearization remains valid without
   * such an operation if it has no effect, or if its effect is overwritten unobserved. So it is tried only if another
   * candidate depends on its value.
   */
  #rank(index: number, value: Value, waiting: readonly Operation[]): number | undefined {
    const { action, output, returned } = this.#operation(index);
    const nextValue = step(value, action, output);
    if (nextValue === IMPOSSIBLE) return undefined;
    if (nextValue === value) return output === undefined ? undefined : returned;
    let rank = returned;
    let isNeeded = false;
    for (const other of waiting) {
      if (!dependsOn(other, nextValue)) continue;
      isNeeded = true;
      rank = Math.min(rank, other.returned);
    }
    return output === undefined && !isNeeded ? undefined : rank;
  }

  #firstRemaining(low: number): number {
    let index = low;
    while (index < this.#known.length && this.#linearized[index] === 1) index++;
    return index;
  }

  /**
   * Marks a state as visited, and returns whether it is new. The key is exact, because a hash collision could make a
   * valid history fail.
   */
  #visit(low: number, value: Value): boolean {
    // Beyond `low`, only operations that are concurrent with that one can be linearized already.
    const limit = this.#known[low]?.returned ?? Number.NEGATIVE_INFINITY;
    let key = `${low}`;
    for (let index = low + 1; index < this.#known.length; index++) {
      if (this.#operation(index).called > limit) break;
      if (this.#linearized[index] === 1) key += `,${index - low}`;
    }
    key += '?';
    for (let index = this.#known.length; index < this.#linearized.length; index++) {
      if (this.#linearized[index] === 1) key += `${index - this.#known.length},`;
    }
    key += value === null ? '' : `=${value}`;
    const { size } = this.#visited;
    return this.#visited.add(key).size > size;
  }
}

/** Whether the operation reads the register, and is consistent with this value. */
function dependsOn({ action, output }: Operation, value: Value): boolean {
  if (action.kind === 'put') return false;
  if (output === undefined) return action.kind === 'compareAndSwap' && action.expected === value;
  return step(value, action, output) !== IMPOSSIBLE;
}
