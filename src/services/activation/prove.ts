import { findAgain, findCurrent, mainProcess, rejectedOrStopped } from '../observation/state.ts';
import { isShortage } from '../os/errors.ts';
import type { ProcessInfo } from '../os/operating-system.ts';
import { processKey } from '../process/tree.ts';
import { describeObservationError, type ProofResult, prove } from '../proof/prove.ts';
import type { ProofPoll } from '../proof/strategy.ts';
import { addedAddresses } from '../recipe/addresses.ts';
import { slowProofTimeoutMs } from '../recipe/roles.ts';
import type { ServiceResult } from '../types.ts';
import { type Attempt, type Outcome, proofTimeoutMs, resultOf, type Unproved, withTimeout } from './task.ts';
import { correct, recordHandover } from './update.ts';

/** Waits for the proof that the service has loaded the files, and then until its old workers accept no more connections. */
export async function proveLoaded(task: Attempt, sent: Unproved): Promise<Outcome> {
  const { proof, result } = await runProof(task, sent);
  const { main } = proof;
  const target = proof.isRejectedOutright === true ? undefined : sent.target;
  if (main === undefined || result.status === 'rejected' || task.signal.aborted) return { result, target };
  const corrected = await correct(task, result, main);
  const oldWorkers = (sent.oldChildren ?? []).filter(({ program }) => program === main.program);
  return { result: corrected, target, staleHolders: await recordHandover(task, main, oldWorkers) };
}

/** Waits for the end of a reload whose files have failed their check. Resolves with whether it may have changed the service. */
export async function mayHaveLoaded(task: Attempt, sent: Unproved): Promise<boolean> {
  const { main, isRejectedOutright } = (await runProof(task, sent)).proof;
  // A service is unchanged if it has said that it rejects the files, and has kept its workers. The rejection alone may
  // be that of somebody else's reload, which has followed ours during the check.
  if (main === undefined || isRejectedOutright !== true || task.strategy.seesWorkers !== true) return true;
  const old = new Set(sent.oldChildren?.map(processKey));
  return (await task.os.processes.children(main.pid)).some((child) => !old.has(processKey(child)));
}

/** Runs the proof as a step, and records in the state of the service what it has shown. */
async function runProof(
  task: Attempt,
  unproved: Unproved,
): Promise<{ proof: ProofResult; result: ServiceResult }> {
  const { spec, os, state, change, steps, addresses, isPartial, signal } = task;
  const expected =
    change.purpose === 'change'
      ? addedAddresses(addresses)
      : addresses.after.filter(({ port }) => state.portsBeforeChange.has(port));
  const request = {
    os,
    poll: unproved.poll,
    find: (lastMain: ProcessInfo) => findAgain(task, lastMain).then(mainProcess),
    addresses: isPartial ? [] : expected,
    timeoutMs: proofTimeoutMs(task),
    slowTimeoutMs: slowProofTimeoutMs(spec),
    healthyForMs: spec.healthyForMs,
  };
  const proof = await steps.record('proof', async () => {
    const result = await prove(request, unproved.main, signal);
    return { ...result, ok: result.status !== 'rejected', text: result.reason };
  });
  const { status, reason, main, exceeded } = proof;
  if (status === 'active') state.oldWorkers.recordReload(unproved.oldChildren ?? []);
  state.reloadsInPlace = status === 'active' && main?.pid === state.pidBeforeChange;
  const result = resultOf(task, status, reason, {
    output: unproved.output + proof.output,
    notified: true,
    ...(exceeded && { exceeded }),
  });
  if (main === undefined) return { proof, result: rejectedOrStopped(state, await findCurrent(task), result) };
  state.lastMain = main;
  return { proof, result };
}

/**
 * Captures the proof's baseline before a reload. If that is impossible, the change will be unverified. Resolves with
 * undefined if the service doesn't respond in time.
 */
export async function captureBaseline(task: Attempt, main: ProcessInfo): Promise<ProofPoll | undefined> {
  const { spec, strategy, change, plan } = task;
  if (spec.reload === undefined) return unverifiablePoll('it reads them by itself');
  try {
    const poll = await withTimeout(task, (deadline) =>
      strategy.captureBaseline(main, deadline, { ...change, workerCount: plan.analysis.workerCount }),
    );
    if (poll !== undefined || change.purpose === 'change') return poll;
  } catch (error) {
    if (isShortage(error)) throw error;
    return unverifiablePoll(describeObservationError(error));
  }
  // The service hangs. If it responds after the rollback, it has loaded the previous files.
  return captureStartBaseline(task);
}

export async function captureStartBaseline(task: Attempt): Promise<ProofPoll> {
  const { strategy, change } = task;
  try {
    const poll = await withTimeout(task, (deadline) => strategy.captureBaseline(undefined, deadline, change));
    return poll ?? unverifiablePoll('no response');
  } catch (error) {
    return unverifiablePoll(describeObservationError(error));
  }
}

function unverifiablePoll(cause: string): ProofPoll {
  const reason = `it gives no indication that it has loaded the files: ${cause}`;
  return () => Promise.resolve({ state: 'unverified', reason });
}
