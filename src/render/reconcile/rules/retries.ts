/**
 * Decides when failed changes are tried again. A batch consists of *changesets*: a `[[group]]`, or a single file. One that
 * fails doesn't prove which changeset is at fault, or whether one is missing. So:
 *
 * 1. New changes are tried without the failed changesets, so that a broken file delays no other.
 * 2. If they fail too, all failed changesets are tried together at once. That applies a certificate and its key.
 * 3. A batch that fails is followed by two parts of it, down to single changesets. If the error points to some
 *    changesets (`likely-causes.ts`), the others only count as blocked, and go first. Otherwise, the parts are its halves.
 * 4. Content that has been found to be at fault is tried again only if something else has changed, or if an operator
 *    asks for it. That includes content which lacks something that `../failure-watch.ts` looks for. Other failures are
 *    repeated with a backoff.
 *
 * A changeset leaves these rules once it has failed its probe alone (`failed-probes.ts`).
 */
import { type Backoff, backoffMs } from '../../../lib/index.ts';
import type { ChangeFacts, Failure, Moment, Reason } from '../../model/index.ts';

export const RETRY_BACKOFF: Backoff = { initialMs: 1_000, maxMs: 60_000 };
/** Some services exit or drop their connections each time that they reject a configuration. */
export const REJECTION_BACKOFF: Backoff = { initialMs: 60_000, maxMs: 3_600_000 };
/** For attempts that put files in place with which the service is known not to start. */
const SLOW_BACKOFF: Backoff = { ...RETRY_BACKOFF, maxMs: REJECTION_BACKOFF.maxMs };
/** After files have been in place in vain, the group stays free for new changes this many times as long. */
export const REST_FACTOR = 10;
/** If a change of another file hasn't helped, the pause before the next one causes a retry: one check a minute. */
const RECONSIDER_REST_MS = 60_000;
/** After this many failures in a row, nearly everything is broken: bisecting slows down, or ends if it is disruptive. */
const MAX_FAST_FAILURES = 64;
/**
 * For how many failures in a row the likely causes are set aside. An error usually names only one file, so halves are
 * cheaper if many are broken. Failed reloads get fewer attempts, because callers wait through their backoff.
 */
const MAX_GUESSES: Partial<Record<Failure['cause'], number>> = { content: 8, rejection: 4, command: 4 };

export interface Retries {
  /** By changeset, in the order in which they have failed. */
  readonly failed: ReadonlyMap<string, FailedChangeset>;
  /** All failed changesets are due together (rule 2). */
  readonly isCombinedDue: boolean;
  /** In the order of their times. */
  readonly queue: readonly RetryBatch[];
  /** Retries in a row that have failed. */
  readonly failures: number;
  /** How many of the `failures` have had a clear result. When an outage ends, only these still count. */
  readonly clearFailures: number;
  /** Until then, nothing is retried merely because another file has changed. */
  readonly restsUntilMs: number;
  /** The same for the changesets that the service has rejected, since each of their attempts is a reload. */
  readonly rejectedRestUntilMs: number;
}

export interface FailedChangeset {
  readonly dests: readonly string[];
  readonly digest: string;
  /** The failure of the smallest batch that it was part of, which says the most about it, and the size of that batch. */
  readonly reason: Reason;
  readonly batchSize: number;
  /** Whether the changeset is retried even while nothing changes (rule 4). */
  readonly isRepeated: boolean;
  /** The changeset's last failure may have been an outage of the verification, which the next clear result ends. */
  readonly isUndecided: boolean;
  /** Whether the service has rejected a batch with this content. */
  readonly isRejected: boolean;
}

export interface RetryBatch {
  readonly changesets: readonly string[];
  readonly dueAtMs: number;
  /** Whether it is tried only because something else has changed. */
  readonly isReconsidered?: boolean;
}

export const NO_RETRIES: Retries = {
  failed: new Map(),
  isCombinedDue: false,
  queue: [],
  failures: 0,
  clearFailures: 0,
  restsUntilMs: Number.NEGATIVE_INFINITY,
  rejectedRestUntilMs: Number.NEGATIVE_INFINITY,
};

/** Changes that were tried together. */
export interface BatchAttempt {
  readonly changes: readonly ChangeFacts[];
  /** The batch that was retried; undefined for new changes. */
  readonly batch: RetryBatch | undefined;
  readonly durationMs: number;
}

/** The batch that is to be retried now. */
export function dueBatch(
  { failed, isCombinedDue, queue }: Retries,
  { nowMs }: Moment,
): RetryBatch | undefined {
  if (isCombinedDue) return { changesets: [...failed.keys()], dueAtMs: nowMs };
  return queue.find(({ dueAtMs }) => dueAtMs <= nowMs);
}

/** When a changeset, or any, is retried next; Infinity if it isn't. */
export function retryAtMs({ queue }: Retries, changeset?: string): number {
  const next = queue.find(({ changesets }) => changeset === undefined || changesets.includes(changeset));
  return next?.dueAtMs ?? Number.POSITIVE_INFINITY;
}

/** The changes of each changeset: their destinations, and a digest of all of them. */
export function changesetsOf(
  changes: readonly ChangeFacts[],
): ReadonlyMap<string, Pick<FailedChangeset, 'dests' | 'digest'>> {
  const digests = new Map<string, Map<string, string>>();
  for (const { changeset, dest, digest } of changes)
    digests.set(changeset, (digests.get(changeset) ?? new Map()).set(dest, digest));
  return new Map(
    [...digests].map(([changeset, own]) => [
      changeset,
      { dests: [...own.keys()], digest: [...own.values()].sort().join() },
    ]),
  );
}

/**
 * Records a failed attempt, and schedules what follows from rules 2 to 4.
 *
 * An *outage* is a time in which the verification fails whatever the files are, for example because it needs a server
 * that is down. Changes that fail meanwhile are *undecided*. The first *clear* result, which does depend on the files,
 * ends the outage: the undecided changesets are then tried together, without the backoff that they have built up.
 */
export function afterFailure(known: Retries, attempt: BatchAttempt, failure: Failure, at: Moment): Retries {
  const { batch } = attempt;
  const { cause } = failure;
  const tried = changesetsOf(attempt.changes);
  // The check of a staged file doesn't show that the verification works.
  const isClear = cause !== 'unknown' && failure.reason.code !== 'CheckFailed';
  const endsOutage = isClear && [...known.failed.values()].some(({ isUndecided }) => isUndecided);
  // Whether rule 2 applies. During an outage it doesn't, unless another changeset is undecided too: on a new host, the
  // verification fails without the certificate and its key, and with either alone, which only looks like an outage.
  // So does the lack of a main file, whose own check has failed without those two.
  const mayNeedOthers = [...known.failed].some(
    ([changeset, { isUndecided, reason }]) =>
      !tried.has(changeset) && (cause !== 'unknown' || isUndecided || reason.code === 'CheckFailed'),
  );
  const failures = batch === undefined ? 0 : endsOutage ? known.clearFailures : known.failures + 1;
  const clearFailures = batch === undefined ? 0 : known.clearFailures + (isClear ? 1 : 0);
  const mayGuess = failures < (MAX_GUESSES[cause] ?? 0);
  const failed = withFailed(known.failed, attempt, mayGuess ? failure : { ...failure, likelyCauses: [] });

  const jitter = { float: () => at.random };
  // An attempt that has put files in place in vain is followed by a pause in proportion to its duration. A failed
  // command gets only the backoff: a check has swapped nothing, and a `reload_cmd` may have failed for any reason.
  // After a timeout of one minute, the change would otherwise wait for ten, even if the command works again.
  const restMs = cause === 'command' ? 0 : REST_FACTOR * attempt.durationMs;
  const after = (backoff: Backoff): number =>
    at.nowMs + Math.max(restMs, backoffMs(failures, backoff, jitter));
  // Each repetition would cost a rejected reload, or put files in place with which the service couldn't start.
  const isHarmful = cause === 'rejection' || (cause === 'content' && mayHeal(failure.reason));
  const repeatAtMs = after(isHarmful ? SLOW_BACKOFF : RETRY_BACKOFF);
  // The parts of the batch are tried at `dueAtMs`. If the content is at fault, each attempt narrows the search, so the
  // delay doesn't grow. After other failures, the parts may all fail alike, so they back off.
  const isSlow = failures >= MAX_FAST_FAILURES;
  const dueAtMs =
    cause === 'content'
      ? at.nowMs + Math.max(isSlow ? restMs : 0, backoffMs(0, RETRY_BACKOFF, jitter))
      : repeatAtMs;
  // The parts of a batch take up to two checks for each of its changesets.
  const reconsideredMs = batch?.isReconsidered ? RECONSIDER_REST_MS * Math.min(tried.size, 2) : 0;
  // Only a retry from the queue delays other retries. A new change, and the combined attempt that follows it, don't.
  const isPaced = !known.isCombinedDue && batch !== undefined;
  // After a failed retry, changes of other files cause no retry for a while, or a file that stays broken would cost a
  // check for each of them. A failed `reload_cmd` or a conflict doesn't show that the content is broken, and another
  // file's change may be the remedy, as when it frees a port. So these two causes don't delay such a retry.
  const rests = isPaced && (cause !== 'command' || failure.reason.code === 'CheckFailed');
  const restsUntilMs = rests ? Math.max(after(RETRY_BACKOFF), at.nowMs + reconsideredMs) : 0;
  const rejectedRestUntilMs = cause === 'rejection' ? at.nowMs + backoffMs(failures, REJECTION_BACKOFF) : 0;
  const retries = {
    ...known,
    failed,
    failures,
    clearFailures,
    isCombinedDue: batch === undefined && mayNeedOthers,
    restsUntilMs: Math.max(known.restsUntilMs, restsUntilMs),
    rejectedRestUntilMs: Math.max(known.rejectedRestUntilMs, rejectedRestUntilMs),
  };
  if (retries.isCombinedDue) return retries;
  if (isSlow && cause === 'rejection') return withRepetitions({ ...retries, queue: [] }, repeatAtMs);

  // After a combined attempt, a changeset that has already been found at fault alone isn't tried alone again.
  const isDecided = ([changeset = '', ...others]: readonly string[]): boolean =>
    known.isCombinedDue &&
    others.length === 0 &&
    failed.get(changeset)?.batchSize === 1 &&
    known.failed.get(changeset)?.isRepeated !== true;
  const isBlocked = (changeset: string): boolean =>
    mayGuess && failed.get(changeset)?.reason.code === 'GroupBlocked';
  // If a check names other files, or the probe of another file has failed, the blocked ones probably pass, and needn't wait.
  const isLocated =
    cause === 'content' || ('hasFailedProbe' in failure.reason && failure.reason.hasFailedProbe === true);
  const parts = split(
    [...failed.keys()].filter((changeset) => tried.has(changeset)),
    isBlocked,
  )
    .filter((changesets) => !isDecided(changesets))
    .map((changesets) => ({
      changesets,
      dueAtMs: isLocated && changesets.every(isBlocked) ? at.nowMs : dueAtMs,
    }));
  // A new change doesn't delay the queue, or a file that keeps changing would starve the others.
  const others = withoutBatch(known.queue, attempt).map((other) =>
    isPaced ? { ...other, dueAtMs: Math.max(other.dueAtMs, dueAtMs) } : other,
  );
  const next = { ...retries, queue: [...others, ...parts] };
  return withRepetitions(endsOutage ? afterOutage(next, dueAtMs) : next, repeatAtMs);
}

export function afterSuccess(known: Retries, attempt: BatchAttempt, at: Moment): Retries {
  if (known.failed.size === 0) return known;
  const retries =
    attempt.batch === undefined ? known : { ...known, isCombinedDue: false, failures: 0, clearFailures: 0 };
  const remaining = forget(retries, [...changesetsOf(attempt.changes).keys()], at);
  // The failed changesets may have lacked what has just been applied.
  return reconsider(afterOutage(remaining, at.nowMs), at);
}

/** Drops changesets that no longer count as failed, whatever has become of them. */
export function forget(known: Retries, changesets: readonly string[], at: Moment): Retries {
  if (!changesets.some((changeset) => known.failed.has(changeset))) return known;
  const failed = new Map(known.failed);
  for (const changeset of changesets) failed.delete(changeset);
  if (failed.size === 0) return NO_RETRIES;
  const queue = known.queue.map((batch) => ({
    ...batch,
    changesets: batch.changesets.filter((changeset) => failed.has(changeset)),
  }));
  return withRepetitions({ ...known, failed, queue }, at.nowMs + RETRY_BACKOFF.initialMs);
}

/**
 * Something has changed that the failed changesets may depend on, so each is tried again. Those that the service has
 * rejected cost a reload and rest longer. The others don't wait for that, and get an earlier batch of their own.
 */
export function reconsider(known: Retries, { nowMs }: Moment): Retries {
  const all = [...known.failed.keys()];
  const others = all.filter((changeset) => !known.failed.get(changeset)?.isRejected);
  const dueAtMs = Math.max(nowMs, known.restsUntilMs);
  const rejectedAtMs = Math.max(dueAtMs, known.rejectedRestUntilMs);
  const batches = [
    { changesets: rejectedAtMs > dueAtMs ? others : all, dueAtMs },
    { changesets: others.length < all.length ? all : [], dueAtMs: rejectedAtMs },
  ];
  const isQueued = ({ changesets, dueAtMs: atMs }: RetryBatch): boolean => {
    const soon = known.queue.filter((batch) => batch.dueAtMs <= atMs + RETRY_BACKOFF.initialMs);
    const queued = new Set(soon.flatMap((batch) => batch.changesets));
    return changesets.every((changeset) => queued.has(changeset));
  };
  const added = batches.flatMap((batch) => (isQueued(batch) ? [] : { ...batch, isReconsidered: true }));
  return added.length === 0 ? known : { ...known, queue: ordered([...known.queue, ...added]) };
}

/**
 * Makes the scheduled retry of a changeset due now, if its check has failed before the swap. Beside other failed changesets,
 * it keeps its time, because each failed retry delays theirs. Returns undefined if no retry is brought forward.
 */
export function bringForward(known: Retries, { nowMs }: Moment): Retries | undefined {
  const [only, ...others] = known.failed.values();
  const [next, ...later] = known.queue;
  if (only?.reason.code !== 'CheckFailed' || others.length > 0 || next === undefined) return undefined;
  return { ...known, queue: [{ ...next, dueAtMs: Math.min(next.dueAtMs, nowMs) }, ...later] };
}

/** A clear result shows that the verification works, so what has failed during its outage is tried together. */
function afterOutage(known: Retries, dueAtMs: number): Retries {
  const changesets = [...known.failed]
    .filter(([, { isUndecided }]) => isUndecided)
    .map(([changeset]) => changeset);
  if (changesets.length === 0) return known;
  const failed = new Map(
    [...known.failed].map(([changeset, one]) => [changeset, { ...one, isUndecided: false }]),
  );
  const undecided = new Set(changesets);
  const others = known.queue.filter(
    (batch) => !batch.changesets.every((changeset) => undecided.has(changeset)),
  );
  return { ...known, failed, queue: ordered([...others, { changesets, dueAtMs }]) };
}

/** Once the changesets that are repeated have all had their turn, they begin again as one batch. */
function withRepetitions(known: Retries, dueAtMs: number): Retries {
  const queued = new Set(known.queue.flatMap(({ changesets }) => changesets));
  const changesets = [...known.failed]
    .filter(([, { isRepeated }]) => isRepeated)
    .map(([changeset]) => changeset);
  const repetition = changesets.some((changeset) => queued.has(changeset)) ? [] : [{ changesets, dueAtMs }];
  return { ...known, queue: ordered([...known.queue, ...repetition]) };
}

/** Removes the batch that was tried, and any other with just the same changesets. */
function withoutBatch(queue: readonly RetryBatch[], { changes, batch }: BatchAttempt): readonly RetryBatch[] {
  const tried = [[...changesetsOf(changes).keys()], batch?.changesets ?? []].map(idOf);
  return queue.filter(({ changesets }) => !tried.includes(idOf(changesets)));
}

/** Sorts by time, and drops empty batches and later repetitions. */
function ordered(queue: readonly RetryBatch[]): readonly RetryBatch[] {
  const byChangesets = new Map<string, RetryBatch>();
  for (const batch of queue.toSorted((a, b) => a.dueAtMs - b.dueAtMs))
    if (batch.changesets.length > 0) byChangesets.getOrInsert(idOf(batch.changesets), batch);
  return [...byChangesets.values()];
}

function idOf(changesets: readonly string[]): string {
  return JSON.stringify(changesets.toSorted());
}

/** The parts in which a failed batch is tried again (rule 3). */
function split(
  changesets: readonly string[],
  isBlocked: (changeset: string) => boolean,
): readonly (readonly string[])[] {
  const parts = [changesets.filter(isBlocked), changesets.filter((changeset) => !isBlocked(changeset))];
  return parts.every((part) => part.length > 0) ? parts : halvesOf(changesets);
}

/** The newer half comes first, and is the larger one: files that belong together tend to change one after another. */
function halvesOf(changesets: readonly string[]): readonly (readonly string[])[] {
  const middle = Math.floor(changesets.length / 2);
  return changesets.length < 2 ? [] : [changesets.slice(middle), changesets.slice(0, middle)];
}

function withFailed(
  known: Retries['failed'],
  { changes, batch }: BatchAttempt,
  { reason, cause, likelyCauses, isWatched }: Failure,
): Retries['failed'] {
  const failed = new Map(known);
  const changesets = changesetsOf(changes);
  const isAtFault = isWatched || ((cause === 'content' || cause === 'rejection') && !mayHeal(reason));
  const likelyDests = new Set(likelyCauses);
  const by = changes.find(({ dest }) => likelyDests.has(dest))?.dest;
  for (const [changeset, { dests, digest }] of changesets) {
    const before =
      batch !== undefined && known.get(changeset)?.digest === digest ? known.get(changeset) : undefined;
    const isBlocked = by !== undefined && !dests.some((dest) => likelyDests.has(dest));
    const now: FailedChangeset = {
      dests,
      digest,
      reason: isBlocked ? { code: 'GroupBlocked', by, cause: reason } : reason,
      batchSize: changesets.size,
      isRepeated: !isAtFault,
      isUndecided: cause === 'unknown',
      isRejected: cause === 'rejection' || before?.isRejected === true,
    };
    // A new failure moves the changeset to the end of the map, whose order `halvesOf` relies on.
    if (before === undefined) failed.delete(changeset);
    failed.set(changeset, before === undefined ? now : merged(before, now));
  }
  return failed;
}

function mayHeal(reason: Reason): boolean {
  return 'mayHeal' in reason && reason.mayHeal === true;
}

/** A changeset that has failed again with the same content. */
function merged(before: FailedChangeset, now: FailedChangeset): FailedChangeset {
  const batchSize = Math.min(before.batchSize, now.batchSize);
  if (now.batchSize === batchSize) return now;
  // A larger batch says less about the changeset, unless there has been no clear result.
  return now.isUndecided || before.isRepeated
    ? { ...now, batchSize, reason: before.reason }
    : { ...before, isRejected: now.isRejected };
}
