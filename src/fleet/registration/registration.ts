import { type Backoff, backoffMs, lacksPermission, messageOf, undefinedFor } from '../../lib/index.ts';
import { type Clock, type Random, withTimeout } from '../../lib/io/index.ts';
import { bytesOf, byteText, wellFormed } from '../../lib/text/index.ts';
import type { KeyValue } from '../../proto/generated/etcd_kv.ts';
import { type FleetApi, isUnreachable } from '../api.ts';
import { OnDemandLease } from '../leases/lease.ts';
import type { ProcessLeases } from '../leases/process-leases.ts';
import { compareAndSwap, readKey } from '../records/single-key.ts';
import { type HealthCheck, watchHealth } from './health.ts';
import { type RegistrationState, roleAdvice } from './state.ts';

/** A key that exists as long as its service is healthy. */
export interface RegistrationOptions {
  readonly key: string;
  readonly value: string;
  /** Seconds after which the key disappears if this process or its host dies. */
  readonly ttl: number;
  /** Without a check, the service counts as healthy. */
  readonly check: HealthCheck | undefined;
  readonly checkIntervalMs: number;
}

export interface RegistrationDeps {
  readonly api: Omit<FleetApi, 'watch'>;
  readonly leases: ProcessLeases;
  readonly clock: Clock;
  readonly random: Random;
  /** Called when the state changes, but not when only the wording of an error does. */
  readonly onChange?: (state: RegistrationState) => void;
}

const RETRY_BACKOFF: Backoff = { initialMs: 100, maxMs: 1_000 };
/** Delay after a put that lost against a concurrent write. */
const CONTENTION_RETRY_MS = 100;
/** How often to check whether a key with another owner has become free. */
const CONFLICT_POLL_MS = 1_000;

/**
 * Keeps a key in the store as long as its service is healthy. The key's lease is renewed after each third of its TTL.
 * The key is read each time, and put again if it has been deleted. A lost lease is replaced by a new one. Failed
 * requests are retried forever, at least once a second.
 */
export class Registration {
  readonly #options: RegistrationOptions;
  readonly #deps: RegistrationDeps;
  readonly #checks = new AbortController();
  /** Whether the key should exist. */
  #isWanted: boolean;
  #isClosed = false;
  readonly #lease: OnDemandLease;
  /** Whether the permission for the key has yet to be tested, because no put is due before the service is healthy. */
  #needsPermissionTest = true;
  /** Whether this registration has ever owned the key. */
  #hasOwnedKey = false;
  /** Whether the key may have been put, even if the response was lost. */
  #mayExist = false;
  /** The revision in which the key was removed; 0 if there was none. */
  #removalRevision = 0;
  /** The error of the health check; '' if the service is healthy. */
  #healthError = '';
  #state: RegistrationState = { status: 'starting', reason: '' };
  #wake = (): void => undefined;
  readonly #done: Promise<void>;

  constructor(options: RegistrationOptions, deps: RegistrationDeps) {
    this.#options = options;
    this.#deps = deps;
    this.#lease = new OnDemandLease(options.ttl, deps);
    const { check, checkIntervalMs: intervalMs } = options;
    this.#isWanted = check === undefined;
    if (check !== undefined) {
      const onChange = (error: string | undefined): void => this.#healthChanged(error);
      void watchHealth({ check, intervalMs, clock: deps.clock, onChange }, this.#checks.signal);
    }
    this.#done = this.#run();
  }

  get state(): RegistrationState {
    return this.#state;
  }

  /**
   * Removes the key. Resolves with the revision of the removal, or 0 if there was no key. Resolves with undefined if
   * the store doesn't respond in time; the key then expires with its lease.
   */
  async remove(timeoutMs: number): Promise<number | undefined> {
    this.#isClosed = true;
    this.#isWanted = false;
    this.#checks.abort();
    this.#wake();
    const isDone = this.#done.then(() => true);
    if (await withTimeout(this.#deps.clock, timeoutMs, isDone)) return this.#removalRevision;
    // Without a lease there is nothing left to do.
    this.#lease.forget();
    this.#wake();
    return undefined;
  }

  #healthChanged(error = ''): void {
    const wasWanted = this.#isWanted;
    this.#healthError = error;
    this.#isWanted = error === '';
    if (this.#isWanted !== wasWanted) this.#wake();
    else if (this.#lease.id === undefined && !this.#needsPermissionTest) this.#setUnhealthy();
  }

  async #run(): Promise<void> {
    const { random } = this.#deps;
    for (let failures = 0; ;) {
      const isWanted = this.#isWanted;
      let delayMs: number;
      try {
        if (this.#needsPermissionTest && !isWanted && !this.#isClosed) await this.#testPermission();
        this.#needsPermissionTest = false;
        delayMs = isWanted ? await this.#keepAlive() : await this.#remove();
        failures = 0;
      } catch (error) {
        const advice = lacksPermission(error) ? `; ${roleAdvice(this.#options.key)}` : '';
        const reason = messageOf(error) + advice;
        if (this.#healthError !== '' && this.#lease.id !== undefined && !this.#isClosed)
          this.#setState({ status: 'removing', reason: `${this.#healthError}; ${reason}` });
        else this.#setState({ status: isUnreachable(error) ? 'unreachable' : 'rejected', reason });
        delayMs = backoffMs(failures++, RETRY_BACKOFF, random);
      }
      if (this.#isClosed && this.#lease.id === undefined) return;
      if (this.#isWanted === isWanted) await this.#sleep(delayMs);
    }
  }

  /** Fails if the store would reject the key. Writes nothing, because no key has the revision that the put requires. */
  async #testPermission(): Promise<void> {
    const { key, value } = this.#options;
    await compareAndSwap(this.#deps.api, { key, value, lease: 0n }, Number.MAX_SAFE_INTEGER).catch(
      (error: unknown) => {
        if (!isUnreachable(error)) throw error;
      },
    );
  }

  /** Renews the lease, and puts the key if it is missing. Returns the delay until the next renewal. */
  async #keepAlive(): Promise<number> {
    const { api, clock } = this.#deps;
    const { key, ttl } = this.#options;
    const startMs = clock.monotonicMs();
    await this.#lease.renew();
    const stored = await readKey(api, key);
    if (stored === undefined || stored.lease !== this.#lease.id) {
      const conflict = stored && this.#findConflict(stored);
      if (conflict !== undefined) {
        this.#setState({ status: 'conflict', reason: conflict });
        return CONFLICT_POLL_MS;
      }
      // The lease comes first, so that the key never exists without one.
      const lease = await this.#lease.acquire();
      if (!this.#isWanted) return 0;
      if (!(await this.#put(lease, stored?.modRevision ?? 0))) return CONTENTION_RETRY_MS;
    }
    this.#hasOwnedKey = true;
    this.#setState({ status: 'registered', reason: '' });
    return Math.max(0, startMs + (ttl * 1_000) / 3 - clock.monotonicMs());
  }

  async #put(lease: bigint, modRevision: number): Promise<boolean> {
    const { key, value } = this.#options;
    try {
      const isPut = await compareAndSwap(this.#deps.api, { key, value, lease }, modRevision);
      this.#mayExist ||= isPut;
      return isPut;
    } catch (error) {
      this.#mayExist ||= isUnreachable(error);
      throw error;
    }
  }

  async #remove(): Promise<number> {
    if (this.#lease.id !== undefined) {
      const revision = await this.#lease.revoke().catch(undefinedFor('not_found'));
      if (revision !== undefined && this.#mayExist) this.#removalRevision = revision;
      this.#lease.forget();
    }
    if (this.#healthError !== '') this.#setUnhealthy();
    return Number.POSITIVE_INFINITY;
  }

  /** Returns why the stored key must not be replaced, or undefined if it may be. */
  #findConflict({ value, lease }: KeyValue): string | undefined {
    const isSame = value.equals(bytesOf(this.#options.value));
    const text = JSON.stringify(wellFormed(byteText(value)));
    if (lease === 0n) {
      if (isSame) return undefined;
      return `the key has the value ${text} without a lease, so it doesn't belong to a registration: delete it to register this service`;
    }
    const holder = this.#deps.leases.holder(lease);
    // An equal value means the same service, whose previous registration may have been on a host that crashed. But two
    // live registrations must not take the key from each other forever, so the later one keeps it.
    if (holder === undefined || (isSame && !this.#hasOwnedKey)) return undefined;
    return `the key is registered by ${holder}, with the value ${text}`;
  }

  #setUnhealthy(): void {
    this.#setState({ status: this.#hasOwnedKey ? 'unhealthy' : 'starting', reason: this.#healthError });
  }

  #setState(state: RegistrationState): void {
    const { status, reason } = this.#state;
    this.#state = state;
    // Errors of checks and connections may be worded differently each time, but a different response of the store
    // matters.
    const isReasonSignificant = reason === '' || state.status === 'conflict' || state.status === 'rejected';
    if (state.status !== status || (isReasonSignificant && state.reason !== reason))
      this.#deps.onChange?.(state);
  }

  /** Sleeps for `ms`, or until {@link #wake} is called. */
  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = ms === Number.POSITIVE_INFINITY ? undefined : this.#deps.clock.schedule(ms, resolve);
      this.#wake = () => {
        timer?.cancel();
        resolve();
      };
    });
  }
}
