import { type Backoff, backoffMs } from '../../lib/index.ts';
import { type Clock, type Log, type Random, sleep } from '../../lib/io/index.ts';
import { bytesOf } from '../../lib/text/index.ts';
import { modifiedAt } from '../../proto/index.ts';
import { type Entry, type FleetApi, isUnreachable, withPrefix } from '../api.ts';
import { ALIVE_PREFIX, CLAIM_ID_PREFIX, hostKeys } from '../keys.ts';
import { OnDemandLease } from '../leases/lease.ts';
import type { ProcessLeases } from '../leases/process-leases.ts';
import { readRange } from '../records/ranges.ts';
import { compareAndSwap, put, readKey, remove } from '../records/single-key.ts';

export interface NameClaimDeps {
  readonly api: FleetApi;
  readonly leases: ProcessLeases;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

export interface NameClaimListener {
  /** The host has got a name, or has got it again after an interruption. */
  held(): void;
  failed(error: unknown): void;
}

type Holder = Pick<Entry, 'lease' | 'modRevision'> | undefined;

/** Time until a host that has crashed is offline. */
const TTL_MS = 15_000;
const HEARTBEAT_MS = TTL_MS / 3;
/** A key that still exists after this time has been renewed. An election extends all leases. */
const RETURN_WINDOW_MS = 2 * TTL_MS;
const RETURN_POLL_MS = 1_000;
const RETRY_BACKOFF: Backoff = { initialMs: 100, maxMs: 1_000 };
/** After an error such as "permission denied", which takes an operator. */
const REJECTED_RETRY_MS = HEARTBEAT_MS;

/**
 * Maintains a host's `alive` key, which shows that it runs, and reserves its name. If the name is taken, the host holds
 * `NAME~2`, `NAME~3` or the like at once. The key may be the host's own from before a crash, so it returns to its name if
 * that becomes free soon. Later it doesn't, because it would replace the records of a host that has vanished.
 */
export class NameClaim {
  /** The value of the key, by which transactions check that this process still has the name. */
  readonly id: string;
  /** The configured name, which has no suffix. */
  readonly wanted: string;
  readonly #deps: NameClaimDeps;
  #name: string;
  readonly #lease: OnDemandLease;
  /** The earliest time at which the key can expire, by the monotonic clock. */
  #heldUntilMs = Number.NEGATIVE_INFINITY;
  /** Set while the host may return to the wanted name. */
  #returnUntilMs: number | undefined;

  constructor(name: string, deps: NameClaimDeps) {
    this.id = `${CLAIM_ID_PREFIX}${deps.random.uint32()}`;
    this.wanted = this.#name = name;
    this.#deps = deps;
    this.#lease = new OnDemandLease(TTL_MS / 1_000, deps);
  }

  /** The name that the host holds, or tries to get. */
  get name(): string {
    return this.#name;
  }

  get isHeld(): boolean {
    return this.#deps.clock.monotonicMs() < this.#heldUntilMs;
  }

  /** Whether a key may be replaced: one without a lease is a copy, and the process of another one may have exited. */
  isFree(holder: Holder): boolean {
    return (
      holder === undefined || holder.lease === 0n || this.#deps.leases.holder(holder.lease) === undefined
    );
  }

  /** Holds a name until the signal aborts. Never rejects. */
  async run(listener: NameClaimListener, signal: AbortSignal): Promise<void> {
    const { clock, random } = this.#deps;
    for (let failures = 0; !signal.aborted;) {
      const startMs = clock.monotonicMs();
      const before = this.#name;
      let isRejected = false;
      try {
        if (await this.#renewOrClaim()) {
          await this.#returnIfFree();
          const isNew = failures > 0 || !this.isHeld || this.#name !== before;
          this.#heldUntilMs = startMs + TTL_MS;
          failures = 0;
          if (isNew) listener.held();
          const intervalMs = this.#returnUntilMs === undefined ? HEARTBEAT_MS : RETURN_POLL_MS;
          await sleep(clock, startMs + intervalMs - clock.monotonicMs(), signal);
          continue;
        }
      } catch (error) {
        listener.failed(error);
        isRejected = !isUnreachable(error);
      }
      const delayMs = backoffMs(failures++, RETRY_BACKOFF, random);
      await sleep(clock, isRejected ? REJECTED_RETRY_MS : delayMs, signal);
    }
  }

  /** Deletes the key. Call it after `run` has ended. */
  async release(): Promise<void> {
    this.#heldUntilMs = Number.NEGATIVE_INFINITY;
    await this.#lease.revoke();
  }

  /** Returns false if another host was faster. */
  async #renewOrClaim(): Promise<boolean> {
    const { api } = this.#deps;
    await this.#lease.renew();
    let holder: Holder = await readKey(api, ALIVE_PREFIX + this.#name);
    if (holder !== undefined && holder.lease === this.#lease.id) return true;
    this.#heldUntilMs = Number.NEGATIVE_INFINITY;
    if (!this.isFree(holder)) holder = await this.#chooseSuffix();
    const entry = { key: ALIVE_PREFIX + this.#name, value: this.id, lease: await this.#lease.acquire() };
    return await compareAndSwap(api, entry, holder?.modRevision ?? 0);
  }

  /** Switches to the first name with a suffix that is free, and returns its key. */
  async #chooseSuffix(): Promise<Holder> {
    const { api, clock } = this.#deps;
    const prefix = `${this.wanted}~`;
    const entries = await readRange(api, withPrefix(ALIVE_PREFIX + prefix));
    const holders = new Map(entries.map((entry) => [entry.key.slice(ALIVE_PREFIX.length), entry]));
    let number = 2;
    while (!this.isFree(holders.get(prefix + number))) number++;
    if (this.#name === this.wanted) this.#returnUntilMs = clock.monotonicMs() + RETURN_WINDOW_MS;
    this.#name = prefix + number;
    return holders.get(this.#name);
  }

  async #returnIfFree(): Promise<void> {
    const { api, clock, log } = this.#deps;
    if (this.#returnUntilMs === undefined || this.#lease.id === undefined) return;
    const host = this.wanted;
    if (clock.monotonicMs() > this.#returnUntilMs) {
      this.#returnUntilMs = undefined;
      log.warn(
        { host },
        `another confetd reports to the cluster as ${host}, so this one is shown as ${this.#name}: give one of them another --name`,
      );
      return;
    }
    const key = ALIVE_PREFIX + host;
    const holder = await readKey(api, key);
    if (!this.isFree(holder)) return;
    const { succeeded } = await api.txn({
      compare: [modifiedAt(bytesOf(key), holder?.modRevision ?? 0)],
      success: [put({ key, value: this.id, lease: this.#lease.id }), ...hostKeys(this.#name).map(remove)],
      failure: [],
    });
    if (!succeeded) return;
    this.#name = host;
    this.#returnUntilMs = undefined;
  }
}
