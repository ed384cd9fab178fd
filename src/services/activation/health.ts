/** Finds out whether a service that has loaded new files is healthy: at once by its probe, and then for a while. */
import { formatSeconds } from '../../lib/index.ts';
import { sleep } from '../../lib/io/index.ts';
import type { Driver } from '../drivers/driver.ts';
import type { ServiceObserver } from '../observation/observer.ts';
import {
  findAgain,
  findCurrent,
  isNotRunning,
  isRunning,
  rejectedOrStopped,
  type TrackedService,
} from '../observation/state.ts';
import { describeStop } from '../process/transition.ts';
import { ifAlive } from '../process/tree.ts';
import {
  BASELINE_ATTEMPTS,
  judgeByProbe,
  type PlannedProbe,
  type ProbeOutcome,
  recordProbes,
  runProbes,
} from '../proof/change-probes.ts';
import { STOPPING } from '../proof/prove.ts';
import type { StepRecorder } from '../report/steps.ts';
import type { ServiceChange, ServiceResult } from '../types.ts';

const HEALTH_CHECK_INTERVAL_MS = 1_000;

export interface HealthTask extends TrackedService {
  readonly probes: readonly PlannedProbe[];
  readonly change: ServiceChange;
  readonly steps: StepRecorder;
  readonly driver: Driver;
  readonly observer: ServiceObserver;
}

/** Runs the probes of the change, and corrects `result` by what they find. */
export async function confirmByProbe(task: HealthTask, result: ServiceResult): Promise<ServiceResult> {
  const { state, change, steps, probes, signal } = task;
  if (probes.length === 0) return result;
  const before = await findCurrent(task);
  const probed = await recordProbes(steps, () => probeService(task, probes, BASELINE_ATTEMPTS));
  if (probed.ok) return judgeByProbe(result, probed, change);
  if (signal.aborted) return { ...result, status: 'unverified', reason: STOPPING };
  const current = state.lastMain === undefined ? before : await findAgain(task, state.lastMain);
  const hasFailedBefore = probed.before === 'failed';
  if (hasFailedBefore && !isNotRunning(current)) return judgeByProbe(result, probed, change);
  const hadPidFile = before.state === 'running' && before.hasPidFile;
  // An earlier failure doesn't excuse an exit.
  const failure = judgeByProbe(result, hasFailedBefore ? { ...probed, before: undefined } : probed, change);
  return rejectedOrStopped(state, current, failure, hadPidFile);
}

/** Checks the service's health for the `healthyForMs` of the change. The first failure ends that, but a redirect doesn't. */
export async function monitorHealth(task: HealthTask, result: ServiceResult): Promise<ServiceResult> {
  const { os, change, steps, signal } = task;
  const { purpose, healthyForMs = 0 } = change;
  if (purpose !== 'change' || healthyForMs <= 0) return result;
  const { clock } = os;
  const untilMs = clock.monotonicMs() + healthyForMs;
  let judged = result;
  await steps.record('health', async () => {
    while (isRunning(judged) && !signal.aborted && clock.monotonicMs() < untilMs) {
      await sleep(clock, Math.min(HEALTH_CHECK_INTERVAL_MS, untilMs - clock.monotonicMs()), signal);
      if (!signal.aborted) judged = await checkHealth(task, judged);
    }
    const ok = judged === result;
    return { ok, text: ok ? `healthy for ${formatSeconds(healthyForMs)}` : judged.reason };
  });
  if (signal.aborted) return { ...result, status: 'unverified', reason: STOPPING };
  return judged;
}

async function checkHealth(task: HealthTask, result: ServiceResult): Promise<ServiceResult> {
  const { state, change, observer, signal } = task;
  if (state.lastMain !== undefined) {
    const current = await findAgain(task, state.lastMain);
    if (isNotRunning(current))
      return rejectedOrStopped(state, current, { ...result, reason: 'it has exited' }, true);
    if (await observer.isStopping(task, state.lastMain, signal))
      return { ...result, status: 'rejected', reason: describeStop(state.lastMain) };
  }
  const probes = task.probes.filter(({ before }) => before !== 'failed');
  const probed = await probeService(task, probes);
  return signal.aborted ? result : judgeByProbe(result, probed, change);
}

/** Runs probes, and records whether they began to fail while the service was up. Failures after its stop say nothing. */
async function probeService(
  task: HealthTask,
  probes: readonly PlannedProbe[],
  attemptsIfFailedBefore?: number,
): Promise<ProbeOutcome> {
  const { os, state, observer, signal } = task;
  const isUp = async (): Promise<boolean> => {
    const main = await ifAlive(state.lastMain, os.processes);
    return main !== undefined && !(await observer.isStopping(task, main, signal));
  };
  let hasFailedWhileUp = false;
  const onFailedAttempt = async (): Promise<void> => {
    hasFailedWhileUp ||= await isUp().catch(() => true);
  };
  const { clock, run, http, sockets } = os;
  const deps = { clock, run, http, sockets, onFailedAttempt };
  const probed = await runProbes(probes, deps, signal, attemptsIfFailedBefore);
  if (!probed.ok && hasFailedWhileUp) state.hasFailedProbe = true;
  return probed;
}
