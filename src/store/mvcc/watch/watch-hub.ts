import type { Clock } from '../../../lib/io/index.js';
import type { Watcher, WatchSink, WatchSpec } from '../types.js';
import type { EventSource, EventView } from './event-view.js';
import { type HistoryHost, readHistory } from './history.js';
import { LargeRevision } from './large-revision.js';
import { HubWatcher, type WatcherHost } from './watcher.js';
import { WatcherIndex } from './watcher-index.js';

/** Events read at once for one cohort, and the time that one step may take on the main thread. */
const REPLAY_EVENTS = 250;
const STEP_MS = 1;

export interface WatchHubPorts {
  readonly history: HistoryHost;
  readonly view: EventView;
  readonly clock: Clock;
  /** A revision with more events than this is delivered over several turns, with this many events in each. */
  readonly sliceRows: number;
  /** Called if history can't be read. */
  readonly onFailure: (error: unknown) => void;
}

/** Replaying watchers that are receiving the same long revision. */
interface Cohort {
  readonly watchers: ReadonlySet<HubWatcher>;
  readonly index: WatcherIndex;
  readonly long: LargeRevision;
}

/**
 * Delivers events to watchers: those that are up to date receive them in the turn of the commit, the others from
 * history, in slices. A watcher receives complete revisions, each once, in order.
 *
 * A commit with very many events is processed in slices as well. Until it is delivered, all synced watchers are behind
 * the store; they receive revisions committed in the meantime from history.
 */
export class WatchHub implements WatcherHost {
  readonly #ports: WatchHubPorts;
  readonly #replayEvents: number;
  readonly #synced: WatcherIndex;
  /**
   * Undefined if synced watchers have received everything. Otherwise the last revision delivered to them, and the one
   * in progress.
   */
  #behind: { delivered: number; long: LargeRevision | undefined } | undefined;
  /** Replaying watchers by position: those at the same position read history together. Cohorts take turns. */
  readonly #cohorts = new Map<number, Set<HubWatcher>>();
  readonly #longCohorts = new Set<Cohort>();
  readonly #paused = new Set<HubWatcher>();
  #running = false;
  #stopped = false;

  constructor(ports: WatchHubPorts) {
    this.#ports = ports;
    this.#synced = new WatcherIndex(ports.view);
    this.#replayEvents = Math.min(REPLAY_EVENTS, ports.sliceRows);
  }

  get revision(): number {
    return this.#ports.history.revision;
  }

  get delivered(): number {
    return this.#behind?.delivered ?? this.revision;
  }

  get delivering(): number {
    return this.#behind?.long?.revision ?? this.delivered;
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
    const now = this.#ports.clock.monotonicMs();
    if (events.length > this.#ports.sliceRows) {
      this.#behind = { delivered: revision - 1, long: LargeRevision.live(revision, events, now) };
      this.#start();
    } else {
      this.#synced.tell(revision, events, now, (watcher) => this.#isFull(watcher, revision));
    }
  }

  /** The state was replaced by a newer one: watchers receive the revisions in between from its history. */
  restored(previousRevision: number): void {
    const delivered = this.#behind?.delivered ?? previousRevision;
    this.#behind?.long?.drop();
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
    for (const watcher of this.#synced.watchers()) this.cancelled(watcher);
    for (const cohort of this.#cohorts.values()) for (const watcher of cohort) watcher.state = 'ended';
    for (const { watchers } of this.#longCohorts) for (const watcher of watchers) watcher.state = 'ended';
    for (const watcher of this.#paused) watcher.state = 'ended';
    this.#cohorts.clear();
    this.#longCohorts.clear();
    this.#paused.clear();
  }

  resumed(watcher: HubWatcher): void {
    this.#paused.delete(watcher);
    this.#goOn(watcher);
  }

  cancelled(watcher: HubWatcher): void {
    if (watcher.state === 'synced') this.#synced.remove(watcher);
    this.#paused.delete(watcher);
    const cohort = this.#cohorts.get(watcher.from);
    if (cohort?.delete(watcher) === true && cohort.size === 0) this.#cohorts.delete(watcher.from);
    watcher.state = 'ended';
  }

  /** Handles a synced watcher that wants no more events for now. */
  #isFull(watcher: HubWatcher, revision: number): void {
    if (watcher.state !== 'synced') return;
    this.#synced.remove(watcher);
    this.#pause(watcher, revision + 1);
  }

  #pause(watcher: HubWatcher, from: number): void {
    watcher.from = from;
    watcher.state = 'paused';
    this.#paused.add(watcher);
  }

  /** Puts a watcher into the state that its position requires. */
  #goOn(watcher: HubWatcher): void {
    if (watcher.from <= this.delivering) {
      this.#replay(watcher);
      return;
    }
    watcher.state = 'synced';
    this.#synced.add(watcher);
  }

  #replay(watcher: HubWatcher): void {
    watcher.state = 'replaying';
    let cohort = this.#cohorts.get(watcher.from);
    if (cohort === undefined) {
      cohort = new Set();
      this.#cohorts.set(watcher.from, cohort);
    }
    cohort.add(watcher);
    this.#start();
  }

  #start(): void {
    if (this.#running || this.#stopped) return;
    this.#running = true;
    this.#run().catch(this.#ports.onFailure);
  }

  async #run(): Promise<void> {
    const { clock } = this.#ports;
    while (this.#cohorts.size > 0 || this.#longCohorts.size > 0 || this.#behind !== undefined) {
      // Never in the caller's turn: the caller must have its watcher before the first event arrives.
      await clock.yield();
      this.#catchUp();
      this.#advanceLong();
      const until = clock.monotonicMs() + STEP_MS;
      while (this.#cohorts.size > 0) {
        for (const [position, cohort] of this.#cohorts) {
          this.#cohorts.delete(position);
          this.#advance(position, cohort);
          break;
        }
        if (clock.monotonicMs() >= until) break;
      }
    }
    this.#running = false;
  }

  /** Processes one slice for synced watchers that are behind. The history that they need can't be compacted. */
  #catchUp(): void {
    const behind = this.#behind;
    if (behind === undefined) return;
    const { history, view, sliceRows } = this.#ports;
    if (behind.long !== undefined) {
      if (!behind.long.gather(this.#synced, sliceRows)) return;
      const { revision } = behind.long;
      // Update the state first: watchers that a sink adds or resumes during delivery must come after this revision.
      const { long } = behind;
      behind.delivered = revision;
      behind.long = undefined;
      long.tell((watcher) => this.#isFull(watcher, revision));
    } else {
      const { revisions, next, isLong } = readHistory(
        history,
        view,
        behind.delivered + 1,
        this.#replayEvents,
      );
      for (const { revision, events } of revisions) {
        behind.delivered = revision;
        this.#synced.tell(revision, events, undefined, (watcher) => this.#isFull(watcher, revision));
      }
      behind.delivered = next - 1;
      if (isLong) behind.long = LargeRevision.past(history, view, next);
    }
    if (this.#behind === behind && behind.delivered === history.revision) this.#behind = undefined;
  }

  #advance(position: number, cohort: ReadonlySet<HubWatcher>): void {
    const { history, view } = this.#ports;
    if (this.#isCompacted(position, cohort)) return;
    const { revisions, next, isLong } = readHistory(history, view, position, this.#replayEvents);
    const index = new WatcherIndex(view);
    for (const watcher of cohort) index.add(watcher);
    if (isLong) {
      // Watchers at `next` may start before it, because there is nothing in between.
      this.#longCohorts.add({ watchers: cohort, index, long: LargeRevision.past(history, view, next) });
      return;
    }
    for (const { revision, events } of revisions) {
      index.tell(revision, events, undefined, (watcher) => this.#isFullReplaying(watcher, index, revision));
    }
    this.#advanced(cohort, next);
  }

  /** Processes one slice of a long revision for replaying watchers; cohorts take turns. */
  #advanceLong(): void {
    const [cohort] = this.#longCohorts;
    if (cohort === undefined) return;
    this.#longCohorts.delete(cohort);
    const { watchers, index, long } = cohort;
    if (this.#isCompacted(long.revision, watchers)) return;
    if (!long.gather(index, this.#ports.sliceRows)) {
      this.#longCohorts.add(cohort);
      return;
    }
    long.tell((watcher) => this.#isFullReplaying(watcher, index, long.revision));
    this.#advanced(watchers, long.revision + 1);
  }

  #isFullReplaying(watcher: HubWatcher, index: WatcherIndex, revision: number): void {
    if (watcher.state !== 'replaying') return;
    index.remove(watcher);
    this.#pause(watcher, revision + 1);
  }

  #advanced(cohort: ReadonlySet<HubWatcher>, next: number): void {
    for (const watcher of cohort) {
      // Other watchers were paused, or cancelled by a sink.
      if (watcher.state !== 'replaying') continue;
      watcher.from = next;
      this.#goOn(watcher);
    }
  }

  /** Whether the history at a position was compacted. If so, its watchers have been notified. */
  #isCompacted(position: number, cohort: ReadonlySet<HubWatcher>): boolean {
    const { compactedRevision } = this.#ports.history;
    if (position >= compactedRevision) return false;
    for (const watcher of cohort) {
      if (watcher.state === 'ended') continue;
      watcher.state = 'ended';
      watcher.sink.compacted(compactedRevision);
    }
    return true;
  }
}
