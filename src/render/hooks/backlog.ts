import type { Checkpoint } from './checkpoints.js';
import { DEFAULT_LIMITS, EventQueue } from './event-queue.js';
import {
  concatInputs,
  type Gap,
  type HookBatch,
  type HookInput,
  hasWork,
  inputAfter,
  lacksRevision,
} from './input.js';

/** The input of a run, and the checkpoint that its success establishes, if it does. */
export interface Delivery {
  readonly input: HookInput;
  readonly checkpoint: Checkpoint | undefined;
}

/**
 * The events that a hook has yet to process. The events of the first run that failed are kept apart from later ones, so
 * that an operator can skip them alone.
 */
export class Backlog {
  /** The events of the first run since the last success. */
  #oldest: Delivery | undefined;
  /**
   * Later events that the current retry of a batch includes. They return to the queue if it fails, so `#oldest` doesn't
   * grow.
   */
  #included: (HookInput & { readonly bytes: number }) | undefined;
  /** The rest of a delivery that was split, the next one last. */
  #parts: Delivery[] = [];
  readonly #queue: EventQueue;

  /** If the source can resume, no event is dropped, and the caller has to limit {@link queued}. */
  constructor(canResume: boolean) {
    this.#queue = new EventQueue(DEFAULT_LIMITS, canResume ? 'keep' : 'drop');
  }

  /** The size of the queue, with the events that return to it if the current run fails. */
  get queued(): { readonly count: number; readonly bytes: number } {
    const { count = 0, bytes = 0 } = this.#included ?? {};
    return { count: count + this.#queue.count, bytes: bytes + this.#queue.bytes };
  }

  get isEmpty(): boolean {
    return !this.hasBegun && this.#included === undefined && this.#queue.isEmpty;
  }

  /** The number of changes. */
  get count(): number {
    // The part that only reports a gap is no change. It is delivered last, so it is first in `#parts`.
    const parts = this.#parts.length - (this.#parts[0]?.input.count === 0 ? 1 : 0);
    return (this.#oldest?.input.count ?? 0) + parts + (this.#included?.count ?? 0) + this.#queue.count;
  }

  /** The gap among the events that no run has begun with. */
  get queuedGap(): Gap | undefined {
    return this.#queue.gap;
  }

  /** Whether there are events that a run has begun with. */
  get wasAttempted(): boolean {
    return this.#oldest !== undefined;
  }

  /** The events of the first run since the last success. */
  get attempted(): HookInput | undefined {
    return this.#oldest?.input;
  }

  get hasWorkWithoutRevision(): boolean {
    const inputs = [this.#oldest?.input, this.#included, this.#queue];
    return inputs.some(lacksRevision) || this.#parts.some(({ input }) => lacksRevision(input));
  }

  /** Whether there are events that a run has begun with, or that remain of a delivery that was split. */
  get hasBegun(): boolean {
    return this.wasAttempted || this.#parts.length > 0;
  }

  add(batch: HookBatch): void {
    if (hasWork(batch)) this.#queue.add(batch);
  }

  /**
   * Begins a run with all events, which `checkpoint` must cover, or with the first part that `split` returns for them.
   * The caller ends the run with `commit` or `rollBack`.
   */
  begin(checkpoint: Checkpoint, split?: (delivery: Delivery) => readonly Delivery[]): Delivery | undefined {
    const isRetry = this.wasAttempted;
    this.#oldest ??= this.#parts.pop() ?? this.#drain(checkpoint);
    if (this.#oldest === undefined || this.#parts.length > 0) return this.#oldest;
    // A retry is split too: its events may be those of a batch that failed before `batch` was turned off.
    if (split !== undefined) {
      this.#parts = split(this.#oldest).toReversed();
      this.#oldest = this.#parts.pop();
      return this.#oldest;
    }
    if (!isRetry) return this.#oldest;
    // The retry of a batch includes all later events, since one of them may correct what the command has failed on.
    const { input } = this.#oldest;
    const { bytes } = this.#queue;
    const later = this.#queue.drain();
    this.#included = later && { ...later, bytes };
    return { input: this.#included === undefined ? input : concatInputs(input, this.#included), checkpoint };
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

  /** Removes the events up to a revision, which another host has delivered. Must not be called during a run. */
  discardThrough(revision: number): void {
    const oldest = this.#oldest;
    const remaining = oldest && inputAfter(oldest.input, revision);
    this.#oldest = oldest && remaining && { ...oldest, input: remaining };
    this.#parts = this.#parts.filter(({ input }) => inputAfter(input, revision) !== undefined);
    const queued = this.#queue.drain();
    const later = queued && inputAfter(queued, revision);
    if (later !== undefined) this.#queue.requeue(later);
  }

  #drain(checkpoint: Checkpoint): Delivery | undefined {
    const input = this.#queue.drain();
    return input && { input, checkpoint };
  }
}
