import type { ByteString, KeyRange } from '../../lib/index.ts';
import type { NamedAuthor } from '../../lib/text/index.ts';
import type { ChangeBatch, Pair, Snapshot, SourcePosition } from '../source.ts';

/**
 * A pair as the store has it. The types below repeat those of store/, which the renderer doesn't import; this one has
 * the shape of KeyValue, so it is passed on without conversion.
 */
export interface FeedPair {
  readonly key: ByteString;
  readonly value: Buffer;
  readonly modRevision: number;
  /** 0n if there is none. */
  readonly lease: bigint;
}

export interface FeedEvent {
  readonly type: 'put' | 'delete';
  readonly kv: FeedPair;
  /** Only on the first event of a revision; undefined if it isn't known. */
  readonly origin?: FeedOrigin | undefined;
}

/** Who made a revision, through which member, when and why. The same shape as Origin in store/. */
export interface FeedOrigin extends Omit<NamedAuthor, 'member'> {
  readonly member: bigint;
  readonly timeMs: number;
  readonly message?: string | undefined;
}

/**
 * All events of one revision; the same shape as WatchBatch in store/. In a revision that changes no key, the only event
 * is the deletion of the empty key.
 */
export interface FeedBatch {
  readonly revision: number;
  readonly events: readonly FeedEvent[];
  /** Clock.monotonicMs() at the commit; undefined for history. */
  readonly committedAtMs: number | undefined;
}

/** Receives the events of a watch; the same contract as WatchSink in store/. */
export interface FeedSink {
  /** Returns false if the batch was accepted but no more may follow until `resume`. */
  deliver(batch: FeedBatch): boolean;
  /** The history at the watcher's position has been compacted, and the watcher has ended. */
  compacted(compactRevision: number): void;
}

export interface FeedWatcher {
  resume(): void;
  cancel(): void;
}

/** What a member provides to the renderer's worker thread: its applied state and later changes. */
export interface EmbeddedFeed {
  /** The cluster ID in hex. */
  readonly origin: string;
  /**
   * False during an election or while the member is partitioned from its cluster: there are no new changes, but the
   * existing state can still be read.
   */
  readonly leaderKnown: boolean;
  /** Whether the CORRUPT alarm is raised. It is uncertain which member's keys are right, so none are trusted. */
  readonly isCorrupt: boolean;
  /** Why the member can't apply changes, such as a full disk; undefined if it can. */
  readonly stallCause: string | undefined;
  /** Calls `listener` when one of the three above may have changed, until the returned function is called. */
  onHealthChange(listener: () => void): () => void;
  /** The name of a member of the cluster; its ID in hex if it has none. */
  nameOf(member: bigint): string;
  /** The TTL in seconds with which a lease was granted; undefined if it has ended. */
  grantedTtl(lease: bigint): number | undefined;
  /**
   * Resolves when the applied state may be rendered: immediately if the member has ever caught up with the cluster,
   * otherwise after a read index. Rejects if no leader responds in time; the caller may retry.
   */
  ready(): Promise<void>;
  /** The cluster's newest revision, by a linearizable read. Rejects if no leader responds in time. */
  newest(): Promise<number>;
  /**
   * Reads the first `limit` pairs of a range in key order at a revision (0 means the newest applied one), without
   * contacting a quorum.
   * @throws `out_of_range` if the revision is compacted.
   */
  page(
    range: KeyRange,
    revision: number,
    limit: number,
  ): Promise<{ readonly revision: number; readonly pairs: readonly FeedPair[]; readonly more: boolean }>;
  /** Delivers every revision of the whole keyspace from `startRevision` on, exactly once and in order. */
  watch(startRevision: number, sink: FeedSink): FeedWatcher;
}

/** Messages from the worker; `id` identifies a subscription. */
export type FeedRequest =
  | {
      readonly type: 'subscribe';
      readonly id: number;
      readonly subtrees: readonly string[];
      /** Requests only a snapshot of this revision. 0 requests the newest snapshot and all later changes. */
      readonly revision: number;
      /** With revision 0: starts at this position instead, if the member's history contains it. */
      readonly resumeFrom?: SourcePosition | undefined;
    }
  /** One `pairs` or `changes` message has been processed. */
  | { readonly type: 'ack'; readonly id: number }
  | { readonly type: 'close'; readonly id: number };

/** Messages to the worker. */
export type FeedMessage =
  /** Part of a snapshot. */
  | { readonly type: 'pairs'; readonly id: number; readonly pairs: readonly Pair[] }
  /** The snapshot is complete. */
  | ({ readonly type: 'snapshot'; readonly id: number } & Omit<Snapshot, 'pairs'>)
  /** The cluster's newest revision, once after each snapshot. */
  | { readonly type: 'newest'; readonly id: number; readonly revision: number }
  /** The requested revision can't be read. */
  | { readonly type: 'rejected'; readonly id: number; readonly reason: string }
  /** The unfinished snapshot must be discarded, because it starts over. */
  | { readonly type: 'restart'; readonly id: number }
  | { readonly type: 'changes'; readonly id: number; readonly batch: ChangeBatch }
  /** The member is connected to its cluster, again or for the first time. */
  | { readonly type: 'connected'; readonly id: number }
  /** The member has no leader, is stalled, can't be read, or is corrupt. `sinceMs` is a Clock.wallMs(). */
  | {
      readonly type: 'disconnected';
      readonly id: number;
      readonly reason: string;
      readonly sinceMs: number;
      readonly isCorrupt: boolean;
    };
