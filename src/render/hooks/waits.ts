import type { Checkpoint } from './checkpoints.ts';
import type { FileGate } from './file-gate.ts';
import type { Intake } from './intake.ts';
import type { HookActivity } from './report.ts';

/** How the wait for a revision ends. `failedEarlier`: the hook is stuck on older changes, and the revision has none for it. */
export type WaitOutcome = 'delivered' | 'failed' | 'failedEarlier' | 'aborted';

/** How far a worker has got. */
export interface WaitedHook {
  readonly checkpoint: Checkpoint | undefined;
  readonly activity: HookActivity;
  /** Whether something is waiting of which the checkpoint tells nothing: see `lacksRevision`. */
  hasWorkWithoutRevision(): boolean;
  /**
   * Set after a failed run: the revision up to which changes had arrived when the run began. A wait for one of them
   * fails at once, whereas a wait for a later one causes a retry. -1 if the failure is out of date, and every wait
   * needs a retry.
   */
  readonly failedThrough: number | undefined;
  /**
   * The last run has ended, but its checkpoint is still being saved. A wait that ended now would report success, while
   * the status that the caller reads next still showed the hook as pending.
   */
  readonly isFinishing: boolean;
  readonly isPaused: boolean;
  /** Whether the store was restored or replaced, so that the checkpoint may belong to another history. */
  readonly isHostBlocked: boolean;
  /** Whether the hook runs once in the cluster. */
  readonly isShared: boolean;
  readonly isClosed: boolean;
}

export interface HookWaitsDeps {
  readonly intake: Intake;
  readonly gate: FileGate;
  readonly hook: () => WaitedHook;
  readonly retry: () => void;
}

/** Answers callers that wait for one hook to get to a revision. */
export class HookWaits {
  readonly #deps: HookWaitsDeps;
  readonly #waiters = new Set<() => void>();

  constructor(deps: HookWaitsDeps) {
    this.#deps = deps;
  }

  /**
   * Resolves when the changes up to `revision` have been delivered or can't be, or when the signal aborts. With `since`,
   * also resolves as soon as the revisions from `since` on are known to have no event for the hook.
   */
  wait(revision: number, signal: AbortSignal, since?: number): Promise<WaitOutcome> {
    void this.#deps.intake.catchUp(revision, signal);
    // The caller may just have resumed or repaired a file, and mustn't fail on the verdict from before that.
    this.#deps.gate.recheck();
    return this.#until(() => this.outcome(revision, since), signal);
  }

  /** Resolves with true when the source has reported a revision, and with false if the signal aborts first. */
  async arrival(revision: number, signal: AbortSignal): Promise<boolean> {
    const { intake } = this.#deps;
    void intake.catchUp(revision, signal);
    const hasArrived = () =>
      intake.received !== undefined && (!intake.hasHistory || intake.received.revision >= revision);
    return (await this.#until(() => hasArrived() || undefined, signal)) === true;
  }

  #until<Outcome>(outcomeNow: () => Outcome | undefined, signal: AbortSignal): Promise<Outcome | 'aborted'> {
    return new Promise((resolve) => {
      const check = (): void => {
        const outcome = outcomeNow() ?? (signal.aborted ? 'aborted' : undefined);
        if (outcome === undefined) return;
        this.#waiters.delete(check);
        signal.removeEventListener('abort', check);
        resolve(outcome);
      };
      this.#waiters.add(check);
      signal.addEventListener('abort', check);
      check();
    });
  }

  /** Must be called when a wait may have ended. */
  update(): void {
    for (const check of this.#waiters) check();
  }

  /** How a wait would end now; undefined if it would continue. */
  outcome(revision: number, since: number | undefined): WaitOutcome | undefined {
    const hook = this.#deps.hook();
    const outcome = this.#outcomeOfChanges(hook, revision, since);
    if (outcome !== undefined) return outcome;
    if (hook.activity.is === 'Uncoordinated' && hook.activity.isPermanent) return 'failed';
    return hook.isClosed ? 'aborted' : undefined;
  }

  #outcomeOfChanges(hook: WaitedHook, revision: number, since: number | undefined): WaitOutcome | undefined {
    const { intake, gate, retry } = this.#deps;
    const { received, hasHistory, canResume, newestEventRevision } = intake;
    const { checkpoint: own, activity, failedThrough } = hook;
    // During an outage, the store may have been restored, so that the revisions can't be compared.
    if (received === undefined || (hasHistory && intake.outage !== undefined)) return undefined;
    // Without a history, the caller's revision means nothing to this subscription. A source that can't resume, such as
    // a polled etcd, may report the change with any later revision. In both cases, wait for all that has been received.
    const wanted = Math.max(hasHistory ? revision : 0, canResume ? 0 : received.revision);
    const hasArrived = received.revision >= wanted;
    // The change has no event for this hook, so the caller needn't wait for the hook's older work.
    if (hasHistory && hasArrived && since !== undefined && !intake.hasEventsIn(since, revision))
      return failedThrough === undefined && gate.state.is !== 'Held' ? 'delivered' : 'failedEarlier';
    // A blocked hook gets nothing, so waiting is useless. If it is also behind, a change in the history may end the
    // block.
    if (hasArrived && (hook.isHostBlocked || (intake.isBlocked && !intake.isBehind))) return 'failed';
    // Other hosts run a hook that is paused here, and so move its checkpoint. Fail in any case, or the result would
    // depend on which of them is faster, the caller or the other host.
    if (hasArrived && hook.isPaused && hook.isShared) return 'failed';
    const hasPassed = own?.origin === received.origin && own.revision >= wanted;
    if (hasPassed && activity.is !== 'Starting' && !hook.hasWorkWithoutRevision())
      return hook.isFinishing ? undefined : 'delivered';
    if (!hasArrived) return undefined;
    const failed = hasHistory && newestEventRevision < revision ? 'failedEarlier' : 'failed';
    // The revisions after the newest event have nothing for the hook, so no run or verdict has to cover them.
    const needed = Math.min(wanted, newestEventRevision);
    // A pause lets the current run end, which may deliver the change. A hook that is starting may have nothing to
    // deliver.
    if (hook.isPaused && activity.is !== 'Running' && activity.is !== 'Starting') return 'failed';
    if (failedThrough !== undefined && failedThrough >= needed) return failed;
    // If the change is past the gate, it may correct the failure, so retry now instead of after the backoff. If the
    // gate still holds it, a stuck host or file fails the wait. A verdict on older changes doesn't: the files are asked
    // again.
    if (intake.isBehind || (gate.checkpoint?.revision ?? 0) >= needed) {
      if (failedThrough !== undefined) retry();
    } else if (gate.hosts?.isStuck === true) {
      return failed;
    } else if (gate.state.is === 'Held') {
      if (gate.state.through >= wanted) return failed;
      if (gate.state.through >= 0) gate.recheck();
    }
    return undefined;
  }
}
