import { runToCompletion, SliceBudget, type Sliced } from '../../../../lib/index.ts';
import type { WatchBatch, Watcher, WatchSink, WatchSpec } from '../../../../store/mvcc/index.ts';
import type { StreamCall } from '../../call.ts';
import { type EventCache, encodeEvent, encodeWatchId, joinResponse } from './encoding.ts';
import type { Round, Throttle, ThrottledWatcher } from './throttle.ts';

/** Merged events are sent when they reach this size. */
const MERGE_BYTES = 64 * 1024;
/** Events of a long revision that are encoded in one iteration of the event loop; fewer if they are large. */
const SLICE_EVENTS = 500;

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
  /**
   * The subscription has paused to send a long revision. Runs the slices, those of one subscription at a time and no faster
   * than the client reads, and then resumes it.
   */
  sendInSlices(subscription: WatchSubscription, slices: Sliced<void>): void;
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
  #isSendingLong = false;

  constructor(spec: SubscriptionSpec, owner: SubscriptionOwner) {
    this.spec = spec;
    this.#owner = owner;
    this.#id = encodeWatchId(spec.id);
  }

  /** Whether everything up to the store's revision has been sent. */
  get synced(): boolean {
    return this.#buffered.length === 0 && !this.#isSendingLong && this.watcher?.synced === true;
  }

  deliver(batch: WatchBatch): boolean {
    this.isIdle = false;
    const { events, output } = this.#owner;
    const { prevKv, fragmentBytes } = this.spec;
    if (events.isLong(batch, prevKv)) {
      this.flush();
      this.#isSendingLong = true;
      this.#owner.sendInSlices(this, this.#sendLong(batch));
      return false;
    }
    const isImmediate = this.#pace(batch);
    if (isImmediate && fragmentBytes === 0) {
      output.send(events.response(batch, this.#owner.header(batch.revision), this.#id, prevKv));
    } else {
      const encoded = batch.events.map((event) => events.encode(event, prevKv));
      const bytes = encoded.reduce((sum, { length }) => sum + length, 0);
      if (fragmentBytes > 0 && (isImmediate || bytes >= fragmentBytes)) {
        this.flush();
        runToCompletion(this.#sendRevision(batch, (message) => output.send(message), encoded));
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

  *#sendLong(batch: WatchBatch): Sliced<void> {
    yield* this.#sendRevision(batch, (message, isFragment) =>
      this.#owner.output.sendLong(message, isFragment),
    );
    this.#isSendingLong = false;
  }

  /** Sends a revision, in fragments if the client allows them. `encoded` has the events that are encoded already. */
  *#sendRevision(
    { revision, events }: WatchBatch,
    send: (message: Buffer, isFragment: boolean) => void,
    encoded: readonly Buffer[] = [],
  ): Sliced<void> {
    const { prevKv, fragmentBytes } = this.spec;
    const header = this.#owner.header(revision);
    const budget = new SliceBudget(SLICE_EVENTS);
    let parts: Buffer[] = [];
    let joinedParts = 0;
    let bytes = 0;
    for (const [at, event] of events.entries()) {
      // A long revision would only overflow the cache, whose entries then stay in memory until a full collection.
      const part = encoded[at] ?? encodeEvent(event, prevKv);
      if (fragmentBytes > 0 && bytes > 0 && bytes + part.length >= fragmentBytes) {
        send(joinResponse(header, this.#id, parts, true), true);
        [parts, joinedParts, bytes] = [[], 0, 0];
      }
      parts.push(part);
      bytes += part.length;
      if (!budget.consume(1, part.length)) continue;
      // The Buffer of a small event takes more memory than its bytes.
      joinedParts = parts.push(Buffer.concat(parts.splice(joinedParts)));
      yield;
    }
    send(joinResponse(header, this.#id, parts, false), false);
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
  /** Defined from the first fragment of a long revision to its last: the other responses, which have to wait. */
  #held: Buffer[] | undefined;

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
      this.isBetweenFragments ||
      this.#call.unsentBytes + this.#bufferedBytes >= this.#highWaterBytes ||
      this.#call.isBackpressured();
    if (full) this.#wasFull = true;
    return full;
  }

  get isBetweenFragments(): boolean {
    return this.#held !== undefined;
  }

  /** Whether a long revision should wait until the client has read more. */
  get isCongested(): boolean {
    return this.#call.unsentBytes >= this.#highWaterBytes || this.#call.isBackpressured();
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
    if (this.#held === undefined) this.#call.send(message);
    else this.#held.push(message);
  }

  /** Sends a response of a long revision. etcd's clients lose a response that comes between another watcher's fragments. */
  sendLong(message: Buffer, isFragment: boolean): void {
    this.#call.send(message);
    const held = this.#held ?? [];
    this.#held = isFragment ? held : undefined;
    if (!isFragment) for (const response of held) this.#call.send(response);
  }
}
