import { backoffMs } from '../../../lib/index.js';
import type { Clock, Random, Timer } from '../../../lib/io/index.js';
import type { Wait } from '../../confdir/index.js';
import type { Trigger } from '../target/due.js';
import type { Target } from '../target/target.js';
import type { ReloadGroup } from './reload-group.js';

/** Something that is due later. */
export type ScheduledTask =
  | { readonly type: 'render'; readonly targets: Iterable<Target>; readonly trigger: Trigger }
  | { readonly type: 'reload'; readonly group: ReloadGroup }
  | { readonly type: 'reconcile' }
  /** Looking whether files were edited by hand. */
  | { readonly type: 'edits'; readonly targets: Iterable<Target> }
  /** Loading changed templates that were still being written. */
  | { readonly type: 'templates' }
  | { readonly type: 'end of pause' };

interface Entry {
  readonly key: object;
  readonly due: ScheduledTask;
  readonly atMs: number;
  /** End of the debounce window. */
  readonly endsMs: number;
  /** Increases with each entry, so that no two compare as equal. */
  readonly order: number;
}

/** Delay before the first retry, and the longest delay. */
const FIRST_RETRY_MS = 1_000;
const MAX_RETRY_MS = 60_000;
/**
 * Maximum random deviation from an interval, as a fraction, so that hosts that started together don't reconcile
 * together.
 */
const JITTER = 0.1;

/**
 * Schedules what is due later: after a debounce window, after a failure, at an interval. One timer wakes the
 * renderer, which then takes what is due. Each key has at most one debounce window and one other entry.
 */
export class Agenda {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #wake: () => void;
  readonly #windows = new Map<object, Entry>();
  readonly #others = new Map<object, Entry>();
  /** All entries, sorted by time. With 10,000 failing files, a linear search would take too long. */
  readonly #sorted: Entry[] = [];
  #count = 0;
  /** End of the current window of the resources that wait together. */
  #sharedEndMs = 0;
  #timer: Timer | undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;
  #closed = false;

  constructor(clock: Clock, random: Random, wake: () => void) {
    this.#clock = clock;
    this.#random = random;
    this.#wake = wake;
  }

  /** Debounces changes: due once there has been none for `minMs`, at most `maxMs` after the first one. */
  afterQuiet(key: object, { minMs, maxMs, together }: Wait, due: ScheduledTask): void {
    const now = this.#clock.monotonicMs();
    if (together === true && this.#sharedEndMs <= now) this.#sharedEndMs = now + maxMs;
    const endsMs = this.#windows.get(key)?.endsMs ?? (together === true ? this.#sharedEndMs : now + maxMs);
    this.#put(this.#windows, key, due, Math.min(now + minMs, endsMs), endsMs);
  }

  /**
   * Schedules a retry. The delay doubles with each failure in a row, from 1 s to 60 s, half of it random, and is at
   * least `restMs`. Without failures it is exactly `restMs`, or about 1 s if that is 0. Returns the delay.
   */
  retry(key: object, failures: number, due: ScheduledTask, restMs = 0): number {
    if (this.#closed) return 0;
    const backoff = backoffMs(
      Math.max(0, failures - 1),
      { initialMs: FIRST_RETRY_MS, maxMs: MAX_RETRY_MS },
      this.#random,
    );
    const delayMs = restMs > 0 && failures === 0 ? restMs : Math.max(backoff, restMs);
    this.after(key, delayMs, due);
    return delayMs;
  }

  /** Due once, after the interval ± 10 %. */
  afterInterval(key: object, intervalMs: number, due: ScheduledTask): void {
    this.after(key, intervalMs * (1 + (this.#random.float() * 2 - 1) * JITTER), due);
  }

  after(key: object, delayMs: number, due: ScheduledTask): void {
    this.#put(this.#others, key, due, this.#clock.monotonicMs() + delayMs);
  }

  /** Milliseconds until the entry is due, ignoring debounce windows; undefined if there is none. */
  inMs(key: object): number | undefined {
    const entry = this.#others.get(key);
    return entry === undefined ? undefined : Math.max(0, entry.atMs - this.#clock.monotonicMs());
  }

  isDebouncing(key: object): boolean {
    return this.#windows.has(key);
  }

  /** Cancels the retry, or whatever else `after` has scheduled. */
  cancel(key: object): void {
    this.#remove(this.#others, key);
  }

  /** Cancels everything that is scheduled for the key. */
  forget(key: object): void {
    this.#remove(this.#windows, key);
    this.#remove(this.#others, key);
  }

  /** Removes and returns what is due, earliest first. */
  take(): readonly ScheduledTask[] {
    // A timer may fire a fraction of a millisecond early.
    const now = Math.max(this.#clock.monotonicMs(), this.#timerAtMs);
    const next = this.#sorted.findIndex(({ atMs }) => atMs > now);
    const due = this.#sorted.splice(0, next < 0 ? this.#sorted.length : next);
    for (const entry of due)
      for (const entries of [this.#windows, this.#others])
        if (entries.get(entry.key) === entry) entries.delete(entry.key);
    this.#arm();
    return due.map((entry) => entry.due);
  }

  close(): void {
    this.#closed = true;
    this.#sorted.length = 0;
    this.#windows.clear();
    this.#others.clear();
    this.#arm();
  }

  #put(entries: Map<object, Entry>, key: object, due: ScheduledTask, atMs: number, endsMs = atMs): void {
    if (this.#closed) return;
    this.#remove(entries, key);
    const entry = { key, due, atMs, endsMs, order: this.#count++ };
    entries.set(key, entry);
    this.#sorted.splice(this.#indexOf(entry), 0, entry);
    if (atMs < this.#timerAtMs) this.#arm();
  }

  #remove(entries: Map<object, Entry>, key: object): void {
    const entry = entries.get(key);
    if (entry === undefined) return;
    entries.delete(key);
    this.#sorted.splice(this.#indexOf(entry), 1);
    // Otherwise the timer fires too early and is set again, which is cheaper than setting it at each change.
    if (this.#sorted.length === 0) this.#arm();
  }

  /** The index of an entry, or where to insert it. */
  #indexOf({ atMs, order }: Entry): number {
    let low = 0;
    let high = this.#sorted.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      const other = this.#sorted[middle] as Entry;
      if (other.atMs < atMs || (other.atMs === atMs && other.order < order)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #arm(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#timerAtMs = this.#sorted[0]?.atMs ?? Number.POSITIVE_INFINITY;
    if (this.#sorted.length === 0) return;
    const delayMs = Math.max(0, this.#timerAtMs - this.#clock.monotonicMs());
    this.#timer = this.#clock.schedule(delayMs, this.#wake);
  }
}
