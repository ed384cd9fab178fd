import { isDeepStrictEqual } from 'node:util';
import {
  type ChangeBatch,
  type Mirror,
  type Snapshot,
  type Source,
  type SourceSubscription,
  type Subtree,
  SubtreeSet,
  subtreesToRequest,
} from '../../../backends/index.ts';
import type { Clock } from '../../../lib/io/index.ts';
import type { ChangedKey } from '../../../proto/generated/render.ts';
import { unexplainedDeletions } from '../../key-loss/index.ts';
import { changedKey, type KeysChanged, namesByRevision, UNKNOWN_ORIGIN } from './changes.ts';
import { SourceState } from './source-state.ts';

/** A notification of the feed: the keys, or the state of the source, have changed. */
export type KeyEvent =
  | KeysChanged
  /** The store's newest revision is known, see {@link Mirror.newest}. */
  | { readonly type: 'newest' }
  /** {@link Mirror.isCorrupt} has changed. */
  | { readonly type: 'corruption' }
  | { readonly type: 'lost'; readonly reason: string }
  | { readonly type: 'back'; readonly where: string };

/** Receives the same snapshots and changes as the mirror, before anybody is notified of them. */
export interface KeyObserver {
  load(snapshot: Snapshot): void;
  apply(batch: ChangeBatch): void;
}

/** The subtrees and the result of one call of `Source.subscribe`. */
interface Subscription {
  readonly subtrees: readonly Subtree[];
  following: SourceSubscription;
}

/**
 * Keeps a mirror at the newest revision of a source. When other subtrees are requested, it keeps following the old
 * ones until the source has delivered the new ones, so an unreachable source doesn't affect what was there before.
 */
export class KeyFeed {
  readonly #source: Source;
  readonly #mirror: Mirror;
  readonly #observer: KeyObserver;
  readonly #clock: Clock;
  readonly #notify: (event: KeyEvent) => void;
  readonly state: SourceState;
  #current: Subscription | undefined;
  /** The subtrees of the current subscription. */
  #covered = new SubtreeSet([]);
  /** A subscription to other subtrees, which replaces `#current` when its first snapshot arrives. */
  #next: Subscription | undefined;
  #closed = false;
  #layersChangedAt = 0;

  constructor(
    source: Source,
    mirror: Mirror,
    observer: KeyObserver,
    clock: Clock,
    notify: (event: KeyEvent) => void,
  ) {
    this.#source = source;
    this.#mirror = mirror;
    this.#observer = observer;
    this.#clock = clock;
    this.#notify = notify;
    this.state = new SourceState(source.name, clock);
  }

  /** Whether a snapshot has arrived. */
  get loaded(): boolean {
    return this.#current !== undefined;
  }

  /** The store's revision when a layer beside it may last have changed. Such a change has no revision of its own. */
  get layersChangedAt(): number {
    return this.#layersChangedAt;
  }

  /** Whether the mirror has all keys of the subtrees. */
  covers(subtrees: readonly Subtree[]): boolean {
    return subtrees.every((subtree) => this.#covered.containing(subtree).length > 0);
  }

  /** Follows these subtrees from now on. The source may respond before this returns. */
  follow(subtrees: readonly Subtree[]): void {
    const wanted = subtreesToRequest(this.#source, [{ subtrees }]);
    if (wanted.length > 0) this.state.onFollow();
    const latest = this.#next ?? this.#current;
    if (this.#closed || wanted.length === 0) return;
    if (latest !== undefined && isDeepStrictEqual(latest.subtrees, wanted)) return;
    void this.#next?.following.close();
    const next = { subtrees: wanted, following: IDLE };
    const following = this.#source.subscribe(wanted, {
      acceptsDenials: true,
      snapshot: (snapshot) => this.#snapshot(next, snapshot),
      changes: (batch) => this.#changes(next, batch),
      newest: (revision) => {
        if (this.#closed || next !== this.#current) return;
        this.#mirror.newest = revision;
        this.#notify({ type: 'newest' });
      },
      connected: (where) => {
        if (this.#isLive(next) && this.state.onConnected(where)) this.#notify({ type: 'back', where });
        this.#setCorrupt(next, false);
      },
      disconnected: (reason, sinceMs, authError, isCorrupt) => {
        if (this.#isLive(next) && this.state.onDisconnected(reason, sinceMs, authError))
          this.#notify({ type: 'lost', reason });
        if (isCorrupt === true) this.#setCorrupt(next, true);
      },
    });
    next.following = following;
    if (this.#current !== next) this.#next = next;
  }

  /** Advances the mirror to a revision, even if that changed none of its keys, unless the signal aborts first. Never rejects. */
  async catchUp(revision: number, signal: AbortSignal): Promise<void> {
    if (this.#mirror.revision >= revision) return;
    await (this.#next ?? this.#current)?.following.catchUp?.(revision, signal);
  }

  async close(): Promise<void> {
    this.#closed = true;
    await Promise.all([this.#current?.following.close(), this.#next?.following.close()]);
  }

  #isLive(one: Subscription): boolean {
    return !this.#closed && (one === this.#current || this.#next === undefined || one === this.#next);
  }

  #setCorrupt(one: Subscription, isCorrupt: boolean): void {
    if (!this.#isLive(one) || this.#mirror.isCorrupt === isCorrupt) return;
    this.#mirror.isCorrupt = isCorrupt;
    this.#notify({ type: 'corruption' });
  }

  #snapshot(one: Subscription, snapshot: Snapshot): void {
    if (!this.#isLive(one)) return;
    if (one !== this.#current) {
      void this.#current?.following.close();
      this.#current = one;
      this.#covered = new SubtreeSet(one.subtrees);
      this.#next = undefined;
    }
    const { origin, revision, restoredAt } = this.#mirror;
    this.#mirror.load(snapshot);
    this.#observer.load(snapshot);
    const isOtherHistory =
      origin !== snapshot.origin || restoredAt !== snapshot.restoredAt || revision > snapshot.revision;
    const isLayered = snapshot.layers !== undefined;
    if (isLayered) this.#layersChangedAt = snapshot.revision;
    // A layer beside the store may have changed while the store's revision hasn't. The range then has to include that
    // revision, or no caller would wait for the files.
    const from = isLayered ? Math.min(revision + 1, snapshot.revision) : revision + 1;
    const range = { from: isOtherHistory ? 0 : from, to: snapshot.revision };
    this.#changed({ range, names: undefined, isOtherHistory, of: UNKNOWN });
  }

  #changes(one: Subscription, batch: ChangeBatch): void {
    if (this.#closed || one !== this.#current) return;
    const { revision } = batch;
    const range = { from: Math.min(this.#mirror.revision + 1, revision), to: revision };
    if (batch.layers !== undefined && revision === this.#mirror.revision) this.#layersChangedAt = revision;
    const gone = unexplainedDeletions(this.#mirror, batch);
    const names = this.#mirror.apply(batch);
    const unexplained = gone.size === 0 ? undefined : { names: gone, version: this.#mirror.version };
    this.#observer.apply(batch);
    const of = (name: string): ChangedKey => changedKey(name, batch, this.#mirror);
    this.#changed(
      {
        range,
        names,
        namesByRevision: namesByRevision(batch, range),
        unexplained,
        isOtherHistory: false,
        of,
      },
      batch.committedAtMs,
    );
  }

  #changed(
    changes: Omit<KeysChanged, 'type' | 'committedAtMs' | 'committedAt'>,
    atMs = this.#clock.monotonicMs(),
  ): void {
    this.state.onRevision(changes.range.to);
    const committedAt = Math.round(this.#clock.wallMs() - (this.#clock.monotonicMs() - atMs));
    this.#notify({ type: 'keys', ...changes, committedAtMs: atMs, committedAt });
  }
}

const UNKNOWN = (key: string): ChangedKey => ({ key, revision: 0, deleted: false, ...UNKNOWN_ORIGIN });

const IDLE: SourceSubscription = { close: () => Promise.resolve() };
