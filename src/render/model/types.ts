/** What the decisions in this directory are about. All times are milliseconds of a monotonic clock. */
import { groupBy } from '../../lib/index.ts';
import type { Reason } from './reasons/table.ts';
import type { RecordUpdate, Rejection } from './record.ts';

/** What the rules in this directory need to know of a `Change`: a file whose desired version differs from the one in place. */
export interface ChangeFacts {
  readonly type: 'change';
  readonly dest: string;
  /** Names the files that are applied together or not at all: a `[[group]]`, or else this file alone. */
  changeset: string;
  /** Identifies the desired content together with the settings of its resource. */
  readonly digest: string;
  /** Whether the previous version is restored if the reload fails. */
  readonly restoreOnFailure: boolean;
  /** Whether the file's check reads other files of the service, and so may fail only because one of them is missing. */
  readonly hasCombinedCheck: boolean;
  /** Why the service has rejected the previous change of the file, if it has. */
  readonly rejection?: Rejection['reason'] | undefined;
  /** Whether the desired content is the one that was last applied. */
  readonly isRepair?: boolean | undefined;
  /** Whether the file that was in place has vanished or been emptied, as on a tmpfs at a boot. */
  readonly isGone?: boolean | undefined;
  /** Whether the change follows `retry`, so that the file is written even if no service can judge it. */
  readonly isForced?: boolean | undefined;
  /** An operator has asked to try the change now, or has resumed a paused file that the change may have needed. */
  readonly request?: 'retry' | 'resume' | undefined;
  /** The changes of keys that caused this change: when the first and the last were committed, and a few of their names. */
  readonly cause?:
    | { readonly firstAtMs: number; readonly lastAtMs: number; readonly keys: readonly string[] }
    | undefined;
}

/** A file that is as desired, but may never have been verified: it isn't recorded as applied, or has a new service. */
export interface Unchecked {
  readonly type: 'unchecked';
  readonly dest: string;
  /** What is recorded if the file passes its checks. */
  readonly updates: readonly RecordUpdate[];
}

/** What a reconcile has done with a file. */
export type Result = { readonly dest: string } & (
  | { readonly type: 'unchanged' }
  | { readonly type: 'written' }
  /** The file stays dirty, and is part of the next reconcile. */
  | { readonly type: 'deferred'; readonly reason: Reason }
  /** The change wasn't tried. The file is evaluated again when it becomes dirty, or after `retryInMs`. */
  | { readonly type: 'skipped'; readonly reason: Reason; readonly retryInMs?: number }
  /** The file has failed by itself, and is retried with a backoff of its own, but not before `retryInMs`. */
  | { readonly type: 'failed'; readonly reason: Reason; readonly retryInMs?: number }
  /** The file has failed in a batch, now or earlier, and `retries.ts` decides when it is retried. */
  | {
      readonly type: 'failedInBatch';
      readonly reason: Reason;
      /** The number of changesets in the smallest batch that the file has failed in. */
      readonly batchSize: number;
      readonly wasTried: boolean;
    }
);

/** What rendering a file and comparing it with its destination has found. */
export type EvaluatedFile<Change extends ChangeFacts = ChangeFacts> =
  Change | ((Unchecked | Result) & Pick<ChangeFacts, 'changeset'>);

/** How and when a reload group reloads. */
export interface ReloadSettings {
  /**
   * `later`: files are replaced, but their reload stays due, as with `--sync-only`, or while more files of the group
   * follow in a one-shot run. `never`: they have no service and no `reload_cmd`.
   */
  readonly reload: 'now' | 'later' | 'never';
  /** The name of the service; undefined for a `reload_cmd`. */
  readonly service: string | undefined;
  /** `min_reload_interval`; undefined if it isn't configured. */
  readonly minIntervalMs: number | undefined;
  /** The end of the last reload; -Infinity if that doesn't delay the next one. */
  readonly reloadedAtMs: number;
  readonly splayMs: number;
}

/** The time of an event, and a random number from 0 to 1 for the delays that follow from it. */
export interface Moment {
  readonly nowMs: number;
  readonly random: number;
}

export function destsOf(files: readonly { readonly dest: string }[]): readonly string[] {
  return files.map(({ dest }) => dest);
}

export function byChangeset<Change extends ChangeFacts>(
  changes: readonly Change[],
): ReadonlyMap<string, readonly Change[]> {
  return groupBy(changes, ({ changeset }) => changeset);
}
