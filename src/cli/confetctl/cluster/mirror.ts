import { ConfetdError, messageOf } from '../../../base/errors.js';
import { etcdMessage } from '../../../base/etcd-errors.js';
import { backoffMs } from '../../../client/backoff.js';
import type { Client } from '../../../client/client.js';
import { type Clock, sleep } from '../../../io/clock.js';
import type { Random } from '../../../io/random.js';
import type { Event } from '../../../proto/generated/etcd_kv.js';
import type { RequestOp, WatchResponse } from '../../../proto/generated/etcd_rpc.js';
import { deleteOp, putOp } from '../../../proto/operations.js';
import { prefixRange } from '../arguments.js';
import { pagesOf, transactionsOf } from '../keys/bulk.js';
import { isDeletion } from '../leases/session.js';

export interface MirrorOptions {
  readonly source: Client;
  readonly target: Client;
  readonly prefix: Buffer;
  /** Replaces the prefix at the target. */
  readonly newPrefix: Buffer;
  readonly maxTxnOps: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly interrupted: AbortSignal;
  /** A connection failed and the request is being repeated. Called once per outage. */
  readonly lost: (reason: string) => void;
}

/** Copies the keys of a prefix to another cluster, and then each revision in one transaction. */
export class Mirror {
  /** Number of puts and deletions that were copied. */
  copied = 0;
  /** The newest revision of the source that is completely copied; 0 until all keys are. */
  revision = 0;
  readonly #options: MirrorOptions;

  constructor(options: MirrorOptions) {
    this.#options = options;
  }

  /** Runs until it is interrupted. With `startRevision`, copies only changes from that revision on. */
  async run(startRevision: number): Promise<void> {
    const revision = startRevision > 0 ? startRevision - 1 : await this.#copyAll();
    if (this.#options.interrupted.aborted) return;
    this.revision = revision;
    await this.#follow();
  }

  /** Copies all keys as they are at one revision, and returns that revision. */
  async #copyAll(): Promise<number> {
    const { source, prefix } = this.#options;
    const read = (request: Parameters<Client['range']>[0]) => this.#persist(() => source.range(request));
    let revision = 0;
    for await (const page of pagesOf(read, prefixRange(prefix))) {
      revision = page.revision;
      await this.#write(page.kvs.map(({ key, value }) => putOp({ key: this.#renamed(key), value })));
    }
    return revision;
  }

  async #follow(): Promise<void> {
    const { source, prefix, interrupted, lost } = this.#options;
    const options = { ...prefixRange(prefix), startRevision: this.revision + 1 };
    const copy = async ({ events }: WatchResponse): Promise<boolean> => {
      for (const revision of revisionsOf(events)) {
        await this.#write(revision.map((event) => this.#operation(event)));
        if (interrupted.aborted) return true;
        this.revision = revision[0]?.kv?.modRevision ?? this.revision;
      }
      return false;
    };
    const end = await source.watchUntil(options, interrupted, copy, lost);
    if (end !== undefined) throw new ConfetdError('unavailable', end.reason);
  }

  #operation(event: Event): RequestOp {
    const { key = Buffer.alloc(0), value = Buffer.alloc(0) } = event.kv ?? {};
    return isDeletion(event)
      ? deleteOp({ key: this.#renamed(key) })
      : putOp({ key: this.#renamed(key), value });
  }

  #renamed(key: Buffer): Buffer {
    const { prefix, newPrefix } = this.#options;
    return Buffer.concat([newPrefix, key.subarray(prefix.length)]);
  }

  async #write(operations: readonly RequestOp[]): Promise<void> {
    const { target, maxTxnOps, interrupted } = this.#options;
    for (const success of transactionsOf(operations, maxTxnOps, sizeOf)) {
      if (interrupted.aborted) return;
      // Writing the same values again changes nothing, so a transaction may be repeated whose outcome is unknown.
      await this.#persist(() => target.txn({ success }));
      this.copied += success.length;
    }
  }

  /** Repeats a request while a cluster is unavailable. Returns undefined if interrupted. */
  async #persist<Response>(request: () => Promise<Response>): Promise<Response | undefined> {
    const { clock, random, interrupted, lost } = this.#options;
    for (let attempt = 0; !interrupted.aborted; attempt++) {
      try {
        return await request();
      } catch (error) {
        if (!isPassing(error)) throw error;
        if (attempt === 0) lost(messageOf(error));
        await sleep(clock, backoffMs(random, attempt), interrupted);
      }
    }
    return undefined;
  }
}

/** Whether the cluster may accept the same request later. */
function isPassing(error: unknown): boolean {
  return (
    error instanceof ConfetdError &&
    (['unavailable', 'deadline_exceeded'].includes(error.code) ||
      error.message === etcdMessage('tooManyRequests'))
  );
}

/** Groups events by revision, because a revision is copied in one transaction. */
function revisionsOf(events: readonly Event[]): Event[][] {
  const revisions: Event[][] = [];
  for (const event of events) {
    const last = revisions.at(-1);
    if (last?.[0]?.kv?.modRevision === event.kv?.modRevision) last?.push(event);
    else revisions.push([event]);
  }
  return revisions;
}

function sizeOf({ request }: RequestOp): number {
  if (request?.$case === 'requestPut') return request.value.key.length + request.value.value.length;
  return request?.$case === 'requestDeleteRange' ? request.value.key.length : 0;
}
