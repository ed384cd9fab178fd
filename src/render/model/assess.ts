/**
 * Judges a file. The status, waits, drains, one-shots, readiness, hooks with `after_files` and the hosts' reports all
 * call {@link assess}, and only filter and print its result. That result is never stored, so it can't outlast its cause.
 */
import type { PreviousFile } from '../../proto/index.js';
import type { Health, UnprovenBackend } from '../service/index.js';
import type { FailedCheck } from './reasons/failed.js';
import {
  APPLYING,
  type NotInEffectReason,
  type Reason,
  type ReloadLoop,
  stateOf,
  type Warning,
} from './reasons/table.js';
import type { FileRecord } from './record.js';
import {
  type AbsenceHints,
  activationWarning,
  backendWarning,
  crashOf,
  notRunning,
} from './service-reasons.js';
import { mayHaveCaused } from './service-warnings.js';

/** What is known about a file: its history, and what the latest render and the latest look at the disk have found. */
export interface FileFacts {
  readonly dest: string;
  readonly record: FileRecord;
  /** Why the last reconcile that has finished has left the file behind its keys; undefined if none has. */
  readonly result: Reason | undefined;
  /** The revision of the change with which `result` began; 0 if no change of keys has caused it. */
  readonly causeRevision: number;
  /** The newest revision that the file on disk is known to have matched. */
  readonly matchedRevision: number;
  /** Whether a pause keeps an edit of its template or resource from the file. Such an edit has no revision. */
  readonly hasPausedEdit: boolean;
  /** Set while the file waits for a reconcile, or is in one, that callers wait for too. */
  readonly pending: Reason | undefined;
  /** True while a reconcile is about to replace `result`. The file then counts as pending. */
  readonly isSuperseded: boolean;
  /** Whether an unfinished reconcile has written the file on disk. Until that is recorded, the file looks edited. */
  readonly isJustSwapped: boolean;
  /** Digest of the content on disk; '' if there is no file, and undefined if it couldn't be looked at. */
  readonly sha256: string | undefined;
  /** Set if the file on disk was seen to differ from the applied one, or couldn't be read. */
  readonly edit: Reason | undefined;
  /** Whether only a `reload_cmd` loads the file. As in confd, that command may move or rewrite it. */
  readonly hasReloadCmd: boolean;
  /** The revision for which this process has last written the file, if the service has loaded that content. */
  readonly loadedRevision: number | undefined;
  /** Why the service doesn't run with the applied content: its reload has failed, or it has to be restarted. */
  readonly reloadFailure: Reason | undefined;
  /** Set if `isReloadDue` in `loaded.ts` holds. */
  readonly dueReload: Reason | undefined;
  readonly loop: ReloadLoop | undefined;
  /** The warnings that don't depend on the file's service. */
  readonly warnings: readonly Warning[];
}

/** What the latest looks at a service have found. */
export interface ServiceCondition {
  /** Undefined until the service has answered for the first time. */
  readonly health: Health | undefined;
  /** Whether confetd is reloading, starting or restarting the service, so that it may be down only for a moment. */
  readonly isReloading: boolean;
  /** Set while the files in place fail the service's check. */
  readonly failedCheck: FailedCheck | undefined;
}

export interface ServiceFacts extends ServiceCondition, AbsenceHints {
  readonly id: string;
  readonly name: string;
}

/** What the caller wants to know about a file. */
export type Question =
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

export const PRESENT: Question = { about: 'present' };

export interface Assessment {
  /** Why the file isn't up to date. A question about a revision or a change gets no reason that is merely pending. */
  readonly ofFile: Reason | undefined;
  /** Why its service doesn't run, whatever the state of the file is. A service that was stopped is only a warning. */
  readonly ofService: Reason | undefined;
  readonly warnings: readonly Warning[];
  /** Set while health checks have yet to judge a reload. A caller who stops waiting for them reports this warning. */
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
export function assess(file: FileFacts, service: ServiceFacts | undefined, question: Question): Assessment {
  const { record, edit, reloadFailure, dueReload } = file;
  const ofService =
    service?.health === undefined || service.isReloading ? undefined : crashOf(service.name, service.health);
  // A service without a process has nothing to restart.
  const failure = ofService !== undefined && isNotInEffect(reloadFailure) ? undefined : reloadFailure;
  const ofFile = reasonOfFile({ ...file, reloadFailure: failure }, question);
  const doubt = service && doubtAboutLoad(record, service, stateOf(ofFile) === 'Pending');
  const backends = (service?.health?.unprovenBackends ?? []).filter((one) => concerns(one, file, question));
  const ofBackends = (isPending: boolean): Warning | undefined =>
    backendWarning(
      service?.name ?? '',
      backends.filter(({ state }) => (state === 'pending') === isPending),
    );
  const warnings = [
    ...file.warnings,
    dueReload !== undefined || stateOf(ofFile) === 'Pending' ? file.loop : undefined,
    doubt,
    ofBackends(false),
    ...(service === undefined ? [] : warningsOfService(record, service, question)),
  ].filter((warning) => warning !== undefined);

  const isUnloaded = (reloadFailure ?? ofService ?? dueReload) !== undefined;
  const lastLoad = (record.service?.restored ?? record.service)?.status;
  return {
    ofFile,
    ofService,
    warnings,
    awaited: ofBackends(true),
    onDisk: isUnloaded ? 'unconfirmed' : onDisk(file, service !== undefined && doubt === undefined),
    mayRunOtherVersion: isUnloaded || edit !== undefined || (record.loaded?.is ?? 'Known') !== 'Known',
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
  { ofFile, ofService, warnings }: Assessment,
  isBeingReplaced: boolean,
): Pick<Status, 'reason' | 'warnings'> {
  if (ofFile === undefined || ofService === undefined) return { reason: ofFile ?? ofService, warnings };
  if (isBeingReplaced || stateOf(ofFile) === 'Failed')
    return { reason: ofFile, warnings: [ofService, ...warnings] };
  return { reason: ofService, warnings: stateOf(ofFile) === 'Pending' ? warnings : [ofFile, ...warnings] };
}

/** Whether a file stays in place, although its service doesn't run with it. */
export function isNotInEffect(reason: Reason | Warning | undefined): reason is NotInEffectReason {
  return reason?.code === 'RestartRequired' || reason?.code === 'NotInEffect';
}

function reasonOfFile(file: FileFacts, question: Question): Reason | undefined {
  const { result, reloadFailure, hasReloadCmd } = file;
  const edit = file.isJustSwapped ? undefined : file.edit;
  const editBeforeLoad = hasReloadCmd || isKeptEditAfterLoad(file, question) ? undefined : edit;
  if (question.about === 'present') return presentReason(file);
  if (question.about === 'run') return presentReason(result ? file : { ...file, edit: editBeforeLoad });

  const { about, revision } = question;
  if (file.matchedRevision < revision)
    return result === undefined ? (reloadFailure ?? edit) : withCause(result, reloadFailure);
  // The file has matched the revision. A later one may have failed or be pending, but hides no edit.
  if (about === 'change') return reloadFailure ?? editBeforeLoad;
  const present = presentReason(file);
  const isOfLaterChange =
    stateOf(present) === 'Paused'
      ? !file.hasPausedEdit
      : result !== undefined && file.causeRevision > revision;
  const isCounted = stateOf(present) !== 'Pending' && (!isOfLaterChange || file.dueReload !== undefined);
  return isCounted ? present : (reloadFailure ?? edit);
}

/** Whether an edit stays, and has come after the service had loaded the caller's own change. */
function isKeptEditAfterLoad({ edit, loadedRevision }: FileFacts, question: Question): boolean {
  if (edit?.code !== 'Modified' || edit.awaitsRepair === true || loadedRevision === undefined) return false;
  if (question.about !== 'change') return question.about === 'run';
  // A command that has changed nothing asks about no revision, or about all of them if it can't name its keys.
  const { since, revision } = question;
  return since > 1 && since <= Math.min(revision, loadedRevision);
}

/** Undefined only if the file is as desired, on disk, and known to be loaded. */
function presentReason(file: FileFacts): Reason | undefined {
  const { result, pending, isSuperseded, edit, reloadFailure, dueReload } = file;
  if (isSuperseded) return pending ?? APPLYING;
  // The edit has been undone, which the next poll finds.
  if (result?.code === 'Modified' && edit === undefined) return pending ?? APPLYING;
  if (result !== undefined) return withCause(result, reloadFailure);
  return reloadFailure ?? pending ?? edit ?? dueReload;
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
function doubtAboutLoad(record: FileRecord, facts: ServiceFacts, isPending: boolean): Warning | undefined {
  const { name: service, health, assumedConfig, isReloading } = facts;
  // A stopped service won't read such a file when it starts either.
  if (record.isExcluded) return { code: 'NotIncluded', service, assumedConfig };
  const last = record.service?.restored ?? record.service;
  const atChange = last && activationWarning(service, last, last.probeDoubt?.text);
  const unverified = (detail: string): Warning => ({ code: 'Unverified', service, detail });
  // A change that was refused before the reload has left the previous version running, with its doubt.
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
  { dests, since, revision }: UnprovenBackend,
  { dest }: FileFacts,
  question: Question,
): boolean {
  if (!dests.has(dest) || question.about !== 'change') return dests.has(dest);
  const overlaps = (from: number, to: number): boolean => from <= revision && since <= to;
  const { storedAt = question.since } = question;
  return overlaps(question.since, question.revision) || overlaps(storedAt, storedAt);
}

/** What the service's check says: about the files in place, and about the changes of this file. */
function warningsOfService(
  record: FileRecord,
  { id, name: service, failedCheck }: ServiceFacts,
  question: Question,
): readonly Warning[] {
  const caused = record.warnings.filter(
    (warning) =>
      // conf.d may have given the file another service since.
      warning.service === id &&
      (question.about !== 'change' ||
        mayHaveCaused(warning, question.keys, question.since <= question.revision)),
  );
  return [
    ...(failedCheck === undefined ? [] : [{ code: 'StartWouldFail', service, ...failedCheck } as const]),
    ...caused.map(
      ({ text, revision }) => ({ code: 'ServiceWarning', service, output: text, since: revision }) as const,
    ),
  ];
}

function onDisk({ record, result, sha256 }: FileFacts, isServed: boolean): PreviousFile {
  // The record is saved last, so the file and the record in memory may both be the new ones.
  if (result?.code === 'StateFailed' || sha256 === undefined) return 'unconfirmed';
  if (sha256 === '') return 'missing';
  if (sha256 !== record.applied?.sha256) return 'unconfirmed';
  return isServed ? 'serving' : 'in_place';
}
