import { formatSeconds } from '../../lib/index.ts';
import type { ProcessInfo } from '../os/operating-system.ts';
import { pollUntil } from '../os/poll.ts';
import { STOPPING } from '../proof/prove.ts';
import { quoted } from '../report/quotes.ts';
import { type Attempt, endsCrashLoop, type Outcome, proofTimeoutMs, resultOf } from './task.ts';

/** Short, because a change that closely follows another finds nginx still in the pause of that reload. */
const RELOAD_POLL_MS = 10;

/**
 * Waits until a running service can be changed, and records how it is before the change. Returns an outcome only if the
 * attempt can't go on.
 */
export async function getReady(task: Attempt): Promise<Outcome | undefined> {
  const { spec, change, state, steps, action, lookup, plan, isFirst, signal } = task;
  if (lookup.state !== 'running') return undefined;
  const { main } = lookup;
  state.lastMain = main;
  if (endsCrashLoop(action)) return undefined;
  state.hasCrashed = false;
  if (!(await waitForOtherReload(task, main))) {
    if (signal.aborted) return { result: resultOf(task, 'unverified', STOPPING) };
    // The service counts as notified, because the other reload may have read the new files.
    const reason = `another reload didn't finish within ${formatSeconds(spec.reloadTimeoutMs)}`;
    return { result: resultOf(task, 'rejected', reason, { notified: true, mayHeal: true }), target: main };
  }
  if (change.purpose === 'change' && isFirst) {
    await recordPorts(task, main);
    state.pidBeforeChange = main.pid;
    if (action.type === 'reload' && plan.analysis.reloadCause !== undefined)
      steps.add('update', { ok: false, text: `it takes a reload: ${quoted(plan.analysis.reloadCause)}` });
  }
  return undefined;
}

/**
 * Resolves with whether no reload is under way any more. A reload that began before the swap may have read the previous
 * files, and its end would pass for the proof of this change. Every later reload reads the files that are in place.
 * Except in nginx and HAProxy, a reload that waits for the network looks idle, so its end can still pass for the proof.
 */
async function waitForOtherReload(task: Attempt, main: ProcessInfo): Promise<boolean> {
  const { spec, os, strategy, signal } = task;
  // An exit code is about confetd's own command, so no other reload can pass for it.
  if (typeof spec.reload !== 'object' || spec.proof.type === 'exit') return true;
  // Most services show a reload only by being busy. A service that is always busy has finished its reload by the
  // proof's timeout.
  if (strategy.seesEveryReload !== true)
    await pollUntil(
      async () => !(await os.processes.isBusy(main.pid)),
      proofTimeoutMs(task),
      os.clock,
      signal,
    );
  const isIdle = async (): Promise<boolean> => (await strategy.isReloading?.(main)) !== true;
  return pollUntil(isIdle, spec.reloadTimeoutMs, os.clock, signal, RELOAD_POLL_MS);
}

/**
 * Records the ports that a rollback has to get back. Reading them delays the reload by several milliseconds, so it is
 * skipped if the same process was already seen listening on all ports of the old files.
 */
async function recordPorts(task: Attempt, main: ProcessInfo): Promise<void> {
  const { os, state, change, addresses } = task;
  const areKnown =
    main.pid === state.pidBeforeChange &&
    change.isResumed !== true &&
    addresses.before.every(({ port }) => state.portsBeforeChange.has(port));
  if (!areKnown)
    state.portsBeforeChange = new Set((await os.sockets.listeners(main.pid)).map(({ port }) => port));
}
