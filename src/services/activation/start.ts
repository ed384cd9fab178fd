import { formatSeconds } from '../../lib/index.ts';
import { type StartTask, startService } from '../control/start.ts';
import { describeStopped, findCurrent, mainProcess } from '../observation/state.ts';
import { type Action, appearsStopped, isDisabledByOperator } from '../plan/decide.ts';
import { STOPPING } from '../proof/prove.ts';
import type { ProofPoll } from '../proof/strategy.ts';
import type { ServiceResult } from '../types.ts';
import { captureStartBaseline } from './prove.ts';
import { type Attempt, endsCrashLoop, refused, resultOf, type Sent } from './task.ts';

/** Handles a service without a process. One that has crashed is started, unless the operator has disabled its unit. */
export async function startUnlessStopped(
  task: Attempt,
  action: Extract<Action, { type: 'none' | 'start' }>,
): Promise<Sent> {
  if (action.type === 'none') return { result: leftAlone(task, action.lookup) };
  const { lookup } = action;
  const { unit } = lookup;
  const isOnDemand = lookup.state === 'stopped' && unit?.sockets !== undefined;
  const exitCause = action.exitCause ?? (isOnDemand ? undefined : lookup.reason);
  if (exitCause !== undefined && unit !== undefined && isDisabledByOperator(unit, task.change))
    return { result: leftAlone(task, lookup) };
  // A service that is started with invalid files stays down.
  if (!(await task.check.passes())) return refused(task, { notified: false });
  return { ...(await start(task, await captureStartBaseline(task), lookup, task.signal)), exitCause };
}

function leftAlone(task: Attempt, lookup: Extract<Action, { type: 'none' }>['lookup']): ServiceResult {
  if (lookup.state !== 'unknown') return resultOf(task, 'stopped', describeStopped(lookup));
  if (lookup.isTransition !== true) return resultOf(task, 'rejected', lookup.reason);
  if (task.signal.aborted) return resultOf(task, 'unverified', STOPPING);
  const reason = `it hasn't settled after ${formatSeconds(task.spec.reloadTimeoutMs)}: ${lookup.reason}`;
  return resultOf(task, 'stopped', reason);
}

export async function start(
  task: Attempt,
  poll: ProofPoll,
  { unit, exitedPid }: Pick<StartTask, 'unit' | 'exitedPid'>,
  signal: AbortSignal,
): Promise<Sent> {
  const { state, change, steps, addresses } = task;
  const find = () => findCurrent(task).then(mainProcess);
  const request = { ...task, unit, exitedPid, lastMain: state.lastMain, addresses: addresses.after, find };
  await task.logTail.mark();
  const started = await steps.record('start', () => startService(request, signal));
  const { ok, main, launched, text: reason, output } = started;
  if (started.isDenied === true) return { result: resultOf(task, 'rejected', reason, { output }) };
  if (main !== undefined) {
    state.lastMain = main;
    state.hasCrashed = false;
    return { main, poll, output, launched };
  }
  if (ok) return { result: resultOf(task, 'active', reason, { output, notified: true }) };
  if (signal.aborted) return { result: resultOf(task, 'unverified', STOPPING, { output, notified: true }) };
  state.hasCrashed = appearsStopped(await findCurrent(task));
  // A new file isn't rolled back merely because confetd has no way to start the service.
  const status = change.purpose === 'rollback' || started.needsOperator !== true ? 'rejected' : 'stopped';
  return { result: resultOf(task, status, reason, { output, notified: true }) };
}

/**
 * If a change has made the service crash, systemd may be in the middle of restarting it when the rollback reloads it.
 * The signal then kills the new process, and the unit appears to be stopped on purpose. Returns the start that this takes.
 */
export async function findStartAfterRollback(
  task: Attempt,
  { status }: ServiceResult,
): Promise<Pick<Attempt, 'action' | 'lookup'> | undefined> {
  const { change, action, lookup: before, state } = task;
  if (status !== 'stopped' || change.purpose !== 'rollback' || endsCrashLoop(action)) return undefined;
  if (before.state !== 'running' || before.main.pid === state.pidBeforeChange) return undefined;
  const lookup = await findCurrent(task);
  if (lookup.state !== 'stopped' || lookup.unit === undefined) return undefined;
  return { lookup, action: { type: 'start', lookup, exitCause: 'it was reloaded during its start' } };
}
