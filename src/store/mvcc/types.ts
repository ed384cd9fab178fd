import type { ByteString, KeyRange } from '../../lib/index.ts';
import type { StoredAuthor, V2Record } from '../../proto/generated/store.ts';

/** A key at one version. Values are shared and must not be modified. */
export interface KeyValue {
  readonly key: ByteString;
  readonly value: Buffer;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  /** 0n if there is no lease. */
  readonly lease: bigint;
}

export type { KeyRange };

export type SortTarget = 'key' | 'version' | 'create' | 'mod' | 'value';

/**
 * Follows etcd's RangeRequest: filters and sorting are applied before the limit; the count ignores both limit and
 * filters.
 */
export interface RangeQuery extends KeyRange {
  /** 0 for the newest. */
  readonly revision: number;
  /** 0 for no limit. */
  readonly limit: number;
  readonly order: 'none' | 'ascend' | 'descend';
  readonly target: SortTarget;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  /** Inclusive; 0 for no bound. */
  readonly minModRevision: number;
  readonly maxModRevision: number;
  readonly minCreateRevision: number;
  readonly maxCreateRevision: number;
  /** The caller doesn't need `count`, so the read may stop after the last pair that it returns. */
  readonly skipCount?: boolean;
  /** For reads in the order of the keys: the result ends after this many bytes, but has at least one pair. */
  readonly maxBytes?: number;
}

export interface RangeResult {
  readonly kvs: readonly KeyValue[];
  readonly count: number;
  readonly more: boolean;
  /** The store's newest revision when the read began. */
  readonly revision: number;
}

/** The author of a revision, its time and its message. */
export interface Origin extends Readonly<Omit<StoredAuthor, 'byMember'>> {
  /** Whether a member made the change itself rather than for a client, for example to expire a lease. */
  readonly isInternal: boolean;
  /** When it was proposed: Unix milliseconds, by the clock of that member. */
  readonly timeMs: number;
  readonly message?: string | undefined;
}

/**
 * A change of one key. For a delete, `kv` has only key and modRevision; the other fields are zero and the value is
 * empty.
 */
export interface StoreEvent {
  readonly type: 'put' | 'delete';
  readonly kv: KeyValue;
  /** The key was deleted because its lease expired or was revoked. */
  readonly expired?: boolean;
  /**
   * For watchers of paths: this event stands for the whole revision, which was created through the v2 API. Its key is
   * empty if the revision changed no key.
   */
  readonly v2?: V2Record | undefined;
  /** Only on the first event of a revision; undefined if it isn't known. */
  readonly origin?: Origin | undefined;
  /** The previous pair; undefined if there was none or it was compacted. May be read from the disk. */
  previous(): KeyValue | undefined;
}

/** All events of one revision that match a watcher, in the order of their sub-revision. */
export interface WatchBatch {
  readonly revision: number;
  readonly events: readonly StoreEvent[];
  /** Clock.monotonicMs() at the commit, for measuring latency; undefined for events replayed from history. */
  readonly committedAtMs: number | undefined;
}

export interface WatchSpec extends KeyRange {
  /** The first revision to watch, which may be in the future; 0 for the next one. */
  readonly startRevision: number;
  readonly noPut: boolean;
  readonly noDelete: boolean;
}

/** The receiver of a watch. Called synchronously by the store: it must be quick and must not throw. */
export interface WatchSink {
  /**
   * Receives one complete revision. Returns false to accept it but pause further delivery; the watcher then keeps its
   * position (not a queue) and replays from history after {@link Watcher.resume}.
   */
  deliver(batch: WatchBatch): boolean;
  /** The history at the watcher's position was compacted; the watcher has ended. */
  compacted(compactRevision: number): void;
}

export interface Watcher {
  /** Whether all events up to the store's revision have been delivered. */
  readonly synced: boolean;
  /** The first revision that hasn't been delivered. */
  readonly position: number;
  /** Resumes delivery after `deliver` returned false. */
  resume(): void;
  cancel(): void;
}
