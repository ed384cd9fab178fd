import { Mutex, messageOf } from '../../../lib/index.js';
import type { Log, Random } from '../../../lib/io/index.js';
import type { Health } from '../../service/index.js';
import { refusedContent } from '../certificates/guard.js';
import { type Batch, dueBatch, retryAtMs } from '../core/batch.js';
import { afterObservation, isReloadDue } from '../core/loaded.js';
import { type Reason, type ReloadLoop, reasonOf } from '../core/reasons.js';
import { type RecordUpdate, updated } from '../core/record.js';
import { awaitsStart } from '../core/rejection.js';
import type { Event, Group, Phase, Situation } from '../core/state.js';
import { newGroup, resultWhileStalled, step, updatesOf } from '../core/step.js';
import { destsOf, type Finding, type Result } from '../core/types.js';
import type { KeySnapshot } from '../desired/snapshot.js';
import type { Records } from '../disk/records.js';
import { scan } from '../file/destination.js';
import type { Dirty } from '../file/dirty.js';
import { type ManagedFile, reloaderOf } from '../file/managed-file.js';
import { describeReason } from '../status/messages.js';
import type { GroupReport } from '../status/reports.js';
import { type EvaluateDeps, evaluateAll } from './evaluate-all.js';
import { type KeyPairDeps, KeyPairs } from './key-pairs.js';
import { groupKeyOf, Members, unitOf } from './members.js';
import { Reconcile, type ReconcileDeps } from './reconcile.js';
import { GroupRollout, type GroupRolloutDeps } from './rollout.js';
import { ServiceFindings } from './service-findings.js';
import { Transaction, type TransactionDeps } from './transaction.js';
import { type Candidates, SLICE, WorkQueue } from './work-queue.js';

export type ReloadGroupDeps = Omit<ReconcileDeps, 'records'> &
  TransactionDeps &
  KeyPairDeps &
  GroupRolloutDeps &
  EvaluateDeps & {
    readonly records: Records;
    readonly random: Random;
    readonly log: Log;
    /** The current keys: the same object until they change. */
    readonly snapshot: () => KeySnapshot;
    /** Whether they include all keys of these subtrees. If not, a later snapshot will, and marks the files dirty. */
    readonly covers: (subtrees: readonly string[]) => boolean;
  };

const APPLYING: Reason = { code: 'Applying' };

/**
 * Files that are reloaded together, the executor of their state machine, and the only writer of their records. One
 * reconcile runs at a time. Files that become dirty meanwhile are left to the next one, which renders only the newest
 * revision.
 */
export class ReloadGroup {
  readonly key: string;
  readonly members = new Members();
  readonly queue = new WorkQueue<ManagedFile>();
  readonly findings: ServiceFindings;
  readonly rollout: GroupRollout;
  readonly #deps: ReloadGroupDeps;
  readonly #mutex = new Mutex();
  readonly #pairs: KeyPairs;
  #group: Group;
  #transaction: Transaction;
  #wake: 'no' | 'yes' | 'accepted';
  /** Files that were dirty while the group was stalled. */
  readonly #stalled = new Set<ManagedFile>();
  /** The destinations whose records have changed since they were last saved. */
  readonly #unsaved = new Set<string>();
  /** See {@link requestReload}. */
  readonly #requested = new Set<string>();
  /** Undefined if it hasn't been checked since the last reload. */
  #health: Health | undefined;
  /** What the service has last shown of its generation, and the generation in which all files were last looked at. */
  #processes = '';
  #scannedGeneration: string | undefined;

  constructor(key: string, deps: ReloadGroupDeps) {
    const journal = deps.journals.take(key);
    this.key = key;
    this.#deps = deps;
    this.#pairs = new KeyPairs(this.members, deps);
    this.rollout = new GroupRollout(key, this.members, deps);
    this.#group = newGroup(journal !== undefined);
    this.#transaction = new Transaction(key, journal, deps);
    this.#wake = journal === undefined ? 'no' : 'yes';
    this.findings = new ServiceFindings(
      {
        members: this.members,
        generation: () => this.generation,
        isScanning: () => this.queue.isScanning,
        idleState: () => (this.isIdle ? this.#group : undefined),
      },
      deps,
    );
  }

  /** Only then may files leave, or be redefined. */
  get isIdle(): boolean {
    return this.#group.state.is === 'Idle';
  }

  /** Whether a reconcile is due, apart from that of a scan. */
  get hasWork(): boolean {
    return this.#wake !== 'no' || this.queue.hasDirty;
  }

  /** The files that the next reconcile would evaluate. */
  get candidates(): readonly ManagedFile[] {
    return [...this.#candidates(dueBatch(this.#group.retries, this.#now())).files];
  }

  get health(): Health | undefined {
    return this.#health;
  }

  get loop(): ReloadLoop | undefined {
    return this.#group.loop.warning;
  }

  /** See `Loaded`. It may be out of date. */
  get generation(): string {
    return `${this.#processes}@${this.members.reloadedAt}`;
  }

  /** Whether {@link poll} may find something that no event reports. */
  get needsPolling(): boolean {
    const { resources, unknown, size } = this.members;
    if (this.#deps.options.syncOnly) return false;
    if (resources.some(({ service }) => service !== undefined)) return true;
    const { generation } = this;
    if (unknown.size > 0) return true;
    if (this.#scannedGeneration === generation) return false;
    if (size > SLICE) return Number.isFinite(this.members.reloadedAt);
    // A reload looks at all files of a small group. But the generation also changes with the members, and with the clock.
    return [...this.members].some(
      ({
        record: {
          value: { loaded },
        },
      }) => loaded?.is === 'Known' && loaded.generation !== generation,
    );
  }

  /** Why a reconcile hasn't begun to replace a file that it has deferred; undefined if it hasn't, or has begun. */
  deferralOf({ deferral }: ManagedFile): Reason | undefined {
    const isWaiting = ['Idle', 'Planning', 'Preparing', 'Admitting', 'Recording'].includes(
      this.#group.state.is,
    );
    return isWaiting ? deferral : undefined;
  }

  /** Why a file waits for a reload, going by all that has been observed, recorded or not; undefined if it doesn't. */
  dueReloadOf({ resource, record, destination: { disk } }: ManagedFile): Reason | undefined {
    if (reloaderOf(resource) === undefined || this.#deps.options.syncOnly) return undefined;
    const { applied } = record.value;
    // The generation that a running reload begins isn't known yet.
    const generation = this.#isNotifying ? '' : this.generation;
    const loaded = applied && disk ? afterObservation(record.value, disk, generation) : record.value.loaded;
    if (!isReloadDue({ applied, loaded }, disk)) return undefined;
    return this.isIdle && this.#group.reload.retryAtMs > this.#deps.clock.monotonicMs()
      ? { code: 'RateLimited' }
      : APPLYING;
  }

  /** Whether a file's item is gone, and nothing is left to do for the file: it is removed, or isn't confetd's to remove. */
  isPruned(file: ManagedFile): boolean {
    const isDone =
      file.finished !== undefined &&
      // The record keeps a rejection, in case the item comes back while the service is stopped.
      (file.reason === undefined ? file.rejection === undefined : file.reason.code === 'NotPruned') &&
      !file.isDirty;
    return file.resource.absent && isDone && (this.dueReloadOf(file) ?? file.restartRequired) === undefined;
  }

  /** When the group itself tries a file again, in terms of Clock.monotonicMs(); undefined if it doesn't. */
  retryAtMs(file: ManagedFile): number | undefined {
    const { state, retries, reload } = this.#group;
    if (state.is === 'Stalled') return state.wakeAtMs;
    if (state.is !== 'Idle') return undefined;
    if (file.deferral !== undefined && file.isSuperseded) return state.wakeAtMs;
    const isDue = this.dueReloadOf(file) !== undefined && !file.isReloadExhausted;
    const atMs = Math.min(
      retryAtMs(retries, file.sharedUnit ?? unitOf(file.resource)),
      isDue && Number.isFinite(reload.retryAtMs) ? reload.retryAtMs : Number.POSITIVE_INFINITY,
    );
    return Number.isFinite(atMs) ? atMs : undefined;
  }

  add(file: ManagedFile): void {
    this.members.add(file, this.#deps.clock.wallMs());
    // The service may run with files that it has never loaded. Finding that out needs no keys.
    if (this.members.unloaded.has(file)) this.wake();
  }

  delete(files: readonly ManagedFile[]): void {
    const dests = new Set(destsOf(files));
    // The rest of a [[group]] may have been blocked by one of them.
    for (const grouped of new Set(files.map((file) => this.members.groupedWith(file))))
      for (const other of grouped ?? [])
        if (other.reason?.code === 'GroupBlocked' && dests.has(other.reason.by)) this.queue.add(other);
    for (const file of files)
      for (const index of [this.members, this.queue, this.#stalled, this.#pairs]) index.delete(file);
  }

  /** Makes a reconcile due. */
  wake(): void {
    if (this.#wake === 'no') this.#wake = 'yes';
  }

  /** Runs a reconcile, or a task between two reconciles. */
  exclusively<T>(task: () => Promise<T>): Promise<T> {
    return this.#mutex.run(task);
  }

  /**
   * Accepts the source for a file, or only its certificate if that was refused. The caller has to save the record and mark
   * the file dirty. With `keepsNewFiles`, a rollback of the file that has stalled is given up.
   */
  accept(file: ManagedFile, keepsNewFiles: boolean): Promise<void> {
    // A reconcile that runs now may find a content that the operator hasn't seen.
    const digest = refusedContent(file.reason);
    return this.exclusively(async () => {
      await file.record.load();
      if (digest !== undefined) return this.#write([{ dest: file.dest, type: 'ContentAccepted', digest }]);
      this.#write([{ dest: file.dest, type: 'Accepted' }]);
      file.renderer.clearStamp();
      if (keepsNewFiles && this.#transaction.entries.has(file.dest)) this.#wake = 'accepted';
    });
  }

  /** Makes the next reconcile reload a file, for an operator. A reload that has already begun doesn't count. */
  requestReload({ dest }: ManagedFile): void {
    this.#requested.add(dest);
    this.wake();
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
    this.#processes = health.generation ?? '';
    return isChanged;
  }

  /** The rejected files that were last evaluated while the service was stopped, if it runs now. */
  get releasedByStart(): readonly ManagedFile[] {
    if (this.#health?.status !== 'running') return [];
    return [...this.members.rejected].filter(
      ({ finished, isDirty, reason }) =>
        finished !== undefined && !isDirty && (reason === undefined || awaitsStart(reason)),
    );
  }

  /** Asks the service about the files that aren't in effect, unless it is being reloaded. Returns those that now are. */
  async recheckRestartRequired(): Promise<readonly ManagedFile[]> {
    const files = [...this.members.restartRequired];
    if (files.length === 0 || !this.isIdle) return [];
    await this.#writeAhead(await this.#deps.activator.recheck(files));
    for (const file of files) this.#deps.reporter.onRestartStillRequired(file);
    return files.filter((file) => file.restartRequired === undefined);
  }

  /**
   * Looks at all files if the service has a new generation, and otherwise at those that it may not have loaded. Makes a
   * reconcile due if that shows that a reload is. It leaves edits alone.
   */
  async poll(): Promise<void> {
    const { generation, members } = this;
    const files = generation === this.#scannedGeneration ? [...members.unknown] : [...members];
    let isComplete = true;
    for (let start = 0; start < files.length; start += SLICE) {
      if (start > 0) await this.#deps.clock.yield();
      const slice = files.slice(start, start + SLICE);
      await scan(slice, this.#deps);
      // A reconcile may have replaced the files meanwhile.
      if (!this.isIdle || generation !== this.generation) return;
      // What was seen before a scan that has timed out says nothing about this generation.
      const seen = slice.filter(
        ({ destination }) => destination.disk !== undefined && !destination.isOverdue,
      );
      isComplete &&= seen.length === slice.length;
      this.#write(
        observationsOf(
          seen.filter((file) => members.get(file.dest) === file),
          generation,
        ),
      );
    }
    if (isComplete) this.#scannedGeneration = generation;
    const { isReloadDue: isDue, nowMs } = this.#now();
    // During a backoff, a timer is set already.
    if (isDue && this.#group.reload.retryAtMs <= nowMs) this.wake();
  }

  /** Runs the state machine until it is idle or has stalled. Must be called within {@link exclusively}. */
  async reconcile(): Promise<GroupReport> {
    const { clock, log } = this.#deps;
    const beganAtMs = clock.monotonicMs();
    const loopBefore = this.loop;
    const reconcile = new Reconcile(this.#transaction, this.#deps, {
      key: this.key,
      members: this.members,
      rollout: this.rollout,
      dueReloads: () => [...this.members.unloaded].filter((file) => this.#isDue(file)),
      readGeneration: (...args) => this.#readGeneration(...args),
      writeAhead: (updates) => this.#writeAhead(updates),
      save: () => this.#save([...this.#unsaved]),
    });
    const taken = new Map<ManagedFile, Dirty>();
    const updates = [...this.#requested]
      .filter((dest) => this.members.get(dest) !== undefined)
      .map((dest): RecordUpdate => ({ dest, type: 'Outdated', isReset: true }));
    let event: Event = { type: 'Start', isAccepted: this.#wake === 'accepted', updates };
    this.#requested.clear();
    this.#wake = 'no';
    for (;;) {
      const before = this.#group.state;
      this.#write(event.updates ?? []);
      this.#group = step(this.#group, event, this.#now());
      const { state, retries } = this.#group;
      this.#write(updatesOf(before, event, state));
      if (state.is === 'Idle' || state.is === 'Stalled') {
        const edits = this.#mayBeHeldUp(state) ? await reconcile.findBrokenEdits() : [];
        await reconcile.end(state.results, retries);
        const results = this.#resultsOf({ ...state, results: this.#repair(edits, state.results) }, taken);
        if (state.is === 'Idle') this.#transaction = new Transaction(this.key, undefined, this.#deps);
        const files = [...results].map(([file, result]) => reconcile.reportOf(file, result, taken.get(file)));
        await this.findings.onReconciled(reconcile, files);
        return {
          files,
          revision: this.queue.isScanning ? undefined : reconcile.revision,
          reloads: reconcile.reloads,
          loop: loopBefore ? undefined : this.loop,
          beganAtMs,
          wakeAtMs: state.wakeAtMs,
        };
      }
      if (this.#isNotifying) this.#health = undefined;
      const effect = state.is === 'Planning' ? this.#plan(reconcile, taken, state.due) : reconcile.run(state);
      event = await effect.catch((error: unknown): Event => {
        log.debug(
          { group: this.key, state: state.is, error: messageOf(error) },
          'a step of a reconcile has failed',
        );
        return { type: 'Error', reason: reasonOf(error) };
      });
    }
  }

  /** Whether a reconcile has ended with a failure that an edit of another file may have caused. */
  #mayBeHeldUp({ is, results }: Extract<Phase, { is: 'Idle' | 'Stalled' }>): boolean {
    const { mode, options, stopping } = this.#deps;
    if (is !== 'Idle' || mode !== 'daemon' || options.syncOnly || stopping.aborted) return false;
    return (
      results.some(hasFailedCheck) ||
      [...this.members.unloaded].some(({ outdated }) => outdated?.failure?.code === 'CheckFailed')
    );
  }

  /** Has the next reconcile repair these edits. Returns the results, in which the files that they have held up wait for it. */
  #repair(edits: readonly ManagedFile[], results: readonly Result[]): readonly Result[] {
    if (edits.length === 0) return results;
    for (const file of edits) {
      file.markDirty({ trigger: 'resync' });
      this.queue.add(file);
    }
    return results.map((result) => {
      if (!hasFailedCheck(result)) return result;
      this.members.get(result.dest)?.markDirty({ request: 'retry' });
      return { dest: result.dest, type: 'deferred', reason: APPLYING };
    });
  }

  /** Changes records in memory. Nothing else does. */
  #write(updates: readonly RecordUpdate[]): void {
    const { records, clock } = this.#deps;
    for (const update of updates) {
      const file = this.members.get(update.dest);
      const record = records.of(update.dest);
      // A file of a journal that is no longer declared keeps its due reload, in case it comes back.
      record.set(updated(record.value, update, file === undefined ? '' : reloaderOf(file.resource)));
      if (file !== undefined) this.members.refresh(file, clock.wallMs());
      if (record.isUnsaved) this.#unsaved.add(update.dest);
    }
  }

  /** Changes and saves records before a step that has to happen even if that fails. */
  async #writeAhead(updates: readonly RecordUpdate[]): Promise<void> {
    this.#write(updates);
    for (const [dest, reason] of await this.#save(updates.map((update) => update.dest)))
      this.#deps.log.warn({ dest }, `${describeReason(reason, dest)}: going on anyway`);
  }

  /** Returns the failures. The records of members are saved again with each reconcile until that succeeds. */
  async #save(dests: readonly string[]): Promise<ReadonlyMap<string, Reason>> {
    const failures = new Map<string, Reason>();
    const save = async (dest: string): Promise<void> => {
      const isKnown = this.members.get(dest) !== undefined || this.#transaction.entries.has(dest);
      this.#unsaved.delete(dest);
      if (!isKnown) return;
      await this.#deps.records
        .of(dest)
        .save()
        .catch((error: unknown) => {
          this.#unsaved.add(dest);
          failures.set(dest, reasonOf(error));
        });
    };
    await Promise.all(dests.map(save));
    return failures;
  }

  get #isNotifying(): boolean {
    const { is } = this.#group.state;
    return is === 'Activating' || is === 'Reloading';
  }

  #now(): Situation {
    const { clock, random } = this.#deps;
    return { nowMs: clock.monotonicMs(), random: random.float(), isReloadDue: this.#hasDueReload() };
  }

  /** Stops at the first file, because with `--sync-only` all of them are due. */
  #hasDueReload(): boolean {
    for (const file of this.members.unloaded) if (this.#isDue(file) && !file.isReloadExhausted) return true;
    return false;
  }

  /**
   * The reload of a paused file waits until it is resumed. A file that conf.d has moved elsewhere is a member only until
   * the journal is finished, and its reload is left to its new group, which may be reloading that service now.
   */
  #isDue({ dest, resource, record, destination }: ManagedFile): boolean {
    return (
      isReloadDue(record.value, destination.disk) &&
      groupKeyOf(resource) === this.key &&
      this.#deps.pauses.reason(dest) === undefined
    );
  }

  async #readGeneration(
    reloader = this.#deps.activator.reloaderOf(this.members.resources),
    reloadedAt = this.members.reloadedAt,
  ): Promise<string> {
    if (reloader?.spec !== undefined && !this.#deps.options.syncOnly)
      this.#processes = (await reloader.service.health()).generation ?? '';
    return `${this.#processes}@${reloadedAt}`;
  }

  /** A file of a `[[group]]` brings along the others that aren't up to date, so that none stays at an older revision. */
  #candidates(due: Batch | undefined): Candidates<ManagedFile> {
    const { failed } = this.#group.retries;
    const queued = this.queue.peek();
    const dests = due?.units.flatMap((unit) => failed.get(unit)?.dests ?? []) ?? [];
    const retried = new Set(dests.flatMap((dest) => this.members.get(dest) ?? []));
    const files = new Set([...queued.files, ...retried]);
    for (const file of this.#pairs.companionsOf(files)) files.add(file);
    for (const grouped of new Set([...files].map((file) => this.members.groupedWith(file))))
      for (const file of grouped ?? []) if (file.isDirty || file.reason !== undefined) files.add(file);
    return { files, scanned: new Set([...queued.scanned].filter((file) => !retried.has(file))) };
  }

  /** Evaluates the candidates, all with the same keys, and observes the files whose reload may be due. */
  async #plan(reconcile: Reconcile, taken: Map<ManagedFile, Dirty>, due: Batch | undefined): Promise<Event> {
    const { snapshot: currentKeys, covers, stopping } = this.#deps;
    const { members, queue, generation } = this;
    const earlier = this.rollout.takeEarlier();
    const { files: candidates, scanned } = earlier
      ? { ...earlier, scanned: new Set() }
      : this.#candidates(due);
    const uncovered = new Set(members.resources.filter(({ subtrees }) => !covers(subtrees)).map(unitOf));
    const retried = new Set(due?.units);
    for (const file of candidates) {
      const unit = unitOf(file.resource);
      queue.delete(file);
      if (retried.has(unit)) file.markDirty({ trigger: 'retry' });
      if (covers(file.resource.subtrees) && !uncovered.has(unit)) taken.set(file, file.take());
    }

    const snapshot = earlier?.snapshot ?? currentKeys();
    const evaluated = await evaluateAll(taken, snapshot, members, this.#deps);
    const others = [...members.unknown].filter((file) => !evaluated.observed.has(file));
    await scan(others, this.#deps);
    if (stopping.aborted) return { type: 'Cancelled' };
    // The source may have caught up meanwhile.
    if (currentKeys() !== snapshot) for (const file of taken.keys()) if (file.awaitsRevision) queue.add(file);
    const found = evaluated.findings.filter(({ dest, type }) => {
      const file = members.get(dest);
      const waits = file !== undefined && scanned.has(file) && (type === 'change' || type === 'unchecked');
      if (waits) queue.onDiffers(file);
      return !waits;
    });
    const checking = this.#deps.options.syncOnly
      ? undefined
      : this.#pairs.check(found, evaluated.replacements);
    const findings = checking === undefined ? found : await checking;

    // An earlier generation is safe for a file that hasn't been touched, and saves asking the service.
    const observed = [...evaluated.observed].filter(({ resource }) => reloaderOf(resource) !== undefined);
    const touched = new Set(observed.filter(isTouched));
    if (touched.size > 0) await this.#readGeneration();
    const updates = [
      ...observationsOf([...observed.filter((file) => !touched.has(file)), ...others], generation),
      ...observationsOf([...touched], this.generation),
      ...evaluated.updates,
      ...(await this.#endedRejections(findings)),
    ];
    const isForced = [...taken.values()].some(({ request }) => request === 'retry');
    return {
      type: 'Planned',
      policy: reconcile.plan(evaluated, snapshot, taken),
      files: findings,
      isForced,
      updates,
    };
  }

  /**
   * A rejection ends when its change has been undone in the keys. That doesn't count while the service is stopped: at a
   * boot, this member may only have yet to catch up with the bad key.
   */
  async #endedRejections(findings: readonly Finding[]): Promise<readonly RecordUpdate[]> {
    const undone = findings.filter(
      ({ dest, type }) => (type === 'unchanged' || type === 'unchecked') && this.members.get(dest)?.rejection,
    );
    if (undone.length === 0) return [];
    const health = await this.#deps.activator.reloaderOf(this.members.resources)?.service.health();
    if (health?.status === 'stopped') return [];
    return undone.map(({ dest }) => ({ dest, type: 'Rejected', rejection: undefined }));
  }

  /** The result of each file that the reconcile has worked on. Queues those that the next one has to include. */
  #resultsOf(
    state: Extract<Phase, { is: 'Idle' | 'Stalled' }>,
    taken: Map<ManagedFile, Dirty>,
  ): ReadonlyMap<ManagedFile, Result> {
    const { queue } = this;
    const results = new Map<ManagedFile, Result>();
    for (const file of taken.keys())
      results.set(file, { dest: file.dest, type: 'deferred', reason: APPLYING });
    // Files that have got an earlier revision have yet to be compared with the current one.
    if (this.rollout.isEarlier) this.wake();
    for (const result of this.rollout.isEarlier ? [] : state.results) {
      const file = this.members.get(result.dest);
      if (file !== undefined) results.set(file, result);
    }
    for (const [file, result] of results) {
      if (result.type === 'deferred') queue.defer(file);
      this.#pairs.onResult(file, result);
    }
    if (state.is === 'Idle') {
      for (const file of this.#stalled) queue.add(file);
      this.#stalled.clear();
      return results;
    }
    // Callers that wait for the files of a stalled group learn why nothing happens.
    queue.endScan();
    for (const file of queue.peek().files) {
      queue.delete(file);
      if (!taken.has(file)) taken.set(file, file.take());
      file.onSkipped();
      results.set(file, resultWhileStalled(state, file.dest));
      this.#stalled.add(file);
    }
    return results;
  }
}

function hasFailedCheck(result: Result): boolean {
  return (
    'reason' in result && (result.reason.code === 'CheckFailed' || result.reason.code === 'VerifyFailed')
  );
}

function isTouched({ record: { value }, destination: { disk } }: ManagedFile): boolean {
  return value.loaded === undefined || (value.loaded.is === 'Known' && value.loaded.stat !== disk?.stat);
}

function observationsOf(files: readonly ManagedFile[], generation: string): readonly RecordUpdate[] {
  return files.flatMap(({ dest, destination: { disk } }): RecordUpdate[] =>
    disk === undefined ? [] : [{ dest, type: 'Observed', disk, generation }],
  );
}
