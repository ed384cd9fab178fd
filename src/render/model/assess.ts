/**
 * Judges a file. The status, waits, drains, one-shots, readiness, hooks with `after_files` and the hosts' reports all
 * call {@link assess}, and only filter and print its result. That result is never stored, so it can't outlast its cause.
 */
import type { PreviousFile } from '../../proto/index.ts';
import type { BackendCause, DownBackend, Health } from '../../services/index.ts';
import type { FailedCheck } from './reasons/failed.ts';
import {
  APPLYING,
  type NotInEffectReason,
  type Reason,
  type ReloadLoop,
  stateOf,
  type Warning,
} from './reasons/table.ts';
import type { FileRecord } from './record.ts';
import {
  type AbsenceHints,
  activationWarning,
  backendWarning,
  crashOf,
  notRunning,
  outageWarning,
} from './service-reasons.ts';
import { isOfName, mayHaveCaused, reasonOfWarning } from './service-warnings.ts';

/**
 * What is known about a file. The four states are independent: each follows one step on the way from the keys to the
 * service, and a later step may still be about an earlier version.
 */
export interface FileFacts {
  readonly dest: string;
  readonly record: FileRecord;
  readonly result: ResultState;
  readonly work: WorkState;
  readonly disk: DiskFacts;
  readonly load: LoadState;
  /** The newest revision that the file on disk is known to have matched. A result of `Behind` doesn't lower it. */
  readonly matchedRevision: number;
  /** Whether only a `reload_cmd` loads the file. As in confd, that command may move or rewrite it. */
  readonly hasReloadCmd: boolean;
  /**
   * Set if a reload by this process has begun with the applied content, and has succeeded: the revision for which the
   * process has last written the file, or 0 if it hasn't.
   */
  readonly loadedRevision: number | undefined;
  /** Set for all files of a reload group that is in a loop, but only those that wait for it report it. */
  readonly loop: ReloadLoop | undefined;
  /** The warnings that don't depend on the file's service. */
  readonly warnings: readonly Warning[];
}

/** How the last reconcile has ended. One that has only deferred the file doesn't count. */
type ResultState =
  /** Also before the first reconcile has ended, but then `work` isn't `Idle`. */
  | { readonly is: 'Matched' }
  | {
      readonly is: 'Behind';
      readonly reason: Reason;
      /** The revision of the change with which `reason` began; 0 if no change of keys has caused it. */
      readonly causeRevision: number;
      /** Whether a pause keeps an edit of its template or resource from the file. Such an edit has no revision. */
      readonly hasPausedEdit: boolean;
    };

/** The reconcile that callers wait for, whether it is running or still to come. */
type WorkState =
  | { readonly is: 'Idle' }
  /** With `Queued`, a result of `Behind` stays visible, as during a retry. `Superseding` hides it. */
  | { readonly is: 'Queued' | 'Superseding'; readonly reason: Reason };

/** What the latest look has found at the destination. `sha256` is '' if there is no file. */
type DiskFacts =
  | { readonly is: 'Unobserved' }
  | { readonly is: 'Unreadable'; readonly edit: Reason }
  /** The file is the applied version, or none has been applied, or it is to be removed. */
  | { readonly is: 'Unedited'; readonly sha256: string }
  /** `Swapped`: an unfinished reconcile has written the file, which looks edited until that is recorded. */
  | { readonly is: 'Edited' | 'Swapped'; readonly sha256: string; readonly edit: Reason };

/** Whether the service has the applied version. `due` is set if `isReloadDue` in `loaded.ts` holds. */
type LoadState =
  | { readonly is: 'Settled'; readonly failure?: never; readonly due?: never }
  | { readonly is: 'Due'; readonly failure?: never; readonly due: Reason }
  /** The reload has failed, and is due again; or the service has to be restarted, and no reload need be. */
  | { readonly is: 'Failed'; readonly failure: Reason; readonly due: Reason | undefined };

export function loadState(failure: Reason | undefined, due: Reason | undefined): LoadState {
  if (failure !== undefined) return { is: 'Failed', failure, due };
  return due === undefined ? { is: 'Settled' } : { is: 'Due', due };
}

/** What the latest looks at a service have found. */
export interface ServiceCondition {
  /** Undefined until the service has answered for the first time. */
  readonly health: Health | undefined;
  /** Whether confetd is reloading, starting or restarting the service, so that it may be down only for a moment. */
  readonly isReloading: boolean;
  /** Set while the files in place fail the service's check. */
  readonly failedCheck: FailedCheck | undefined;
  /** By the file that reports them, the backends that have no server up, whatever the cause. */
  readonly downBackends?: ReadonlyMap<string | undefined, readonly DownBackend[]> | undefined;
}

export interface ServiceFacts extends ServiceCondition, AbsenceHints {
  readonly id: string;
  readonly name: string;
}

/** What the caller wants to know about a file. */
export type FileQuestion =
  /** How is it now? */
  | { readonly about: 'present' }
  /** Has this one-shot run applied it? */
  | { readonly about: 'run' }
  /** Has it got this revision, and has nothing gone wrong since, except through a later change of keys? */
  | { readonly about: 'revision'; readonly revision: number }
  /**
   * Has it got the change of the revisions from `since` to `revision`, whatever has become of it since? `keys` are
   * those of the change, if they are known.
   */
  | {
      readonly about: 'change';
      readonly revision: number;
      readonly since: number;
      readonly keys: ReadonlySet<string> | undefined;
      /** The revision since which all of the keys have had their values. It is an earlier one if the change is repeated. */
      readonly storedAt?: number | undefined;
    };

export const PRESENT: FileQuestion = { about: 'present' };

export interface Assessment {
  /** Why the file isn't up to date. A question about a revision or a change gets no reason that is merely pending. */
  readonly ofFile: Reason | undefined;
  /** Why its service doesn't run, whatever the state of the file is. A service that was stopped is only a warning. */
  readonly ofService: Reason | undefined;
  readonly warnings: readonly Warning[];
  /** The file's emergency edit, if `ofFile` is another reason. */
  readonly keptEdit?: Reason | undefined;
  /** Set while health checks have yet to judge a change. A caller who stops waiting for them reports this warning. */
  readonly awaited: Warning | undefined;
  /** What is known of the version on disk, which is the previous one if a change has failed. */
  readonly onDisk: PreviousFile;
  /** Whether anything speaks against the file's service having the version on disk, as a reload that is due does. */
  readonly mayRunOtherVersion: boolean;
  /** Whether the file is up to date, its service runs, and has proved that it has loaded the file. */
  readonly isLoaded: boolean;
}

/** The status of a file or a hook. It has no state of its own: `stateOf` derives that from the reason. */
export interface Status {
  /** Undefined if the file or hook is up to date. */
  readonly reason: Reason | undefined;
  readonly warnings: readonly (Warning | Reason)[];
  /** The newest revision that the file is known to match, or that the hook has received. */
  readonly appliedRevision: number;
  /** Unix milliseconds of the next attempt; undefined if none is scheduled. */
  readonly retryAt?: number | undefined;
  /** The reason is a problem from before a change that is being tried. */
  readonly triesNewerChange?: boolean;
}

/** `service` is undefined if the file has none, or if confetd may not look at it, as with `--sync-only`. */
export function assess(
  file: FileFacts,
  service: ServiceFacts | undefined,
  question: FileQuestion,
): Assessment {
  const { record, disk, load } = file;
  const ofService =
    service?.health === undefined || service.isReloading ? undefined : crashOf(service.name, service.health);
  // A service without a process has nothing to restart.
  const isMoot = ofService !== undefined && isNotInEffect(load.failure);
  const ofFile = reasonOfFile(isMoot ? { ...file, load: loadState(undefined, load.due) } : file, question);
  // Nobody wants a service to load a file that was left behind.
  const loadWarning =
    service && !record.isLeftBehind
      ? warningAboutLoad(record, service, stateOf(ofFile) === 'Pending')
      : undefined;
  const backends = (service?.health?.unprovenBackends ?? []).filter(({ causes }) =>
    causes.some((cause) => concerns(cause, file, question)),
  );
  const ofBackends = (isPending: boolean): Warning | undefined =>
    backendWarning(
      service?.name ?? '',
      backends.filter(({ state }) => (state === 'pending') === isPending),
    );
  const warnings = [
    ...file.warnings,
    load.due !== undefined || stateOf(ofFile) === 'Pending' ? file.loop : undefined,
    loadWarning,
    ofBackends(false),
    question.about === 'present' && service?.health?.status === 'running'
      ? outageWarning(service.name, service.health, service.downBackends?.get(file.dest) ?? [])
      : undefined,
    ...(service === undefined ? [] : warningsOfService(record, service, question)),
  ].filter((warning) => warning !== undefined);

  const isEmergency = disk.is === 'Edited' && disk.edit.code === 'Modified' && disk.edit.isEmergency === true;
  const isUnloaded = load.is !== 'Settled' || ofService !== undefined;
  const lastLoad = (record.service?.restored ?? record.service)?.status;
  return {
    ofFile,
    ofService,
    warnings,
    keptEdit: isEmergency && ofFile?.code !== 'Modified' ? disk.edit : undefined,
    awaited: ofBackends(true),
    onDisk: isUnloaded ? 'unconfirmed' : onDisk(file, service !== undefined && loadWarning === undefined),
    mayRunOtherVersion: isUnloaded || 'edit' in disk || (record.loaded?.is ?? 'Known') !== 'Known',
    isLoaded:
      ofFile === undefined &&
      service?.health?.status === 'running' &&
      // A service that was stopped at the change has read the file when it started.
      (lastLoad === 'active' || lastLoad === 'stopped') &&
      !warnings.some(({ code }) => code === 'Unverified' || code === 'NotIncluded'),
  };
}

/**
 * A status has one reason. If both the file and its service have a problem, the other one becomes the first warning. The
 * service goes first, unless the file has failed too, or is being replaced, which also starts a service that has crashed.
 */
export function statusFrom(
  { ofFile, ofService, keptEdit, warnings: others }: Assessment,
  isBeingReplaced: boolean,
): Pick<Status, 'reason' | 'warnings'> {
  const warnings = keptEdit === undefined ? others : [keptEdit, ...others];
  if (ofFile === undefined || ofService === undefined) return { reason: ofFile ?? ofService, warnings };
  if (isBeingReplaced || stateOf(ofFile) === 'Failed')
    return { reason: ofFile, warnings: [ofService, ...warnings] };
  return { reason: ofService, warnings: stateOf(ofFile) === 'Pending' ? warnings : [ofFile, ...warnings] };
}

/** Whether a file stays in place, although its service doesn't run with it. */
export function isNotInEffect(reason: Reason | Warning | undefined): reason is NotInEffectReason {
  return reason?.code === 'RestartRequired' || reason?.code === 'NotInEffect';
}

/** Whether a file is paused, but its keys and its template still give the version that was last applied. */
export function isIdlePause(reason: Reason | undefined): boolean {
  return reason?.code === 'Paused' && reason.isIdle === true;
}

/** Whether a file is no longer wanted, but stays. */
export function isLeftover(reason: Reason | undefined): boolean {
  return reason?.code === 'NotPruned';
}

function reasonOfFile(file: FileFacts, question: FileQuestion): Reason | undefined {
  const { record, result, disk, load } = file;
  // Such a file matches no revision, but it can't hide a change from a service that doesn't include it.
  if (result.is === 'Behind' && isLeftover(result.reason) && 'revision' in question)
    return record.isExcluded ? undefined : result.reason;
  const difference = 'edit' in disk ? disk.edit : undefined;
  const edit = disk.is === 'Swapped' ? undefined : difference;
  const editBeforeLoad = isHarmlessEdit(edit, file, question) ? undefined : edit;
  if (question.about === 'present') return presentReason(file, difference);
  if (question.about === 'run')
    return presentReason(file, result.is === 'Behind' ? difference : editBeforeLoad);

  const { about, revision } = question;
  // Changes of other keys don't reach a paused file, so its `matchedRevision` stays behind.
  const hasMatched =
    file.matchedRevision >= revision ||
    (about === 'revision' && result.is === 'Behind' && isIdlePause(result.reason));
  if (!hasMatched)
    return result.is === 'Behind' ? withCause(result.reason, load.failure) : (load.failure ?? edit);
  // The file has matched the revision. A later one may have failed or be pending, but hides no edit.
  if (about === 'change') return load.failure ?? editBeforeLoad;
  const present = presentReason(file, difference);
  const isOfLaterChange =
    stateOf(present) === 'Paused'
      ? result.is === 'Matched' || !result.hasPausedEdit
      : result.is === 'Behind' && result.causeRevision > revision;
  const isCounted = stateOf(present) !== 'Pending' && (!isOfLaterChange || load.due !== undefined);
  return isCounted ? present : (load.failure ?? edit);
}

/** Whether an edit has come after the load of the caller's own change, and either stays or may be the `reload_cmd`'s. */
function isHarmlessEdit(
  edit: Reason | undefined,
  { hasReloadCmd, loadedRevision }: FileFacts,
  question: FileQuestion,
): boolean {
  const stays = edit?.code === 'Modified' && edit.awaitsRepair !== true;
  if (loadedRevision === undefined || !(stays || hasReloadCmd)) return false;
  if (question.about !== 'change') return question.about === 'run';
  // A command that has changed nothing asks about no revision, or about all of them if it can't name its keys.
  const { since, revision } = question;
  const isRepetition = since > revision || (since <= 1 && revision > 1);
  // A hook whose source has no revisions asks about the newest one, which may be later than the file's.
  return !isRepetition && (hasReloadCmd || since <= loadedRevision);
}

/** Undefined only if the file is as desired, on disk, and known to be loaded. */
function presentReason({ result, work, load }: FileFacts, edit: Reason | undefined): Reason | undefined {
  if (work.is === 'Superseding') return work.reason;
  const pending = work.is === 'Queued' ? work.reason : undefined;
  if (result.is === 'Matched') return load.failure ?? pending ?? edit ?? load.due;
  // The edit has been undone, which the next poll finds.
  if (result.reason.code === 'Modified' && edit === undefined) return pending ?? APPLYING;
  return withCause(result.reason, load.failure);
}

/** Adds that the service doesn't run with the restored file either, for as long as that is so. */
function withCause(reason: Reason, reloadFailure: Reason | undefined): Reason {
  const isRestored = reason.code === 'ServiceRejected' && reason.rolledBack;
  return isRestored && (reloadFailure?.code === 'ServiceFailed' || isNotInEffect(reloadFailure))
    ? { ...reason, cause: reloadFailure }
    : reason;
}

/**
 * Why a service that hasn't crashed may not run with the file in place. The latest look decides whether it runs. The record
 * only adds what the last reload has left unproven.
 */
function warningAboutLoad(record: FileRecord, facts: ServiceFacts, isPending: boolean): Warning | undefined {
  const { name: service, health, assumedConfig, isReloading } = facts;
  // A stopped service won't read such a file when it starts either.
  if (record.isExcluded) return { code: 'NotIncluded', service, assumedConfig };
  const last = record.service?.restored ?? record.service;
  const atChange = last && activationWarning(service, last, last.probeDoubt?.text);
  const unverified = (detail: string): Warning => ({ code: 'Unverified', service, detail });
  // A change that was refused before the reload has left the previous version running, with its warning.
  const earlier = last?.status === 'rejected' ? last.probeDoubt : undefined;
  const unproven = atChange?.code === 'Unverified' ? atChange : earlier && unverified(earlier.text);
  switch (health?.status) {
    case undefined:
      return isPending ? undefined : unverified("it hasn't answered whether it runs");
    case 'running':
      return unproven;
    case 'unknown':
      return unproven ?? unverified(health.reason);
    case 'crashed':
      return isReloading ? unverified("it isn't running, and a change is being applied") : undefined;
    case 'stopped':
      return notRunning(
        service,
        last?.status === 'stopped' ? last.reason : `it isn't running: ${health.reason}`,
        facts,
      );
  }
}

/** A change answers only for the backends that it has put at risk. A repeated change answers for those of the original. */
function concerns(
  { dests, keys, since, revision }: BackendCause,
  { dest }: FileFacts,
  question: FileQuestion,
): boolean {
  if (!dests.has(dest) || question.about !== 'change') return dests.has(dest);
  const overlaps = (from: number, to: number): boolean => from <= revision && since <= to;
  const { storedAt = question.since } = question;
  if (overlaps(question.since, question.revision) || overlaps(storedAt, storedAt)) return true;
  // A deleted key has no revision, and after a restart, that of a value is the one of its last repetition.
  const isRepetition = storedAt < question.since || question.since > question.revision;
  // The keys aren't known if the change was made while confetd was stopped, or if a crash has interrupted it.
  return isRepetition && (keys.length === 0 || keys.some((key) => question.keys?.has(key)));
}

/** What the service's check says: about the files in place, and about the changes of this file. */
function warningsOfService(
  record: FileRecord,
  { id, name: service, failedCheck }: ServiceFacts,
  question: FileQuestion,
): readonly Warning[] {
  // Unless the file is the certificate itself, a later version hasn't caused the warning of a name whose keys are unknown.
  const isOfEarlierChange = (warning: FileRecord['warnings'][number]): boolean =>
    isOfName(warning) &&
    warning.keys.length === 0 &&
    warning.sha256 !== record.applied?.sha256 &&
    record.applied?.expiresAtMs === undefined;
  const caused = record.warnings.filter(
    (warning) =>
      // conf.d may have given the file another service since.
      warning.service === id &&
      (question.about !== 'change' ||
        (!isOfEarlierChange(warning) &&
          mayHaveCaused(warning, question.keys, question.since <= question.revision))),
  );
  return [
    ...(failedCheck === undefined ? [] : [{ code: 'StartWouldFail', service, ...failedCheck } as const]),
    ...caused.map((warning) => reasonOfWarning(warning, service)),
  ];
}

function onDisk({ record, result, disk }: FileFacts, isServed: boolean): PreviousFile {
  // The record is saved last, so the file and the record in memory may both be the new ones.
  if ((result.is === 'Behind' && result.reason.code === 'StateFailed') || !('sha256' in disk))
    return 'unconfirmed';
  if (disk.sha256 === '') return 'missing';
  if (disk.sha256 !== record.applied?.sha256) return 'unconfirmed';
  return isServed ? 'serving' : 'in_place';
}
