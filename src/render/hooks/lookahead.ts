import type { ChangeBatch, Snapshot } from '../../backends/index.ts';
import type { Hook } from '../confdir/index.ts';
import type { Checkpoint } from './checkpoints.ts';
import { eventsToRun } from './event.ts';
import type { HookFeed } from './feed.ts';
import { type HookBatch, lacksRevision } from './input.ts';

/**
 * Counts the changes that a hook has left in the store's history, without keeping them. While the hook is behind, the
 * status needs the size of its backlog, and waits need to know which revisions have events for it.
 */
export class Lookahead {
  readonly #feed: HookFeed;
  readonly #hook: () => Hook;
  readonly #onBatch: (batch: HookBatch) => void;
  #count = 0;
  #replayUntil = 0;
  #hasWorkWithoutRevision = false;

  constructor(feed: HookFeed, hook: () => Hook, onBatch: (batch: HookBatch) => void) {
    this.#feed = feed;
    this.#hook = hook;
    this.#onBatch = onBatch;
  }

  /** The number of changes that have yet to be replayed. */
  get count(): number {
    return this.#count;
  }

  /**
   * The revision that a replay has to reach: that of the newest event since the last gap, or 0. The store's newest
   * revision wouldn't do, because a watch may never report a revision that has changed only other keys.
   */
  get replayUntil(): number {
    return this.#replayUntil;
  }

  get hasWorkWithoutRevision(): boolean {
    return this.#hasWorkWithoutRevision;
  }

  resumeFrom(): Checkpoint | undefined {
    return this.#feed.resumeFrom();
  }

  snapshot(snapshot: Snapshot): void {
    this.#add(this.#feed.snapshot(snapshot));
  }

  changes(batch: ChangeBatch): void {
    this.#add(this.#feed.changes(batch));
  }

  newest(revision: number): void {
    this.#add(this.#feed.newest(revision));
  }

  onReplayed({ events }: HookBatch): void {
    this.#count = Math.max(0, this.#count - events.length);
  }

  #add(batch: HookBatch | undefined): void {
    if (batch === undefined) return;
    const wanted = { ...batch, events: eventsToRun(batch.events, this.#hook()) };
    this.#count += wanted.events.length;
    for (const { modRevision } of wanted.events) this.#replayUntil = Math.max(this.#replayUntil, modRevision);
    // After a restore, revisions may be lower than before, so a replay might never reach the earlier ones.
    if (wanted.gap !== undefined) this.#replayUntil = 0;
    this.#hasWorkWithoutRevision ||= lacksRevision(wanted);
    this.#onBatch(wanted);
  }
}
