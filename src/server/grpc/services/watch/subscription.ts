import type { WatchBatch, Watcher, WatchSink, WatchSpec } from '../../../../store/mvcc/index.js';
import type { StreamCall } from '../../call.js';
import { type EventCache, encodeWatchId, joinResponse } from './encoding.js';
import type { Round, Throttle, ThrottledWatcher } from './throttle.js';

/** Merged events are sent when they reach this size. */
const MERGE_BYTES = 64 * 1024;

/** The options from a WatchCreateRequest. */
export interface SubscriptionSpec {
  readonly id: bigint;
  readonly watch: WatchSpec;
  readonly prevKv: boolean;
  readonly progressNotify: boolean;
  /** Size above which one revision may be split over several responses; 0 for never. */
  readonly fragmentBytes: number;
}

/** The part of a stream that its subscriptions use. */
export interface SubscriptionOwner {
  readonly output: WatchOutput;
  readonly events: EventCache;
  readonly throttle: Throttle;
  /** Returns the encoded response header for a revision. */
  header(revision: number): Buffer;
  /** The subscription has buffered events, and must be flushed before the event loop continues. */
  scheduleFlush(subscription: WatchSubscription): void;
  /** The subscription has paused because the output is full. */
  onStalled(subscription: WatchSubscription): void;
  onCompacted(subscription: WatchSubscription, compactRevision: number): void;
}

/**
 * One watch ID of a Watch stream: converts the revisions that the store's watcher delivers to responses. Newly
 * committed (live) revisions are sent immediately, unless the {@link Throttle} defers them. Deferred revisions, and those
 * that are replayed from history, are merged to reduce the number of responses.
 */
export class WatchSubscription implements WatchSink, ThrottledWatcher {
  readonly spec: SubscriptionSpec;
  /** Set by the stream right after the watcher has been created. */
  watcher: Watcher | undefined;
  /** Whether no event was sent since the last progress notification was due. */
  isIdle = true;
  readonly #owner: SubscriptionOwner;
  readonly #id: Buffer;
  #buffered: Buffer[] = [];
  #bufferedBytes = 0;
  #bufferedRevision = 0;
  /** The round of the last response with live revisions. */
  #round: Round | undefined;
  #isDeferred = false;

  constructor(spec: SubscriptionSpec, owner: SubscriptionOwner) {
    this.spec = spec;
    this.#owner = owner;
    this.#id = encodeWatchId(spec.id);
  }

  /** Whether everything up to the store's revision has been sent. */
  get synced(): boolean {
    return this.#buffered.length === 0 && this.watcher?.synced === true;
  }

  deliver(batch: WatchBatch): boolean {
    this.isIdle = false;
    const { events, output } = this.#owner;
    const { prevKv, fragmentBytes } = this.spec;
    const isImmediate = this.#pace(batch);
    if (isImmediate && fragmentBytes === 0) {
      output.send(events.response(batch, this.#owner.header(batch.revision), this.#id, prevKv));
    } else {
      const encoded = batch.events.map((event) => events.encode(event, prevKv));
      const bytes = encoded.reduce((sum, { length }) => sum + length, 0);
      if (fragmentBytes > 0 && (isImmediate || bytes >= fragmentBytes)) {
        this.flush();
        this.#sendFragments(batch.revision, encoded);
      } else {
        this.#buffer(batch.revision, encoded, bytes);
      }
    }
    if (!output.full) return true;
    this.flush();
    this.#owner.onStalled(this);
    return false;
  }

  /** Returns whether the revision is sent at once, in a response of its own. */
  #pace({ revision, committedAtMs }: WatchBatch): boolean {
    if (committedAtMs === undefined || this.#isDeferred || this.#buffered.length > 0) return false;
    this.#isDeferred = this.#round?.defer(this, committedAtMs) === true;
    if (!this.#isDeferred) this.#round = this.#owner.throttle.join(revision, committedAtMs);
    return !this.#isDeferred;
  }

  sendDeferred(round: Round): void {
    this.#round = round;
    this.#isDeferred = false;
    this.#owner.scheduleFlush(this);
  }

  compacted(compactRevision: number): void {
    this.flush();
    this.#owner.onCompacted(this, compactRevision);
  }

  /** Sends the buffered events as one response. */
  flush(): void {
    if (this.#buffered.length === 0) return;
    const message = joinResponse(this.#owner.header(this.#bufferedRevision), this.#id, this.#buffered, false);
    this.discard();
    this.#owner.output.send(message);
  }

  /** Discards the buffered events. */
  discard(): void {
    this.#owner.output.addBuffered(-this.#bufferedBytes);
    this.#buffered = [];
    this.#bufferedBytes = 0;
  }

  #buffer(revision: number, events: readonly Buffer[], bytes: number): void {
    // A merged response must stay below the size at which a client that allows fragments expects them.
    const limit = this.spec.fragmentBytes > 0 ? Math.min(MERGE_BYTES, this.spec.fragmentBytes) : MERGE_BYTES;
    if (this.#bufferedBytes + bytes > limit) this.flush();
    if (this.#buffered.length === 0 && !this.#isDeferred) this.#owner.scheduleFlush(this);
    for (const event of events) this.#buffered.push(event);
    this.#bufferedBytes += bytes;
    this.#bufferedRevision = revision;
    this.#owner.output.addBuffered(bytes);
    if (this.#bufferedBytes >= limit) this.flush();
  }

  #sendFragments(revision: number, events: readonly Buffer[]): void {
    const header = this.#owner.header(revision);
    let fragment: Buffer[] = [];
    let bytes = 0;
    for (const event of events) {
      if (fragment.length > 0 && bytes + event.length >= this.spec.fragmentBytes) {
        this.#owner.output.send(joinResponse(header, this.#id, fragment, true));
        fragment = [];
        bytes = 0;
      }
      fragment.push(event);
      bytes += event.length;
    }
    this.#owner.output.send(joinResponse(header, this.#id, fragment, false));
  }
}

/**
 * Applies backpressure to one watch stream. Counts its unsent responses, and the events that are buffered to be merged.
 */
export class WatchOutput {
  readonly #call: StreamCall<Buffer>;
  readonly #highWaterBytes: number;
  #bufferedBytes = 0;
  #wasFull = false;

  constructor(call: StreamCall<Buffer>, highWaterBytes: number) {
    this.#call = call;
    this.#highWaterBytes = highWaterBytes;
  }

  /**
   * Whether delivery should stop. Data that was accepted while full is still sent, so the limit may be exceeded by one
   * revision.
   */
  get full(): boolean {
    const full =
      this.#call.unsentBytes + this.#bufferedBytes >= this.#highWaterBytes || this.#call.isBackpressured();
    if (full) this.#wasFull = true;
    return full;
  }

  /** Returns true once when the output has been full and is now half empty. */
  hasDrained(): boolean {
    const isDrained =
      this.#wasFull && this.#call.unsentBytes + this.#bufferedBytes <= this.#highWaterBytes / 2;
    if (isDrained) this.#wasFull = false;
    return isDrained;
  }

  /** Counts bytes that are buffered to be merged into one response; negative when they are passed to {@link send}. */
  addBuffered(bytes: number): void {
    this.#bufferedBytes += bytes;
  }

  send(message: Buffer): void {
    this.#call.send(message);
  }
}
