import type { Exit } from '../../lib/subprocess/index.ts';
import type { Hook } from '../confdir/index.ts';
import type { HookChanges, Reason } from '../model/index.ts';
import type { LossCause } from './blockage.ts';
import type { AwaitedHosts } from './coordinator.ts';
import type { Gap } from './input.ts';

/** How a command or a request has ended. */
export interface RunResult {
  /**
   * `refused`: the receiver has answered in such a way that a repetition wouldn't help. `tooLarge`: it has refused a
   * batch for its size, which is no failure, because the batch can be divided.
   */
  readonly is: 'succeeded' | 'failed' | 'refused' | 'tooLarge';
  /** Whether the run has timed out or the receiver has cut it off, as may happen because a batch is too large. */
  readonly isUnfinished?: boolean;
  /** How long the receiver wants to be left alone. */
  readonly retryAfterMs?: number;
  /** The result in words, such as `exit 1` or `HTTP 400 from https://example.com`. */
  readonly outcome: string;
  /** Undefined for a request. */
  readonly exit?: Exit;
  /** The end of a command's output, or the beginning of a response. */
  readonly output: string;
  readonly durationMs: number;
  /** The key of a single change whose key or value couldn't be passed in the environment. */
  readonly omitted?: string | undefined;
}

/** One finished run of a hook. */
export interface HookRun {
  /** The output of a sensitive hook is redacted. */
  readonly result: RunResult;
  /** The end of the run, in Unix milliseconds. */
  readonly at: number;
  /** The newest revision of its input, and the number of changes. */
  readonly revision: number;
  readonly count: number;
  readonly gap: Gap | undefined;
  /** The input, for messages. */
  readonly changes: HookChanges;
}

/** What the loop of a worker is doing. */
export type HookActivity =
  /** The source hasn't delivered its first snapshot. */
  | { readonly is: 'Starting' }
  | { readonly is: 'Idle' | 'Running' }
  | { readonly is: 'RunningElsewhere'; readonly host: string }
  /** The position or the lock that the cluster shares can't be used. `isPermanent`: not until an operator acts. */
  | { readonly is: 'Uncoordinated'; readonly error: string; readonly isPermanent: boolean };

export type HookState =
  | HookActivity
  /** The source can't be reached. `since` is in Unix milliseconds. */
  | { readonly is: 'Disconnected'; readonly error: string; readonly since: number }
  /** `isIdle`: the pause keeps no change from the hook, and hides no other state. */
  | { readonly is: 'Paused'; readonly reason: Reason; readonly isIdle: boolean }
  /** The next run waits until the keys are quiet, or because each run has caused the next. */
  | { readonly is: 'Debouncing' | 'Looping' }
  /** `after_files`: the files that read the changes are being applied. */
  | { readonly is: 'AwaitingFiles' }
  /** `after_files` with `once = "cluster"`: the files of some hosts lack the changes. */
  | { readonly is: 'AwaitingHosts'; readonly awaited: AwaitedHosts }
  /** `after_files`: see the reason `HookHeld`. */
  | { readonly is: 'Held'; readonly by: string; readonly keys: readonly string[] }
  /** Lasts until a run succeeds. `retryAt` is in Unix milliseconds, and undefined during a retry. */
  | {
      readonly is: 'Failed';
      readonly run: HookRun;
      readonly stuck: HookChanges;
      readonly retryAt: number | undefined;
    }
  /** Like `Failed`, but only an operator, an edit or a restart causes a retry. */
  | { readonly is: 'Refused'; readonly run: HookRun; readonly stuck: HookChanges }
  /** The limit `attempts` is reached, until an operator acts. `run` is the last one that has failed in this process. */
  | {
      readonly is: 'Exhausted';
      readonly run: HookRun | undefined;
      readonly stuck: HookChanges;
      readonly runs: number;
    };

/** Whether a hook has changes that it has tried to deliver, and can't. */
export function isStuck({ is }: HookState): boolean {
  return is === 'Failed' || is === 'Refused' || is === 'Exhausted' || is === 'Held';
}

export interface HookReport {
  readonly hook: Hook;
  readonly state: HookState;
  /** Set while a guard keeps new changes from the hook. Runs for earlier changes continue. */
  readonly block?: HookBlock | undefined;
  /** All changes up to this revision have been delivered or skipped. */
  readonly deliveredRevision: number;
  /** The revision of the newest event since the start; 0 if there was none. */
  readonly wantedRevision: number;
  /** The number of changes that have yet to be delivered. */
  readonly backlog: number;
  readonly lastRun: HookRun | undefined;
  /** See `HookProgress.skippedGap`. */
  readonly skippedGap?: Gap | undefined;
  /** Set if the hook seems to trigger itself: a key that changes during its runs. */
  readonly loopKey: string | undefined;
  /** Counts since the start. `skipped` counts changes. */
  readonly totals: Readonly<Record<'runs' | 'failures' | 'gaps' | 'skipped', number>>;
}

/** What keeps changes from a hook. */
export interface HookBlock extends LossCause {
  /** The number of keys that are gone, as far as it is known. */
  readonly missing: number;
  /** The number of the hook's keys, up to `min_entries`. */
  readonly count: number;
}
