import { type BatchSize, divideDelivery, fittingCount, sizeAfter } from './batch.ts';
import type { Checkpoint } from './checkpoints.ts';
import { DEFAULT_LIMITS, EventQueue } from './event-queue.ts';
import {
  concatInputs,
  type Gap,
  type HookBatch,
  type HookInput,
  hasWork,
  inputAfter,
  lacksRevision,
} from './input.ts';
import type { Delivery } from './split.ts';

/**
 * The events that a hook has yet to process. The events of the first run that failed are kept apart from later ones, so
 * that an operator can skip them alone.
 */
export class Backlog {
  /** The events of the first run since the last success, or what {@link shrink} has left of them. */
  #oldest: Delivery | undefined;
  /**
   * Later events that the current retry of a batch includes. They return to the queue if it fails, so `#oldest` doesn't
   * grow.
   */
  #included: (HookInput & { readonly bytes: number }) | undefined;
  /** The rest of a delivery that was split, the next one last. */
  #parts: Delivery[] = [];
  /** The number of changes in `#parts`, which may be too many to add up for each run. */
  #partsCount = 0;
  readonly #queue: EventQueue;
  readonly #canResume: boolean;

  /** If the source can resume, no event is dropped, and the caller has to limit {@link queued}. */
  constructor(canResume: boolean) {
    this.#canResume = canResume;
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
    return (
      (this.#oldest?.input.count ?? 0) + this.#partsCount + (this.#included?.count ?? 0) + this.#queue.count
    );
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
   * Begins a run with the first part that `split` returns. `checkpoint` must cover all events. The caller ends the run
   * with `commit`, `rollBack` or `shrink`.
   */
  beginSingle(
    checkpoint: Checkpoint,
    split: (delivery: Delivery) => readonly Delivery[],
  ): Delivery | undefined {
    // A retry or a part is split too: its events may be those of a batch from before `batch` was turned off.
    const next = this.#next(checkpoint);
    const [first, ...rest] = next === undefined ? [] : split(next);
    for (const part of rest.reverse()) this.#pushPart(part);
    this.#oldest = first;
    return first;
  }

  /** Like {@link beginSingle}, but with all events that fit into `size`. */
  beginBatch(checkpoint: Checkpoint, size: BatchSize): Delivery | undefined {
    const isRetry = this.wasAttempted;
    const next = this.#next(checkpoint);
    if (next === undefined) return undefined;
    const [first, rest] = this.#divide(next, size);
    this.#oldest = first;
    if (rest === undefined)
      return isRetry && this.#parts.length === 0 ? this.#includeLater(first, checkpoint, size) : first;
    // In the queue, the rest makes one batch with later events. But a revision that has been begun is finished first.
    const isBetweenRevisions = (first.checkpoint?.revision ?? -1) >= first.input.revision;
    if (isBetweenRevisions && this.#parts.length === 0) this.#queue.requeue(rest.input);
    else this.#pushPart(rest);
    return first;
  }

  /**
   * Ends the run of a batch that was too large, so that the next one gets less: a retry loses the later events that it
   * has included, and any other batch is halved. The batch must have two events, or an event and a gap.
   */
  shrink({ checkpoint }: Delivery): void {
    const [oldest, included] = [this.#oldest, this.#included];
    this.#included = undefined;
    if (included !== undefined) this.#pushPart({ input: included, checkpoint });
    else if (oldest !== undefined) {
      const { events } = oldest.input;
      const half = { count: Math.ceil(events.length / 2), bytes: Number.POSITIVE_INFINITY };
      const [first, rest] = divideDelivery(oldest, fittingCount(events, half), this.#canResume);
      this.#oldest = first;
      this.#pushPart(rest);
    }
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
    this.#partsCount = 0;
    for (const part of this.#parts.splice(0)) {
      const input = inputAfter(part.input, revision);
      if (input !== undefined) this.#pushPart({ ...part, input });
    }
    const queued = this.#queue.drain();
    const later = queued && inputAfter(queued, revision);
    if (later !== undefined) this.#queue.requeue(later);
  }

  /** Returns the first batch of a delivery, and the rest if there is one. */
  #divide(delivery: Delivery, size: BatchSize): readonly [Delivery, Delivery?] {
    const { events } = delivery.input;
    const count = fittingCount(events, size);
    return count === events.length ? [delivery] : divideDelivery(delivery, count, this.#canResume);
  }

  /** The retry of a batch includes the later events that fit, since one of them may correct what the command has failed on. */
  #includeLater(oldest: Delivery, checkpoint: Checkpoint, size: BatchSize): Delivery {
    const { bytes } = this.#queue;
    const free = sizeAfter(size, oldest.input);
    if (free.count <= 0 || free.bytes <= 0) return oldest;
    const queued = this.#drain(checkpoint);
    if (queued === undefined) return { ...oldest, checkpoint };
    const [later, rest] = this.#divide(queued, free);
    if (rest !== undefined) this.#queue.requeue(rest.input);
    this.#included = { ...later.input, bytes: bytes - this.#queue.bytes };
    return { input: concatInputs(oldest.input, later.input), checkpoint: later.checkpoint };
  }

  #pushPart(part: Delivery): void {
    this.#parts.push(part);
    this.#partsCount += part.input.count;
  }

  /** Removes the next delivery: that of the last run if it has failed, else a part, else all of the queue. */
  #next(checkpoint: Checkpoint): Delivery | undefined {
    if (this.#oldest !== undefined) return this.#oldest;
    const part = this.#parts.pop();
    this.#partsCount -= part?.input.count ?? 0;
    return part ?? this.#drain(checkpoint);
  }

  #drain(checkpoint: Checkpoint): Delivery | undefined {
    const input = this.#queue.drain();
    return input && { input, checkpoint };
  }
}
