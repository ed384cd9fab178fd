import { sleep } from '../../../../lib/io/index.js';
import type { FileChange } from '../../../service/index.js';
import { isReloadDue, isReloadPending, waitsForChange } from '../../schedule/owed-reload.js';
import type { Work } from '../../schedule/reload-group.js';
import { describeReason } from '../../status/messages.js';
import type { Target } from '../../target/target.js';
import { fileNow } from '../compare.js';
import type { PassContext } from '../context.js';
import { type PreviousFiles, restoreAll } from '../replace/restore.js';
import { adopt, clearRecords } from '../replace/swap-record.js';
import { takenContent } from '../replace/taken.js';
import { NO_RELOAD, type PassResult, type Result, undone } from '../result.js';
import type { Reader } from './reader.js';
import {
  activationWarning,
  isRefusedInPlace,
  isRestored,
  recordRefusal,
  refusalReason,
  responseOf,
} from './refusals.js';
import { CUT_OFF, recordRepetition } from './reload.js';
import { giveUp, type Told, tell } from './tell.js';

/** Delay of a reload for which a file has to be restored first. */
const RESTORE_MS = 60_000;

/**
 * Has the service take the files that were swapped. Only then are the swaps final. If it refuses them, the previous
 * files are restored, and the service has to take those.
 */
export async function applyToService(
  reader: Reader,
  { members, atomic, pacing }: Work,
  results: readonly Result[],
  previousFiles: PreviousFiles,
  context: PassContext,
): Promise<PassResult> {
  const { deps, pauses, stopping } = context;
  const swapped = members.filter(({ state }) => state.swap !== undefined);
  for (const { state } of swapped) state.reload = 'pending';
  // A file that was never proved doesn't stay, even if its reload has ended confetd before.
  const isHopeless = swapped.some(waitsForChange);
  if (!isHopeless && !members.some((target) => isReloadDue(target, pauses))) return { results, ...NO_RELOAD };
  if (swapped.length === 0) {
    // A restored file that the service hasn't taken yet, or one that another host has written.
    const { postponedMs, restMs } = pacing.turn(members, context);
    if (postponedMs > 0) return { results, reloaded: undefined, postponedMs };
    if (restMs > 0) await sleep(deps.clock, restMs, stopping);
  }

  const due = members.filter((target) => isReloadPending(target, pauses));
  // A refused file that could not be restored, as with a full disk, isn't tried again before it is.
  const isLeft = previousFiles.size === 0 && due.some((target) => isRefusedInPlace(target, context));
  const change = { reader, due, results, previousFiles, atomic, isHopeless };
  const settled = isLeft ? await takeBack(change, context) : await attempt(change, context);
  const saved = await clearRecords(settled.results, new Set(due), context);
  const { first, last } = settled;
  if (first?.hasReloaded === true) pacing.ran(first.reloaded.beganAtMs, deps.clock.monotonicMs());
  if (last?.reloaded.isCutOff === false)
    pacing.answered(last.result.status === 'rejected' && last.result.notified, context);
  // Until all files are restored, their own retries see to that.
  const postponedMs = due.some(({ state }) => state.swap !== undefined) ? RESTORE_MS : 0;
  return { results: saved, reloaded: last?.reloaded, postponedMs };
}

interface Settled {
  readonly results: readonly Result[];
  /** What the service did with the files that it was told of first; undefined if it was told of none. */
  readonly first: Told | undefined;
  /** The same for the files that stay in place. */
  readonly last: Told | undefined;
}

/** The files in place that a service has to take. */
interface Change {
  readonly reader: Reader;
  readonly due: readonly Target[];
  readonly results: readonly Result[];
  readonly previousFiles: PreviousFiles;
  readonly atomic: boolean;
  /** Whether the files are refused without an attempt. */
  readonly isHopeless: boolean;
}

/** Has the service take the files in place. Takes back those that were swapped if it refuses them. */
async function attempt(change: Change, context: PassContext): Promise<Settled> {
  const { reader, due, results, previousFiles, atomic, isHopeless } = change;
  if (!isHopeless) await recordRepetition(due, reader.spec.name, context);
  const files = await Promise.all(due.map((target) => changeOf(target, previousFiles, context)));
  const purpose = due.every(isRestored) ? 'rollback' : 'change';
  const isResumed = !due.every((target) => isKnown(target, previousFiles));
  const told = isHopeless
    ? giveUp(reader, due, context)
    : await tell(reader, due, { files, purpose, isResumed }, context);
  const swapped = due.filter(({ state }) => state.swap !== undefined);
  // If it was cut off, the records stay, and the next start continues from here.
  if (told.reloaded.isCutOff)
    return { results: undone(results, new Set(swapped), CUT_OFF, context), first: told, last: told };
  if (told.result.status === 'rejected' && swapped.length > 0) {
    if (!told.result.notified) {
      // Nothing is known about the new files, so they are tried again like after any other failure.
      const rolledBack = (await restoreAll(swapped, previousFiles, context)).length === swapped.length;
      const reason = {
        code: 'ServiceUnreachable',
        ...responseOf(reader.spec.name, told.result),
        rolledBack,
      } as const;
      return { results: undone(results, new Set(swapped), reason, context), first: told, last: undefined };
    }
    recordRefusal(swapped, !atomic && !isHopeless, context);
    return { ...(await takeBack(change, context)), first: told };
  }
  if (told.result.status !== 'rejected') keep(due, results, told, context);
  return { results, first: told, last: told };
}

/** The files stay: the service uses them, or will read them when it starts. */
function keep(due: readonly Target[], results: readonly Result[], told: Told, context: PassContext): void {
  for (const target of due) {
    target.state.reload = 'none';
    if (isRestored(target) && target.phase === 'Failed') target.reason = refusalReason(target);
  }
  for (const target of adopt(due).keys()) {
    target.state.refused = undefined;
    target.triesRefused = 'no';
  }
  const { command: service, dests } = told.reloaded;
  const warning = activationWarning(service, told.result);
  if (warning !== undefined && !context.pass.skipsUnavailable)
    context.deps.log.warn(
      { service, dests, status: told.result.status },
      describeReason(warning, dests[0] ?? ''),
    );
  for (const { target, swapped } of results) {
    if (swapped === undefined) continue;
    target.taken = swapped.after;
    context.report({ ...swapped, service: told.reloaded.service });
  }
}

/** Restores the previous files, and has the service take those if it may know of the new ones. */
async function takeBack(change: Change, context: PassContext): Promise<Settled> {
  const { reader, due, results, previousFiles } = change;
  const refused = new Set(due.filter(({ state }) => state.swap !== undefined));
  const isComplete = (await restoreAll([...refused], previousFiles, context)).length === refused.size;
  const owed = due.filter(({ state }) => state.reload === 'pending');
  let told: Told | undefined;
  if (isComplete && owed.length > 0) {
    const files = await Promise.all(owed.map((target) => changeOf(target, previousFiles, context)));
    told = await tell(reader, owed, { files, purpose: 'rollback' }, context);
    if (told.reloaded.ok) for (const { state } of owed) state.reload = 'none';
  }
  const after = results.map((result): Result => {
    const { target } = result;
    if (!refused.has(target)) return result;
    const status = isRestored(target) ? 'refused' : 'failed';
    return { ...result, status, reason: refusalReason(target), swappedAtMs: undefined };
  });
  return { results: after, first: told, last: told };
}

/** Whether the service is certain to have taken the file from before the swap, and nothing newer. */
function isKnown(target: Target, previousFiles: PreviousFiles): boolean {
  return previousFiles.has(target) && target.state.swap?.reloadBefore === 'none';
}

/** Compares a file with the one that the service has taken before, if that is known for certain. */
async function changeOf(
  target: Target,
  previousFiles: PreviousFiles,
  context: PassContext,
): Promise<FileChange> {
  const { dest } = target.resource;
  const before = isKnown(target, previousFiles)
    ? takenContent(target, previousFiles.get(target)?.now)
    : undefined;
  const now = await fileNow(target, context);
  return { dest, before, after: now?.content };
}
