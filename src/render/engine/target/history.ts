import { authorText, TRIGGER_TEXT, withoutVolatile } from '../../../lib/text/index.js';
import type { ChangedKey, RenderCause } from '../../../proto/generated/render.js';
import type { Reason } from '../core/reasons.js';
import type { Due, Trigger } from './due.js';

/** The outcome of a pass for one target. */
export type PassOutcome =
  | 'in sync'
  | 'written'
  | 'held'
  | 'failed'
  /** The service has refused these contents. */
  | 'refused'
  /** It would come too soon after the last reload. */
  | 'postponed'
  | 'stopped';

/** One pass and its outcome for one target. */
export interface Pass {
  /** When it ended, in Unix milliseconds. */
  readonly at: number;
  readonly durationMs: number;
  readonly trigger: Trigger;
  /** Of the keys that the file was rendered from; 0 if it wasn't rendered. */
  readonly revision: number;
  readonly outcome: PassOutcome;
  readonly reason: Reason | undefined;
  /** Passes in a row with the same result, of which this is the last. */
  readonly times: number;
  /** The newest of the changes that caused it. */
  readonly cause: ChangedKey | undefined;
}

const MAX_PASSES = 5;

/** The recent history of a target: the last relevant changes, and the last passes. */
export class History {
  /** Undefined if there has been no relevant change since startup. */
  cause: RenderCause | undefined;
  /** The pass that handled the cause. If it failed, its latest retry. */
  caused: Pass | undefined;
  /** Newest first. */
  passes: readonly Pass[] = [];
  /**
   * The changes with which the file began to fail, or the first that it didn't take while it is held. Later changes are
   * often harmless, but don't reach the file either. Undefined if something else was the reason, or the file is fine.
   */
  blamed: RenderCause | undefined;

  /**
   * Says in a log line why the file is rendered: which keys were changed, by whom and when, such as
   * `delete /web/a by alice through m1 at 2026-12-23T03:12:07.120Z`, or what else caused it.
   */
  because({ cause, trigger = 'change' }: Pick<Due, 'cause' | 'trigger'>): string {
    // A retry is about the change that failed before.
    const changes = cause ?? (trigger === 'retry' ? this.cause : undefined);
    if (changes === undefined) return TRIGGER_TEXT[trigger];
    const more = changes.count - changes.keys.length;
    return [...changes.keys.map(changeText), ...(more > 0 ? [`${more} more`] : [])].join(', ');
  }

  /** `blamed`: the changes that the pass has failed to apply, if that is known from something else than the cause. */
  record(pass: Omit<Pass, 'times' | 'cause'>, cause: RenderCause | undefined, blamed = cause): void {
    const [last, ...before] = this.passes;
    if (isSettled(pass)) this.blamed = undefined;
    else if (last === undefined || !hasFailed(last)) this.blamed ??= blamed;
    const same = last !== undefined && isRepetition(last, pass);
    const kept = { ...pass, times: same ? last.times + 1 : 1, cause: cause?.keys[0] };
    this.passes = [kept, ...(same ? before : this.passes)].slice(0, MAX_PASSES);
    if (cause !== undefined) this.cause = cause;
    else if (this.caused === undefined || isSettled(this.caused)) return;
    this.caused = kept;
  }
}

/**
 * Repeated reconciles, and retries with the same error, share one entry: hours of them would displace what happened
 * before.
 */
function isRepetition(last: Pass, next: Omit<Pass, 'times' | 'cause'>): boolean {
  return (
    (next.trigger === 'reconcile' || next.trigger === 'retry') &&
    last.trigger === next.trigger &&
    next.outcome !== 'written' &&
    last.outcome === next.outcome &&
    withoutVolatile(JSON.stringify([last.reason])) === withoutVolatile(JSON.stringify([next.reason]))
  );
}

function isSettled({ outcome }: Pick<Pass, 'outcome'>): boolean {
  return outcome === 'in sync' || outcome === 'written';
}

function hasFailed({ outcome }: Pass): boolean {
  return outcome === 'failed' || outcome === 'refused';
}

function changeText({ key, deleted, changedBy, changedAt }: ChangedKey): string {
  const change = `${deleted ? 'delete' : 'put'} ${key}`;
  if (changedBy === undefined) return change;
  const expiry = changedBy.isInternal && deleted ? ' (lease ended)' : '';
  return `${change} by ${authorText(changedBy)}${expiry} at ${new Date(changedAt).toISOString()}`;
}
