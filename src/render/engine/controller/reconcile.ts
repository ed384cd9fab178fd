import { isDeepStrictEqual } from 'node:util';
import { assert } from '../../../lib/index.js';
import type { Clock } from '../../../lib/io/index.js';
import { type CommandSpec, describeExit } from '../../../lib/subprocess/index.js';
import { inRole, type Resource } from '../../confdir/index.js';
import type { Preparation, ServiceSpec } from '../../service/index.js';
import {
  type Activated,
  type ActivationRequest,
  type Activator,
  type Reloader,
  titleOf,
} from '../commands/activator.js';
import { type Checker, isDeferrable, type SwappedFile, type VerifyFailure } from '../commands/checker.js';
import { atomicSets } from '../core/atomic-sets.js';
import type { Retries } from '../core/batch.js';
import { isEdited } from '../core/loaded.js';
import { type Reason, ReasonError } from '../core/reasons.js';
import type { RecordUpdate } from '../core/record.js';
import { failureOfChange, type Reload } from '../core/reload.js';
import type { Event, Phase, Work } from '../core/state.js';
import { destsOf, type FileDiff, type Policy, type Result } from '../core/types.js';
import type { KeySnapshot } from '../desired/snapshot.js';
import { type ObserveDeps, readDestination } from '../disk/observe.js';
import type { ReadonlyRecord } from '../disk/records.js';
import { refreshAll, scan } from '../file/destination.js';
import type { Dirty } from '../file/dirty.js';
import { type ManagedFile, reloaderOf } from '../file/managed-file.js';
import type { Replacement } from '../file/replacement.js';
import type { Mode, RenderOptions } from '../options.js';
import type { Sensitivity } from '../sensitive/sensitivity.js';
import type { Reporter } from '../status/reporter.js';
import type { FileReport } from '../status/reports.js';
import { type Evaluated, isGone } from './evaluate-all.js';
import { groupKeyOf, type Members, unitOf } from './members.js';
import type { Pauses } from './pauses.js';
import type { GroupRollout } from './rollout.js';
import { appliedContent, failuresOf, isLoadAssumed, type Transaction } from './transaction.js';
import { SLICE } from './work-queue.js';

export interface ReconcileDeps extends ObserveDeps {
  readonly clock: Clock;
  readonly records: { of(dest: string): ReadonlyRecord };
  readonly pauses: Pauses;
  readonly sensitivity: Sensitivity;
  readonly checker: Checker;
  readonly activator: Activator;
  readonly reporter: Reporter;
  readonly mode: Mode;
  readonly options: Pick<RenderOptions, 'syncOnly'>;
  /** Whether more files of a group follow in a one-shot run, so that its reload has to wait for them. */
  readonly defersReload?: (group: string) => boolean;
  readonly stopping: AbortSignal;
}

/** What a reconcile needs of its reload group. */
export interface ReconciledGroup {
  readonly key: string;
  readonly members: Members;
  readonly rollout: GroupRollout;
  dueReloads(): readonly ManagedFile[];
  /** Asks the service for its generation. `reloadedAt`: the end of a reload that isn't recorded yet. */
  readGeneration(reloader?: Reloader, reloadedAt?: number): Promise<string>;
  /** Records something durably in the middle of an effect. Never rejects. */
  writeAhead(updates: readonly RecordUpdate[]): Promise<void>;
  /** Saves all records that have changed, and returns the failures. */
  save(): Promise<ReadonlyMap<string, Reason>>;
}

/** The states that have an effect, apart from Planning, which needs the dirty files of the group. */
export type Effect = Exclude<Phase, { is: 'Idle' | 'Stalled' | 'Planning' }>;

/**
 * Runs the effects of one reconcile. `core/step.ts` chooses each from the event with which the last has ended. An
 * effect returns what it has observed, and changes no record itself.
 */
export class Reconcile {
  readonly #group: ReconciledGroup;
  readonly #members: Members;
  readonly #transaction: Transaction;
  readonly #deps: ReconcileDeps;
  /** What Planning has found, and the keys that it has used. */
  #evaluated: Pick<Evaluated, 'replacements' | 'usable'> = { replacements: new Map(), usable: new Set() };
  #snapshot: KeySnapshot | undefined;
  #taken: ReadonlyMap<ManagedFile, Dirty> = new Map();
  #preparation: Preparation | undefined;
  /** For a runtime update: the generation in which the files were last seen as planned; '' if they weren't. */
  #baseGeneration: string | undefined;
  /** The files that have passed their check, and Clock.monotonicMs() of each swap. */
  readonly #checked = new Set<string>();
  readonly #swappedAtMs = new Map<string, number>();
  #verifyFailure: VerifyFailure | undefined;
  /** The command whose failure leads to a rollback. */
  #failedCommand: { readonly command: string; readonly outcome: string } | undefined;
  #hasNotified = false;
  /** The reloads to report. If a service's files are rolled back, their own reason says what has happened. */
  readonly reloads: Reload[] = [];

  constructor(transaction: Transaction, deps: ReconcileDeps, group: ReconciledGroup) {
    this.#group = group;
    this.#members = group.members;
    this.#transaction = transaction;
    this.#deps = deps;
  }

  /** Those of the changed files that the service doesn't include; undefined if it hasn't been asked. */
  get unused(): ReadonlySet<string> | undefined {
    return this.#preparation?.unused;
  }

  /** That of the keys that Planning has used; undefined if there has been none. */
  get revision(): number | undefined {
    return this.#snapshot?.keys.revision;
  }

  /** Takes over what Planning has found with these keys, and returns the settings for it. */
  plan(evaluated: Evaluated, snapshot: KeySnapshot, taken: ReadonlyMap<ManagedFile, Dirty>): Policy {
    this.#taken = taken;
    this.#evaluated = evaluated;
    this.#snapshot = snapshot;
    return this.#policy();
  }

  async run(state: Effect): Promise<Event> {
    // A service that loads hidden files must not find a staged file that has been left out of the change.
    const toSwap = state.is === 'Journaling' || state.is === 'Swapping' ? state.work.changes : [];
    await this.#transaction.discard(new Set(destsOf(toSwap)));
    switch (state.is) {
      case 'Recovering':
        return this.#recover();
      case 'Preparing':
        return this.#unlessStopping(() => this.#prepare(state.work));
      case 'Admitting':
        return this.#unlessStopping(() => this.#admit(state.work));
      case 'Staging':
        return this.#unlessStopping(() => this.#stage(state.work));
      case 'Journaling':
        return this.#journal(state.work);
      case 'Swapping':
        return this.#swap(state.work);
      case 'Verifying':
        return this.#verify(state.work, 'first');
      case 'Activating':
        return this.#activate(state.work);
      case 'RollingBack':
        await this.#recordRejection(state.dests, state.failure.reason);
        return this.#rollBack(state.dests, state.work);
      case 'Diagnosing':
        return this.#unlessStopping(() => this.#diagnose());
      case 'Reloading':
        return this.#reload(state.isRollback);
      case 'Checking':
        return this.#unlessStopping(() => this.#check(state.work));
      case 'Recording': {
        const failures = await this.#group.save();
        if (!state.keepsJournal) await this.#transaction.end(failures);
        return { type: 'Recorded', failures };
      }
    }
  }

  /** Must be called with the results, even if the group has stalled. */
  async end(results: readonly Result[], retries: Retries): Promise<void> {
    const { checker, stopping } = this.#deps;
    await this.#transaction.discard();
    const written = new Set(destsOf(results.filter(({ type }) => type === 'written')));
    const dests = new Set([...this.#evaluated.replacements.keys(), ...this.#transaction.entries.keys()]);
    await checker.cleanUp(this.#filesAt(dests), ({ dest }) => !written.has(dest));
    // If the journal is left for the next process, so is the slot.
    if (stopping.aborted && this.#transaction.hasJournal) return;
    // A change that has failed halts the rollout even if it is about to be tried with other files.
    // The host that has halted a rollout still gets a slot for that attempt.
    const strict = results.map((result): Result => {
      const file = this.#members.get(result.dest);
      const failed = retries.isCombinedDue && file ? retries.failed.get(unitOf(file.resource)) : undefined;
      // Nothing shows that a file which isn't in effect is safe for the other hosts.
      const reason = failed?.reason ?? (result.type === 'written' ? file?.restartRequired : undefined);
      return reason === undefined ? result : { dest: result.dest, type: 'failed', reason };
    });
    this.#group.rollout.onEnded(strict, this.reloads[0]);
  }

  /** The files that `on_drift` allows to repair, and whose edits fail their checks. Never rejects. */
  async findBrokenEdits(): Promise<readonly ManagedFile[]> {
    const { checker, pauses } = this.#deps;
    // A file that is dirty gets its repair anyway, and one with a reason has had its attempt.
    const files = (await this.#editedFiles()).filter(
      ({ dest, resource, isDirty, reason }) =>
        resource.onDrift === 'repair' && !isDirty && (reason ?? pauses.reason(dest)) === undefined,
    );
    const { failures } = await checker.checkInPlace(await this.#asEdited(files));
    return files.filter(({ dest }) => failures.has(dest));
  }

  /** Looks at all files that can be verified, and returns those that somebody else has changed. */
  async #editedFiles(): Promise<readonly ManagedFile[]> {
    const files = [...this.#members].filter(
      ({ resource }) => !resource.absent && (resource.service ?? resource.verifyCmd) !== undefined,
    );
    await scan(files, this.#deps);
    return files.filter(
      ({ record, destination: { disk } }) => disk !== undefined && isEdited(record.value, disk),
    );
  }

  reportOf(file: ManagedFile, result: Result, dirty: Dirty | undefined): FileReport {
    const replacement = this.#evaluated.replacements.get(file.dest);
    const entry = this.#transaction.entries.get(file.dest);
    // It stays even if its record can't be saved.
    const isWritten =
      entry !== undefined &&
      file.record.value.applied?.sha256 === entry.after.sha256 &&
      (result.type === 'written' || (result.type === 'failed' && result.reason.code === 'StateFailed'));
    const wasTried = result.type === 'failedInBatch' ? result.wasTried : result.type === 'failed';
    const isKept = replacement?.observed.file !== undefined && !wasTried;
    const isBroken = result.type === 'failed' && result.reason.code === 'CheckFailed';
    return {
      file,
      replacement,
      result,
      dirty,
      revision: this.#snapshot?.keys.revision ?? 0,
      swappedAtMs: isWritten ? this.#swappedAtMs.get(file.dest) : undefined,
      endedAtMs: this.#deps.clock.monotonicMs(),
      isUsable:
        isKept ||
        isWritten ||
        (this.#evaluated.usable.has(file) && !isBroken) ||
        (dirty === undefined && file.isUsable),
    };
  }

  async #recover(): Promise<Event> {
    const { records, pauses } = this.#deps;
    await this.#transaction.takeOver(this.#members);
    const entries = [...this.#transaction.entries.values()];
    await Promise.all(entries.map(({ dest }) => records.of(dest).load()));
    const files = this.#filesAt(destsOf(entries));
    const isRegrouped = files.some(({ resource }) => groupKeyOf(resource) !== this.#group.key);
    const isResumable =
      files.length === entries.length &&
      !isRegrouped &&
      files.every(({ dest }) => pauses.reason(dest) === undefined);
    const isComplete = isResumable && (await this.#transaction.isSwapped());
    const isExhausted = isComplete && files.some((file) => file.isReloadExhausted);

    // The service may have read any of the files. A damaged journal doesn't even say which they were.
    const unknown = entries.length > 0 ? [] : [...this.#members];
    const updates = [
      // The previous version gets attempts of its own.
      ...entries.map(
        ({ dest, item, restoreOnFailure }): RecordUpdate => ({
          dest,
          type: 'Outdated',
          item,
          isReset: isExhausted && restoreOnFailure,
        }),
      ),
      ...unknown.map(({ dest, resource }): RecordUpdate => ({ dest, type: 'Outdated', item: resource.item })),
      // The first reload of a change isn't counted before it begins.
      ...files
        .filter(({ outdated }) => isComplete && !isExhausted && (outdated?.interruptions ?? 0) === 0)
        .map(({ dest }): RecordUpdate => ({ dest, type: 'Reloading' })),
    ];
    this.#group.rollout.onRecovered(destsOf(entries));
    const changes = this.#swappedChanges();
    const policy = this.#policy();
    const reload = isRegrouped ? 'later' : policy.reload;
    return { type: 'Recovered', policy: { ...policy, reload }, changes, isComplete, isExhausted, updates };
  }

  /** The changes of a transaction that this reconcile hasn't planned. */
  #swappedChanges(): readonly FileDiff[] {
    return [...this.#transaction.entries.values()].map(
      ({ dest, digest, after, item, previous, restoreOnFailure }): FileDiff => {
        const file = this.#members.get(dest);
        const resource = file?.resource;
        return {
          type: 'change',
          dest,
          unit: resource === undefined ? dest : unitOf(resource),
          digest,
          update: { dest, type: 'Applied', version: after, item, isCreated: previous === undefined },
          restoreOnFailure,
          hasCombinedCheck: false,
          rejection: file?.rejection?.reason,
          isGone: file !== undefined && isGone(file, previous?.content),
        };
      },
    );
  }

  async #prepare(work: Work): Promise<Event> {
    const replacements = this.#replacementsOf(work);
    const { service, spec } = this.#reloader(replacements);
    const sets = this.#atomicSets(replacements);
    const files = replacements.map(({ file, resource, desired, observed }) => ({
      dest: file.dest,
      atomicSet: sets.get(file.dest),
      role: resource.role,
      allowsRestart: resource.allowsRestart,
      before: spec && appliedContent(file, observed.file),
      isBeforeAssumed: isLoadAssumed({ file, observed }),
      isNew: observed.file === undefined && !file.record.value.applied?.sha256,
      restartRequired: file.record.value.restartRequired,
      after: desired.content,
    }));
    const preparation = await service.prepare(files);
    const { method, pressure, staysStopped } = preparation;
    // A reload that is due loads other files as well, which the plan doesn't cover.
    this.#preparation =
      this.#group.dueReloads().length === 0 ? preparation : { ...preparation, defersCheck: false };
    if (preparation.triesUpdate === true) {
      const generation = await this.#group.readGeneration();
      await refreshAll(
        replacements.map(({ file }) => file),
        this.#deps,
      );
      const isAsPlanned = replacements.every(
        ({ file, observed }) => file.destination.disk?.stat === observed.version,
      );
      this.#baseGeneration = isAsPlanned ? generation : '';
    }
    return { type: 'Prepared', needsReload: method === 'reload', pressure, staysStopped };
  }

  #atomicSets(replacements: readonly Replacement[]): ReadonlyMap<string, number> {
    return atomicSets(
      replacements.map(({ file, change: { dest, unit } }) => {
        const revisions = this.#taken.get(file)?.revisions;
        // A file that has been left behind also has the changes of earlier revisions.
        return { dest, unit, revisions: revisions === 'unknown' || file.reason ? undefined : revisions };
      }),
    );
  }

  #admit(work: Work): Promise<Event> {
    return this.#group.rollout.admit(async () => {
      const replacements = this.#replacementsOf(work);
      const { service, spec } = this.#reloader(replacements);
      const keys = this.#snapshot?.keys;
      const health = this.#deps.options.syncOnly ? 'stopped' : (await service.health()).status;
      return spec && keys && { replacements, keys, spec, health };
    });
  }

  async #stage(work: Work): Promise<Event> {
    const { pauses, sensitivity, options } = this.#deps;
    const updates: RecordUpdate[] = [];
    const failures = await failuresOf(this.#replacementsOf(work), async (replacement) => {
      const { resource } = replacement;
      const { dest } = resource;
      const isCombined =
        (resource.combinedVerifyCmd !== undefined && work.changes.length > 1) ||
        this.#isDeferred(resource, resource.combinedVerifyCmd);
      // The last check says nothing about this version.
      if (isCombined) updates.push({ dest, type: 'Ran', kind: 'check', command: undefined });
      await this.#transaction.stage(
        replacement,
        isCombined || options.syncOnly
          ? undefined
          : (command) => {
              updates.push({ dest, type: 'Ran', kind: 'check', command });
              this.#checked.add(dest);
            },
      );
      // The check may have taken long.
      const pause = pauses.reason(dest);
      if (pause !== undefined) throw new ReasonError(pause);
      const conflict = this.#preparation?.conflicts.get(dest);
      if (conflict === undefined) return;
      const detail = sensitivity.outputRedactor([resource])(conflict);
      const reason = { code: 'ServiceConflict', service: work.policy.service ?? '', detail } as const;
      // At a boot, the other process may not have taken its port yet, so that the conflict doesn't show.
      const rejection = { reason, hasGoodFile: replacement.observed.file !== undefined };
      if (this.#preparation?.staysStopped !== true) updates.push({ dest, type: 'Rejected', rejection });
      throw new ReasonError(reason);
    });
    const staged = this.#replacementsOf(work).filter(({ file }) => !failures.has(file.dest));
    const uncopied = await failuresOf(staged, (replacement) => this.#transaction.keepEdit(replacement));
    return { type: 'Staged', failures: new Map([...failures, ...uncopied]), updates };
  }

  async #journal(work: Work): Promise<Event> {
    // Otherwise the interruptions of an earlier reload would count against this one.
    const interrupted = this.#filesAt(destsOf(work.changes)).filter(
      ({ outdated }) => outdated?.interruptions,
    );
    await this.#group.writeAhead(interrupted.map(({ dest }) => ({ dest, type: 'Outdated', isReset: true })));
    await this.#transaction.begin(this.#replacementsOf(work));
    return { type: 'Journaled' };
  }

  async #swap(work: Work): Promise<Event> {
    const { clock, reporter } = this.#deps;
    const failures = await this.#transaction.swap(this.#replacementsOf(work), (replacement) => {
      const atMs = clock.monotonicMs();
      this.#swappedAtMs.set(replacement.file.dest, atMs);
      reporter.onSwapped(replacement, atMs, this.#preparation?.staysStopped === true);
      // The event of a service's file also says what the service did with it.
      if (work.policy.service === undefined) reporter.onWritten(replacement, atMs, undefined);
    });
    return { type: 'Swapped', failures };
  }

  #isDeferred(resource: Resource, command: CommandSpec | undefined): boolean {
    return this.#preparation?.defersCheck === true && isDeferrable(resource, command);
  }

  async #verify(
    work: Work,
    commands: 'first' | 'deferred',
  ): Promise<Event & { readonly failure?: Reason | undefined }> {
    const { checker, options, stopping } = this.#deps;
    if (options.syncOnly) return { type: 'Verified', failure: undefined };
    const { updates, failure } = await checker.verify(
      await this.#inPlace(destsOf(work.changes)),
      ({ resource, command }) => this.#isDeferred(resource, command) === (commands === 'deferred'),
    );
    if (failure !== undefined && stopping.aborted) return { type: 'Cancelled' };
    const edit = updates.length === 0 ? undefined : await this.#editOf(work);
    if (edit !== undefined || failure === undefined) return { type: 'Verified', failure: edit, updates };
    this.#verifyFailure = failure;
    this.#failedCommand = { command: failure.text, outcome: describeExit(failure.reason.exit) };
    return { type: 'Verified', failure: failure.reason, updates };
  }

  /** Set if a new file is no longer in place, so that a command may have examined something else. */
  async #editOf({ changes }: Work): Promise<Reason | undefined> {
    const files = this.#filesAt(destsOf(changes));
    await refreshAll(files, this.#deps);
    for (const {
      dest,
      destination: { last },
    } of files) {
      if (last?.is === 'Unreadable') return last.reason;
      if (last?.disk.sha256 !== this.#transaction.entries.get(dest)?.after.sha256)
        return { code: 'WriteFailed', detail: `something else has changed ${dest} during its verification` };
    }
    return undefined;
  }

  async #diagnose(): Promise<Event> {
    const failure = this.#verifyFailure;
    // The rollback may have ended in a later reconcile.
    if (failure === undefined) throw new Error('the command that has failed is no longer known');
    const isRemoved = (dest: string): boolean => this.#transaction.entries.get(dest)?.previous === undefined;
    const isValid = await this.#deps.checker.repeat(failure, isRemoved);
    return { type: 'Verified', failure: isValid ? undefined : failure.reason };
  }

  async #check({ unchecked }: Work): Promise<Event> {
    return {
      type: 'Checked',
      ...(await this.#deps.checker.checkInPlace(await this.#inPlace(destsOf(unchecked)))),
    };
  }

  async #activate(work: Work): Promise<Event> {
    const changes = new Map(work.changes.map((change) => [change.dest, change]));
    const reloader = this.#reloader(this.#replacementsOf(work));
    const due = this.#group.dueReloads();
    const all = new Set([...this.#filesAt(changes.keys()), ...due]);
    const sets = this.#atomicSets(this.#replacementsOf(work));
    // Somebody may have had the service load an edit, which the swap has then overwritten.
    const base = this.#baseGeneration;
    const lost = base !== undefined &&
      base !== (await this.#group.readGeneration()) && { isBeforeAssumed: true };
    const files = await Promise.all(
      [...all].map(async (file) => ({
        ...(await this.#activated(file, reloader, changes.get(file.dest))),
        atomicSet: sets.get(file.dest),
        ...lost,
      })),
    );
    const isResumed = due.some(({ outdated }) => outdated !== undefined);
    const preparation = this.#preparation;
    const request = {
      reloader,
      files,
      purpose: 'change',
      isResumed,
      requiresProbe: work.changes.some(({ rejection, isForced }) => rejection !== undefined && !isForced),
      preparation,
    } as const;
    if (preparation?.defersCheck !== true) return this.#notify(request, due);

    const deferred: { event?: Event & { readonly failure?: Reason | undefined } } = {};
    const check = async (): Promise<boolean> => {
      deferred.event = await this.#verify(work, 'deferred');
      return hasPassed(deferred.event);
    };
    const activated = await this.#notify({ ...request, check }, due);
    const { event: verified } = deferred;
    const updates = [...(verified?.updates ?? []), ...(activated.updates ?? [])];
    // A file that nothing has examined must not stay until the next process starts.
    const isUnexamined = verified === undefined && activated.reload.isInterrupted;
    return hasPassed(verified) && !isUnexamined
      ? { ...activated, updates }
      : {
          type: 'Refused',
          failure: verified?.failure,
          isNotified: activated.reload.result.notified,
          updates,
        };
  }

  /** This precedes the rollback, so that a reboot during it doesn't leave the rejected files to the stopped service. */
  async #recordRejection(dests: readonly string[], reason: Reason): Promise<void> {
    if (reason.code !== 'ServiceRejected') return;
    const { code, service, detail, output } = reason;
    await this.#group.writeAhead(
      dests.map((dest) => ({
        dest,
        type: 'Rejected',
        rejection: {
          reason: { code, service, detail, output, rolledBack: true },
          hasGoodFile: this.#transaction.entries.get(dest)?.previous !== undefined,
        },
      })),
    );
  }

  async #rollBack(dests: readonly string[], { isNotified, policy }: Work): Promise<Event> {
    const { pauses, reporter } = this.#deps;
    const files = this.#filesAt(dests);
    await this.#transaction
      .rollBack(dests, (dest) => pauses.reason(dest) !== undefined)
      .finally(() => {
        for (const { destination } of files) destination.invalidate();
      });
    if (this.#failedCommand !== undefined) reporter.emit({ type: 'restored', dests, ...this.#failedCommand });
    const updates = dests.flatMap((dest): RecordUpdate[] => {
      const { before: version, item, digest = '' } = this.#transaction.entries.get(dest) ?? {};
      return [{ dest, type: 'Restored', version, item, digest, isNotified }];
    });
    if (isNotified || policy.reload === 'never') return { type: 'RolledBack', updates };
    // Somebody else may have reloaded the service while the new files were in place.
    await refreshAll(files, this.#deps);
    const generation = await this.#group.readGeneration();
    for (const {
      dest,
      destination: { disk },
    } of files) {
      if (disk === undefined) continue;
      // All missing files have the same `stat`, which wouldn't show that there has been one meanwhile.
      const stat = disk.sha256 === '' && this.#swappedAtMs.has(dest) ? 'removed' : disk.stat;
      updates.push({ dest, type: 'Observed', disk: { ...disk, stat }, generation, isRestored: true });
    }
    return { type: 'RolledBack', updates };
  }

  /** A reload reads other files too, and a service that is restarted for it doesn't survive a broken one. */
  async #checkBeforeReload(
    examined: readonly SwappedFile[],
    due: readonly string[],
    isRestored: boolean,
  ): Promise<Event | undefined> {
    const { checker, stopping } = this.#deps;
    const { updates, failures } = await checker.checkInPlace(examined);
    // The service may be down or run with rejected files, which only an edit that is shown to be broken may prolong.
    const failure = [...failures.values()].find(
      (one) => !isRestored || (one.code === 'CheckFailed' && one.exit.type !== 'notStarted'),
    );
    if (failure === undefined) return undefined;
    const failed = due.map((dest): RecordUpdate => ({ dest, type: 'CheckFailed', failure }));
    return { type: 'Checked', failures, updates: stopping.aborted ? [] : [...updates, ...failed] };
  }

  async #reload(isRollback: boolean): Promise<Event> {
    const due = this.#group.dueReloads();
    const isRestored = isRollback || due.every(({ outdated }) => outdated?.rolledBack);
    // Restored files have passed before, but the reload reads the edits of other files too.
    const examined = isRestored ? this.#asEdited(await this.#editedFiles()) : this.#inPlace(destsOf(due));
    const refusal = await this.#checkBeforeReload(await examined, destsOf(due), isRestored);
    if (refusal !== undefined) return refusal;
    const reloader = this.#reloader([]);
    const files = await Promise.all(due.map((file) => this.#activated(file, reloader, undefined)));
    const isResumed = !isRollback || !this.#hasNotified;
    return this.#notify({ reloader, files, purpose: isRestored ? 'rollback' : 'change', isResumed }, due);
  }

  /** Runs a reload between two observations of the files that it loads. `due` are those that wait for one. */
  async #notify(
    request: Omit<ActivationRequest, 'onRestart'>,
    due: readonly ManagedFile[],
  ): Promise<Extract<Event, { type: 'Activated' }>> {
    const { activator } = this.#deps;
    const { reloader, files } = request;
    const named = new Set(files.map(({ file }) => file));
    const others = this.#alsoLoaded(reloader.spec).filter((file) => !named.has(file));
    const observed = [...named, ...others];
    // The reload may end confetd, so its repetitions must be counted before it.
    await this.#group.writeAhead(due.map(({ dest }) => ({ dest, type: 'Reloading' })));
    await refreshAll(observed, this.#deps);
    const before = observed.map(({ destination }) => destination.disk);

    this.#hasNotified = true;
    // If confetd is killed before the service runs again, its next start completes the restart.
    const onRestart = () => this.#group.writeAhead(files.map(({ dest }) => ({ dest, type: 'Restarting' })));
    const reload = await activator.activate({ ...request, onRestart });
    const failure = reload.isInterrupted ? undefined : failureOfChange(reload);
    const isRolledBack = failure !== undefined && files.some(({ restoreOnFailure }) => restoreOnFailure);
    if (!isRolledBack || !reload.isService) this.reloads.push(reload);
    if (isRolledBack && !reload.isService)
      this.#failedCommand = { command: reload.reloader, outcome: reload.result.reason };
    if (reload.isInterrupted) return { type: 'Activated', reload };

    const updates = files.map(
      ({ file, dest, revision, restoreOnFailure }): RecordUpdate => ({
        dest,
        type: 'Reloaded',
        reload,
        revision,
        command: titleOf(reloader, file.resource),
        staysInPlace: !restoreOnFailure,
      }),
    );
    if (failure !== undefined) return { type: 'Activated', reload, updates };
    const generation = await this.#group.readGeneration(
      reloader,
      reload.isRuntimeUpdate ? undefined : reload.at,
    );
    await refreshAll(observed, this.#deps);
    // Somebody else's reload has replaced the base of the update at the last moment, or nothing has observed that base.
    const hasLostBase =
      reload.isRuntimeUpdate && reload.result.status !== 'stopped' && this.#baseGeneration !== generation;
    for (const [index, { dest, record, destination }] of observed.entries()) {
      const isNamed = index < files.length;
      if (!isNamed && (reload.isRuntimeUpdate || destination.disk === undefined)) continue;
      const sha256 = isNamed ? files[index]?.sha256 : record.value.applied?.sha256;
      const file = { sha256, before: hasLostBase ? undefined : before[index], after: destination.disk };
      updates.push({ dest, type: 'Loaded', file, generation, mayTouch: !reload.isService });
    }
    return { type: 'Activated', reload, updates };
  }

  /**
   * The files that a reload reads although it isn't for them, as far as that is worth recording. Without this, each one
   * that has been touched would need a reload of its own. A `reload_cmd` may touch any, which only a scan finds.
   */
  #alsoLoaded(spec: ServiceSpec | undefined): readonly ManagedFile[] {
    const members = this.#members;
    const readsAll = Object.values(spec?.roles ?? {}).every(({ reload }) =>
      isDeepStrictEqual(reload, spec?.reload),
    );
    if (!readsAll) return [];
    const files = spec === undefined && members.size <= SLICE ? members : members.touched;
    return [...files].filter(
      ({ record: { value } }) => value.loaded?.is === 'Known' && value.applied !== undefined,
    );
  }

  /** `change` is undefined for a file that is only reloaded. */
  async #activated(file: ManagedFile, { spec }: Reloader, change: FileDiff | undefined): Promise<Activated> {
    const { dest, record, outdated } = file;
    const { replacements } = this.#evaluated;
    const replacement = change && replacements.get(dest);
    const version = change === undefined ? record.value.applied : this.#transaction.entries.get(dest)?.after;
    const common = {
      file,
      dest,
      role:
        (replacements.has(dest) ? undefined : record.value.restartRequired?.role) ??
        (await this.#inRole(file)).role,
      allowsRestart: file.resource.allowsRestart,
      revision: version?.revision ?? 0,
      sha256: version?.sha256,
      restoreOnFailure: change?.restoreOnFailure === true,
    };
    // A reload command doesn't receive the contents.
    if (spec === undefined) return { ...common, before: undefined, after: undefined };
    if (replacement === undefined) {
      const after = (await readDestination(dest, this.#deps.files))?.content;
      // For a rollback, the service has last loaded the rejected content.
      const rejected = this.#swappedAtMs.has(dest) ? replacements.get(dest)?.desired.content : undefined;
      return { ...common, before: rejected, isBeforeAssumed: !this.#hasNotified, after };
    }
    return {
      ...common,
      before: outdated === undefined ? appliedContent(file, replacement.observed.file) : undefined,
      isBeforeAssumed: isLoadAssumed(replacement),
      isNew: replacement.observed.file === undefined && !record.value.applied?.sha256,
      after: replacement.desired.content,
    };
  }

  #inPlace(dests: readonly string[]): Promise<readonly SwappedFile[]> {
    return Promise.all(
      this.#filesAt(dests).map(async (file) => ({
        file,
        resource: await this.#inRole(file),
        revision:
          this.#transaction.entries.get(file.dest)?.after.revision ?? this.#snapshot?.keys.revision ?? 0,
        isChecked: this.#checked.has(file.dest),
      })),
    );
  }

  /** No earlier check has seen these edits. Of a file that was removed, only the verification can say anything. */
  async #asEdited(files: readonly ManagedFile[]): Promise<readonly SwappedFile[]> {
    return (await this.#inPlace(destsOf(files))).map(({ file, resource = file.resource, revision }) => ({
      file,
      resource: file.destination.disk?.sha256 === '' ? { ...resource, checkCmd: undefined } : resource,
      revision,
      isChecked: false,
    }));
  }

  /** The resource of a file that is in place, with its role. A rollback has the role of the change. */
  async #inRole({ dest, resource }: ManagedFile): Promise<Resource> {
    const planned = this.#evaluated.replacements.get(dest)?.resource;
    if (planned !== undefined) return planned;
    const needsContent = resource.roles?.some(({ content }) => content !== undefined) === true;
    const inPlace = needsContent ? await readDestination(dest, this.#deps.files) : undefined;
    return inRole(resource, [inPlace?.content, this.#transaction.entries.get(dest)?.previous?.content]);
  }

  /** Work that leaves the destinations alone is dropped when confetd stops. */
  async #unlessStopping(effect: () => Promise<Event>): Promise<Event> {
    const { stopping } = this.#deps;
    const event = stopping.aborted ? undefined : await effect();
    return event === undefined || stopping.aborted ? { type: 'Cancelled' } : event;
  }

  #policy(): Policy {
    const { clock, mode, options, defersReload } = this.#deps;
    const { resources, reloadedAt } = this.#members;
    const intervals = resources.flatMap(({ minReloadIntervalMs }) => minReloadIntervalMs ?? []);
    const sinceMs = clock.wallMs() - reloadedAt;
    const when = options.syncOnly || defersReload?.(this.#group.key) === true ? 'later' : 'now';
    return {
      reload: resources.some((resource) => reloaderOf(resource) !== undefined) ? when : 'never',
      retries: mode === 'daemon',
      service: options.syncOnly ? undefined : resources[0]?.service?.name,
      minIntervalMs: intervals.length === 0 ? undefined : Math.max(...intervals),
      // A one-shot run has no later chance.
      reloadedAtMs:
        mode === 'daemon' && sinceMs >= 0 ? clock.monotonicMs() - sinceMs : Number.NEGATIVE_INFINITY,
      splayMs: Math.max(0, ...resources.map(({ reloadSplayMs }) => reloadSplayMs)),
    };
  }

  /** The probe of a file that changes takes precedence. */
  #reloader(replacements: readonly Replacement[]): Reloader {
    const { key } = this.#group;
    const reloader = this.#deps.activator.reloaderOf([
      ...replacements.map(({ file }) => file.resource),
      ...this.#members.resources.filter((resource) => groupKeyOf(resource) === key),
    ]);
    assert(reloader !== undefined, `nothing reloads the group ${key}`);
    return reloader;
  }

  #replacementsOf({ changes }: Work): readonly Replacement[] {
    return changes.flatMap(({ dest }) => this.#evaluated.replacements.get(dest) ?? []);
  }

  #filesAt(dests: Iterable<string>): readonly ManagedFile[] {
    return [...dests].flatMap((dest) => this.#members.get(dest) ?? []);
  }
}

/** A verification that hasn't run hasn't failed. */
function hasPassed(verified: Event | undefined): boolean {
  return verified === undefined || (verified.type === 'Verified' && verified.failure === undefined);
}
