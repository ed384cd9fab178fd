import type { ReloadResult } from '../control/reload.ts';
import type { ProcessInfo } from '../os/operating-system.ts';
import type { StepResult } from '../report/steps.ts';
import type { ServiceChange, TimeoutSetting } from '../types.ts';

/**
 * Verifies that a running service has loaded its new files. There is one implementation for each type of `Proof`, and
 * one instance for each service. Its methods are never called concurrently. If one rejects, the change is unverified,
 * with the error's message as the reason, unless that error is a shortage: see `isShortage`.
 */
export interface ProofStrategy {
  /** Whether a reload replaces the workers of the service, which are children of its main process. */
  readonly seesWorkers?: boolean | undefined;
  /** Whether `isReloading` misses no reload. If it may, a change also waits until the main process is no longer busy. */
  readonly seesEveryReload?: boolean;
  /**
   * Called immediately before the reload. Records the state that the returned poll compares with, after waiting until
   * the service is ready for a reload. `main` is undefined if the service is about to be started. `workerCount` is that
   * of `Analysis`.
   */
  captureBaseline(
    main: ProcessInfo | undefined,
    signal: AbortSignal,
    change?: Pick<ServiceChange, 'purpose' | 'isResumed'> & { readonly workerCount?: number | undefined },
  ): Promise<ProofPoll>;
  /** The oldest process that runs with the files of the last load. Only for a strategy that `seesWorkers`. */
  firstLoaded?(main: ProcessInfo): Promise<ProcessInfo | undefined>;
  /** Whether a reload is under way, by anyone. It may have read the previous files, so a change waits for its end. */
  isReloading?(main: ProcessInfo): Promise<boolean>;
  /**
   * Saves the state that the service restores at a reload, without the parts that would override the new files. If there
   * were such parts, resolves with a way to reload that is certain not to save them again. `correct` reports a failure.
   */
  saveState?(
    main: ProcessInfo,
    change: ServiceChange,
    signal: AbortSignal,
  ): Promise<{ readonly signal: NodeJS.Signals } | undefined>;
  /** Undoes `saveState` after the reload, whatever its result, so that no later check or start reads that state. */
  discardState?(main: ProcessInfo): Promise<void>;
  /**
   * Reloads the service in a way that tells the result, in place of the recipe's signal. Resolves with undefined if it
   * gets no result. The signal is then sent, unless the time is up.
   */
  reload?(main: ProcessInfo, signal: AbortSignal): Promise<ReloadResult | undefined>;
  /**
   * Called after the service has loaded its files. Corrects what it has kept from before. Returns undefined if there was
   * nothing. Unless the result is `ok`, the change is unverified.
   */
  correct?(main: ProcessInfo, signal: AbortSignal): Promise<StepResult | undefined>;
}

/**
 * Called repeatedly after the reload, until the result is final or the proof times out. `main` is the current main
 * process, which may be a new one; the caller checks that it is running.
 */
export type ProofPoll = (main: ProcessInfo, signal: AbortSignal) => Promise<PollResult>;

export interface PollResult {
  /** `pending` becomes `rejected` at the timeout. `unverified` means that the service gives no indication. */
  readonly state: 'active' | 'rejected' | 'pending' | 'unverified';
  /** With `pending`: confetd can't see enough to attribute it to the files, so the timeout means `unverified`. */
  readonly isInconclusive?: boolean;
  /** With `pending`: the service is still reading its files, so the timeout begins again. The strategy limits that. */
  readonly isLoading?: boolean;
  /** With `pending`: the timeout that limits the wait, if the strategy has extended it. */
  readonly limitedBy?: TimeoutSetting;
  /** The observation, such as `2 new workers` or `no new workers`. The caller appends the elapsed time. */
  readonly reason: string;
  /** Text from the service or its files. The caller appends it to the reason, marked as a quote. */
  readonly quote?: string;
  /** With `pending`: confetd's own advice. The caller appends it to the reason at the timeout. */
  readonly hint?: string;
  /** What the service has said, if that isn't in its log file. */
  readonly output?: string;
}
