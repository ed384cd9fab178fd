/** Describes the files of a reload group, and what has become of their change, in the terms of `rollout-slots.ts`. */
import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { dataSubtrees, type Mirror } from '../../../backends/index.ts';
import {
  type Health,
  type Probe,
  probesTimeoutMs,
  type ServiceSpec,
  slowProofTimeoutMs,
} from '../../../services/index.ts';
import type { Resource, Rollout } from '../../confdir/index.ts';
import {
  attributesOf,
  combineUndos,
  type Expansion,
  type ManagedFile,
  scopeOf,
} from '../../desired/index.ts';
import {
  activationWarning,
  backendWarning,
  describeReason,
  destsOf,
  type FileVersion,
  failsWithoutChange,
  isNotInEffect,
  type Reason,
  type Reload,
  type Result,
  stateOf,
  type Warning,
} from '../../model/index.ts';
import type { Change } from '../change.ts';
import type { GroupFiles } from '../group-files.ts';
import type { Content, Digests, SlotOutcome, SlotRequest } from './rollout-slots.ts';

/** Time until the files are replaced, apart from their checks. */
const STAGING_MS = 30_000;
const DIGEST_LENGTH = 16;

/** Changes that are ready to be staged, and the keys that they were rendered from. */
export interface PlannedChange {
  readonly changes: readonly Change[];
  readonly keys: Mirror;
  readonly spec: ServiceSpec;
  readonly probes: readonly Probe[];
  readonly health: Health['status'];
}

/** The revision of the newest change of a key that a file was rendered from. Deletions before the start aren't known. */
type NewestChange = (file: ManagedFile) => number;

/** How long after the request the files may still be swapped. Later, another host may get the slot too early. */
export function swapWithinMs(resources: readonly Resource[]): number {
  return STAGING_MS + Math.max(...resources.map(({ checkTimeoutMs }) => checkTimeoutMs));
}

export function slotRequest(
  { name, parallel, healthyForMs }: Rollout,
  managedFiles: GroupFiles,
  { changes, keys, spec, probes, health }: PlannedChange,
  expansion: Pick<Expansion, 'changedRevision'>,
): Omit<SlotRequest, 'service' | 'isReadOnly'> {
  const { resources } = managedFiles;
  const files = changes.map(({ file }) => file);
  // Whether an item exists depends on keys that its file may not read.
  const roots = files.filter(comesOrGoes).flatMap(({ resource }) => resource.pattern?.root ?? []);
  const subtrees = [...new Set([...files.flatMap(({ resource }) => resource.subtrees), ...roots])];
  const newestChange: NewestChange = (file) => {
    const ofItems = comesOrGoes(file) ? expansion.changedRevision(file.resource.item?.of ?? '') : 0;
    const { renderer, changedRevision } = file;
    return Math.max(renderer.dependencies?.newest ?? 0, changedRevision, Math.min(ofItems, keys.revision));
  };
  const longest = (ms: (resource: Resource) => number): number => Math.max(...resources.map(ms));
  const proofMs = spec.proofTimeoutMs + (slowProofTimeoutMs(spec) ?? 0);
  const activationMs = spec.reloadTimeoutMs + proofMs + 2 * probesTimeoutMs(probes);
  const isNew = !managedFiles.hasApplied();
  const canTest = health !== 'stopped';
  return {
    rollout: name,
    revision: files.reduce((newest, file) => Math.max(newest, newestChange(file)), 0),
    observedRevision: keys.revision,
    watchedSince: keys.since,
    subtrees,
    keyCount: countStoredKeys(keys, subtrees),
    hasKeyChange: files.some((file) => newestChange(file) > (file.record.value.applied?.revision ?? 0)),
    ...digestsOf(managedFiles),
    edits: editsOf(files, managedFiles),
    previous: health === 'crashed' ? undefined : previousContent(changes, managedFiles, keys, newestChange),
    isNew,
    isInUse: !isNew || (canTest && changes.some(({ observed }) => observed.file !== undefined)),
    canTest,
    spreadMs: longest(({ reloadSplayMs, minReloadIntervalMs = 0 }) => reloadSplayMs + minReloadIntervalMs),
    parallel,
    // The service may have to load two configurations: the new one, and then the previous one.
    limitMs:
      swapWithinMs(resources) +
      longest(({ verifyTimeoutMs }) => verifyTimeoutMs) +
      2 * activationMs +
      healthyForMs,
  };
}

/**
 * `results` are those of the changes that the slot was acquired for. An unverified change stays in place, but fails:
 * nothing shows that it is safe for the other hosts. So does a change after which the service was stopped.
 */
export function slotOutcome(
  results: readonly Result[],
  reload: Reload | undefined,
  isEphemeral: boolean,
): SlotOutcome {
  const stop = reload?.result.stop;
  const failures = results.flatMap((result) =>
    'reason' in result && stateOf(result.reason) === 'Failed' ? result : [],
  );
  // A stop that still lasts leaves the files not in effect. It excuses no other failure, such as that before a rollback.
  const mayBeLeaving =
    isEphemeral && stop === 'clean' && failures.every(({ reason }) => reason.code === 'NotInEffect');
  const failed = (dest: string, reason: Reason | Warning): SlotOutcome => ({
    type: 'failed',
    reason: `${dest}: ${describeReason(reason, dest)}`,
    dests: destsOf(results),
    isInPlace: ['Unverified', 'NotRunning', 'BackendDown'].includes(reason.code) || isNotInEffect(reason),
    ...(mayBeLeaving && { mayBeLeaving }),
  });
  const [failure] = failures;
  if (failure !== undefined) return failed(failure.dest, failure.reason);
  const written = results.filter(({ type }) => type === 'written');
  const [first] = written;
  if (first === undefined) return { type: 'unchanged' };
  const warning = reload && activationWarning(reload.reloader, reload.result, reload.probeWarning);
  // The other warning is `NotRunning`: the files were written, but a service that was down already has tested nothing.
  if (warning !== undefined)
    return warning.code === 'Unverified' || stop !== undefined
      ? failed(first.dest, warning)
      : { type: 'untested' };
  const unproven = reload && backendWarning(reload.reloader, reload.result.unprovenBackends ?? []);
  if (unproven !== undefined) return failed(first.dest, unproven);
  // A pass would end the halt that an earlier change has caused, and give that change to the other hosts.
  if (reload?.result.hasEarlierUnproven) return { type: 'unchanged' };
  // If some files were left out, this host hasn't tried the whole change, and must not report it as passed.
  return { type: written.length === results.length ? 'passed' : 'unchanged' };
}

/**
 * Adds to a failure how its keys are undone: the first change of the files that have likely caused it, and then all changes
 * of the batch.
 */
export function withUndos(outcome: SlotOutcome, managedFiles: GroupFiles): SlotOutcome {
  if (outcome.type !== 'failed') return outcome;
  const files = outcome.dests
    .flatMap((dest) => managedFiles.get(dest) ?? [])
    .filter(({ reason }) => !failsWithoutChange(reason));
  const likelyCauses = files.filter(({ reason }) => reason?.code !== 'GroupBlocked');
  const first = combineUndos(likelyCauses.flatMap(({ history }) => history.undo.undos.slice(0, 1)));
  const all = combineUndos(files.flatMap(({ history }) => history.undo.undos));
  const undos = isDeepStrictEqual(first, all) ? [first] : [first, all];
  return { ...outcome, undos: undos.filter((undo) => undo !== undefined) };
}

/** What the files are rendered from now, apart from keys. */
export function digestsOf(files: Iterable<ManagedFile>): Digests {
  const present = [...files].filter(({ resource }) => !resource.absent);
  return {
    templates: unique(present.filter(isOnDisk).map(({ definition }) => definition.templateDigest)),
    definitions: unique(present.map((file) => settingsOf(file))).map(digestOf),
  };
}

/** To a rollout, a stored template is only a key: the revision identifies it. */
function isOnDisk({ resource }: ManagedFile): boolean {
  return resource.templateRoot === undefined;
}

/** Whether a file lacks a change because it hasn't had its turn. */
export function isWaiting({ deferral, reason }: ManagedFile): boolean {
  return deferral !== undefined || reason?.code === 'RolloutHalted' || reason?.code === 'RolloutPaused';
}

function editsOf(files: readonly ManagedFile[], managedFiles: GroupFiles): readonly string[] {
  const established = new Set(
    unique(files.flatMap(({ resource }) => resource.item?.of ?? [])).filter((of) =>
      managedFiles.hasApplied(of),
    ),
  );
  const templates: string[] = [];
  const settings: string[] = [];
  for (const file of files) {
    const { resource, definition } = file;
    const { applied } = file.record.value;
    // An item that comes or goes is a change of keys.
    if (resource.absent || (comesOrGoes(file) && established.has(resource.item?.of ?? ''))) continue;
    if (isOnDisk(file) && applied?.template !== definition.templateDigest)
      templates.push(definition.templateDigest);
    if (applied === undefined || settingsOf(file, applied) !== settingsOf(file))
      settings.push(settingsOf(file));
  }
  return [...unique(templates), ...unique(settings).map(digestOf)];
}

/** Whether the file is that of an item which has just been added or deleted. */
function comesOrGoes({ resource: { item, absent }, record }: ManagedFile): boolean {
  return item !== undefined && (absent || !record.value.applied?.sha256);
}

/** The settings of a version, by default of the current one. All items of a `for_each` have the same. */
function settingsOf({ resource }: ManagedFile, version?: Pick<FileVersion, 'scope' | 'attributes'>): string {
  const { src, prefix, pattern } = resource;
  const current = scopeOf(resource);
  const { scope = current, attributes = attributesOf(resource) } = version ?? {};
  if (pattern === undefined) return `${scope} ${attributes}`;
  // A version has the keys of its own item, so an earlier `for_each` isn't known.
  return scope === current
    ? JSON.stringify([src, prefix, pattern.glob, dataSubtrees(pattern.subtrees), attributes])
    : '';
}

/**
 * What the files in place were rendered from; undefined if there are none, or if they come from another store, whose
 * revisions can't be compared. The revision is the newest one that is known to lack the change, because old ones are
 * compacted first, and a new host may have to load it.
 */
function previousContent(
  changes: readonly Change[],
  managedFiles: GroupFiles,
  keys: Mirror,
  newestChange: NewestChange,
): Content | undefined {
  const versions = [...managedFiles].flatMap(({ record }) => record.value.applied ?? []);
  if (versions.length === 0 || versions.some(({ origin }) => origin !== keys.origin)) return undefined;
  const lastApplied = versions.reduce((newest, { revision }) => Math.max(newest, revision), 0);
  const dirtyFrom = new Map(changes.map(({ file, dirty }) => [file, dirty.range?.from ?? 0]));
  const matchedRevision = (file: ManagedFile): number => {
    const { matchedRevision: matched, finished } = file;
    const { applied } = file.record.value;
    const newest = newestChange(file);
    // No key of the file has changed since it last matched, so the change is one of its template or its definition.
    if (matched >= keys.since && newest <= matched) return keys.revision;
    const from = dirtyFrom.get(file) ?? 0;
    const isNewItem = applied === undefined && finished === undefined && from > keys.since;
    // This process has seen the item being added, so the revision before that lacks it.
    if (isNewItem) return from - 1;
    // After a restart, `matched` may be 0, and the revision of the file's own version may long be compacted. So the
    // group's newest version stands in. But another file may have been written after this file's keys have changed, so
    // the result stays below that change. Otherwise a new host would load the change as the last good content.
    return Math.max(
      matched,
      newest > (applied?.revision ?? 0) ? Math.min(lastApplied, newest - 1) : lastApplied,
    );
  };
  const settings = [...managedFiles].flatMap((file) => {
    const { applied } = file.record.value;
    return applied === undefined ? [] : settingsOf(file, applied);
  });
  const behind = [...managedFiles].filter((file) => dirtyFrom.has(file) || isWaiting(file));
  return {
    revision: behind.reduce((oldest, file) => Math.min(oldest, matchedRevision(file)), keys.revision),
    templates: [...managedFiles].some(isOnDisk) ? unique(versions.map(({ template }) => template)) : [],
    definitions: unique(settings).map(digestOf),
  };
}

/** Counts the keys as the store does, which compares the numbers: it knows nothing of other layers or of clean names. */
function countStoredKeys(keys: Mirror, subtrees: readonly string[]): number {
  const store = keys.layers.find(({ origin }) => origin === keys.origin) ?? keys;
  return store.storedPairs(subtrees).length;
}

function unique(texts: readonly string[]): readonly string[] {
  return [...new Set(texts)].sort();
}

function digestOf(text: string): string {
  return hash('sha256', text).slice(0, DIGEST_LENGTH);
}
