import { type Clock, sleep } from '../../lib/io/index.ts';
import { decodeEvent } from './events.ts';
import { eventKey, revisionOfEvent } from './keys.ts';
import type { Tables } from './tables.ts';
import { removeHistory } from './versions.ts';

/** Duration of one step on the main thread, and the number of rows between two checks of the clock. */
const STEP_MS = 1;
const CHUNK_ROWS = 50;
/** The fraction of the memtable's capacity that compaction may fill; the rest is left for log entries. */
const MEMTABLE_SHARE = 0.25;
/** Interval for checking whether the reads that block compaction have ended. */
const BLOCKED_POLL_MS = 5;

export interface CompactorDeps {
  readonly tables: Tables;
  readonly clock: Clock;
  /** The oldest revision that an active read still needs; undefined if there is none. */
  readonly oldestRead: () => number | undefined;
  /** Called if the tables can't be read. */
  readonly onFailure: (error: unknown) => void;
}

/**
 * Deletes versions that compaction has made unreadable. It finds them through the events: each event up to the
 * compacted revision says whether it ended a version, which is no longer visible. So the work depends on the number
 * of changes since the last compaction, not on the size of the store, and after a restart it continues at the first
 * remaining event. The events of the compacted revision itself are kept, because a watch may start there.
 */
export class Compactor {
  readonly #deps: CompactorDeps;
  #target = 0;
  #from = '';
  #running = false;
  #stopped = false;
  #waiters: { revision: number; resolve: () => void }[] = [];

  constructor(deps: CompactorDeps) {
    this.#deps = deps;
  }

  /** Whether there are rows left to delete, or deletions that aren't in the backend yet. */
  get isRunning(): boolean {
    return this.#running;
  }

  /** Resolves when everything before `revision` has been removed from the backend, or when the store is closed. */
  compact(revision: number): Promise<void> {
    if (this.#stopped) return Promise.resolve();
    if (revision > this.#target) {
      this.#target = revision;
      this.#from = '';
    }
    if (!this.#running) {
      this.#running = true;
      this.#run().catch(this.#deps.onFailure);
    }
    return new Promise((resolve) => this.#waiters.push({ revision, resolve }));
  }

  stop(): void {
    this.#stopped = true;
    this.#resolveWaiters(Number.POSITIVE_INFINITY);
  }

  async #run(): Promise<void> {
    const { clock, tables } = this.#deps;
    for (;;) {
      // Yields first, so that a step never runs while a log entry is being applied.
      await clock.yield();
      await tables.backpressure(MEMTABLE_SHARE);
      if (this.#stopped || tables.isStopped) break;
      // Reads that began before the compaction may finish at their revision; new ones are rejected, so the wait is
      // finite.
      if ((this.#deps.oldestRead() ?? this.#target) < this.#target) {
        await sleep(clock, BLOCKED_POLL_MS);
        continue;
      }
      const target = this.#target;
      if (!this.#step()) continue;
      // A flush fails if the disk is full, in which case the rows are deleted later, or if the store has failed, which
      // has already been reported.
      await tables.flush().catch(() => undefined);
      this.#resolveWaiters(target);
      if (this.#target === target) break;
    }
    this.#running = false;
  }

  /** Returns true if nothing is left up to the target. */
  #step(): boolean {
    const { clock, tables } = this.#deps;
    const deadlineMs = clock.monotonicMs() + STEP_MS;
    const end = eventKey(this.#target + 1, 0);
    do {
      const rows = tables.range('events', { start: this.#from, end, limit: CHUNK_ROWS });
      for (const { key, value } of rows) {
        const { key: changed, previous } = decodeEvent(value);
        const revision = revisionOfEvent(key);
        removeHistory(tables, changed, revision, previous);
        if (revision < this.#target) tables.remove('events', key);
        this.#from = `${key}\0`;
      }
      if (rows.length < CHUNK_ROWS) return true;
    } while (clock.monotonicMs() < deadlineMs && tables.backpressure(MEMTABLE_SHARE) === undefined);
    return false;
  }

  #resolveWaiters(revision: number): void {
    const waiters = this.#waiters;
    this.#waiters = waiters.filter((waiter) => waiter.revision > revision);
    for (const waiter of waiters) if (waiter.revision <= revision) waiter.resolve();
  }
}
