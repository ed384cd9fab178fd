/**
 * The state machine of a reload group. A reconcile normally goes through these states:
 *
 *     Idle → Planning → Preparing → Admitting → Staging → Journaling → Swapping → Verifying → Activating → Recording → Idle
 *
 * Up to Journaling, no destination has changed, and a failure only drops files. From Swapping on, it leads through
 * RollingBack, and through Reloading if the service may have read the new files. A process that finds a journal begins
 * with Recovering, and continues with Verifying or RollingBack.
 */
import { assert, backoffMs } from '../../../lib/index.js';
import {
  afterFailure,
  afterSuccess,
  dueBatch,
  forget,
  NO_RETRIES,
  REJECTION_BACKOFF,
  RETRY_BACKOFF,
} from './batch.js';
import { blockedBy, plan } from './plan.js';
import { countReload, detectLoop, endReload, NO_LOOP, reloadDelay } from './rate-limiter.js';
import type { Reason } from './reasons.js';
import type { Activation, Event, Group, State, Unfinished, Work } from './state.js';
import { stateOf } from './status.js';
import type { Failure, Moment, Policy } from './types.js';
import { type Change, destsOf, type Result } from './types.js';

const APPLYING: Reason = { code: 'Applying' };
const NO_OUTCOME = { results: [], wakeAtMs: undefined };
const NO_BACKOFF = { failures: 0, retryAtMs: Number.NEGATIVE_INFINITY };
/** Delay after a rollout slot has expired before the swap, because this host hung. */
const EXPIRED_SLOT_DELAY_MS = 1_000;

type In<Name extends State['is']> = Extract<State, { is: Name }>;
type On<Type extends Event['type']> = Extract<Event, { type: Type }>;

/** `hasJournal`: an earlier process has left one. */
export function newGroup(hasJournal: boolean): Group {
  const state: State = hasJournal
    ? { is: 'Stalled', outcome: NO_OUTCOME, cause: APPLYING, retry: { is: 'Recovering', failures: 0 } }
    : { is: 'Idle', outcome: NO_OUTCOME };
  return {
    state,
    retries: NO_RETRIES,
    first: 'new',
    loop: NO_LOOP,
    splayEndsAtMs: undefined,
    reload: NO_BACKOFF,
  };
}

/** Returns the group after an event. Fails with an assertion if its state doesn't expect that event. */
export function step(group: Group, event: Event, at: Moment): Group {
  const { state } = group;
  const next = transition(group, state, event, at);
  assert(next !== undefined, `${state.is} doesn't expect the event ${event.type}`);
  return next;
}

function transition(group: Group, state: State, event: Event, at: Moment): Group | undefined {
  if (event.type === 'Error') return onError(group, state, event.reason, at);
  if (event.type === 'Cancelled') return onCancelled(group, state);
  const { type } = event;
  switch (state.is) {
    case 'Idle':
      return type === 'Start'
        ? enter(group, { is: 'Planning', retry: dueBatch(group.retries, at) })
        : undefined;
    case 'Stalled':
      return type === 'Start' ? onRestart(group, state.retry, event.isAccepted) : undefined;
    case 'Recovering':
      return type === 'Recovered' ? onRecovered(group, event) : undefined;
    case 'Planning':
      return type === 'Planned' ? onPlanned(group, state, event, at) : undefined;
    case 'Preparing':
      return type === 'Prepared' ? onPrepared(group, state.work, event, at) : undefined;
    case 'Admitting':
      if (type === 'Denied') return onDenied(group, state.work, event, at);
      return type === 'Admitted' ? stage(group, state.work, event.deadlineMs) : undefined;
    case 'Staging':
      return type === 'Staged' ? onStaged(group, state, event.failures, at) : undefined;
    case 'Journaling':
      return type === 'Journaled' ? enter(group, { is: 'Swapping', work: state.work }) : undefined;
    case 'Swapping':
      return type === 'Swapped' ? onSwapped(group, state.work, event.failures) : undefined;
    case 'Verifying':
      return type === 'Verified' ? onVerified(group, state.work, event.failure, at) : undefined;
    case 'Activating':
      return type === 'Activated' ? onActivated(group, state.work, event.activation, at) : undefined;
    case 'RollingBack':
      return type === 'RolledBack' ? onRolledBack(group, state, at) : undefined;
    case 'Reloading':
      return type === 'Activated'
        ? record(afterReload(group, [], event.activation, at), withReload(state.work, event.activation))
        : undefined;
    case 'Recording':
      return type === 'Recorded' ? onRecorded(group, state.work, at) : undefined;
  }
}

// Before the swap

function onPlanned(group: Group, { retry: due }: In<'Planning'>, event: On<'Planned'>, at: Moment): Group {
  const { policy, files, isReloadDue, isForced } = event;
  const input = { files, isAtomic: policy.isAtomic, retries: group.retries, due, first: group.first };
  const { retries, ...batch } = plan(input, at);
  const reload = isForced || !isReloadDue ? NO_BACKOFF : group.reload;
  const next = { ...group, retries, reload, loop: detectLoop(group.loop, batch.changes, policy) };
  const work = { ...batch, policy, isReloadDue, isNotified: false };
  if (work.changes.length === 0) return reloadIfDue({ ...next, splayEndsAtMs: undefined }, work, at);
  if (reloadsNow(policy)) return enter(next, { is: 'Preparing', work });
  return stage(next, work, Number.POSITIVE_INFINITY);
}

function onPrepared(group: Group, work: Work, { needsReload, pressure }: On<'Prepared'>, at: Moment): Group {
  if (!needsReload && !work.isReloadDue) return enter(group, { is: 'Admitting', work });
  const delay = reloadDelay(work.changes, work.policy, pressure, group.loop, at.nowMs);
  if (delay !== undefined) return record(group, defer(work, delay.reason, delay.untilMs));
  const { splayEndsAtMs = at.nowMs + at.random * work.policy.splayMs } = group;
  const next = { ...group, splayEndsAtMs };
  if (splayEndsAtMs > at.nowMs)
    return record(next, defer(work, { code: 'RateLimited', limit: 'splay' }, splayEndsAtMs));
  return enter(next, { is: 'Admitting', work });
}

/** From here on the batch counts as tried, whatever becomes of it. */
function stage(group: Group, work: Work, deadlineMs: number): Group {
  return { ...group, first: work.next, splayEndsAtMs: undefined, state: { is: 'Staging', work, deadlineMs } };
}

function onDenied(group: Group, work: Work, { reason, retryInMs }: On<'Denied'>, at: Moment): Group {
  if (reason.code === 'RolloutWait') return reloadIfDue(group, defer(work, reason, at.nowMs + retryInMs), at);
  return reloadIfDue(
    group,
    conclude(work, ({ dest }) => ({ dest, type: 'skipped', reason, retryInMs })),
    at,
  );
}

function onStaged(
  group: Group,
  state: In<'Staging'>,
  failures: ReadonlyMap<string, Reason>,
  at: Moment,
): Group {
  const { work: before, deadlineMs } = state;
  const { isAtomic } = before.policy;
  let next = group;
  let work: Work = { ...before, changes: before.changes.filter(({ dest }) => !failures.has(dest)) };
  const failed = before.changes.flatMap((change) => {
    const reason = failures.get(change.dest);
    return reason === undefined ? [] : { change, dest: change.dest, reason };
  });
  const results: Result[] = [];
  for (const { change, dest, reason } of failed) {
    // Only a main file that changes alone is checked. It may need a file that has failed, or that comes next.
    const isSuspect = change.hasJointCheck && reason.code === 'CheckFailed' && before.changes.length === 1;
    if (isSuspect) [next, work] = blame(group, before, { reason, blame: 'content' }, at);
    else results.push({ dest, type: stateOf(reason) === 'Failed' ? 'failed' : 'skipped', reason });
  }
  work = { ...work, results: [...work.results, ...results] };

  const [blocker] = failed;
  if (isAtomic && blocker !== undefined)
    work = { ...work, changes: [], results: [...work.results, ...blockedBy(blocker, work.changes)] };
  if (at.nowMs > deadlineMs && work.changes.length > 0)
    work = defer(work, APPLYING, at.nowMs + EXPIRED_SLOT_DELAY_MS);
  return work.changes.length === 0 ? reloadIfDue(next, work, at) : enter(next, { is: 'Journaling', work });
}

// After the swap

function onSwapped(group: Group, work: Work, failures: ReadonlyMap<string, Reason>): Group {
  const [first] = failures;
  if (first === undefined) return enter(group, { is: 'Verifying', work });
  // A swap that has failed may still have taken effect, so all files are restored.
  const [by, cause] = first;
  const culprits = [...failures].map(([dest, reason]): Result => ({ dest, type: 'failed', reason }));
  const others = {
    ...work,
    changes: work.changes.filter(({ dest }) => !failures.has(dest)),
    results: [...work.results, ...culprits],
  };
  const failure: Failure = {
    reason: { code: 'GroupRolledBack', by, cause },
    blame: work.policy.isAtomic ? 'environment' : 'none',
  };
  return enter(group, {
    is: 'RollingBack',
    work: others,
    dests: destsOf(work.changes),
    failure,
    failures: 0,
  });
}

function onVerified(group: Group, work: Work, reason: Reason | undefined, at: Moment): Group {
  if (reason !== undefined) return rollBack(group, work, { reason, blame: 'content' });
  return reloadsNow(work.policy)
    ? enter(group, { is: 'Activating', work })
    : record(...commit(group, work, at));
}

function onActivated(group: Group, before: Work, activation: Activation, at: Moment): Group {
  const { result } = activation;
  if (result.type === 'accepted')
    return record(
      ...commit(afterReload(group, before.changes, activation, at), withReload(before, activation), at),
    );
  const { type, reason } = result;
  if (type === 'unreachable') return rollBack(group, before, { reason, blame: 'environment' });
  const counted = afterReload(group, before.changes, activation, at);
  // The backoff belongs to the files that stay in place, so changes that are rolled back neither raise nor reset it.
  const rollsBack = before.changes.some(({ restoreOnFailure }) => restoreOnFailure);
  const next = rollsBack ? { ...counted, reload: group.reload } : counted;
  const work = { ...before, isNotified: true, isReloadDue: true };
  return restoreIfAllowed(next, work, { reason, blame: type === 'rejected' ? 'rejection' : 'content' });
}

/** Rolls back the changes that ask for it. The others stay in place, and their reload stays due. */
function restoreIfAllowed(group: Group, work: Work, failure: Failure): Group {
  const changes = work.changes.filter(({ restoreOnFailure }) => restoreOnFailure);
  const kept = work.changes.filter(({ restoreOnFailure }) => !restoreOnFailure);
  const results = [...work.results, ...kept.map(({ dest }): Result => ({ dest, type: 'written' }))];
  const rest = { ...work, changes, results };
  return changes.length === 0 ? record(group, rest) : rollBack(group, rest, failure);
}

function rollBack(group: Group, work: Work, failure: Failure): Group {
  return enter(group, { is: 'RollingBack', work, dests: destsOf(work.changes), failure, failures: 0 });
}

function onRolledBack(group: Group, state: In<'RollingBack'>, at: Moment): Group {
  const { reason } = state.failure;
  const failure = {
    ...state.failure,
    reason: 'rolledBack' in reason ? { ...reason, rolledBack: true } : reason,
  };
  const [next, work] = blame(group, state.work, failure, at);
  if (!work.isNotified || !work.policy.reloads) return reloadIfDue(next, work, at);
  return enter(next, { is: 'Reloading', work, isRollback: true });
}

/** Concludes the changes of a batch that has failed, and whose files are as they were before. */
function blame(group: Group, work: Work, failure: Failure, at: Moment): [Group, Work] {
  const { reason } = failure;
  if (failure.blame === 'none') return [group, defer(work, APPLYING, at.nowMs)];
  if (failure.blame === 'environment')
    return [group, conclude(work, ({ dest }) => ({ dest, type: 'failed', reason }))];
  const retries = afterFailure(group.retries, attemptOf(work), failure, at);
  // Callers that wait for the change get the result of the joint attempt.
  if (retries.isJointDue) return [{ ...group, retries, first: 'retry' }, defer(work, APPLYING, at.nowMs)];
  const first = group.retries.isJointDue ? 'retry' : group.first;
  const concluded = conclude(work, ({ dest }) => ({
    dest,
    type: 'suspect',
    reason: retries.suspects.get(dest)?.reason ?? reason,
    wasTried: true,
  }));
  return [{ ...group, retries, first }, concluded];
}

/** Concludes the changes of a batch that has succeeded. */
function commit(group: Group, work: Work, at: Moment): [Group, Work] {
  const retries = afterSuccess(group.retries, attemptOf(work), at);
  return [{ ...group, retries }, conclude(work, ({ dest }) => ({ dest, type: 'written' }))];
}

// Reloads

function reloadsNow({ reloads, defersReload }: Policy): boolean {
  return reloads && !defersReload;
}

/** Continues a reconcile that has no changes left. */
function reloadIfDue(group: Group, work: Work, at: Moment): Group {
  if (!work.isReloadDue || !reloadsNow(work.policy)) return record(group, { ...work, isReloadDue: false });
  const delay = reloadDelay([], work.policy, undefined, group.loop, at.nowMs);
  const retryAtMs = Math.max(group.reload.retryAtMs, delay?.untilMs ?? at.nowMs);
  if (retryAtMs <= at.nowMs) return enter(group, { is: 'Reloading', work, isRollback: false });
  return record({ ...group, reload: { ...group.reload, retryAtMs } }, work);
}

function afterReload(
  group: Group,
  changes: readonly Change[],
  { result, beganAtMs }: Activation,
  at: Moment,
): Group {
  const loop = beganAtMs === undefined ? group.loop : countReload(group.loop, changes, beganAtMs);
  if (result.type === 'accepted') return { ...group, loop, reload: NO_BACKOFF };
  const { failures } = group.reload;
  const delayMs =
    result.type === 'rejected'
      ? backoffMs(failures, REJECTION_BACKOFF)
      : backoffMs(failures, RETRY_BACKOFF, { float: () => at.random });
  return { ...group, loop, reload: { failures: failures + 1, retryAtMs: at.nowMs + delayMs } };
}

function withReload(work: Work, { result }: Activation): Work {
  return { ...work, isReloadDue: result.type !== 'accepted' };
}

// The end of a reconcile

function record(group: Group, work: Work, keepsJournal = false): Group {
  return enter(group, { is: 'Recording', work, keepsJournal, failures: 0 });
}

function onRecorded(group: Group, work: Work, at: Moment): Group {
  const { results, resumeAtMs, isReloadDue } = work;
  const done = results.filter(({ type }) => type !== 'suspect' && type !== 'deferred');
  const retries = forget(group.retries, destsOf(done), at);
  const isWaiting =
    retries.isJointDue ||
    results.some((result) => result.type === 'deferred' && result.reason.code === 'Applying');
  const ownMs = Math.min(
    isWaiting ? at.nowMs : retries.dueAtMs,
    isReloadDue ? Math.max(at.nowMs, group.reload.retryAtMs) : Number.POSITIVE_INFINITY,
  );
  // Whatever is due before a deferred batch would be deferred for the same reason.
  const wakeAtMs = resumeAtMs ?? (Number.isFinite(ownMs) ? ownMs : undefined);
  return {
    ...group,
    retries,
    loop: endReload(group.loop, at.nowMs),
    state: { is: 'Idle', outcome: { results, wakeAtMs } },
  };
}

// Recovery, errors and shutdown

function onRecovered(group: Group, { policy, changes, isComplete, isExhausted }: On<'Recovered'>): Group {
  const work: Work = {
    policy,
    changes,
    isRetry: false,
    next: 'new',
    results: [],
    isReloadDue: true,
    isNotified: true,
  };
  if (!isComplete) return rollBack(group, work, { reason: APPLYING, blame: 'none' });
  if (!isExhausted) return enter(group, { is: 'Verifying', work });
  const reason: Reason = { code: 'ReloadInterrupted', isRepeated: true };
  return restoreIfAllowed(group, work, { reason, blame: 'rejection' });
}

function onRestart(group: Group, retry: Unfinished, isAccepted: boolean): Group {
  return enter(group, isAccepted && retry.is === 'RollingBack' ? { is: 'Recovering', failures: 0 } : retry);
}

function onError(group: Group, state: State, reason: Reason, at: Moment): Group | undefined {
  switch (state.is) {
    case 'Idle':
    case 'Stalled':
      return undefined;
    case 'Planning':
      return enter(group, { is: 'Idle', outcome: { results: [], wakeAtMs: at.nowMs + RETRY_BACKOFF.maxMs } });
    case 'Preparing':
    case 'Admitting':
    case 'Staging':
    case 'Journaling':
      return reloadIfDue(
        group,
        conclude(state.work, ({ dest }) => ({ dest, type: 'failed', reason })),
        at,
      );
    case 'Swapping':
    case 'Verifying':
      return rollBack(group, state.work, { reason, blame: 'environment' });
    case 'Activating':
      return rollBack(group, { ...state.work, isNotified: true }, { reason, blame: 'environment' });
    case 'Reloading':
      return record(
        afterReload(group, [], { result: { type: 'failed', reason }, beganAtMs: undefined }, at),
        state.work,
      );
    case 'Recovering':
      return stall(group, state, reason, [], at);
    case 'RollingBack': {
      const cause = state.failure.blame === 'none' ? reason : state.failure.reason;
      const unrestored = state.work.changes.map(
        ({ dest }): Result => ({ dest, type: 'skipped', reason: cause }),
      );
      return stall(group, state, cause, [...state.work.results, ...unrestored], at);
    }
    case 'Recording':
      return stall(group, state, reason, state.work.results, at);
  }
}

/** `results` are reported now, so the retry doesn't report them again. */
function stall(
  group: Group,
  state: Unfinished,
  cause: Reason,
  results: readonly Result[],
  at: Moment,
): Group {
  const failures = state.failures + 1;
  const retry =
    'work' in state ? { ...state, work: { ...state.work, results: [] }, failures } : { ...state, failures };
  const wakeAtMs = at.nowMs + backoffMs(state.failures, RETRY_BACKOFF, { float: () => at.random });
  const loop = endReload(group.loop, at.nowMs);
  return { ...group, loop, state: { is: 'Stalled', outcome: { results, wakeAtMs }, cause, retry } };
}

function onCancelled(group: Group, state: State): Group | undefined {
  switch (state.is) {
    case 'Planning':
      return enter(group, { is: 'Idle', outcome: NO_OUTCOME });
    case 'Preparing':
    case 'Admitting':
    case 'Staging':
    case 'Reloading':
      return record(group, defer(state.work, APPLYING));
    case 'Verifying':
      return rollBack(group, state.work, { reason: APPLYING, blame: 'none' });
    case 'Activating':
      return record(group, defer(state.work, APPLYING), true);
    default:
      return undefined;
  }
}

function enter(group: Group, state: State): Group {
  return { ...group, state };
}

/** Gives each of the remaining changes its result. */
function conclude(work: Work, resultOf: (change: Change) => Result): Work {
  return { ...work, changes: [], results: [...work.results, ...work.changes.map(resultOf)] };
}

function defer(work: Work, reason: Reason, resumeAtMs?: number): Work {
  return { ...conclude(work, ({ dest }) => ({ dest, type: 'deferred', reason })), resumeAtMs };
}

function attemptOf({ changes, isRetry, policy }: Work) {
  return { changes, isRetry, isAtomic: policy.isAtomic };
}
