import { assert, formatSeconds } from '../../lib/index.ts';
import type { RuntimeUpdate } from '../drivers/driver.ts';
import { awaitHandover } from '../observation/handover.ts';
import type { ProcessInfo } from '../os/operating-system.ts';
import type { StaleHolders } from '../process/holders.ts';
import { workersOf } from '../process/tree.ts';
import { STOPPING } from '../proof/prove.ts';
import { quoted } from '../report/quotes.ts';
import type { StepResult } from '../report/steps.ts';
import type { ServiceResult } from '../types.ts';
import { type Attempt, type Outcome, proofTimeoutMs, resultOf, withTimeout } from './task.ts';

/** Changes the running process through its own interface. Returns undefined if that has failed. */
export async function update(task: Attempt, planned: RuntimeUpdate): Promise<Outcome | undefined> {
  const { os, lookup } = task;
  assert(lookup.state === 'running', 'an update is planned only for a running process');
  const { main } = lookup;
  const updated = await recordUpdate(task, (deadline) => planned.run(deadline));
  if (updated?.ok !== true) return undefined;
  // An update reaches only the newest worker.
  const [, ...others] = await workersOf(main, os.processes);
  const staleHolders = await recordHandover(task, main, others);
  return { result: resultOf(task, 'active', updated.text, { notified: true }), target: main, staleHolders };
}

/** Corrects what a service has kept from before, although it has loaded the files. */
export async function correct(
  task: Attempt,
  result: ServiceResult,
  main: ProcessInfo,
): Promise<ServiceResult> {
  const { strategy } = task;
  if (strategy.correct === undefined || result.status !== 'active') return result;
  const updated = await recordUpdate(task, (deadline) => strategy.correct?.(main, deadline));
  if (updated === undefined) return result;
  return {
    ...result,
    status: updated.ok ? 'active' : 'unverified',
    reason: `${result.reason}; ${updated.text}`,
  };
}

/** Runs a runtime update as a step. Resolves with undefined if the update had nothing to do. */
function recordUpdate(
  task: Attempt,
  run: (deadline: AbortSignal) => Promise<StepResult | undefined> | undefined,
): Promise<StepResult | undefined> {
  const { steps, signal } = task;
  return steps.record('update', async () => {
    const finished = await withTimeout(task, async (deadline) => ({ result: await run(deadline) }));
    if (finished === undefined) {
      const timeout = `changing the running process didn't finish within ${formatSeconds(proofTimeoutMs(task))}`;
      return { ok: false, text: signal.aborted ? STOPPING : timeout };
    }
    const { result } = finished;
    return result?.ok === false ? { ok: false, text: quoted(result.text) } : result;
  });
}

/**
 * Waits until only processes with the change accept connections, and returns those that still do without it. Precedes the
 * probe, which one of them might answer. `replaced` are the workers that lack the change.
 */
export async function recordHandover(
  task: Attempt,
  main: ProcessInfo,
  replaced: readonly ProcessInfo[],
): Promise<StaleHolders | undefined> {
  const { steps, graceMs } = task;
  if (graceMs === undefined) return undefined;
  return (await steps.record('proof', () => awaitHandover(task, main, replaced, graceMs)))?.stale;
}
