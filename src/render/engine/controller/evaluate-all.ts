/** The effect of Planning: evaluates the files of a reconcile, and puts what it finds into the terms of `core/`. */
import { hash } from 'node:crypto';
import type { Clock } from '../../../lib/io/index.js';
import { inRole } from '../../confdir/index.js';
import { retryDelayOf } from '../certificates/guard.js';
import type { RecordUpdate } from '../core/record.js';
import { stateOf } from '../core/status.js';
import type { FileDiff, Finding } from '../core/types.js';
import type { Evaluation, Evaluator } from '../desired/evaluator.js';
import type { KeySnapshot } from '../desired/snapshot.js';
import type { FileWriter } from '../disk/file-writer.js';
import type { Locks } from '../disk/locks.js';
import { type Observed, sha256 } from '../disk/observe.js';
import { fingerprint, hasNewService } from '../file/definition.js';
import type { Dirty } from '../file/dirty.js';
import type { FileSet } from '../file/file-set.js';
import type { ManagedFile } from '../file/managed-file.js';
import type { Desired, Replacement } from '../file/replacement.js';
import type { RenderOptions } from '../options.js';
import type { Reporter } from '../status/reporter.js';
import { type Members, unitOf } from './members.js';
import { SLICE } from './work-queue.js';

export interface EvaluateDeps {
  readonly clock: Clock;
  readonly evaluator: Evaluator;
  readonly locks: Locks;
  readonly writer: FileWriter;
  readonly reporter: Reporter;
  readonly index: Pick<FileSet, 'beginEvaluation' | 'endEvaluation'>;
  readonly options: Pick<RenderOptions, 'syncOnly'>;
}

export interface Evaluated {
  /** In the order of the files. */
  readonly findings: Finding[];
  readonly updates: RecordUpdate[];
  /** By destination: the files that differ. */
  readonly replacements: Map<string, Replacement>;
  /** The files whose destinations were read. */
  readonly observed: Set<ManagedFile>;
  /** The files that stay as they are, and that a service may start with. */
  readonly usable: Set<ManagedFile>;
}

/** The files for which this process has cleaned up after earlier ones. */
const cleaned = new WeakSet<ManagedFile>();
/** Those whose interrupted change it has undone, until their reload is recorded as due. */
const restored = new WeakSet<ManagedFile>();

/** Locks a file. The first call also undoes a change of it that an earlier process has left without a journal. */
export async function takeOver(
  file: ManagedFile,
  { locks, writer }: Pick<EvaluateDeps, 'locks' | 'writer'>,
): Promise<void> {
  await locks.lock(file.dest);
  if (cleaned.has(file)) return;
  cleaned.add(file);
  if (await writer.recover(file.resource, file.record.value.applied?.sha256)) restored.add(file);
}

/** Never rejects. */
export async function evaluateAll(
  taken: ReadonlyMap<ManagedFile, Dirty>,
  snapshot: KeySnapshot,
  members: Pick<Members, 'hasApplied'>,
  { clock, evaluator, locks, writer, reporter, index, options }: EvaluateDeps,
): Promise<Evaluated> {
  const all: Evaluated = {
    findings: [],
    updates: [],
    replacements: new Map(),
    observed: new Set(),
    usable: new Set(),
  };
  const forEaches = new Set([...taken.keys()].flatMap(({ resource }) => resource.item?.of ?? []));
  const established = new Set([...forEaches].filter((name) => members.hasApplied(name)));

  const findingOf = (file: ManagedFile, dirty: Dirty, evaluation: Readonly<Evaluation>): Finding => {
    const { dest, resource, record } = file;
    const { reason, desired, observed, differences, isUsable } = evaluation;
    const common = { dest, unit: unitOf(resource) };
    if (reason === undefined ? differences.length === 0 : isUsable) all.usable.add(file);
    // It is about to be forgotten, so it holds back no [[group]].
    if (reason?.code === 'NotPruned') return { dest, unit: dest, type: 'skipped', reason };
    const retryInMs = reason && retryDelayOf(reason, clock.wallMs());
    if (reason !== undefined && retryInMs !== undefined)
      return { ...common, type: 'skipped', reason, retryInMs };
    if (reason !== undefined)
      return { ...common, type: stateOf(reason) === 'Failed' ? 'failed' : 'skipped', reason };
    if (desired === undefined || observed === undefined)
      throw new Error(`the evaluation of ${dest} is incomplete`);
    if (differences.length > 0) {
      const replacement = replacementOf(file, dirty, desired, observed, evaluation.isDrift);
      // If reloads end confetd, offering a change again at each start would never end. The rollback has to finish first,
      // unless the restored files fail their check, so that only a change can lead to a reload.
      const { rolledBack, interruptions = 0, failure } = file.outdated ?? {};
      if (rolledBack === replacement.change.digest && interruptions > 0) {
        if (file.isReloadExhausted)
          return { ...common, type: 'skipped', reason: { code: 'ReloadInterrupted', isRepeated: true } };
        if (failure?.code !== 'CheckFailed')
          return { ...common, type: 'deferred', reason: { code: 'RateLimited' } };
      }
      all.replacements.set(dest, replacement);
      return replacement.change;
    }

    const updates: RecordUpdate[] = [{ dest, type: 'Found', version: desired.version, item: resource.item }];
    const { applied, loaded, restartRequired } = record.value;
    const isUnrecorded = applied?.sha256 !== desired.version.sha256 && !resource.absent && !options.syncOnly;
    // Somebody has written it since it was last seen, or another host that mounts the same file system has. Nothing
    // shows that the service here has read it.
    const wasReplaced = loaded?.is === 'Known' && loaded.stat !== observed.version;
    const isFromElsewhere =
      isUnrecorded && applied === undefined && (wasReplaced || established.has(resource.item?.of ?? ''));
    const hasMoved = !resource.absent && hasNewService(resource, applied);
    // It has left the service that ignored it, and only a service can be asked what it runs with.
    const isIgnored = restartRequired !== undefined && resource.service === undefined;
    if (isFromElsewhere || hasMoved || isIgnored) updates.push({ dest, type: 'Outdated' });
    if (
      (isUnrecorded || (hasMoved && !options.syncOnly)) &&
      (resource.service ?? resource.verifyCmd) !== undefined
    )
      return { ...common, type: 'unchecked', updates };
    all.updates.push(...updates);
    return { ...common, type: 'unchanged' };
  };

  const evaluate = async (file: ManagedFile, dirty: Dirty): Promise<Finding> => {
    const evaluation = await evaluator.evaluate(file, {
      snapshot,
      hasKeyChange: dirty.cause !== undefined,
      acquire: () => takeOver(file, { locks, writer }),
    });
    all.updates.push(...evaluation.updates);
    if (evaluation.observed !== undefined) all.observed.add(file);
    const finding = findingOf(file, dirty, evaluation);
    file.onEvaluated(evaluation.reason, finding.type !== 'unchanged');
    index.endEvaluation(file);
    reporter.onEvaluated(file, evaluation);
    return finding;
  };

  for (const file of taken.keys()) index.beginEvaluation(file);
  const findings: Promise<Finding>[] = [];
  for (const [file, dirty] of taken) {
    if (findings.length % SLICE === 0 && findings.length > 0) await clock.yield();
    findings.push(evaluate(file, dirty));
  }
  const found = await Promise.all(findings);
  // A file that has failed may not have been restored, and a [[group]] is never reloaded in parts.
  const failed = new Set(
    found.flatMap(({ type, unit, dest }) => (type === 'failed' && unit !== dest ? unit : [])),
  );
  for (const file of taken.keys())
    if (!failed.has(unitOf(file.resource)) && restored.delete(file))
      all.updates.push({ dest: file.dest, type: 'Outdated', item: file.resource.item });
  return { ...all, findings: found };
}

function replacementOf(
  file: ManagedFile,
  dirty: Dirty,
  desired: Desired,
  observed: Observed,
  isDrift: boolean,
): Replacement {
  const { dest, resource } = file;
  const { version, content } = desired;
  const checked = inRole(resource, [content, observed.file?.content]);
  const change: FileDiff = {
    type: 'change',
    dest,
    unit: unitOf(resource),
    digest: hash('sha256', `${fingerprint(resource)}\n${version.sha256}`),
    update: { dest, type: 'Applied', version, item: resource.item, isCreated: observed.file === undefined },
    restoreOnFailure: resource.service !== undefined || resource.rollbackOnReloadFailure,
    hasCombinedCheck: checked.combinedVerifyCmd !== undefined,
    rejection: file.rejection?.reason,
    isRepair: version.sha256 === file.record.value.applied?.sha256,
    isGone: isGone(file, observed.file?.content),
    isForced: dirty.isForced,
    request: dirty.request,
    cause: dirty.commits,
  };
  return { file, resource: checked, dirty, change, desired, observed, isDrift };
}

/** See `FileDiff.isGone`. `found` is the content at the destination; undefined if there is no file. */
export function isGone({ rejection, record }: ManagedFile, found: Buffer | undefined): boolean {
  const applied = record.value.applied?.sha256;
  if (found === undefined) return rejection?.hasGoodFile ?? Boolean(applied);
  return found.length === 0 && Boolean(applied) && applied !== sha256(found);
}
