import { firstIndex } from '../../lib/index.ts';
import type { Clock, Timer } from '../../lib/io/index.ts';
import type { Wait } from '../confdir/index.ts';

interface Entry<Task> {
  readonly key: object;
  readonly task: Task;
  readonly atMs: number;
  /** End of the debounce window. */
  readonly endsMs: number;
  /** Increases with each entry, so that no two compare as equal. */
  readonly order: number;
}

/**
 * Tasks that are due later, behind one timer of the clock. Those that are due together are handed over together. Each
 * key has at most one debounce window and one other task. Times are in terms of Clock.monotonicMs().
 */
export class TimerQueue<Task> {
  readonly #clock: Clock;
  readonly #onDue: (tasks: readonly Task[]) => void;
  readonly #windows = new Map<object, Entry<Task>>();
  readonly #others = new Map<object, Entry<Task>>();
  /** All entries, sorted by time. With 10,000 failing files, a linear search would take too long. */
  readonly #sorted: Entry<Task>[] = [];
  #count = 0;
  /** End of the current window of the resources that wait together. */
  #sharedEndMs = 0;
  #timer: Timer | undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;
  #isClosed = false;

  /** `onDue` gets the tasks in the order of their times. */
  constructor(clock: Clock, onDue: (tasks: readonly Task[]) => void) {
    this.#clock = clock;
    this.#onDue = onDue;
  }

  /** Makes the task due once this hasn't been called for `minMs`, and at most `maxMs` after the first call. */
  debounce(key: object, { minMs, maxMs, together }: Wait, task: Task): void {
    const now = this.#clock.monotonicMs();
    if (together === true && this.#sharedEndMs <= now) this.#sharedEndMs = now + maxMs;
    const endsMs = this.#windows.get(key)?.endsMs ?? (together === true ? this.#sharedEndMs : now + maxMs);
    this.#put(this.#windows, key, task, Math.min(now + minMs, endsMs), endsMs);
  }

  isDebouncing(key: object): boolean {
    return this.#windows.has(key);
  }

  /** Replaces the task that was set for the key before. */
  set(key: object, atMs: number, task: Task): void {
    this.#put(this.#others, key, task, atMs, atMs);
  }

  /** The time of the task that was {@link set}; undefined if there is none. */
  dueAtMs(key: object): number | undefined {
    return this.#others.get(key)?.atMs;
  }

  /** Cancels the task that was {@link set}. */
  cancel(key: object): void {
    this.#remove(this.#others, key);
  }

  /** Cancels that task and the debounce window. */
  delete(key: object): void {
    this.#remove(this.#windows, key);
    this.#remove(this.#others, key);
  }

  /** Cancels all tasks, and ignores later ones. */
  close(): void {
    this.#isClosed = true;
    this.#sorted.length = 0;
    this.#windows.clear();
    this.#others.clear();
    this.#arm();
  }

  #fire(): void {
    // A timer may fire a fraction of a millisecond early.
    const now = Math.max(this.#clock.monotonicMs(), this.#timerAtMs);
    const next = this.#sorted.findIndex(({ atMs }) => atMs > now);
    const due = this.#sorted.splice(0, next < 0 ? this.#sorted.length : next);
    for (const entry of due)
      for (const entries of [this.#windows, this.#others])
        if (entries.get(entry.key) === entry) entries.delete(entry.key);
    this.#arm();
    if (due.length > 0) this.#onDue(due.map(({ task }) => task));
  }

  #put(entries: Map<object, Entry<Task>>, key: object, task: Task, atMs: number, endsMs: number): void {
    if (this.#isClosed) return;
    this.#remove(entries, key);
    const entry = { key, task, atMs, endsMs, order: this.#count++ };
    entries.set(key, entry);
    this.#sorted.splice(this.#indexOf(entry), 0, entry);
    if (atMs < this.#timerAtMs) this.#arm();
  }

  #remove(entries: Map<object, Entry<Task>>, key: object): void {
    const entry = entries.get(key);
    if (entry === undefined) return;
    entries.delete(key);
    this.#sorted.splice(this.#indexOf(entry), 1);
    // Otherwise the timer fires too early and is set again, which is cheaper than setting it at each change.
    if (this.#sorted.length === 0) this.#arm();
  }

  /** The index of an entry, or where to insert it. */
  #indexOf({ atMs, order }: Entry<Task>): number {
    return firstIndex(
      this.#sorted,
      (other) => other.atMs > atMs || (other.atMs === atMs && other.order >= order),
    );
  }

  #arm(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#timerAtMs = this.#sorted[0]?.atMs ?? Number.POSITIVE_INFINITY;
    if (this.#sorted.length === 0) return;
    const delayMs = Math.max(0, this.#timerAtMs - this.#clock.monotonicMs());
    this.#timer = this.#clock.schedule(delayMs, () => this.#fire());
  }
}
