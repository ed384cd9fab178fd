import type { Backoff } from '../lib/index.ts';
import type { Log } from '../lib/io/index.ts';
import type { NamedAuthor } from '../lib/text/index.ts';

/**
 * A key and its value as text, for templates and hooks. lib/text/byte-text.ts describes how bytes that aren't UTF-8 are
 * represented.
 */
export interface Pair {
  readonly key: string;
  readonly value: string;
  /** 0 if the source has no revisions per key. */
  readonly modRevision: number;
  /** Set if the key is deleted when a lease ends. */
  readonly lease?: PairLease;
  /** Set if the value differs from its unquoted text in YAML or JSON, as `511` does from `0777`. */
  readonly isConverted?: true;
  /** Set if the value is the content of a file whose own mode keeps other accounts from reading it. */
  readonly isPrivate?: true;
  /** Set if several environment variables give this key, as `A_B` and `a__b` do: the value of each, by its name. */
  readonly variables?: ReadonlyMap<string, string>;
}

export interface PairLease {
  readonly id: string;
  /** The TTL that was granted; undefined if the source doesn't know it. */
  readonly ttlMs?: number | undefined;
}

/**
 * A path that selects itself and everything under `path/`; '' selects every key. It has no trailing slash. The special
 * form `path//` selects every key that begins with the text `path`, which a Go template may look up in some
 * backends of confd: see `mayFind`.
 */
export type Subtree = string;

/** A point in the history of a store. */
export interface SourcePosition {
  /** Identifies the store that the revisions belong to: a cluster ID in hex, `env`, `file:PATH` or `BACKEND:NODES`. */
  readonly origin: string;
  readonly revision: number;
  /**
   * When this host last noticed a restore that has left `origin` the same, in Unix milliseconds; 0 if it never has.
   * Undefined unless the source looks for such restores: see {@link Source.detectRestores}.
   */
  readonly restoredAt?: number | undefined;
}

/** Whether a restore was noticed between two positions, so that their revisions can't be compared. */
export function isRestoredSince(earlier: SourcePosition, later: SourcePosition): boolean {
  return earlier.restoredAt !== undefined && (later.restoredAt ?? 0) > earlier.restoredAt;
}

/** Named files in the state directory, which are replaced durably. */
export interface StateFiles {
  readText(name: string): Promise<string | undefined>;
  saveText(name: string, content: string): Promise<void>;
}

export interface RestoreDeps {
  readonly stateFiles: StateFiles;
  readonly log: Log;
}

/** A subtree that couldn't be read, although others could. Its keys are unknown, which doesn't mean that there are none. */
export interface Denial {
  readonly subtree: Subtree;
  /** The subtrees inside it that were read. */
  readonly except: readonly Subtree[];
  /** Some of its keys were read, but there may be others. Only a reader that lists the subtree is affected. */
  readonly isListOnly?: true;
  readonly message: string;
}

/** All pairs of the subtrees at one revision. */
export interface Snapshot extends SourcePosition {
  readonly pairs: readonly Pair[];
  /**
   * The settings that select other keys from the same `origin`, such as a pattern of file names or a namespace. It is
   * saved in the records of files, so it must have no credential.
   */
  readonly filter?: string | undefined;
  /** Outer subtrees first. With several backends, each layer has its own. */
  readonly denials?: readonly Denial[] | undefined;
  /** For a store that says when it hides keys from the token: the subtrees in which it has hidden none. */
  readonly unfiltered?: readonly Subtree[] | undefined;
  /** For local files: whether none of them is blank or has vanished, so that keys which are gone were deleted on purpose. */
  readonly isIntact?: boolean | undefined;
  /** One of the local files is blank, so the keys of the others don't show that nothing is lost. */
  readonly hasBlankFile?: boolean | undefined;
  /** For files and commands: the directories that are written as `{}` or `[]`. The root is ''. */
  readonly emptyDirectories?: readonly string[] | undefined;
  /** For local files: the place of the first content that gives no key, such as a second document, and the remedy. */
  readonly ignored?: string | undefined;
  /** If the subscription was resumed at an earlier revision: the revision that it would otherwise have started at. */
  readonly currentRevision?: number | undefined;
  /** The origin of {@link SourceListener.resumeFrom}, if that is another store whose history this one continues. */
  readonly predecessor?: string | undefined;
  /** The origin of a store that was never written to, and that this one has replaced. Positions in it mean nothing. */
  readonly abandoned?: string | undefined;
  /** If there are several backends: the keys of each, lowest first. */
  readonly layers?: readonly LayerKeys[] | undefined;
}

/** The keys of one of several backends, including those that a higher layer overrides. They never change. */
export interface LayerKeys
  extends Pick<
    Snapshot,
    | 'origin'
    | 'filter'
    | 'denials'
    | 'unfiltered'
    | 'isIntact'
    | 'hasBlankFile'
    | 'emptyDirectories'
    | 'ignored'
  > {
  get(name: string): Pair | undefined;
  /** Visits the pairs whose names begin with `prefix`, in order, until `visit` returns false. */
  scan(prefix: string, visit: (pair: Pair) => boolean | undefined): void;
  /** Returns the pairs in the subtrees as the backend has them: `a/b` isn't renamed, nor hidden by `/a/b`. */
  storedPairs(subtrees: readonly Subtree[]): readonly Pair[];
}

export type KeyUpdate =
  | { readonly type: 'put'; readonly pair: Pair }
  | { readonly type: 'delete'; readonly key: string; readonly modRevision: number };

/** Why a key is gone: somebody has deleted it, or its lease or TTL has run out. `either`: one of the two, so it isn't lost. */
export type DeletionCause = 'deleted' | 'expired' | 'either';

/** Who created a revision, when and why. */
export interface ChangeOrigin {
  /** Undefined if unknown. */
  readonly changedBy: NamedAuthor | undefined;
  /** Unix milliseconds; 0 if unknown. */
  readonly changedAt: number;
  /** The author's message; absent if there is none. Only for those who may see the change. */
  readonly message?: string | undefined;
}

/**
 * The changes up to and including `revision`. A batch contains whole revisions in order, and several may be merged into
 * one. One exception: if etcd reports the creation and the deletion of a key late, both are in a later batch. A change
 * in a layer beside a store has no revision: its `modRevision` is 0, and `revision` stays the store's.
 */
export interface ChangeBatch {
  readonly revision: number;
  readonly changes: readonly KeyUpdate[];
  /** The origin of each revision, if the source knows it. */
  readonly origins?: ReadonlyMap<number, ChangeOrigin>;
  /** For a source without a history: why keys were deleted, as far as it has revealed that. */
  readonly deletions?: ReadonlyMap<string, DeletionCause>;
  /** Clock.monotonicMs() at the newest commit in this batch, for measuring latencies; undefined if unknown. */
  readonly committedAtMs: number | undefined;
  /** Like {@link Snapshot.layers}, after these changes. */
  readonly layers?: readonly LayerKeys[] | undefined;
}

/**
 * Receives the events of a subscription in order: first a snapshot, and another one whenever the source had to start
 * over. A deletion is delivered as a change only if the source knows that the key was deleted. If it may have been lost
 * instead, for example because the store has restarted, the source delivers a snapshot without it.
 */
export interface SourceListener {
  /** Whether the listener heeds {@link Snapshot.denials}. Otherwise, a denial is reported as an outage. */
  readonly acceptsDenials?: boolean | undefined;
  snapshot(snapshot: Snapshot): void;
  changes(batch: ChangeBatch): void;
  /**
   * The position to continue from. A source that {@link Source.canResume} delivers the snapshot of that position and
   * every change since. If its history doesn't contain the position, it delivers the newest snapshot as usual.
   */
  resumeFrom?(): SourcePosition | undefined;
  /**
   * Reports that `revision` was the newest one in the store itself, not only in the replica that is read. Only sources
   * whose revisions outlive the process call this, once after each snapshot.
   */
  newest?(revision: number): void;
  /**
   * Called when the source has connected, and again after each outage or with a new `description`, which names the
   * node, for messages. This says nothing about changes that were missed.
   */
  connected(description: string): void;
  /**
   * The connection is lost; the source keeps retrying with backoff. Called once per outage. `sinceMs` is Clock.wallMs()
   * at its beginning, if that wasn't just now. `authError` is set if the store has denied access: the store's own fixed
   * message, which unlike `reason` names no user and no key. `isCorrupt` says that the keys that were delivered, or
   * still will be, can't be trusted until the source is connected again; an outage that turns into this is reported again.
   */
  disconnected(reason: string, sinceMs?: number, authError?: string, isCorrupt?: boolean): void;
}

export interface SourceSubscription {
  /**
   * Requests a batch for `revision`, even if that revision changes none of the subtrees. Resolves when it has been
   * delivered or the signal aborts; never rejects. Only sources that don't see every revision of their store have
   * this method.
   */
  catchUp?(revision: number, signal: AbortSignal): Promise<void>;
  /** The listener isn't called after the promise has resolved. */
  close(): Promise<void>;
}

/** Access to earlier revisions, for sources that keep them. */
export interface History {
  /** Whether the store is the member of this process. */
  readonly isOwnMember?: boolean | undefined;
  /**
   * Loads all pairs of the subtrees at a revision.
   * @throws `source` if the revision is compacted or in the future.
   */
  loadAt(subtrees: readonly Subtree[], revision: number, signal: AbortSignal): Promise<Snapshot>;
  /**
   * Returns a revision in (`from`, `to`] at which the key was deleted; there may be others if the key was recreated in
   * between. Returns undefined if the key doesn't exist at `from`. The key must not exist at `to`.
   */
  deletedAt(key: string, from: number, to: number, signal: AbortSignal): Promise<number | undefined>;
}

/** The minimum time from the end of a read to one that a caller has requested, so that callers can't overload an input. */
export const REREAD_GAP_MS = 250;

/** An open backend. */
export interface Source {
  /** Name for logs and the status, such as `embedded`, `etcdv3`, `env` or `file`. */
  readonly name: string;
  /** Undefined if the source keeps no history. */
  readonly history?: History | undefined;
  /** Whether revisions outlive this process, and {@link SourceListener.resumeFrom} is honored. */
  readonly canResume?: boolean | undefined;
  /** Whether snapshots can have {@link Snapshot.denials}. */
  readonly mayDeny?: boolean | undefined;
  /**
   * Loads one snapshot.
   * @throws `source`, with a message that says what was tried; at the latest when the signal aborts.
   */
  load(subtrees: readonly Subtree[], signal: AbortSignal): Promise<Snapshot>;
  /** Has the source remember what it reads from now on, and set {@link SourcePosition.restoredAt}. */
  detectRestores?(deps: RestoreDeps): void;
  /**
   * Like {@link detectRestores}, for a one-shot run, which loads its keys before it may open the state directory. Checks
   * and remembers only the last load, and resolves with its {@link SourcePosition.restoredAt}.
   * @throws `source` if the store can't be read.
   */
  checkLastLoad?(deps: RestoreDeps, signal: AbortSignal): Promise<number | undefined>;
  /** Runs a task that keeps loading the subtrees. As with a subscription, they stop counting for restores after its end. */
  whileReading?(subtrees: readonly Subtree[], task: () => Promise<void>): Promise<void>;
  /** Delivers a snapshot and then every change. While the store can't be reached, it retries with backoff. */
  subscribe(subtrees: readonly Subtree[], listener: SourceListener): SourceSubscription;
  /**
   * Has the subscriptions read now what they would otherwise read later. Resolves with true once they have delivered the
   * present keys, and with false if a watched store remains, of which only the revision tells that. The result means
   * nothing after the signal has aborted.
   * @throws `source` if the keys can't be read, and the source doesn't retry by itself.
   */
  refresh?(signal: AbortSignal): Promise<boolean>;
  close(): Promise<void>;
}

/** Timeouts and retries, in milliseconds. Missing values default to those of the source. */
export interface SourceTiming {
  /** Timeout for connecting to one node. */
  readonly dialTimeoutMs?: number;
  /** Timeout for one request to etcd or Vault, or for reading another store completely. */
  readonly readTimeoutMs?: number;
  /** Delay before the first retry, and the maximum to which it is doubled. */
  readonly initialRetryMs?: number;
  readonly maxRetryMs?: number;
  /**
   * Number of attempts for a `load` if the store can't be reached; 1 by default. Infinity: until its signal aborts. With
   * Vault, the attempts are those of each request.
   */
  readonly loadAttempts?: number;
}

/** Returns the backoff that `timing` sets, with a backend's defaults for the limits that it doesn't set. */
export function configuredBackoff(timing: SourceTiming, defaults: Backoff): Backoff {
  return {
    initialMs: timing.initialRetryMs ?? defaults.initialMs,
    maxMs: timing.maxRetryMs ?? defaults.maxMs,
  };
}

/** The active subscriptions of a source. Each is a task that runs until it is closed. */
export class Subscriptions {
  readonly #active = new Set<SourceSubscription>();

  /** Starts a subscription; `run` must return when its signal aborts, and must never reject. */
  start(run: (signal: AbortSignal) => Promise<void>): SourceSubscription {
    const abort = new AbortController();
    const done = run(abort.signal);
    const subscription = {
      close: () => {
        this.#active.delete(subscription);
        abort.abort();
        return done;
      },
    };
    this.#active.add(subscription);
    return subscription;
  }

  /** Closes all subscriptions and waits for their tasks. */
  async close(): Promise<void> {
    await Promise.all([...this.#active].map((subscription) => subscription.close()));
  }
}
