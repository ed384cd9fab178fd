import {
  ALL_KEYS,
  type Backoff,
  backoffMs,
  ConfetdError,
  codeOf,
  mapConcurrently,
  storeOrigin,
} from '../../lib/index.ts';
import { type Clock, sleep } from '../../lib/io/index.ts';
import { byteText } from '../../lib/text/index.ts';
import { type Event, Event_EventType } from '../../proto/generated/etcd_kv.ts';
import type { RangeRequest } from '../../proto/generated/etcd_rpc.ts';
import type { KeyUpdate, Pair, SourceListener, Subtree } from '../source.ts';
import { inKeyRanges, revisionOfChange } from '../subtree.ts';
import type { ClusterClient } from './client.ts';
import { withLease } from './decode.ts';
import { addChange, type Fingerprint } from './fingerprint.ts';
import type { ProgressRequests } from './progress-requests.ts';
import type { ClusterSnapshot } from './read.ts';
import { MAX_CONCURRENT_RANGES, rangeFields, type Span } from './spans.ts';

/** With more changes than this waiting for one watcher, the watchers that are ahead of it are paused. */
const MAX_PENDING_CHANGES = 10_000;
/** A watcher with more keys than this is asked for its progress, because a read would scan them all. */
const MAX_SCANNED_KEYS = 100;
const LAGGING_WATCHER_BACKOFF: Backoff = { initialMs: 5, maxMs: 1_000 };

export interface WatchPositionDeps {
  readonly client: Pick<ClusterClient, 'range'>;
  readonly clock: Clock;
  readonly listener: Pick<SourceListener, 'changes'>;
  /** Called if a read has failed. Changes may then stay undelivered, so the watch must start again. */
  readonly onError: (error: unknown) => void;
  /** Aborts when the watch has ended. Nothing is delivered afterwards. */
  readonly signal: AbortSignal;
}

/** What the watcher of one span has reported: everything up to `revision`, at which there were `count` keys. */
export interface Watcher {
  readonly span: Span;
  revision: number;
  count: number;
  /** Set once the server has created the watcher. */
  progressRequests?: ProgressRequests;
}

/**
 * Merges the events of several watchers into whole revisions, and delivers each to the listener once.
 *
 * etcd doesn't order the events of different watchers, so a revision is complete only when each watcher has reached it,
 * or a read shows that its keys haven't changed. Where the server allows it, a progress request replaces a large read.
 */
export class WatchPosition {
  readonly origin: string;
  readonly restoredAt: number | undefined;
  readonly watchers: readonly Watcher[];
  readonly #subtrees: readonly Subtree[];
  readonly #deps: WatchPositionDeps;
  readonly #fingerprint: Fingerprint | undefined;
  #delivered: number;
  /** The listener's pairs, by their keys. */
  readonly #pairs = new Map<string, Pair>();
  #pending: KeyUpdate[] = [];
  /** The revision that is being completed by reads. */
  #completing: { readonly revision: number; readonly done: Promise<void> } | undefined;

  constructor(
    subtrees: readonly Subtree[],
    { snapshot, spans, fingerprint }: ClusterSnapshot,
    deps: WatchPositionDeps,
  ) {
    this.origin = snapshot.origin;
    this.restoredAt = snapshot.restoredAt;
    this.#fingerprint = fingerprint;
    this.watchers = spans.map((span) => ({ span, revision: snapshot.revision, count: span.count }));
    this.#subtrees = subtrees;
    this.#deps = deps;
    this.#delivered = snapshot.revision;
    for (const pair of snapshot.pairs) this.#pairs.set(pair.key, pair);
  }

  /** The newest revision that has been delivered to the listener. */
  get revision(): number {
    return this.#delivered;
  }

  /** Whether the listener has exactly these pairs. */
  hasDelivered(pairs: readonly Pair[]): boolean {
    return (
      pairs.length === this.#pairs.size &&
      pairs.every(({ key, value, modRevision }) => {
        const known = this.#pairs.get(key);
        return known?.modRevision === modRevision && known.value === value;
      })
    );
  }

  /** Takes the events of a watch response. If it returns a promise, the watcher must wait for that. */
  events(watcher: Watcher, events: readonly Event[]): Promise<void> | undefined {
    for (const { type, kv } of events) {
      if (kv === undefined) continue;
      const { modRevision } = kv;
      const key = byteText(kv.key);
      if (!inKeyRanges(this.#subtrees, key)) continue;
      if (type === Event_EventType.DELETE) {
        this.#pending.push({ type: 'delete', key, modRevision });
        watcher.count--;
      } else {
        const pair = withLease({ key, value: byteText(kv.value), modRevision }, kv.lease);
        this.#pending.push({ type: 'put', pair });
        if (kv.createRevision === modRevision) watcher.count++;
      }
    }
    this.progress(watcher, events.at(-1)?.kv?.modRevision ?? 0);
    if (this.#completing === undefined) this.#completePending().catch(this.#deps.onError);
    const isAhead = this.#completing !== undefined && watcher.revision >= this.#completing.revision;
    return isAhead && this.#pending.length > MAX_PENDING_CHANGES ? this.#completing?.done : undefined;
  }

  /** Records that a watcher has reported everything up to `revision`. */
  progress(watcher: Watcher, revision: number): void {
    watcher.revision = Math.max(watcher.revision, revision);
    this.#deliver(Math.min(...this.watchers.map((each) => each.revision)));
  }

  /** Delivers the store's newest revision, unless a watcher has yet to report a change. */
  async advanceToNewest(): Promise<void> {
    await this.#deliverIfComplete(await this.#newestRevision());
  }

  async #completePending(): Promise<void> {
    const { clock, signal } = this.#deps;
    let minimum = 0;
    while (this.#pending.length > 0 && !signal.aborted) {
      const revision = Math.max(minimum, this.#delivered, ...this.watchers.map((each) => each.revision));
      this.#completing = { revision, done: this.#complete(revision) };
      try {
        await this.#completing.done;
      } catch (error) {
        if (codeOf(error) !== 'out_of_range') throw error;
        // The revision has been compacted, but any later one will do.
        await sleep(clock, LAGGING_WATCHER_BACKOFF.initialMs, signal);
        minimum = await this.#newestRevision();
      }
    }
    this.#completing = undefined;
  }

  async #complete(revision: number): Promise<void> {
    const { clock, signal } = this.#deps;
    for (let attempt = 0; !signal.aborted && !(await this.#deliverIfComplete(revision)); attempt++)
      await sleep(clock, backoffMs(attempt, LAGGING_WATCHER_BACKOFF), signal);
  }

  async #deliverIfComplete(revision: number): Promise<boolean> {
    const large = this.watchers.filter((each) => each.revision < revision && each.count > MAX_SCANNED_KEYS);
    if (large.length > 0) await Promise.all(large.flatMap((each) => each.progressRequests?.request() ?? []));
    const behind = this.watchers.filter((watcher) => watcher.revision < revision);
    const before = behind.map((watcher) => ({ ...watcher }));
    const isUnchanged = await mapConcurrently(before, MAX_CONCURRENT_RANGES, (watcher) =>
      this.#isUnchanged(watcher, revision),
    );
    // A read says nothing about a watcher that has moved meanwhile.
    const isComplete = behind.every(
      (watcher, index) =>
        watcher.revision >= revision || (isUnchanged[index] && watcher.revision === before[index]?.revision),
    );
    if (isComplete) this.#deliver(revision);
    return isComplete;
  }

  /** Whether the keys at `revision` are those that the watcher has reported: none is newer, and there are as many. */
  async #isUnchanged({ span, count, revision: reported }: Watcher, revision: number): Promise<boolean> {
    // The past is the same on all members, so these reads need no quorum.
    const past = { revision, serializable: true };
    // Most stores have no keys without a leading slash, which one request shows.
    if (
      count === 0 &&
      (await this.#read({ ...rangeFields(span.bounds), ...past, countOnly: true })).count === 0
    )
      return true;
    const newer = { ...past, minModRevision: reported + 1, keysOnly: true, limit: 1 };
    const responses = await mapConcurrently(span.ranges, MAX_CONCURRENT_RANGES, (range) =>
      this.#read({ ...rangeFields(range), ...newer }),
    );
    // The count of a response is that of the whole range, without the filter.
    const total = responses.reduce((sum, response) => sum + response.count, 0);
    return total === count && responses.every(({ kvs }) => kvs.length === 0);
  }

  async #newestRevision(): Promise<number> {
    const { key } = rangeFields(this.watchers[0]?.span.bounds ?? ALL_KEYS);
    return (await this.#read({ key, countOnly: true })).header.revision;
  }

  async #read(request: Partial<RangeRequest>) {
    const { client, signal } = this.#deps;
    const { header, count, kvs } = await client.range(request, { signal, requireLeader: true });
    if (header === undefined || storeOrigin(header.clusterId, header.raftTerm) !== this.origin)
      throw new ConfetdError('unavailable', 'another cluster responds');
    return { header, count, kvs };
  }

  /**
   * Delivers the changes up to a complete revision, even if there are none: callers may be waiting for it. Reads don't
   * show a key that was created and deleted in between, so its events may be older than the previous batch.
   */
  #deliver(revision: number): void {
    if (revision < this.#delivered || this.#deps.signal.aborted) return;
    const changes = this.#pending.filter((change) => revisionOfChange(change) <= revision);
    if (revision === this.#delivered && changes.length === 0) return;
    this.#pending = this.#pending.filter((change) => revisionOfChange(change) > revision);
    this.#delivered = revision;
    changes.sort((a, b) => revisionOfChange(a) - revisionOfChange(b));
    for (const change of changes) {
      if (this.#fingerprint !== undefined) {
        const [changed, after] = change.type === 'put' ? [change.pair, change.pair] : [change, undefined];
        addChange(this.#fingerprint, changed, this.#pairs.get(changed.key), after);
      }
      if (change.type === 'put') this.#pairs.set(change.pair.key, change.pair);
      else this.#pairs.delete(change.key);
    }
    this.#deps.listener.changes({ revision, changes, committedAtMs: undefined });
  }
}
