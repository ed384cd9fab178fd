import { messageOf } from '../../../lib/index.ts';
import { type Clock, sleep } from '../../../lib/io/index.ts';
import type { Entry } from '../../raft/index.ts';
import type { ApplyResult } from './entry-applier.ts';

/** How long applying may take in one iteration of the event loop, so that the loop is never blocked for long. */
const BUDGET_MS = 4;
/** Entries applied between two readings of the clock. */
const CLOCK_CHECK_ENTRIES = 16;
/** A member with more entries than this left after a batch is catching up. */
const CATCH_UP_BACKLOG = 256;
/**
 * How long a member that is catching up pauses after a batch, as a multiple of the batch's duration. The kernel
 * preempts a thread that never sleeps only every few milliseconds, so other processes on the machine (another member,
 * nginx) would wait that long. On a busy machine a batch takes longer, and so does the pause.
 */
const PAUSE_FACTOR = 1.5;
/** Caps the pause: after a suspend, a batch can seem to have taken hours. */
const MAX_PAUSE_MS = 20;
/** Limits the sum of all pauses until the queue is short again: a member that pauses too much may never catch up. */
const PAUSE_BUDGET_MS = 2_000;
/** As in etcd, applying is slow if it takes longer than this. */
const SLOW_APPLY_MS = 100;

export interface ApplyQueueDeps {
  readonly clock: Clock;
  /** See {@link EntryApplier.apply}. */
  apply(entry: Entry): ApplyResult | Promise<ApplyResult | undefined>;
  /** Returns a promise while the store's disk writes lag behind. Nothing more is applied until it resolves. */
  backpressure(): Promise<void> | undefined;
  onApplied(entry: Entry, result: ApplyResult): void;
  /**
   * Whether clients wait for what this member applies, so that it must not pause. Under load, a backlog may be no more
   * than the requests of a thousand clients.
   */
  isAwaited(): boolean;
  /** Schedules another batch, because there may be entries to apply again. */
  wake(): void;
  /**
   * Called when an entry that took several iterations of the event loop has been applied, to continue with the next
   * one.
   */
  resume(): void;
  /** Runs `work` and halts the member if it throws. */
  guard(work: () => void): void;
  onError(reason: Error): void;
}

/** The committed entries that aren't applied yet. Applies them in order, in batches of limited duration. */
export class ApplyQueue {
  readonly #deps: ApplyQueueDeps;
  #entries: Entry[] = [];
  /** Position of the next entry in `#entries`. */
  #head = 0;
  #appliedIndex: number;
  /** Set during backpressure from the store, and during a pause that yields the CPU to other processes. */
  #paused = false;
  /**
   * An entry that is being applied in time slices, over several iterations of the event loop. No other is applied
   * meanwhile.
   */
  #longEntry: Entry | undefined;
  /** Pause time left until the queue is short again. */
  #pauseBudgetMs = PAUSE_BUDGET_MS;
  #slowApplies = 0;

  constructor(deps: ApplyQueueDeps, appliedIndex: number) {
    this.#deps = deps;
    this.#appliedIndex = appliedIndex;
  }

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  /** Number of slow batches and long entries. A batch ends soon after its budget, so only a slow entry makes it slow. */
  get slowApplies(): number {
    return this.#slowApplies;
  }

  get length(): number {
    return this.#entries.length - this.#head;
  }

  add(entries: readonly Entry[]): void {
    if (this.length === 0) {
      this.#entries = [...entries];
      this.#head = 0;
    } else {
      // The queue of a member that is catching up may not run empty for a long time.
      if (this.#head > this.length) {
        this.#entries = this.#entries.slice(this.#head);
        this.#head = 0;
      }
      for (const entry of entries) this.#entries.push(entry);
    }
  }

  /** Discards the queue, because a snapshot replaces these entries or the member has stopped. */
  clear(): void {
    this.#entries = [];
    this.#head = 0;
    // A long entry may still finish before the state is replaced, or be abandoned then. Raft must not count it in
    // either case.
    this.#longEntry = undefined;
  }

  /** Called after a snapshot was installed: its state includes all entries up to `index`. */
  skipTo(index: number): void {
    this.#appliedIndex = index;
  }

  /** Applies entries until the time budget, counted from `startMs`, is spent. Returns whether any entry was applied. */
  applyBatch(startMs: number): boolean {
    const before = this.#appliedIndex;
    let elapsedBeforeMs = 0;
    for (let count = 0; this.length > 0 && !this.#paused && this.#longEntry === undefined; count++) {
      if (count % CLOCK_CHECK_ENTRIES === 0) {
        const elapsedMs = this.#deps.clock.monotonicMs() - startMs;
        if (count === 0) elapsedBeforeMs = elapsedMs;
        if (elapsedMs > BUDGET_MS) {
          this.#continueLater(elapsedMs);
          break;
        }
      }
      const drained = this.#deps.backpressure();
      if (drained === undefined) this.#applyNext();
      else this.#pause(drained);
    }
    if (this.length <= CATCH_UP_BACKLOG) this.#pauseBudgetMs = PAUSE_BUDGET_MS;
    if (this.#appliedIndex === before) return false;
    this.#countIfSlow(startMs + elapsedBeforeMs);
    return true;
  }

  #countIfSlow(startMs: number): void {
    if (this.#deps.clock.monotonicMs() - startMs > SLOW_APPLY_MS) this.#slowApplies++;
  }

  #applyNext(): void {
    const entry = this.#entries[this.#head++] as Entry;
    const result = this.#deps.apply(entry);
    if (result instanceof Promise) this.#awaitLongEntry(entry, result);
    else this.#complete(entry, result);
  }

  #complete(entry: Entry, result: ApplyResult): void {
    this.#appliedIndex = entry.index;
    this.#deps.onApplied(entry, result);
  }

  #continueLater(elapsedMs: number): void {
    const pauseMs = Math.min(PAUSE_FACTOR * elapsedMs, MAX_PAUSE_MS, this.#pauseBudgetMs);
    if (this.length <= CATCH_UP_BACKLOG || pauseMs === 0 || this.#deps.isAwaited()) {
      this.#deps.wake();
    } else {
      this.#pauseBudgetMs -= pauseMs;
      this.#pause(sleep(this.#deps.clock, pauseMs));
    }
  }

  #pause(until: Promise<void>): void {
    this.#paused = true;
    void until.then(() => {
      this.#paused = false;
      this.#deps.wake();
    });
  }

  #awaitLongEntry(entry: Entry, applying: Promise<ApplyResult | undefined>): void {
    this.#longEntry = entry;
    const startMs = this.#deps.clock.monotonicMs();
    applying.then(
      (result) => {
        if (result === undefined || this.#longEntry !== entry) return;
        this.#longEntry = undefined;
        this.#countIfSlow(startMs);
        this.#deps.guard(() => {
          this.#complete(entry, result);
          this.#deps.resume();
        });
      },
      (error) => this.#deps.onError(error instanceof Error ? error : new Error(messageOf(error))),
    );
  }
}
