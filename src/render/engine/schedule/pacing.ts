import { backoffMs } from '../../../lib/index.js';
import type { Clock, Random } from '../../../lib/io/index.js';
import type { PendingReason, ReloadLoop } from '../core/reasons.js';
import type { Due } from '../target/due.js';
import type { Target } from '../target/target.js';
import { isReloadDue } from './owed-reload.js';
import type { Pauses } from './pauses.js';

/**
 * Number of reloads in a row, each caused only by the one before, from which reloads are delayed. The next one also
 * logs a warning.
 */
const MAX_LOOPS = 5;
const FIRST_REST_MS = 2_000;
const MAX_REST_MS = 60_000;
/** A service rests for this long after it has refused its files, and twice as long after each further refusal. */
const FIRST_REFUSAL_REST_MS = 60_000;
const MAX_REFUSAL_REST_MS = 3_600_000;
/**
 * A daemon that is stopping still runs a reload that is due within this time. Later ones stay pending for the next
 * start.
 */
const LAST_MOMENT_MS = 1_000;

/** What determines the time of a reload, apart from its group. */
export interface PacingContext {
  readonly deps: { readonly clock: Clock; readonly random: Random };
  readonly pass: { readonly postponesReloads: boolean };
  /** Without a directory, a pending reload is forgotten when the process ends. */
  readonly states: { readonly directory: string | undefined };
  readonly pauses: Pauses;
  readonly stopping: AbortSignal;
}

/** When the pending reload of a reload group may run. */
export interface ReloadDelay {
  /** Delay until a later pass runs the reload; 0 if this pass runs it. */
  readonly postponedMs: number;
  /** Delay within this pass, which still has the previous files available. */
  readonly restMs: number;
}

/**
 * Limits how soon a reload group may reload again: after `min_reload_interval`, or later if its command triggers
 * itself by changing keys that its files depend on.
 */
export class Pacing {
  /** Start of the last reload, and end of its pass, in terms of Clock.monotonicMs(). */
  #beganAtMs = Number.POSITIVE_INFINITY;
  #endedAtMs = Number.POSITIVE_INFINITY;
  /** Reloads in a row that were caused only by the reload before. One that has other causes too halves the count. */
  #loops = 0;
  /** Causes of the swaps since the last reload: changes made while it ran, and anything else. */
  #hasOwn = false;
  #hasOther = false;
  #keys: readonly string[] = [];
  /** How often in a row the service has refused files that no others can replace, and the end of its rest. */
  #refusals = 0;
  #restEndsAtMs = 0;
  #warning: ReloadLoop | undefined;
  #isNews = false;

  /** A file of the group was swapped, or is about to be. `service` is undefined for a reload command. */
  swapped({ changedFromMs, committedAtMs, first }: Due, service?: string): void {
    const isOwn =
      changedFromMs !== undefined &&
      committedAtMs !== undefined &&
      changedFromMs >= this.#beganAtMs &&
      committedAtMs <= this.#endedAtMs;
    this.#hasOwn ||= isOwn;
    this.#hasOther ||= !isOwn;
    if (isOwn) this.#keys = first;
    if (!this.#isOwn || this.#loops < MAX_LOOPS || this.#warning !== undefined) return;
    this.#warning = { code: 'ReloadLoop', service, keys: this.#keys };
    this.#isNews = true;
  }

  get warning(): ReloadLoop | undefined {
    return this.#warning;
  }

  /** Why a reload is postponed. */
  get reason(): PendingReason {
    return this.#warning ?? { code: 'RateLimited' };
  }

  /** Returns the warning only once. */
  takeWarning(): ReloadLoop | undefined {
    const warning = this.#isNews ? this.#warning : undefined;
    this.#isNews = false;
    return warning;
  }

  /**
   * When files that a service reads may be swapped. What would make it reload too soon waits before the swap, so that
   * there is always a file that the service has taken.
   */
  turnToSwap(
    changed: readonly Target[],
    members: readonly Target[],
    { deps, pass }: PacingContext,
  ): ReloadDelay {
    const { clock, random } = deps;
    const postponedMs = Math.max(this.#loopRestMs(clock), intervalRestMs(members, clock));
    if (pass.postponesReloads && postponedMs > 0) return { postponedMs, restMs: 0 };
    return { postponedMs: 0, restMs: splayOf(changed, random) };
  }

  turn(members: readonly Target[], context: PacingContext): ReloadDelay {
    const { deps, pass, stopping } = context;
    const due = members.filter((target) => isReloadDue(target, context.pauses));
    // Other hosts may receive the same change, but don't share the same retries.
    const splayMs = this.#hasOwn || this.#hasOther ? splayOf(due, deps.random) : 0;
    // A one-shot run has no later pass.
    if (!pass.postponesReloads || due.length === 0) return { postponedMs: 0, restMs: splayMs };
    const loopMs = this.#loopRestMs(deps.clock);
    const refusalMs = this.#restEndsAtMs - deps.clock.monotonicMs();
    // If the reload fails, the previous file is restored, which a later pass no longer has.
    if (due.some(({ resource }) => resource.rollbackOnReloadFailure))
      return { postponedMs: 0, restMs: Math.max(loopMs, splayMs) };
    const postponedMs = Math.max(loopMs, refusalMs, intervalRestMs(members, deps.clock));
    const isLast =
      stopping.aborted && (postponedMs <= LAST_MOMENT_MS || context.states.directory === undefined);
    return postponedMs === 0 || isLast ? { postponedMs: 0, restMs: splayMs } : { postponedMs, restMs: 0 };
  }

  /**
   * Called when the command has run and its pass ends, but before anybody is notified. So changes made in response to
   * the reload come later.
   */
  ran(beganAtMs: number, endedAtMs: number): void {
    if (this.#isOwn) this.#loops++;
    else this.#loops = this.#hasOwn ? Math.floor(this.#loops / 2) : 0;
    if (!this.#hasOwn) this.#warning = undefined;
    this.#hasOwn = false;
    this.#hasOther = false;
    this.#beganAtMs = beganAtMs;
    this.#endedAtMs = endedAtMs;
  }

  /**
   * The service has taken or refused the files that stay in place. Some services end or restart with each attempt, so
   * the same files are only tried again after a rest.
   */
  answered(isRefused: boolean, { deps: { clock } }: Pick<PacingContext, 'deps'>): void {
    this.#refusals = isRefused ? this.#refusals + 1 : 0;
    this.#restEndsAtMs = isRefused ? clock.monotonicMs() + refusalRestMs(this.#refusals) : 0;
  }

  /** Ends the rest after a refusal. */
  endRest(): void {
    this.#restEndsAtMs = 0;
  }

  /** The pending reload was caused only by the previous one. That is rare under constant changes. */
  get #isOwn(): boolean {
    return this.#hasOwn && !this.#hasOther;
  }

  #loopRestMs(clock: Clock): number {
    const slowed = this.#loops + 1 - MAX_LOOPS;
    if (!this.#isOwn || slowed < 0) return 0;
    const restMs = backoffMs(slowed, { initialMs: FIRST_REST_MS, maxMs: MAX_REST_MS });
    return Math.max(0, this.#endedAtMs + restMs - clock.monotonicMs());
  }
}

/** How long a service is left alone after it has refused the same files so many times. */
export function refusalRestMs(times: number): number {
  return backoffMs(times - 1, { initialMs: FIRST_REFUSAL_REST_MS, maxMs: MAX_REFUSAL_REST_MS });
}

function splayOf(due: readonly Target[], random: Random): number {
  const splayMs = Math.max(0, ...due.map(({ resource }) => resource.reloadSplayMs));
  return splayMs === 0 ? 0 : random.float() * splayMs;
}

/**
 * Remaining milliseconds of `min_reload_interval` since the last reload, which is known across restarts. A reload that
 * seems to be in the future is ignored: the wall clock was set back, and might not reach that time for days.
 */
function intervalRestMs(members: Iterable<Target>, clock: Clock): number {
  const nowMs = clock.wallMs();
  let intervalMs = 0;
  let lastAt = 0;
  for (const { resource, state } of members) {
    intervalMs = Math.max(intervalMs, resource.minReloadIntervalMs);
    const at = state.lastReload?.at ?? 0;
    if (at <= nowMs) lastAt = Math.max(lastAt, at);
  }
  return Math.max(0, lastAt + intervalMs - nowMs);
}
