/**
 * The state machine of a reload group. A reconcile normally goes through these states:
 *
 *     Idle → Planning → Preparing → Admitting → Staging → Journaling → Swapping → Verifying → Activating → Recording → Idle
 *
 * Up to Journaling, no destination has changed, and a failure only drops files. From Swapping on, it leads through
 * RollingBack, and through Reloading if the service may have read the new files. A process that finds a journal begins
 * with Recovering, and continues with Verifying or RollingBack. Without a change, a reconcile goes from Planning to
 * Reloading if `loaded.ts` says so.
 */
import { assert, backoffMs } from '../../../lib/index.js';
import {
  afterFailure,
  afterSuccess,
  type BatchAttempt,
  dueBatch,
  forget,
  NO_RETRIES,
  REJECTION_BACKOFF,
  REST_FACTOR,
  RETRY_BACKOFF,
  reconsider,
  retryAtMs,
} from './batch.js';
import { plan, withoutBlocked } from './plan.js';
import { countReload, detectLoop, endReload, NO_LOOP, reloadDelay } from './rate-limiter.js';
import type { Failure, Reason } from './reasons.js';
import type { RecordUpdate } from './record.js';
import { keptWhileStopped } from './rejection.js';
import { failureOfChange, type Reload } from './reload.js';
import type { Event, Group, Phase, Situation, Unfinished, Work } from './state.js';
import { stateOf } from './status.js';
import { destsOf, type FileDiff, type Moment, type Result } from './types.js';

const APPLYING: Reason = { code: 'Applying' };
const AT_REST = { results: [], wakeAtMs: undefined };
const NO_BACKOFF = { failures: 0, retryAtMs: Number.NEGATIVE_INFINITY };
/** Delay after a rollout slot has expired before the swap, because this host hung. */
const EXPIRED_SLOT_DELAY_MS = 1_000;

type In<Name extends Phase['is']> = Extract<Phase, { is: Name }>;
type On<Type extends Event['type']> = Extract<Event, { type: Type }>;
type Failures = ReadonlyMap<string, Reason>;

/** `hasJournal`: an earlier process has left one. */
export function newGroup(hasJournal: boolean): Group {
  const state: Phase = hasJournal
    ? { is: 'Stalled', ...AT_REST, cause: APPLYING, retry: { is: 'Recovering', failures: 0 } }
    : { is: 'Idle', ...AT_REST };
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
export function step(group: Group, event: Event, at: Situation): Group {
  const { state } = group;
  const next = transition(group, state, event, at);
  assert(next !== undefined, `${state.is} doesn't expect the event ${event.type}`);
  return next;
}

/** What has to be recorded of the files that a step has finished: those that stay as they are desired. */
export function updatesOf(state: Phase, event: Event, next: Phase): readonly RecordUpdate[] {
  const { changes = [], unchecked = [] } =
    event.type === 'Recovered' ? { changes: event.changes } : 'work' in state ? state.work : {};
  if (!('work' in next) || changes.length + unchecked.length === 0) return [];
  const { results, policy } = next.work;
  const kept = new Set(destsOf(results.filter((result) => !('reason' in result))));
  return [
    ...changes
      .filter(({ dest }) => kept.has(dest))
      .flatMap(({ dest, update }): RecordUpdate[] =>
        policy.reload === 'later' ? [update, { dest, type: 'Outdated' }] : [update],
      ),
    ...unchecked.filter(({ dest }) => kept.has(dest)).flatMap(({ updates }) => updates),
  ];
}

/** The result of a file that is dirty while its group is stalled. */
export function resultWhileStalled({ cause, retry }: In<'Stalled'>, dest: string): Result {
  const [by] = retry.is === 'RollingBack' && !retry.dests.includes(dest) ? retry.dests : [];
  return { dest, type: 'skipped', reason: by === undefined ? cause : { code: 'GroupBlocked', by, cause } };
}

function transition(group: Group, state: Phase, event: Event, at: Situation): Group | undefined {
  if (event.type === 'Error') return onError(group, state, event.reason, at);
  if (event.type === 'Cancelled') return onCancelled(group, state);
  const { type } = event;
  switch (state.is) {
    case 'Idle':
      return type === 'Start'
        ? enter(group, { is: 'Planning', due: dueBatch(group.retries, at) })
        : undefined;
    case 'Stalled':
      return type === 'Start' ? onRestart(group, state.retry, event.isAccepted) : undefined;
    case 'Recovering':
      return type === 'Recovered' ? onRecovered(group, event, at) : undefined;
    case 'Planning':
      return type === 'Planned' ? onPlanned(group, state, event, at) : undefined;
    case 'Preparing':
      return type === 'Prepared' ? onPrepared(group, state.work, event, at) : undefined;
    case 'Admitting':
      if (type === 'Denied') return onDenied(group, state.work, event, at);
      return type === 'Admitted' ? stage(group, state.work, event.deadlineMs, at) : undefined;
    case 'Staging':
      return type === 'Staged' ? onStaged(group, state, event.failures, at) : undefined;
    case 'Journaling':
      return type === 'Journaled' ? enter(group, { is: 'Swapping', work: state.work }) : undefined;
    case 'Swapping':
      return type === 'Swapped' ? onSwapped(group, state.work, event.failures) : undefined;
    case 'Verifying':
      return type === 'Verified' ? onVerified(group, state.work, event.failure, at) : undefined;
    case 'Activating':
      if (type === 'Refused') return onRefused(group, state.work, event, at);
      return type === 'Activated' ? onActivated(group, state.work, event.reload, at) : undefined;
    case 'RollingBack':
      return type === 'RolledBack' ? onRolledBack(group, state, at) : undefined;
    case 'Diagnosing':
      return type === 'Verified' ? onDiagnosed(group, state, event.failure === undefined, at) : undefined;
    case 'Reloading':
      if (type === 'Checked')
        return finish({ ...group, reload: backOff(group, 'environment', at) }, state.work);
      return type === 'Activated' ? onReloaded(group, state.work, event.reload, at) : undefined;
    case 'Checking':
      return type === 'Checked' ? onChecked(group, state.work, event.failures) : undefined;
    case 'Recording':
      return type === 'Recorded' ? onRecorded(group, state.work, event.failures, at) : undefined;
  }
}

// Before the swap

function onPlanned(group: Group, { due }: In<'Planning'>, event: On<'Planned'>, at: Situation): Group {
  const { policy, files, isForced } = event;
  const { retries, ...planned } = plan({ files, retries: group.retries, due, first: group.first }, at);
  const reload = isForced || !at.isReloadDue ? NO_BACKOFF : group.reload;
  const next = { ...group, retries, reload, loop: detectLoop(group.loop, planned.changes, policy) };
  const work = { ...planned, policy, beganAtMs: at.nowMs, isNotified: false };
  if (work.changes.length === 0) return reloadIfDue({ ...next, splayEndsAtMs: undefined }, work, at);
  return prepare(next, work, at);
}

function prepare(group: Group, work: Work, at: Moment): Group {
  const { reload } = work.policy;
  if (reload === 'never') return stage(group, work, Number.POSITIVE_INFINITY, at);
  return enter(group, { is: reload === 'now' ? 'Preparing' : 'Admitting', work });
}

function onPrepared(
  group: Group,
  work: Work,
  { needsReload, pressure, staysStopped }: On<'Prepared'>,
  at: Situation,
): Group {
  const kept = staysStopped === true ? keptWhileStopped(work.changes) : [];
  if (kept.length > 0) {
    const [next, rest] = withoutKept(group, work, kept, at);
    return rest.changes.length === 0 ? reloadIfDue(next, rest, at) : prepare(next, rest, at);
  }
  if (!needsReload && !at.isReloadDue) return enter(group, { is: 'Admitting', work });
  const delay = reloadDelay(work.changes, work.policy, pressure, group.loop, at.nowMs);
  if (delay !== undefined) return finish(group, defer(work, delay.reason, delay.untilMs));
  const { splayEndsAtMs = at.nowMs + at.random * work.policy.splayMs } = group;
  const next = { ...group, splayEndsAtMs };
  if (splayEndsAtMs > at.nowMs)
    return finish(next, defer(work, { code: 'RateLimited', limit: 'splay' }, splayEndsAtMs));
  return enter(next, { is: 'Admitting', work });
}

/** Finishes the changes that are `kept` from a stopped service. */
function withoutKept(group: Group, work: Work, kept: readonly Result[], at: Moment): [Group, Work] {
  const dests = new Set(destsOf(kept));
  const units = unitsIn(work.changes.filter(({ dest }) => dests.has(dest)));
  const changes = work.changes.filter(({ dest }) => !dests.has(dest));
  return [
    { ...group, retries: forget(group.retries, units, at) },
    { ...work, changes, results: [...work.results, ...kept] },
  ];
}

/** From here on the batch counts as tried, whatever becomes of it. */
function stage(group: Group, planned: Work, deadlineMs: number, at: Moment): Group {
  const work = { ...planned, beganAtMs: at.nowMs };
  return { ...group, first: work.next, splayEndsAtMs: undefined, state: { is: 'Staging', work, deadlineMs } };
}

function onDenied(group: Group, work: Work, { reason, retryInMs }: On<'Denied'>, at: Situation): Group {
  if (stateOf(reason) === 'Pending') return reloadIfDue(group, defer(work, reason, at.nowMs + retryInMs), at);
  return drop(group, work, ({ dest }) => ({ dest, type: 'skipped', reason, retryInMs }), at);
}

function onStaged(
  group: Group,
  { work: staged, deadlineMs }: In<'Staging'>,
  failures: Failures,
  at: Situation,
): Group {
  const failed = staged.changes.flatMap((change) => {
    const reason = failures.get(change.dest);
    return reason === undefined ? [] : { ...change, reason };
  });
  const [first] = failed;
  // Only a main file that changes alone is checked. It may need a file that has failed, or that comes next.
  if (first?.hasCombinedCheck === true && first.reason.code === 'CheckFailed' && staged.changes.length === 1)
    return reloadIfDue(...fail(group, staged, { reason: first.reason, cause: 'command' }, at), at);

  const passed = staged.changes.filter(({ dest }) => !failures.has(dest));
  const { changes, blocked } = withoutBlocked(passed, failed);
  const own = failed.map(
    ({ dest, reason }): Result => ({
      dest,
      type: stateOf(reason) === 'Failed' ? 'failed' : 'skipped',
      reason,
    }),
  );
  const next = { ...group, retries: forget(group.retries, unitsIn(failed), at) };
  const work = { ...staged, changes, results: [...staged.results, ...own, ...blocked] };
  if (changes.length === 0) return reloadIfDue(next, work, at);
  if (at.nowMs > deadlineMs)
    return reloadIfDue(next, defer(work, APPLYING, at.nowMs + EXPIRED_SLOT_DELAY_MS), at);
  return enter(next, { is: 'Journaling', work });
}

// After the swap

/** A swap that has failed may still have taken effect, so all files are restored. Other units are then tried again. */
function onSwapped(group: Group, work: Work, failures: Failures): Group {
  if (failures.size === 0) return enter(group, { is: 'Verifying', work });
  const failed = work.changes.filter(({ dest }) => failures.has(dest));
  const byUnit = new Map(failed.map(({ unit, dest }) => [unit, dest]));
  const results = work.changes.flatMap(({ dest, unit }): Result[] => {
    const by = failures.has(dest) ? dest : (byUnit.get(unit) ?? '');
    const cause = failures.get(by);
    if (cause === undefined) return [];
    return [{ dest, type: 'failed', reason: by === dest ? cause : { code: 'GroupRolledBack', by, cause } }];
  });
  const changes = work.changes.filter(({ unit }) => !byUnit.has(unit));
  const others = { ...work, changes, results: [...work.results, ...results] };
  return rollBack(group, others, { reason: APPLYING, cause: 'none' }, destsOf(work.changes));
}

function onVerified(group: Group, work: Work, reason: Reason | undefined, at: Moment): Group {
  if (reason === undefined)
    return work.policy.reload === 'now' ? enter(group, { is: 'Activating', work }) : commit(group, work, at);
  const hasVerdict = 'exit' in reason && reason.exit.type === 'exited';
  return rollBack(group, work, { reason, cause: hasVerdict ? 'content' : 'unknown' });
}

function onRefused(group: Group, verified: Work, { failure, isNotified }: On<'Refused'>, at: Moment): Group {
  const work = { ...verified, isNotified };
  return failure === undefined
    ? rollBack(group, work, { reason: APPLYING, cause: 'none' })
    : onVerified(group, work, failure, at);
}

function onActivated(group: Group, work: Work, reload: Reload, at: Moment): Group {
  if (reload.isInterrupted) return record(group, defer(work, APPLYING), true);
  // The service has been stopped since the change began, or the host has been rebooted.
  const kept = reload.result.status === 'stopped' ? keptWhileStopped(work.changes) : [];
  if (kept.length > 0) {
    const [next, rest] = withoutKept(group, { ...work, isNotified: reload.result.notified }, kept, at);
    return rollBack(next, rest, { reason: APPLYING, cause: 'none' }, destsOf(work.changes));
  }
  const failure = failureOfChange(reload);
  if (failure?.cause === 'environment') return rollBack(group, work, failure);
  const counted = afterReload(group, work.changes, reload, at);
  if (failure === undefined) return commit(counted, work, at);
  // The backoff belongs to the files that stay in place, so changes that are rolled back neither raise nor reset it.
  const rollsBack = work.changes.some(({ restoreOnFailure }) => restoreOnFailure);
  const next = rollsBack ? { ...counted, reload: group.reload } : counted;
  return restoreIfAllowed(next, { ...work, isNotified: true }, failure, at);
}

/** Rolls back the changes that ask for it. The others stay in place, and their reload stays due. */
function restoreIfAllowed(group: Group, work: Work, failure: Failure, at: Moment): Group {
  const changes = work.changes.filter(({ restoreOnFailure }) => restoreOnFailure);
  const kept = work.changes.filter(({ restoreOnFailure }) => !restoreOnFailure);
  const results = [...work.results, ...kept.map(({ dest }): Result => ({ dest, type: 'written' }))];
  const next = { ...group, retries: forget(group.retries, unitsIn(kept), at) };
  const rest = { ...work, changes, results };
  return changes.length === 0 ? finish(next, rest) : rollBack(next, rest, failure);
}

function rollBack(group: Group, work: Work, failure: Failure, dests = destsOf(work.changes)): Group {
  return enter(group, { is: 'RollingBack', work, dests, failure, failures: 0 });
}

function onRolledBack(group: Group, { work, failure }: In<'RollingBack'>, at: Situation): Group {
  const reason = 'rolledBack' in failure.reason ? { ...failure.reason, rolledBack: true } : failure.reason;
  if (failure.cause === 'content' && work.policy.retries)
    return enter(group, { is: 'Diagnosing', work, reason });
  return afterRollback(group, work, { ...failure, reason }, at);
}

/** If the previous files fail too, nothing shows that the new ones are at fault. */
function onDiagnosed(
  group: Group,
  { work, reason }: In<'Diagnosing'>,
  hasPassed: boolean,
  at: Situation,
): Group {
  return afterRollback(group, work, { reason, cause: hasPassed ? 'content' : 'unknown' }, at);
}

function afterRollback(group: Group, restored: Work, failure: Failure, at: Situation): Group {
  const [next, work] = fail(group, restored, failure, at);
  // The service may be down, or run with the rejected files, so this reload waits for no rate limit.
  const isUrgent = work.isNotified && work.policy.reload === 'now' && at.isReloadDue;
  return isUrgent ? enter(next, { is: 'Reloading', work, isRollback: true }) : reloadIfDue(next, work, at);
}

/** Finishes the changes of a batch that has failed, and whose files are as they were before. */
function fail(group: Group, work: Work, failure: Failure, at: Moment): [Group, Work] {
  const { reason, cause } = failure;
  if (cause === 'none') return [group, work.changes.length === 0 ? work : defer(work, APPLYING, at.nowMs)];
  const attempt = attemptOf(work, at);
  if (cause === 'environment') {
    const retryInMs = REST_FACTOR * attempt.durationMs;
    const retries = forget(group.retries, unitsIn(work.changes), at);
    return [
      { ...group, retries },
      withResults(work, ({ dest }) => ({ dest, type: 'failed', reason, retryInMs })),
    ];
  }
  const retries = afterFailure(group.retries, attempt, failure, at);
  // Callers that wait for the change get the result of the combined attempt.
  if (retries.isCombinedDue) return [{ ...group, retries, first: 'retry' }, defer(work, APPLYING, at.nowMs)];
  const first = group.retries.isCombinedDue ? 'retry' : group.first;
  return [{ ...group, retries, first }, failInBatch(work, retries, reason)];
}

function failInBatch(work: Work, { failed }: Group['retries'], reason: Reason): Work {
  return withResults(work, ({ dest, unit }) => ({
    dest,
    type: 'failedInBatch',
    reason: failed.get(unit)?.reason ?? reason,
    batchSize: failed.get(unit)?.batchSize ?? 1,
    wasTried: true,
  }));
}

/** Finishes the changes of a batch that has succeeded. */
function commit(group: Group, work: Work, at: Moment): Group {
  const retries = afterSuccess(group.retries, attemptOf(work, at), at);
  return finish(
    { ...group, retries },
    withResults(work, ({ dest }) => ({ dest, type: 'written' })),
  );
}

/** Finishes changes that weren't tried, and that their own timers bring back. */
function drop(group: Group, work: Work, resultOf: (change: FileDiff) => Result, at: Situation): Group {
  const retries = forget(group.retries, unitsIn(work.changes), at);
  return reloadIfDue({ ...group, retries }, withResults(work, resultOf), at);
}

// Reloads

/** Continues a reconcile that has no changes left. */
function reloadIfDue(group: Group, work: Work, at: Situation): Group {
  if (!at.isReloadDue || work.policy.reload !== 'now') return finish(group, work);
  const delay = reloadDelay([], work.policy, undefined, group.loop, at.nowMs);
  const retryAtMs = Math.max(group.reload.retryAtMs, delay?.untilMs ?? at.nowMs);
  if (retryAtMs <= at.nowMs) return enter(group, { is: 'Reloading', work, isRollback: false });
  return finish({ ...group, reload: { ...group.reload, retryAtMs } }, work);
}

function onReloaded(group: Group, work: Work, reload: Reload, at: Moment): Group {
  if (reload.isInterrupted) return record(group, defer(work, APPLYING));
  const next = afterReload(group, [], reload, at);
  // A service that has rejected the previous files too works again, so the new ones may not have been at fault.
  const hasRecovered = group.reload.failures > 0 && next.reload.failures === 0;
  return finish(hasRecovered ? { ...next, retries: reconsider(next.retries, at) } : next, work);
}

function afterReload(group: Group, changes: readonly FileDiff[], reload: Reload, at: Moment): Group {
  const loop = reload.isRuntimeUpdate ? group.loop : countReload(group.loop, changes, reload.beganAtMs);
  const failure = failureOfChange(reload);
  return { ...group, loop, reload: failure === undefined ? NO_BACKOFF : backOff(group, failure.cause, at) };
}

function backOff({ reload: { failures } }: Group, cause: Failure['cause'], at: Moment): Group['reload'] {
  const delayMs =
    cause === 'rejection'
      ? backoffMs(failures, REJECTION_BACKOFF)
      : backoffMs(failures, RETRY_BACKOFF, { float: () => at.random });
  return { failures: failures + 1, retryAtMs: at.nowMs + delayMs };
}

// The end of a reconcile

/** Unchecked files are checked last, because the changes may have been what makes them valid. */
function finish(group: Group, work: Work): Group {
  return work.unchecked.length > 0 ? enter(group, { is: 'Checking', work }) : record(group, work);
}

function onChecked(group: Group, work: Work, failures: Failures): Group {
  const results = work.unchecked.map(({ dest }): Result => {
    const reason = failures.get(dest);
    return reason === undefined ? { dest, type: 'unchanged' } : { dest, type: 'failed', reason };
  });
  return record(group, { ...work, unchecked: [], results: [...work.results, ...results] });
}

function record(group: Group, work: Work, keepsJournal = false): Group {
  return enter(group, { is: 'Recording', work, keepsJournal, failures: 0 });
}

function onRecorded(group: Group, work: Work, unsaved: Failures, at: Situation): Group {
  const { retries } = group;
  const results = withUnsaved(work.results, unsaved);
  const reloads = at.isReloadDue && work.policy.reload === 'now';
  const isWaiting =
    retries.isCombinedDue ||
    results.some((result) => result.type === 'deferred' && (result.reason.code === 'Applying' || !reloads));
  const ownMs = Math.min(
    isWaiting ? at.nowMs : retryAtMs(retries),
    reloads ? Math.max(at.nowMs, group.reload.retryAtMs) : Number.POSITIVE_INFINITY,
  );
  // Whatever is due before a deferred batch would be deferred for the same reason.
  const wakeAtMs = work.resumeAtMs ?? (Number.isFinite(ownMs) ? ownMs : undefined);
  return { ...group, loop: endReload(group.loop, at.nowMs), state: { is: 'Idle', results, wakeAtMs } };
}

/** A file that is as desired isn't up to date before its record is saved. */
function withUnsaved(results: readonly Result[], unsaved: Failures): readonly Result[] {
  const failed = new Set(destsOf(results.filter((result) => 'reason' in result)));
  return [
    ...results.filter(({ dest }) => failed.has(dest) || !unsaved.has(dest)),
    ...[...unsaved].flatMap(([dest, reason]): Result[] =>
      failed.has(dest) ? [] : [{ dest, type: 'failed', reason }],
    ),
  ];
}

// Recovery, errors and shutdown

/** The work on changes that an earlier reconcile has swapped in. */
function workOnSwapped({ policy, changes }: Pick<Work, 'policy' | 'changes'>, at: Moment): Work {
  return {
    policy,
    changes,
    batch: undefined,
    next: 'new',
    unchecked: [],
    results: [],
    beganAtMs: at.nowMs,
    isNotified: true,
  };
}

function onRecovered(group: Group, event: On<'Recovered'>, at: Moment): Group {
  const { isComplete, isExhausted } = event;
  const work = workOnSwapped(event, at);
  if (!isComplete) return rollBack(group, work, { reason: APPLYING, cause: 'none' });
  if (!isExhausted) return enter(group, { is: 'Verifying', work });
  const reason: Reason = { code: 'ReloadInterrupted', isRepeated: true };
  return restoreIfAllowed(group, work, { reason, cause: 'rejection' }, at);
}

function onRestart(group: Group, retry: Unfinished, isAccepted: boolean): Group {
  return enter(group, isAccepted && retry.is === 'RollingBack' ? { is: 'Recovering', failures: 0 } : retry);
}

function onError(group: Group, state: Phase, reason: Reason, at: Situation): Group | undefined {
  switch (state.is) {
    case 'Idle':
    case 'Stalled':
      return undefined;
    case 'Planning':
      return enter(group, { is: 'Idle', results: [], wakeAtMs: at.nowMs + RETRY_BACKOFF.maxMs });
    case 'Preparing':
    case 'Admitting':
    case 'Staging':
    case 'Journaling':
      return drop(group, state.work, ({ dest }) => ({ dest, type: 'failed', reason }), at);
    case 'Swapping':
    case 'Verifying':
      return rollBack(group, state.work, { reason, cause: 'environment' });
    case 'Activating':
      return rollBack(group, { ...state.work, isNotified: true }, { reason, cause: 'environment' });
    case 'Diagnosing':
      return onDiagnosed(group, state, false, at);
    case 'Reloading':
      return finish({ ...group, reload: backOff(group, 'environment', at) }, state.work);
    case 'Checking':
      return onChecked(group, state.work, new Map(state.work.unchecked.map(({ dest }) => [dest, reason])));
    case 'Recovering':
      return stall(group, state, reason, [], at);
    case 'RollingBack': {
      const cause = state.failure.cause === 'none' ? reason : state.failure.reason;
      const { results } = withResults(state.work, ({ dest }) => ({ dest, type: 'skipped', reason: cause }));
      return stall(group, state, cause, results, at);
    }
    case 'Recording': {
      const { results } = state.work;
      return stall(
        group,
        state,
        reason,
        withUnsaved(results, new Map(results.map(({ dest }) => [dest, reason]))),
        at,
      );
    }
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
    'work' in state
      ? { ...state, work: { ...state.work, unchecked: [], results: [] }, failures }
      : { ...state, failures };
  const wakeAtMs = at.nowMs + backoffMs(state.failures, RETRY_BACKOFF, { float: () => at.random });
  const loop = endReload(group.loop, at.nowMs);
  return { ...group, loop, state: { is: 'Stalled', results, wakeAtMs, cause, retry } };
}

function onCancelled(group: Group, state: Phase): Group | undefined {
  switch (state.is) {
    case 'Planning':
      return enter(group, { is: 'Idle', ...AT_REST });
    case 'Preparing':
    case 'Admitting':
    case 'Staging':
    case 'Diagnosing':
    case 'Checking':
      return record(group, defer(state.work, APPLYING));
    case 'Verifying':
      return rollBack(group, state.work, { reason: APPLYING, cause: 'none' });
    default:
      return undefined;
  }
}

function enter(group: Group, state: Phase): Group {
  return { ...group, state };
}

/** Gives each of the remaining changes its result. */
function withResults(work: Work, resultOf: (change: FileDiff) => Result): Work {
  return { ...work, changes: [], results: [...work.results, ...work.changes.map(resultOf)] };
}

function defer(work: Work, reason: Reason, resumeAtMs?: number): Work {
  return { ...withResults(work, ({ dest }) => ({ dest, type: 'deferred', reason })), resumeAtMs };
}

function attemptOf({ changes, batch, beganAtMs }: Work, at: Moment): BatchAttempt {
  return { changes, batch, durationMs: at.nowMs - beganAtMs };
}

function unitsIn(changes: readonly FileDiff[]): readonly string[] {
  return changes.map(({ unit }) => unit);
}
