import { sleep } from '../../lib/io/index.ts';
import type { ProcessInfo } from '../os/operating-system.ts';
import { ifAlive } from '../process/tree.ts';
import { STOPPING } from '../proof/prove.ts';
import type { BackendAtRisk } from '../readiness.ts';
import type { ServiceResult, UnprovenBackend } from '../types.ts';
import { type Activation, healthTaskOf } from './task.ts';

const POLL_MS = 100;

const PASSED = 'the changed backends pass their health checks';
const NO_SOCKET =
  "confetd can't ask whether the changed servers pass their health checks: start HAProxy with a master socket (-S) that confetd may use";

/**
 * Has the health checks of a load balancer judge the backends that a change has put at risk. A probe can't do that alone,
 * because servers count as up until their first check. Only a change with a probe or in a rollout awaits the answer here, and
 * only one with a probe is rejected. For any other change, a later look at the service's health has the answer.
 *
 * If a change of health checks closely follows a reload, a backend that was already down still looks up, and can fail the
 * change. A renamed backend counts as new, so only a strict wait judges it.
 */
export async function judgeBackends(task: Activation, result: ServiceResult): Promise<ServiceResult> {
  const { spec, driver, change, plan, steps, state, signal } = task;
  const { backends, lastMain } = state;
  const isChange = change.purpose === 'change';
  const hasReloaded = steps.recorded.some(({ type }) => type === 'reload' || type === 'start');
  const own = backends.onChanged(change, (isChange && plan.analysis.backendsAtRisk) || [], hasReloaded);
  if (lastMain === undefined || (own.length === 0 && !change.isRollout)) return result;
  if (!(await backends.look(driver, spec, lastMain)) && own.length > 0) {
    backends.forget(own);
    if (own.every(({ renewed }) => renewed.length === 0)) return result;
    return { ...result, status: 'unverified', reason: `${result.reason}; ${NO_SOCKET}` };
  }
  const names = new Set(own.map(({ name }) => name));
  const hasEarlierUnproven = backends.list(spec).some(({ name }) => !names.has(name));
  const hasProbe = healthTaskOf(task).probes.length > 0;
  if (own.length === 0 || !(hasProbe || change.isRollout)) return { ...result, hasEarlierUnproven };

  // A rollback can only help a backend that had a server up. A server that was taken away is about to stop.
  const restorable = hasProbe
    ? own.filter(({ hadServerUp, renewed }) => hadServerUp && renewed.length > 0)
    : [];
  const { open } = await steps.record('health', async () => {
    const open = await awaitChecks(task, lastMain, names, restorable);
    return { ok: open.length === 0, text: open[0]?.detail ?? PASSED, open };
  });
  const failed = findFailed(open, restorable);
  if (failed !== undefined) {
    backends.forget(restorable);
    const reason = failed.detail;
    return { ...result, status: 'rejected', reason, hasFailedProbe: true, hasPassedProbeBefore: true };
  }
  if (signal.aborted) return { ...result, status: 'unverified', reason: STOPPING };
  return { ...result, unprovenBackends: open, hasEarlierUnproven };
}

/** Resolves with those of the `awaited` backends that haven't passed. The failure of a `decisive` one ends the wait. */
async function awaitChecks(
  { spec, os, driver, state: { backends }, signal }: Activation,
  main: ProcessInfo,
  awaited: ReadonlySet<string>,
  decisive: readonly BackendAtRisk[],
): Promise<readonly UnprovenBackend[]> {
  for (;;) {
    const open = backends.list(spec).filter(({ name }) => awaited.has(name));
    const isPending =
      open.some(({ state }) => state === 'pending') && findFailed(open, decisive) === undefined;
    if (!isPending || signal.aborted || (await ifAlive(main, os.processes)) === undefined) return open;
    await sleep(os.clock, POLL_MS, signal);
    await backends.look(driver, spec, main);
  }
}

function findFailed(
  open: readonly UnprovenBackend[],
  among: readonly BackendAtRisk[],
): UnprovenBackend | undefined {
  return open.find(({ name, state }) => state === 'failed' && among.some((one) => one.name === name));
}
