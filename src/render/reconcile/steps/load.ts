/** Has the service load files, and records what it has loaded: the changes of a batch, or files that are already in place. */
import { isDeepStrictEqual } from 'node:util';
import { type Preparation, probeKey, type ServiceSpec } from '../../../services/index.ts';
import { inRole } from '../../confdir/index.ts';
import { type ManagedFile, refreshAll } from '../../desired/index.ts';
import { readDestination } from '../../disk/index.ts';
import {
  type DiskState,
  destsOf,
  failureOfChange,
  hasRead,
  keptWhileStopped,
  type RecordUpdate,
  type Reload,
  reasonOf,
} from '../../model/index.ts';
import { type Batch, BatchError, type BatchFailure, STOPPING, TRY_AGAIN } from '../batch.ts';
import {
  type Activated,
  type ActivationRequest,
  type LoadedFile,
  type Reloader,
  titleOf,
} from '../commands/activator.ts';
import type { GroupFiles } from '../group-files.ts';
import type { GroupParts } from '../group-parts.ts';
import { judgeProbe } from '../rules/failed-probes.ts';
import { findLikelyCauses } from '../rules/likely-causes.ts';
import { ownersOf, probeWarningOf } from '../rules/probe-owners.ts';
import { SLICE } from '../work-queue.ts';
import { atomicSetsOf, describeChange, type Prepared } from './prepare.ts';
import { keep } from './record.ts';
import { asInPlace, checkInPlace, findEditedFiles, runVerifyCommands } from './verify.ts';

type LoadParts = Pick<
  GroupParts,
  | 'managedFiles'
  | 'records'
  | 'service'
  | 'pacing'
  | 'inclusion'
  | 'clock'
  | 'checker'
  | 'activator'
  | 'disk'
  | 'listener'
  | 'stopping'
>;

/**
 * Updates, reloads or starts the service, and waits for the proof that it runs with the swapped files. Throws if they have
 * to be rolled back. `services/activation/activate.ts` has the order of the signal, a deferred check, the proof and the probe.
 */
export async function load(batch: Batch, group: LoadParts, prepared: Prepared | undefined): Promise<void> {
  const { pacing } = group;
  const { changes, settings, isNotified } = batch;
  if (settings.reload !== 'now') return;
  // If the activation throws, nothing shows whether the service has read the files.
  batch.isNotified = true;
  const { reload, refusal, unredactedOutput } = await activateChanges(batch, group, prepared);
  const { status, notified, reason: outcome, output, mayHeal, hasFailedProbe, failedProbe } = reload.result;
  // The deferred check hasn't passed. The rollback needs a reload only if the service had been signalled by then.
  if (refusal !== undefined) {
    batch.isNotified = notified;
    throw new BatchError(refusal);
  }
  // confetd is stopping, and the result isn't known. The next process finds the journal, and repeats the reload.
  if (reload.isInterrupted) throw new BatchError({ ...STOPPING, keepsJournal: true });

  // `prepare` keeps a rejected file from a stopped service. But the service may have stopped since, or this batch comes
  // from a journal after a reboot. The files are then rolled back, or the service might fail at its next start.
  const kept = status === 'stopped' ? keptWhileStopped(changes) : [];
  if (kept.length > 0) {
    batch.isNotified = notified;
    pacing.forget(batch.finish(kept));
    throw new BatchError(TRY_AGAIN);
  }
  const failure = failureOfChange(reload);
  // The service couldn't be reached, so this attempt hasn't made it read anything, and calls for no second reload.
  if (failure?.cause === 'environment') {
    batch.isNotified = isNotified;
    throw new BatchError(failure);
  }
  pacing.onReloaded(changes, reload);
  if (failure === undefined) return;
  const command = reload.isService ? undefined : { command: reload.reloader, outcome };
  const reason = judgeProbe(failure.reason, changes, reload.result.hasPassedProbeBefore === true);
  // `FailureWatch` searches this for a missing file or host name, whose arrival may let the same files pass.
  const said = mayHeal && !hasFailedProbe ? output : '';
  // The output of a probe is a response, whose paths say nothing about the files.
  const likelyCauses = hasFailedProbe
    ? ownersOf(failedProbe, changes)
    : findLikelyCauses(unredactedOutput, changes);
  keepOrRollBack(batch, group, { ...failure, reason, command, output: said, likelyCauses });
}

/**
 * Handles a reload that has failed. The files of a service, and those with `rollback_on_reload_failure`, are rolled back,
 * for which this throws. Other files stay in place, as in confd, and their reload stays due.
 */
export function keepOrRollBack(
  batch: Batch,
  group: Pick<GroupParts, 'records' | 'pacing'>,
  failure: BatchFailure,
): void {
  const kept = batch.changes.filter(({ restoreOnFailure }) => !restoreOnFailure);
  keep(kept, batch, group);
  group.pacing.forget(kept);
  if (batch.changes.length > 0) throw new BatchError({ ...failure, kept: new Set(destsOf(kept)) });
}

/**
 * Reloads the files that are in place but may not be loaded, such as those that a rollback has restored. A failure leads
 * to a backoff, and shows in the records or the results. Never rejects.
 */
export async function reloadIfDue(batch: Batch, group: LoadParts): Promise<void> {
  const { service, pacing } = group;
  if (batch.settings.reload !== 'now' || !service.hasDueReload) return;
  // After a rollback the service may be down, or run with the rejected files, so that reload ignores the rate limit.
  const isRollback = batch.isNotified;
  if (!isRollback && !pacing.mayReload(batch.settings)) return;
  const reload = await reloadInPlace(batch, group, isRollback).catch((error: unknown) => {
    if (!group.stopping.aborted)
      batch.fail(new Map(service.dueFiles.map(({ dest }) => [dest, reasonOf(error)])));
    return undefined;
  });
  if (reload === undefined) pacing.backOff('environment');
  else if (!reload.isInterrupted) pacing.onReloaded([], reload);
}

/** `refusal` is set if the files haven't passed the deferred check. */
async function activateChanges(
  batch: Batch,
  group: LoadParts,
  prepared: Prepared | undefined,
): Promise<Activated<BatchFailure> & { readonly refusal: BatchFailure | undefined }> {
  const { service } = group;
  const { changes } = batch;
  const reloader = service.reloaderFor(changes);
  const due = service.dueFiles;
  const changed = new Set(destsOf(changes));
  // A runtime update is valid only for the configuration that it was computed from. If the service has a new generation,
  // it may have loaded an edit that the swap has overwritten since, so it has to be reloaded.
  const base = prepared?.baseGeneration;
  const hasLostBase = base !== undefined && base !== (await service.readGeneration());
  const sets = atomicSetsOf(changes);
  const others = due.filter(({ dest }) => !changed.has(dest));
  const files = [
    ...changes.map((change): LoadedFile => {
      const { file, desired, restoreOnFailure, earlierSwapAt } = change;
      const { revision, sha256 } = desired.version;
      const described = describeChange(change, sets, reloader);
      // If an earlier change is still to be loaded, the service doesn't run with the applied content.
      const isBehind = file.outdated?.isOnlySignalled === false && earlierSwapAt === undefined;
      const before = isBehind ? undefined : described.before;
      return { ...described, before, earlierSwapAt, file, revision, sha256, restoreOnFailure };
    }),
    ...(await Promise.all(others.map((file) => describeInPlace(file, batch, reloader, group)))),
  ].map((file) => (hasLostBase ? { ...file, isBeforeAssumed: true } : file));

  const request = {
    reloader,
    files,
    purpose: 'change',
    isResumed: due.some(({ outdated }) => outdated !== undefined),
    probes: service.probesFor(changes, batch.probed),
    requiresProbe: changes.some(({ rejection, isForced }) => rejection !== undefined && !isForced),
    preparation: prepared,
    check: prepared?.defersCheck ? () => runVerifyCommands(changes, group, 'deferred') : undefined,
  } as const;
  const activated = await observedReload(request, batch, group, due, base);
  const { reload, verdict } = activated;
  // A file that nothing has examined must not stay in place until the next process starts.
  if (verdict === 'unchecked') return { ...activated, refusal: reload.isInterrupted ? TRY_AGAIN : undefined };
  return { ...activated, refusal: verdict === 'passed' ? undefined : verdict.refusal };
}

/** Returns undefined if the files fail their checks, so that the service isn't reloaded. */
async function reloadInPlace(
  batch: Batch,
  group: LoadParts,
  isRollback: boolean,
): Promise<Reload | undefined> {
  const { service, records, disk, listener, stopping } = group;
  const due = service.dueFiles;
  // The reload after a rollback may also come in a later reconcile, if its first attempt has failed or was interrupted.
  const isRestored = isRollback || due.every(({ outdated }) => outdated?.rolledBack);
  // Restored files have passed their checks before. But a reload also reads what others have edited, and a service that is
  // restarted for it doesn't survive a broken file.
  const examined = await (isRestored ? findEditedFiles(batch, group) : asInPlace(due, batch, disk));
  const { updates, failures } = await checkInPlace(examined, group);
  // After a rollback, the service may be down or run with the rejected files, so the reload is urgent. Only a check
  // that has run and failed prevents it, and not one that couldn't be started.
  const failure = [...failures.values()].find(
    (one) => !isRestored || (one.code === 'CheckFailed' && one.exit.type !== 'notStarted'),
  );
  if (failure !== undefined) {
    const failed = due.map(({ dest }): RecordUpdate => ({ dest, type: 'CheckFailed', failure }));
    if (stopping.aborted) return undefined;
    // The sender of a signal gets no answer, so the log has to say why nothing was reloaded.
    const signalled = due.find(({ dest, outdated }) => failures.has(dest) && outdated?.isOnlySignalled);
    if (signalled && signalled.outdated?.failure === undefined) listener.onWarning(signalled, failure);
    records.write([...updates, ...failed]);
    return undefined;
  }

  const reloader = service.reloaderFor([]);
  const files = await Promise.all(due.map((file) => describeInPlace(file, batch, reloader, group)));
  const purpose = isRestored ? 'rollback' : 'change';
  const isResumed = !isRollback || !batch.hasReloaded;
  const preparation = isRestored ? undefined : await probeBeforeReload(batch, reloader, group);
  // A rollback can only bring back what has worked before the change. A probe that was failing then must not fail it.
  const { probed } = batch;
  const probes = service
    .probesFor([], probed)
    .filter(
      (probe) => !isRollback || probed.size === 0 || (probed.get(probeKey(probe)) ?? 'failed') !== 'failed',
    );
  const request = { reloader, files, purpose, probes, isResumed, preparation } as const;
  return (await observedReload(request, batch, group, due, undefined)).reload;
}

/** Runs the probes of a reload that changes no file, so that one which is failing already isn't taken for a rejection. */
async function probeBeforeReload(
  batch: Batch,
  { service: { process } }: Reloader,
  { service, stopping }: LoadParts,
): Promise<Preparation | undefined> {
  const probes = service.probesFor([], 'not yet run');
  if (probes.length === 0 || process === undefined || (await service.look())?.status !== 'running')
    return undefined;
  const warnings = await process.repeatProbes(probes, stopping);
  batch.probed = new Map(probes.map(probeKey).map((key) => [key, warnings.has(key) ? 'failed' : 'passed']));
  return {
    method: 'reload',
    pressure: undefined,
    conflicts: new Map(),
    baseline: { polls: new Map(), probes: batch.probed },
  };
}

/**
 * Runs a reload between two observations of the files that it loads, and records what the service is then known to have.
 * `due` are the files that waited for a reload. `baseGeneration`: see `Prepared`.
 */
async function observedReload(
  request: Omit<ActivationRequest<BatchFailure>, 'onRestart' | 'beforeStart'>,
  batch: Batch,
  { managedFiles, records, service, inclusion, activator, disk }: LoadParts,
  due: readonly ManagedFile[],
  baseGeneration: string | undefined,
): Promise<Activated<BatchFailure>> {
  const { reloader, files } = request;
  const named = new Set(files.map(({ file }) => file));
  const observed = [...named, ...alsoLoaded(managedFiles, reloader.spec).filter((file) => !named.has(file))];
  // A reload may end confetd, as by restarting its unit. Counting it beforehand keeps that from repeating for ever.
  await records.writeAhead(due.map(({ dest }) => ({ dest, type: 'Reloading' })));
  // The reload counts for an excluded file only if the service is seen to include that file beforehand.
  const included = await inclusion.findIncluded();
  let before: readonly (DiskState | undefined)[] = [];
  const lookBefore = async (): Promise<void> => {
    await refreshAll(observed, disk);
    before = observed.map(({ destination }) => destination.disk);
  };
  await lookBefore();

  batch.hasReloaded = true;
  // If confetd is killed after it has stopped the service, this record makes its next process start the service.
  const onRestart = () => records.writeAhead(files.map(({ dest }) => ({ dest, type: 'Restarting' })));
  const isRollout = managedFiles.resources.some(({ rollout }) => rollout !== undefined);
  const activated = await activator.reload({ ...request, onRestart, isRollout, beforeStart: lookBefore });
  const { reload } = activated;
  const hasFailed = !reload.isInterrupted && failureOfChange(reload) !== undefined;
  const isRolledBack = hasFailed && files.some(({ restoreOnFailure }) => restoreOnFailure);
  if (!isRolledBack || !reload.isService) batch.reloads = [...batch.reloads, reload];
  if (reload.isInterrupted) return activated;

  const { isRuntimeUpdate, isService, at, result } = reload;
  const results = files.map(
    ({ file, dest, revision, sha256, restoreOnFailure, isUnreadable }): RecordUpdate => ({
      dest,
      type: 'Reloaded',
      reload,
      revision,
      command: titleOf(reloader, file.resource),
      staysInPlace: !restoreOnFailure,
      isUnreadable,
      probeWarning: probeWarningOf(
        { resource: file.resource, isRemoved: !sha256 },
        result.probeWarnings,
        batch.probed,
      ),
    }),
  );
  // The looks that follow may hang, and until then the status would show the result of the previous reload.
  records.write(results);
  // Whatever the result is, earlier looks may have found the service in the middle of a restart.
  const generation = await service.readGeneration(reloader, isRuntimeUpdate ? undefined : at);
  const updates: RecordUpdate[] = [];
  if (!hasFailed) {
    await refreshAll(observed, disk);
    // If somebody else's reload has come between the plan and a runtime update, it isn't known what the service has.
    const hasLostBase = isRuntimeUpdate && result.status !== 'stopped' && baseGeneration !== generation;
    for (const [index, managed] of observed.entries()) {
      const { dest, record, destination } = managed;
      const isNamed = index < files.length;
      // A runtime update reads no files, so it shows nothing about the other files of the group.
      if (!isNamed && (isRuntimeUpdate || destination.disk === undefined)) continue;
      const sha256 = isNamed ? files[index]?.sha256 : record.value.applied?.sha256;
      const isInDoubt = hasLostBase || files[index]?.isUnreadable === true;
      const file = { sha256, before: isInDoubt ? undefined : before[index], after: destination.disk };
      updates.push({ dest, type: 'Loaded', file, generation, mayTouch: !isService });
      if (!isNamed) continue;
      // Programs such as Redis Sentinel write to their file as they start, before their restart has ended.
      // A `reload_cmd` may move or rewrite it too.
      const mayRewrite = !isService || reloader.spec?.isSupervised === true;
      managed.onLoaded(result.status !== 'stopped' && hasRead(file, mayRewrite) ? sha256 : undefined);
    }
    // A stopped service reads all files when it starts.
    if (!isRuntimeUpdate || result.status === 'stopped') updates.push(...inclusion.onLoaded(included));
  }
  records.write(updates);
  return activated;
}

/** Describes a file to the service that is only reloaded, and not changed. */
async function describeInPlace(
  file: ManagedFile,
  batch: Batch,
  { spec }: Reloader,
  { disk }: Pick<GroupParts, 'disk'>,
): Promise<LoadedFile> {
  const { dest, resource, record } = file;
  const { applied, notInEffect } = record.value;
  const change = batch.all.get(dest);
  // A file that isn't in effect keeps the role that it was judged in, because its content may no longer show that role,
  // as after its removal. As a fragment, it would be loaded and compared in another way, and could count as in effect.
  // A file that this batch has rolled back has the role of its change instead.
  const recordedRole = change === undefined ? notInEffect?.role : undefined;
  // A `reload_cmd` doesn't get the contents. An unreadable file doesn't hold up the reload, since the service may be down.
  const found = spec && (await readDestination(dest, disk.files).catch(() => 'unreadable' as const));
  const isUnreadable = found === 'unreadable';
  // The reload is repeated once a read succeeds. An earlier read must not count for that.
  if (isUnreadable) file.destination.invalidate();
  const after = isUnreadable ? undefined : found?.content;
  const isOnlySignalled = file.outdated?.isOnlySignalled === true;
  // If only a SIGHUP has made the reload due, the service already runs with this content, unless it has been edited.
  const isLoaded = isOnlySignalled && file.destination.disk?.sha256 === applied?.sha256;
  const loaded = isLoaded ? after : undefined;
  return {
    file,
    dest,
    role: recordedRole ?? (change?.resource ?? inRole(resource, [after])).role,
    allowsRestart: resource.allowsRestart && !isUnreadable && !isOnlySignalled,
    revision: applied?.revision ?? 0,
    sha256: applied?.sha256,
    restoreOnFailure: false,
    // After a rollback, the service has last loaded the rejected content.
    before: change?.swappedAtMs === undefined ? loaded : change.desired.content,
    isBeforeAssumed: !batch.hasReloaded,
    after,
    isUnreadable,
  };
}

/**
 * The other files that a reload reads, as far as that is worth recording. Without this, each file that has been touched
 * would need a reload of its own. A `reload_cmd` may touch any file of its group, which in a large group only a scan finds.
 */
function alsoLoaded(managedFiles: GroupFiles, spec: ServiceSpec | undefined): readonly ManagedFile[] {
  const readsAll = Object.values(spec?.roles ?? {}).every(({ reload }) =>
    isDeepStrictEqual(reload, spec?.reload),
  );
  // Some roles have a reload of their own, so this one isn't known to have read the other files.
  if (!readsAll) return [];
  const files = spec === undefined && managedFiles.size <= SLICE ? managedFiles : managedFiles.touched;
  return [...files].filter(
    ({ record: { value } }) => value.loaded?.is === 'Known' && value.applied !== undefined,
  );
}
