import type { FleetApi } from '../../../../src/fleet/api.ts';
import { ConfetdError } from '../../../../src/lib/errors.ts';
import { etcdError } from '../../../../src/lib/etcd-errors.ts';
import { type Clock, sleep } from '../../../../src/lib/io/clock.ts';
import type { KeyValue } from '../../../../src/proto/generated/etcd_kv.ts';
import {
  LeaseRevokeResponse,
  type RangeRequest,
  RangeResponse,
  type TxnRequest,
  TxnResponse,
} from '../../../../src/proto/generated/etcd_rpc.ts';

type StoredKey = Pick<KeyValue, 'value' | 'lease' | 'modRevision'>;

interface State {
  readonly keys: Map<string, StoredKey>;
  /** The TTL of each lease, and when it expires. */
  readonly leases: Map<bigint, { readonly ttl: number; readonly expiresAtMs: number }>;
}

/** How long a request takes to time out. */
const TIMEOUT_MS = 2_000;

/** A cluster with etcd's rules for leases, in virtual time. */
export class SimulatedStore implements Omit<FleetApi, 'watch'> {
  readonly #clock: Clock;
  /**
   * `partitioned`: only the registration can't reach the cluster. `no quorum`: no client can, and no lease expires.
   * `responses lost`: requests arrive, but time out. In the last two conditions, some requests are still applied.
   */
  #condition: 'up' | 'partitioned' | 'no quorum' | 'responses lost' = 'up';
  readonly #isApplied: () => boolean;
  #state: State = { keys: new Map(), leases: new Map() };
  #backup: State = { keys: new Map(), leases: new Map() };
  revision = 1;
  /** Names of the requests so far. */
  readonly requests: string[] = [];

  /** `isApplied` decides whether a request that times out is applied. */
  constructor(clock: Clock, isApplied: () => boolean = () => false) {
    this.#clock = clock;
    this.#isApplied = isApplied;
  }

  get condition() {
    return this.#condition;
  }

  set condition(condition) {
    // A new leader extends all leases.
    if (this.#condition === 'no quorum') this.#extendAll();
    this.#condition = condition;
  }

  get(key: string): StoredKey | undefined {
    this.#expire();
    return this.#state.keys.get(key);
  }

  /** Puts a key directly, as an operator would. */
  set(key: string, value: string, lease = 0n): void {
    this.#state.keys.set(key, { value: Buffer.from(value), lease, modRevision: ++this.revision });
  }

  delete(key: string): void {
    if (this.#state.keys.delete(key)) this.revision++;
  }

  addLease(lease: bigint, ttl: number): void {
    this.#state.leases.set(lease, { ttl, expiresAtMs: this.#clock.monotonicMs() + ttl * 1_000 });
  }

  revokeAllLeases(): void {
    for (const lease of [...this.#state.leases.keys()]) this.#deleteLease(lease);
  }

  backUp(): void {
    this.#expire();
    this.#backup = { keys: new Map(this.#state.keys), leases: new Map(this.#state.leases) };
  }

  restore(): void {
    this.#state = { keys: new Map(this.#backup.keys), leases: new Map(this.#backup.leases) };
    this.#extendAll();
    this.revision += 1_000;
  }

  async range({ key }: RangeRequest): Promise<RangeResponse> {
    const stored = await this.#request('read', () => this.#state.keys.get(key.toString()));
    return RangeResponse.fromPartial({ kvs: stored === undefined ? [] : [stored] });
  }

  leaseGrant({ ID, TTL }: { ID: bigint; TTL: number }): Promise<{ TTL: number }> {
    return this.#request('grant', () => {
      if (this.#state.leases.has(ID)) throw etcdError('leaseExists');
      this.addLease(ID, TTL);
      return { TTL };
    });
  }

  leaseKeepAlive(lease: bigint): Promise<number> {
    return this.#request('renew', () => {
      const found = this.#state.leases.get(lease);
      if (found !== undefined) this.addLease(lease, found.ttl);
      return found?.ttl ?? 0;
    });
  }

  leaseRevoke({ ID }: { ID: bigint }): Promise<LeaseRevokeResponse> {
    return this.#request('revoke', () => {
      if (!this.#state.leases.has(ID)) throw etcdError('leaseNotFound');
      this.#deleteLease(ID);
      return LeaseRevokeResponse.fromPartial({ header: { revision: this.revision } });
    });
  }

  /** Supports only the compare-and-swap of one key. */
  async txn({ compare, success }: TxnRequest): Promise<TxnResponse> {
    const [expected, put] = [compare[0]?.targetUnion, success[0]?.request];
    if (expected?.$case !== 'modRevision' || put?.$case !== 'requestPut') throw new Error('not supported');
    const { key, value, lease } = put.value;
    const succeeded = await this.#request('put', () => {
      if ((this.#state.keys.get(key.toString())?.modRevision ?? 0) !== expected.value) return false;
      if (lease !== 0n && !this.#state.leases.has(lease)) throw etcdError('leaseNotFound');
      this.set(key.toString(), value.toString(), lease);
      return true;
    });
    return TxnResponse.fromPartial({ succeeded });
  }

  async #request<Result>(name: string, apply: () => Result): Promise<Result> {
    this.requests.push(name);
    await sleep(this.#clock, 5);
    if (this.#condition === 'up') {
      this.#expire();
      return apply();
    }
    if (this.#condition !== 'partitioned' && this.#isApplied()) {
      this.#expire();
      try {
        apply();
      } catch {
        // The error response is lost too.
      }
    }
    await sleep(this.#clock, TIMEOUT_MS);
    throw new ConfetdError('deadline_exceeded', '10.0.0.1:2379 did not respond within 2s');
  }

  #extendAll(): void {
    for (const [lease, { ttl }] of this.#state.leases) this.addLease(lease, ttl);
  }

  #expire(): void {
    if (this.#condition === 'no quorum') return;
    const nowMs = this.#clock.monotonicMs();
    for (const [lease, { expiresAtMs }] of [...this.#state.leases])
      if (expiresAtMs <= nowMs) this.#deleteLease(lease);
  }

  #deleteLease(lease: bigint): void {
    this.#state.leases.delete(lease);
    for (const [key, stored] of [...this.#state.keys]) if (stored.lease === lease) this.delete(key);
  }
}
