import {
  cleanKey,
  combinedSubtrees,
  inSubtrees,
  type ProposedKey,
  type Snapshot,
  type Subtree,
  SubtreeSet,
  updatesOf,
  withStoreChanges,
} from '../../backends/index.ts';
import { fails } from '../../grading/index.ts';
import {
  PreviewedFile_Effect as Effect,
  type PreviewedFile,
  type RenderPreviewResponse,
} from '../../proto/generated/render.ts';
import type { Resource } from '../confdir/index.ts';
import {
  findOwnRefusal,
  mayContain,
  nearMisses,
  readSetOf,
  skippedItem,
  skippedOfChange,
  soughtPaths,
} from '../desired/index.ts';
import type { Reason } from '../model/index.ts';
import { changesetOf } from '../reconcile/index.ts';
import { encodeReason, unifiedDiff } from '../status/index.ts';
import { byDest, type ChangePreview, type Previewer, type PreviewFile } from './previewer.ts';
import { findReplacedFiles, type ReadProvenance, type ReplacedFile } from './replaced-files.ts';
import { findUnrelatedFailures, findUnrelatedTimeouts } from './unrelated-failures.ts';

export type { ProposedKey };

/** Bounds for the size of a response. */
const MAX_FILES = 50;
export const MAX_DIFF_CHARACTERS = 500_000;

const NO_CHECKS = { host: '', moreUnchecked: 0, mayReveal: false };
const MAX_ERRORS = 50;
const MAX_UNRELATED = 3;

/** For the subtrees of each file, whether the caller may read all their keys. */
export type MayRead = (files: readonly (readonly Subtree[])[]) => Promise<readonly boolean[]>;

interface ProposalDeps {
  readonly previewer: Previewer;
  /** Loads the keys at a revision; 0 stands for the newest one. */
  readonly load: (subtrees: readonly Subtree[], revision: number) => Promise<Snapshot>;
  readonly provenance: ReadProvenance;
  /** By default, the caller may read all keys. */
  readonly mayRead?: MayRead;
}

/**
 * Renders the files that may depend on `keys`, and compares those that the proposed values change with the files on disk.
 * If `changedAt` is a revision, compares the files before and after it instead, and ignores the proposed values.
 * A file whose keys the caller may not read is only counted: whether it changes would tell something about those keys.
 */
export async function previewProposedKeys(
  { previewer, load, provenance, mayRead }: ProposalDeps,
  resources: readonly Resource[],
  keys: readonly ProposedKey[],
  changedAt = 0,
): Promise<RenderPreviewResponse> {
  const written = changedAt > 0 ? [] : writtenNames(keys);
  const affected = resources.filter((resource) => dependsOn(resource, keys));
  if (affected.length === 0)
    return {
      ...NO_CHECKS,
      revision: 0,
      files: [],
      more: 0,
      hidden: 0,
      errors: [],
      unreadKeys: written,
      nearMisses: findNearMisses(written, resources, []),
    };
  const subtrees = combinedSubtrees(affected);
  const snapshot = await load(subtrees, Math.max(0, changedAt - 1));
  const changed = changedAt > 0 ? await load(subtrees, changedAt) : withKeys(snapshot, keys);
  const change = await previewer.ofChange(snapshot, changed, affected);
  const { before, after } = change;
  const isConcerned = await concernedBy(keys, change, changedAt > 0 ? undefined : provenance);
  const hidden = mayRead === undefined ? [] : await findUnreadable(filesOf(change), mayRead);
  const hiddenDests = new Set(hidden.map(({ dest }) => dest));
  const isRendered = (file: Resource) => !hiddenDests.has(file.dest) && isConcerned(file);
  // Groups are ignored, so that each file is reported with its own problem only. Without the disk, every diff would
  // count as private.
  const options = { disk: true, ignoreGroups: true };
  const rendered = await before.render(isRendered, options);
  const oldFiles = byDest(withoutUnremovedItems(rendered, change, { isPast: changedAt > 0 }));
  const newFiles = byDest(await after.render(isRendered, options));
  const replaced = changedAt > 0 ? undefined : await findReplacedFiles(oldFiles, newFiles, keys, provenance);
  const compared = [...new Set([...newFiles.keys(), ...oldFiles.keys()])].flatMap(
    (dest) => compareFiles(oldFiles.get(dest), newFiles.get(dest), replaced?.get(dest), written) ?? [],
  );
  const unrelated = await findUnrelatedFailures(compared, oldFiles, newFiles, keys, provenance);
  const { listed, unreadKeys } = withoutUnrelated(compared, unrelated, newFiles, written);
  const files: PreviewedFile[] = [];
  let more = 0;
  let remainingCharacters = MAX_DIFF_CHARACTERS;
  for (const file of listed) {
    remainingCharacters -= file.diff?.length ?? 0;
    if (files.length < MAX_FILES && remainingCharacters >= 0) files.push(file);
    else more++;
  }
  return {
    ...NO_CHECKS,
    revision: snapshot.revision,
    files,
    more,
    hidden: countAffected(hidden, keys, change),
    errors: withSkippedItems(after.errors, affected, written),
    unreadKeys: namesOutside(hidden, unreadKeys),
    nearMisses: findNearMisses(unreadKeys, resources, newFiles.values()),
  };
}

export function dependsOn({ subtrees }: Pick<Resource, 'subtrees'>, keys: readonly ProposedKey[]): boolean {
  return keys.some(({ key }) => inSubtrees(subtrees, key));
}

/** The files before or after a change, with one for each item of a `for_each`. */
export function filesOf({ before, after }: ChangePreview): readonly Resource[] {
  return [...new Map([...before.resources, ...after.resources].map((one) => [one.dest, one])).values()];
}

export async function findUnreadable<File extends Pick<Resource, 'subtrees'>>(
  files: readonly File[],
  mayRead: MayRead,
): Promise<readonly File[]> {
  const isReadable = await mayRead(files.map(({ subtrees }) => subtrees));
  return files.filter((_file, index) => isReadable[index] !== true);
}

/** Counts those of the files that the keys may change. */
export function countAffected(
  files: readonly Resource[],
  keys: readonly ProposedKey[],
  { before, after }: ChangePreview,
): number {
  // An item may come and go by a key that its template doesn't read.
  const comesOrGoes = new Set(comingOrGoing(before.resources, after.resources).map(({ dest }) => dest));
  return files.filter((one) => dependsOn(one, keys) || comesOrGoes.has(one.dest)).length;
}

/**
 * Selects the files that come or go with a change, that may read one of its keys, or whose `for_each` item has one, and the
 * rest of their `[[group]]`s. With `provenance`, leaves out those of {@link findUnrelatedTimeouts}.
 */
export async function concernedBy(
  keys: readonly ProposedKey[],
  change: ChangePreview,
  provenance: ProposalDeps['provenance'] | undefined,
): Promise<(file: Resource) => boolean> {
  const { before, after, names } = change;
  const subtreesOf = ({ subtrees, prefix, item }: Resource) =>
    item === undefined ? subtrees : [...subtrees, prefix + item.key];
  const all = new SubtreeSet(after.resources.flatMap(subtreesOf));
  const withKey = new Set(
    [...names, ...keys.map(({ key }) => cleanKey(key))].flatMap((name) => all.containing(name)),
  );
  const files = [
    ...after.resources.filter((file) => subtreesOf(file).some((subtree) => withKey.has(subtree))),
    ...comingOrGoing(before.resources, after.resources),
  ];
  const changesets = new Set(files.map(changesetOf));
  const timedOut = provenance && (await findUnrelatedTimeouts(files, keys, provenance));
  return (file) => changesets.has(changesetOf(file)) && !timedOut?.has(file.dest);
}

/** The files whose destinations are in only one of the lists. */
function comingOrGoing(before: readonly Resource[], after: readonly Resource[]): readonly Resource[] {
  const files = new Map(before.map((file) => [file.dest, file]));
  for (const file of after) if (!files.delete(file.dest)) files.set(file.dest, file);
  return [...files.values()];
}

/** Leaves out the deleted items whose files would be kept, or which have no file to remove, as after a failed check. */
export function withoutUnremovedItems(
  files: readonly PreviewFile[],
  { after, pruned }: ChangePreview,
  { isPast = false } = {},
): readonly PreviewFile[] {
  const remaining = new Set(after.resources.map(({ dest }) => dest));
  return files.filter(({ resource: { dest }, observed }) => {
    // The disk doesn't tell which files there were before a past change.
    const mayHaveFile = isPast || observed === undefined || observed.file !== undefined;
    return remaining.has(dest) || (pruned.has(dest) && mayHaveFile);
  });
}

/** The names of the keys that would get a value. */
export function writtenNames(keys: readonly ProposedKey[]): string[] {
  return keys.flatMap(({ key, value }) => (value === undefined ? [] : cleanKey(key)));
}

/** Adds an error for each of the names that a `for_each` would skip, and bounds their number. */
export function withSkippedItems(
  errors: readonly string[],
  declared: readonly Resource[],
  names: readonly string[],
): string[] {
  const parents = declared.filter(({ forEach }) => forEach !== undefined);
  const skipped = parents.flatMap((parent) =>
    names.flatMap((name) => skippedItem(parent, name)?.message ?? []),
  );
  return [...new Set([...errors, ...skipped])].slice(0, MAX_ERRORS);
}

/** Those of the names that are in the subtrees of none of these files or hooks. */
export function namesOutside(
  readers: readonly Pick<Resource, 'subtrees'>[],
  names: readonly string[],
): string[] {
  const subtrees = combinedSubtrees(readers);
  return names.filter((name) => !inSubtrees(subtrees, name));
}

/**
 * Leaves out the `unrelated` failures, and finds the `written` names that no other file reads. A few failures that may
 * hide the use of such a name stay listed, as unchanged files with their problems.
 */
export function withoutUnrelated(
  compared: readonly PreviewedFile[],
  unrelated: ReadonlySet<string>,
  newFiles: ReadonlyMap<string, PreviewFile>,
  written: readonly string[],
): { readonly listed: readonly PreviewedFile[]; readonly unreadKeys: string[] } {
  const rendered = [...newFiles.values()];
  const unreadKeys = unreadNames(
    written,
    rendered.filter(({ resource }) => !unrelated.has(resource.dest)),
  );
  const mentioned = rendered
    .filter(
      ({ resource }) => unrelated.has(resource.dest) && unreadKeys.some((name) => mayContain(resource, name)),
    )
    .slice(0, MAX_UNRELATED)
    .map(({ resource }) => resource.dest);
  const listed = compared.flatMap((file) => {
    if (!unrelated.has(file.dest)) return file;
    return mentioned.includes(file.dest)
      ? { ...file, effect: Effect.UNCHANGED, warnings: [], note: undefined }
      : [];
  });
  return { listed, unreadKeys };
}

/** The near misses among the `unread` names. A resource that can't see them isn't rendered, so its `keys` are compared. */
export function findNearMisses(
  unread: readonly string[],
  declared: readonly Resource[],
  rendered: Iterable<PreviewFile>,
): string[] {
  function* paths(): Generator<string> {
    for (const { subtrees } of declared)
      if (!unread.some((name) => inSubtrees(subtrees, name))) yield* subtrees;
    for (const { resource, dependencies } of rendered)
      yield* soughtPaths(resource, dependencies && readSetOf(resource.prefix, dependencies));
  }
  return nearMisses(unread, paths());
}

/** Those of the names that no file reads. A file that can't be rendered may read all of its `keys`. */
export function unreadNames(names: readonly string[], files: readonly PreviewFile[]): string[] {
  const unread = new Set(names);
  for (const { resource, uses, failure } of files) {
    const lookups = failure === undefined ? uses : undefined;
    if (resource.item !== undefined) unread.delete(resource.prefix + resource.item.key);
    for (const name of unread)
      if (lookups?.reads(name) ?? inSubtrees(resource.subtrees, name)) unread.delete(name);
  }
  return [...unread];
}

export function withKeys(snapshot: Snapshot, keys: readonly ProposedKey[]): Snapshot {
  return withStoreChanges(snapshot, updatesOf(keys));
}

/**
 * Returns undefined if the file's render stays the same, unless it skips one of the `written` names, or reads one and has a warning.
 * The diff begins with the `replaced` file if there is one, and otherwise with the render `before` the change.
 */
export function compareFiles(
  before: PreviewFile | undefined,
  after: PreviewFile | undefined,
  replaced: ReplacedFile | undefined,
  written: readonly string[],
  reveals = false,
): PreviewedFile | undefined {
  const file = after ?? before;
  if (file === undefined) return undefined;
  const { dest } = file.resource;
  const subtrees = [...file.resource.subtrees];
  // A file that can't be rendered at present has nothing to compare with.
  const isKnown = before === undefined || before.failure === undefined;
  const diffIsPrivate = (isKnown && before?.isPrivate === true) || after?.isPrivate === true;
  const sensitive =
    !reveals && (file.isSensitive || before?.isSensitive === true || replaced?.isSensitive === true);
  const warning = after && skippedOfChange(after.skipped, written);
  const skipped = warning && encodeReason(warning, { dest });
  const note = after?.warnings.find(({ isExpected }) => isExpected)?.message;
  // `skipped` has the skipped values of this change. Those of others don't concern it.
  const warnings = (after?.warnings ?? [])
    .filter(({ code }) => code !== 'KeysSkipped')
    .filter((reason) => !reason.isExpected && fails({ reason }, 'check', { strict: true }))
    .flatMap(({ message, messageFor }) => (messageFor === undefined ? message : (messageFor(written) ?? [])));
  const common = {
    dest,
    subtrees,
    diffIsPrivate,
    diffIsForeign: replaced?.isForeign === true,
    overwritesEdit: false,
    sensitive,
    skipped,
    warnings,
    note,
    check: undefined,
  };
  const { failure, blocked, content } = after ?? {};
  const withProblem = (reason: Reason) => ({ ...common, problem: encodeReason(reason, { dest }) });
  if (failure !== undefined) {
    const trial = after?.trial?.();
    if (failure.code !== 'TemplateFailed' || !trial?.refused.length || before?.content !== undefined)
      return { ...withProblem(failure), effect: Effect.FAILED, diff: '' };
    // The file's own error is about its first refused value, which may be somebody else's.
    const detail = findOwnRefusal(before?.trial?.(), trial, written, sensitive);
    return detail === undefined
      ? { ...withProblem(failure), effect: Effect.UNCHANGED, diff: '' }
      : { ...withProblem({ ...failure, detail }), effect: Effect.FAILED, diff: '' };
  }
  const overwritesEdit = replaced?.hasEdit === true;
  const isSame =
    before?.content === undefined ? content === undefined : content?.equals(before.content) === true;
  if (isKnown && isSame && !overwritesEdit) {
    const isListed =
      skipped !== undefined ||
      ((warnings.length > 0 || note !== undefined) && written.some((name) => file.dependencies?.reads(name)));
    return isListed ? { ...common, effect: Effect.UNCHANGED, problem: undefined, diff: '' } : undefined;
  }
  const oldContent = (replaced ?? before)?.content;
  const diff =
    (isKnown || replaced !== undefined) && !sensitive ? unifiedDiff(dest, oldContent, content) : '';
  if (blocked !== undefined) return { ...withProblem(blocked), effect: Effect.BLOCKED, diff };
  const isNew = (replaced === undefined ? before : replaced.content) === undefined;
  const isOnDisk = content !== undefined && replaced?.content?.equals(content) === true;
  if (isOnDisk) return { ...common, effect: Effect.UNCHANGED, problem: undefined, diff: '' };
  const effect = content === undefined ? Effect.REMOVED : isNew ? Effect.NEW : Effect.CHANGED;
  return { ...common, effect, overwritesEdit, problem: undefined, diff };
}
