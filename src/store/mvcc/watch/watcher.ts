import type { Watcher, WatchSink, WatchSpec } from '../types.ts';

/**
 * The state of a watcher:
 * - `synced`: receives every commit from its position on immediately;
 * - `replaying`: is still receiving history from before the store's revision;
 * - `paused`: its sink is full, and nothing is delivered until it resumes;
 * - `ended`: was cancelled, or its history was compacted.
 */
export type WatcherState = 'synced' | 'replaying' | 'paused' | 'ended';

/** The part of the `WatchHub`, which delivers events to all watchers, that a watcher uses. */
export interface WatcherOwner {
  /** The store's revision. */
  readonly revision: number;
  /** All `synced` watchers have received everything up to this revision. */
  readonly delivered: number;
  /**
   * The latest revision that was or is being delivered to `synced` watchers; a watcher that needs this one or an older
   * one reads it from history.
   */
  readonly delivering: number;
  resumeWatcher(watcher: HubWatcher): void;
  cancelWatcher(watcher: HubWatcher): void;
}

/** One watcher. It stores a position in history, never a queue. */
export class HubWatcher implements Watcher {
  readonly spec: WatchSpec;
  readonly sink: WatchSink;
  readonly #hub: WatcherOwner;
  state: WatcherState;
  /** Revisions before this one aren't delivered. The position of a synced watcher advances without updating it. */
  from: number;

  constructor(hub: WatcherOwner, spec: WatchSpec, sink: WatchSink) {
    this.#hub = hub;
    this.spec = spec;
    this.sink = sink;
    this.from = spec.startRevision > 0 ? spec.startRevision : hub.revision + 1;
    this.state = this.from > hub.delivering ? 'synced' : 'replaying';
  }

  get position(): number {
    return this.state === 'synced' ? Math.max(this.from, this.#hub.delivered + 1) : this.from;
  }

  get synced(): boolean {
    return this.state !== 'ended' && this.position > this.#hub.revision;
  }

  resume(): void {
    if (this.state === 'paused') this.#hub.resumeWatcher(this);
  }

  cancel(): void {
    if (this.state !== 'ended') this.#hub.cancelWatcher(this);
  }
}
