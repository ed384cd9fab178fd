import type { EventSource, EventView } from './event-view.ts';
import { type HistorySource, RevisionReader } from './history.ts';
import type { HubWatcher } from './watcher.ts';
import { PendingBatches, type WatcherIndex } from './watcher-index.ts';

/** Provides the events of a revision in time slices. */
interface EventReader {
  /** The next events; fewer than the limit means that these are the last. */
  read(limit: number): readonly EventSource[];
  /** What was read is no longer valid and must be read again. */
  readonly isStale: boolean;
}

/** A revision with very many events. They are assigned to watchers in time slices, then delivered as a whole. */
export class LargeRevision {
  readonly revision: number;
  readonly #committedAtMs: number | undefined;
  readonly #open: () => EventReader;
  #reader: EventReader;
  #batches: PendingBatches;

  private constructor(revision: number, committedAtMs: number | undefined, open: () => EventReader) {
    this.revision = revision;
    this.#committedAtMs = committedAtMs;
    this.#open = open;
    this.#reader = open();
    this.#batches = new PendingBatches(revision, committedAtMs);
  }

  /** A revision that has just been committed. */
  static live(revision: number, events: readonly EventSource[], committedAtMs: number): LargeRevision {
    return new LargeRevision(revision, committedAtMs, () => {
      let at = 0;
      return {
        isStale: false,
        read: (limit) => {
          at += limit;
          return events.slice(at - limit, at);
        },
      };
    });
  }

  static past(history: HistorySource, view: EventView, revision: number): LargeRevision {
    return new LargeRevision(revision, undefined, () => new RevisionReader(history, view, revision));
  }

  /**
   * Processes up to `limit` events. Returns true when all have been assigned. `index` must be the same on every call.
   */
  collect(index: WatcherIndex, limit: number): boolean {
    if (this.#reader.isStale) {
      this.discard();
      this.#reader = this.#open();
    }
    const events = this.#reader.read(limit);
    index.collect(this.#batches, events);
    return events.length < limit;
  }

  /** Delivers the revision. `onBackpressure` is called for each watcher whose sink asks to pause. */
  deliver(onBackpressure: (watcher: HubWatcher) => void): void {
    this.#batches.deliver(onBackpressure);
  }

  /** Discards the revision without delivering it. */
  discard(): void {
    this.#batches.discard();
    this.#batches = new PendingBatches(this.revision, this.#committedAtMs);
  }
}
