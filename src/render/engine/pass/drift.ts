import { hasHistory } from '../core/guards.js';
import type { Target } from '../target/target.js';
import { askedAttributes, type Look } from './compare.js';
import type { PassContext } from './context.js';
import { type Draft, sha256 } from './draft.js';
import { guardSource, setWarning } from './guard.js';

/** This many repairs within this time are more than manual edits: another program writes the file, too. */
const MANY_REPAIRS = 3;
const REPAIRS_WITHIN_MS = 3_600_000;

/** Whether the file differs although its inputs haven't changed. */
export function isDrift({ state, resource }: Target, { stamp, origin }: Draft): boolean {
  return (
    state.swap === undefined &&
    state.applied?.sha256 === stamp.sha256 &&
    state.origin === origin &&
    state.asked === askedAttributes(resource)
  );
}

/**
 * Blocks a file that has changed while confetd was stopped, if the keys may be older than it. If an old copy of the data
 * directory was put back, the state is as old as the keys, so the newer file looks like an edit by hand.
 */
export async function guardOldCopy(target: Target, { now }: Look, context: PassContext): Promise<void> {
  const { state, succeededAtMs } = target;
  if (succeededAtMs > 0 || context.pass.acceptSource || !hasHistory(state.origin)) return;
  if (now === undefined || state.swap !== undefined || sha256(now.content) === state.applied?.sha256) return;
  state.lostRevision ||= await context.states.isOldCopy(state, now);
  guardSource(target, context, true);
}

/** Counts each edit once, however often a file that is left as it is gets checked. */
export function countDrift(target: Target, { now }: Look, context: PassContext): void {
  const found = now === undefined ? 'none' : `${sha256(now.content)}:${now.mode}:${now.uid}:${now.gid}`;
  const isReported = target.resource.onDrift === 'report';
  if (isReported && target.reportedDrift === found) return;
  target.reportedDrift = found;
  target.drifts++;
  if (!isReported) warnOfOtherWriter(target, context);
}

/** Warns if the file has been repaired again and again. Each repair is in sync afterwards, and so looks healthy. */
function warnOfOtherWriter(target: Target, context: PassContext): void {
  const { clock } = context.deps;
  target.repairsAtMs = [...target.repairsAtMs, clock.monotonicMs()].slice(-MANY_REPAIRS);
  if (!isRepairedOften(target, clock.monotonicMs())) return;
  setWarning(target, 'drift', { code: 'OtherWriter' }, context);
}

/** Withdraws the warning of another writer when the file has been left alone for long enough. */
export function forgetOtherWriter(target: Target, { deps }: PassContext): void {
  if (!isRepairedOften(target, deps.clock.monotonicMs())) target.warn('drift', undefined);
}

function isRepairedOften({ repairsAtMs: [first = 0, ...later] }: Target, nowMs: number): boolean {
  return later.length === MANY_REPAIRS - 1 && nowMs - first < REPAIRS_WITHIN_MS;
}
