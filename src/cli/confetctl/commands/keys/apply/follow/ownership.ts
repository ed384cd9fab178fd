import { CLAIM_TTL_MS, type KeyLease, type PrefixClaim } from '../../../../../../fleet/index.ts';
import { lacksPermission, messageOf } from '../../../../../../lib/index.ts';
import { type Clock, sleep, unlessAborted, withTimeout } from '../../../../../../lib/io/index.ts';
import { shellQuote } from '../../../../../../lib/text/index.ts';
import type { Compare } from '../../../../../../proto/generated/etcd_rpc.ts';
import { type FollowLog, RecurringProblem } from './log.ts';

const RETRY_MS = 500;
const RELEASE_TIMEOUT_MS = 2_000;
const STORE_WORKS = 'the store works again';

interface OwnershipDeps {
  readonly claim: PrefixClaim;
  readonly lease: KeyLease;
  readonly clock: Clock;
  readonly log: FollowLog;
  readonly sourceWorks: () => boolean;
  /** Called when the keys may differ from the list: after an outage, an expiry or a takeover. */
  readonly onAcquired: () => void;
  /** Called after a warning that the store can't be used. */
  readonly onOutage: () => void;
}

/** Holds the claim of a prefix while the source works, and keeps the lease of the keys alive whatever the source does. */
export class Ownership {
  readonly #prefix: string;
  readonly #deps: OwnershipDeps;
  readonly #outage: RecurringProblem;
  readonly #conflict: RecurringProblem;
  #heldUntilMs = Number.NEGATIVE_INFINITY;
  #interrupt = new AbortController();
  #renewal = Promise.resolve(false);

  constructor(prefix: string, deps: OwnershipDeps) {
    this.#prefix = prefix;
    this.#deps = deps;
    this.#outage = new RecurringProblem(deps.log);
    this.#conflict = new RecurringProblem(deps.log);
  }

  /** The condition that each write must have; undefined while this list sync may not write. */
  get guard(): Compare | undefined {
    return this.#isHeld && this.#deps.sourceWorks() ? this.#deps.claim.guard : undefined;
  }

  /** Acquires or releases the claim without waiting for the next renewal, if the source has begun or ceased to work. */
  sourceChanged(): void {
    if (!this.#isHeld || !this.#deps.sourceWorks()) this.#interrupt.abort();
  }

  get #isHeld(): boolean {
    return this.#deps.clock.monotonicMs() < this.#heldUntilMs;
  }

  /** Renews until the signal aborts. Then leaves the claim to a successor, and the keys for their whole TTL. */
  async keep(intervalMs: number, signal: AbortSignal): Promise<void> {
    const { claim, lease, clock } = this.#deps;
    signal.addEventListener('abort', () => this.#interrupt.abort(), { once: true });
    while (!signal.aborted) {
      this.#interrupt = new AbortController();
      const hasSucceeded = await unlessAborted(this.renew(), signal);
      await sleep(clock, hasSucceeded === true ? intervalMs : RETRY_MS, this.#interrupt.signal);
    }
    await withTimeout(clock, RELEASE_TIMEOUT_MS, Promise.allSettled([lease.renew(), claim.release()]));
  }

  /** Renews once, after a renewal that is under way. Returns false if the store or another list sync is in the way. */
  renew(): Promise<boolean> {
    this.#renewal = this.#renewal.then(() => this.#renewNow());
    return this.#renewal;
  }

  async #renewNow(): Promise<boolean> {
    const { claim, lease, clock, sourceWorks, onAcquired } = this.#deps;
    const startMs = clock.monotonicMs();
    try {
      // The keys must also stay while a restarted list sync waits for its predecessor's claim to expire.
      const isNewLease = await lease.renew();
      if (!sourceWorks()) {
        this.#heldUntilMs = Number.NEGATIVE_INFINITY;
        await claim.release();
        this.#outage.end(STORE_WORKS);
        return true;
      }
      const conflict = await claim.renew();
      const hadOutage = this.#outage.end(STORE_WORKS);
      const wasHeld = this.#isHeld;
      this.#heldUntilMs = conflict === undefined ? startMs + CLAIM_TTL_MS : Number.NEGATIVE_INFINITY;
      if (conflict !== undefined) {
        this.#conflict.report(
          `warning: ${conflict}: this list sync writes nothing until the other one ends, or its source fails. If their sources differ, give each its own --prefix`,
        );
        return false;
      }
      this.#conflict.end(`took over ${this.#prefix}`);
      if (isNewLease || hadOutage || !wasHeld) onAcquired();
      return true;
    } catch (error) {
      const advice = lacksPermission(error)
        ? `; this user needs the role of \`confetctl role add ROLE --deploy ${shellQuote(this.#prefix)}\``
        : '';
      const isNew = this.#outage.report(
        `warning: the store can't be used, and will be tried again: ${messageOf(error)}${advice}`,
      );
      if (isNew) this.#deps.onOutage();
      return false;
    }
  }
}
