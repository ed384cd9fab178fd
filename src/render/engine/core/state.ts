/** The states of a reload group, and the events that end them. `step.ts` has the transitions. */
import type { Batch, Retries } from './batch.js';
import type { BatchKind, BatchPlan } from './plan.js';
import type { LoopDetector } from './rate-limiter.js';
import type { Failure, Reason } from './reasons.js';
import type { RecordUpdate } from './record.js';
import type { Reload } from './reload.js';
import type { FileDiff, Finding, Moment, Policy, Result } from './types.js';

/** Files that are reloaded together. */
export interface Group {
  readonly state: Phase;
  readonly retries: Retries;
  /** The kind of batch that goes first in the next plan. */
  readonly first: BatchKind;
  readonly loop: LoopDetector;
  /** When the waiting changes have served their `reload_splay`; undefined if none have begun to. */
  readonly splayEndsAtMs: number | undefined;
  /** Consecutive failures to reload the files that are in place, and the time of the next attempt. */
  readonly reload: { readonly failures: number; readonly retryAtMs: number };
}

/** What a reconcile leaves behind. */
interface Rest {
  readonly results: readonly Result[];
  /** When the next reconcile is due even if no file becomes dirty; undefined if none is. */
  readonly wakeAtMs: number | undefined;
}

/** Each state but the first two stands for one effect. The executor runs it, and responds with an {@link Event}. */
export type Phase =
  | ({ readonly is: 'Idle' } & Rest)
  /** The journal can't be finished because of `cause`. Nothing else happens to the group until `retry` succeeds. */
  | ({ readonly is: 'Stalled'; readonly cause: Reason; readonly retry: Unfinished } & Rest)
  /** Render the dirty files and those of the batch that is `due`, and compare them with their destinations. */
  | { readonly is: 'Planning'; readonly due: Batch | undefined }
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
  /** Run the verify commands, except for the service's own check if the service defers that. */
  | { readonly is: 'Verifying'; readonly work: Work }
  /** Have the service load the new files. */
  | { readonly is: 'Activating'; readonly work: Work }
  /** Run the verify command that has failed again, with the restored files. */
  | { readonly is: 'Diagnosing'; readonly work: Work; readonly reason: Reason }
  /** Have the service load the files whose reload is due, as they are. Unless they are restored ones, check them first. */
  | { readonly is: 'Reloading'; readonly work: Work; readonly isRollback: boolean }
  /** Run the checks of the files in `work.unchecked`, where they are. */
  | { readonly is: 'Checking'; readonly work: Work }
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

/** One reconcile in progress. Files move from `changes` and `unchecked` to `results`. */
export interface Work extends Omit<BatchPlan, 'retries'> {
  readonly policy: Policy;
  readonly beganAtMs: number;
  /** Whether the service may have read the changes, so that it must reload if they are rolled back. */
  readonly isNotified: boolean;
  /** Set if something was deferred: when to try again. */
  readonly resumeAtMs?: number | undefined;
}

/** `updates` are what the effect has observed. They are recorded before the event is passed to `step`. */
export type Event = { readonly updates?: readonly RecordUpdate[] } & (
  | /** A file is dirty, or the timer has fired. With `isAccepted`, an operator prefers the new files to a stalled rollback. */
  { readonly type: 'Start'; readonly isAccepted: boolean }
  | {
      readonly type: 'Recovered';
      readonly policy: Policy;
      readonly changes: readonly FileDiff[];
      /** All new files are in place, and conf.d still has them in this group. */
      readonly isComplete: boolean;
      /** Their activation has been interrupted too often to try it again. */
      readonly isExhausted: boolean;
    }
  | {
      readonly type: 'Planned';
      readonly policy: Policy;
      readonly files: readonly Finding[];
      /** An operator has asked for a retry, which ends the backoff of a due reload. */
      readonly isForced: boolean;
    }
  | {
      readonly type: 'Prepared';
      readonly needsReload: boolean;
      readonly pressure: number | undefined;
      readonly staysStopped?: boolean | undefined;
    }
  | { readonly type: 'Admitted'; readonly deadlineMs: number }
  /** There is no rollout slot. */
  | { readonly type: 'Denied'; readonly reason: Reason; readonly retryInMs: number }
  | { readonly type: 'Staged' | 'Swapped' | 'Checked'; readonly failures: ReadonlyMap<string, Reason> }
  | { readonly type: 'Verified'; readonly failure: Reason | undefined }
  | { readonly type: 'Activated'; readonly reload: Reload }
  /** The check that was left to the activation has failed, or was cancelled. */
  | { readonly type: 'Refused'; readonly failure: Reason | undefined; readonly isNotified: boolean }
  | { readonly type: 'Journaled' | 'RolledBack' }
  /** `failures` are the records that couldn't be saved. */
  | { readonly type: 'Recorded'; readonly failures: ReadonlyMap<string, Reason> }
  /** The effect was given up, because confetd is stopping. */
  | { readonly type: 'Cancelled' }
  /** The effect has thrown. */
  | { readonly type: 'Error'; readonly reason: Reason }
);

/** What is the case when an event occurs. */
export interface Situation extends Moment {
  /** Whether `isReloadDue` in `loaded.ts` holds for a file that is neither paused nor given up. */
  readonly isReloadDue: boolean;
}
