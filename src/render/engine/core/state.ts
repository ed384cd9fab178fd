/** The states of a reload group, and the events that end them. `step.ts` has the transitions. */
import type { Retries } from './batch.js';
import type { BatchKind } from './plan.js';
import type { LoopDetector } from './rate-limiter.js';
import type { Reason } from './reasons.js';
import type { Change, Evaluation, Failure, Policy, Result } from './types.js';

/** Files that are reloaded together. */
export interface Group {
  readonly state: State;
  readonly retries: Retries;
  /** The kind of batch that goes first in the next plan. */
  readonly first: BatchKind;
  readonly loop: LoopDetector;
  /** When the waiting changes have served their `reload_splay`; undefined if none have begun to. */
  readonly splayEndsAtMs: number | undefined;
  /** Consecutive failures to reload the files that are in place, and the time of the next attempt. */
  readonly reload: { readonly failures: number; readonly retryAtMs: number };
}

/** Each state but the first two stands for one effect. The executor runs it, and responds with an {@link Event}. */
export type State =
  /** `outcome` is that of the reconcile that has just ended. */
  | { readonly is: 'Idle'; readonly outcome: Outcome }
  /** The journal can't be finished because of `cause`. Nothing else happens to the group until `retry` succeeds. */
  | {
      readonly is: 'Stalled';
      readonly outcome: Outcome;
      readonly cause: Reason;
      readonly retry: Unfinished;
    }
  /** Render the dirty files and those in `retry`, and compare them with their destinations. */
  | { readonly is: 'Planning'; readonly retry: readonly string[] }
  /** Ask the service what the changes mean for it. */
  | { readonly is: 'Preparing'; readonly work: Work }
  /** Acquire a rollout slot. */
  | { readonly is: 'Admitting'; readonly work: Work }
  /** Write temporary files, check them, and back up the old ones. The slot expires at `deadlineMs`. */
  | { readonly is: 'Staging'; readonly work: Work; readonly deadlineMs: number }
  /** Make the journal durable. */
  | { readonly is: 'Journaling'; readonly work: Work }
  /** Rename the temporary files, and sync their directories. */
  | { readonly is: 'Swapping'; readonly work: Work }
  /** Run the verify commands. */
  | { readonly is: 'Verifying'; readonly work: Work }
  /** Have the service load the new files. */
  | { readonly is: 'Activating'; readonly work: Work }
  /** Have the service load the files whose reload is due, as they are. */
  | { readonly is: 'Reloading'; readonly work: Work; readonly isRollback: boolean }
  | Unfinished;

/** The states that are repeated until they succeed. `failures` counts the attempts that haven't. */
export type Unfinished = {
  readonly failures: number;
} /** Compare the files with the journal that an earlier process has left. */ & (
  | { readonly is: 'Recovering' }
  /** Restore the previous versions of `dests`. */
  | {
      readonly is: 'RollingBack';
      readonly work: Work;
      readonly dests: readonly string[];
      readonly failure: Failure;
    }
  /** Save the records, and delete the journal unless the next process has to resume it. */
  | { readonly is: 'Recording'; readonly work: Work; readonly keepsJournal: boolean }
);

/** One reconcile in progress. */
export interface Work {
  readonly policy: Policy;
  /** The changes that are still being applied. */
  readonly changes: readonly Change[];
  /** Whether they are a retry of earlier failures, and the kind of batch that goes first once they have been tried. */
  readonly isRetry: boolean;
  readonly next: BatchKind;
  /** The files that are done. */
  readonly results: readonly Result[];
  /** Whether there are files in place that the service has yet to load. */
  readonly isReloadDue: boolean;
  /** Whether the service may have read the changes, so that it must reload if they are rolled back. */
  readonly isNotified: boolean;
  /** Set if something was deferred: when to try again. */
  readonly resumeAtMs?: number | undefined;
}

export interface Outcome {
  readonly results: readonly Result[];
  /** When the next reconcile is due even if no file becomes dirty; undefined if none is. */
  readonly wakeAtMs: number | undefined;
}

export type Event =
  /** A file is dirty, or the timer has fired. With `isAccepted`, an operator prefers the new files to a stalled rollback. */
  | { readonly type: 'Start'; readonly isAccepted: boolean }
  | {
      readonly type: 'Recovered';
      readonly policy: Policy;
      readonly changes: readonly Change[];
      /** All new files are in place, and conf.d still has them in this group. */
      readonly isComplete: boolean;
      /** Their activation has been interrupted too often to try it again. */
      readonly isExhausted: boolean;
    }
  | {
      readonly type: 'Planned';
      readonly policy: Policy;
      readonly files: readonly Evaluation[];
      readonly isReloadDue: boolean;
      /** An operator has asked for a retry, which ends the backoff of a due reload. */
      readonly isForced: boolean;
    }
  | { readonly type: 'Prepared'; readonly needsReload: boolean; readonly pressure: number | undefined }
  | { readonly type: 'Admitted'; readonly deadlineMs: number }
  /** There is no rollout slot. */
  | { readonly type: 'Denied'; readonly reason: Reason; readonly retryInMs: number }
  | { readonly type: 'Staged' | 'Swapped'; readonly failures: ReadonlyMap<string, Reason> }
  | { readonly type: 'Verified'; readonly failure: Reason | undefined }
  | { readonly type: 'Activated'; readonly activation: Activation }
  | { readonly type: 'Journaled' | 'RolledBack' | 'Recorded' }
  /** The effect was given up, because confetd is stopping or because Planning has to start over with more files. */
  | { readonly type: 'Cancelled' }
  /** The effect has thrown. */
  | { readonly type: 'Error'; readonly reason: Reason };

/** What a service has done with its files. */
export interface Activation {
  /**
   * - `accepted`: the files stay, although that may come with a warning.
   * - `rejected`: the service has examined them, and doesn't use them.
   * - `failed`: `reload_cmd` has failed, for whatever reason.
   * - `unreachable`: the service hasn't been notified.
   */
  readonly result:
    | { readonly type: 'accepted' }
    | { readonly type: 'rejected' | 'failed' | 'unreachable'; readonly reason: Reason };
  /** When the reload began; undefined if the running process was updated without one. */
  readonly beganAtMs: number | undefined;
}
