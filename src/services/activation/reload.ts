import { assert, formatSeconds } from '../../lib/index.ts';
import { withDeadline } from '../../lib/io/index.ts';
import { type ReloadResult, reload, reloadByCommand } from '../control/reload.ts';
import { findUnitReload } from '../control/unit-reload.ts';
import type { WorkerSlots } from '../drivers/driver.ts';
import { rollbackReserve } from '../observation/old-workers.ts';
import {
  findAgain,
  findCurrent,
  isNotRunning,
  isRunning,
  mainProcess,
  rejectedOrStopped,
} from '../observation/state.ts';
import type { ProcessInfo } from '../os/operating-system.ts';
import { pollUntil } from '../os/poll.ts';
import { decideWithoutProcess, isMeantToRun } from '../plan/decide.ts';
import { findUnitProcess } from '../process/find.ts';
import { describeUnresponsiveSystemd, findUnit, resetStartLimit, type Unit } from '../process/systemd.ts';
import { describeStop } from '../process/transition.ts';
import { processKey } from '../process/tree.ts';
import { STOPPING } from '../proof/prove.ts';
import type { ReloadCommand, ServiceResult, ServiceSpec } from '../types.ts';
import { captureBaseline, captureStartBaseline, proveLoaded } from './prove.ts';
import { start, startUnlessStopped } from './start.ts';
import {
  type Attempt,
  endsCrashLoop,
  needsProof,
  type Outcome,
  proofTimeoutMs,
  refused,
  resultOf,
  type Sent,
  withTimeout,
} from './task.ts';

/** A start that is older than this is assumed not to count toward systemd's start limit, whose default period is 10 s. */
const START_LIMIT_PERIOD_MS = 3_600_000;

/** Has the service read its files, by a reload, a restart or a start. Doesn't wait for the proof. */
export async function reloadOrStart(task: Attempt): Promise<Sent> {
  const { spec, action, lookup } = task;
  if (action.type === 'none' || action.type === 'start') return startUnlessStopped(task, action);
  if (lookup.state === 'oneshot') return { result: await reloadUnit(task, lookup.unit) };
  assert(lookup.state === 'running', `a service that is ${lookup.state} has no process to change`);
  return spec.reload === 'restart' ? restart(task, lookup.main) : reloadProcess(task, lookup.main);
}

/** Saves the state that the service restores, and reloads it as its recipe, its resource or its unit says. */
async function reloadProcess(task: Attempt, main: ProcessInfo): Promise<Sent> {
  const { spec, strategy, check } = task;
  const byUnit = await findUnitReload(task, main);
  // Unlike a signal, the unit's commands may do harm with invalid files.
  if (byUnit !== undefined && !(await check.passes())) return refused(task, { notified: false });
  const direct =
    strategy.saveState &&
    (await withTimeout(task, (deadline) => strategy.saveState?.(main, task.change, deadline)));
  if (direct === undefined || !isCommand(byUnit ?? spec.reload)) return reloadOnce(task, main, byUnit);

  // A command may save the whole state again, and so undo the change. After a direct reload, that state has the change.
  const first = await reloadOnce({ ...task, spec: { ...spec, reload: direct } }, main);
  const { result, target } = needsProof(first) ? await proveLoaded(task, first) : first;
  if (result.notified && !isRunning(result)) return { result, target };
  const second = await reloadOnce(task, main, byUnit);
  return needsProof(second) || !result.notified
    ? second
    : { ...second, result: { ...second.result, notified: true } };
}

function isCommand(method: ServiceSpec['reload']): method is ReloadCommand {
  return typeof method === 'object' && 'command' in method;
}

async function reloadOnce(task: Attempt, main: ProcessInfo, byUnit?: ReloadCommand): Promise<Sent> {
  const { spec, preSwapPoll, signal } = task;
  const refusal = spec.reload === undefined ? undefined : await requireWorkerSlots(task, main);
  if (refusal !== undefined) return { result: refusal, target: main };
  // The reset precedes the baseline of the proof, because it also clears the unit's NRestarts.
  await resetStartLimitForCommand(task, main);
  const poll = preSwapPoll ?? (await captureBaseline(task, main));
  if (poll === undefined || signal.aborted) return { result: notSent(task), target: main };
  const oldChildren = await listChildren(task, main);
  // A reload would undo a stop of HAProxy, which may have begun since the service was looked up, as during the check.
  if (await task.observer.isStopping(task, main, signal))
    return { result: resultOf(task, 'rejected', describeStop(main)), target: main };
  const sent = await (byUnit === undefined ? send(task, main) : sendThroughUnit(task, main, byUnit));
  // A command that has timed out may have left a start hanging, which is then nobody else's.
  let target = sent.hasTimedOut === true && isCommand(byUnit ?? spec.reload) ? undefined : main;
  if (!sent.ok) return { ...(await explainFailure(task, main, sent, target)), oldChildren };
  // A command may replace the main process itself. The old one may stay for its connections, as after `haproxy -sf`.
  if (isCommand(byUnit ?? spec.reload))
    target = mainProcess(await (spec.pidFile === undefined ? findAgain(task, main) : findCurrent(task)));
  return { main: target ?? main, poll, output: sent.output, target, oldChildren };
}

async function restart(task: Attempt, main: ProcessInfo): Promise<Sent> {
  const { spec, os, action, signal } = task;
  const target = endsCrashLoop(action) ? undefined : main;
  const poll = await (endsCrashLoop(action) ? captureStartBaseline(task) : captureBaseline(task, main));
  if (poll === undefined || signal.aborted) return { result: notSent(task), target };
  const unit = await findUnit(spec, os, signal);
  if (unit?.state === 'unknown')
    return { result: resultOf(task, 'rejected', describeUnresponsiveSystemd(unit)), target };
  if (unit?.disabledAs === 'masked') {
    const reason = `it has to be restarted, but ${unit.name} is masked: unmask or stop it`;
    return { result: resultOf(task, 'rejected', reason), target };
  }
  // The start can't be aborted, because nothing else would start the service.
  const startAgain = () => start(task, poll, { unit, exitedPid: main.pid }, new AbortController().signal);
  // systemd stops its units itself, and so does the supervisor of the command.
  if (unit !== undefined || spec.isSupervised === true) return startAgain();
  await task.onRestart();
  const oldChildren = await listChildren(task, main);
  const stopped = await send(task, main);
  return {
    ...(await (stopped.ok ? startAgain() : explainFailure(task, main, stopped, undefined))),
    oldChildren,
  };
}

/** Reloads a unit that has no process. The state of the unit is the only proof. */
async function reloadUnit(task: Attempt, unit: Unit): Promise<ServiceResult> {
  const { spec, os, steps, signal } = task;
  const { name } = unit;
  await resetStartLimit(unit, os, signal);
  const { reload: method } = spec;
  const restart = { command: ['systemctl', 'restart', '--', name] };
  const command = isCommand(method) ? method : restart;
  const { ok, text, output, notified } = await steps.record('reload', () =>
    reloadByCommand(command, task, undefined, signal),
  );
  if (signal.aborted) return resultOf(task, 'unverified', STOPPING, { output, notified });
  const { unit: reloaded, main } = await findUnitProcess(spec, os, signal);
  const { state, mainPid } = reloaded ?? {};
  if (!ok || state !== 'active')
    return resultOf(task, 'rejected', ok ? `${name} is ${state}` : text, { output, notified });
  // /proc may hide the processes of other users.
  if (mainPid !== undefined && main === undefined) {
    const reason = `confetd can't see process ${mainPid} of ${name}: run confetd as root or as the user of the service`;
    return resultOf(task, 'unverified', reason, { output, notified });
  }
  return resultOf(task, 'active', `${name} is active`, { output, notified });
}

/** Returns a result if the service has no room for new workers. Waits for that briefly, since idle old workers exit soon. */
async function requireWorkerSlots(task: Attempt, main: ProcessInfo): Promise<ServiceResult | undefined> {
  const { plan, change, os, signal } = task;
  // A resumed change may be the rest of a rollback.
  const mayUseReserve = change.purpose === 'rollback' || change.isResumed === true;
  let slots: WorkerSlots | undefined;
  const hasRoom = async (): Promise<boolean> => {
    slots = await plan.analysis.workerSlots?.(main);
    return slots === undefined || slots.needed + (mayUseReserve ? 0 : rollbackReserve(slots)) <= slots.free;
  };
  if ((await pollUntil(hasRoom, proofTimeoutMs(task), os.clock, signal)) || slots === undefined)
    return undefined;
  if (signal.aborted) return notSent(task);
  const { free, needed, remedy } = slots;
  const problem =
    free < needed
      ? `it could start only ${free} of ${needed} new processes`
      : 'it would have no room for the processes of a rollback';
  return resultOf(task, 'rejected', `${problem}, so it wasn't reloaded: ${remedy}`);
}

/**
 * Lets a reload command restart the unit, as any command may: beyond systemd's start limit, a restart stops the service
 * without starting it. Each start makes a new main process, so one reset for each young process is enough.
 */
async function resetStartLimitForCommand(task: Attempt, main: ProcessInfo): Promise<void> {
  const { spec, os, state, signal } = task;
  if (!isCommand(spec.reload) || spec.unit === undefined) return;
  if (state.startLimitResetFor === processKey(main)) return;
  const isYoung = (await os.processes.ageMs(main)) < START_LIMIT_PERIOD_MS;
  const unit = isYoung ? await findUnit(spec, os, signal) : undefined;
  if (unit !== undefined) await resetStartLimit(unit, os, signal);
  state.startLimitResetFor = processKey(main);
}

/** The result if confetd is stopping, or if the service hasn't answered the query for the baseline of the proof. */
function notSent(task: Attempt): ServiceResult {
  if (task.signal.aborted) return resultOf(task, 'unverified', STOPPING);
  const reason = `it didn't respond within ${formatSeconds(proofTimeoutMs(task))}, so it wasn't reloaded`;
  return resultOf(task, 'rejected', reason);
}

async function listChildren({ os, strategy }: Attempt, main: ProcessInfo): Promise<readonly ProcessInfo[]> {
  return strategy.seesWorkers === true ? os.processes.children(main.pid) : [];
}

/** Sends the reload as a step, or stops a service that has to be restarted. */
function send(task: Attempt, main: ProcessInfo): Promise<ReloadResult> {
  return task.steps.record(
    'reload',
    async () => (await reloadByStrategy(task, main)) ?? reload(task, main, task.signal),
  );
}

/** A recipe's own command follows the unit's reload, because its proof may rest on what that command reports or logs. */
async function sendThroughUnit(
  task: Attempt,
  main: ProcessInfo,
  byUnit: ReloadCommand,
): Promise<ReloadResult> {
  const { spec, steps, signal } = task;
  const sent = await steps.record('reload', () => reloadByCommand(byUnit, task, main, signal));
  const needsCommand = isCommand(spec.reload) && spec.proof.type !== 'workers';
  return sent.ok && needsCommand ? { ...(await send(task, main)), notified: true } : sent;
}

/** Uses the strategy's way of reloading in place of a signal, which has no result. Undefined if there is no such way. */
async function reloadByStrategy(task: Attempt, main: ProcessInfo): Promise<ReloadResult | undefined> {
  const { spec, os, strategy, signal } = task;
  const isBySignal = typeof spec.reload === 'object' && 'signal' in spec.reload;
  if (strategy.reload === undefined || !isBySignal) return undefined;
  const text = `its reload didn't finish within ${formatSeconds(spec.reloadTimeoutMs)}`;
  return withDeadline(os.clock, spec.reloadTimeoutMs, signal, async (deadline) => {
    const answer = await strategy.reload?.(main, deadline);
    return (
      answer ??
      (deadline.aborted ? { ok: false, text, output: '', notified: true, hasTimedOut: true } : undefined)
    );
  });
}

/** Finds out why a reload or a stop has failed. A service that had exited before it may have to be started instead. */
async function explainFailure(
  task: Attempt,
  main: ProcessInfo,
  { text, output, notified, hasTimedOut }: ReloadResult,
  target: Outcome['target'],
): Promise<Sent> {
  const { change, state, signal } = task;
  if (signal.aborted) return { result: resultOf(task, 'unverified', STOPPING, { output, notified }), target };
  const current = await findAgain(task, main);
  if (!isNotRunning(current))
    return {
      result: resultOf(task, 'rejected', text, {
        output,
        notified,
        ...(hasTimedOut && { exceeded: 'reloadTimeout' }),
      }),
      target,
    };
  if (!notified)
    return startUnlessStopped(task, decideWithoutProcess(current, isMeantToRun(current, state, change)));
  const result = resultOf(task, 'rejected', `${text}, and it has exited`, { output, notified });
  return { result: rejectedOrStopped(state, current, result), target };
}
