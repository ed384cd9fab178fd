import type { Reason, Warning } from './reasons.js';

export type State = 'UpToDate' | 'Pending' | 'Blocked' | 'Paused' | 'Failed';

/** The status of a file or a hook. It has no state of its own: {@link stateOf} derives that from the reason. */
export interface Status {
  /** Undefined if it is up to date. */
  readonly reason: Reason | undefined;
  readonly warnings: readonly Warning[];
  /** The newest revision that the file is known to match, or that the hook has received. */
  readonly appliedRevision: number;
  /** Unix milliseconds of the next attempt; undefined if none is scheduled. */
  readonly retryAt?: number | undefined;
}

const STATES: Readonly<Record<Reason['code'], Exclude<State, 'UpToDate'>>> = {
  Applying: 'Pending',
  Debouncing: 'Pending',
  RateLimited: 'Pending',
  ReloadLoop: 'Pending',
  RolloutWait: 'Pending',
  HookRunning: 'Pending',
  HookWaiting: 'Pending',

  Paused: 'Paused',
  RolloutPaused: 'Paused',

  TooFewKeys: 'Blocked',
  EmptyOutput: 'Blocked',
  Modified: 'Blocked',
  SourceBehind: 'Blocked',
  SourceChanged: 'Blocked',
  SourceCorrupt: 'Blocked',
  KeysMissing: 'Blocked',
  NotPruned: 'Blocked',
  GroupBlocked: 'Blocked',
  RolloutHalted: 'Blocked',

  ConfigInvalid: 'Failed',
  TemplateFailed: 'Failed',
  WriteFailed: 'Failed',
  StateFailed: 'Failed',
  CheckFailed: 'Failed',
  VerifyFailed: 'Failed',
  ReloadFailed: 'Failed',
  ReloadInterrupted: 'Failed',
  ServiceConflict: 'Failed',
  ServiceUnreachable: 'Failed',
  ServiceRejected: 'Failed',
  ServiceFailed: 'Failed',
  NotInForce: 'Failed',
  ServiceCrashed: 'Failed',
  GroupRolledBack: 'Failed',
  HookFailed: 'Failed',
};

export function stateOf(reason: Reason | undefined): State {
  return reason === undefined ? 'UpToDate' : STATES[reason.code];
}
