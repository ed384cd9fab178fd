import { byteStringToUtf8, ConfetdError, messageOf, utf8ToByteString } from '../../../lib/index.js';
import type { Clock, Timer } from '../../../lib/io/index.js';
import { authorText, byteText } from '../../../lib/text/index.js';
import type { Change, ChangeOrigin, Pair } from '../source.js';
import { inKeyRanges, keyRanges } from '../subtree.js';
import type {
  EmbeddedFeed,
  FeedBatch,
  FeedMessage,
  FeedPair,
  FeedRequest,
  FeedSink,
  FeedWatcher,
} from './feed.js';
import { LeaderWatch } from './leader-monitor.js';

export interface FeedServerOptions {
  readonly post: (message: FeedMessage) => void;
  readonly clock: Clock;
}

/** Limit for unacknowledged bytes per following; a paused watch resumes below half of it. */
const MAX_UNACKNOWLEDGED_BYTES = 8 * 1024 * 1024;
/** Limit for unacknowledged batches; later changes are merged. */
const MAX_UNACKNOWLEDGED_BATCHES = 64;
/** Approximate number of pairs, and of bytes, that are converted in one turn of the event loop. */
const PAGE_PAIRS = 1_000;
const PAGE_BYTES = 1024 * 1024;
/** Estimated overhead per pair in addition to its key and value. */
const PAIR_OVERHEAD_BYTES = 64;
const CUT_OFF = 'cut off from the leader';
const FIRST_RETRY_MS = 100;
const MAX_RETRY_MS = 5_000;

/**
 * The main thread's side of embedded sources. It sends snapshots and changes with flow control, and keeps its turns of
 * the event loop short.
 */
export class FeedServer {
  readonly #feed: EmbeddedFeed;
  readonly #options: FeedServerOptions;
  readonly #subscriptions = new Map<number, Subscription>();
  readonly #leader: LeaderWatch;

  constructor(feed: EmbeddedFeed, options: FeedServerOptions) {
    this.#feed = feed;
    this.#options = options;
    this.#leader = new LeaderWatch({
      clock: options.clock,
      leaderKnown: () => feed.leaderKnown,
      onChange: () => {
        for (const subscription of this.#subscriptions.values()) subscription.report();
      },
    });
  }

  receive(request: FeedRequest): void {
    const { id } = request;
    switch (request.type) {
      case 'follow': {
        const subscription = new Subscription(request, this.#feed, this.#leader, this.#options);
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
interface Gathered {
  revision: number;
  changes: Change[];
  origins: Map<number, ChangeOrigin>;
  committedAtMs: number | undefined;
  bytes: number;
}

class Subscription implements FeedSink {
  readonly #id: number;
  /** That of the snapshot; 0 for the newest one and all later changes. */
  readonly #revision: number;
  readonly #subtrees: readonly string[];
  /** The subtrees as bytes, so that keys can be compared before they are decoded. */
  readonly #byteSubtrees: readonly string[];
  readonly #feed: EmbeddedFeed;
  readonly #leader: LeaderWatch;
  readonly #options: FeedServerOptions;
  #watcher: FeedWatcher | undefined;
  /** Sizes of the unacknowledged messages, oldest first. */
  readonly #inFlight: number[] = [];
  #bytes = 0;
  #gathered: Gathered | undefined;
  #flushDue = false;
  #stopped = false;
  /** Continues a snapshot that waits for acknowledgements. */
  #onRoom = (): void => {};
  #failures = 0;
  #retry: Timer | undefined;
  #newestRetry: Timer | undefined;
  /** Why the snapshot failed; empty if nothing is wrong. */
  #failure = '';
  #loaded = false;
  #told: 'nothing' | 'found' | 'lost' = 'nothing';
  #closed = false;

  constructor(
    { id, subtrees, revision }: Extract<FeedRequest, { type: 'follow' }>,
    feed: EmbeddedFeed,
    leader: LeaderWatch,
    options: FeedServerOptions,
  ) {
    this.#id = id;
    this.#revision = revision;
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
    const reason = state === 'cut off' ? CUT_OFF : this.#failure;
    if (reason !== '') {
      if (this.#told === 'lost') return;
      this.#told = 'lost';
      post({ type: 'lost', id, reason, sinceMs });
    } else if (this.#loaded && state === 'known' && this.#told !== 'found') {
      this.#told = 'found';
      post({ type: 'found', id });
    }
  }

  start(): void {
    void this.#snapshot().catch((error: unknown) => this.#again(error));
  }

  close(): void {
    this.#closed = true;
    this.#retry?.cancel();
    this.#newestRetry?.cancel();
    this.#watcher?.cancel();
    this.#onRoom();
  }

  acknowledge(): void {
    this.#bytes -= this.#inFlight.shift() ?? 0;
    this.#flush();
    if (this.#bytes + (this.#gathered?.bytes ?? 0) > MAX_UNACKNOWLEDGED_BYTES / 2) return;
    this.#onRoom();
    if (!this.#stopped) return;
    this.#stopped = false;
    this.#watcher?.resume();
  }

  deliver({ revision, events, committedAtMs }: FeedBatch): boolean {
    this.#gathered ??= { revision, changes: [], origins: new Map(), committedAtMs, bytes: 0 };
    const gathered = this.#gathered;
    const before = gathered.changes.length;
    gathered.revision = revision;
    gathered.committedAtMs = committedAtMs ?? gathered.committedAtMs;
    for (const { type, kv } of events) {
      if (kv.key === '' || !inKeyRanges(this.#byteSubtrees, kv.key)) continue;
      gathered.changes.push(
        type === 'put'
          ? { type, pair: pairOf(kv) }
          : { type, key: byteStringToUtf8(kv.key), modRevision: kv.modRevision },
      );
      gathered.bytes += sizeOf(kv);
    }
    const origin = events[0]?.origin;
    if (origin !== undefined && gathered.changes.length > before) {
      const author = authorText({ ...origin, member: this.#feed.nameOf(origin.member) });
      // A member deletes keys only when their lease ends.
      const isLeaseEnd = origin.byMember && events[0]?.type === 'delete';
      gathered.origins.set(revision, {
        author: isLeaseEnd ? `${author} (lease ended)` : author,
        changedAt: origin.timeMs,
      });
    }
    this.#flushSoon();
    this.#stopped = this.#bytes + gathered.bytes >= MAX_UNACKNOWLEDGED_BYTES;
    return !this.#stopped;
  }

  compacted(): void {
    this.#watcher = undefined;
    this.#gathered = undefined;
    this.start();
  }

  /** Sends all pairs at one revision, and then every later change. */
  async #snapshot(): Promise<void> {
    const { clock, post } = this.#options;
    await this.#ready();
    let revision = this.#revision;
    let limit = PAGE_PAIRS;
    for (const range of keyRanges(this.#subtrees)) {
      for (let { key } = range; ; ) {
        if (this.#closed) return;
        const page = await this.#feed.page({ key, end: range.end }, revision, limit);
        // All later pages are read at the revision of the first one.
        revision = page.revision;
        const bytes = page.pairs.reduce((sum, pair) => sum + sizeOf(pair), 0);
        if (this.#closed) return;
        if (page.pairs.length > 0)
          this.#send({ type: 'pairs', id: this.#id, pairs: page.pairs.map(pairOf) }, bytes);
        limit = Math.max(1, Math.min(PAGE_PAIRS, Math.floor((limit * PAGE_BYTES) / Math.max(1, bytes))));
        const last = page.pairs.at(-1);
        if (!page.more || last === undefined) break;
        key = `${last.key}\0`;
        await clock.yield();
        if (this.#bytes >= MAX_UNACKNOWLEDGED_BYTES) await this.#room();
      }
    }
    if (this.#closed) return;
    this.#failures = 0;
    post({ type: 'snapshot', id: this.#id, origin: this.#feed.origin, revision });
    if (this.#revision > 0) return;
    this.#loaded = true;
    this.#failure = '';
    this.report();
    this.#watcher = this.#feed.watch(revision + 1, this);
    this.#tellNewest();
  }

  /**
   * Retries until a leader responds. Until then, the snapshot may be older than what this host has already rendered.
   */
  #tellNewest(): void {
    const { clock, post } = this.#options;
    this.#newestRetry?.cancel();
    this.#feed.newest().then(
      (revision) => {
        if (!this.#closed) post({ type: 'newest', id: this.#id, revision });
      },
      () => {
        if (!this.#closed) this.#newestRetry = clock.schedule(MAX_RETRY_MS, () => this.#tellNewest());
      },
    );
  }

  async #ready(): Promise<void> {
    try {
      await this.#feed.ready();
    } catch (error) {
      const why = `nothing is rendered until this member has caught up with its cluster: ${messageOf(error)}`;
      throw new ConfetdError('unavailable', why, { cause: error });
    }
  }

  #again(error: unknown): void {
    if (this.#closed) return;
    const { clock, post } = this.#options;
    const compacted = error instanceof ConfetdError && error.code === 'out_of_range';
    if (compacted && this.#revision > 0) {
      post({ type: 'refused', id: this.#id, reason: error.message });
      return;
    }
    post({ type: 'restart', id: this.#id });
    // The newest revision may be compacted while it is being read, which isn't an error.
    if (!compacted) this.#failure = messageOf(error);
    this.report();
    const delayMs = Math.min(MAX_RETRY_MS, FIRST_RETRY_MS * 2 ** this.#failures);
    this.#failures = Math.min(this.#failures + 1, 10);
    this.#retry = clock.schedule(compacted ? 0 : delayMs, () => this.start());
  }

  /** Sends everything that is committed in this turn of the event loop as one message. */
  #flushSoon(): void {
    if (this.#flushDue) return;
    this.#flushDue = true;
    queueMicrotask(() => {
      this.#flushDue = false;
      this.#flush();
    });
  }

  #flush(): void {
    const gathered = this.#gathered;
    if (gathered === undefined || this.#closed) return;
    // A revision without changes isn't worth a message while others are in flight.
    const room = gathered.changes.length === 0 ? 1 : MAX_UNACKNOWLEDGED_BATCHES;
    if (this.#inFlight.length >= room) return;
    this.#gathered = undefined;
    const { bytes, ...batch } = gathered;
    this.#send({ type: 'changes', id: this.#id, batch }, bytes);
  }

  #send(message: FeedMessage, bytes: number): void {
    this.#inFlight.push(bytes);
    this.#bytes += bytes;
    this.#options.post(message);
  }

  #room(): Promise<void> {
    return new Promise((resolve) => {
      this.#onRoom = resolve;
    });
  }
}

function pairOf({ key, value, modRevision }: FeedPair): Pair {
  return { key: byteStringToUtf8(key), value: byteText(value), modRevision };
}

function sizeOf({ key, value }: FeedPair): number {
  return key.length + value.length + PAIR_OVERHEAD_BYTES;
}
