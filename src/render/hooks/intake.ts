import type { Clock, Log } from '../../lib/io/index.js';
import type { Source, SourcePosition, SourceSubscription } from '../backends/index.js';
import type { Hook } from '../confdir/index.js';
import { hasHistory } from '../guards/index.js';
import type { Checkpoint } from './checkpoints.js';
import { GuardedFeed } from './guarded-feed.js';
import type { HookBatch } from './input.js';

/** Number of batches whose revisions are remembered separately. */
const MAX_EVENT_RANGES = 1_024;

export interface IntakeDeps {
  readonly source: Source;
  readonly clock: Clock;
  readonly log: Log;
  readonly hook: () => Hook;
  /** Called whenever the checkpoint has moved, possibly without events. */
  readonly onBatch: (batch: HookBatch) => void;
  /** Called when an outage or a block begins or ends. */
  readonly onChange: () => void;
}

/** The subscription of one hook, which tracks how far the source has been read, and which revisions had events. */
export class Intake {
  readonly #deps: IntakeDeps;
  /** The revisions of the batches that had events or a gap, ascending. The first range may stand for many. */
  readonly #eventRanges: { from: number; readonly to: number }[] = [];
  #lastBatchRevision = 0;
  #feed: GuardedFeed | undefined;
  #subscription: SourceSubscription | undefined;
  #outage: { readonly error: string; readonly since: number } | undefined;

  constructor(deps: IntakeDeps) {
    this.#deps = deps;
  }

  get isOpen(): boolean {
    return this.#feed !== undefined;
  }

  /** Whether the revisions are those of a store. Other revisions are valid only within this subscription. */
  get hasHistory(): boolean {
    return hasHistory(this.received?.origin ?? '');
  }

  /** See `Source.canResume`. Other sources may skip values, and report a change with a later revision than its own. */
  get canResume(): boolean {
    return this.#deps.source.canResume === true;
  }

  /** Covers all batches that have been passed on; undefined before the first snapshot. */
  get checkpoint(): Checkpoint | undefined {
    return this.#feed?.checkpoint;
  }

  /** How far the source has been read. Only while the hook is blocked is that further than the checkpoint. */
  get received(): SourcePosition | undefined {
    return this.checkpoint?.guard?.blockage?.received ?? this.checkpoint;
  }

  /** Whether the hook gets no changes, because its keys seem lost. */
  get isBlocked(): boolean {
    return this.checkpoint?.guard?.blockage !== undefined;
  }

  /** See `HookFeed.startedAt`. */
  get startedAt(): number | undefined {
    return this.#feed?.startedAt;
  }

  /** Set while the source can't be reached. `since` is in Unix milliseconds. */
  get outage(): { readonly error: string; readonly since: number } | undefined {
    return this.#outage;
  }

  /** Undefined until the intake is open. */
  get guard(): Pick<GuardedFeed, 'accept' | 'block' | 'refresh'> | undefined {
    return this.#feed;
  }

  /** The revision of the newest event or gap; 0 if there has been none. */
  get newestEventRevision(): number {
    return this.#eventRanges.at(-1)?.to ?? 0;
  }

  /** Subscribes to the changes after `start`, or without it, to those from now on. See `HookFeedOptions`. */
  open(start: Checkpoint | undefined, declaredAt: SourcePosition | undefined): void {
    const { source, hook, onBatch, onChange } = this.#deps;
    const feed = new GuardedFeed({
      ...this.#deps,
      start,
      declaredAt,
      onChanges: (batch) => this.#addRange(batch),
      onBatch: (batch) => {
        this.#lastBatchRevision = batch.revision;
        onBatch(batch);
      },
      onBlockChange: onChange,
    });
    this.#feed = feed;
    this.#subscription = source.subscribe(hook().subtrees, {
      resumeFrom: () => feed.resumeFrom(),
      snapshot: (snapshot) => feed.snapshot(snapshot),
      changes: (batch) => feed.changes(batch),
      newest: (revision) => feed.newest(revision),
      connected: () => this.#setError(undefined),
      disconnected: (reason) => this.#setError(reason),
    });
  }

  /** Whether there may have been an event of one of these revisions. */
  hasEventsIn(from: number, to: number): boolean {
    return from <= to && this.#eventRanges.some((range) => range.from <= to && from <= range.to);
  }

  /** See `SourceSubscription.catchUp`. */
  async catchUp(revision: number, signal: AbortSignal): Promise<void> {
    await this.#subscription?.catchUp?.(revision, signal);
  }

  async close(): Promise<void> {
    await this.#subscription?.close();
    this.#feed?.close();
  }

  #addRange({ events, gap, revision }: HookBatch): void {
    const ranges = this.#eventRanges;
    const first = events[0]?.modRevision ?? 0;
    const from = this.canResume ? first : Math.min(first, this.#lastBatchRevision + 1);
    if (gap !== undefined) ranges.push({ from: 0, to: revision });
    else ranges.push({ from, to: events.at(-1)?.modRevision || revision });
    if (ranges.length <= MAX_EVENT_RANGES) return;
    ranges.shift();
    if (ranges[0] !== undefined) ranges[0].from = 0;
  }

  #setError(error: string | undefined): void {
    const { source, clock, log, hook, onChange } = this.#deps;
    const fields = { hook: hook().name, source: source.name };
    if (error === this.#outage?.error) return;
    if (error === undefined) log.info(fields, 'hooks resume');
    else log.warn(fields, `hooks are suspended: ${error}`);
    this.#outage = error === undefined ? undefined : { error, since: this.#outage?.since ?? clock.wallMs() };
    onChange();
  }
}
