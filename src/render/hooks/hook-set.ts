import { setMaxListeners } from 'node:events';
import type { SourcePosition, StateFiles } from '../../backends/index.ts';
import { Mutex } from '../../lib/index.ts';
import type { Hook } from '../confdir/index.ts';
import type { HookChanges } from '../model/index.ts';
import {
  accepted,
  type Checkpoint,
  CheckpointFile,
  FIRST_START_RECORD,
  type HookIdentity,
  type HookProgress,
  type HookRecord,
  identityOf,
  LOST_RECORD,
  matchHooks,
  type StartSettings,
} from './checkpoints.ts';
import { isHookKey } from './keys.ts';
import { type HookReport, isStuck } from './report.ts';
import { sharedId } from './shared-hook.ts';
import type { WaitOutcome } from './waits.ts';
import { HookWorker, type HookWorkerDeps } from './worker.ts';

export interface HookSetDeps extends Omit<HookWorkerDeps, 'save'>, StartSettings {
  readonly stateFiles: StateFiles;
}

/** See `RenderWaitRequest`. */
interface AwaitedChange {
  readonly keys?: readonly string[];
  readonly since?: number;
  readonly includesEarlier?: boolean;
}

/** A hook before an edit of conf.d. It either has a worker, which may yet make progress, or is stopped. */
type PreviousHook = HookRecord & { readonly worker?: HookWorker };

/** What a caller that waits for a revision learns about a hook that it concerns. */
export interface HookOutcome {
  /**
   * `deliveredEarlier`: the hook reads the keys, but they already had their values. `missed`: the hook has started after
   * the change, and never gets it. `optional`: the hook may read the change, and nobody waits for it.
   */
  readonly outcome: WaitOutcome | 'deliveredEarlier' | 'missed' | 'optional';
  readonly report: HookReport;
}

/** Runs the `[[hook]]` tables of conf.d, each with a worker of its own, and keeps their checkpoints across restarts. */
export class HookSet {
  readonly #deps: HookSetDeps;
  readonly #file: CheckpointFile;
  readonly #mutex = new Mutex();
  /** Undefined until the first hooks are set, and after {@link suspend}. */
  #workers: readonly HookWorker[] | undefined;
  /**
   * The records of hooks without a worker: all hooks are suspended, or their file has an error. Undefined until the
   * first hooks are set.
   */
  #stopped: readonly HookRecord[] | undefined;

  constructor(deps: HookSetDeps) {
    this.#deps = deps;
    this.#file = new CheckpointFile(deps.stateFiles, deps.log);
    deps.pauses.onChange(() => {
      for (const worker of this.#workers ?? []) worker.refreshPause();
    });
  }

  /**
   * Replaces the hooks. One that was renamed or redefined continues where it was. New hooks, and keys that were added to a
   * hook, start at `declaredAt`, or if that is undefined, at the present. A hook that is missing is forgotten, unless its
   * default name begins with one of `unloaded`: see `unloadedHookPrefixes`.
   */
  setHooks(
    hooks: readonly Hook[],
    declaredAt?: Promise<SourcePosition | undefined>,
    unloaded: readonly string[] = [],
  ): Promise<void> {
    return this.#mutex.run(async () => {
      const position = hooks.length === 0 ? undefined : await declaredAt;
      await this.#replace(hooks, position, unloaded);
      await this.#save();
    });
  }

  /** Stops all hooks, but keeps their checkpoints for the next {@link setHooks}, which continues as after a restart. */
  suspend(): Promise<void> {
    return this.#mutex.run(async () => {
      await this.#stop(0);
      this.#stopped = this.#records();
      this.#workers = undefined;
    });
  }

  /**
   * Stops all hooks, runs `accept`, and starts them from their checkpoints as `--accept-source` does. What they had queued
   * is dropped, so a hook gets its gap, and the keys of `on_start`, as of the present.
   */
  restartAfter<Result>(accept: () => Promise<Result>): Promise<Result> {
    return this.#mutex.run(async () => {
      await this.#stop(0);
      return await accept().finally(() => {
        this.#workers = this.#workers?.map(({ hook, progress }) =>
          this.#start(
            hook,
            { ...progress, checkpoint: progress.checkpoint && accepted(progress.checkpoint) },
            undefined,
          ),
        );
      });
    });
  }

  reports(): readonly HookReport[] {
    return (this.#workers ?? []).map((worker) => worker.report());
  }

  has(name: string): boolean {
    return this.#find(name) !== undefined;
  }

  /** See `HookProgress.id`. Undefined if no hook has this name. */
  idOf(name: string): string | undefined {
    return this.#find(name)?.progress.id;
  }

  /** The output of a hook's last run, even if it is sensitive. */
  revealedOutput(name: string): string {
    return this.#find(name)?.revealedOutput ?? '';
  }

  /** Retries a failed hook now, or all of them if `name` is undefined. Returns their names. */
  retry(name: string | undefined): readonly string[] {
    return this.#applyTo(name, (worker) => worker.retry());
  }

  /** Resumes a hook whose keys seem lost, or all such hooks if `name` is undefined. Returns their names. */
  accept(name: string | undefined): readonly string[] {
    return this.#applyTo(name, (worker) => worker.acceptBlock());
  }

  /** Ends the warning about a hook's gap, or all such warnings if `name` is undefined. Returns the names of the hooks. */
  async acceptGap(name: string | undefined): Promise<readonly string[]> {
    const names = this.#applyTo(name, (worker) => worker.acceptGap());
    if (names.length > 0) await this.#save();
    return names;
  }

  async release(name: string): Promise<boolean> {
    return (await this.#find(name)?.release()) ?? false;
  }

  async skip(name: string): Promise<HookChanges | undefined> {
    return await this.#find(name)?.skip();
  }

  /**
   * Waits until the hooks that read a change, or with `includesEarlier` all hooks, have processed the changes up to
   * `revision`. Hooks that have nothing to do with it are left out of the result, unless they are stuck.
   */
  async wait(
    revision: number,
    { keys = [], since = revision, includesEarlier = false }: AwaitedChange,
    signal: AbortSignal,
  ): Promise<readonly HookOutcome[]> {
    // Each worker adds a listener to the signal, so lift the limit above which Node.js warns.
    setMaxListeners(0, signal);
    // Wait for a `setHooks` that is in progress, or the wait would miss a hook that has just been declared.
    const workers = await this.#mutex.run(async () => this.#workers ?? []);
    // With `from`, a hook that has no event in the revisions of the change is done at once. That is wrong for a caller
    // who names keys: they may have had their values already, from an earlier change that the hook has yet to deliver.
    const from = keys.length > 0 || includesEarlier ? undefined : since;
    const outcomesOf = async (worker: HookWorker): Promise<readonly HookOutcome[]> => {
      const reads = keys.length === 0 || keys.some((key) => isHookKey(worker.hook, key));
      if (worker.hook.optional) {
        const isConcerned =
          reads && (from === undefined || (await worker.mayHaveEventsIn(from, revision, signal)));
        return isConcerned ? [{ outcome: 'optional', report: worker.report() }] : [];
      }
      const outcome = reads ? await worker.waits.wait(revision, signal, from) : undefined;
      const report = worker.report();
      if (outcome === undefined) return isStuck(report.state) ? [{ outcome: 'failedEarlier', report }] : [];
      // A block may have begun or ended between the decision and this continuation. Wait again, so that the outcome
      // agrees with the report.
      if (outcome !== 'aborted' && worker.waits.outcome(revision, from) !== outcome)
        return await outcomesOf(worker);
      // A hook that has started after the change has a checkpoint past it, although it never ran for it. That is no
      // success.
      const mayPass = outcome === 'delivered' || outcome === 'failedEarlier';
      if (mayPass && !includesEarlier && (await worker.hasMissed({ since, revision, keys }, signal)))
        return [{ outcome: signal.aborted ? 'aborted' : 'missed', report }];
      if (outcome === 'delivered' && !worker.hasEventsIn(since, revision))
        return keys.length > 0 ? [{ outcome: 'deliveredEarlier', report }] : [];
      // A key that already had its value may be what the hook is stuck on.
      return [{ outcome: keys.length > 0 && outcome === 'failedEarlier' ? 'failed' : outcome, report }];
    };
    return (await Promise.all(workers.map(outcomesOf))).flat();
  }

  /** Starts no new runs, and terminates running ones after `graceMs`. The next process delivers the remaining events. */
  close(graceMs = 0): Promise<void> {
    return this.#mutex.run(() => this.#stop(graceMs));
  }

  async #stop(graceMs: number): Promise<void> {
    await Promise.all((this.#workers ?? []).map((worker) => worker.close(graceMs)));
    await this.#save();
  }

  #find(name: string): HookWorker | undefined {
    return this.#workers?.find(({ hook }) => hook.name === name);
  }

  /** Returns the names of the hooks on which the command has had an effect. */
  #applyTo(name: string | undefined, command: (worker: HookWorker) => boolean): readonly string[] {
    const named = this.#workers?.filter(({ hook }) => name === undefined || hook.name === name) ?? [];
    return named.filter(command).map(({ hook }) => hook.name);
  }

  async #replace(
    hooks: readonly Hook[],
    declaredAt: SourcePosition | undefined,
    unloaded: readonly string[],
  ): Promise<void> {
    const workers = this.#workers ?? [];
    const stopped = this.#stopped ?? (await this.#file.load(this.#deps));
    const isUnloaded = ({ name }: HookIdentity): boolean =>
      unloaded.some((prefix) => name.startsWith(prefix));
    const previous: readonly PreviousHook[] = [
      ...workers.map((worker) => ({ ...recordOfWorker(worker), worker })),
      ...stopped,
    ];
    const matched = matchHooks(hooks, previous, isUnloaded);
    // A worker's subscription and shared position are fixed, so other keys or another `sharedId` need a new worker.
    const kept = new Set<HookWorker>();
    for (const [hook, { keys, worker }] of matched)
      if (worker !== undefined && keys === identityOf(hook).keys && sharedId(hook) === sharedId(worker.hook))
        kept.add(worker);
    await Promise.all(workers.filter((worker) => !kept.has(worker)).map((worker) => worker.close()));

    const lost = stopped.find(({ name }) => name === LOST_RECORD.name);
    const continued = new Set(matched.values());
    this.#stopped = [
      ...previous.filter((one) => one !== lost && isUnloaded(one) && !continued.has(one)).map(recordOf),
      ...(lost !== undefined && unloaded.length > 0 ? [lost] : []),
    ];
    const takenIds = new Set(previous.map(({ id }) => id));
    this.#workers = hooks.map((hook) => {
      const before = matched.get(hook);
      if (before?.worker !== undefined && kept.has(before.worker)) {
        before.worker.update(hook);
        return before.worker;
      }
      const record = before === undefined ? firstRecord(hook, takenIds, lost) : recordOf(before);
      return this.#start(hook, { ...record, checkpoint: resumePoint(hook, record, declaredAt) }, declaredAt);
    });
  }

  #start(hook: Hook, progress: HookProgress, declaredAt: SourcePosition | undefined): HookWorker {
    return new HookWorker(hook, progress, declaredAt, { ...this.#deps, save: () => this.#save() });
  }

  async #save(): Promise<boolean> {
    // Before the first hooks are set, saving would erase the checkpoints of the previous process.
    return this.#workers !== undefined && (await this.#file.save(() => this.#records() ?? []));
  }

  #records(): readonly HookRecord[] | undefined {
    return this.#stopped && [...(this.#workers ?? []).map(recordOfWorker), ...this.#stopped];
  }
}

function recordOfWorker({ hook, progress }: HookWorker): HookRecord {
  return { ...identityOf(hook), ...progress };
}

function recordOf({ worker, ...record }: PreviousHook): HookRecord {
  return worker === undefined ? record : recordOfWorker(worker);
}

/** The record of a hook without a predecessor. `lost` stands in for the records of an earlier process, if they are lost. */
function firstRecord(hook: Hook, takenIds: ReadonlySet<string>, lost: HookRecord | undefined): HookRecord {
  let id = hook.defaultName;
  while (takenIds.has(id)) id += '+';
  // A gap that may be none is worth a run that the hook has asked for, but no warning on every new host.
  const isNew = lost?.id === FIRST_START_RECORD.id && hook.onGap !== 'run';
  return { ...identityOf(hook), id, checkpoint: isNew ? undefined : lost?.checkpoint };
}

/**
 * Where a hook continues. If its `keys` were redefined, it has got past `declaredAt` only with the old ones, so it goes back
 * there, and may get a few changes twice.
 */
function resumePoint(
  hook: Hook,
  { checkpoint, keys }: HookRecord,
  declaredAt: SourcePosition | undefined,
): Checkpoint | undefined {
  if (checkpoint === undefined || keys === identityOf(hook).keys) return checkpoint;
  const isPast = declaredAt?.origin === checkpoint.origin && declaredAt.revision < checkpoint.revision;
  return isPast ? { ...checkpoint, revision: declaredAt.revision, partial: undefined } : checkpoint;
}
