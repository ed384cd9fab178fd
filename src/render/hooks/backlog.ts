import type { Checkpoint } from './checkpoints.js';
import { EventQueue } from './event-queue.js';
import { concatInputs, type HookBatch, type HookInput, inputAfter } from './input.js';

/** The input of a run, and the checkpoint that its success establishes. */
export interface Delivery {
  readonly input: HookInput;
  readonly checkpoint: Checkpoint;
}

/**
 * The events that a hook has yet to process. Those of the first run that failed are kept apart from later ones, so that
 * an operator can skip them alone.
 */
export class Backlog {
  /** The events of the first run since the last success. */
  #oldest: Delivery | undefined;
  /** Later events that the current run includes. */
  #included: HookInput | undefined;
  readonly #queue = new EventQueue();
  #mayHaveLateEvents = false;

  get isEmpty(): boolean {
    return this.#oldest === undefined && this.#included === undefined && this.#queue.isEmpty;
  }

  /** The number of changes. */
  get count(): number {
    return (this.#oldest?.input.count ?? 0) + (this.#included?.count ?? 0) + this.#queue.count;
  }

  /** Whether some events have been replaced by later ones of the same key. */
  get isCoalesced(): boolean {
    return this.#queue.isCoalesced;
  }

  /** Whether there are events that a run has begun with. */
  get wasAttempted(): boolean {
    return this.#oldest !== undefined;
  }

  /** Whether there are events that a guard has released, which the checkpoint has passed already. */
  get hasLateEvents(): boolean {
    this.#mayHaveLateEvents &&= [this.#oldest?.input, this.#included, this.#queue].some((part) =>
      part?.events.some(({ isLate }) => isLate),
    );
    return this.#mayHaveLateEvents;
  }

  add(batch: HookBatch): void {
    this.#mayHaveLateEvents ||= batch.events.some(({ isLate }) => isLate);
    if (batch.events.length > 0 || batch.gap !== undefined) this.#queue.add(batch);
  }

  /** Begins a run with all events, which `checkpoint` must cover. It ends with `commit` or `rollBack`. */
  begin(checkpoint: Checkpoint): HookInput | undefined {
    const queued = this.#queue.drain();
    if (this.#oldest === undefined) {
      this.#oldest = queued && { input: queued, checkpoint };
      return queued;
    }
    this.#included = queued;
    return queued === undefined ? this.#oldest.input : concatInputs(this.#oldest.input, queued);
  }

  commit(): void {
    this.#oldest = this.#included = undefined;
  }

  rollBack(): void {
    if (this.#included !== undefined) this.#queue.requeue(this.#included);
    this.#included = undefined;
  }

  /** Removes and returns the events of the first run since the last success. */
  skip(): Delivery | undefined {
    const skipped = this.#oldest;
    this.#oldest = undefined;
    return skipped;
  }

  /** Removes the events up to a revision. Must not be called during a run. */
  discardThrough(revision: number): void {
    const oldest = this.#oldest;
    const remaining = oldest && inputAfter(oldest.input, revision);
    this.#oldest = oldest && remaining && { ...oldest, input: remaining };
    const queued = this.#queue.drain();
    const later = queued && inputAfter(queued, revision);
    if (later !== undefined) this.#queue.requeue(later);
  }
}
