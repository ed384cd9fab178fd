import { CLAIM_TTL_MS, type KeyLease, type PrefixClaim } from '../../../../../fleet/index.js';
import { codeOf, messageOf } from '../../../../../lib/index.js';
import { type Clock, sleep, unlessAborted, withTimeout } from '../../../../../lib/io/index.js';
import { shellQuote } from '../../../../../lib/text/index.js';
import { type FollowLog, Problem } from './log.js';

const RETRY_MS = 500;
const RELEASE_TIMEOUT_MS = 2_000;

interface OwnershipDeps {
  readonly claim: PrefixClaim;
  readonly lease: KeyLease;
  readonly clock: Clock;
  readonly log: FollowLog;
  /** Called when the keys may differ from the list: after an outage, an expiry or a takeover. */
  readonly onAcquired: () => void;
}

/** Keeps the claim of a prefix and the lease of its keys alive, whatever the source and the checks do. */
export class Ownership {
  readonly #prefix: string;
  readonly #deps: OwnershipDeps;
  readonly #outage: Problem;
  readonly #conflict: Problem;
  #heldUntilMs = Number.NEGATIVE_INFINITY;

  constructor(prefix: string, deps: OwnershipDeps) {
    this.#prefix = prefix;
    this.#deps = deps;
    this.#outage = new Problem(deps.log);
    this.#conflict = new Problem(deps.log);
  }

  get isHeld(): boolean {
    return this.#deps.clock.monotonicMs() < this.#heldUntilMs;
  }

  /** Renews until the signal aborts. Then leaves the claim to a successor, and the keys for their whole TTL. */
  async keep(intervalMs: number, signal: AbortSignal): Promise<void> {
    const { claim, lease, clock } = this.#deps;
    for (let isRenewed = this.isHeld; ; isRenewed = (await unlessAborted(this.renew(), signal)) === true) {
      await sleep(clock, isRenewed ? intervalMs : RETRY_MS, signal);
      if (signal.aborted) break;
    }
    await withTimeout(clock, RELEASE_TIMEOUT_MS, Promise.allSettled([lease.renew(), claim.release()]));
  }

  /** Returns whether this follower has the claim. */
  async renew(): Promise<boolean> {
    const { claim, lease, clock, onAcquired } = this.#deps;
    const startMs = clock.monotonicMs();
    try {
      // The keys must also stay while a restarted follower waits for its predecessor's claim to expire.
      const isNewLease = await lease.renew();
      const conflict = await claim.renew();
      const hadOutage = this.#outage.end('the store works again');
      const wasHeld = this.isHeld;
      this.#heldUntilMs = conflict === undefined ? startMs + CLAIM_TTL_MS : Number.NEGATIVE_INFINITY;
      if (conflict !== undefined) {
        this.#conflict.report(
          `warning: ${conflict}: this follower writes nothing until that ends. If their sources differ, give each its own --prefix`,
        );
        return false;
      }
      this.#conflict.end(`took over ${this.#prefix}`);
      if (isNewLease || hadOutage || !wasHeld) onAcquired();
      return true;
    } catch (error) {
      const advice =
        codeOf(error) === 'permission_denied'
          ? `; this user needs the role of \`confetctl role add ROLE --deploy ${shellQuote(this.#prefix)}\``
          : '';
      this.#outage.report(
        `warning: the store can't be used, and will be tried again: ${messageOf(error)}${advice}`,
      );
      return false;
    }
  }
}
