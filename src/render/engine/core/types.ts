/** What the decisions in this directory are about. All times are milliseconds of a monotonic clock. */
import type { Reason } from './reasons.js';

/** A file whose desired version differs from the one in place. */
export interface Change {
  readonly type: 'change';
  readonly dest: string;
  /** Identifies the desired content together with the settings of its resource. */
  readonly digest: string;
  /** Whether the previous version is restored if the reload fails. */
  readonly restoreOnFailure: boolean;
  /** Whether its check reads other files of the service, and so may fail only because one of them is missing. */
  readonly hasJointCheck: boolean;
  /** An operator has asked to try it now, or has resumed a paused file that it may have needed. */
  readonly request?: 'retry' | 'resume' | undefined;
  /** Set if the record says that the service has rejected this digest, possibly before confetd was started. */
  readonly rejection?: { readonly reason: Reason; readonly atMs: number; readonly count: number } | undefined;
  /** The changes of keys that caused it: when the first and the last were committed, and a few of their names. */
  readonly cause?:
    | { readonly firstAtMs: number; readonly lastAtMs: number; readonly keys: readonly string[] }
    | undefined;
}

/** What a reconcile has done with a file. */
export type Result = { readonly dest: string } & (
  | { readonly type: 'unchanged' }
  | { readonly type: 'written' }
  /** It stays dirty, and is part of the next reconcile. */
  | { readonly type: 'deferred'; readonly reason: Reason }
  /** It wasn't tried. That is reconsidered when it becomes dirty, or after `retryInMs`. */
  | { readonly type: 'skipped'; readonly reason: Reason; readonly retryInMs?: number }
  /** It has failed by itself, and is retried with a backoff of its own. */
  | { readonly type: 'failed'; readonly reason: Reason }
  /** It has failed in a batch, now or earlier, and `batch.ts` decides when it is retried. */
  | { readonly type: 'suspect'; readonly reason: Reason; readonly wasTried: boolean }
);

/** The result of rendering a file and comparing it with its destination. */
export type Evaluation = Change | Result;

/** The settings of a group. */
export interface Policy {
  /** Its files are swapped all together or not at all, because it contains a `[[group]]`. */
  readonly isAtomic: boolean;
  /** Whether a service or a command is notified of changes. */
  readonly reloads: boolean;
  /** Files are replaced now, but their reload stays due, because more files of the group follow in this run. */
  readonly defersReload: boolean;
  /** The name of the service; undefined for a `reload_cmd`. */
  readonly service: string | undefined;
  /** `min_reload_interval`; undefined if it isn't configured. */
  readonly minIntervalMs: number | undefined;
  /** The end of the last reload; -Infinity if that doesn't delay the next one. */
  readonly reloadedAtMs: number;
  readonly splayMs: number;
}

/** Why changes are rolled back. */
export interface Failure {
  readonly reason: Reason;
  /**
   * - `content`: the files are at fault, one of them or their combination.
   * - `rejection`: the same, but it was the service that has rejected them, which may have been disruptive.
   * - `environment`: nothing is known about the files, so each is retried with a backoff.
   * - `none`: they are tried again at once.
   */
  readonly blame: 'content' | 'rejection' | 'environment' | 'none';
}

/** The time of an event, and a random number from 0 to 1 for the delays that follow from it. */
export interface Moment {
  readonly nowMs: number;
  readonly random: number;
}

export function destsOf(files: readonly { readonly dest: string }[]): readonly string[] {
  return files.map(({ dest }) => dest);
}
