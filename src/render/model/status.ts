/** The status of a file is never stored. It is derived here, whenever somebody asks or waits. */
import { APPLYING, type NotInEffectReason, type Reason, type Warning } from './reasons/table.js';

/** The status of a file or a hook. It has no state of its own: `stateOf` derives that from the reason. */
export interface Status {
  /** Undefined if the file or hook is up to date. */
  readonly reason: Reason | undefined;
  readonly warnings: readonly (Warning | Reason)[];
  /** The newest revision that the file is known to match, or that the hook has received. */
  readonly appliedRevision: number;
  /** Unix milliseconds of the next attempt; undefined if none is scheduled. */
  readonly retryAt?: number | undefined;
  /** The reason is a problem from before a change that is being tried. */
  readonly triesNewerChange?: boolean;
}

/** All that the status of a file follows from. */
export interface FileFacts {
  /** Why the last reconcile that has finished has left the file behind its keys; undefined if none has. */
  readonly result: Reason | undefined;
  /** Set while the file waits for a reconcile, or is in one, that callers wait for too. */
  readonly pending: Reason | undefined;
  /** True while a reconcile is about to replace `result`. The file then counts as pending. */
  readonly isSuperseded: boolean;
  /** Set if the file on disk was seen to differ from the applied one, or couldn't be read. */
  readonly edit: Reason | undefined;
  /** Why the service doesn't run with the applied content: its reload has failed, or it has to be restarted. */
  readonly reloadFailure: Reason | undefined;
  readonly crash: Reason | undefined;
  /** Set if `isReloadDue` in `loaded.ts` holds. */
  readonly dueReload: Reason | undefined;
}

/** Why a file isn't up to date. Undefined only if it is as desired, on disk, and known to be loaded. */
export function reasonOfFile(facts: FileFacts): Reason | undefined {
  const { result, pending, isSuperseded, edit, reloadFailure, crash, dueReload } = facts;
  if (isSuperseded) return pending ?? APPLYING;
  // The edit has been undone, which the next poll finds.
  if (result?.code === 'Modified' && edit === undefined) return pending ?? APPLYING;
  if (result !== undefined) return withCause(result, reloadFailure);
  const ofService = isNotInEffect(reloadFailure) ? (crash ?? reloadFailure) : (reloadFailure ?? crash);
  return ofService ?? pending ?? edit ?? dueReload;
}

/** Adds that the service doesn't run with the restored file either, for as long as that is so. */
function withCause(reason: Reason, reloadFailure: Reason | undefined): Reason {
  const isRestored = reason.code === 'ServiceRejected' && reason.rolledBack;
  return isRestored && (reloadFailure?.code === 'ServiceFailed' || isNotInEffect(reloadFailure))
    ? { ...reason, cause: reloadFailure }
    : reason;
}

/** Whether a file stays in place, although its service doesn't run with it. */
export function isNotInEffect(reason: Reason | Warning | undefined): reason is NotInEffectReason {
  return reason?.code === 'RestartRequired' || reason?.code === 'NotInEffect';
}
