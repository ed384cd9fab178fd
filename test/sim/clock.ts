import type { Clock, Timer } from '../../src/lib/io/clock.ts';
import type { Thenable } from '../../src/lib/thenable.ts';

interface Task {
  readonly atMs: number;
  readonly sequence: number;
  readonly run: () => void;
  cancelled: boolean;
}

/**
 * Virtual time. Nothing happens until {@link advance}, which runs tasks in the order of their due times and, if these
 * are equal, in the order of scheduling. Promises settle between two tasks, so a task sees all effects of the previous
 * one.
 */
export class VirtualClock implements Clock {
  readonly #heap: Task[] = [];
  #nowMs = 0;
  #sequence = 0;
  #wallOffsetMs: number;

  constructor(wallMs = 1_700_000_000_000) {
    this.#wallOffsetMs = wallMs;
  }

  monotonicMs(): number {
    return this.#nowMs;
  }

  wallMs(): number {
    return this.#nowMs + this.#wallOffsetMs;
  }

  /** The time until the next task is due; Infinity if there is none. */
  get idleMs(): number {
    return (
      this.#heap.reduce(
        (min, { atMs, cancelled }) => (cancelled ? min : Math.min(min, atMs)),
        Number.POSITIVE_INFINITY,
      ) - this.#nowMs
    );
  }

  /** Changes only the wall clock, like an administrator or NTP. */
  jumpWall(byMs: number): void {
    this.#wallOffsetMs += byMs;
  }

  schedule(delayMs: number, run: () => void): Timer {
    const task: Task = {
      atMs: this.#nowMs + Math.max(delayMs, 0),
      sequence: ++this.#sequence,
      run,
      cancelled: false,
    };
    this.#push(task);
    return {
      cancel: () => {
        task.cancelled = true;
      },
    };
  }

  yield(): Promise<void> {
    return new Promise((resolve) => {
      this.schedule(0, resolve);
    });
  }

  /**
   * Runs everything that is due within the next `ms`, including tasks that are scheduled meanwhile. `advance(0)` runs
   * what is due now.
   */
  async advance(ms: number): Promise<void> {
    const untilMs = this.#nowMs + ms;
    for (;;) {
      await drainMicrotasks();
      const next = this.#heap[0];
      if (next === undefined || next.atMs > untilMs) break;
      this.#pop();
      if (next.cancelled) continue;
      this.#nowMs = next.atMs;
      next.run();
    }
    this.#nowMs = untilMs;
  }

  /** Advances until a result is known. Fails if no scheduled task could lead to it. */
  async until<T>(result: Thenable<T>, limitMs = 3_600_000): Promise<T> {
    const asPromise = async (): Promise<T> => await result;
    const promise = asPromise();
    let settled = false;
    const onSettled = (): void => {
      settled = true;
    };
    promise.then(onSettled, onSettled);
    const endMs = this.#nowMs + limitMs;
    for (;;) {
      await drainMicrotasks();
      if (settled) return promise;
      const next = this.#heap[0];
      if (next === undefined || next.atMs > endMs)
        throw new Error('nothing is due that could settle the promise');
      await this.advance(next.atMs - this.#nowMs);
    }
  }

  #push(task: Task): void {
    const heap = this.#heap;
    let at = heap.push(task) - 1;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!runsBefore(task, heap[parent] as Task)) break;
      heap[at] = heap[parent] as Task;
      at = parent;
    }
    heap[at] = task;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop();
    if (last === undefined || heap.length === 0) return;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && runsBefore(heap[child + 1] as Task, heap[child] as Task)) child++;
      if (!runsBefore(heap[child] as Task, last)) break;
      heap[at] = heap[child] as Task;
      at = child;
    }
    heap[at] = last;
  }
}

function runsBefore(a: Task, b: Task): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.sequence < b.sequence);
}

/** Resolves when all promise chains have progressed as far as they can without the clock. */
function drainMicrotasks(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve);
  });
}
