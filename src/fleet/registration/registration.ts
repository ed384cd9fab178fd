import { backoffMs, codeOf, messageOf } from '../../lib/index.js';
import type { Random } from '../../lib/io/index.js';
import { type Clock, withTimeout } from '../../lib/io/index.js';
import { bytesOf, byteText, wellFormed } from '../../lib/text/index.js';
import { watchHealth } from './health.js';
import type { ProcessLeases } from './process-leases.js';
import type { HealthCheck, RegistrationState, RegistrationStore, StoredKey } from './types.js';

/** What is registered: a key that exists as long as its service is well. */
export interface RegistrationOptions {
  readonly key: string;
  readonly value: string;
  /** Seconds after which the key disappears if this process or its host does. */
  readonly ttl: number;
  /** Without a check, the service counts as well. */
  readonly check: HealthCheck | undefined;
  readonly checkIntervalMs: number;
}

export interface RegistrationPorts {
  readonly store: RegistrationStore;
  readonly leases: ProcessLeases;
  readonly clock: Clock;
  readonly random: Random;
  /** Called when the state has changed, but not when the same fault is only worded differently. */
  readonly onChange?: (state: RegistrationState) => void;
}

const FIRST_RETRY_MS = 100;
const MAX_RETRY_MS = 1_000;
/** How often to look whether a key that belongs to somebody else is free. */
const TAKEN_MS = 1_000;

/**
 * Keeps a key in the store as long as its service is well. The key has a lease, which is renewed after each third of
 * its TTL; the key is read each time, and put again if somebody has deleted it. A lost lease is replaced by a new one.
 * If the store doesn't answer, it is asked again forever, at least once a second.
 */
export class Registration {
  readonly #options: RegistrationOptions;
  readonly #ports: RegistrationPorts;
  readonly #checks = new AbortController();
  /** Whether the key should exist. */
  #isWanted: boolean;
  /** What happens to the key at the end; undefined until then. */
  #end: 'remove' | 'leave' | undefined;
  #lease: bigint | undefined;
  /** Whether the key has been this registration's own at any time. */
  #hasHeld = false;
  /** Whether it may have been put, also if the answer to that was lost. */
  #mayExist = false;
  /** The revision in which the key was removed; 0 if there was none. */
  #removedAt = 0;
  /** What is wrong with the service. */
  #fault = '';
  #state: RegistrationState = { status: 'starting', reason: '' };
  #wake = (): void => undefined;
  readonly #done: Promise<void>;

  constructor(options: RegistrationOptions, ports: RegistrationPorts) {
    this.#options = options;
    this.#ports = ports;
    const { check, checkIntervalMs: intervalMs } = options;
    this.#isWanted = check === undefined;
    if (check !== undefined) {
      const onChange = (fault: string | undefined): void => this.#healthChanged(fault);
      void watchHealth({ check, intervalMs, clock: ports.clock, onChange }, this.#checks.signal);
    }
    this.#done = this.#run();
  }

  get state(): RegistrationState {
    return this.#state;
  }

  /**
   * Removes the key. Resolves with the revision in which this happened, or 0 if there was no key; with undefined if the
   * store doesn't answer within this time, so that the key expires instead.
   */
  async remove(withinMs: number): Promise<number | undefined> {
    return (await this.#finish('remove', withinMs)) ? this.#removedAt : undefined;
  }

  /** Leaves the key of a healthy service in the store for its full TTL, so that a successor can take it over. */
  async leave(withinMs: number): Promise<void> {
    await this.#finish(this.#isWanted ? 'leave' : 'remove', withinMs);
  }

  async #finish(end: 'remove' | 'leave', withinMs: number): Promise<boolean> {
    this.#end ??= end;
    this.#isWanted = false;
    this.#checks.abort();
    this.#wake();
    const isDone = this.#done.then(() => true);
    if (await withTimeout(this.#ports.clock, withinMs, isDone)) return true;
    // Without a lease there is nothing left to do.
    this.#lease = undefined;
    this.#wake();
    return false;
  }

  #healthChanged(fault = ''): void {
    const wasWanted = this.#isWanted;
    this.#fault = fault;
    this.#isWanted = fault === '';
    if (this.#isWanted !== wasWanted) this.#wake();
    else if (this.#lease === undefined) this.#tellFault();
  }

  async #run(): Promise<void> {
    const { random, store } = this.#ports;
    for (let failures = 0; ; ) {
      const isWanted = this.#isWanted;
      let restMs: number;
      try {
        if (this.#end === 'leave') {
          if (this.#lease !== undefined) await store.renew(this.#lease);
          return;
        }
        restMs = isWanted ? await this.#keep() : await this.#remove();
        failures = 0;
      } catch (error) {
        if (this.#end === 'leave') return;
        const reason = messageOf(error);
        if (this.#fault !== '' && this.#lease !== undefined && this.#end === undefined)
          this.#tell({ status: 'removing', reason: `${this.#fault}; ${reason}` });
        else this.#tell({ status: isSilence(error) ? 'unreachable' : 'rejected', reason });
        restMs = backoffMs(failures++, { initialMs: FIRST_RETRY_MS, maxMs: MAX_RETRY_MS }, random);
      }
      if (this.#end !== undefined && this.#lease === undefined) return;
      if (this.#isWanted === isWanted) await this.#rest(restMs);
    }
  }

  /** Renews the lease, and puts the key if it isn't there. Returns when to do this again. */
  async #keep(): Promise<number> {
    const { store, clock, leases } = this.#ports;
    const { key, ttl } = this.#options;
    const startMs = clock.monotonicMs();
    if (this.#lease !== undefined && !(await store.renew(this.#lease))) this.#lease = undefined;
    const stored = await store.read(key);
    if (stored === undefined || stored.lease !== this.#lease) {
      const obstacle = stored && this.#obstacle(stored);
      if (obstacle !== undefined) {
        this.#tell({ status: 'conflict', reason: obstacle });
        return TAKEN_MS;
      }
      // The lease comes first, so that the key never exists without one.
      if (this.#lease === undefined) {
        const lease = leases.next();
        await store.grant(lease, ttl);
        this.#lease = lease;
      }
      if (!this.#isWanted) return 0;
      if (!(await this.#put(this.#lease, stored?.modRevision ?? 0))) return FIRST_RETRY_MS;
    }
    this.#hasHeld = true;
    this.#tell({ status: 'registered', reason: '' });
    return Math.max(0, startMs + (ttl * 1_000) / 3 - clock.monotonicMs());
  }

  async #put(lease: bigint, modRevision: number): Promise<boolean> {
    const { key, value } = this.#options;
    try {
      const isPut = await this.#ports.store.put(key, value, lease, modRevision);
      this.#mayExist ||= isPut;
      return isPut;
    } catch (error) {
      this.#mayExist ||= isSilence(error);
      throw error;
    }
  }

  async #remove(): Promise<number> {
    if (this.#lease !== undefined) {
      try {
        const revision = await this.#ports.store.revoke(this.#lease);
        if (this.#mayExist) this.#removedAt = revision;
      } catch (error) {
        if (codeOf(error) !== 'not_found') throw error;
      }
      this.#lease = undefined;
    }
    if (this.#fault !== '') this.#tellFault();
    return Number.POSITIVE_INFINITY;
  }

  /** Says why the stored key must not be replaced; undefined if it may be. */
  #obstacle({ value, lease }: StoredKey): string | undefined {
    const isSame = value.equals(bytesOf(this.#options.value));
    const text = JSON.stringify(wellFormed(byteText(value)));
    if (lease === 0n) {
      if (isSame) return undefined;
      return `the key has the value ${text} without a lease, so it doesn't belong to a registration: delete it to register this service`;
    }
    const holder = this.#ports.leases.holder(lease);
    // The same address is the same service, whose previous registration may have been on a host that crashed. But two
    // registrations that run at the same time must not take the key from each other forever: the later one keeps it.
    if (holder === undefined || (isSame && !this.#hasHeld)) return undefined;
    return `the key is registered by ${holder}, with the value ${text}`;
  }

  #tellFault(): void {
    this.#tell({ status: this.#hasHeld ? 'unhealthy' : 'starting', reason: this.#fault });
  }

  #tell(state: RegistrationState): void {
    const { status, reason } = this.#state;
    this.#state = state;
    // A fault may be worded differently each time, but another answer of the store is news.
    const isNews = reason === '' || state.status === 'conflict' || state.status === 'rejected';
    if (state.status !== status || (isNews && state.reason !== reason)) this.#ports.onChange?.(state);
  }

  /** Ends early if {@link #wake} is called. */
  #rest(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = ms === Number.POSITIVE_INFINITY ? undefined : this.#ports.clock.schedule(ms, resolve);
      this.#wake = () => {
        timer?.cancel();
        resolve();
      };
    });
  }
}

/** Whether nobody has answered, as opposed to an answer such as "permission denied". */
function isSilence(error: unknown): boolean {
  return ['unavailable', 'deadline_exceeded', 'cancelled'].includes(codeOf(error) ?? '');
}
