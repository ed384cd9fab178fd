import { backoffMs } from '../../lib/index.ts';
import type { Clock, Random } from '../../lib/io/index.ts';
import type { Pressure } from '../../services/index.ts';
import {
  APPLYING,
  type ChangeFacts,
  type EvaluatedFile,
  type Failure,
  failureOfChange,
  type Moment,
  type Reload,
  type ReloadLoop,
  type ReloadSettings,
  type Result,
} from '../model/index.ts';
import type { Batch, BatchFailure } from './batch.ts';
import type { Change } from './change.ts';
import { staysOut } from './rules/failed-probes.ts';
import { type BatchKind, type BatchPlan, plan } from './rules/plan.ts';
import {
  countReload,
  type Delay,
  detectLoop,
  endReload,
  NO_LOOP,
  reloadDelay,
} from './rules/rate-limiter.ts';
import {
  afterFailure,
  afterSuccess,
  type BatchAttempt,
  bringForward,
  dueBatch,
  forget,
  NO_RETRIES,
  REJECTION_BACKOFF,
  REST_FACTOR,
  RETRY_BACKOFF,
  type Retries,
  type RetryBatch,
  reconsider,
  retryAtMs,
} from './rules/retries.ts';

const NO_BACKOFF = { failures: 0, retryAtMs: Number.NEGATIVE_INFINITY };

/**
 * Decides when a reload group tries which changes, and when it may reload. It only keeps the state of the pure rules in
 * `plan.ts`, `retries.ts` and `rate-limiter.ts`. All times are in terms of Clock.monotonicMs().
 */
export class Pacing {
  readonly #clock: Clock;
  readonly #random: Pick<Random, 'float'>;
  #retries = NO_RETRIES;
  /** The kind of batch that goes first in the next plan. */
  #first: BatchKind = 'new';
  #loop = NO_LOOP;
  /** When the waiting changes have served their `reload_splay`; undefined if none have begun to. */
  #splayEndsAtMs: number | undefined;
  /** Consecutive failures to reload the files that are in place, and the time of the next attempt. */
  #backoff = NO_BACKOFF;
  /** The revisions that drains wait for, by the signal that ends each wait. */
  readonly #drains = new Map<AbortSignal, number>();

  constructor(clock: Clock, random: Pick<Random, 'float'>) {
    this.#clock = clock;
    this.#random = random;
  }

  get retries(): Retries {
    return this.#retries;
  }

  /** The failed changesets whose retry is due now. */
  get dueRetry(): RetryBatch | undefined {
    return dueBatch(this.#retries, { nowMs: this.#clock.monotonicMs(), random: 0 });
  }

  /** Set while reloads seem to trigger themselves. */
  get loop(): ReloadLoop | undefined {
    return this.#loop.warning;
  }

  /** The earliest time for a reload of the files in place; -Infinity if nothing delays it. */
  get reloadAtMs(): number {
    return this.#backoff.retryAtMs;
  }

  /** Chooses the changes that are applied now. `due` is the retry whose files were evaluated. */
  plan(
    files: readonly EvaluatedFile<Change>[],
    due: RetryBatch | undefined,
    settings: ReloadSettings,
  ): BatchPlan<Change> {
    const planned = plan({ files, retries: this.#retries, due, first: this.#first }, this.#now());
    this.#retries = planned.retries;
    this.#loop = detectLoop(this.#loop, planned.changes, settings);
    if (planned.changes.length === 0) this.#splayEndsAtMs = undefined;
    return planned;
  }

  /** Lets the next reload of the files in place begin without a backoff. */
  endBackoff(): void {
    this.#backoff = NO_BACKOFF;
  }

  /** Gives the changes up to a revision the priority of a drain, until the signal aborts. */
  expedite(revision: number, signal: AbortSignal): void {
    for (const other of this.#drains.keys()) if (other.aborted) this.#drains.delete(other);
    this.#drains.set(signal, revision);
  }

  /** How long changes that need a reload have to wait; undefined if they needn't. */
  delayOf({ changes, settings }: Batch, pressure: Pressure | undefined): Delay | undefined {
    const { nowMs, random } = this.#now();
    const awaited = Math.max(
      ...[...this.#drains].flatMap(([{ aborted }, revision]) => (aborted ? [] : revision)),
    );
    // A drain can't end before its change is loaded, so that change waits less for old workers (see `rate-limiter.ts`).
    const isForDrain = changes.some(
      ({ file }) => (file.pendingRevision ?? Number.POSITIVE_INFINITY) <= awaited,
    );
    const delay = reloadDelay(changes, settings, pressure, this.#loop, nowMs, isForDrain);
    if (delay !== undefined) return delay;
    // The splay is drawn once. If each reconcile drew it again, a file that keeps changing might never be applied.
    this.#splayEndsAtMs ??= nowMs + random * settings.splayMs;
    if (this.#splayEndsAtMs <= nowMs) return undefined;
    return { untilMs: this.#splayEndsAtMs, reason: { code: 'RateLimited', limit: 'splay' } };
  }

  /** Whether the files in place may be reloaded now. If not, {@link reloadAtMs} says when. */
  mayReload(settings: ReloadSettings): boolean {
    const nowMs = this.#clock.monotonicMs();
    const delay = reloadDelay([], settings, undefined, this.#loop, nowMs);
    const atMs = Math.max(this.#backoff.retryAtMs, delay?.untilMs ?? nowMs);
    if (atMs > nowMs) this.#backoff = { ...this.#backoff, retryAtMs: atMs };
    return atMs <= nowMs;
  }

  /** From its staging on, a batch has had its turn, whatever becomes of it. */
  onStaging({ next }: Batch): void {
    this.#first = next;
    this.#splayEndsAtMs = undefined;
  }

  /** Stops retrying changes that have left their batch with results of their own. */
  forget(changes: readonly ChangeFacts[]): void {
    const changesets = changes.map(({ changeset }) => changeset);
    this.#retries = forget(this.#retries, changesets, this.#now());
  }

  /** Schedules a retry of the failed changesets, because something has changed that they may depend on. */
  reconsider(): void {
    this.#retries = reconsider(this.#retries, this.#now());
  }

  /** Returns the destinations whose retry {@link bringForward} has made due. */
  bringForward(): readonly string[] {
    const retries = bringForward(this.#retries, { nowMs: this.#clock.monotonicMs(), random: 0 });
    this.#retries = retries ?? this.#retries;
    return [...(retries?.failed.values() ?? [])].flatMap(({ dests }) => dests);
  }

  onSucceeded(batch: Batch): void {
    this.#retries = afterSuccess(this.#retries, this.#attemptOf(batch), this.#now());
  }

  /** Schedules the next attempt for the remaining changes of a batch, whose files are as before. Returns their results. */
  onFailed(batch: Batch, failure: BatchFailure): readonly Result[] {
    const { changes } = batch;
    const { reason, cause } = failure;
    const at = this.#now();
    const attempt = this.#attemptOf(batch);
    // A batch that all changes have left has had its turn too, or files that stay out could starve the others.
    if (changes.length === 0) this.#first = batch.next;
    if (cause === 'none') return defer(batch, reason, failure.resumeAtMs ?? at.nowMs);
    // An error of the disk, or a service that can't be reached, says nothing about the content. Trying the batch in
    // parts would find nothing, so each file gets a backoff of its own.
    if (cause === 'environment') {
      this.forget(changes);
      const retryInMs = batch.hasSwapped ? REST_FACTOR * attempt.durationMs : 0;
      return changes.map(({ dest }) => ({ dest, type: 'failed', reason, retryInMs }));
    }
    // The content has failed its probe. Its record keeps it out (`rules/failed-probes.ts`), so no retry is scheduled.
    if (staysOut(reason)) {
      this.forget(changes);
      return changes.map(({ dest }) => ({
        dest,
        type: 'failedInBatch',
        reason,
        batchSize: 1,
        wasTried: true,
      }));
    }
    const wasCombined = this.#retries.isCombinedDue;
    this.#retries = afterFailure(this.#retries, attempt, failure, at);
    const { isCombinedDue, failed } = this.#retries;
    // The combined attempt, and then a part of it that is due, go ahead of changes that have arrived meanwhile.
    if (wasCombined || isCombinedDue) this.#first = 'retry';
    // The changes are tried together with the other failed changesets at once, and callers wait for that result.
    if (isCombinedDue) return defer(batch, APPLYING, at.nowMs);
    return changes.map(({ dest, changeset }) => ({
      dest,
      type: 'failedInBatch',
      reason: failed.get(changeset)?.reason ?? reason,
      batchSize: failed.get(changeset)?.batchSize ?? 1,
      wasTried: true,
    }));
  }

  /** The service has been told to load these changes, or without any, the files in place. */
  onReloaded(changes: readonly ChangeFacts[], reload: Reload): void {
    if (!reload.isRuntimeUpdate) this.#loop = countReload(this.#loop, changes, reload.beganAtMs);
    const failure = failureOfChange(reload);
    if (failure === undefined) {
      // The service had failed with the previous files too, and works again. So the new ones may not have been at fault.
      if (changes.length === 0 && this.#backoff.failures > 0) this.reconsider();
      this.endBackoff();
    }
    // The backoff belongs to the files that stay in place, so changes that are rolled back neither raise nor reset it.
    else if (!changes.some(({ restoreOnFailure }) => restoreOnFailure)) this.backOff(failure.cause);
  }

  /** Delays the next reload of the files in place, because this one has failed. */
  backOff(cause: Failure['cause']): void {
    const { failures } = this.#backoff;
    const delayMs =
      cause === 'rejection'
        ? backoffMs(failures, REJECTION_BACKOFF)
        : backoffMs(failures, RETRY_BACKOFF, this.#random);
    this.#backoff = { failures: failures + 1, retryAtMs: this.#clock.monotonicMs() + delayMs };
  }

  /** Must be called at the end of a reconcile, before anybody learns its results. */
  onEnded(): void {
    this.#loop = endReload(this.#loop, this.#clock.monotonicMs());
  }

  /** When the reconcile after this batch is due even if no file becomes dirty; undefined if none is. */
  nextReconcileAtMs({ results, settings, resumeAtMs }: Batch, isReloadDue: boolean): number | undefined {
    // Whatever is due before a deferred batch would be deferred for the same reason.
    if (resumeAtMs !== undefined) return resumeAtMs;
    const nowMs = this.#clock.monotonicMs();
    const reloads = isReloadDue && settings.reload === 'now';
    // A file that is deferred as `Applying` has only lost its turn to another kind of batch, and follows at once. One
    // with another reason waits for the reload after its rollback, if that is due. Without this distinction, the group
    // would spin throughout the backoff of that reload.
    const isWaiting =
      this.#retries.isCombinedDue ||
      results.some((result) => result.type === 'deferred' && (result.reason.code === 'Applying' || !reloads));
    const atMs = Math.min(
      isWaiting ? nowMs : retryAtMs(this.#retries),
      reloads ? Math.max(nowMs, this.#backoff.retryAtMs) : Number.POSITIVE_INFINITY,
    );
    return Number.isFinite(atMs) ? atMs : undefined;
  }

  #attemptOf({ changes, retry, stagedAtMs }: Batch): BatchAttempt {
    const nowMs = this.#clock.monotonicMs();
    return { changes, batch: retry, durationMs: nowMs - (stagedAtMs ?? nowMs) };
  }

  #now(): Moment {
    return { nowMs: this.#clock.monotonicMs(), random: this.#random.float() };
  }
}

function defer(batch: Batch, reason: Failure['reason'], untilMs: number): readonly Result[] {
  if (batch.changes.length > 0) batch.resumeAtMs = untilMs;
  return batch.changes.map(({ dest }) => ({ dest, type: 'deferred', reason }));
}
