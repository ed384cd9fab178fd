import type { Checkpoint } from './checkpoints.js';
import type { FileGate } from './file-gate.js';
import type { Intake } from './intake.js';
import type { HookActivity } from './report.js';

/** How the wait for a revision ends. `failedEarlier`: the hook is stuck on older changes, and the revision has none for it. */
export type WaitOutcome = 'delivered' | 'failed' | 'failedEarlier' | 'aborted';

/** How far a worker has got. */
export interface WaitedHook {
  readonly checkpoint: Checkpoint | undefined;
  readonly activity: HookActivity;
  /** Whether something is waiting of which the checkpoint tells nothing: see `lacksRevision`. */
  hasWorkWithoutRevision(): boolean;
  /** Set after a failed run: no change up to this revision is a reason to try again early. */
  readonly failedThrough: number | undefined;
  /** The last run has ended, but the hook's status is pending until its position is saved. */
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
    // The caller may just have resumed or repaired a file.
    this.#deps.gate.recheck();
    return new Promise((resolve) => {
      const check = (): void => {
        const outcome = this.outcome(revision, since) ?? (signal.aborted ? 'aborted' : undefined);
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
    // A source that can't resume may have merged the change into any later revision.
    const wanted = Math.max(hasHistory ? revision : 0, canResume ? 0 : received.revision);
    const hasArrived = received.revision >= wanted;
    if (hasHistory && hasArrived && since !== undefined && !intake.hasEventsIn(since, revision))
      return failedThrough === undefined && gate.state.is !== 'Held' ? 'delivered' : 'failedEarlier';
    if (hasArrived && (hook.isHostBlocked || (intake.isBlocked && !intake.isBehind))) return 'failed';
    // The result must not depend on whether another host has already run the hook.
    if (hasArrived && hook.isPaused && hook.isShared) return 'failed';
    const hasPassed = own?.origin === received.origin && own.revision >= wanted;
    if (hasPassed && activity.is !== 'Starting' && !hook.hasWorkWithoutRevision())
      return hook.isFinishing ? undefined : 'delivered';
    if (!hasArrived) return undefined;
    const failed = hasHistory && newestEventRevision < revision ? 'failedEarlier' : 'failed';
    const needed = Math.min(wanted, newestEventRevision);
    if (hook.isPaused && activity.is !== 'Running' && activity.is !== 'Starting') return 'failed';
    if (failedThrough !== undefined && failedThrough >= needed) return failed;
    // The awaited change may correct the failure, so retry now instead of after the backoff.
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
