import type { CommandResult } from '../../lib/subprocess/index.js';
import type { Hook } from '../confdir/index.js';
import type { HookBlock } from './guarded-feed.js';
import type { Gap } from './input.js';

/** One finished run of a hook's command. */
export interface HookRun {
  /** The output of a sensitive hook is redacted. */
  readonly result: CommandResult;
  /** Unix milliseconds at its end. */
  readonly at: number;
  /** The newest revision of its input, and the number of changes. */
  readonly revision: number;
  readonly count: number;
  readonly gap: Gap | undefined;
}

export type HookState =
  /** The source hasn't delivered its first snapshot. */
  | { readonly is: 'Starting' }
  | { readonly is: 'Idle' | 'Running' }
  | { readonly is: 'RunningElsewhere'; readonly host: string }
  /** The source can't be reached. `since` is in Unix milliseconds. */
  | { readonly is: 'Disconnected'; readonly error: string; readonly since: number }
  /** The position or the lock that the cluster shares can't be used. `isPermanent`: not until an operator acts. */
  | { readonly is: 'Uncoordinated'; readonly error: string; readonly isPermanent: boolean }
  /** Lasts until a run succeeds. `retryAt` is in Unix milliseconds, and undefined during a retry. */
  | { readonly is: 'Failed'; readonly run: HookRun; readonly retryAt: number | undefined };

export interface HookReport {
  readonly hook: Hook;
  readonly state: HookState;
  /** Set while a guard holds changes back, whatever the hook does with the others. */
  readonly block?: HookBlock | undefined;
  /** All changes up to this revision have been delivered or skipped. */
  readonly deliveredRevision: number;
  /** The revision of the newest event since the start; 0 if there was none. */
  readonly wantedRevision: number;
  /** The number of changes that have yet to be delivered. */
  readonly backlog: number;
  readonly lastRun: HookRun | undefined;
  /** Counts since the start. `skipped` counts changes. */
  readonly totals: Readonly<Record<'runs' | 'failures' | 'gaps' | 'skipped', number>>;
}
