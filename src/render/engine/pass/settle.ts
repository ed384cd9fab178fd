import { isDeepStrictEqual } from 'node:util';
import { stateOf } from '../core/status.js';
import type { Agenda } from '../schedule/agenda.js';
import { isReloadDue } from '../schedule/owed-reload.js';
import type { ReloadGroup, Work } from '../schedule/reload-group.js';
import type { Target } from '../target/target.js';
import { refusalRetryMs, retryRefused } from './activate/refusals.js';
import type { Reloaded } from './activate/reload.js';
import type { PassContext } from './context.js';
import { isObstacle, type PassResult, type Result } from './result.js';

/** The effect of a pass on one target. */
export interface SettledFile {
  readonly result: Result;
  /** Its first pass in this process. */
  readonly isFirst: boolean;
  /** Whether its state, or the reason for it, has changed. */
  readonly isNews: boolean;
  /** Milliseconds until it is retried. */
  readonly retryInMs: number | undefined;
  /** Its reload is still pending, so waiting callers aren't notified yet. */
  readonly waits: boolean;
}

/** The effect of a pass on a reload group. */
export interface Settled {
  readonly files: readonly SettledFile[];
  readonly reloaded: Reloaded | undefined;
  /** Milliseconds until a pending reload is run or retried. */
  readonly reloadInMs: number | undefined;
  /** Targets whose postponed reload is no longer pending. */
  readonly caughtUp: readonly Target[];
  /** Files that are in use now: swapped, and their reload was attempted. */
  readonly applied: readonly Target[];
}

/** Records the outcome of a pass: each target's state, and when failures are retried. */
export function settle(
  group: ReloadGroup,
  { due }: Work,
  { results, reloaded, postponedMs }: PassResult,
  agenda: Agenda,
  context: PassContext,
): Settled {
  if (due.length > 0) group.block(group.atomic && results.some(isObstacle) ? due : []);
  for (const { target, status } of results) if (status === 'postponed') target.postpone();
  for (const target of due) target.end();
  if (reloaded !== undefined) group.failures = reloaded.ok ? 0 : group.failures + 1;
  const owed = group.involved.filter(
    (target) => !context.pass.syncOnly && isReloadDue(target, context.pauses),
  );
  const waiting = new Set(reloaded === undefined ? owed : []);
  const files = results.map((result) => settleFile(result, waiting.has(result.target), agenda, context));
  const caughtUp = group.involved.filter(
    (target) => target.unreloadedFrom !== undefined && !waiting.has(target),
  );
  for (const target of caughtUp) target.unreloadedFrom = undefined;
  const written = results.filter(({ status }) => status === 'written').map(({ target }) => target);
  retryRefused(group, new Set(written), context);
  return {
    files,
    reloaded,
    reloadInMs: reloadLater(group, owed.length > 0 ? postponedMs : undefined, agenda, context),
    caughtUp,
    applied: [...new Set([...written, ...caughtUp])].filter((target) => !waiting.has(target)),
  };
}

function settleFile(result: Result, isOwed: boolean, agenda: Agenda, context: PassContext): SettledFile {
  const { target, due, status, reason, revision } = result;
  const isFirst = !target.tried;
  const isNews = !isDeepStrictEqual(target.reason, reason);
  let retryInMs: number | undefined;
  if (status === 'stopped') return { result, isFirst, isNews, retryInMs, waits: false };
  const again = { type: 'render', targets: [target], trigger: 'retry' } as const;
  if (status === 'postponed') {
    // A guard that has let the change pass no longer applies.
    if (stateOf(target.reason) !== 'Failed') target.reason = undefined;
    target.waitsFor = reason ?? { code: 'Applying' };
    retryInMs = agenda.retry(target, 0, again, result.postponedMs);
    return { result, isFirst, isNews, retryInMs, waits: true };
  }
  target.tried = true;
  target.reason = reason;
  target.waitsFor = undefined;
  const waits = isOwed && reason === undefined;
  if (waits) {
    const from = due.range?.from ?? Number.POSITIVE_INFINITY;
    target.unreloadedFrom = Math.min(target.unreloadedFrom ?? Number.POSITIVE_INFINITY, from);
  }
  if (status === 'failed') {
    target.failures++;
    if (target.inputs.timeout === undefined) retryInMs = agenda.retry(target, target.failures, again);
  } else if (status === 'refused') {
    target.failures = 0;
    const restMs = refusalRetryMs(target, context);
    if (restMs !== undefined) retryInMs = agenda.retry(target, 0, again, restMs);
  } else {
    target.failures = 0;
    if (status !== 'held') target.appliedRevision = revision;
    else if (result.postponedMs > 0) retryInMs = agenda.retry(target, 0, again, result.postponedMs);
  }
  return { result, isFirst, isNews, retryInMs, waits };
}

/** `postponedMs`: undefined if no reload is due. */
function reloadLater(
  group: ReloadGroup,
  postponedMs: number | undefined,
  agenda: Agenda,
  context: PassContext,
): number | undefined {
  if (postponedMs === undefined || context.stopping.aborted) {
    agenda.cancel(group);
    return undefined;
  }
  const again = { type: 'reload', group } as const;
  if (postponedMs > 0) return agenda.retry(group, 0, again, postponedMs);
  const { postponedMs: restMs } = group.pacing.turn(group.involved, context);
  return agenda.retry(group, group.failures, again, restMs);
}
