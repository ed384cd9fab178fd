import { messageOf } from '../../../lib/index.js';
import { type Clock, sleep } from '../../../lib/io/index.js';
import type { Entry } from '../../raft/index.js';
import type { Applied } from './entry-applier.js';

/** Milliseconds that applying may take in one turn, so that the event loop is never blocked for long. */
const BUDGET_MS = 4;
/** Entries applied between two readings of the clock. */
const CHECK_EVERY = 16;
/** A member with more entries than this left after a turn is catching up. */
const LONG = 256;
/**
 * How long a member that is catching up pauses after a turn, as a multiple of the turn's duration. The kernel preempts
 * a thread that never sleeps only every few milliseconds, so other processes on the machine (another member, nginx)
 * would wait that long. On a busy machine a turn takes longer, and so does the pause.
 */
const REST_SHARE = 1.5;
/** Caps the pause: after a suspend, the measured turn can be hours long. */
const LONGEST_REST_MS = 20;
/** Limits the sum of all pauses until the queue is short again: a member that pauses too much may never catch up. */
const RESTS_MS = 2_000;

export interface ApplyQueuePorts {
  readonly clock: Clock;
  /** See {@link EntryApplier.apply}. */
  apply(entry: Entry): Applied | Promise<Applied | undefined>;
  /**
   * Undefined if there is room. Otherwise nothing more is applied until it resolves: the store's disk writes lag
   * behind.
   */
  applyRoom(): Promise<void> | undefined;
  applied(entry: Entry, applied: Applied): void;
  /** Whether this member leads: then clients of the whole cluster wait for what is applied here. */
  leads(): boolean;
  /** Requests a new turn, because there may be entries to apply again. */
  wake(): void;
  /** Called when a long entry has been applied, to continue with the next one. */
  goOn(): void;
  /** Runs work in a separate turn. An exception halts the member. */
  guard(work: () => void): void;
  failed(reason: Error): void;
}

/** The committed entries that aren't applied yet. Applies them in order, a few at a time. */
export class ApplyQueue {
  readonly #ports: ApplyQueuePorts;
  #entries: Entry[] = [];
  /** Index of the next entry. */
  #at = 0;
  #appliedIndex: number;
  /** Set while the store has no room, and during a pause that leaves the processor to others. */
  #paused = false;
  /** A long entry that is being applied. No other entry is applied until it is done. */
  #long: Entry | undefined;
  /** Pause time left until the queue is short again. */
  #restsLeftMs = RESTS_MS;

  constructor(ports: ApplyQueuePorts, appliedIndex: number) {
    this.#ports = ports;
    this.#appliedIndex = appliedIndex;
  }

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  get length(): number {
    return this.#entries.length - this.#at;
  }

  add(entries: readonly Entry[]): void {
    if (this.length === 0) {
      this.#entries = [...entries];
      this.#at = 0;
    } else {
      // The queue of a member that is catching up may not run empty for a long time.
      if (this.#at > this.length) {
        this.#entries = this.#entries.slice(this.#at);
        this.#at = 0;
      }
      for (const entry of entries) this.#entries.push(entry);
    }
  }

  /** Discards the queue, because a snapshot replaces these entries or the member has ended. */
  drop(): void {
    this.#entries = [];
    this.#at = 0;
    // The long entry may still finish before the state is replaced, or it is abandoned then: raft must count neither.
    this.#long = undefined;
  }

  /** Called after a snapshot was installed: its state includes all entries up to `index`. */
  skipTo(index: number): void {
    this.#appliedIndex = index;
  }

  /** Applies as much as there is time for in a turn that began at `beganMs`; returns whether any entry was applied. */
  applySome(beganMs: number): boolean {
    const before = this.#appliedIndex;
    for (let count = 0; this.length > 0 && !this.#paused && this.#long === undefined; count++) {
      if (count % CHECK_EVERY === 0) {
        const tookMs = this.#ports.clock.monotonicMs() - beganMs;
        if (tookMs > BUDGET_MS) {
          this.#goOnLater(tookMs);
          break;
        }
      }
      const room = this.#ports.applyRoom();
      if (room === undefined) this.#next();
      else this.#pause(room);
    }
    if (this.length <= LONG) this.#restsLeftMs = RESTS_MS;
    return this.#appliedIndex > before;
  }

  #next(): void {
    const entry = this.#entries[this.#at++] as Entry;
    const applied = this.#ports.apply(entry);
    if (applied instanceof Promise) this.#await(entry, applied);
    else this.#applied(entry, applied);
  }

  #applied(entry: Entry, applied: Applied): void {
    this.#appliedIndex = entry.index;
    this.#ports.applied(entry, applied);
  }

  #goOnLater(tookMs: number): void {
    const restMs = Math.min(REST_SHARE * tookMs, LONGEST_REST_MS, this.#restsLeftMs);
    if (this.length <= LONG || restMs === 0 || this.#ports.leads()) {
      this.#ports.wake();
    } else {
      this.#restsLeftMs -= restMs;
      this.#pause(sleep(this.#ports.clock, restMs));
    }
  }

  #pause(until: Promise<void>): void {
    this.#paused = true;
    void until.then(() => {
      this.#paused = false;
      this.#ports.wake();
    });
  }

  #await(entry: Entry, applying: Promise<Applied | undefined>): void {
    this.#long = entry;
    applying.then(
      (applied) => {
        if (applied === undefined || this.#long !== entry) return;
        this.#long = undefined;
        this.#ports.guard(() => {
          this.#applied(entry, applied);
          this.#ports.goOn();
        });
      },
      (error) => this.#ports.failed(error instanceof Error ? error : new Error(messageOf(error))),
    );
  }
}
