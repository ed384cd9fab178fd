import {
  type ChangeBatch,
  revisionOfChange,
  type Source,
  type SourcePosition,
  type SourceSubscription,
} from '../../backends/index.ts';
import type { Clock, Log } from '../../lib/io/index.ts';
import type { Hook } from '../confdir/index.ts';
import { hasHistory } from '../key-loss/index.ts';
import type { Backlog } from './backlog.ts';
import { maxBatchOf } from './batch.ts';
import type { Checkpoint } from './checkpoints.ts';
import { DEFAULT_LIMITS, estimateBytes } from './event-queue.ts';
import { GuardedFeed } from './guarded-feed.ts';
import { type HookBatch, hasWork } from './input.ts';
import { Lookahead } from './lookahead.ts';

/** Number of batches whose revisions are remembered separately. */
const MAX_EVENT_RANGES = 1_024;

export interface IntakeDeps {
  readonly source: Source;
  readonly clock: Clock;
  readonly log: Log;
  readonly hook: () => Hook;
  readonly queued: () => Backlog['queued'];
  /** The number of events with which the queue is full, if the source can resume. Only tests set it. */
  readonly maxQueuedEvents?: number | undefined;
  /** Called when the source has been read further, while the hook is behind. */
  readonly onLookahead: () => void;
  /** Called whenever the checkpoint has moved, possibly without events. */
  readonly onBatch: (batch: HookBatch) => void;
  /** Called when an outage or a block begins or ends, and when the hook is no longer behind or owed its keys. */
  readonly onChange: () => void;
}

/** One subscription to the source. */
interface Reader {
  readonly closed: AbortController;
  subscription?: SourceSubscription;
  hasSnapshot?: boolean;
  /** See `Snapshot.currentRevision`. */
  currentRevision?: number | undefined;
  /** Set during an outage. */
  error?: string | undefined;
}

/**
 * Reads the changes of one hook, and tracks how far the source has been read, and which revisions had events.
 *
 * When the hook's queue is full and the source can resume, the hook is *behind*: its feed stays at its position, and the
 * live subscription goes to a {@link Lookahead}. Whenever the hook needs more events, a second subscription replays
 * the history until the queue is full again. The replay that reaches the newest event becomes the live subscription.
 */
export class Intake {
  readonly #deps: IntakeDeps;
  /**
   * The revisions of the batches that had events or a gap, ascending. They let a wait for a change of other keys end at
   * once, even if the hook is slow or has failed. The first range may stand for many.
   */
  readonly #eventRanges: { from: number; readonly to: number }[] = [];
  /** A source that can't resume doesn't show when a change was made, only that it was after this revision. */
  #lastBatchRevision = 0;
  #feed: GuardedFeed | undefined;
  #live: Reader | undefined;
  #replay: Reader | undefined;
  /** Set while the hook is behind. */
  #lookahead: Lookahead | undefined;
  /** The size of the last snapshot, which is what it costs to begin a replay. */
  #snapshotBytes = 0;
  /** Resolves when the subscriptions that were closed have ended. */
  #closing: Promise<unknown> = Promise.resolve();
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

  /** How far the source has been read. Only while the hook is behind or blocked is that further than the checkpoint. */
  get received(): SourcePosition | undefined {
    return this.#lookahead?.resumeFrom() ?? this.checkpoint?.guard?.blockage?.received ?? this.checkpoint;
  }

  /** Whether changes have been left in the store's history. */
  get isBehind(): boolean {
    return this.#lookahead !== undefined;
  }

  /** Whether the history has further changes that can be read into the queue now, as after a pause or a restart. */
  get canReadMore(): boolean {
    const position = this.#feed?.resumeFrom()?.revision ?? 0;
    const isCatchingUp = this.isBehind || position < (this.#live?.currentRevision ?? 0);
    return this.canResume && isCatchingUp && this.#outage === undefined && !this.#isFull();
  }

  /** The number of changes that have been left in the store's history. */
  get count(): number {
    return this.#lookahead?.count ?? 0;
  }

  get hasWorkWithoutRevision(): boolean {
    return this.#lookahead?.hasWorkWithoutRevision === true || this.owesKeys;
  }

  get owesKeys(): boolean {
    return this.#feed?.owesKeys === true;
  }

  /** Whether the hook gets no changes, because its keys seem lost. */
  get isBlocked(): boolean {
    return this.checkpoint?.guard?.blockage !== undefined;
  }

  get startedAt(): number | undefined {
    return this.#feed?.startedAt;
  }

  /** Set while the source can't be reached. `since` is in Unix milliseconds. */
  get outage(): { readonly error: string; readonly since: number } | undefined {
    return this.#outage;
  }

  /** Undefined until the intake is open. */
  get guard(): Pick<GuardedFeed, 'accept' | 'block' | 'hasSecrets' | 'refresh'> | undefined {
    return this.#feed;
  }

  /** The revision of the newest event or gap; 0 if there has been none. */
  get newestEventRevision(): number {
    return Math.max(this.#eventRanges.at(-1)?.to ?? 0, this.#keysRevision ?? 0);
  }

  /** With `on_start`, the keys that exist stand for all changes up to this revision. */
  get #keysRevision(): number | undefined {
    return this.#deps.hook().onStart === 'run' ? this.startedAt : undefined;
  }

  /** Subscribes to the changes after `start`, or without it, to those from now on. See `HookFeedOptions`. */
  open(start: Checkpoint | undefined, declaredAt: SourcePosition | undefined): void {
    const { onBatch, onChange } = this.#deps;
    const feed = new GuardedFeed({
      ...this.#deps,
      start,
      declaredAt,
      onChanges: (batch) => {
        this.#lookahead?.onReplayed(batch);
        // The lookahead has already recorded what a replay repeats. Adding that again would put the ranges out of
        // order.
        if (!this.isBehind || batch.revision >= this.newestEventRevision) this.#addRange(batch);
      },
      onBatch: (batch) => {
        this.#lastBatchRevision = batch.revision;
        onBatch(batch);
      },
      onChange,
    });
    this.#feed = feed;
    this.#live = { closed: new AbortController() };
    this.#subscribe(this.#live, feed);
  }

  /** Refills the queue from the store's history, if the hook is behind. */
  replay(): void {
    if (this.#feed === undefined || !this.isBehind || this.#replay !== undefined) return;
    this.#replay = { closed: new AbortController() };
    this.#subscribe(this.#replay, this.#feed);
  }

  /** Whether there may have been an event of one of these revisions. */
  hasEventsIn(from: number, to: number): boolean {
    if (from > to) return false;
    return (
      from <= (this.#keysRevision ?? -1) ||
      this.#eventRanges.some((range) => range.from <= to && from <= range.to)
    );
  }

  /** See `SourceSubscription.catchUp`. */
  async catchUp(revision: number, signal: AbortSignal): Promise<void> {
    const live = this.#live;
    await live?.subscription?.catchUp?.(revision, AbortSignal.any([signal, live.closed.signal]));
    // A replay has become the live subscription meanwhile, and the request has ended with the previous one.
    if (live !== this.#live) await this.catchUp(revision, signal);
  }

  async close(): Promise<void> {
    this.#unsubscribe(this.#live);
    this.#unsubscribe(this.#replay);
    await this.#closing;
  }

  #subscribe(reader: Reader, feed: GuardedFeed): void {
    const { source, hook } = this.#deps;
    const target = () => (reader === this.#live ? this.#lookahead : undefined) ?? feed;
    const isOpen = (): boolean => !reader.closed.signal.aborted;
    const receive = (isDeferrable: boolean, pass: () => void): void => {
      if (isOpen() && isDeferrable && this.#isFull()) this.#fallBehind(reader, feed);
      if (!isOpen()) return;
      pass();
      this.#endReplayIfCaughtUp(feed);
    };
    const setError = (error: string | undefined): void => {
      reader.error = error;
      if (isOpen()) this.#updateOutage();
    };
    reader.subscription = source.subscribe(hook().subtrees, {
      resumeFrom: () => target().resumeFrom(),
      snapshot: (snapshot) => {
        this.#snapshotBytes = snapshot.pairs.reduce((sum, pair) => sum + estimateBytes(pair), 0);
        reader.currentRevision = snapshot.currentRevision;
        reader.hasSnapshot = true;
        receive(true, () => target().snapshot(snapshot));
      },
      changes: (batch) => receive(canDefer(batch, feed.resumeFrom()), () => target().changes(batch)),
      newest: (revision) => {
        receive(false, () => target().newest(revision));
        // `on_start` waits for this revision, which a watch doesn't report unless it has changed one of the keys.
        void this.catchUp(revision, reader.closed.signal);
      },
      connected: () => setError(undefined),
      disconnected: setError,
    });
  }

  #unsubscribe(reader: Reader | undefined): void {
    reader?.closed.abort();
    this.#closing = Promise.all([this.#closing, reader?.subscription?.close()]).then(() => undefined);
  }

  #isFull(): boolean {
    const batch = maxBatchOf(this.#deps.hook());
    const { queued, maxQueuedEvents = Math.max(DEFAULT_LIMITS.maxEvents, batch?.count ?? 0) } = this.#deps;
    const { count, bytes } = queued();
    // Each replay begins with a snapshot, so reading much less than that would take quadratic time for large values.
    const maxBytes = Math.max(DEFAULT_LIMITS.maxBytes, batch?.bytes ?? 0, this.#snapshotBytes);
    return this.canResume && (count >= maxQueuedEvents || bytes >= maxBytes);
  }

  /** Stops passing what a reader gets to the hook's feed. */
  #fallBehind(reader: Reader, feed: GuardedFeed): void {
    this.#lookahead ??= new Lookahead(feed.fork(), this.#deps.hook, (batch) => {
      if (hasWork(batch)) this.#addRange(batch);
      this.#deps.onLookahead();
    });
    // The live subscription goes on, for the lookahead. A replay that has filled the queue ends, and a new one follows.
    if (reader !== this.#replay) return;
    this.#unsubscribe(reader);
    this.#replay = undefined;
    this.#updateOutage();
  }

  #endReplayIfCaughtUp(feed: GuardedFeed): void {
    const replay = this.#replay;
    // After a gap, `replayUntil` may be 0. The replay still has to deliver its snapshot, from which the feed learns of
    // the gap.
    if (replay?.hasSnapshot !== true) return;
    if ((feed.resumeFrom()?.revision ?? 0) < (this.#lookahead?.replayUntil ?? 0)) return;
    const revision = this.received?.revision ?? 0;
    this.#unsubscribe(this.#live);
    this.#live = replay;
    this.#replay = this.#lookahead = undefined;
    // A caller may be waiting for a revision without events, which only the previous subscription has reported.
    void this.catchUp(revision, replay.closed.signal);
    this.#updateOutage();
    this.#deps.onChange();
  }

  #addRange({ events, gap, revision }: HookBatch): void {
    const ranges = this.#eventRanges;
    const first = events[0]?.modRevision ?? 0;
    const from = this.canResume ? first : Math.min(first, this.#lastBatchRevision + 1);
    // A gap may hide a change of any earlier revision.
    if (gap !== undefined) ranges.push({ from: 0, to: revision });
    else ranges.push({ from, to: events.at(-1)?.modRevision || revision });
    if (ranges.length <= MAX_EVENT_RANGES) return;
    ranges.shift();
    // The oldest range now covers all earlier revisions. At worst, a caller waits for a hook that its change doesn't
    // concern.
    if (ranges[0] !== undefined) ranges[0].from = 0;
  }

  #updateOutage(): void {
    const error = this.#live?.error ?? this.#replay?.error;
    const { source, clock, log, hook, onChange } = this.#deps;
    const fields = { hook: hook().name, source: source.name };
    if (error === this.#outage?.error) return;
    if (error === undefined) log.info(fields, 'hooks resume');
    else log.warn(fields, `hooks are suspended: ${error}`);
    this.#outage = error === undefined ? undefined : { error, since: this.#outage?.since ?? clock.wallMs() };
    onChange();
  }
}

/**
 * Whether a batch can be left in the history: it has changes, and a replay from `position` would find them. etcd may
 * report a short-lived key late, with revisions that the hook has passed already (see `ChangeBatch`). A replay would
 * begin after those, so such a batch is queued even if the queue is full.
 */
function canDefer({ changes }: ChangeBatch, position: SourcePosition | undefined): boolean {
  const isLate = (revision: number): boolean => revision > 0 && revision <= (position?.revision ?? 0);
  return changes.length > 0 && !changes.some((change) => isLate(revisionOfChange(change)));
}
