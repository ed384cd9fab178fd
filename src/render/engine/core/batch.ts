/**
 * Finds out which files of a group go together. A batch that fails doesn't tell which file is at fault, or whether one
 * is missing, so its files become *suspects*:
 *
 * 1. New changes are tried without the suspects, so that a broken file delays no other.
 * 2. If they fail too, all suspects are tried together at once. That applies a certificate and its key.
 * 3. After that, a round of retries bisects the suspects, and then leaves out one at a time.
 * 4. Rounds are repeated, and from the second one on the backoff grows with each batch: the cause is then probably not
 *    in the files. A file that the service has rejected gets another round only after something else has changed.
 */
import { type Backoff, backoffMs } from '../../../lib/index.js';
import type { Reason } from './reasons.js';
import type { Change, Failure, Moment } from './types.js';

export const RETRY_BACKOFF: Backoff = { initialMs: 1_000, maxMs: 60_000 };
/** Some services exit or drop their connections each time that they reject a configuration. */
export const REJECTION_BACKOFF: Backoff = { initialMs: 60_000, maxMs: 3_600_000 };
/** Limits of a round: its batches, and the suspects among which each is left out once. */
const MAX_BATCHES = 64;
const MAX_LEFT_OUT = 8;

export interface Retries {
  /** In the order in which they became suspects. */
  readonly suspects: ReadonlyMap<string, Suspect>;
  /** The suspects are never tried apart, because the group contains a `[[group]]`. */
  readonly isAtomic: boolean;
  /** All suspects are due together (rule 2). */
  readonly isJointDue: boolean;
  /** The rest of the round, and when its first batch is due. */
  readonly queue: readonly Batch[];
  readonly dueAtMs: number;
  /** The batches that the round has tried, and whether it has come to leaving out one suspect at a time. */
  readonly tried: number;
  readonly isBisected: boolean;
  /** The batches that have failed in repeated rounds since the last progress. Undefined during the first round. */
  readonly repeats: number | undefined;
  /** Rejections since the last one of a new change, and the time of the latest. */
  readonly rejections: number;
  readonly rejectedAtMs: number;
}

export interface Suspect {
  readonly digest: string;
  /** The failure of the smallest batch that it was part of, which says the most about it, and the size of that batch. */
  readonly reason: Reason;
  readonly batchSize: number;
  readonly isRejected: boolean;
}

interface Batch {
  readonly dests: readonly string[];
  /** Whether its halves are tried if it fails. */
  readonly splits: boolean;
}

export const NO_RETRIES: Retries = {
  suspects: new Map(),
  isAtomic: false,
  isJointDue: false,
  queue: [],
  dueAtMs: Number.POSITIVE_INFINITY,
  tried: 0,
  isBisected: false,
  repeats: undefined,
  rejections: 0,
  rejectedAtMs: Number.NEGATIVE_INFINITY,
};

/** Changes that were tried together. */
export interface Attempt {
  readonly changes: readonly Change[];
  readonly isRetry: boolean;
  readonly isAtomic: boolean;
}

/** The suspects that are to be retried now. */
export function dueBatch(
  { suspects, isJointDue, queue, dueAtMs }: Retries,
  { nowMs }: Moment,
): readonly string[] {
  if (isJointDue) return [...suspects.keys()];
  return dueAtMs <= nowMs ? (queue[0]?.dests ?? []) : [];
}

export function afterFailure(known: Retries, attempt: Attempt, failure: Failure, at: Moment): Retries {
  const { changes, isRetry, isAtomic } = attempt;
  const suspects = withSuspects(known.suspects, attempt, failure);
  const rejections = isRetry ? known.rejections + 1 : 1;
  const retries = {
    ...known,
    suspects,
    isAtomic,
    ...(failure.blame === 'rejection' && { rejections, rejectedAtMs: at.nowMs }),
  };
  const tried = new Set(changes.map(({ dest }) => dest));
  const halves = isAtomic ? [] : halvesOf([...suspects.keys()].filter((dest) => tried.has(dest)));
  if (isRetry && !known.isJointDue) {
    const [head, ...rest] = known.queue;
    const queue = head?.splits === true ? [...rest, ...halves] : rest;
    const repeats = known.repeats === undefined ? undefined : known.repeats + 1;
    return schedule({ ...retries, queue, tried: known.tried + 1, repeats }, 'backoff', at);
  }
  if (!isRetry && suspects.size > changes.length) return { ...retries, isJointDue: true };

  // A round that has begun keeps its place and its time, or a file that keeps changing would starve the others.
  const begun = known.queue.filter(({ dests }) => dests.length < changes.length);
  const queue = distinct([...begun, ...halves]).slice(0, MAX_BATCHES);
  const next = schedule({ ...retries, ...newRound(queue), repeats: undefined }, 'backoff', at);
  return begun.length === 0 ? next : { ...next, dueAtMs: Math.min(next.dueAtMs, known.dueAtMs) };
}

export function afterSuccess(known: Retries, { changes, isRetry }: Attempt, at: Moment): Retries {
  if (known.suspects.size === 0) return known;
  const dests = changes.map(({ dest }) => dest);
  const remaining = forget(
    isRetry ? { ...known, isJointDue: false, tried: known.tried + 1, repeats: undefined } : known,
    dests,
    at,
  );
  if (remaining.suspects.size === 0) return remaining;
  // The suspects may have lacked what has just been applied.
  const next = reconsider(remaining, at);
  return isRetry ? schedule(next, 'now', at) : next;
}

/** Drops files that are no longer suspects, whatever has become of them. */
export function forget(known: Retries, dests: readonly string[], at: Moment): Retries {
  if (!dests.some((dest) => known.suspects.has(dest))) return known;
  const suspects = new Map(known.suspects);
  for (const dest of dests) suspects.delete(dest);
  if (suspects.size === 0) return NO_RETRIES;
  const queue = distinct(
    known.queue.map((batch) => ({ ...batch, dests: batch.dests.filter((dest) => suspects.has(dest)) })),
  );
  return queue.length > 0
    ? { ...known, suspects, queue }
    : schedule({ ...known, suspects, queue }, 'backoff', at);
}

/** Adds the rejections of an earlier process, and gives rejected files another round if something has changed. */
export function recall(known: Retries, changes: readonly Change[], isAtomic: boolean, at: Moment): Retries {
  const recalled = changes.filter(
    ({ dest, rejection }) => rejection !== undefined && !known.suspects.has(dest),
  );
  const isResumed = changes.some(({ request }) => request === 'resume');
  if (recalled.length === 0) return isResumed ? reconsider(known, at) : known;

  const suspects = new Map(known.suspects);
  let { rejections, rejectedAtMs } = known;
  for (const { dest, digest, rejection } of recalled) {
    if (rejection === undefined) continue;
    suspects.set(dest, { digest, reason: rejection.reason, batchSize: recalled.length, isRejected: true });
    rejections = Math.max(rejections, rejection.count);
    rejectedAtMs = Math.max(rejectedAtMs, rejection.atMs);
  }
  const retries = { ...known, suspects, isAtomic, rejections, rejectedAtMs };
  // The earlier process may not have finished its round.
  return isResumed || (suspects.size > 1 && !isAtomic) ? reconsider(retries, at) : retries;
}

/** Makes sure that there is a round with all suspects, including those that were rejected. */
function reconsider(known: Retries, at: Moment): Retries {
  const queued = new Set(known.queue.flatMap(({ dests }) => dests));
  if (queued.size === known.suspects.size) return known;
  const all = { dests: [...known.suspects.keys()], splits: true };
  if (known.queue.length > 0) return { ...known, queue: [...known.queue, all] };
  return schedule({ ...known, ...newRound([all]) }, 'now', at);
}

/** Moves on to the next part of the round, or to the next round, if the queue is empty. Sets the time of its head. */
function schedule(known: Retries, when: 'now' | 'backoff', at: Moment): Retries {
  const retries = known.queue.length > 0 && known.tried < MAX_BATCHES ? known : refill(known);
  const { suspects, queue, repeats, rejections, rejectedAtMs } = retries;
  const [head] = queue;
  if (head === undefined) return { ...retries, dueAtMs: Number.POSITIVE_INFINITY };
  const delayMs = when === 'now' ? 0 : backoffMs(repeats ?? 0, RETRY_BACKOFF, { float: () => at.random });
  const isDisruptive = head.dests.some((dest) => suspects.get(dest)?.isRejected);
  const earliestMs = isDisruptive ? rejectedAtMs + backoffMs(rejections - 1, REJECTION_BACKOFF) : 0;
  return { ...retries, dueAtMs: Math.max(at.nowMs + delayMs, earliestMs) };
}

function refill(known: Retries): Retries {
  const all = [...known.suspects.keys()];
  // With two suspects, leaving one out is the same as bisecting.
  const leavesOut = !known.isAtomic && all.length > 2 && all.length <= MAX_LEFT_OUT;
  if (leavesOut && !known.isBisected && known.tried < MAX_BATCHES) {
    const queue = all.map((out) => ({ dests: all.filter((dest) => dest !== out), splits: false }));
    return { ...known, queue, isBisected: true };
  }
  const dests = all.filter((dest) => known.suspects.get(dest)?.isRejected === false);
  if (dests.length === 0) return { ...known, queue: [], isBisected: true };
  return { ...known, ...newRound([{ dests, splits: true }]), repeats: known.repeats ?? 0 };
}

function newRound(queue: readonly Batch[]): Pick<Retries, 'queue' | 'tried' | 'isBisected' | 'isJointDue'> {
  return { queue, tried: 0, isBisected: false, isJointDue: false };
}

/** The newer half comes first, and is the larger one: files that belong together tend to change one after another. */
function halvesOf(dests: readonly string[]): readonly Batch[] {
  if (dests.length < 2) return [];
  const middle = Math.floor(dests.length / 2);
  return [dests.slice(middle), dests.slice(0, middle)].map((half) => ({ dests: half, splits: true }));
}

/** Drops empty batches and repetitions. */
function distinct(queue: readonly Batch[]): readonly Batch[] {
  const byContent = new Map(queue.map((batch) => [JSON.stringify(batch.dests.toSorted()), batch]));
  return [...byContent.values()].filter(({ dests }) => dests.length > 0);
}

function withSuspects(
  known: ReadonlyMap<string, Suspect>,
  { changes, isRetry }: Attempt,
  { reason, blame }: Failure,
): ReadonlyMap<string, Suspect> {
  const suspects = new Map(known);
  const isRejected = blame === 'rejection';
  for (const { dest, digest } of changes) {
    const before = known.get(dest);
    if (isRetry && before?.digest === digest && before.batchSize < changes.length) {
      suspects.set(dest, { ...before, isRejected: before.isRejected || isRejected });
      continue;
    }
    if (!isRetry) suspects.delete(dest);
    suspects.set(dest, { digest, reason, batchSize: changes.length, isRejected });
  }
  return suspects;
}
