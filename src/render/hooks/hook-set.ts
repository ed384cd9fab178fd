import { setMaxListeners } from 'node:events';
import { Mutex } from '../../lib/index.js';
import type { SourcePosition, StateFiles } from '../backends/index.js';
import type { Hook } from '../confdir/index.js';
import type { HookChanges } from '../model/index.js';
import {
  accepted,
  type Checkpoint,
  CheckpointFile,
  type HookRecord,
  identityOf,
  matchHooks,
} from './checkpoints.js';
import { isHookKey } from './keys.js';
import { type HookReport, isStuck } from './report.js';
import { sharedId } from './shared-hook.js';
import type { WaitOutcome } from './waits.js';
import { HookWorker, type HookWorkerDeps } from './worker.js';

export interface HookSetDeps extends Omit<HookWorkerDeps, 'save'> {
  readonly stateFiles: StateFiles;
  /** `--accept-source` */
  readonly acceptsSource?: boolean | undefined;
}

/** See `RenderWaitRequest`. */
interface AwaitedChange {
  readonly keys?: readonly string[];
  readonly since?: number;
  readonly includesEarlier?: boolean;
}

/** Where hooks start if the file of checkpoints is damaged. No store has this origin, so they are notified of a gap. */
const LOST_CHECKPOINT: Checkpoint = { origin: '', revision: 0, subtrees: [] };

/** What a caller that waits for a revision learns about a hook that it concerns. */
export interface HookOutcome {
  /**
   * `deliveredEarlier`: the hook reads the keys, but they already had their values. `missed`: the hook has started after
   * the change, and never gets it.
   */
  readonly outcome: WaitOutcome | 'deliveredEarlier' | 'missed';
  readonly report: HookReport;
}

/** Runs the `[[hook]]` tables of conf.d, each with a worker of its own, and keeps their checkpoints across restarts. */
export class HookSet {
  readonly #deps: HookSetDeps;
  readonly #file: CheckpointFile;
  readonly #mutex = new Mutex();
  /** Undefined until the first hooks are set, and after {@link suspend}. */
  #workers: readonly HookWorker[] | undefined;
  /** Where the hooks were when they were last suspended. There may be no state directory to read that from. */
  #suspended: readonly HookRecord[] | undefined;

  constructor(deps: HookSetDeps) {
    this.#deps = deps;
    this.#file = new CheckpointFile(deps.stateFiles, deps.log);
    deps.pauses.onChange(() => {
      for (const worker of this.#workers ?? []) worker.refreshPause();
    });
  }

  /**
   * Replaces the hooks. One that was renamed or redefined continues where it was. New hooks, and keys that were added to a
   * hook, start at `declaredAt`, or if that is undefined, at the present.
   */
  setHooks(hooks: readonly Hook[], declaredAt?: Promise<SourcePosition | undefined>): Promise<void> {
    return this.#mutex.run(async () => {
      const position = hooks.length === 0 ? undefined : await declaredAt;
      this.#workers = await (this.#workers === undefined
        ? this.#restore(hooks, position)
        : this.#replace(this.#workers, hooks, position));
      await this.#save();
    });
  }

  /** Stops all hooks, but keeps their checkpoints for the next {@link setHooks}, which continues as after a restart. */
  suspend(): Promise<void> {
    return this.#mutex.run(async () => {
      await this.#stop(0);
      this.#suspended = this.#records();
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
        this.#workers = this.#workers?.map(({ hook, checkpoint }) =>
          this.#start(hook, checkpoint && accepted(checkpoint), undefined),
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

  /** The output of a hook's last run, even if it is sensitive. */
  revealedOutput(name: string): string {
    return this.#find(name)?.revealedOutput ?? '';
  }

  /** Retries a failed hook now, or all of them if `name` is undefined. Returns their names. */
  retry(name: string | undefined): readonly string[] {
    return (this.#workers ?? [])
      .filter((worker) => (name === undefined || worker.hook.name === name) && worker.retry())
      .map(({ hook }) => hook.name);
  }

  /** Resumes a hook whose keys seem lost, or all such hooks if `name` is undefined. Returns their names. */
  accept(name: string | undefined): readonly string[] {
    return (this.#workers ?? [])
      .filter(({ hook, guard }) => (name === undefined || hook.name === name) && guard?.accept())
      .map(({ hook }) => hook.name);
  }

  /** See {@link HookWorker.release}. */
  async release(name: string): Promise<boolean> {
    return (await this.#find(name)?.release()) ?? false;
  }

  /** See {@link HookWorker.skip}. */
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
      const outcome = reads ? await worker.wait(revision, signal, from) : undefined;
      const report = worker.report();
      if (outcome === undefined) return isStuck(report.state) ? [{ outcome: 'failedEarlier', report }] : [];
      // A block may have begun or ended between the decision and this continuation. Wait again, so that the outcome
      // agrees with the report.
      if (outcome !== 'aborted' && worker.outcome(revision, from) !== outcome)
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

  async #restore(
    hooks: readonly Hook[],
    declaredAt: SourcePosition | undefined,
  ): Promise<readonly HookWorker[]> {
    const records = this.#suspended ?? (await this.#file.load(this.#deps.acceptsSource));
    if (records === 'damaged') return hooks.map((hook) => this.#start(hook, LOST_CHECKPOINT, declaredAt));
    const matched = matchHooks(hooks, records);
    return hooks.map((hook) =>
      this.#start(hook, resumePoint(hook, matched.get(hook), declaredAt), declaredAt),
    );
  }

  async #replace(
    workers: readonly HookWorker[],
    hooks: readonly Hook[],
    declaredAt: SourcePosition | undefined,
  ): Promise<readonly HookWorker[]> {
    const matched = matchHooks(
      hooks,
      workers.map((worker) => ({ ...identityOf(worker.hook), worker })),
    );
    // A worker's subscription and shared position are fixed, so other keys or another `sharedId` need a new worker.
    const kept = new Set<HookWorker>();
    for (const [hook, { keys, worker }] of matched)
      if (keys === identityOf(hook).keys && sharedId(hook) === sharedId(worker.hook)) kept.add(worker);
    await Promise.all(workers.filter((worker) => !kept.has(worker)).map((worker) => worker.close()));
    return hooks.map((hook) => {
      const worker = matched.get(hook)?.worker;
      if (worker === undefined || !kept.has(worker)) {
        const previous = worker && { ...identityOf(worker.hook), checkpoint: worker.checkpoint };
        return this.#start(hook, resumePoint(hook, previous, declaredAt), declaredAt);
      }
      worker.update(hook);
      return worker;
    });
  }

  #start(hook: Hook, checkpoint: Checkpoint | undefined, declaredAt: SourcePosition | undefined): HookWorker {
    return new HookWorker(hook, checkpoint, declaredAt, { ...this.#deps, save: () => this.#save() });
  }

  async #save(): Promise<void> {
    // Before the first hooks are set, saving would erase the checkpoints of the previous process.
    if (this.#workers !== undefined) await this.#file.save(() => this.#records() ?? []);
  }

  #records(): readonly HookRecord[] | undefined {
    const records = this.#workers?.flatMap(({ hook, checkpoint }) =>
      checkpoint === undefined ? [] : { ...identityOf(hook), checkpoint },
    );
    return records ?? this.#suspended;
  }
}

/**
 * Where a hook continues. If its `keys` were redefined, it has got past `declaredAt` only with the old ones, so it goes back
 * there, and may get a few changes twice.
 */
function resumePoint(
  hook: Hook,
  previous: { readonly keys: string; readonly checkpoint: Checkpoint | undefined } | undefined,
  declaredAt: SourcePosition | undefined,
): Checkpoint | undefined {
  const checkpoint = previous?.checkpoint;
  if (checkpoint === undefined || previous?.keys === identityOf(hook).keys) return checkpoint;
  const isPast = declaredAt?.origin === checkpoint.origin && declaredAt.revision < checkpoint.revision;
  return isPast ? { ...checkpoint, revision: declaredAt.revision, partial: undefined } : checkpoint;
}
