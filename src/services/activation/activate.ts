/**
 * The order in which a service with a recipe gets new files: get ready, update or reload, check, prove, probe, compare.
 * The files are already in place, and the caller holds the lock of the service. A `rejected` result makes the reconciler
 * restore the previous files, and activate those in the same way.
 */

import { assert } from '../../lib/index.ts';
import { isNotRunning, isRunning } from '../observation/state.ts';
import { type Action, decideWithoutProcess, timeOfCheck } from '../plan/decide.ts';
import type { ProcessLookup } from '../process/find.ts';
import { isInStop } from '../process/transition.ts';
import type { Load } from '../recipe/roles.ts';
import type { ServiceResult } from '../types.ts';
import { judgeBackends } from './backends.ts';
import { changedFiles, compare, hasDifference, judgeByComparison, shouldRestart } from './compare.ts';
import { getReady } from './get-ready.ts';
import { confirmByProbe, monitorHealth } from './health.ts';
import { mayHaveLoaded, proveLoaded } from './prove.ts';
import { reloadOrStart } from './reload.ts';
import {
  addLoad,
  describeAttempt,
  failsProbeAfterRollback,
  finalResult,
  isExpectedRejection,
  merged,
  withLog,
} from './result.ts';
import { findStartAfterRollback } from './start.ts';
import {
  type Activation,
  type Attempt,
  type AttemptPlan,
  attemptOf,
  furtherReload,
  healthTaskOf,
  type Loaded,
  loadsOf,
  lookupAfter,
  needsProof,
  type Outcome,
  refused,
  restartOf,
  resultOf,
  type Sent,
} from './task.ts';
import { update } from './update.ts';

/** Has the service load the files, and finds out whether it runs with them. Rejects if the service can't be observed. */
export async function activate(task: Activation): Promise<ServiceResult> {
  const { change, plan, state, check } = task;
  if (change.purpose === 'change') {
    state.wasRestarted = plan.action.type === 'restart';
    state.notesBeforeChange = undefined;
  }
  state.hasFailedProbe = false;

  // Load, prove and probe. Most changes take exactly one `attempt`.
  let loaded = await loadAll(task);
  let { result } = loaded;

  // Compare, because a service may accept a file and ignore a part of it.
  let files = changedFiles(plan);
  if (isRunning(result)) files = await compare(task, files);
  else if (await failsProbeAfterRollback(task, result)) {
    files = await compare(task, files);
    // The restored files aren't at fault unless the service has loaded them.
    if (hasDifference(files)) result = { ...result, status: 'unverified' };
  }

  // A restart is the last resort. Without one, a file that differs is reported as not in effect.
  if (isRunning(result) && (await shouldRestart(task, files)) && (await check.passes())) {
    state.wasRestarted = true;
    const action = { type: 'restart', isCrashLooping: false } as const;
    const planned = { action, lookup: lookupAfter(task, loaded), isFirst: false, isLast: true };
    loaded = await loadUndisturbed(task, restartOf(task), planned);
    result = merged(result, loaded.result);
    if (isRunning(result)) files = await compare(task, files);
  }

  // A stopped service hasn't judged the files, so the check has to.
  if (result.status === 'stopped') await check.passes();
  if (check.hasFailed) return withLog(task, result);
  if (isRunning(result)) result = judgeByComparison(task, files, result);
  if (isRunning(result)) result = await judgeBackends(task, result);
  // An unverified change is monitored too: its health is all that is known.
  if (isRunning(result)) result = await monitor(task, result);
  return finalResult(task, files, { ...loaded, result });
}

/** Gives the files to the service once. `check.passes()` costs nothing if the check has run, here or before the swap. */
async function attempt(task: Attempt): Promise<Outcome> {
  const { action, check, isLast, signal } = task;
  // The check comes first if invalid files would harm the service.
  if (timeOfCheck(action) === 'before' && !(await check.passes())) return refused(task, { notified: false });

  // Get ready: wait for the end of somebody else's reload, which would pass for the proof of this one.
  const obstacle = await getReady(task);
  if (obstacle !== undefined) return obstacle;

  // Update the running process, as HAProxy allows. That needs no check, but the reload after a failed update does.
  let sent: Sent | undefined;
  if (action.type === 'update') {
    sent = await update(task, action.update);
    if (sent === undefined && !(await check.passes())) return refused(task, { notified: true });
  }

  // Otherwise reload. Here nginx gets its SIGHUP, just after its workers have been noted for the proof.
  sent ??= await reloadOrStart(task);
  try {
    // Check beside the reload: the service is reading the same files now.
    if (needsProof(sent) && !(await check.passes()))
      return refused(task, { notified: await mayHaveLoaded(task, sent) });

    // Prove it, in the way that the recipe names. nginx must have new workers, and the old ones must no longer listen.
    const proved = needsProof(sent) ? await proveLoaded(task, sent) : sent;

    // Probe. A failure rejects the files. If the probe has already failed before the swap, they stay, as unverified.
    let { result } = proved;
    if (isLast && isRunning(result) && !signal.aborted) result = await confirmByProbe(task, result);
    return { ...proved, result: await describeAttempt(task, sent, result) };
  } finally {
    await sent.launched?.close();
    // If confetd is stopping, the service may not have read its saved state yet.
    if (task.lookup.state === 'running' && !signal.aborted)
      await task.strategy.discardState?.(task.lookup.main);
  }
}

/** Makes one attempt for each way in which the files are loaded, and stops at the first failure. */
async function loadAll(task: Activation): Promise<Loaded> {
  const loads = loadsOf(task);
  assert(loads.length > 0, 'every change has a load');
  let all: Loaded = { result: resultOf(task, 'active', ''), lookup: task.lookup };
  for (const [index, load] of loads.entries()) {
    const isFirst = index === 0;
    const loaded = await loadUndisturbed(task, load, {
      action: isFirst ? task.plan.action : furtherReload(task),
      lookup: isFirst ? task.lookup : lookupAfter(task, all),
      isFirst,
      isLast: index === loads.length - 1,
    });
    all = { ...loaded, result: addLoad(task, all.result, loaded.result) };
    if (!isRunning(all.result)) break;
  }
  return all;
}

/**
 * Makes an attempt. One that somebody else's stop, start or upgrade has disturbed doesn't count, and is repeated with the
 * process that is there afterwards. `Interference` limits the repetitions.
 */
async function loadUndisturbed(task: Activation, load: Load, planned: AttemptPlan): Promise<Loaded> {
  const own = attemptOf(task, load, planned);
  const outcome = await attempt(own);
  const start = await findStartAfterRollback(own, outcome.result);
  const { result, target, staleHolders } =
    start === undefined ? outcome : await attempt({ ...own, ...start });

  const lookup = await task.interference.findSuccessor(target, result);
  if (lookup === undefined) {
    const status = (await isExpectedRejection(task, load, result)) ? 'unverified' : result.status;
    return { result: { ...result, status }, lookup: planned.lookup, staleHolders };
  }
  task.steps.add('proof', { ok: true, text: 'its process was stopped or replaced meanwhile' });
  const action = actionForSuccessor(task, lookup);
  const again = await loadUndisturbed(task, load, { ...planned, action, lookup, isFirst: false });
  return { ...again, result: { ...again.result, notified: again.result.notified || result.notified } };
}

function actionForSuccessor(task: Activation, lookup: ProcessLookup): Action {
  if (lookup.state === 'unknown') return { type: 'none', lookup };
  return isNotRunning(lookup) ? decideWithoutProcess(lookup, false) : furtherReload(task);
}

/** Monitors the health for the `healthyForMs` of the change, and begins again after somebody else's restart. */
async function monitor(task: Activation, loaded: ServiceResult): Promise<ServiceResult> {
  const { state } = task;
  const result = await monitorHealth(healthTaskOf(task), loaded);
  const successor =
    result.status === 'rejected' ? await task.interference.findSuccessor(state.lastMain, result) : undefined;
  // A crash while the health is monitored is what the monitoring looks for.
  if (successor === undefined || successor.state === 'crashed') return result;
  if (successor.state !== 'running')
    return {
      ...loaded,
      status: successor.state === 'stopped' || isInStop(successor) ? 'stopped' : 'unverified',
      reason: 'somebody else has stopped it while its health was monitored',
    };
  state.lastMain = successor.main;
  return monitor(task, loaded);
}
