import type { Clock } from '../../../lib/io/index.ts';
import type { LiveEvent } from '../live-event.ts';
import type { Watcher, WatchSink, WatchSpec } from '../types.ts';
import { type EventSource, type EventView, KEYS, PATHS } from './event-view.ts';
import { type HistorySource, readHistory } from './history.ts';
import { LargeRevision } from './large-revision.ts';
import { HubWatcher, type WatcherOwner } from './watcher.ts';
import { WatcherIndex } from './watcher-index.ts';

/**
 * Events read per step for one cohort (the watchers that replay history from the same revision), and the time that one
 * step may block the event loop.
 */
const REPLAY_EVENTS = 250;
const STEP_MS = 1;

export interface WatchHubDeps {
  readonly history: HistorySource;
  readonly view: EventView;
  readonly clock: Clock;
  /** A revision with more events than this is processed in time slices of this many events. */
  readonly sliceRows: number;
  /** Called if history can't be read. */
  readonly onFailure: (error: unknown) => void;
}

/** Replaying watchers that are receiving the same large revision. */
interface LargeCohort {
  readonly watchers: ReadonlySet<HubWatcher>;
  readonly index: WatcherIndex;
  readonly large: LargeRevision;
}

/**
 * Delivers events to watchers: synced ones receive them synchronously at the commit, the others from history, in time
 * slices. A watcher receives complete revisions, each once, in order.
 *
 * A commit with very many events is processed in time slices as well. Until it is delivered, all synced watchers are
 * behind the store; they receive revisions committed in the meantime from history.
 */
class WatchHub implements WatcherOwner {
  readonly #deps: WatchHubDeps;
  readonly #replayEvents: number;
  readonly #synced: WatcherIndex;
  /**
   * Undefined if synced watchers have received everything. Otherwise the last revision delivered to them, and the one
   * in progress.
   */
  #behind: { delivered: number; large: LargeRevision | undefined } | undefined;
  /**
   * Replaying watchers by position. Those at the same position, a cohort, share their reads. Cohorts are served
   * round-robin.
   */
  readonly #cohorts = new Map<number, Set<HubWatcher>>();
  readonly #largeCohorts = new Set<LargeCohort>();
  readonly #paused = new Set<HubWatcher>();
  #running = false;
  #stopped = false;

  constructor(deps: WatchHubDeps) {
    this.#deps = deps;
    this.#synced = new WatcherIndex(deps.view);
    this.#replayEvents = Math.min(REPLAY_EVENTS, deps.sliceRows);
  }

  get revision(): number {
    return this.#deps.history.revision;
  }

  get delivered(): number {
    return this.#behind?.delivered ?? this.revision;
  }

  get delivering(): number {
    return this.#behind?.large?.revision ?? this.delivered;
  }

  /** The oldest revision whose history synced watchers still need; undefined if they need none. */
  get oldestNeeded(): number | undefined {
    return this.#behind?.delivered;
  }

  watch(spec: WatchSpec, sink: WatchSink): Watcher {
    const watcher = new HubWatcher(this, spec, sink);
    if (watcher.state === 'synced') this.#synced.add(watcher);
    else this.#replay(watcher);
    return watcher;
  }

  /** Must be called right after the store has reached this revision. */
  commit(revision: number, events: readonly EventSource[]): void {
    if (this.#behind !== undefined || this.#synced.isEmpty) return;
    const now = this.#deps.clock.monotonicMs();
    if (events.length > this.#deps.sliceRows) {
      this.#behind = { delivered: revision - 1, large: LargeRevision.live(revision, events, now) };
      this.#start();
    } else {
      this.#synced.deliver(revision, events, now, (watcher) => this.#pauseSynced(watcher, revision));
    }
  }

  /** The state was replaced by a newer one: watchers receive the revisions in between from its history. */
  restored(previousRevision: number): void {
    const delivered = this.#behind?.delivered ?? previousRevision;
    this.#behind?.large?.discard();
    this.#behind = undefined;
    for (const watcher of this.#synced.watchers()) {
      watcher.from = Math.max(watcher.from, delivered + 1);
      if (watcher.from > this.revision) continue;
      this.#synced.remove(watcher);
      this.#replay(watcher);
    }
  }

  stop(): void {
    this.#stopped = true;
    this.#behind = undefined;
    for (const watcher of this.#synced.watchers()) this.cancelWatcher(watcher);
    for (const cohort of this.#cohorts.values()) for (const watcher of cohort) watcher.state = 'ended';
    for (const { watchers } of this.#largeCohorts) for (const watcher of watchers) watcher.state = 'ended';
    for (const watcher of this.#paused) watcher.state = 'ended';
    this.#cohorts.clear();
    this.#largeCohorts.clear();
    this.#paused.clear();
  }

  resumeWatcher(watcher: HubWatcher): void {
    this.#paused.delete(watcher);
    this.#reschedule(watcher);
  }

  cancelWatcher(watcher: HubWatcher): void {
    if (watcher.state === 'synced') this.#synced.remove(watcher);
    this.#paused.delete(watcher);
    const cohort = this.#cohorts.get(watcher.from);
    if (cohort?.delete(watcher) === true && cohort.size === 0) this.#cohorts.delete(watcher.from);
    watcher.state = 'ended';
  }

  /** Pauses a synced watcher whose sink has signalled backpressure. */
  #pauseSynced(watcher: HubWatcher, revision: number): void {
    if (watcher.state !== 'synced') return;
    this.#synced.remove(watcher);
    this.#pause(watcher, revision + 1);
  }

  #pause(watcher: HubWatcher, from: number): void {
    watcher.from = from;
    watcher.state = 'paused';
    this.#paused.add(watcher);
  }

  /** Makes a watcher synced or replaying, according to its position. */
  #reschedule(watcher: HubWatcher): void {
    if (watcher.from <= this.delivering) {
      this.#replay(watcher);
      return;
    }
    watcher.state = 'synced';
    this.#synced.add(watcher);
  }

  #replay(watcher: HubWatcher): void {
    watcher.state = 'replaying';
    this.#cohorts.getOrInsertComputed(watcher.from, () => new Set()).add(watcher);
    this.#start();
  }

  #start(): void {
    if (this.#running || this.#stopped) return;
    this.#running = true;
    this.#run().catch(this.#deps.onFailure);
  }

  async #run(): Promise<void> {
    const { clock } = this.#deps;
    while (this.#cohorts.size > 0 || this.#largeCohorts.size > 0 || this.#behind !== undefined) {
      // Yields first, because the caller must have its watcher before the first event arrives.
      await clock.yield();
      this.#catchUp();
      this.#advanceLarge();
      const deadlineMs = clock.monotonicMs() + STEP_MS;
      while (this.#cohorts.size > 0) {
        for (const [position, cohort] of this.#cohorts) {
          this.#cohorts.delete(position);
          this.#advance(position, cohort);
          break;
        }
        if (clock.monotonicMs() >= deadlineMs) break;
      }
    }
    this.#running = false;
  }

  /** Processes one time slice for synced watchers that are behind. The history that they need can't be compacted. */
  #catchUp(): void {
    const behind = this.#behind;
    if (behind === undefined) return;
    const { history, view, sliceRows } = this.#deps;
    if (behind.large !== undefined) {
      if (!behind.large.collect(this.#synced, sliceRows)) return;
      const { revision } = behind.large;
      // Update the state first: watchers that a sink adds or resumes during delivery must come after this revision.
      const { large } = behind;
      behind.delivered = revision;
      behind.large = undefined;
      large.deliver((watcher) => this.#pauseSynced(watcher, revision));
    } else {
      const { revisions, next, isLarge } = readHistory(
        history,
        view,
        behind.delivered + 1,
        this.#replayEvents,
      );
      for (const { revision, events } of revisions) {
        behind.delivered = revision;
        this.#synced.deliver(revision, events, undefined, (watcher) => this.#pauseSynced(watcher, revision));
      }
      behind.delivered = next - 1;
      if (isLarge) behind.large = LargeRevision.past(history, view, next);
    }
    if (this.#behind === behind && behind.delivered === history.revision) this.#behind = undefined;
  }

  #advance(position: number, cohort: ReadonlySet<HubWatcher>): void {
    const { history, view } = this.#deps;
    if (this.#endIfCompacted(position, cohort)) return;
    const { revisions, next, isLarge } = readHistory(history, view, position, this.#replayEvents);
    const index = new WatcherIndex(view);
    for (const watcher of cohort) index.add(watcher);
    if (isLarge) {
      // Watchers at `next` may start before it, because there is nothing in between.
      this.#largeCohorts.add({ watchers: cohort, index, large: LargeRevision.past(history, view, next) });
      return;
    }
    for (const { revision, events } of revisions) {
      index.deliver(revision, events, undefined, (watcher) => this.#pauseReplaying(watcher, index, revision));
    }
    this.#moveCohort(cohort, next);
  }

  /** Processes one time slice of a large revision for the next cohort, round-robin. */
  #advanceLarge(): void {
    const [cohort] = this.#largeCohorts;
    if (cohort === undefined) return;
    this.#largeCohorts.delete(cohort);
    const { watchers, index, large } = cohort;
    if (this.#endIfCompacted(large.revision, watchers)) return;
    if (!large.collect(index, this.#deps.sliceRows)) {
      this.#largeCohorts.add(cohort);
      return;
    }
    large.deliver((watcher) => this.#pauseReplaying(watcher, index, large.revision));
    this.#moveCohort(watchers, large.revision + 1);
  }

  #pauseReplaying(watcher: HubWatcher, index: WatcherIndex, revision: number): void {
    if (watcher.state !== 'replaying') return;
    index.remove(watcher);
    this.#pause(watcher, revision + 1);
  }

  #moveCohort(cohort: ReadonlySet<HubWatcher>, next: number): void {
    for (const watcher of cohort) {
      // Other watchers were paused, or cancelled by a sink.
      if (watcher.state !== 'replaying') continue;
      watcher.from = next;
      this.#reschedule(watcher);
    }
  }

  /** If the history at a position was compacted, notifies and ends the cohort's watchers, and returns true. */
  #endIfCompacted(position: number, cohort: ReadonlySet<HubWatcher>): boolean {
    const { compactedRevision } = this.#deps.history;
    if (position >= compactedRevision) return false;
    for (const watcher of cohort) {
      if (watcher.state === 'ended') continue;
      watcher.state = 'ended';
      watcher.sink.compacted(compactedRevision);
    }
    return true;
  }
}

/** The two ways to watch the store: by key, and by path as the v2 API does. */
export class WatchHubs {
  readonly keys: WatchHub;
  readonly paths: WatchHub;

  constructor(deps: Omit<WatchHubDeps, 'view'>) {
    this.keys = new WatchHub({ ...deps, view: KEYS });
    this.paths = new WatchHub({ ...deps, view: PATHS });
  }

  /** The oldest revision whose history synced watchers still need; undefined if they need none. */
  get oldestNeeded(): number | undefined {
    const keys = this.keys.oldestNeeded;
    const paths = this.paths.oldestNeeded;
    return keys === undefined || paths === undefined ? (keys ?? paths) : Math.min(keys, paths);
  }

  /**
   * `v2Event` is what watchers of paths see instead of the events; if there are no events, watchers of keys see it too.
   */
  commit(revision: number, events: readonly LiveEvent[], v2Event: LiveEvent | undefined): void {
    const pathEvents = v2Event === undefined ? events : [v2Event];
    this.keys.commit(revision, events.length === 0 ? pathEvents : events);
    this.paths.commit(revision, pathEvents);
  }

  restored(previousRevision: number): void {
    this.keys.restored(previousRevision);
    this.paths.restored(previousRevision);
  }

  stop(): void {
    this.keys.stop();
    this.paths.stop();
  }
}
