import { type Backoff, backoffMs, ConfetdError, codeOf } from '../../lib/index.ts';
import { sleep } from '../../lib/io/index.ts';
import type { KeyValue } from '../../proto/generated/etcd_kv.ts';
import { RangeRequest, type ResponseHeader } from '../../proto/generated/etcd_rpc.ts';
import { deleteOp, putOp, rangeOp } from '../../proto/index.ts';
import { type ByteRange, headerOf, singleKey, toEntry } from '../api.ts';
import { grantNamed } from '../leases/lease.ts';
import { hasLease, notPutAfter } from '../records/compares.ts';
import { IgnoredRecord, NO_LEASE_REASON } from '../records/parse.ts';
import { aheadOf, slotKey, slotsOf, waitingKey } from './keys.ts';
import type { Session, SessionDeps, SessionLease } from './session.ts';

export interface QueueDeps extends SessionDeps {
  readonly session: Session;
}

export interface QueueRequest {
  /** Names the queue, and ends with a slash. Its keys are below `PREFIXwaiting/` and `PREFIXslots/`. */
  readonly prefix: string;
  /** Waiting entries are admitted in the order of this text's bytes. Several may have the same. */
  readonly order: string;
  /** The value of the entry's key, and then of its slot's. */
  readonly value: string;
  /** The entry is admitted only while fewer slots than this are held. */
  readonly parallel: number;
  /** The TTL of the slot's own lease. The queue doesn't renew it. */
  readonly slotTtlSeconds: number;
  /** How long the entry waits at least, so that hosts which learn of a change a little later can get ahead of it. */
  readonly delayMs?: number;
  /** An entry without a lease was found, and has been deleted. */
  onIgnored?(record: IgnoredRecord): void;
  /** A request or a watch has failed, and is retried. Called with undefined when the store answers again. */
  onError?(error: unknown): void;
}

/** The permission to go ahead. Nobody else takes it away, but a restore of the store can lose it. */
export interface Slot {
  readonly key: string;
  readonly lease: bigint;
  /** `Clock.monotonicMs()` before the lease was requested. It lasts for at least its TTL from then. */
  readonly grantedAtMs: number;
  /** Revokes the lease. Retries until that succeeds, the TTL has passed, or the session is closed. Never rejects. */
  release(): Promise<void>;
}

const BACKOFF: Backoff = { initialMs: 100, maxMs: 5_000 };
/** Below etcd's default limit of 128 operations in a transaction. */
const MAX_DELETIONS = 100;

/**
 * Waits in a queue until it is this entry's turn. Only the first entry watches the slots, and each other one watches its
 * predecessor, so an admission costs the same however many wait. Never rejects.
 * @returns undefined if the signal aborts or the session is closed first; the entry has then left the queue.
 */
export function acquireSlot(
  request: QueueRequest,
  deps: QueueDeps,
  signal: AbortSignal,
): Promise<Slot | undefined> {
  return new QueueEntry(request, deps, signal).run();
}

class QueueEntry {
  readonly #request: QueueRequest;
  readonly #deps: QueueDeps;
  readonly #signal: AbortSignal;
  readonly #key: Buffer;
  readonly #ahead: ByteRange;
  readonly #notBeforeMs: number;
  /** The lease that the key has, or may have. */
  #lease: SessionLease | undefined;
  /** Whether a put of the key has had no answer, so that it may still be applied after the key's deletion. */
  #isPutUnanswered = false;
  #hasFailed = false;

  constructor(request: QueueRequest, deps: QueueDeps, signal: AbortSignal) {
    this.#request = request;
    this.#deps = deps;
    this.#signal = signal;
    this.#key = waitingKey(request.prefix, request.order, deps.leases.next());
    this.#ahead = aheadOf(request.prefix, this.#key);
    this.#notBeforeMs = deps.clock.monotonicMs() + (request.delayMs ?? 0);
  }

  get #isWanted(): boolean {
    return !this.#signal.aborted && !this.#deps.session.closed.aborted;
  }

  async run(): Promise<Slot | undefined> {
    const { clock, random } = this.#deps;
    for (let failures = 0; this.#isWanted;) {
      try {
        const slot = await this.#step();
        if (slot !== undefined && this.#isWanted) return slot;
        await slot?.release();
        failures = 0;
      } catch (error) {
        if (!this.#isWanted) break;
        this.#hasFailed = true;
        this.#request.onError?.(error);
        await sleep(clock, backoffMs(failures++, BACKOFF, random), this.#signal);
      }
    }
    await this.#leave();
    return undefined;
  }

  /** Takes a slot, or waits until that may be possible. */
  async #step(): Promise<Slot | undefined> {
    const { api, session, clock } = this.#deps;
    const { prefix, parallel } = this.#request;
    const lease = await session.lease();
    if (!this.#isWanted) return undefined;
    const { header, predecessor } = await this.#join(lease);
    if (this.#hasFailed) this.#request.onError?.(undefined);
    this.#hasFailed = false;
    const delayMs = this.#notBeforeMs - clock.monotonicMs();
    if (predecessor?.lease === 0n) await this.#deleteUnleased(this.#ahead);
    else if (predecessor !== undefined) await this.#changed(singleKey(predecessor.key), header, lease.ended);
    else if (delayMs > 0) await sleep(clock, delayMs, this.#signal);
    else if (this.#isWanted) {
      const range = slotsOf(prefix);
      const slots = await api.range(RangeRequest.fromPartial(range));
      if (slots.kvs.some((slot) => slot.lease === 0n)) await this.#deleteUnleased(range, slots.kvs);
      else if (slots.kvs.length >= parallel) await this.#changed(range, headerOf(slots), lease.ended);
      else if (this.#isWanted) return await this.#claim(slots.kvs, headerOf(slots).revision);
    }
    return undefined;
  }

  /** Puts the key unless it is there, and finds the entry ahead of it. */
  async #join(lease: SessionLease): Promise<{ header: ResponseHeader; predecessor: KeyValue | undefined }> {
    // Not `keysOnly`, with which etcd 3.7 omits the lease.
    const read = rangeOp({ ...this.#ahead, limit: 1 });
    const wasUnanswered = this.#isPutUnanswered && this.#lease === lease;
    this.#lease = lease;
    this.#isPutUnanswered = true;
    const response = await this.#deps.api.txn({
      compare: [hasLease(singleKey(this.#key), lease.id)],
      success: [read],
      failure: [read, putOp({ key: this.#key, value: Buffer.from(this.#request.value), lease: lease.id })],
    });
    this.#isPutUnanswered = wasUnanswered;
    const first = response.responses[0]?.response;
    if (first?.$case !== 'responseRange') throw new ConfetdError('unknown', 'the server sent no range');
    return { header: headerOf(response), predecessor: first.value.kvs[0] };
  }

  /** Exchanges the key for a free slot, unless another entry has got ahead or has been admitted since `revision`. */
  async #claim(held: readonly KeyValue[], revision: number): Promise<Slot | undefined> {
    const { api, clock } = this.#deps;
    const { prefix, value, slotTtlSeconds } = this.#request;
    const heldKeys = new Set(held.map((slot) => slot.key.toString()));
    let index = 0;
    while (heldKeys.has(slotKey(prefix, index))) index++;
    const key = slotKey(prefix, index);
    const grantedAtMs = clock.monotonicMs();
    const lease = await grantNamed(slotTtlSeconds, this.#deps);
    const slot = { key, lease, grantedAtMs, release: () => this.#revoke(lease) };
    try {
      const { succeeded } = await api.txn({
        compare: [
          notPutAfter(this.#ahead, 0),
          notPutAfter(slotsOf(prefix), revision),
          // This keeps the limit even if a restore has changed the meaning of the revision.
          notPutAfter(singleKey(key), 0),
        ],
        success: [
          deleteOp(singleKey(this.#key)),
          putOp({ key: Buffer.from(key), value: Buffer.from(value), lease }),
        ],
        failure: [],
      });
      if (succeeded) {
        if (this.#isPutUnanswered) this.#lease?.end();
        this.#lease = undefined;
        return slot;
      }
    } catch (error) {
      void slot.release();
      throw error;
    }
    void slot.release();
    return undefined;
  }

  async #revoke(lease: bigint): Promise<void> {
    const { api, clock, random, session } = this.#deps;
    const expiryMs = clock.monotonicMs() + this.#request.slotTtlSeconds * 1_000;
    let failures = 0;
    do {
      try {
        await api.leaseRevoke({ ID: lease });
        return;
      } catch (error) {
        if (codeOf(error) === 'not_found') return;
        await sleep(clock, backoffMs(failures++, BACKOFF, random), session.closed);
      }
    } while (!session.closed.aborted && clock.monotonicMs() < expiryMs);
  }

  /** Resolves at the first change after `header`, or when the entry or its lease ends. Rejects if the watch ends. */
  #changed(range: ByteRange, header: ResponseHeader, leaseEnded: AbortSignal): Promise<void> {
    const signals = [this.#signal, leaseEnded];
    if (signals.some(({ aborted }) => aborted)) return Promise.resolve();
    return new Promise((resolve, reject) => {
      const finish = (): void => {
        watch.close();
        for (const signal of signals) signal.removeEventListener('abort', finish);
        resolve();
      };
      const watch = this.#deps.api.watch(range, header, {
        changes: finish,
        ended(reason) {
          reject(new ConfetdError('unavailable', reason));
          finish();
        },
      });
      for (const signal of signals) signal.addEventListener('abort', finish);
    });
  }

  /** Such keys would never expire, and skipping them would make every step read them all. */
  async #deleteUnleased(range: ByteRange, known?: readonly KeyValue[]): Promise<void> {
    const { api } = this.#deps;
    const request = RangeRequest.fromPartial({ ...range, limit: MAX_DELETIONS });
    const kvs = known ?? (await api.range(request)).kvs;
    const unleased = kvs.filter(({ lease }) => lease === 0n).slice(0, MAX_DELETIONS);
    const keys = unleased.map(({ key }) => singleKey(key));
    const compare = keys.map((key) => hasLease(key, 0n));
    const { succeeded } = await api.txn({ compare, success: keys.map(deleteOp), failure: [] });
    if (!succeeded) return;
    for (const kv of unleased) this.#request.onIgnored?.(new IgnoredRecord(toEntry(kv).key, NO_LEASE_REASON));
  }

  async #leave(): Promise<void> {
    const { api, session } = this.#deps;
    const lease = this.#lease;
    if (lease === undefined || session.closed.aborted) return;
    if (this.#isPutUnanswered) lease.end();
    await api
      .txn({ compare: [], success: [deleteOp(singleKey(this.#key))], failure: [] })
      .catch(() => lease.end());
  }
}
