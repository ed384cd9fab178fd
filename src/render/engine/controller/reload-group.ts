import { Mutex, messageOf } from '../../../lib/index.js';
import type { Log, Random } from '../../../lib/io/index.js';
import type { Health } from '../../service/index.js';
import { dueBatch } from '../core/batch.js';
import { type Reason, type ReloadLoop, reasonOf } from '../core/reasons.js';
import type { Event, Group } from '../core/state.js';
import { stateOf } from '../core/status.js';
import { newGroup, step } from '../core/step.js';
import type { Moment, Result } from '../core/types.js';
import type { KeySnapshot } from '../desired/snapshot.js';
import type { Dirty } from '../file/dirty.js';
import type { FileSet } from '../file/file-set.js';
import type { ManagedFile } from '../file/managed-file.js';
import type { Replacement } from '../file/replacement.js';
import { describeReason } from '../status/messages.js';
import type { FileReport, GroupReport } from '../status/reports.js';
import { Backlog, PRIORITIES, type Priority, SLICE } from './backlog.js';
import type { Evaluated } from './evaluator.js';
import { Members } from './members.js';
import { Reconcile, type ReconcileDeps } from './reconcile.js';
import { Transaction, type TransactionDeps } from './transaction.js';

export interface ReloadGroupDeps extends ReconcileDeps, Omit<TransactionDeps, keyof ReconcileDeps> {
  readonly options: ReconcileDeps['options'] & TransactionDeps['options'];
  readonly random: Random;
  readonly log: Log;
  readonly index: Pick<FileSet, 'beginEvaluation' | 'endEvaluation'>;
  /** The current keys: the same object until they change. */
  readonly snapshot: () => KeySnapshot;
  /** Whether they include all keys of these subtrees. If not, a later snapshot will, and marks the files dirty. */
  readonly covers: (subtrees: readonly string[]) => boolean;
}

/** The files that a reconcile has taken, and what their evaluation has found. */
interface Taken {
  readonly dirty: Map<ManagedFile, Dirty>;
  readonly usable: Set<ManagedFile>;
  revision: number;
}

/**
 * Files that are reloaded together, and the executor of their state machine. One reconcile runs at a time. Files that
 * become dirty meanwhile are left to the next one, which renders only the newest revision.
 */
export class ReloadGroup {
  readonly key: string;
  readonly members = new Members();
  readonly #deps: ReloadGroupDeps;
  readonly #mutex = new Mutex();
  #group: Group;
  #transaction: Transaction;
  /** Files that start a reconcile, and files that only join the next one. */
  readonly #dirty = new Set<ManagedFile>();
  readonly #deferred = new Set<ManagedFile>();
  /** If one file of a change differs, many probably do. A routine comparison rarely finds more than a few. */
  readonly #backlogs = { change: new Backlog<ManagedFile>(0), routine: new Backlog<ManagedFile>(SLICE) };
  /** Files that were dirty while the group was stalled. */
  readonly #stalled = new Set<ManagedFile>();
  #wake: 'no' | 'yes' | 'accepted';
  /** Undefined if it hasn't been checked since the last reload. */
  #health: Health | undefined;

  constructor(key: string, deps: ReloadGroupDeps) {
    const journal = deps.journals.take(key);
    this.key = key;
    this.#deps = deps;
    this.#group = newGroup(journal !== undefined);
    this.#transaction = new Transaction(key, journal, deps);
    this.#wake = journal === undefined ? 'no' : 'yes';
  }

  /** Only then may files leave, or be redefined. */
  get isIdle(): boolean {
    return this.#group.state.is === 'Idle';
  }

  get hasWork(): boolean {
    const { change, routine } = this.#backlogs;
    return this.#wake !== 'no' || this.#dirty.size + change.slice.size + routine.slice.size > 0;
  }

  /** The priorities of the files that wait to be admitted. */
  get backlogged(): readonly Priority[] {
    return PRIORITIES.filter((priority) => !this.#backlogs[priority].isEmpty);
  }

  /** The files that the next reconcile would evaluate. */
  get candidates(): readonly ManagedFile[] {
    return this.#candidates(dueBatch(this.#group.retries, this.#now()));
  }

  get health(): Health | undefined {
    return this.#health;
  }

  get loop(): ReloadLoop | undefined {
    return this.#group.loop.warning;
  }

  /** When the group itself tries a file again, in terms of Clock.monotonicMs(); undefined if it doesn't. */
  retryAtMs(file: ManagedFile): number | undefined {
    const { state, retries, reload } = this.#group;
    if (state.is === 'Stalled') return state.outcome.wakeAtMs;
    if (state.is !== 'Idle') return undefined;
    if (this.#deferred.has(file) && stateOf(file.reason) === 'Pending') return state.outcome.wakeAtMs;
    const isReloadDue = file.record.value.dueReload !== undefined && !file.isReloadExhausted;
    const atMs = Math.min(
      retries.suspects.has(file.dest) ? retries.dueAtMs : Number.POSITIVE_INFINITY,
      isReloadDue && Number.isFinite(reload.retryAtMs) ? reload.retryAtMs : Number.POSITIVE_INFINITY,
    );
    return Number.isFinite(atMs) ? atMs : undefined;
  }

  add(file: ManagedFile): void {
    this.members.add(file, this.#deps.clock.wallMs());
    // The service may run with files that it has never loaded. Finding that out needs no keys.
    if (this.members.dueReloads.has(file)) this.wake();
  }

  delete(file: ManagedFile): void {
    this.members.delete(file);
    for (const files of [this.#dirty, this.#deferred, this.#stalled]) files.delete(file);
    this.#deleteFromBacklogs(file);
    // It may have been what has blocked the others.
    if (this.#deferred.size > 0) this.wake();
  }

  /** With a `backlog`, the file waits until {@link admit} lets it in, so that smaller changes can overtake it. */
  enqueue(file: ManagedFile, backlog?: Priority): void {
    const { change, routine } = this.#backlogs;
    if (backlog === undefined || this.#dirty.has(file)) {
      this.#deleteFromBacklogs(file);
      this.#dirty.add(file);
    } else if (backlog === 'change') {
      routine.delete(file);
      change.add(file);
    } else if (!change.has(file)) routine.add(file);
  }

  /** Makes a file part of the next reconcile, without starting one. */
  defer(file: ManagedFile): void {
    this.#deferred.add(file);
  }

  /** Admits a slice of about `limit` files of a backlog to the next reconcile, and returns their number. */
  admit(priority: Priority, limit: number): number {
    // The deferred files are evaluated with each slice, and must not outnumber it.
    return this.#backlogs[priority].admit(Math.max(limit, this.#deferred.size));
  }

  /** Makes a reconcile due. */
  wake(): void {
    if (this.#wake === 'no') this.#wake = 'yes';
  }

  /** If the rollback of this file has stalled, the next reconcile tries to keep the new files instead. */
  accept({ dest }: ManagedFile): void {
    if (this.#transaction.entries.has(dest)) this.#wake = 'accepted';
  }

  /** Runs a reconcile, or a task between two reconciles. */
  exclusively<T>(task: () => Promise<T>): Promise<T> {
    return this.#mutex.run(task);
  }

  /** Asks the service whether it runs, unless it is being reloaded. Returns whether the answer has changed. */
  async checkHealth(): Promise<boolean> {
    const before = this.#group;
    const reloader = this.#isNotifying ? undefined : this.#deps.activator.reloaderOf(this.members.resources);
    if (reloader?.spec === undefined) return false;
    const health = await reloader.service.health();
    // A reload has begun meanwhile.
    if (this.#isNotifying || this.#group.loop.beganAtMs !== before.loop.beganAtMs) return false;
    // A service that was stopped at its last change, as during a boot, may have started before the first check.
    const hasStarted =
      this.#health === undefined &&
      [...this.members].some(({ record }) => record.value.service?.status === 'stopped');
    const isChanged = hasStarted || health.status !== (this.#health?.status ?? 'running');
    this.#health = health;
    return isChanged;
  }

  /** Asks the service about the files that aren't in force, unless it is being reloaded. Returns those that now are. */
  async reviewNotInForce(): Promise<readonly ManagedFile[]> {
    const files = [...this.members.notInForce];
    if (files.length === 0 || !this.isIdle) return [];
    const inForce = await this.#deps.activator.review(files);
    for (const file of inForce) this.members.refresh(file, this.#deps.clock.wallMs());
    for (const file of files) this.#deps.reporter.onStillNotInForce(file);
    return inForce;
  }

  /** Runs the state machine until it is idle or has stalled. Must be called within {@link exclusively}. */
  async reconcile(): Promise<GroupReport> {
    const { clock, log } = this.#deps;
    const beganAtMs = clock.monotonicMs();
    const loopBefore = this.loop;
    const reconcile = new Reconcile(this.key, this.members, this.#transaction, this.#deps);
    const taken: Taken = { dirty: new Map(), usable: new Set(), revision: 0 };
    let event: Event = { type: 'Start', isAccepted: this.#wake === 'accepted' };
    this.#wake = 'no';
    for (;;) {
      this.#group = step(this.#group, event, this.#now());
      const { state, retries } = this.#group;
      if (state.is === 'Idle' || state.is === 'Stalled') {
        const { results, wakeAtMs } = state.outcome;
        await reconcile.end(results, retries);
        const files = this.#report(
          reconcile,
          taken,
          results,
          state.is === 'Stalled' ? state.cause : undefined,
        );
        if (state.is === 'Idle') this.#transaction = new Transaction(this.key, undefined, this.#deps);
        return {
          files,
          reloads: reconcile.reloads,
          loop: loopBefore ? undefined : this.loop,
          beganAtMs,
          wakeAtMs,
        };
      }
      if (this.#isNotifying) this.#health = undefined;
      const effect =
        state.is === 'Planning' ? this.#plan(reconcile, taken, state.retry) : reconcile.run(state, retries);
      event = await effect.catch((error: unknown): Event => {
        log.debug(
          { group: this.key, state: state.is, error: messageOf(error) },
          'a step of a reconcile has failed',
        );
        return { type: 'Error', reason: reasonOf(error) };
      });
    }
  }

  get #isNotifying(): boolean {
    const { is } = this.#group.state;
    return is === 'Activating' || is === 'Reloading';
  }

  #now(): Moment {
    return { nowMs: this.#deps.clock.monotonicMs(), random: this.#deps.random.float() };
  }

  #candidates(retry: readonly string[]): readonly ManagedFile[] {
    const retried = retry.flatMap((dest) => this.members.get(dest) ?? []);
    const { change, routine } = this.#backlogs;
    return [...new Set([...this.#deferred, ...this.#dirty, ...change.slice, ...routine.slice, ...retried])];
  }

  #admitAll(): void {
    for (const priority of PRIORITIES) this.admit(priority, Number.POSITIVE_INFINITY);
  }

  #deleteFromBacklogs(file: ManagedFile): void {
    for (const priority of PRIORITIES) this.#backlogs[priority].delete(file);
  }

  /** Removes the candidates from the queues. Maps each to the backlog that must withhold it if it differs, if any. */
  #takeCandidates(retry: readonly string[]): ReadonlyMap<ManagedFile, Priority | undefined> {
    const files = new Map<ManagedFile, Priority | undefined>();
    const retried = retry.flatMap((dest) => this.members.get(dest) ?? []);
    for (const file of [...this.#deferred, ...this.#dirty, ...retried]) {
      this.#deleteFromBacklogs(file);
      files.set(file, undefined);
    }
    this.#deferred.clear();
    this.#dirty.clear();
    for (const priority of PRIORITIES) {
      const backlog = this.#backlogs[priority];
      for (const file of backlog.take()) files.set(file, backlog.isEmpty ? undefined : priority);
    }
    return files;
  }

  /** Returns a file that differs to its backlog. It may have become dirty again during its evaluation. */
  #withhold(file: ManagedFile, priority: Priority | undefined): void {
    const { change, routine } = this.#backlogs;
    if (this.#dirty.has(file)) return;
    if (priority === 'change' || change.has(file)) {
      routine.delete(file);
      change.withhold(file);
    } else routine.withhold(file);
  }

  /** Evaluates the dirty files, all with the same keys. */
  async #plan(reconcile: Reconcile, taken: Taken, retry: readonly string[]): Promise<Event> {
    const { snapshot: currentKeys, covers, stopping } = this.#deps;
    const { isAtomic, resources } = this.members;
    if (isAtomic) this.#admitAll();
    for (const dest of retry) this.members.get(dest)?.markDirty({ trigger: 'retry' });
    const isCovered = !isAtomic || resources.every(({ subtrees }) => covers(subtrees));
    const candidates = this.#takeCandidates(retry);
    const files = [...candidates.keys()].filter(({ resource }) => isCovered && covers(resource.subtrees));

    const snapshot = currentKeys();
    taken.revision = snapshot.keys.revision;
    const evaluations = await this.#evaluate(files, snapshot, taken);
    if (stopping.aborted) return { type: 'Cancelled' };
    const replacements = evaluations.filter((one) => 'change' in one);
    const withheld = new Set(
      replacements.map(({ file }) => file).filter((file) => candidates.get(file) !== undefined),
    );
    for (const file of withheld) this.#withhold(file, candidates.get(file));
    // The other candidates may belong to the same change, and so into the same reload.
    if ([...withheld].some((file) => candidates.get(file) === 'change')) return { type: 'Cancelled' };
    const planned = evaluations.filter((one) => !('change' in one && withheld.has(one.file)));
    const isForced = [...taken.dirty.values()].some(({ request }) => request === 'retry');
    return reconcile.planned(files, planned, snapshot, isForced);
  }

  async #evaluate(
    files: readonly ManagedFile[],
    snapshot: KeySnapshot,
    taken: Taken,
  ): Promise<readonly (Replacement | Result)[]> {
    const { clock, evaluator, index, snapshot: currentKeys } = this.#deps;
    const forEaches = new Set(files.flatMap(({ resource }) => resource.item?.of ?? []));
    const established = new Set([...forEaches].filter((name) => this.members.hasApplied(name)));
    for (const file of files) {
      taken.dirty.set(file, file.take());
      index.beginEvaluation(file);
    }
    const evaluate = async ([file, dirty]: [ManagedFile, Dirty]): Promise<Replacement | Result> => {
      const isNewItem = established.has(file.resource.item?.of ?? '');
      const evaluated: Evaluated = await evaluator.evaluate(file, dirty, snapshot, isNewItem);
      const result = 'replacement' in evaluated ? undefined : evaluated.result;
      file.onEvaluated(result && 'reason' in result ? result.reason : undefined);
      index.endEvaluation(file);
      // The reconcile may take long, and if a resync has found the difference, nothing else shows it until then.
      if (result?.type !== 'unchanged' && file.reason === undefined) file.setPending();
      // The source may have caught up meanwhile.
      if (file.awaitsRevision && currentKeys() !== snapshot) this.enqueue(file);
      if ('replacement' in evaluated) return evaluated.replacement;
      if (evaluated.isUsable) taken.usable.add(file);
      return evaluated.result;
    };
    const evaluations: Promise<Replacement | Result>[] = [];
    for (const entry of taken.dirty) {
      if (evaluations.length % SLICE === 0 && evaluations.length > 0) await clock.yield();
      evaluations.push(evaluate(entry));
    }
    return Promise.all(evaluations);
  }

  /** Assigns the results to the files, and remembers those that the next reconcile has to include. */
  #report(
    reconcile: Reconcile,
    taken: Taken,
    results: readonly Result[],
    stalledBy: Reason | undefined,
  ): readonly FileReport[] {
    const byFile = new Map<ManagedFile, Result>();
    for (const file of taken.dirty.keys())
      byFile.set(file, { dest: file.dest, type: 'deferred', reason: { code: 'Applying' } });
    for (const result of results) {
      const file = this.members.get(result.dest);
      if (file !== undefined)
        byFile.set(file, this.#finalResult(file, result, reconcile.unsaved.get(result.dest)));
    }
    // A file that was only reloaded has no result, so nothing else would try to save its record again.
    for (const [dest, reason] of reconcile.unsaved) {
      const file = this.members.get(dest);
      if (file === undefined || byFile.has(file) || file.reason !== undefined) continue;
      byFile.set(file, { dest, type: 'failed', reason });
      taken.usable.add(file);
    }
    if (stalledBy !== undefined) this.#blockDirtyFiles(byFile, taken, stalledBy);
    else {
      for (const file of this.#stalled) this.enqueue(file);
      this.#stalled.clear();
    }
    const { isAtomic } = this.members;
    const written = new Set(results.filter(({ type }) => type === 'written').map(({ dest }) => dest));
    return [...byFile].map(([file, result]) => {
      const replacement = reconcile.replacements.get(file.dest);
      const isWithheld =
        replacement === undefined && PRIORITIES.some((priority) => this.#backlogs[priority].has(file));
      // The files of an atomic group are part of each reconcile until all can be applied.
      if ((result.type === 'deferred' && !isWithheld) || (isAtomic && 'reason' in result))
        this.#deferred.add(file);
      const isWritten = written.has(file.dest);
      const isKept =
        replacement?.observed.file !== undefined &&
        (result.type !== 'suspect' ? result.type !== 'failed' : !result.wasTried);
      return {
        file,
        result,
        dirty: taken.dirty.get(file),
        revision: taken.revision,
        replacement,
        swappedAtMs: isWritten ? reconcile.swappedAtMs.get(file.dest) : undefined,
        isUsable: isKept || isWritten || taken.usable.has(file),
      };
    });
  }

  /** A file that is as desired isn't up to date before its record is saved, and its reload has been tried. */
  #finalResult(file: ManagedFile, result: Result, unsaved: Reason | undefined): Result {
    const { dest, record, reloadFailure } = file;
    const hasFailed = reloadFailure !== undefined && reloadFailure.code !== 'NotInForce';
    if (unsaved !== undefined && !('reason' in result)) return { dest, type: 'failed', reason: unsaved };
    if (unsaved !== undefined) this.#deps.log.warn({ dest }, describeReason(unsaved, dest));
    const isWaiting = record.value.dueReload !== undefined && !hasFailed && !this.#deps.options.syncOnly;
    return isWaiting && result.type === 'unchanged'
      ? { dest, type: 'deferred', reason: { code: 'RateLimited' } }
      : result;
  }

  /** Callers that wait for the files of a stalled group learn why nothing happens. */
  #blockDirtyFiles(results: Map<ManagedFile, Result>, taken: Taken, cause: Reason): void {
    const { state } = this.#group;
    const by = state.is === 'Stalled' && state.retry.is === 'RollingBack' ? state.retry.dests[0] : undefined;
    const own = new Set(this.#transaction.entries.keys());
    this.#admitAll();
    const deferred = [...results].filter(([, { type }]) => type === 'deferred').map(([file]) => file);
    for (const file of [...this.#takeCandidates([]).keys(), ...deferred]) {
      const { dest } = file;
      const reason: Reason = by === undefined || own.has(dest) ? cause : { code: 'GroupBlocked', by, cause };
      if (!taken.dirty.has(file)) taken.dirty.set(file, file.take());
      file.onSkipped();
      results.set(file, { dest, type: 'skipped', reason });
      this.#stalled.add(file);
    }
  }
}
