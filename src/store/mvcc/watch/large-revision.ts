import type { EventSource, EventView } from './event-view.js';
import { type HistoryHost, RevisionReader } from './history.js';
import type { HubWatcher } from './watcher.js';
import { PendingBatches, type WatcherIndex } from './watcher-index.js';

/** Provides the events of a revision in slices. */
interface Source {
  /** The next events; fewer than the limit means that these are the last. */
  read(limit: number): readonly EventSource[];
  /** What was read is no longer valid and must be read again. */
  readonly isStale: boolean;
}

/** A revision with very many events. They are assigned to watchers in slices, then delivered as a whole. */
export class LargeRevision {
  readonly revision: number;
  readonly #committedAtMs: number | undefined;
  readonly #open: () => Source;
  #source: Source;
  #gathered: PendingBatches;

  private constructor(revision: number, committedAtMs: number | undefined, open: () => Source) {
    this.revision = revision;
    this.#committedAtMs = committedAtMs;
    this.#open = open;
    this.#source = open();
    this.#gathered = new PendingBatches(revision, committedAtMs);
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

  static past(history: HistoryHost, view: EventView, revision: number): LargeRevision {
    return new LargeRevision(revision, undefined, () => new RevisionReader(history, view, revision));
  }

  /** Processes up to `limit` events. Returns true when all are gathered. `index` must be the same on every call. */
  gather(index: WatcherIndex, limit: number): boolean {
    if (this.#source.isStale) {
      this.drop();
      this.#source = this.#open();
    }
    const events = this.#source.read(limit);
    index.gather(this.#gathered, events);
    return events.length < limit;
  }

  /** Delivers the revision. `full` is called for watchers that accepted it and want no more for now. */
  tell(full: (watcher: HubWatcher) => void): void {
    this.#gathered.tell(full);
  }

  /** Discards the revision without delivering it. */
  drop(): void {
    this.#gathered.drop();
    this.#gathered = new PendingBatches(this.revision, this.#committedAtMs);
  }
}
