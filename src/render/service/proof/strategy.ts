import type { ProcessInfo } from '../host.js';
import type { FileChange } from '../types.js';

/**
 * Shows whether a running service has taken its new files. Each type of proof has one. It is created for one service
 * and lives as long as confetd; its functions are never called at the same time. If one rejects, its message becomes
 * the reason why the change is unproven.
 */
export interface ProofStrategy {
  /**
   * Called immediately before the reload: reads what will be compared afterwards, and waits if the service isn't ready
   * for a reload yet. `main` is undefined if the service isn't running and is about to be started.
   */
  captureBaseline(main: ProcessInfo | undefined, signal: AbortSignal): Promise<ProofPoll>;
  /**
   * Called before the files are swapped. Returns what would harm the service although its own check accepts it. Taken
   * ports are found for all services by the patterns in `listen`.
   */
  findConflict?(
    files: readonly FileChange[],
    main: ProcessInfo,
    signal: AbortSignal,
  ): Promise<string | undefined>;
  /** Called before the files are swapped: whether `update` can bring the running process to the new files. */
  canUpdate?(files: readonly FileChange[], main: ProcessInfo, signal: AbortSignal): Promise<boolean>;
  /**
   * Brings the running process to the files that are in place without a reload. Returns undefined, with nothing
   * changed, if that isn't possible. A reload follows unless the update is complete.
   */
  update?(files: readonly FileChange[], main: ProcessInfo, signal: AbortSignal): Promise<Update | undefined>;
}

/**
 * Called after the reload, again and again until the verdict is final or the time is up. `main` is the main process at
 * this moment, which may be a new one. That it is running is checked elsewhere.
 */
export type ProofPoll = (main: ProcessInfo, signal: AbortSignal) => Promise<PollResult>;

export interface PollResult {
  /** `pending` means refused when the time is up. `unproven`: the service doesn't show it. */
  readonly state: 'active' | 'rejected' | 'pending' | 'unverified';
  /** What was seen, such as `2 new workers` or `no new workers`. The time is added to it. */
  readonly reason: string;
  /** Ends the reason with words of the service or of its files, which may have to be redacted. */
  readonly quote?: string;
  /** What the service itself says about it, if it has said more than is in its log file. */
  readonly output?: string;
}

export interface Update {
  /** Whether the running process now does what the files say. */
  readonly complete: boolean;
  /** What was changed, or why it isn't complete. */
  readonly text: string;
}
