import {
  type Backoff,
  backoffMs,
  byteStringToUtf8,
  ConfetdError,
  isReservedKey,
  messageOf,
  utf8ToByteString,
  withoutApplyMark,
  withoutReserved,
} from '../../lib/index.ts';
import type { Clock, Timer } from '../../lib/io/index.ts';
import { byteText } from '../../lib/text/index.ts';
import type { ChangeOrigin, KeyUpdate, Pair, SourcePosition } from '../source.ts';
import { inKeyRanges, keyRanges, slashlessRanges } from '../subtree.ts';
import type {
  EmbeddedFeed,
  FeedBatch,
  FeedMessage,
  FeedPair,
  FeedRequest,
  FeedSink,
  FeedWatcher,
} from './feed.ts';
import { LeaderMonitor } from './leader-monitor.ts';

export interface FeedServerOptions {
  readonly post: (message: FeedMessage) => void;
  readonly clock: Clock;
}

/** Limit for unacknowledged bytes per subscription; a paused watch resumes below half of it. */
const MAX_UNACKNOWLEDGED_BYTES = 8 * 1024 * 1024;
/** Limit for unacknowledged batches; later changes are merged. */
const MAX_UNACKNOWLEDGED_BATCHES = 64;
/** Approximate number of pairs, and of bytes, that are converted in one iteration of the event loop. */
const PAGE_PAIRS = 1_000;
const PAGE_BYTES = 1024 * 1024;
/** Number of ranges that are read in one iteration of the event loop. */
const RANGES_PER_ITERATION = 64;
/** Estimated overhead per pair in addition to its key and value. */
const PAIR_OVERHEAD_BYTES = 64;
/** Any read returns the applied revision. */
const ANY_KEY = { key: '\0', end: '' };
const PARTITIONED_REASON = 'cut off from the leader';
const CORRUPT_REASON = 'the CORRUPT alarm is raised';
const SNAPSHOT_BACKOFF: Backoff = { initialMs: 100, maxMs: 5_000 };
const NEWEST_REVISION_RETRY_MS = 5_000;

/**
 * Serves the local member's keys from the main thread to the renderer's worker thread. It sends snapshots and changes
 * with flow control, and yields often, so that it doesn't block the event loop.
 */
export class FeedServer {
  readonly #feed: EmbeddedFeed;
  readonly #options: FeedServerOptions;
  readonly #subscriptions = new Map<number, FeedSubscription>();
  readonly #leader: LeaderMonitor;

  constructor(feed: EmbeddedFeed, options: FeedServerOptions) {
    this.#feed = feed;
    this.#options = options;
    this.#leader = new LeaderMonitor({
      clock: options.clock,
      feed,
      onChange: () => {
        for (const subscription of this.#subscriptions.values()) subscription.report();
      },
    });
  }

  receive(request: FeedRequest): void {
    const { id } = request;
    switch (request.type) {
      case 'subscribe': {
        const subscription = new FeedSubscription(request, this.#feed, this.#leader, this.#options);
        this.#subscriptions.set(id, subscription);
        this.#leader.start();
        subscription.start();
        return;
      }
      case 'ack':
        this.#subscriptions.get(id)?.acknowledge();
        return;
      case 'close':
        this.#subscriptions.get(id)?.close();
        this.#subscriptions.delete(id);
        if (this.#subscriptions.size === 0) this.#leader.stop();
    }
  }

  close(): void {
    this.#leader.stop();
    for (const subscription of this.#subscriptions.values()) subscription.close();
    this.#subscriptions.clear();
  }
}

/** Changes collected for one message. */
interface PendingBatch {
  revision: number;
  changes: KeyUpdate[];
  origins: Map<number, ChangeOrigin>;
  committedAtMs: number | undefined;
  bytes: number;
}

/** The main thread's side of one subscription. */
class FeedSubscription implements FeedSink {
  readonly #id: number;
  /** The revision of the requested snapshot; 0 for the newest one and all later changes. */
  readonly #revision: number;
  readonly #subtrees: readonly string[];
  /** The subtrees as bytes, so that keys can be compared before they are decoded. */
  readonly #byteSubtrees: readonly string[];
  readonly #feed: EmbeddedFeed;
  readonly #leader: LeaderMonitor;
  readonly #options: FeedServerOptions;
  /** Cleared when history turns out to be compacted, so that the next snapshot is the newest one. */
  #resumeFrom: SourcePosition | undefined;
  #watcher: FeedWatcher | undefined;
  /** Sizes of the unacknowledged messages, oldest first. */
  readonly #inFlight: number[] = [];
  #bytes = 0;
  #pending: PendingBatch | undefined;
  #isFlushScheduled = false;
  #isPaused = false;
  /** Continues a snapshot that waits for acknowledgements. */
  #onDrain = (): void => {};
  #failures = 0;
  #retry: Timer | undefined;
  #newestRevisionRetry: Timer | undefined;
  /** Why the snapshot failed; empty if it hasn't. */
  #failure = '';
  #loaded = false;
  /** What was last reported: `connected`, `disconnected`, `corrupt`, or the cause of a stall. */
  #reported: string | undefined;
  #closed = false;

  constructor(
    { id, subtrees, revision, resumeFrom }: Extract<FeedRequest, { type: 'subscribe' }>,
    feed: EmbeddedFeed,
    leader: LeaderMonitor,
    options: FeedServerOptions,
  ) {
    this.#id = id;
    this.#revision = revision;
    this.#resumeFrom = resumeFrom;
    this.#subtrees = subtrees;
    this.#byteSubtrees = subtrees.map(utf8ToByteString);
    this.#feed = feed;
    this.#leader = leader;
    this.#options = options;
  }

  /** Reports whether the member is connected to its cluster, if that has changed. */
  report(): void {
    const { post, clock } = this.#options;
    const id = this.#id;
    if (this.#closed) return;
    const { state, sinceMs = clock.wallMs() } = this.#leader;
    const isCorrupt = state === 'corrupt';
    const { stallCause } = this.#feed;
    const otherReason = stallCause ?? (state === 'partitioned' ? PARTITIONED_REASON : this.#failure);
    const reason = isCorrupt ? CORRUPT_REASON : otherReason;
    if (reason !== '') {
      const outage = isCorrupt ? 'corrupt' : (stallCause ?? 'disconnected');
      if (this.#reported === outage) return;
      this.#reported = outage;
      post({ type: 'disconnected', id, reason, sinceMs, isCorrupt });
    } else if (this.#loaded && state === 'known' && this.#reported !== 'connected') {
      this.#reported = 'connected';
      post({ type: 'connected', id });
    }
  }

  start(): void {
    void this.#snapshot().catch((error: unknown) => this.#retrySnapshot(error));
  }

  close(): void {
    this.#closed = true;
    this.#retry?.cancel();
    this.#newestRevisionRetry?.cancel();
    this.#watcher?.cancel();
    this.#onDrain();
  }

  acknowledge(): void {
    this.#bytes -= this.#inFlight.shift() ?? 0;
    this.#flush();
    if (this.#bytes + (this.#pending?.bytes ?? 0) > MAX_UNACKNOWLEDGED_BYTES / 2) return;
    this.#onDrain();
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#watcher?.resume();
  }

  deliver({ revision, events, committedAtMs }: FeedBatch): boolean {
    this.#pending ??= { revision, changes: [], origins: new Map(), committedAtMs, bytes: 0 };
    const pending = this.#pending;
    const before = pending.changes.length;
    pending.revision = revision;
    pending.committedAtMs = committedAtMs ?? pending.committedAtMs;
    for (const { type, kv } of events) {
      if (kv.key === '' || isReservedKey(kv.key)) continue;
      if (!inKeyRanges(this.#byteSubtrees, kv.key)) continue;
      pending.changes.push(
        type === 'put'
          ? { type, pair: decodePair(kv, this.#feed) }
          : { type, key: byteStringToUtf8(kv.key), modRevision: kv.modRevision },
      );
      pending.bytes += estimateBytes(kv);
    }
    const origin = events[0]?.origin;
    if (origin !== undefined && pending.changes.length > before) {
      const { user, certificate, account, isInternal, timeMs } = origin;
      const message = withoutApplyMark(origin.message);
      const member = this.#feed.nameOf(origin.member);
      pending.origins.set(revision, {
        changedBy: { user, certificate, account, isInternal, member },
        changedAt: timeMs,
        ...(message !== undefined && { message }),
      });
      pending.bytes += message?.length ?? 0;
    }
    this.#flushSoon();
    this.#isPaused = this.#bytes + pending.bytes >= MAX_UNACKNOWLEDGED_BYTES;
    return !this.#isPaused;
  }

  compacted(): void {
    this.#watcher = undefined;
    this.#pending = undefined;
    this.#resumeFrom = undefined;
    this.start();
  }

  /** Sends all pairs at one revision, and then every later change. */
  async #snapshot(): Promise<void> {
    const { clock, post } = this.#options;
    await this.#ready();
    let revision = this.#revision;
    let currentRevision: number | undefined;
    if (this.#resumeFrom?.origin === this.#feed.origin) {
      currentRevision = (await this.#feed.page(ANY_KEY, 0, 1)).revision;
      revision = Math.min(this.#resumeFrom.revision, currentRevision);
    }
    let limit = PAGE_PAIRS;
    for (const [index, range] of [
      ...keyRanges(this.#subtrees).flatMap(withoutReserved),
      ...slashlessRanges(this.#subtrees),
    ].entries()) {
      if (index % RANGES_PER_ITERATION === RANGES_PER_ITERATION - 1) await clock.yield();
      for (let { key } = range; ;) {
        if (this.#closed) return;
        const page = await this.#feed.page({ key, end: range.end }, revision, limit);
        // All later pages are read at the revision of the first one.
        revision = page.revision;
        const bytes = page.pairs.reduce((sum, pair) => sum + estimateBytes(pair), 0);
        if (this.#closed) return;
        if (page.pairs.length > 0)
          this.#send(
            { type: 'pairs', id: this.#id, pairs: page.pairs.map((pair) => decodePair(pair, this.#feed)) },
            bytes,
          );
        limit = Math.max(1, Math.min(PAGE_PAIRS, Math.floor((limit * PAGE_BYTES) / Math.max(1, bytes))));
        const last = page.pairs.at(-1);
        if (!page.more || last === undefined) break;
        key = `${last.key}\0`;
        await clock.yield();
        if (this.#bytes >= MAX_UNACKNOWLEDGED_BYTES) await this.#waitForDrain();
      }
    }
    if (this.#closed) return;
    this.#failures = 0;
    // The renderer must know this before it has any keys.
    if (this.#leader.state === 'corrupt') this.report();
    post({ type: 'snapshot', id: this.#id, origin: this.#feed.origin, revision, currentRevision });
    if (this.#revision > 0) return;
    this.#loaded = true;
    this.#failure = '';
    this.report();
    this.#watcher = this.#feed.watch(revision + 1, this);
    this.#reportNewestRevision();
  }

  /**
   * Reports the cluster's newest revision, and retries until a leader responds. Until then, the snapshot may be older
   * than what this host has already rendered.
   */
  #reportNewestRevision(): void {
    const { clock, post } = this.#options;
    this.#newestRevisionRetry?.cancel();
    this.#feed.newest().then(
      (revision) => {
        if (!this.#closed) post({ type: 'newest', id: this.#id, revision });
      },
      () => {
        if (!this.#closed)
          this.#newestRevisionRetry = clock.schedule(NEWEST_REVISION_RETRY_MS, () =>
            this.#reportNewestRevision(),
          );
      },
    );
  }

  async #ready(): Promise<void> {
    try {
      await this.#feed.ready();
    } catch (error) {
      const message = `nothing is rendered until this member has caught up with its cluster: ${messageOf(error)}`;
      throw new ConfetdError('unavailable', message, { cause: error });
    }
  }

  #retrySnapshot(error: unknown): void {
    if (this.#closed) return;
    const { clock, post } = this.#options;
    const compacted = error instanceof ConfetdError && error.code === 'out_of_range';
    if (compacted && this.#revision > 0) {
      post({ type: 'rejected', id: this.#id, reason: error.message });
      return;
    }
    post({ type: 'restart', id: this.#id });
    // The newest revision may be compacted while it is being read, which isn't an error.
    if (compacted) this.#resumeFrom = undefined;
    else this.#failure = messageOf(error);
    this.report();
    const delayMs = backoffMs(this.#failures++, SNAPSHOT_BACKOFF);
    this.#retry = clock.schedule(compacted ? 0 : delayMs, () => this.start());
  }

  /** Sends everything that is committed in this iteration of the event loop as one message. */
  #flushSoon(): void {
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    queueMicrotask(() => {
      this.#isFlushScheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    const pending = this.#pending;
    if (pending === undefined || this.#closed) return;
    // A revision without changes isn't worth a message while others are in flight.
    const maxInFlight = pending.changes.length === 0 ? 1 : MAX_UNACKNOWLEDGED_BATCHES;
    if (this.#inFlight.length >= maxInFlight) return;
    this.#pending = undefined;
    const { bytes, ...batch } = pending;
    this.#send({ type: 'changes', id: this.#id, batch }, bytes);
  }

  #send(message: FeedMessage, bytes: number): void {
    this.#inFlight.push(bytes);
    this.#bytes += bytes;
    this.#options.post(message);
  }

  #waitForDrain(): Promise<void> {
    return new Promise((resolve) => {
      this.#onDrain = resolve;
    });
  }
}

function decodePair(
  { key, value, modRevision, lease }: FeedPair,
  feed: Pick<EmbeddedFeed, 'grantedTtl'>,
): Pair {
  const pair = { key: byteStringToUtf8(key), value: byteText(value), modRevision };
  if (lease === 0n) return pair;
  const ttl = feed.grantedTtl(lease);
  return { ...pair, lease: { id: String(lease), ttlMs: ttl && ttl * 1_000 } };
}

function estimateBytes({ key, value }: FeedPair): number {
  return key.length + value.length + PAIR_OVERHEAD_BYTES;
}
