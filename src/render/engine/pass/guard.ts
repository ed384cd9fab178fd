/** Collects the inputs of the guards in `core/guards.ts`, and records their verdicts with the file. */

import { Mirror, outermostSubtrees, textPrefix } from '../../backends/index.js';
import type { Resource } from '../../confdir/index.js';
import {
  absentKeys,
  backendOf,
  hasHistory,
  isRevisionLost,
  type KeyUse,
  keysMissing,
  sourceBehind,
  sourceChanged,
  tooFewKeys,
  unusedKeys,
} from '../core/guards.js';
import { type GuardReason, ReasonError, type Warning } from '../core/reasons.js';
import type { FileNow } from '../disk/files.js';
import { directoriesListedBy, subtreesReadBy } from '../target/read-names.js';
import type { Subject, Target } from '../target/target.js';
import { type PassContext, warnOnce } from './context.js';

/** Ends the reconciliation of a file if a guard has returned a reason. */
export function enforce(reason: GuardReason | undefined): void {
  if (reason !== undefined) throw new ReasonError(reason);
}

/** Blocks a file that would otherwise go back to another history, or to an earlier revision. */
export function guardSource(
  target: Target,
  { mirror, pass }: PassContext,
  changedWhileStopped = false,
): void {
  const { state } = target;
  const file = {
    origin: state.swap?.origin ?? state.origin,
    revision: Math.max(state.swap?.revision ?? 0, state.applied?.revision ?? 0),
    madeFromKeys: isMadeFromKeys(target),
  };
  const input = { file, source: mirror, lostRevision: state.lostRevision, changedWhileStopped };
  state.lostRevision ||= isRevisionLost(input);
  const reason = sourceChanged(input) ?? sourceBehind(input);
  target.heldByKeys = reason && 'behind';
  // Only until the file is in sync for the first time: this flag doesn't accept later changes of the source.
  if (reason !== undefined && pass.acceptSource && target.succeededAtMs === 0) target.acceptSource();
  else enforce(reason);
}

/** Blocks a file if there are fewer keys than min_entries. */
export function guardCount(target: Target, { mirror }: PassContext): void {
  const { resource } = target;
  const { minEntries, subtrees } = resource;
  const reason = tooFewKeys({ count: countEntries(mirror, resource, minEntries), minEntries, subtrees });
  if (reason !== undefined) target.heldByKeys = 'too few';
  enforce(reason);
}

/** Counts the keys that a template may see, up to `enough`. */
export function countEntries(
  mirror: Mirror,
  { subtrees }: Pick<Resource, 'subtrees'>,
  enough: number,
): number {
  let count = 0;
  for (const subtree of outermostSubtrees(subtrees)) {
    if (count >= enough) break;
    if (subtree !== '' && mirror.get(subtree) !== undefined) count++;
    mirror.scan(subtree === '' ? '' : (textPrefix(subtree) ?? `${subtree}/`), () => ++count < enough);
  }
  return count;
}

/**
 * The entries of a resource's `keys` that have keys. Taken before a render, because the mirror may change during it.
 */
export interface Population {
  readonly epoch: number;
  readonly subtrees: readonly string[];
}

export function populationOf(mirror: Mirror, { subtrees }: Resource): Population {
  return { epoch: mirror.epoch, subtrees: subtrees.filter((subtree) => hasEntries(mirror, subtree)) };
}

/** Records where the last render found keys, for {@link vanishedEntries}. */
export function recordPopulation(target: Target, { epoch, subtrees }: Population): void {
  const read = target.dependencies?.found === true ? subtreesReadBy(target) : [];
  target.epoch = epoch;
  target.state.populated = read.filter((subtree) => subtrees.includes(subtree));
}

/** Blocks an existing file that would lose its keys, unless they were deleted. */
export async function guardKeys(target: Target, population: Population, context: PassContext): Promise<void> {
  const { state } = target;
  const isEdited = mayLackKeys(target, context) && (target.isRenewed || state.lostKeys);
  const isTakeover = mayLackKeys(target, context) && isUnknown(target);
  const use = isEdited || isTakeover ? keyUseOf(target, population, context) : undefined;
  const reason = keysMissing({
    origin: context.mirror.origin,
    edit: use && isEdited ? { use, madeFromKeys: isMadeFromKeys(target), read: state.read } : undefined,
    takeover: use && isTakeover ? { use, wasBlocked: state.lostKeys } : undefined,
    vanished: await vanishedEntries(target, population, context),
  });
  if (reason === undefined) return;
  // The next start can find vanished keys again, but it can't know of an edit, or that the store was empty.
  state.lostKeys ||= reason.kind !== 'vanished';
  // Callers that wait for a key that the template may read are then notified.
  target.heldByKeys = 'none';
  // A name without a leading slash isn't that of a key: it may be a value that the template has passed by mistake.
  const redact = context.sensitivity.outputRedactor([target.resource]);
  const keys = reason.keys.map((name) => (use?.relative.includes(name) === true ? redact(name) : name));
  throw new ReasonError({ ...reason, keys });
}

/**
 * Warns of entries of `keys` that an edit has left unused, or that have no key yet when a blocked file is taken over.
 * Must be called before the record is updated. Each warning lasts until its cause is gone, or until a restart.
 */
export function warnOfEntries(target: Target, population: Population, context: PassContext): void {
  const { state, resource, suspectEntries } = target;
  const read = [...suspectEntries.unused, ...(target.isRenewed || state.lostKeys ? state.read : [])];
  const expected = isUnknown(target) && state.lostKeys ? resource.subtrees : suspectEntries.absent;
  if (resource.absent || read.length + expected.length === 0) return;
  const use = keyUseOf(target, population, context);
  const [unused, absent] = [unusedKeys(use, read), absentKeys(use, expected)];
  target.suspectEntries = { unused: unused?.keys ?? [], absent: absent?.keys ?? [] };
  setWarning(target, 'unused keys', unused, context);
  setWarning(target, 'absent keys', absent, context);
}

/** Sets the warning on a subject, or clears it. */
export function setWarning(
  target: Target,
  subject: Subject,
  warning: Warning | undefined,
  context: PassContext,
): void {
  if (warning === undefined) target.warn(subject, undefined);
  else warnOnce(target, subject, warning, context);
}

function keyUseOf(target: Target, population: Population, context: PassContext): KeyUse {
  const { resource, dependencies } = target;
  let found: KeyUse['found'] = dependencies?.found === true ? 'some' : 'none';
  if (isUnknown(target) && foundOnlyOwn(target, context)) found = 'own';
  return {
    subtrees: resource.subtrees,
    populated: population.subtrees,
    named: [...(dependencies?.keys ?? [])],
    listed: [...directoriesListedBy(target)],
    relative: [...(dependencies?.relative ?? [])],
    found,
  };
}

/**
 * The entries of `keys` whose keys are gone, although the source hasn't seen them being deleted: it was disconnected or
 * confetd wasn't running, so the store may have lost its data.
 */
async function vanishedEntries(
  target: Target,
  population: Population,
  context: PassContext,
): Promise<readonly string[]> {
  const { state, resource } = target;
  const isAccepted = state.origin === '' || (context.pass.acceptSource && target.succeededAtMs === 0);
  if (target.epoch === population.epoch || isAccepted || context.mirror.origin === 'env') return [];
  const expected = resource.subtrees.filter(
    (subtree) => resource.absent || state.populated.includes(subtree),
  );
  const lost = expected.filter(
    (subtree) => !population.subtrees.includes(subtree) || (!resource.absent && foundNone(target)),
  );
  if (lost.length === 0 || (await wereDeleted(target, lost, context))) return [];
  return lost.map((subtree) => (textPrefix(subtree) ?? subtree) || '/');
}

/** Whether the store's history shows that it had keys in the subtrees when the file was made. */
async function wereDeleted(
  { state, appliedRevision }: Target,
  subtrees: readonly string[],
  { mirror, history, stopping }: PassContext,
): Promise<boolean> {
  if (!hasHistory(mirror.origin)) return false;
  // The member of this process shares its data directory with the state, so guardSource notices a loss.
  if (history === undefined) return true;
  try {
    const revision = appliedRevision || (state.applied?.revision ?? mirror.revision);
    const past = new Mirror(await history.loadAt(subtrees, revision, stopping));
    return subtrees.every((subtree) => hasEntries(past, subtree));
  } catch {
    // The revision is compacted, or the store can't be reached.
    return false;
  }
}

/** The settings that decide which keys a resource finds, to notice that they were changed while confetd was stopped. */
export function scopeOf({ src, prefix, subtrees }: Resource): string {
  return JSON.stringify([src, prefix, subtrees]);
}

/** Whether a render failed in a store without any key for it, which may be the wrong store. */
export function failedWithoutKeys(target: Target, context: PassContext): boolean {
  const isSuspect = isUnknown(target) && mayLackKeys(target, context) && foundNone(target);
  return isSuspect && countEntries(context.mirror, target.resource, 1) === 0;
}

/** Whether this daemon has neither written the file nor been told to replace it. */
function isUnknown({ state }: Target): boolean {
  return state.applied === undefined && state.swap === undefined && !state.accepted;
}

/** Whether missing keys may block the file. */
function mayLackKeys(target: Target, { mirror, pass }: PassContext): boolean {
  if (!pass.holdsWithoutKeys || pass.acceptSource || target.resource.absent) return false;
  // The environment isn't a store that could be lost.
  return mirror.origin !== 'env';
}

/** Whether the last render found keys, but only those that this host registers. */
function foundOnlyOwn({ dependencies }: Target, { mirror, ownKeys }: PassContext): boolean {
  if (!dependencies?.found || ![...ownKeys].some((key) => dependencies.isAffectedBy(key))) return false;
  return mirror.withPrefix('').every(({ key }) => ownKeys.has(key) || !dependencies.isAffectedBy(key));
}

/** Whether the template reads keys and its last render found none of them. */
function foundNone({ dependencies }: Target): boolean {
  if (dependencies === undefined || dependencies.found) return false;
  const { keys, directories, patterns } = dependencies;
  return keys.size > 0 || directories.size > 0 || [...patterns].length > 0;
}

/** Whether the current file is known to contain keys. After a crash during a swap, it may be either text. */
function isMadeFromKeys({ state }: Target): boolean {
  return state.madeFromKeys || state.swap?.madeFromKeys === true;
}

/** Remembers which of several entries of `keys` have keys, to notice when the last one of an entry is deleted. */
export function noteUsedSubtrees(
  { resource: { subtrees }, usedSubtrees }: Target,
  { mirror }: PassContext,
): void {
  if (subtrees.length < 2) return;
  for (const subtree of subtrees) if (hasEntries(mirror, subtree)) usedSubtrees.add(subtree);
}

function hasEntries(mirror: Mirror, subtree: string): boolean {
  return countEntries(mirror, { subtrees: [subtree] }, 1) > 0;
}

/** Warns once if a file is about to be replaced after the last of its keys, or of one entry of `keys`, was deleted. */
export function warnWithoutKeys(target: Target, now: FileNow | undefined, context: PassContext): void {
  const warning = { code: 'KeysDeleted', backend: backendOf(context.mirror.origin) } as const;
  if (!foundNone(target)) {
    const emptied = target.resource.subtrees.find(
      (each) => target.usedSubtrees.has(each) && !hasEntries(context.mirror, each),
    );
    setWarning(target, 'keys', emptied === undefined ? undefined : { ...warning, keys: [emptied] }, context);
  } else if (now !== undefined && (target.state.applied === undefined || isMadeFromKeys(target)))
    setWarning(target, 'keys', { ...warning, keys: [] }, context);
}
