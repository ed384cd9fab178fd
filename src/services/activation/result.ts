/** Puts together what an activation reports. */

import { isRunning, type ServiceState } from '../observation/state.ts';
import { errorLines, reportsHostError } from '../os/errors.ts';
import { withIgnoredPorts } from '../plan/socket-activation.ts';
import { findUnit } from '../process/systemd.ts';
import { isInStop } from '../process/transition.ts';
import { ifAlive } from '../process/tree.ts';
import { describeObservationError } from '../proof/prove.ts';
import type { Load } from '../recipe/roles.ts';
import type { StepRecorder } from '../report/steps.ts';
import type { ServiceResult } from '../types.ts';
import { type ChangedFile, currentProcess, explainIncompatible, findNotInEffect } from './compare.ts';
import { type Activation, type Attempt, endsCrashLoop, isPartial, type Loaded, type Sent } from './task.ts';

/** Completes the result of an attempt with what has led to it. */
export async function describeAttempt(
  { action }: Attempt,
  { exitCause, launched }: Sent,
  result: ServiceResult,
): Promise<ServiceResult> {
  let { reason } = result;
  if (exitCause !== undefined) {
    const summary = isRunning(result) ? ' and was started again' : ', and starting it again failed';
    reason = `it had exited (${exitCause})${summary}: ${reason}`;
  }
  if (endsCrashLoop(action)) reason = `it was in a crash loop, which takes a restart: ${reason}`;
  const output = (await launched?.poll())?.output ?? result.output;
  // An incomplete update may have changed the process, so a rollback has to reload it even if no reload was sent.
  return { ...result, reason, output, notified: result.notified || action.type === 'update' };
}

/** Returns the result of the earlier loads together with that of the next one. */
export function addLoad(task: Activation, all: ServiceResult, result: ServiceResult): ServiceResult {
  if (!isRunning(result)) return explainIncompatible(task, merged(all, result));
  const status = all.status === 'active' ? result.status : all.status;
  return merged(all, { ...result, status, reason: [all.reason, result.reason].filter(Boolean).join('; ') });
}

/** The later result, with what the service has seen and said during the earlier one. */
export function merged(earlier: ServiceResult, later: ServiceResult): ServiceResult {
  return { ...later, output: earlier.output + later.output, notified: earlier.notified || later.notified };
}

/** Some services log an error at a reload for a setting that takes a restart. The file isn't at fault then. */
export async function isExpectedRejection(
  task: Activation,
  load: Load,
  { status, notified }: ServiceResult,
): Promise<boolean> {
  if (task.driver.rejectsAsWhole === true || task.check.hasFailed) return false;
  const isOfReload = status === 'rejected' && notified && task.steps.recorded.at(-1)?.type !== 'probe';
  return isOfReload && isPartial(task, load) && hasSurvived(task);
}

/** Whether the process from before the change has been given the restored files, and still fails its probe. */
export async function failsProbeAfterRollback(task: Activation, result: ServiceResult): Promise<boolean> {
  const hasFailedProbe = !isRunning(result) && task.steps.recorded.at(-1)?.type === 'probe';
  return task.change.purpose === 'rollback' && hasFailedProbe && hasSurvived(task);
}

/** Adds the files that aren't in effect and the service's log, and tells the observer which process has the files. */
export async function finalResult(
  task: Activation,
  files: readonly ChangedFile[],
  loaded: Loaded,
): Promise<ServiceResult> {
  const { spec, configuredSpec, change, sockets, state, observer, signal } = task;
  const isFinal = loaded.result.status !== 'rejected' && !signal.aborted;
  const findings = isFinal && { notInEffect: findNotInEffect(task, files, loaded) };
  const process = loaded.result.status === 'stopped' ? undefined : currentProcess(task);
  const stop = await judgeStop(task, loaded);
  const result = withIgnoredPorts(
    { ...loaded.result, ...findings, ...(stop && { stop }), process },
    configuredSpec,
    change.files,
    sockets,
  );
  if (state.lastMain !== undefined && isRunning(result))
    await observer.recordActivation(spec, state.lastMain, signal);
  // A service answers a runtime update itself, and reading its log would take longer than the update.
  if (result.status === 'active' && task.steps.recorded.every(({ type, ok }) => type === 'update' && ok))
    return result;
  const logged = await withLog(task, result);
  return (await mayHeal(task, logged)) ? { ...logged, mayHeal: true } : logged;
}

/** See `ServiceResult.stop`. */
async function judgeStop(task: Activation, { result, lookup }: Loaded): Promise<ServiceResult['stop']> {
  const { spec, os, state, observer, lookup: before, signal } = task;
  if (result.status !== 'stopped') return undefined;
  const verdict = state.hasFailedProbe === true ? 'unclear' : 'clean';
  if (isInStop(lookup)) return verdict;
  if (before.state !== 'running' || !result.notified) return undefined;
  // Without a PID file or a unit, a crash leaves no more behind than a stop does, unless confetd has made that stop.
  const isKnown =
    before.hasPidFile ||
    observer.sawStopping(before.main) ||
    (await os.supervised?.state())?.is === 'stopped' ||
    (await findUnit(spec, os, signal)) !== undefined;
  return isKnown ? verdict : 'unclear';
}

/** Adds what the service has logged to what it has answered. A service may log its answer too. */
export async function withLog(task: Activation, result: ServiceResult): Promise<ServiceResult> {
  const hasFailedStart = !isRunning(result) && task.steps.recorded.some(({ type }) => type === 'start');
  const [answer, log] = [result.output.trimEnd(), await task.logTail.read(hasFailedStart)];
  return { ...result, output: log.includes(answer) ? log : `${answer}\n${log}`.trimEnd() };
}

/**
 * Whether a reload may have failed for something other than the files. After a timeout, the output doesn't count, because
 * a service that stalls may log anything. A service that has exited because of the files isn't given them again, and
 * neither is one whose probe has failed.
 */
async function mayHeal(task: Activation, result: ServiceResult): Promise<boolean> {
  const { status, notified, output, exceeded } = result;
  const last = task.steps.recorded.at(-1)?.type;
  if (status !== 'rejected' || !notified || (last !== 'reload' && last !== 'proof')) return false;
  const isUnexplained = exceeded !== undefined || errorLines(output).length === 0;
  return (isUnexplained || reportsHostError(output)) && hasSurvived(task);
}

/** Whether the main process from before the change still runs. */
async function hasSurvived({ os, lookup }: Activation): Promise<boolean> {
  return lookup.state === 'running' && (await ifAlive(lookup.main, os.processes)) !== undefined;
}

/**
 * The result of an activation that an error has ended. Nothing shows that the service runs with the files, so they are
 * rolled back, or their reload stays due.
 */
export function unobservable(
  error: unknown,
  steps: StepRecorder,
  state: ServiceState,
  task: Activation | undefined,
): ServiceResult {
  const reason = `it can't be observed: ${describeObservationError(error)}`;
  const notified = steps.hasActed;
  // A restart may have been cut short, so the next activation starts the service if it finds no process. After a mere
  // reload, the PID file tells a crash from a stop on purpose.
  const hasPidFile = task?.lookup.state === 'running' && task.lookup.hasPidFile && !state.lacksMainPid;
  const mayHaveRestarted =
    state.wasRestarted || task?.plan.action.type === 'restart' || steps.hasBegun('start');
  state.hasCrashed ||= notified && (mayHaveRestarted || !hasPidFile);
  return { status: 'rejected', reason, output: '', notified, mayHeal: true, steps: steps.recorded };
}
