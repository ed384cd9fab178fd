import type { ByteString } from '../../lib/index.ts';
import type { V2Request } from '../../proto/generated/member.ts';
import type { Principal } from '../auth/index.ts';
import type { Lessor } from '../lease/index.ts';
import type { Watcher, WriteTxn } from '../mvcc/index.ts';

/** A file or directory, as etcd's v2 API shows it. */
export interface V2Node {
  /** Begins with '/' and is clean: no empty, `.` or `..` elements, no '/' at the end. The root is '/'. */
  readonly path: ByteString;
  readonly isDirectory: boolean;
  /** Undefined for a directory, and for a node that was deleted. */
  readonly value?: Buffer;
  /** Revisions. The root has none (0). */
  readonly createdIndex: number;
  readonly modifiedIndex: number;
  /** Unix time in milliseconds; undefined if the node doesn't expire. */
  readonly expiresAtMs?: number;
  /** A directory's children, sorted by path and without hidden nodes; undefined if it wasn't listed. */
  readonly nodes?: readonly V2Node[];
}

export type V2Action =
  'get' | 'create' | 'set' | 'update' | 'delete' | 'compareAndSwap' | 'compareAndDelete' | 'expire';

/** How often each action succeeded and failed. */
export type V2ActionCounts = ReadonlyMap<V2Action, { readonly succeeded: number; readonly failed: number }>;

/** The result of a request, and what a watcher receives. */
export interface V2Event {
  readonly action: V2Action;
  readonly node: V2Node;
  /** The node before the change; undefined if there was none or its version was compacted. */
  readonly previous?: V2Node;
  /** The store's revision at the time of the response (header X-Etcd-Index); for a watcher, the event's revision. */
  readonly index: number;
}

export interface V2Query {
  readonly path: ByteString;
  /** Lists everything below the directory, not only its children. */
  readonly recursive: boolean;
  /** Makes the read linearizable. */
  readonly quorum: boolean;
}

export interface V2WatchSpec {
  readonly path: ByteString;
  /** Also reports changes below the path. */
  readonly recursive: boolean;
  /** The first revision to watch; 0 for the next one. */
  readonly startIndex: number;
}

/** The receiver of a watch. Called synchronously: it must be quick and must not throw. */
export interface V2WatchSink {
  /**
   * Receives the events in order. Returns false to accept this one but pause further delivery until {@link
   * Watcher.resume}, which may deliver the next ones before it returns. The watcher keeps a position in the history, not
   * a queue.
   */
  deliver(event: V2Event): boolean;
  /** The history at the watcher's position was compacted; the watcher has ended. */
  compacted(compactRevision: number): void;
}

/**
 * etcd's v2 keys API as a member serves it, on the same keys as v3. Failures are {@link V2Error}s, or ConfetdErrors
 * if the cluster is unavailable.
 */
export interface V2Keys {
  get(query: V2Query): Promise<V2Event>;
  change(request: V2Request, principal?: Principal): Promise<V2Event>;
  watch(spec: V2WatchSpec, sink: V2WatchSink): Watcher;
  /** Counts since the member started. A change counts on every member, a read only on the member that served it. */
  readonly counts: V2ActionCounts;
}

/** What a change is applied to. The transaction has no writes yet. */
export interface V2Context {
  readonly txn: WriteTxn;
  readonly lessor: Lessor;
}
