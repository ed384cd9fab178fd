import { assert } from '../../../lib/index.js';
import { type Clock, unlessAborted } from '../../../lib/io/index.js';
import { describeExit } from '../../../lib/subprocess/index.js';
import { inRole, type Resource, type Rollout } from '../../confdir/index.js';
import type { Activated, ActivationRequest, Activator, Reloader } from '../commands/activator.js';
import type { Checker } from '../commands/checker.js';
import type { Retries } from '../core/batch.js';
import { type Reason, ReasonError, reasonOf } from '../core/reasons.js';
import type { Event, State, Work } from '../core/state.js';
import { stateOf } from '../core/status.js';
import type { Policy } from '../core/types.js';
import { type Change, destsOf, type Result } from '../core/types.js';
import type { KeySnapshot } from '../desired/snapshot.js';
import type { RenderFiles } from '../disk/files.js';
import { readDestination } from '../disk/observe.js';
import { DUE } from '../disk/record.js';
import type { Records } from '../disk/records.js';
import { type ManagedFile, reloaderOf } from '../file/managed-file.js';
import type { Replacement } from '../file/replacement.js';
import type { Mode, RenderOptions } from '../options.js';
import type { Sensitivity } from '../sensitive/sensitivity.js';
import type { Reporter } from '../status/reporter.js';
import type { ReloadReport } from '../status/reports.js';
import { activationWarning } from '../status/service-reasons.js';
import type { Evaluator } from './evaluator.js';
import { groupKeyOf, type Members } from './members.js';
import type { Pauses } from './pauses.js';
import { slotFailure, slotRequest, swapWithinMs } from './rollout.js';
import type { RolloutSlots } from './rollout-slots.js';
import { failuresOf, isLoadAssumed, loadedContent, type Transaction } from './transaction.js';

export interface ReconcileDeps {
  readonly files: RenderFiles;
  readonly clock: Clock;
  readonly slots: RolloutSlots | undefined;
  readonly records: Records;
  readonly pauses: Pauses;
  readonly sensitivity: Sensitivity;
  readonly evaluator: Evaluator;
  readonly checker: Checker;
  readonly activator: Activator;
  readonly reporter: Reporter;
  readonly mode: Mode;
  readonly options: Pick<RenderOptions, 'syncOnly'>;
  /** See `Policy.defersReload`. By default, no group does. */
  readonly defersReload?: (group: string) => boolean;
  readonly stopping: AbortSignal;
}

/** The states that have an effect, apart from Planning, which needs the dirty files of the group. */
export type Effect = Exclude<State, { is: 'Idle' | 'Stalled' | 'Planning' }>;

/** Runs the effects of one reconcile. `core/step.ts` chooses each from the event with which the last has ended. */
export class Reconcile {
  readonly #key: string;
  readonly #members: Members;
  readonly #transaction: Transaction;
  readonly #deps: ReconcileDeps;
  /** The files that differ, and the keys that they were rendered from. */
  readonly replacements = new Map<string, Replacement>();
  #snapshot: KeySnapshot | undefined;
  /** Clock.monotonicMs() of each swap. */
  readonly swappedAtMs = new Map<string, number>();
  readonly reloads: ReloadReport[] = [];
  /** The records that couldn't be saved. */
  readonly unsaved = new Map<string, Reason>();
  /** The files whose records may have changed. */
  readonly #affected = new Set<ManagedFile>();
  #conflicts: ReadonlyMap<string, string> = new Map();
  /** The rollout whose slot this host holds, and the changes that it is for. */
  #slot: { readonly rollout: string; readonly dests: readonly string[] } | undefined;
  #hasNotified = false;
  /** The command whose failure leads to a rollback. */
  #failedCommand: { readonly command: string; readonly outcome: string } | undefined;

  constructor(key: string, members: Members, transaction: Transaction, deps: ReconcileDeps) {
    this.#key = key;
    this.#members = members;
    this.#transaction = transaction;
    this.#deps = deps;
  }

  /** Returns the event that ends Planning, for files that were evaluated with these keys. */
  planned(
    files: readonly ManagedFile[],
    evaluations: readonly (Replacement | Result)[],
    snapshot: KeySnapshot,
    isForced: boolean,
  ): Event {
    this.#snapshot = snapshot;
    for (const one of evaluations) if ('change' in one) this.replacements.set(one.file.dest, one);
    this.#markAffected(files);
    return {
      type: 'Planned',
      policy: this.#policy(),
      files: evaluations.map((one) => ('change' in one ? one.change : one)),
      isReloadDue: this.#dueReloads().some((file) => !file.isReloadExhausted),
      isForced,
    };
  }

  async run(state: Effect, retries: Retries): Promise<Event> {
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
        await this.#transaction.begin(this.#replacementsOf(state.work));
        return { type: 'Journaled' };
      case 'Swapping':
        return this.#swap(state.work);
      case 'Verifying':
        return this.#verify(state.work);
      case 'Activating':
        return this.#activate(state.work);
      case 'RollingBack':
        return this.#rollBack(state.dests);
      case 'Reloading':
        // If the reload ends confetd, the next process must know what was rejected.
        this.#updateRecords(state.work.results, retries);
        return this.#reload(state.isRollback);
      case 'Recording':
        return this.#record(state.work, retries, state.keepsJournal);
    }
  }

  /** Must be called with the outcome, even if the group has stalled. */
  async end(results: readonly Result[], retries: Retries): Promise<void> {
    const { checker, slots, stopping } = this.#deps;
    await this.#transaction.discard();
    const written = new Set(results.filter(({ type }) => type === 'written').map(({ dest }) => dest));
    await checker.cleanUp(this.#affected, ({ dest }) => !written.has(dest));
    this.#updateRecords(results, retries);
    this.#markAffected(this.#affected);
    // If the journal is left for the next process, so is the slot.
    if (this.#slot === undefined || (stopping.aborted && this.#transaction.hasJournal)) return;
    const dests = new Set(this.#slot.dests);
    const [reload] = this.reloads;
    const warning = reload && activationWarning(reload.reloader, reload.result);
    // A change that has failed halts the rollout even if it is about to be tried with other files.
    // The host that has halted a rollout still gets a slot for that attempt.
    const own = results
      .filter(({ dest }) => dests.has(dest))
      .map((result): Result => {
        const suspect = retries.isJointDue ? retries.suspects.get(result.dest) : undefined;
        // Nothing shows that a file which isn't in force is safe for the other hosts.
        const notInForce = result.type === 'written' ? this.#members.get(result.dest)?.notInForce : undefined;
        const reason = suspect?.reason ?? notInForce;
        return reason === undefined ? result : { dest: result.dest, type: 'failed', reason };
      });
    void slots?.release(
      this.#slot.rollout,
      slotFailure(own, warning?.code === 'Unverified' ? warning : undefined),
    );
  }

  async #recover(): Promise<Event> {
    const { records, pauses } = this.#deps;
    const entries = [...this.#transaction.entries.values()];
    await Promise.all(entries.map(({ dest }) => records.of(dest).load()));
    const files = entries.flatMap(({ dest }) => this.#members.get(dest) ?? []);
    const isRegrouped = files.some(({ resource }) => !this.#owns(resource));
    const isResumable =
      files.length === entries.length &&
      !isRegrouped &&
      files.every(({ dest }) => pauses.reason(dest) === undefined);
    const isComplete = isResumable && (await this.#transaction.isSwapped());

    // The service may have read any of the files. A damaged journal doesn't even say which they were.
    const unknown =
      entries.length > 0
        ? []
        : [...this.#members].map(({ dest, resource }) => ({ dest, item: resource.item }));
    for (const { dest, item } of [...entries, ...unknown]) {
      const record = records.of(dest);
      record.update({ item, dueReload: record.value.dueReload ?? DUE });
    }
    if (isComplete)
      for (const file of files) if (file.record.value.dueReload?.interruptions === 0) file.beginReload();
    const isExhausted = isComplete && files.some((file) => file.isReloadExhausted);
    // The previous version gets attempts of its own.
    if (isExhausted)
      for (const { dest, restoreOnFailure } of entries)
        if (restoreOnFailure) this.#members.get(dest)?.resetReload();
    this.#markAffected(entries.length > 0 ? files : this.#members);

    const rollout = this.#rollout();
    if (rollout !== undefined) this.#slot = { rollout: rollout.name, dests: destsOf(entries) };
    const policy = this.#policy();
    const changes = entries.map(
      ({ dest, digest, restoreOnFailure }): Change => ({
        type: 'change',
        dest,
        digest,
        restoreOnFailure,
        hasJointCheck: false,
      }),
    );
    return {
      type: 'Recovered',
      policy: { ...policy, reloads: policy.reloads && !isRegrouped },
      changes,
      isComplete,
      isExhausted,
    };
  }

  async #prepare(work: Work): Promise<Event> {
    const replacements = this.#replacementsOf(work);
    const { service, spec } = this.#reloader(replacements);
    const files = replacements.map(({ file, resource, desired, observed }) => ({
      dest: file.dest,
      role: resource.role,
      allowsRestart: resource.allowsRestart,
      before: spec && loadedContent(file, observed.file),
      isBeforeAssumed: isLoadAssumed(file),
      after: desired.content,
    }));
    const { method, pressure, conflicts } = await service.prepare(files);
    this.#conflicts = conflicts;
    return { type: 'Prepared', needsReload: method === 'reload', pressure };
  }

  async #admit(work: Work): Promise<Event> {
    const { clock, slots, evaluator, stopping } = this.#deps;
    const replacements = this.#replacementsOf(work);
    const rollout = this.#rollout();
    const spec = rollout && this.#reloader(replacements).spec;
    const snapshot = this.#snapshot;
    // A service that has no files yet can't be harmed by its first ones.
    const isInUse = (): boolean =>
      replacements.some(({ observed }) => observed.file !== undefined) || this.#members.hasApplied();
    if (!rollout || !spec || !slots || !snapshot || !isInUse())
      return { type: 'Admitted', deadlineMs: Number.POSITIVE_INFINITY };

    const { resources } = this.#members;
    const deadlineMs = clock.monotonicMs() + swapWithinMs(resources);
    const decision = await unlessAborted(
      slots.acquire(slotRequest(rollout, spec, resources, replacements, snapshot.keys)),
      stopping,
    );
    if (decision?.status === 'blocked')
      return { type: 'Denied', reason: decision.reason, retryInMs: decision.retryMs };
    if (decision?.status === 'pending')
      return {
        type: 'Denied',
        reason: { code: 'RolloutWait', rollout: rollout.name, detail: decision.reason },
        retryInMs: decision.retryMs,
      };
    this.#slot = { rollout: rollout.name, dests: destsOf(work.changes) };

    // Templates that print the revision print that of the rollout, on all hosts. A file that is only repaired keeps its own.
    const { revision = 0 } = decision ?? {};
    const newest = snapshot.keys.revision;
    for (const replacement of revision === 0 || revision >= newest ? [] : replacements)
      if (replacement.desired.version.revision === newest)
        this.replacements.set(
          replacement.file.dest,
          await evaluator.renumber(replacement, snapshot, revision),
        );
    return { type: 'Admitted', deadlineMs };
  }

  async #stage(work: Work): Promise<Event> {
    const { pauses, sensitivity, options } = this.#deps;
    const failures = await failuresOf(this.#replacementsOf(work), async (replacement) => {
      const { file, resource } = replacement;
      const { dest } = file;
      if (file.reason !== undefined && stateOf(file.reason) === 'Pending') file.setPending();
      const isJoint = resource.jointVerifyCmd !== undefined && work.changes.length > 1;
      // The last check says nothing about this version.
      if (isJoint) file.record.update({ check: undefined });
      await this.#transaction.stage(replacement, !isJoint && !options.syncOnly);
      // The check may have taken long.
      const pause = pauses.reason(dest);
      if (pause !== undefined) throw new ReasonError(pause);
      const conflict = this.#conflicts.get(dest);
      if (conflict === undefined) return;
      const detail = sensitivity.outputRedactor([resource])(conflict);
      throw new ReasonError({ code: 'ServiceConflict', service: work.policy.service ?? '', detail });
    });
    return { type: 'Staged', failures };
  }

  async #swap(work: Work): Promise<Event> {
    const { clock, reporter } = this.#deps;
    const failures = await this.#transaction.swap(this.#replacementsOf(work), (replacement) => {
      const atMs = clock.monotonicMs();
      this.swappedAtMs.set(replacement.file.dest, atMs);
      replacement.file.drift.onReplaced(atMs);
      reporter.warn(replacement.file, 'drift', replacement.file.drift.warning(atMs));
      reporter.onSwapped(replacement);
      // The event of a service's file also says what the service did with it.
      if (work.policy.service === undefined) reporter.onWritten(replacement, atMs, undefined);
    });
    return { type: 'Swapped', failures };
  }

  async #verify(work: Work): Promise<Event> {
    const { checker, options, stopping } = this.#deps;
    const swapped = await Promise.all(
      this.#filesOf(work).map(async (file) => ({
        file,
        resource: await this.#inRole(file),
        revision: this.#transaction.entries.get(file.dest)?.after.revision ?? 0,
        // After a restart, it isn't known whether the file was checked.
        isChecked: this.replacements.has(file.dest) && file.record.value.check !== undefined,
      })),
    );
    const failure = options.syncOnly ? undefined : await checker.verify(swapped);
    if (failure === undefined) return { type: 'Verified', failure };
    if (stopping.aborted) return { type: 'Cancelled' };
    this.#failedCommand = { command: failure.command, outcome: describeExit(failure.reason.exit) };
    return { type: 'Verified', failure: failure.reason };
  }

  async #activate(work: Work): Promise<Event> {
    const changes = new Map(work.changes.map((change) => [change.dest, change]));
    const reloader = this.#reloader(work.changes.flatMap(({ dest }) => this.replacements.get(dest) ?? []));
    const all = new Set([...this.#filesOf(work), ...this.#dueReloads()]);
    const isResumed = [...all].some(({ record }) => record.value.dueReload !== undefined);
    const files = await Promise.all(
      [...all].map((file) => this.#activated(file, reloader, changes.get(file.dest))),
    );
    return this.#notify({ reloader, files, purpose: 'change', isResumed, isRepeated: isResumed });
  }

  async #rollBack(dests: readonly string[]): Promise<Event> {
    const { pauses, reporter } = this.#deps;
    await this.#transaction.rollBack(dests, (dest) => pauses.reason(dest) !== undefined);
    // A rollback that drops an edit makes a reload due. If one follows now, it must include the file, or it is repeated.
    this.#markAffected(dests.flatMap((dest) => this.#members.get(dest) ?? []));
    if (this.#failedCommand !== undefined) reporter.emit({ type: 'restored', dests, ...this.#failedCommand });
    return { type: 'RolledBack' };
  }

  async #reload(isRollback: boolean): Promise<Event> {
    const due = this.#dueReloads();
    if (due.every((file) => file.isReloadExhausted))
      return { type: 'Activated', activation: { result: { type: 'accepted' }, beganAtMs: undefined } };
    const reloader = this.#reloader([]);
    const files = await Promise.all(due.map((file) => this.#activated(file, reloader, undefined)));
    const isRestored = isRollback || due.every(({ record }) => record.value.rejection !== undefined);
    const isResumed = !isRollback || !this.#hasNotified;
    const isRepeated = !isRollback || this.swappedAtMs.size === 0;
    return this.#notify({
      reloader,
      files,
      purpose: isRestored ? 'rollback' : 'change',
      isResumed,
      isRepeated,
    });
  }

  async #notify(request: ActivationRequest): Promise<Event> {
    const files = request.files.map(({ file }) => file);
    this.#hasNotified = true;
    const { activation, report } = await this.#deps.activator
      .activate(request)
      .finally(() => this.#markAffected(files));
    // If the service's files are rolled back, their own reason says what has happened.
    const isRolledBack =
      activation?.result.type !== 'accepted' &&
      request.files.some(({ restoreOnFailure }) => restoreOnFailure);
    if (report !== undefined && !(isRolledBack && report.isService && activation !== undefined))
      this.reloads.push(report);
    if (isRolledBack && report?.isService === false)
      this.#failedCommand = { command: report.reloader, outcome: report.result.reason };
    return activation === undefined ? { type: 'Cancelled' } : { type: 'Activated', activation };
  }

  /** `change` is undefined for a file that is only reloaded. */
  async #activated(file: ManagedFile, { spec }: Reloader, change: Change | undefined): Promise<Activated> {
    const { dest, record } = file;
    const replacement = change && this.replacements.get(dest);
    const version = change === undefined ? record.value.applied : this.#transaction.entries.get(dest)?.after;
    const common = {
      file,
      dest,
      role:
        (this.replacements.has(dest) ? undefined : record.value.notInForce?.role) ??
        (await this.#inRole(file)).role,
      allowsRestart: file.resource.allowsRestart,
      revision: version?.revision ?? 0,
      restoreOnFailure: change?.restoreOnFailure === true,
    };
    // A reload command doesn't receive the contents.
    if (spec === undefined) return { ...common, before: undefined, after: undefined };
    if (replacement === undefined)
      return {
        ...common,
        // For a rollback, the service has last loaded the rejected content.
        before: this.swappedAtMs.has(dest) ? this.replacements.get(dest)?.desired.content : undefined,
        after: (await readDestination(dest, this.#deps.files))?.content,
      };
    const before =
      record.value.dueReload === undefined ? loadedContent(file, replacement.observed.file) : undefined;
    const isNew = replacement.observed.file === undefined && !record.value.applied?.sha256;
    return {
      ...common,
      before,
      isBeforeAssumed: isLoadAssumed(file),
      isNew,
      after: replacement.desired.content,
    };
  }

  /** The resource of a file that is in place, with its role. A rollback has the role of the change. */
  async #inRole({ dest, resource }: ManagedFile): Promise<Resource> {
    const planned = this.replacements.get(dest)?.resource;
    if (planned !== undefined) return planned;
    const needsContent = resource.roles?.some(({ content }) => content !== undefined) === true;
    const inPlace = needsContent ? await readDestination(dest, this.#deps.files) : undefined;
    return inRole(resource, [inPlace?.content, this.#transaction.entries.get(dest)?.previous?.content]);
  }

  async #record({ results, policy }: Work, retries: Retries, keepsJournal: boolean): Promise<Event> {
    this.#updateRecords(results, retries);
    for (const { dest, type } of policy.reloads && policy.defersReload ? results : [])
      if (type === 'written') this.#deps.records.of(dest).update({ dueReload: DUE });
    const save = ({ dest, record }: ManagedFile): Promise<unknown> =>
      record.save().catch((error: unknown) => this.unsaved.set(dest, reasonOf(error)));
    await Promise.all([...this.#affected].map(save));
    if (!keepsJournal) await this.#transaction.end();
    return { type: 'Recorded' };
  }

  /** Can be repeated. */
  #updateRecords(results: readonly Result[], { suspects, rejections, rejectedAtMs }: Retries): void {
    const { records, clock } = this.#deps;
    for (const result of results) {
      const { dest, type } = result;
      const suspect = suspects.get(dest);
      if (type === 'written') this.#transaction.commit(dest);
      else if (type === 'suspect' && result.wasTried && suspect?.isRejected === true) {
        const { digest, reason } = suspect;
        const at = Math.round(clock.wallMs() - (clock.monotonicMs() - rejectedAtMs));
        if (
          records.of(dest).value.rejection?.count !== rejections ||
          records.of(dest).value.rejection?.digest !== digest
        )
          records.of(dest).update({ rejection: { digest, reason, at, count: rejections } });
      } else if (type !== 'deferred' && suspect?.isRejected !== true && this.replacements.has(dest))
        records.of(dest).update({ rejection: undefined });
    }
  }

  /** Work before the swap is dropped when confetd stops. */
  async #unlessStopping(effect: () => Promise<Event>): Promise<Event> {
    const { stopping } = this.#deps;
    const event = stopping.aborted ? undefined : await effect();
    return event === undefined || stopping.aborted ? { type: 'Cancelled' } : event;
  }

  #policy(): Policy {
    const { clock, mode, options } = this.#deps;
    const { resources, isAtomic, reloadedAt } = this.#members;
    const intervals = resources.flatMap(({ minReloadIntervalMs }) => minReloadIntervalMs ?? []);
    const sinceMs = clock.wallMs() - reloadedAt;
    return {
      isAtomic,
      reloads: !options.syncOnly && resources.some((resource) => reloaderOf(resource) !== undefined),
      defersReload: this.#deps.defersReload?.(this.#key) === true,
      service: options.syncOnly ? undefined : resources[0]?.service?.name,
      minIntervalMs: intervals.length === 0 ? undefined : Math.max(...intervals),
      // A one-shot run has no later chance.
      reloadedAtMs:
        mode === 'daemon' && sinceMs >= 0 ? clock.monotonicMs() - sinceMs : Number.NEGATIVE_INFINITY,
      splayMs: Math.max(0, ...resources.map(({ reloadSplayMs }) => reloadSplayMs)),
    };
  }

  #rollout(): Rollout | undefined {
    return this.#members.resources.find(({ rollout }) => rollout !== undefined)?.rollout;
  }

  /** The probe of a file that changes takes precedence. */
  #reloader(replacements: readonly Replacement[]): Reloader {
    const reloader = this.#deps.activator.reloaderOf([
      ...replacements.map(({ file }) => file.resource),
      ...this.#members.resources.filter((resource) => this.#owns(resource)),
    ]);
    assert(reloader !== undefined, `nothing reloads the group ${this.#key}`);
    return reloader;
  }

  /** The reload of a paused file waits until it is resumed. */
  #dueReloads(): readonly ManagedFile[] {
    return [...this.#members.dueReloads].filter(
      ({ dest, resource }) => this.#owns(resource) && this.#deps.pauses.reason(dest) === undefined,
    );
  }

  /**
   * False for a file that conf.d has moved elsewhere, and that is a member only until the journal is finished. It may
   * join at any step of the recovery. Its reload is left to its new group, which may be reloading that service now.
   */
  #owns(resource: Resource): boolean {
    return groupKeyOf(resource) === this.#key;
  }

  #markAffected(files: Iterable<ManagedFile>): void {
    const wallMs = this.#deps.clock.wallMs();
    for (const file of files) {
      this.#affected.add(file);
      this.#members.refresh(file, wallMs);
    }
  }

  #replacementsOf({ changes }: Work): readonly Replacement[] {
    return changes.flatMap(({ dest }) => this.replacements.get(dest) ?? []);
  }

  #filesOf({ changes }: Work): readonly ManagedFile[] {
    return changes.flatMap(({ dest }) => this.#members.get(dest) ?? []);
  }
}
