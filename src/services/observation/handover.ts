/** Waits until all that accepts connections for a service has a change. */
import { backoffMs, formatSeconds } from '../../lib/index.ts';
import { sleep } from '../../lib/io/index.ts';
import type { ProcessInfo } from '../os/operating-system.ts';
import { type StaleHolders, unlessDenied } from '../process/holders.ts';
import { describeObservationError } from '../proof/prove.ts';
import type { StepResult } from '../report/steps.ts';
import type { NotInEffect } from '../types.ts';
import type { TrackedService } from './state.ts';

/** Time for a process to stop accepting connections. Debian's upgrade of nginx ends the old workers after about 1 s. */
const HANDOVER_MS = 10_000;
/** Bounds the time that a configuration can add to that, since the next change waits too. */
const MAX_GRACE_MS = 300_000;
const POLL = { initialMs: 2, maxMs: 100 };

export interface Handover extends StepResult {
  /** Set unless the result is `ok`. */
  readonly stale?: StaleHolders;
}

/**
 * `replaced` are the workers that lack the change, and `graceMs` is how long the configuration has them accept connections.
 * Resolves with undefined if there was nothing to wait for. Never ends a process.
 */
export async function awaitHandover(
  { spec, os: { clock }, state, signal }: TrackedService,
  main: ProcessInfo,
  replaced: readonly ProcessInfo[],
  graceMs: number,
): Promise<Handover | undefined> {
  const startMs = clock.monotonicMs();
  for (let poll = 0; ; poll++) {
    let stale: StaleHolders | undefined;
    try {
      stale = await state.holders.findStale(spec, main, replaced);
    } catch (error) {
      unlessDenied(error);
      return {
        ok: true,
        text: `its listening sockets can't be observed: ${describeObservationError(error)}`,
      };
    }
    const waitedMs = clock.monotonicMs() - startMs;
    if (stale === undefined) {
      const text = `no other process accepts its connections after ${formatSeconds(waitedMs)}`;
      return poll === 0 ? undefined : { ok: true, text };
    }
    const limitMs = HANDOVER_MS + (stale.oldWorkers.length > 0 ? Math.min(graceMs, MAX_GRACE_MS) : 0);
    // A process that has outlasted one wait isn't about to leave, and must not delay each further change.
    if (waitedMs >= limitMs || stale.id === state.lastingHolder || signal.aborted) {
      state.lastingHolder = stale.id;
      return { ok: false, text: stale.description, stale };
    }
    await sleep(clock, backoffMs(poll, POLL), signal);
  }
}

/** Why a file isn't in effect while these processes remain, and what ends that. */
export function describeHolders({
  description,
  oldWorkers,
}: StaleHolders): Pick<NotInEffect, 'cause' | 'reason' | 'oldWorkers'> {
  return {
    cause: 'holder',
    reason: `${description}, so clients may get the previous configuration. Stop that process, or wait for it to leave: confetd doesn't end it`,
    oldWorkers: oldWorkers.map(({ pid, started }) => ({ pid, started })),
  };
}
