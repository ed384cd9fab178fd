/** Finds out whether a service that has loaded new files is healthy: at once by its probe, and then for a while. */
import { formatSeconds } from '../../../lib/index.js';
import { sleep } from '../../../lib/io/index.js';
import {
  findAgain,
  findCurrent,
  isNotRunning,
  rejectedOrStopped,
  type TrackedService,
} from '../observation/state.js';
import { BASELINE_ATTEMPTS, judgeByProbe, type ProbedChange, probe } from '../proof/probe.js';
import { STOPPING } from '../proof/prove.js';
import type { StepRecorder } from '../report/steps.js';
import type { ServiceChange, ServiceResult } from '../types.js';

const HEALTH_CHECK_INTERVAL_MS = 1_000;

export interface HealthTask extends TrackedService, ProbedChange {
  readonly change: ServiceChange;
  readonly steps: StepRecorder;
}

/** Runs the service's probe, if it has one. Returns `result` if it passes, and otherwise the failure. */
export async function confirmByProbe(task: HealthTask, result: ServiceResult): Promise<ServiceResult> {
  const { spec, os, state, change, steps, hasProbeFailedBefore, signal } = task;
  const { probe: probeSpec } = spec;
  if (probeSpec === undefined) return result;
  const before = await findCurrent(task);
  const attempts = hasProbeFailedBefore ? BASELINE_ATTEMPTS : undefined;
  const probed = await steps.record('probe', () => probe(probeSpec, os, signal, attempts));
  if (probed.ok) return result;
  if (signal.aborted) return { ...result, status: 'unverified', reason: STOPPING };
  const current = state.lastMain === undefined ? before : await findAgain(task, state.lastMain);
  if (hasProbeFailedBefore && !isNotRunning(current)) return judgeByProbe(result, probed, task);
  const hadPidFile = before.state === 'running' && before.hasPidFile;
  // An earlier failure doesn't excuse an exit.
  const failure = judgeByProbe(result, probed, { change, hasProbeFailedBefore: false });
  return rejectedOrStopped(state, current, failure, hadPidFile);
}

/** Checks the service's health for the `healthyForMs` of the change. Returns the first failure, or else `result`. */
export async function monitorHealth(task: HealthTask, result: ServiceResult): Promise<ServiceResult> {
  const { os, change, steps, signal } = task;
  const { purpose, healthyForMs = 0 } = change;
  if (purpose !== 'change' || healthyForMs <= 0) return result;
  const { clock } = os;
  const untilMs = clock.monotonicMs() + healthyForMs;
  let unhealthy: ServiceResult | undefined;
  await steps.record('health', async () => {
    while (unhealthy === undefined && !signal.aborted && clock.monotonicMs() < untilMs) {
      await sleep(clock, Math.min(HEALTH_CHECK_INTERVAL_MS, untilMs - clock.monotonicMs()), signal);
      if (!signal.aborted) unhealthy = await findFailure(task, result);
    }
    const text = unhealthy?.reason ?? `healthy for ${formatSeconds(healthyForMs)}`;
    return { ok: unhealthy === undefined, text };
  });
  if (signal.aborted) return { ...result, status: 'unverified', reason: STOPPING };
  return unhealthy ?? result;
}

async function findFailure(task: HealthTask, result: ServiceResult): Promise<ServiceResult | undefined> {
  const { spec, os, state, hasProbeFailedBefore, signal } = task;
  if (state.lastMain !== undefined) {
    const current = await findAgain(task, state.lastMain);
    if (isNotRunning(current))
      return rejectedOrStopped(state, current, { ...result, reason: 'it has exited' }, true);
  }
  if (spec.probe === undefined || hasProbeFailedBefore) return undefined;
  const probed = await probe(spec.probe, os, signal);
  return probed.ok || signal.aborted ? undefined : judgeByProbe(result, probed, task);
}
