import type { Thenable } from '../../../lib/index.js';
import { type ByteString, ConfetdError, toByteString, toBytes } from '../../../lib/index.js';
import type { KeyValue } from '../../../proto/generated/etcd_kv.js';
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
} from '../../../proto/generated/etcd_rpc.js';
import { createdAt, deleteOp, putOp, rangeOp } from '../../../proto/index.js';
import type { Caller } from '../../../store/auth/index.js';
import type { MemberService } from '../../../store/index.js';
import type { KeyRange, WatchBatch, WatchSpec } from '../../../store/mvcc/index.js';
import type { ServiceMethods } from '../method.js';

/** The TTL of the lease that is granted to a client without one; seconds. */
const LEASE_TTL = 60;

/** What the services for locks and elections are built on. Their calls are made, and checked, as calls of the client. */
export interface QueueParts {
  readonly KV: ServiceMethods<typeof KVService>;
  readonly Lease: ServiceMethods<typeof LeaseService>;
  readonly member: Pick<MemberService, 'watch'>;
  /**
   * The newest place in each queue of those that wait on this member. The next client waits for it without reading the
   * queue, which would delay everything else when a thousand clients come at once.
   */
  readonly newest: Map<ByteString, Place>;
}

/** The key of a client that waits in a queue or is at its head. It exists as long as its lease. */
export interface Place {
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
export class Queue {
  readonly #parts: QueueParts;
  readonly #caller: Caller;
  readonly #prefix: Buffer;
  readonly #end: Buffer;

  constructor(parts: QueueParts, name: Buffer, caller: Caller) {
    this.#parts = parts;
    this.#caller = caller;
    const { key, end } = placesOf(name);
    this.#prefix = toBytes(key);
    this.#end = toBytes(end);
  }

  /** Takes the last place, or returns the one that the lease has already. A lease of 0 means a new one. */
  async enter(lease: bigint, value: Buffer): Promise<Place> {
    const id = lease === 0n ? await this.#grant() : lease;
    const key = Buffer.concat([this.#prefix, Buffer.from(id.toString(16))]);
    const { succeeded, responses, header } = await this.#txn({
      compare: [createdAt(key, 0)],
      success: [putOp({ key, value, lease: id })],
      failure: [rangeOp({ key })],
    });
    const [found] = responses;
    const existing = found?.response?.$case === 'responseRange' ? found.response.value.kvs[0] : undefined;
    const revision = succeeded ? header?.revision : existing?.createRevision;
    return { key, revision: revision ?? 0, lease: id, previous: existing?.value, header };
  }

  /**
   * Resolves when every older place is gone, with the header of a response in which the place still exists; undefined
   * if there is none.
   */
  async untilFirst(place: Place, signal: AbortSignal): Promise<ResponseHeader | undefined> {
    const { newest, member } = this.#parts;
    const name = toByteString(this.#prefix);
    const last = newest.get(name);
    const isNewest = last === undefined || last.revision < place.revision;
    if (isNewest) newest.set(name, place);
    try {
      let before =
        isNewest && last !== undefined ? endOf(last, last.revision) : await this.#endOfPrevious(place);
      if (before === undefined) return place.header;
      while (before !== undefined) {
        for await (const _ of changes(member, before, signal)) break;
        before = await this.#endOfPrevious(place);
      }
      const { header, kvs } = await this.#range(RangeRequest.fromPartial({ key: place.key }));
      return kvs[0]?.createRevision === place.revision ? header : undefined;
    } finally {
      if (newest.get(name) === place) newest.delete(name);
    }
  }

  /** Deletes the place, unless it is gone or the lease has got another one. */
  leave({ key, revision }: Pick<Place, 'key' | 'revision'>): Promise<TxnResponse> {
    return this.#txn({ compare: [createdAt(key, revision)], success: [deleteOp({ key })], failure: [] });
  }

  /** Like {@link leave}, for a client that won't hear of it. If this fails, the place ends with its lease. */
  async giveUp(place: Place): Promise<void> {
    await this.leave(place).catch(() => {});
  }

  /** Changes the value of a place. Returns undefined if the place is gone. */
  async change(
    { key, revision }: Pick<Place, 'key' | 'revision'>,
    value: Buffer,
  ): Promise<ResponseHeader | undefined> {
    const op = putOp({ key, value, ignoreLease: true });
    const compare = [createdAt(key, revision)];
    const { succeeded, header } = await this.#txn({ compare, success: [op], failure: [] });
    return succeeded ? header : undefined;
  }

  /** The oldest place. */
  async first(): Promise<{ readonly header: ResponseHeader | undefined; readonly kv: KeyValue | undefined }> {
    const { header, kvs } = await this.#range(this.#edge(RangeRequest_SortOrder.Ascend, 0));
    return { header, kv: kvs[0] };
  }

  /**
   * A watch for the deletion of the place before this one; undefined if this is the first one. Each client waits for
   * another key, so a deletion wakes only one of them.
   */
  async #endOfPrevious({ revision }: Place): Promise<WatchSpec | undefined> {
    // This member has applied the place, so it has applied all older ones.
    const request = { ...this.#edge(RangeRequest_SortOrder.Descend, revision - 1), serializable: true };
    const { header, kvs } = await this.#range(request);
    const [previous] = kvs;
    return previous === undefined ? undefined : endOf(previous, header?.revision ?? 0);
  }

  async #grant(): Promise<bigint> {
    const request = LeaseGrantRequest.fromPartial({ TTL: LEASE_TTL });
    return (await passedOn(() => this.#parts.Lease.leaseGrant(request, this.#caller))).ID;
  }

  #range(request: RangeRequest): Promise<RangeResponse> {
    return passedOn(() => this.#parts.KV.range(request, this.#caller));
  }

  #txn(request: TxnRequest): Promise<TxnResponse> {
    return passedOn(() => this.#parts.KV.txn(request, this.#caller));
  }

  /** The oldest or newest place of those created up to a revision; 0 for no limit. */
  #edge(sortOrder: RangeRequest_SortOrder, maxCreateRevision: number): RangeRequest {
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

/** The keys of the places in the queue of a name. */
export function placesOf(name: Buffer): KeyRange {
  const key = toByteString(name);
  // '0' is the character after '/'.
  return { key: `${key}/`, end: `${key}0` };
}

/**
 * In etcd, these services are clients of the server, and the errors that they pass on have lost their codes. Here
 * `unavailable` keeps its code, because it tells clients to try again.
 */
export async function passedOn<T>(call: () => Thenable<T>): Promise<T> {
  try {
    return await call();
  } catch (error) {
    if (!(error instanceof ConfetdError) || error.code === 'unavailable') throw error;
    throw new ConfetdError('unknown', error.message, { cause: error });
  }
}

/** A watch for the deletion of a key that existed at this revision. */
function endOf({ key }: { readonly key: Buffer }, revision: number): WatchSpec {
  return { key: toByteString(key), end: '', startRevision: revision + 1, noPut: true, noDelete: false };
}

/**
 * The revisions that a watch finds. Each one is read when the caller asks for it, so a slow caller needs no queue. Ends
 * if the next one was compacted, and throws the signal's reason when it is aborted.
 */
export async function* changes(
  member: Pick<MemberService, 'watch'>,
  spec: WatchSpec,
  signal: AbortSignal,
): AsyncGenerator<WatchBatch, void> {
  signal.throwIfAborted();
  let found: WatchBatch | undefined;
  let compacted = false;
  let wake = (): void => {};
  const awake = (): void => wake();
  signal.addEventListener('abort', awake);
  const watcher = member.watch(spec, {
    deliver: (batch) => {
      found = batch;
      wake();
      return false;
    },
    compacted: () => {
      compacted = true;
      wake();
    },
  });
  try {
    for (;;) {
      if (found === undefined && !compacted) {
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      }
      signal.throwIfAborted();
      if (found === undefined) return;
      const batch: WatchBatch = found;
      found = undefined;
      yield batch;
      watcher.resume();
    }
  } finally {
    signal.removeEventListener('abort', awake);
    watcher.cancel();
  }
}
