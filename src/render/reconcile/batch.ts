import type { Mirror } from '../../backends/index.ts';
import type { FileUses, ProbeBaseline } from '../../services/index.ts';
import {
  APPLYING,
  destsOf,
  type Failure,
  type Reason,
  type Reload,
  type ReloadSettings,
  type Result,
  reasonOf,
  type Unchecked,
} from '../model/index.ts';
import type { Change } from './change.ts';
import type { VerifyFailure } from './commands/checker.ts';
import type { FileTransaction } from './file-transaction.ts';
import type { BatchKind, BatchPlan } from './rules/plan.ts';
import type { RetryBatch } from './rules/retries.ts';

/** The changes that one reconcile applies together, and what has become of each file so far. */
export class Batch {
  readonly transaction: FileTransaction;
  /** The keys that the files were rendered from; undefined if the batch comes from a journal. */
  readonly keys: Mirror | undefined;
  /** The failed changesets that are tried again; undefined unless the batch is a retry. */
  readonly retry: RetryBatch | undefined;
  /** The kind of batch that goes first once this one has had its turn. See `BatchPlan.next`. */
  readonly next: BatchKind;
  /** Files that match their keys, but have yet to pass their checks. */
  unchecked: readonly Unchecked[];
  /** Clock.monotonicMs() when staging began; undefined before that. */
  stagedAtMs: number | undefined;
  /** Whether a destination may have been replaced, so that a failure needs a rollback. */
  hasSwapped = false;
  /** Whether the service may have read the new files, so that it has to be reloaded after a rollback. */
  isNotified = false;
  /** Whether this reconcile has begun a reload. If not, what the service runs with is only known from the records. */
  hasReloaded = false;
  /** The reloads to report. A service's rejection isn't among them, since the reasons of its files describe it. */
  reloads: readonly Reload[] = [];
  /** How the service uses the changed files; undefined if it hasn't been asked. */
  uses: FileUses | undefined;
  /**
   * The results of the probes before the swap; empty if they haven't run. The reload after a rollback has to pass only
   * those that passed then.
   */
  probed: ProbeBaseline = new Map();
  /** Clock.monotonicMs() when deferred changes are to be tried again. */
  resumeAtMs: number | undefined;
  #settings: ReloadSettings;
  #all: ReadonlyMap<string, Change> = new Map();
  #changes: readonly Change[] = [];
  #results: readonly Result[];

  constructor(
    transaction: FileTransaction,
    settings: ReloadSettings,
    plan?: BatchPlan<Change>,
    keys?: Mirror,
  ) {
    this.transaction = transaction;
    this.#settings = settings;
    this.keys = keys;
    this.retry = plan?.batch;
    this.next = plan?.next ?? 'new';
    this.unchecked = plan?.unchecked ?? [];
    this.#results = plan?.results ?? [];
    this.#begin(plan?.changes ?? []);
  }

  get settings(): ReloadSettings {
    return this.#settings;
  }

  /** The changes that have no result yet. */
  get changes(): readonly Change[] {
    return this.#changes;
  }

  /**
   * By destination, all changes that the batch began with. The rollback and the reports also need those that have left.
   */
  get all(): ReadonlyMap<string, Change> {
    return this.#all;
  }

  get results(): readonly Result[] {
    return this.#results;
  }

  /**
   * Continues with the changes of an earlier process's journal. That process may have swapped them, and the service may
   * have read them, so a failure needs a rollback and a reload. `defersReload` leaves any reload due instead.
   */
  recover(changes: readonly Change[], nowMs: number, { defersReload }: { defersReload: boolean }): void {
    this.#begin(changes);
    this.stagedAtMs = nowMs;
    this.hasSwapped = true;
    this.isNotified = true;
    if (defersReload) this.#settings = { ...this.#settings, reload: 'later' };
  }

  #begin(changes: readonly Change[]): void {
    this.#changes = changes;
    this.#all = new Map(changes.map((change) => [change.dest, change]));
  }

  /** Gives files their results, and returns the changes that thereby leave the batch. */
  finish(results: readonly Result[]): readonly Change[] {
    const dests = new Set(destsOf(results));
    const finished = this.#changes.filter(({ dest }) => dests.has(dest));
    this.#changes = this.#changes.filter(({ dest }) => !dests.has(dest));
    this.#results = [...this.#results, ...results];
    return finished;
  }

  /** Fails the files at these destinations, even if they had succeeded. One that has a reason already keeps it. */
  fail(reasons: ReadonlyMap<string, Reason>): void {
    const failed = new Set(destsOf(this.#results.filter((result) => 'reason' in result)));
    this.#results = [
      ...this.#results.filter(({ dest }) => failed.has(dest) || !reasons.has(dest)),
      ...[...reasons].flatMap(([dest, reason]): Result[] =>
        failed.has(dest) ? [] : [{ dest, type: 'failed', reason }],
      ),
    ];
  }

  /** Reports why the changes can't be rolled back. They stay in the batch, for the next attempt. */
  reportStall(reason: Reason): void {
    const stalled = this.#changes.map(({ dest }): Result => ({ dest, type: 'skipped', reason }));
    this.#results = [...this.#results, ...stalled];
  }

  /** Forgets what the reconcile that stalled has reported, before a later one continues the batch. */
  clearReports(): void {
    this.#results = [];
    this.unchecked = [];
    this.reloads = [];
    this.hasReloaded = false;
  }
}

/** Why the remaining changes of a batch aren't applied. With the cause `none`, they are only deferred. */
export interface BatchFailure extends Failure {
  /** Clock.monotonicMs() when deferred changes are tried again. By default, they are at once. */
  readonly resumeAtMs?: number;
  /** A reload that is due for other files has to wait too: for the rate limit, or for the next process. */
  readonly defersReload?: boolean;
  /** The new files stay in place, because the next process completes their reload from the journal. */
  readonly keepsJournal?: boolean;
  /** The destinations that stay in place although the reload has failed, as their resources ask. */
  readonly kept?: ReadonlySet<string>;
  /** The verify command that has failed, if that is the reason. */
  readonly verification?: VerifyFailure;
  /** The command that has failed, for the event that reports the rollback. */
  readonly command?: { readonly command: string; readonly outcome: string } | undefined;
}

/** Thrown by a step to end the batch. */
export class BatchError extends Error {
  override readonly name = 'BatchError';
  readonly failure: BatchFailure;

  constructor(failure: BatchFailure) {
    super(failure.reason.code);
    this.failure = failure;
  }
}

/** Defers the changes without a delay. A step also throws this if all changes have left the batch. */
export const TRY_AGAIN: BatchFailure = { reason: APPLYING, cause: 'none' };

/** Leaves the changes and any due reload to the next process. */
export const STOPPING: BatchFailure = { ...TRY_AGAIN, defersReload: true };

/** An unexpected error, such as one of the disk, says nothing about the content of the files. */
export function failureOf(error: unknown): BatchFailure {
  return error instanceof BatchError ? error.failure : { reason: reasonOf(error), cause: 'environment' };
}

/** Drops a batch that hasn't replaced a destination yet if confetd is stopping. */
export function throwIfStopping(stopping: AbortSignal): void {
  if (stopping.aborted) throw new BatchError(STOPPING);
}
