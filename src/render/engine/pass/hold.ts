import { clusterOf } from '../../../lib/index.js';
import { inSubtrees, Mirror, outermostSubtrees, textPrefix } from '../../backends/index.js';
import type { Resource } from '../../confdir/index.js';
import { ReasonError } from '../core/reasons.js';
import type { FileNow } from '../ports/files.js';
import { namesReadBy, overlaps, subtreesReadBy } from '../target/read-names.js';
import type { Target } from '../target/target.js';
import { type PassContext, warnOnce } from './context.js';

/** Whether a source's revisions continue from one process to the next, so that a lower one is older. */
export function hasHistory(origin: string): boolean {
  // A cluster's ID has no colon. The revisions of `file:…`, `redis:…` and the like start anew in each process.
  return origin !== '' && origin !== 'env' && !origin.includes(':');
}

/** Holds a file that would otherwise go back to another history, or to an earlier revision. */
export function refuseBackwards(target: Target, { mirror, pass }: PassContext): void {
  const { state, resource } = target;
  const origin = state.swap?.origin ?? state.origin;
  const revision = Math.max(state.swap?.revision ?? 0, state.applied?.revision ?? 0);
  const isOlder = hasHistory(origin) && origin === mirror.origin && mirror.revision < revision;
  if (isOlder && mirror.newest !== undefined && mirror.newest < revision) state.lostRevision = true;
  // Nothing is lost with a store that was never written to, like the one that installing the package starts.
  const wasEmpty = revision === 1 && !isMadeFromKeys(target);
  const isReplaced = origin !== mirror.origin && !wasEmpty;
  const isBehind = isOlder || (hasHistory(origin) && (isReplaced || state.lostRevision));
  target.heldByKeys = isBehind ? 'behind' : undefined;
  if (!isBehind) return;
  // Only until the file is in sync for the first time: this flag doesn't accept later changes of the source.
  if (pass.acceptSource && target.succeededAtMs === 0) {
    target.acceptSource();
    return;
  }
  const release = `confetctl render accept ${resource.dest} to accept it`;
  if (origin !== mirror.origin && clusterOf(origin) === clusterOf(mirror.origin)) {
    throw new ReasonError({
      code: 'SourceChanged',
      detail: `the store was restored from a snapshot since the file was made from its revision ${revision}; check the keys, then run ${release}`,
    });
  }
  if (origin !== mirror.origin) {
    throw new ReasonError({
      code: 'SourceChanged',
      detail: `the file was made from the keys of another cluster, ${origin}, and this one is ${mirror.origin}; check the keys, then run ${release}`,
    });
  }
  if (state.lostRevision) {
    throw new ReasonError({
      code: 'SourceChanged',
      detail: `the store or the state directory was restored or has lost data since the file was made; check the keys, then run ${release}`,
    });
  }
  throw new ReasonError({
    code: 'SourceBehind',
    detail: `source is behind: the file was made from revision ${revision}, this is ${mirror.revision}; run ${release}`,
  });
}

/** Holds a file if there are fewer keys than min_entries. */
export function refuseTooFew(target: Target, { mirror }: PassContext): void {
  const { minEntries, subtrees } = target.resource;
  const count = countEntries(mirror, target.resource, minEntries);
  if (count >= minEntries) return;
  target.heldByKeys = 'too few';
  throw new ReasonError({ code: 'TooFewKeys', count, minimum: minEntries, keys: subtrees });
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
 * Holds an existing file if the store has none of the keys that its template reads, and there is no evidence that it
 * ever had them: the data directory may have been lost, or this may be another store. Also holds it if a new
 * version of its template or resource has lost keys.
 */
export function refuseWithoutKeys(target: Target, now: FileNow | undefined, context: PassContext): void {
  if (now === undefined || !mayHold(target, context)) return;
  const { state, resource } = target;
  const loss = target.isRenewed || state.lostKeys ? lossOf(target, context.mirror) : undefined;
  if (loss !== undefined) {
    state.lostKeys = true;
    target.heldByKeys = 'none';
    throw new ReasonError({
      code: 'KeysMissing',
      detail: `the new version of its template or resource ${loss}, or run confetctl render accept ${resource.dest} to write the file without them`,
    });
  }
  const lack = isUnknown(target) ? lackOf(target, context) : undefined;
  if (lack === undefined) return;
  state.lostKeys = true;
  // Callers that wait for a key that the template may read are then notified of the hold.
  target.heldByKeys = 'none';
  const release = hasHistory(context.mirror.origin)
    ? `, or until confetctl render accept ${resource.dest}`
    : `. To write it without keys, ${acceptAdvice(resource.dest)}`;
  throw new ReasonError({
    code: 'KeysMissing',
    detail: `${lack.what}, and this daemon has no record of writing the file: it is kept until there is ${lack.until}${release}`,
  });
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

/** Records where the last render found keys, for {@link refuseAfterLoss}. */
export function recordPopulation(target: Target, { epoch, subtrees }: Population): void {
  const read = target.dependencies?.found === true ? subtreesReadBy(target) : [];
  target.epoch = epoch;
  target.state.populated = read.filter((subtree) => subtrees.includes(subtree));
}

/**
 * Holds an existing file if all of its keys, or all of one entry of `keys`, are gone, and the source hasn't seen them
 * being deleted: it was disconnected or confetd wasn't running, so the store may have lost its data.
 */
export async function refuseAfterLoss(
  target: Target,
  now: FileNow | undefined,
  population: Population,
  context: PassContext,
): Promise<void> {
  const { state, resource } = target;
  const { origin } = context.mirror;
  const isAccepted = state.origin === '' || (context.pass.acceptSource && target.succeededAtMs === 0);
  if (now === undefined || target.epoch === population.epoch || isAccepted || origin === 'env') return;
  const expected = resource.subtrees.filter(
    (subtree) => resource.absent || state.populated.includes(subtree),
  );
  const lost = expected.filter(
    (subtree) => !population.subtrees.includes(subtree) || (!resource.absent && foundNone(target)),
  );
  if (lost.length === 0 || (await wereDeleted(target, lost, context))) return;
  target.heldByKeys = 'none';
  const names = lost.map((subtree) => (textPrefix(subtree) ?? subtree) || '/').join(', ');
  throw new ReasonError({
    code: 'KeysMissing',
    detail: `its keys under ${names} are gone, but weren't seen being deleted, so ${storeOf(origin)} may have lost its data: ${resource.dest} is kept until they are back. If they were deleted on purpose, ${acceptAdvice(resource.dest)}`,
  });
}

/** Whether the store's history shows that it had keys in the subtrees when the file was made. */
async function wereDeleted(
  { state, appliedRevision }: Target,
  subtrees: readonly string[],
  { mirror, history, stopping }: PassContext,
): Promise<boolean> {
  if (!hasHistory(mirror.origin)) return false;
  // The member of this process shares its data directory with the state, so refuseBackwards notices a loss.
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

/** The name of a source in messages. */
function storeOf(origin: string): string {
  const [backend = ''] = origin.split(':');
  return hasHistory(origin) ? 'the store' : `the ${backend} backend`;
}

/** A one-shot run has no API, and a daemon without a member has one only on request. */
function acceptAdvice(dest: string): string {
  return `start confetd once with --accept-source, or run confetctl render accept ${dest} if it has --listen-client-urls`;
}

/** What suggests that the store isn't the one from which an unknown file was made. */
function lackOf(target: Target, context: PassContext): { what: string; until: string } | undefined {
  if (foundNone(target)) return { what: 'none of the keys that its template reads exists', until: 'a key' };
  if (foundOnlyOwn(target, context))
    return { what: 'its template finds only keys that this host registers', until: 'another key' };
  if (!target.state.lostKeys) return undefined;
  // The store was empty a moment ago, and is being filled.
  const empty = subtreesReadBy(target).find((subtree) => !hasEntries(context.mirror, subtree));
  return empty === undefined ? undefined : { what: `there is no key under ${empty} yet`, until: 'one' };
}

/** The settings that decide which keys a resource finds, to notice that they were changed while confetd was stopped. */
export function scopeOf({ src, prefix, subtrees }: Resource): string {
  return JSON.stringify([src, prefix, subtrees]);
}

/** Which keys of the file a new template or resource has lost, and what to check; undefined if it has lost none. */
function lossOf(target: Target, mirror: Mirror): string | undefined {
  const { state, resource, dependencies } = target;
  if (dependencies?.found === false && isMadeFromKeys(target)) {
    return foundNone(target)
      ? 'finds none of the keys that it reads: check the names of the keys'
      : 'reads no keys, although the previous one did: check that it is complete';
  }
  for (const name of namesReadBy(target)) {
    if (inSubtrees(state.read, name) && !resource.subtrees.some((subtree) => overlaps(subtree, name)))
      return `still reads ${name}, but that is no longer in its keys: check them`;
  }
  const read = subtreesReadBy(target);
  const unread = resource.subtrees.find(
    (subtree) => state.read.includes(subtree) && !read.includes(subtree) && hasEntries(mirror, subtree),
  );
  return unread && `no longer reads ${unread}: check the names of the keys, take it out of keys`;
}

/** Whether a render failed in a store without any key for it, which may be the wrong store. */
export function failedWithoutKeys(target: Target, context: PassContext): boolean {
  const isSuspect = isUnknown(target) && mayHold(target, context) && foundNone(target);
  return isSuspect && countEntries(context.mirror, target.resource, 1) === 0;
}

/** Whether this daemon has neither written the file nor been told to replace it. */
function isUnknown({ state }: Target): boolean {
  return state.applied === undefined && state.swap === undefined && !state.accepted;
}

/** Whether missing keys may hold the file. */
function mayHold(target: Target, { mirror, pass }: PassContext): boolean {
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
  const { dest, subtrees } = target.resource;
  const { origin } = context.mirror;
  const advice = hasHistory(origin)
    ? `If they were deleted by mistake, confetctl rollback restores them; confetctl render why ${dest} shows the revision that deleted them`
    : `If that is a mistake, put them into ${storeOf(origin)}; min_entries = 1 keeps a file whose keys are gone`;
  if (!foundNone(target)) {
    const emptied = subtrees.find(
      (each) => target.usedSubtrees.has(each) && !hasEntries(context.mirror, each),
    );
    if (emptied === undefined) target.warn('keys', undefined);
    else
      warnOnce(
        target,
        'keys',
        {
          code: 'KeysDeleted',
          detail: `no key under ${emptied} is left: ${dest} is written without them. ${advice}`,
        },
        context,
      );
  } else if (now !== undefined && (target.state.applied === undefined || isMadeFromKeys(target))) {
    const detail = `none of the keys that the template of ${dest} reads is left: it is written without them. ${advice}`;
    warnOnce(target, 'keys', { code: 'KeysDeleted', detail }, context);
  }
}
