/** The first half of a reconcile: renders files, compares them with their destinations, and sorts them by the outcome. */

import type { Mirror } from '../../backends/index.ts';
import { messageOf } from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import type { Services } from '../../services/index.ts';
import {
  type Dirty,
  type Evaluation,
  type Evaluator,
  type FileSet,
  hasNewService,
  type KeySnapshot,
  type ManagedFile,
  Postponed,
  retryDelayOf,
} from '../desired/index.ts';
import type { FileWriter, Locks } from '../disk/index.ts';
import { type EvaluatedFile, type Policy, type RecordUpdate, stateOf } from '../model/index.ts';
import { type Change, newChange } from './change.ts';
import { changesetOf, type GroupFiles } from './group-files.ts';
import { type ReconcileListener, setWarning } from './listener.ts';
import { LoadTimes } from './load-times.ts';
import type { EvaluateSlow } from './slow-files.ts';
import { SLICE } from './work-queue.ts';

export interface EvaluateDeps {
  readonly clock: Clock;
  readonly evaluator: Evaluator;
  readonly locks: Locks;
  readonly writer: FileWriter;
  readonly listener: Pick<ReconcileListener, 'onEvaluated' | 'onWarning'>;
  readonly index: Pick<FileSet, 'beginEvaluation' | 'endEvaluation'>;
  readonly policy: Pick<Policy, 'runsCommands'>;
  readonly services: Services;
}

export interface Evaluated {
  /** The keys that all files were rendered from. */
  readonly keys: Mirror;
  /** In the order of the files, without those that are `deferred`. */
  readonly files: readonly EvaluatedFile<Change>[];
  /** The files that wait for a slow template, which is their own or that of a linked file. */
  readonly deferred: ReadonlySet<ManagedFile>;
  readonly updates: RecordUpdate[];
  /** The files that differ, whether or not they may be replaced now. */
  readonly changes: Map<ManagedFile, Change>;
  /** The files whose destinations were read. */
  readonly observed: Set<ManagedFile>;
  /** The files that stay as they are, and that a service may start with. */
  readonly usable: Set<ManagedFile>;
}

/**
 * Locks a file. The first call that succeeds also undoes a change of it that an earlier process has left without a
 * journal, and finds the mark of a due reload.
 */
export async function takeOver(
  file: ManagedFile,
  { locks, writer, policy }: Pick<EvaluateDeps, 'locks' | 'writer' | 'policy'>,
): Promise<void> {
  await locks.lock(file.dest);
  if (!file.takeover.begin()) return;
  const { applied } = file.record.value;
  const wasInterrupted = await writer.recover(file.resource, applied?.sha256).catch((error: unknown) => {
    file.takeover.onFailed();
    throw error;
  });
  // The recovery of a journal may have run the reload already.
  const isMarkedDue = policy.runsCommands && writer.reloadMarks.has(file.dest) && !file.loadedSha256;
  if (wasInterrupted || isMarkedDue) file.takeover.onReloadDue();
  file.takeover.onMarkRead(await writer.isMarked(file.dest));
}

/**
 * An exception fails only the file that was being evaluated. Without `evaluateSlow`, slow files are waited for.
 */
export async function evaluateAll(
  taken: ReadonlyMap<ManagedFile, Dirty>,
  snapshot: KeySnapshot,
  managedFiles: Pick<GroupFiles, 'hasApplied'>,
  { clock, evaluator, locks, writer, listener, index, policy, services }: EvaluateDeps,
  keepEdit: (
    file: ManagedFile,
    evaluate: () => Promise<Readonly<Evaluation>>,
  ) => Promise<Readonly<Evaluation>>,
  evaluateSlow?: EvaluateSlow,
): Promise<Evaluated> {
  const all: Evaluated = {
    keys: snapshot.keys,
    files: [],
    deferred: new Set(),
    updates: [],
    changes: new Map(),
    observed: new Set(),
    usable: new Set(),
  };
  const forEaches = new Set([...taken.keys()].flatMap(({ resource }) => resource.item?.of ?? []));
  // A `for_each` is established once one of its files has been applied. At the very first start, existing files that
  // match their keys cause no reload, unless their service is older. Later, the file of a new item that is already there
  // does: see `isFromElsewhere`.
  const established = new Set([...forEaches].filter((name) => managedFiles.hasApplied(name)));
  const loadTimes = new LoadTimes(services);

  const classify = (
    file: ManagedFile,
    dirty: Dirty,
    evaluation: Readonly<Evaluation>,
    isNewerThanService: boolean,
  ): EvaluatedFile<Change> => {
    const { dest, resource, record } = file;
    const { reason, desired, observed, differences, isUsable } = evaluation;
    const common = { dest, changeset: changesetOf(resource) };
    if (reason === undefined ? differences.length === 0 : isUsable) all.usable.add(file);
    // A file that isn't confetd's to remove may stay for good, so it must not block its [[group]].
    if (reason?.code === 'NotPruned') return { dest, changeset: dest, type: 'skipped', reason };
    const retryInMs = reason && retryDelayOf(reason, clock.wallMs());
    if (reason !== undefined && retryInMs !== undefined)
      return { ...common, type: 'skipped', reason, retryInMs };
    if (reason !== undefined)
      return { ...common, type: stateOf(reason) === 'Failed' ? 'failed' : 'skipped', reason };
    if (desired === undefined || observed === undefined)
      throw new Error(`the evaluation of ${dest} is incomplete`);
    if (differences.length > 0) {
      const change = newChange(file, dirty, { desired, observed, isDrift: evaluation.isDrift });
      // This same change has been rolled back, and a reload of the restored files was interrupted. If reloads are what
      // ends confetd, offering the change again at each start would never end. So that reload has to finish first,
      // unless the restored files fail their check, in which case only a change can lead to a reload.
      const { rolledBack, interruptions = 0, failure } = file.outdated ?? {};
      if (rolledBack === change.digest && interruptions > 0) {
        if (file.isReloadExhausted)
          return { ...common, type: 'skipped', reason: { code: 'ReloadInterrupted', isRepeated: true } };
        if (failure?.code !== 'CheckFailed')
          return { ...common, type: 'deferred', reason: { code: 'RateLimited' } };
      }
      all.changes.set(file, change);
      return change;
    }

    const updates: RecordUpdate[] = [
      {
        dest,
        type: 'Found',
        version: desired.version,
        item: resource.item,
        root: file.emergencyEdit.root.id,
      },
    ];
    const { applied, loaded, notInEffect } = record.value;
    const isUnrecorded =
      applied?.sha256 !== desired.version.sha256 && !resource.absent && policy.runsCommands;
    // The file matches its keys although confetd hasn't written it: somebody has since it was last seen, or another host
    // that mounts the same file system. Nothing shows that the service here has read it, so it is reloaded.
    const wasReplaced = loaded?.is === 'Known' && loaded.stat !== observed.version;
    const isFromElsewhere =
      isUnrecorded &&
      applied === undefined &&
      (isNewerThanService || wasReplaced || established.has(resource.item?.of ?? ''));
    const hasMoved = !resource.absent && hasNewService(resource, applied);
    // The file wasn't in effect, but conf.d no longer names a service that could be asked about it. A reload ends that state.
    const isIgnored = notInEffect !== undefined && resource.service === undefined;
    if (isFromElsewhere || hasMoved || isIgnored) updates.push({ dest, type: 'Outdated' });
    if (
      (isUnrecorded || (hasMoved && policy.runsCommands)) &&
      (resource.service ?? resource.verifyCmd) !== undefined
    )
      return { ...common, type: 'unchecked', updates };
    all.updates.push(...updates);
    return { ...common, type: 'unchanged' };
  };

  const evaluate = async (
    file: ManagedFile,
    mayWait: (() => boolean) | undefined,
  ): Promise<EvaluatedFile<Change>> => {
    const dirty = taken.get(file) as Dirty;
    const evaluation = await keepEdit(file, () =>
      evaluator.evaluate(file, {
        snapshot,
        mayWait,
        hasKeyChange: dirty.cause !== undefined,
        acquire: () => takeOver(file, { locks, writer, policy }),
      }),
    );
    const { reason, differences, observed } = evaluation;
    const isTakenOverAsItIs =
      policy.runsCommands && file.record.value.applied === undefined && !reason && differences.length === 0;
    const isNewerThanService =
      isTakenOverAsItIs &&
      observed?.file !== undefined &&
      (await loadTimes.isNewer(file.resource, observed.file));
    all.updates.push(...evaluation.updates);
    if (evaluation.observed !== undefined) all.observed.add(file);
    const evaluatedFile = classify(file, dirty, evaluation, isNewerThanService);
    file.onEvaluated(evaluation.reason, evaluation.knownReads, evaluatedFile.type !== 'unchanged');
    index.endEvaluation(file);
    for (const [topic, warning] of evaluation.warnings) setWarning(file, topic, warning, listener);
    if (evaluation.isDrift) file.drift.onEdit(evaluation.observed?.file);
    listener.onEvaluated(file, evaluation);
    return evaluatedFile;
  };

  const results = new Map<ManagedFile, EvaluatedFile<Change>>();
  const tryEvaluate = async (file: ManagedFile, mayWait: (() => boolean) | undefined): Promise<void> => {
    try {
      results.set(file, await evaluate(file, mayWait));
    } catch (error) {
      if (error instanceof Postponed) return;
      file.onSkipped();
      const reason = { code: 'UnexpectedError', detail: messageOf(error) } as const;
      results.set(file, { dest: file.dest, changeset: changesetOf(file.resource), type: 'failed', reason });
    }
  };

  for (const file of taken.keys()) index.beginEvaluation(file);
  const evaluating: Promise<void>[] = [];
  for (const file of taken.keys()) {
    if (evaluating.length % SLICE === 0 && evaluating.length > 0) await clock.yield();
    evaluating.push(tryEvaluate(file, evaluateSlow && (() => false)));
  }
  await Promise.all(evaluating);
  const deferred =
    results.size < taken.size && evaluateSlow !== undefined
      ? await evaluateSlow({ found: results, evaluate: tryEvaluate })
      : all.deferred;
  const ready = [...taken.keys()].filter((file) => !deferred.has(file));
  const found = ready.flatMap((file) => results.get(file) ?? []);
  // `takeOver` has found a mark, or has undone an interrupted change that the service may have read, so a reload is due.
  // But if a file of the same `[[group]]` has failed, it may not have been restored yet. The reload then waits for a
  // later reconcile, because it would load a mix of both versions.
  const failed = new Set(
    found.flatMap(({ type, changeset, dest }) => (type === 'failed' && changeset !== dest ? changeset : [])),
  );
  for (const file of ready)
    if (!failed.has(changesetOf(file.resource)) && file.takeover.takeDueReload())
      all.updates.push({ dest: file.dest, type: 'Outdated', item: file.resource.item });
  return { ...all, files: found, deferred };
}
