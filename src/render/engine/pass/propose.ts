import { messageOf } from '../../../lib/index.js';
import { isLogged } from '../../../lib/io/index.js';
import { modified } from '../core/guards.js';
import { ReasonError, reasonOf } from '../core/reasons.js';
import { stateOf } from '../core/status.js';
import { reloaderOf } from '../schedule/owed-reload.js';
import type { Due } from '../target/due.js';
import { excerptOf } from '../target/excerpt.js';
import type { PassOutcome } from '../target/history.js';
import { subtreesReadBy } from '../target/read-names.js';
import type { DestinationState } from '../target/record.js';
import type { Target } from '../target/target.js';
import { askedAttributes, differences, fileNow, type Look, reasonToKeep } from './compare.js';
import type { PassContext } from './context.js';
import { countLines } from './count-lines.js';
import { type Draft, warnIfUnsteady, warnOfSkippedKeys } from './draft.js';
import { countDrift, forgetOtherWriter, guardOldCopy, isDrift } from './drift.js';
import { examine } from './examine.js';
import {
  enforce,
  failedWithoutKeys,
  guardKeys,
  noteUsedSubtrees,
  type Population,
  populationOf,
  recordPopulation,
  scopeOf,
  warnOfEntries,
  warnWithoutKeys,
} from './guard.js';
import { checkBackups } from './replace/backup.js';
import { type Result, resultOf } from './result.js';
import { reportRetainedKeys, withRetainedKeys } from './retained-keys.js';

/** The planned change of a file that doesn't match the keys. Nothing has been written yet. */
export interface Proposal {
  readonly target: Target;
  readonly due: Due;
  readonly draft: Draft;
  readonly look: Look;
  /** The file had been edited by hand. */
  readonly drift: boolean;
}

export function isProposal(one: Proposal | Result): one is Proposal {
  return 'draft' in one;
}

/** Leaves a file as it is. */
export function leave(
  { target, due, draft, look }: Proposal,
  status: PassOutcome,
  more: Partial<Pick<Result, 'reason' | 'postponedMs'>>,
): Result {
  target.present = look.now !== undefined;
  return resultOf(target, due, status, { revision: draft.revision, ...more });
}

/**
 * Renders, validates and compares. Never rejects: if there is nothing to do, or nothing can be done, it returns a
 * result. `isNewItem`: there is no saved state for this file, but there is for others of its `for_each`.
 */
export async function propose(
  target: Target,
  due: Due,
  isNewItem: boolean,
  shared: PassContext,
): Promise<Proposal | Result> {
  const context = withRetainedKeys(target, shared);
  const { resource } = target;
  const { dest } = resource;
  const { log } = context.deps;
  let revision = 0;
  let found: Look | undefined;
  const { lostRevision, lostKeys } = target.state;
  target.present = false;
  target.fileVersion = undefined;
  try {
    enforce(context.pauses.reason(dest));
    const population = populationOf(context.mirror, resource);
    const { draft, look, obstacle } = await examine(target, context, { touched: due.cause !== undefined });
    revision = draft?.revision ?? 0;
    warnOfSkippedKeys(target, draft, context);
    if (draft === undefined || look === undefined) throw obstacle;
    found = look;
    reportRetainedKeys(target, context);
    target.isPrivate ||= target.inputs.isPrivate;
    const isSensitive = context.sensitivity.isSensitive(resource);
    checkBackups(target, context);
    noteUsedSubtrees(target, context);
    warnIfUnsteady(target, context);
    const stays = reasonToKeep(target, found);
    if (stays !== undefined) {
      log.warn({ dest, resource: resource.name }, `${dest} is no longer wanted, but stays: ${stays}`);
      return resultOf(target, due, 'in sync', { revision });
    }
    const level = context.pass.logsDifferences ? 'info' : 'debug';
    const mayBeShown = isLogged(log, level) || resource.onDrift === 'report';
    const differing = differences(dest, found, draft, mayBeShown && !isSensitive);
    if (differing.length === 0) {
      log.debug({ dest }, `Target config ${dest} in sync`);
      forgetOtherWriter(target, context);
      warnOfEntries(target, population, context);
      await settleInSync(target, draft, population, isNewItem, context);
      target.fileVersion = found.version;
      return resultOf(target, due, 'in sync', { revision });
    }
    await guardOldCopy(target, found, context);
    if (found.now !== undefined) await guardKeys(target, population, context);
    warnOfEntries(target, population, context);
    recordPopulation(target, population);
    target.state.lostKeys = false;
    const drift = isDrift(target, draft);
    if (drift) countDrift(target, found, context);
    const edited = modified({ isDrift: drift, onDrift: resource.onDrift, differences: differing });
    if (edited !== undefined) {
      target.fileVersion = found.version;
      target.excerpt = excerptOf(found.now?.content, draft.content, isSensitive);
      throw new ReasonError(edited);
    }
    for (const difference of differing) log[level]({ dest }, difference);
    const counts = countLines(found.now?.content, draft.content);
    target.lines = counts && { ...counts, revision };
    target.excerpt = excerptOf(found.now?.content, draft.content, isSensitive);
    log[level]({ dest, resource: resource.name }, `Target config ${dest} out of sync`);
    warnWithoutKeys(target, found.now, context);
    return { target, due, draft, look: found, drift };
  } catch (error) {
    const reason = reasonOf(error);
    const isBlocked = stateOf(reason) !== 'Failed';
    const status = context.stopping.aborted ? 'stopped' : isBlocked ? 'held' : 'failed';
    if (isBlocked || failedWithoutKeys(target, context)) {
      const now = found === undefined ? await fileNow(target, context) : found.now;
      target.present = now !== undefined;
    }
    const isNews = (target.state.lostRevision && !lostRevision) || (target.state.lostKeys && !lostKeys);
    if (isNews) await saveLatch(target, { lostRevision, lostKeys }, context);
    return resultOf(target, due, status, { reason, revision });
  }
}

/** Saved because the reason can't be seen at the next start: the store may have passed the lost revision by then. */
async function saveLatch(
  { state, resource: { dest } }: Target,
  before: Pick<DestinationState, 'lostRevision' | 'lostKeys'>,
  { states, deps }: PassContext,
): Promise<void> {
  try {
    await states.save(state);
  } catch (error) {
    // The next pass notices it again, and saves it.
    Object.assign(state, before);
    deps.log.warn({ dest }, `can't save the state of ${dest}: ${messageOf(error)}`);
  }
}

/** Called if the file already has the wanted content. A reload may still be due for it. */
async function settleInSync(
  target: Target,
  draft: Draft,
  population: Population,
  isNewItem: boolean,
  { pass, states }: PassContext,
): Promise<void> {
  const { state, resource } = target;
  target.isRenewed = false;
  const { populated } = state;
  recordPopulation(target, population);
  if (state.swap !== undefined) {
    state.lostKeys = false;
    // The swap was recorded before a crash. It is verified like any other, but as a swap to the present content.
    state.swap = { ...state.swap, ...draft.stamp, origin: draft.origin, madeFromKeys: draft.madeFromKeys };
    return;
  }
  const asked = askedAttributes(resource);
  const scope = scopeOf(resource);
  const read = subtreesReadBy(target);
  if (
    !state.lostKeys &&
    state.madeFromKeys === draft.madeFromKeys &&
    state.applied?.sha256 === draft.stamp.sha256 &&
    state.origin === draft.origin &&
    state.asked === asked &&
    state.scope === scope &&
    state.read.join() === read.join() &&
    state.populated.join() === populated.join() &&
    state.item?.key === resource.item?.key &&
    state.item?.of === resource.item?.of
  ) {
    return;
  }
  // Another host that mounts the same file system has written the file, so the service here has read the previous
  // text.
  const isNews = state.applied === undefined ? isNewItem : state.applied.sha256 !== draft.stamp.sha256;
  if (isNews && reloaderOf(resource) !== undefined && !pass.syncOnly) {
    state.reload = 'pending';
    state.cutOff = undefined;
  }
  state.lostKeys = false;
  state.madeFromKeys = draft.madeFromKeys;
  state.applied = draft.stamp;
  state.origin = draft.origin;
  state.asked = asked;
  state.scope = scope;
  state.read = read;
  state.item = resource.item;
  await states.save(state);
}
