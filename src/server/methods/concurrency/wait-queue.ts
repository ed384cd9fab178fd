import { addAbortListener } from 'node:events';
import {
  type ByteString,
  ConfetdError,
  defer,
  type Thenable,
  toByteString,
  toBytes,
} from '../../../lib/index.ts';
import type { KeyValue } from '../../../proto/generated/etcd_kv.ts';
import {
  type KVService,
  LeaseGrantRequest,
  type LeaseService,
  RangeRequest,
  RangeRequest_SortOrder,
  RangeRequest_SortTarget,
  type RangeResponse,
  type ResponseHeader,
  type TxnRequest,
  type TxnResponse,
} from '../../../proto/generated/etcd_rpc.ts';
import { createdAt, deleteOp, putOp, rangeOp } from '../../../proto/index.ts';
import type { Caller } from '../../../store/auth/index.ts';
import type { MemberService } from '../../../store/index.ts';
import type { KeyRange, WatchBatch, WatchSpec } from '../../../store/mvcc/index.ts';
import type { ServiceMethods } from '../method.ts';

/** The TTL of the lease that is granted to a client without one. */
const LEASE_TTL_S = 60;

/** The methods that locks and elections are built on. They are called, and authorized, on behalf of the client. */
export interface WaitQueueDeps {
  readonly KV: ServiceMethods<typeof KVService>;
  readonly Lease: ServiceMethods<typeof LeaseService>;
  readonly member: Pick<MemberService, 'watch'>;
  /**
   * For each queue, the newest waiter that is blocked on this member. The next client waits for that one without
   * reading the queue, which would delay all other requests when a thousand clients arrive at once.
   */
  readonly newestWaiters: Map<ByteString, Waiter>;
}

/** The key of a client that waits in a queue or is at its head. It exists as long as its lease. */
export interface Waiter {
  readonly key: Buffer;
  /** The revision in which the key was created. */
  readonly revision: number;
  readonly lease: bigint;
  /** The value if the key existed already; undefined if it was created. */
  readonly previous: Buffer | undefined;
  readonly header: ResponseHeader | undefined;
}

/**
 * The queue for a lock or an election: the keys below its name, of which the oldest is first. Clients that use etcd's
 * concurrency package write the same keys, so they and the clients of this service exclude each other.
 */
export class WaitQueue {
  readonly #deps: WaitQueueDeps;
  readonly #caller: Caller;
  readonly #prefix: Buffer;
  readonly #end: Buffer;

  constructor(deps: WaitQueueDeps, name: Buffer, caller: Caller) {
    this.#deps = deps;
    this.#caller = caller;
    const { key, end } = waiterRange(name);
    this.#prefix = toBytes(key);
    this.#end = toBytes(end);
  }

  /** Appends a waiter, or returns the one that the lease already has. For lease 0, grants a new lease. */
  async enqueue(lease: bigint, value: Buffer): Promise<Waiter> {
    const id = lease === 0n ? await this.#grant() : lease;
    const key = Buffer.concat([this.#prefix, Buffer.from(id.toString(16))]);
    const { succeeded, responses, header } = await this.#txn({
      compare: [createdAt(key, 0)],
      success: [putOp({ key, value, lease: id })],
      failure: [rangeOp({ key })],
    });
    const [op] = responses;
    const existing = op?.response?.$case === 'responseRange' ? op.response.value.kvs[0] : undefined;
    const revision = succeeded ? header?.revision : existing?.createRevision;
    return { key, revision: revision ?? 0, lease: id, previous: existing?.value, header };
  }

  /**
   * Resolves when all older waiters are gone, with the header of a response in which this waiter still exists; with
   * undefined if its key has been deleted.
   */
  async waitUntilFirst(waiter: Waiter, signal: AbortSignal): Promise<ResponseHeader | undefined> {
    const { newestWaiters, member } = this.#deps;
    const name = toByteString(this.#prefix);
    const last = newestWaiters.get(name);
    const isNewest = last === undefined || last.revision < waiter.revision;
    if (isNewest) newestWaiters.set(name, waiter);
    try {
      let predecessor =
        isNewest && last !== undefined
          ? deletionWatch(last, last.revision)
          : await this.#predecessorDeletion(waiter);
      if (predecessor === undefined) return waiter.header;
      while (predecessor !== undefined) {
        for await (const _ of watchBatches(member, predecessor, signal)) break;
        predecessor = await this.#predecessorDeletion(waiter);
      }
      const { header, kvs } = await this.#range(RangeRequest.fromPartial({ key: waiter.key }));
      return kvs[0]?.createRevision === waiter.revision ? header : undefined;
    } finally {
      if (newestWaiters.get(name) === waiter) newestWaiters.delete(name);
    }
  }

  /** Deletes the waiter's key, unless it has been deleted or created again. */
  remove({ key, revision }: Pick<Waiter, 'key' | 'revision'>): Promise<TxnResponse> {
    return this.#txn({ compare: [createdAt(key, revision)], success: [deleteOp({ key })], failure: [] });
  }

  /** Like {@link remove}, but ignores failures: the key is then deleted when its lease expires. */
  async abandon(waiter: Waiter): Promise<void> {
    await this.remove(waiter).catch(() => {});
  }

  /** Changes a waiter's value. Returns undefined if the waiter is gone. */
  async setValue(
    { key, revision }: Pick<Waiter, 'key' | 'revision'>,
    value: Buffer,
  ): Promise<ResponseHeader | undefined> {
    const op = putOp({ key, value, ignoreLease: true });
    const compare = [createdAt(key, revision)];
    const { succeeded, header } = await this.#txn({ compare, success: [op], failure: [] });
    return succeeded ? header : undefined;
  }

  /** Reads the oldest waiter: the holder of the lock, or the leader. */
  async first(): Promise<{ readonly header: ResponseHeader | undefined; readonly kv: KeyValue | undefined }> {
    const { header, kvs } = await this.#range(this.#boundaryRequest(RangeRequest_SortOrder.Ascend, 0));
    return { header, kv: kvs[0] };
  }

  /**
   * Returns a watch for the deletion of the previous waiter, or undefined if there is none. Each client watches a
   * different key, so a deletion wakes only one of them.
   */
  async #predecessorDeletion({ revision }: Waiter): Promise<WatchSpec | undefined> {
    // A serializable read is enough: this member has applied this waiter's key, and therefore all older ones.
    const request = {
      ...this.#boundaryRequest(RangeRequest_SortOrder.Descend, revision - 1),
      serializable: true,
    };
    const { header, kvs } = await this.#range(request);
    const [previous] = kvs;
    return previous === undefined ? undefined : deletionWatch(previous, header?.revision ?? 0);
  }

  async #grant(): Promise<bigint> {
    const request = LeaseGrantRequest.fromPartial({ TTL: LEASE_TTL_S });
    return (await withUnknownCode(() => this.#deps.Lease.leaseGrant(request, this.#caller))).ID;
  }

  #range(request: RangeRequest): Promise<RangeResponse> {
    return withUnknownCode(() => this.#deps.KV.range(request, this.#caller));
  }

  #txn(request: TxnRequest): Promise<TxnResponse> {
    return withUnknownCode(() => this.#deps.KV.txn(request, this.#caller));
  }

  /** A request for the oldest or newest waiter created up to a revision; 0 means no limit. */
  #boundaryRequest(sortOrder: RangeRequest_SortOrder, maxCreateRevision: number): RangeRequest {
    return RangeRequest.fromPartial({
      key: this.#prefix,
      rangeEnd: this.#end,
      limit: 1,
      sortOrder,
      sortTarget: RangeRequest_SortTarget.Create,
      maxCreateRevision,
    });
  }
}

/** The range that contains the keys of all waiters for a name. */
export function waiterRange(name: Buffer): KeyRange {
  const key = toByteString(name);
  // '0' is the character after '/'.
  return { key: `${key}/`, end: `${key}0` };
}

/**
 * Changes the code of the call's errors to `unknown`: in etcd, these services are clients of the server, and the errors
 * that they forward lose their codes. `unavailable` is kept, because it makes clients retry.
 */
export async function withUnknownCode<T>(call: () => Thenable<T>): Promise<T> {
  try {
    return await call();
  } catch (error) {
    if (!(error instanceof ConfetdError) || error.code === 'unavailable') throw error;
    throw new ConfetdError('unknown', error.message, { cause: error });
  }
}

/** A watch for the deletion of a key that existed at this revision. */
function deletionWatch({ key }: { readonly key: Buffer }, revision: number): WatchSpec {
  return { key: toByteString(key), end: '', startRevision: revision + 1, noPut: true, noDelete: false };
}

/**
 * Yields the revisions that match a watch. Each one is read on demand, so a slow consumer needs no buffer. Returns if
 * the next revision was compacted, and throws the signal's reason when it is aborted.
 */
export async function* watchBatches(
  member: Pick<MemberService, 'watch'>,
  spec: WatchSpec,
  signal: AbortSignal,
): AsyncGenerator<WatchBatch, void> {
  signal.throwIfAborted();
  let pending: WatchBatch | undefined;
  let compacted = false;
  let wake = (): void => {};
  using _listener = addAbortListener(signal, () => wake());
  const watcher = member.watch(spec, {
    deliver: (batch) => {
      pending = batch;
      wake();
      return false;
    },
    compacted: () => {
      compacted = true;
      wake();
    },
  });
  using _watcher = defer(() => watcher.cancel());
  for (;;) {
    if (pending === undefined && !compacted) {
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
    }
    signal.throwIfAborted();
    if (pending === undefined) return;
    const batch: WatchBatch = pending;
    pending = undefined;
    yield batch;
    watcher.resume();
  }
}
