import { isDeepStrictEqual } from 'node:util';
import { backoffMs } from '../../../lib/index.js';
import { sleep } from '../../../lib/io/index.js';
import type { DefinitionUpdate } from '../config/definitions.js';
import { RETRY_BACKOFF } from '../core/batch.js';
import { stateOf } from '../core/status.js';
import { hasSameKeys } from '../desired/visible-keys.js';
import type { Definition } from '../file/definition.js';
import type { Dirty, Trigger } from '../file/dirty.js';
import { FileSet } from '../file/file-set.js';
import type { ManagedFile } from '../file/managed-file.js';
import type { KeysChanged, Range } from '../keys/changes.js';
import { KeyIndex } from '../keys/key-index.js';
import { selectorOf } from '../keys/selector.js';
import { missedChange } from '../status/missed-change.js';
import type { FileOutcome, FileReport, GroupReport, Schedule } from '../status/reports.js';
import { PRIORITIES, type Priority, SLICE } from './backlog.js';
import { groupKeyOf } from './members.js';
import { ReloadGroup, type ReloadGroupDeps } from './reload-group.js';
import { TimerQueue } from './timer-queue.js';

export interface ControllerDeps extends Omit<ReloadGroupDeps, 'index'> {
  readonly createFile: (definition: Definition) => ManagedFile;
  /** Brings the templates of a group's files up to date before they are evaluated. Must not reject. */
  readonly beforeReconcile?: (group: ReloadGroup) => Promise<void>;
  /** The update of items that a group has to wait for; undefined if its items match the keys. Must not reject. */
  readonly pendingItems?: (group: ReloadGroup) => Promise<void> | undefined;
  /** Must not throw. */
  readonly onReconciled: (outcomes: readonly FileOutcome[], reloaded: readonly string[]) => void;
}

/** A group that asks for this many reconciles in a row without a delay gets one, so that it can't occupy the thread. */
const MAX_CHAINED = 100;

type Task =
  | { readonly type: 'dirty'; readonly files: Iterable<ManagedFile>; readonly trigger: Trigger }
  | { readonly type: 'wake'; readonly group: ReloadGroup };

/**
 * Assigns files to reload groups, and runs a group whenever one of its files is dirty or its timer has fired. Groups run
 * independently, and nothing here waits for one, so a group that hangs delays no other.
 */
export class Controller {
  readonly files = new FileSet();
  readonly #deps: ControllerDeps;
  readonly #groupDeps: ReloadGroupDeps;
  readonly #groups = new Map<string, ReloadGroup>();
  readonly #serviceGroups = new Set<ReloadGroup>();
  readonly #groupOf = new Map<ManagedFile, ReloadGroup>();
  /** New definitions, or undefined for a removal, that wait until the group of their file is idle. */
  readonly #redefinitions = new Map<ReloadGroup, Map<ManagedFile, Definition | undefined>>();
  /** Those files, by the keys that their new definitions can see. Callers that wait for such a key wait for them. */
  readonly #awaitingRedefinition = new KeyIndex<ManagedFile>();
  readonly #running = new Map<ReloadGroup, Promise<void>>();
  /** Groups between the start of a reconcile and the conclusion of its results. */
  readonly #busy = new Set<ReloadGroup>();
  /** Groups that wait for a slice of their backlog, and the loop that hands those out. */
  readonly #backlogged = { change: new Set<ReloadGroup>(), routine: new Set<ReloadGroup>() };
  #draining: Promise<void> | undefined;
  readonly #timers: TimerQueue<Task>;
  readonly #chained = new WeakMap<ReloadGroup, number>();
  /** Consecutive failures of the files that are retried with a backoff of their own. */
  readonly #failures = new WeakMap<ManagedFile, number>();

  constructor(deps: ControllerDeps) {
    this.#deps = deps;
    this.#groupDeps = { ...deps, index: this.files };
    this.#timers = new TimerQueue(deps.clock, (tasks) => this.#onDue(tasks));
    // Nothing follows a one-shot run.
    if (deps.mode !== 'daemon') this.#timers.close();
  }

  /** The groups that belong to a service with a recipe. */
  get serviceGroups(): ReadonlySet<ReloadGroup> {
    return this.#serviceGroups;
  }

  groupOf(file: ManagedFile): ReloadGroup | undefined {
    return this.#groupOf.get(file);
  }

  scheduleOf(file: ManagedFile): Schedule {
    const group = this.#groupOf.get(file);
    return {
      isDebouncing:
        this.#timers.isDebouncing(file) || (group !== undefined && this.#timers.isDebouncing(group)),
      retryAtMs:
        this.#deps.mode === 'daemon' ? (this.#timers.dueAtMs(file) ?? group?.retryAtMs(file)) : undefined,
      health: group?.health,
      loop: group?.loop,
    };
  }

  /** Adds, redefines and removes files. Callers that wait for a revision in `range` wait for them too. */
  update(update: DefinitionUpdate, range: Range | undefined): void {
    const known = new Set(update.changed.flatMap(({ resource }) => this.files.get(resource.dest) ?? []));
    this.markDirty(
      this.define(update),
      { trigger: 'configuration', range },
      (file) => !known.has(file) && this.#seemsCurrent(file),
    );
  }

  /** Like {@link update}, but returns the changed files instead of marking them dirty. */
  define({ changed, removed }: DefinitionUpdate): readonly ManagedFile[] {
    const touched = new Set<ReloadGroup>();
    const redefine = (file: ManagedFile, definition: Definition | undefined): void => {
      const group = this.#groupOf.get(file) as ReloadGroup;
      this.#redefinitions.set(group, (this.#redefinitions.get(group) ?? new Map()).set(file, definition));
      touched.add(group);
      if (definition === undefined) this.#awaitingRedefinition.delete(file);
      else this.#awaitingRedefinition.set(file, selectorOf(definition.resource, undefined));
    };
    for (const dest of removed) {
      const file = this.files.get(dest);
      if (file !== undefined) redefine(file, undefined);
    }
    const files = changed.map((definition) => {
      const { dest } = definition.resource;
      const known = this.files.get(dest);
      const file = known ?? this.#deps.createFile(definition);
      const key = groupKeyOf(definition.resource);
      // A journal is finished by the group that has begun it. Only then does the file move.
      const owner = this.#deps.journals.ownerOf(dest) ?? key;
      if (known === undefined) this.#join(file, owner);
      if (known !== undefined || owner !== key) redefine(file, definition);
      return file;
    });
    for (const group of touched) this.#redefine(group, files.length > SLICE ? 'change' : undefined);
    return files;
  }

  /** Runs a reconcile of a group, even if none of its files is dirty. */
  wake(key: string): void {
    const group = this.#groups.get(key);
    if (group === undefined) return;
    group.wake();
    this.#start(group);
  }

  /** From a change to its render there is no timer, unless `wait` is set. */
  onKeysChanged(keys: KeysChanged): void {
    const { names, range } = keys;
    if (names === undefined) {
      this.markDirty([...this.files], { trigger: 'keys', range }, (file) => this.#seemsCurrent(file));
      return;
    }
    const now: ManagedFile[] = [];
    for (const [file, candidates] of this.files.candidates(names)) {
      const isAffected = file.onKeysChanged(keys, candidates);
      const { wait } = file.resource;
      const group = this.#groupOf.get(file);
      if (isAffected) this.files.updatePending(file);
      if (isAffected && wait !== undefined && !file.history.isEmpty) {
        // The files of an atomic group change together, so they wait as one.
        const isAtomic = group?.members.isAtomic === true;
        // Whatever starts a reconcile before then must not leave this file at an older revision than the others.
        if (isAtomic) group.defer(file);
        this.#timers.debounce(isAtomic ? group : file, wait, {
          type: 'dirty',
          files: isAtomic ? group.members : [file],
          trigger: 'change',
        });
      } else if (isAffected || file.awaitsRevision) now.push(file);
    }
    this.markDirty(now, {});
    this.markDirty([...this.#awaitingRedefinition.lookup(names).keys()], { range });
  }

  /** If there are many files, those for which `isRoutine` is true don't delay the others. */
  markDirty(
    files: readonly ManagedFile[],
    dirty: Dirty,
    isRoutine: (file: ManagedFile) => boolean = () => false,
  ): void {
    // A one-shot run has nothing else to do meanwhile.
    const isBulk = files.length > SLICE && this.#deps.mode === 'daemon';
    const routine = new Set(isBulk ? files.filter(isRoutine) : []);
    const backlogOfOthers = isBulk && files.length - routine.size > SLICE ? 'change' : undefined;
    for (const file of files) {
      const group = this.#groupOf.get(file);
      // It was removed while it waited.
      if (group === undefined) continue;
      file.markDirty(dirty);
      this.files.updatePending(file);
      group.enqueue(file, routine.has(file) ? 'routine' : backlogOfOthers);
      this.#start(group);
    }
  }

  /** Resolves once no group is running or has a backlog. */
  async idle(): Promise<void> {
    while (!this.isIdle) await Promise.all([this.#draining, ...this.#running.values()]);
  }

  get isIdle(): boolean {
    return this.#draining === undefined && this.#running.size === 0;
  }

  /** Cancels all timers. `stopping` must be aborted, so that no further reconcile begins. */
  close(): void {
    this.#timers.close();
  }

  /** Whether nothing suggests that a file differs from its record. If its keys are missing, their snapshot decides. */
  #seemsCurrent({ resource, record, guard }: ManagedFile): boolean {
    const { covers, snapshot } = this.#deps;
    const { applied } = record.value;
    if (!covers(resource.subtrees)) return true;
    if (applied === undefined || resource.absent || guard.isEdited) return false;
    return hasSameKeys(resource, applied, snapshot().keys);
  }

  #join(file: ManagedFile, key: string): ReloadGroup {
    const group = this.#groups.get(key) ?? new ReloadGroup(key, this.#groupDeps);
    this.#groups.set(key, group);
    if (file.resource.service !== undefined) this.#serviceGroups.add(group);
    this.#groupOf.set(file, group);
    this.files.add(file);
    group.add(file);
    return group;
  }

  /** Applies the redefinitions of a group, if it is idle. */
  #redefine(group: ReloadGroup, backlog?: Priority): void {
    const redefinitions = group.isIdle && !this.#busy.has(group) ? this.#redefinitions.get(group) : undefined;
    if (redefinitions === undefined) return;
    this.#redefinitions.delete(group);
    for (const [file, definition] of redefinitions) {
      group.delete(file);
      this.#awaitingRedefinition.delete(file);
      if (definition === undefined) {
        this.#groupOf.delete(file);
        this.#timers.delete(file);
        this.files.delete(file);
        this.#deps.records.release(file.dest);
        continue;
      }
      if (definition !== file.definition) file.redefine(definition);
      const next = this.#join(file, groupKeyOf(definition.resource));
      next.enqueue(file, backlog);
      this.#start(next);
    }
    this.#start(group);
  }

  #start(group: ReloadGroup): void {
    if (this.#running.has(group) || this.#deps.stopping.aborted) return;
    if (group.hasWork) this.#running.set(group, this.#run(group));
    else if (group.backlogged.length > 0) {
      for (const priority of group.backlogged) this.#backlogged[priority].add(group);
      this.#draining ??= this.#drain();
    } else if (group.members.size === 0 && group.isIdle) {
      this.#groups.delete(group.key);
      this.#serviceGroups.delete(group);
      this.#timers.delete(group);
    }
  }

  async #run(group: ReloadGroup): Promise<void> {
    const { clock, mode, beforeReconcile, stopping } = this.#deps;
    // Everything that becomes dirty in the same turn joins the reconcile.
    await Promise.resolve();
    await beforeReconcile?.(group);
    const report = await group.exclusively(() => this.#reconcile(group));
    const outcomes = report === undefined ? [] : this.#conclude(group, report);
    this.#busy.delete(group);
    if (mode !== 'daemon' && report?.wakeAtMs !== undefined && report.files.some(isSplayed)) {
      await sleep(clock, report.wakeAtMs - clock.monotonicMs(), stopping);
      group.wake();
    }
    this.#running.delete(group);
    this.#redefine(group);
    // Small changes don't starve the backlog.
    if (group.hasWork) for (const priority of group.backlogged) group.admit(priority, SLICE);
    this.#start(group);
    this.#deps.onReconciled(outcomes, report?.reloads.flatMap(({ dests }) => dests) ?? []);
  }

  async #reconcile(group: ReloadGroup): Promise<GroupReport | undefined> {
    const { pendingItems, stopping } = this.#deps;
    // Keys can change at any await, so none may come between the last check and the start of the reconcile.
    for (let update = pendingItems?.(group); update !== undefined; update = pendingItems?.(group))
      await update;
    if (!group.hasWork || stopping.aborted) return undefined;
    // A stalled group only finishes its journal, so its files keep their retries.
    if (group.isIdle) for (const file of group.candidates) this.#timers.delete(file);
    this.#busy.add(group);
    return group.reconcile();
  }

  /** Lets in a slice of the backlogs in each turn of the event loop, so that keys and requests are served in between. */
  async #drain(): Promise<void> {
    await Promise.resolve();
    const { change, routine } = this.#backlogged;
    while (change.size + routine.size > 0 && !this.#deps.stopping.aborted) {
      for (const priority of PRIORITIES) this.#admitSlice(priority);
      await this.#deps.clock.yield();
    }
    this.#draining = undefined;
  }

  #admitSlice(priority: Priority): void {
    const groups = this.#backlogged[priority];
    let budget = SLICE;
    for (const group of groups) {
      if (budget <= 0) break;
      groups.delete(group);
      budget -= group.admit(priority, budget);
      if (group.hasWork) this.#start(group);
    }
  }

  #onDue(tasks: readonly Task[]): void {
    const byTrigger = new Map<Trigger, ManagedFile[]>();
    for (const task of tasks) {
      if (task.type === 'wake') {
        this.wake(task.group.key);
        continue;
      }
      const files = byTrigger.get(task.trigger) ?? [];
      byTrigger.set(task.trigger, files);
      for (const file of task.files) files.push(file);
    }
    for (const [trigger, files] of byTrigger) this.markDirty(files, trigger === 'change' ? {} : { trigger });
  }

  /** Records the results of a reconcile with its files, and sets the timers that follow from them. */
  #conclude(group: ReloadGroup, report: GroupReport): readonly FileOutcome[] {
    const { random, reporter, sensitivity } = this.#deps;
    const { wakeAtMs, beganAtMs } = report;
    this.#schedule(group, wakeAtMs);

    // Files that have failed together are retried together.
    const jitter = random.float();
    const outcomes = report.files.flatMap((one) => {
      const { file, result, replacement } = one;
      if (replacement !== undefined)
        file.history.recordChange(
          replacement.observed.file?.content,
          replacement.desired.content,
          sensitivity.isSensitive(file.resource),
          one.revision,
        );
      if (one.dirty !== undefined) file.release(result.type === 'deferred');
      this.files.updatePending(file);
      if (result.type !== 'deferred') return this.#concludeFile(one, beganAtMs, jitter);
      // A failure stays in sight while only its retry waits.
      const isRetry =
        stateOf(file.reason) === 'Failed' &&
        one.dirty?.trigger !== 'change' &&
        one.dirty?.trigger !== 'configuration';
      if (one.dirty !== undefined && !isRetry) file.setPending(result.reason, one.isUsable);
      return [];
    });
    reporter.onReconciled(group, report, outcomes);
    return outcomes;
  }

  #schedule(group: ReloadGroup, wakeAtMs: number | undefined): void {
    const nowMs = this.#deps.clock.monotonicMs();
    const chained = wakeAtMs !== undefined && wakeAtMs <= nowMs ? (this.#chained.get(group) ?? 0) + 1 : 0;
    this.#chained.set(group, chained % MAX_CHAINED);
    if (wakeAtMs === undefined) this.#timers.cancel(group);
    else if (chained > 0 && chained < MAX_CHAINED) group.wake();
    else
      this.#timers.set(group, chained > 0 ? nowMs + RETRY_BACKOFF.initialMs : wakeAtMs, {
        type: 'wake',
        group,
      });
  }

  #concludeFile(report: FileReport, beganAtMs: number, jitter: number): FileOutcome {
    const { clock, snapshot } = this.#deps;
    const { file, result, dirty, replacement, revision, swappedAtMs, isUsable } = report;
    const { history } = file;
    const reason = 'reason' in result ? result.reason : undefined;
    const isFirst = history.isEmpty;
    const isNew = !isDeepStrictEqual(history.entries[0]?.reason, reason) || dirty?.request === 'retry';
    if (reason !== undefined)
      file.condition = { is: 'Outdated', reason, revision: file.condition.revision, isUsable };
    else if (dirty !== undefined) {
      file.condition = { is: 'UpToDate', revision };
      file.guard.onUpToDate(revision);
    }
    if (swappedAtMs !== undefined && file.resource.service !== undefined)
      file.loadedContent = replacement?.desired.content;

    const nowMs = clock.monotonicMs();
    const delayMs = this.#retryDelayMs(report, jitter);
    if (delayMs !== undefined)
      this.#timers.set(file, nowMs + delayMs, { type: 'dirty', files: [file], trigger: 'retry' });
    const { retryAtMs } = this.scheduleOf(file);

    // A file that has only been recovered has yet to be compared with its keys.
    if (dirty !== undefined || !isFirst) {
      const hasFailed = stateOf(reason) === 'Failed';
      if (hasFailed) history.totals.failures++;
      const { trigger = 'retry', cause } = dirty ?? {};
      const entry = {
        at: clock.wallMs(),
        durationMs: nowMs - beganAtMs,
        trigger,
        revision,
        written: swappedAtMs !== undefined,
        reason,
      };
      history.record(
        entry,
        cause,
        cause ??
          (isFirst && hasFailed
            ? missedChange(file.resource, file.record.value, file.renderer.dependencies, snapshot().keys)
            : undefined),
      );
    }
    return {
      ...report,
      reason,
      isFirst,
      isNew,
      retryInMs: retryAtMs === undefined ? undefined : retryAtMs - nowMs,
    };
  }

  #retryDelayMs({ file, result }: FileReport, jitter: number): number | undefined {
    if (result.type !== 'failed') {
      this.#failures.delete(file);
      return result.type === 'skipped' ? result.retryInMs : undefined;
    }
    const failures = this.#failures.get(file) ?? 0;
    this.#failures.set(file, failures + 1);
    return file.renderer.hasTimedOut
      ? undefined
      : backoffMs(failures, RETRY_BACKOFF, { float: () => jitter });
  }
}

/** The splay is the only delay of a one-shot run. */
function isSplayed({ result }: FileReport): boolean {
  return (
    result.type === 'deferred' && result.reason.code === 'RateLimited' && result.reason.limit === 'splay'
  );
}
