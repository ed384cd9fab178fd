import type { Client } from '../../../../client/index.ts';
import { ConfetdError } from '../../../../lib/index.ts';
import { unlessAborted } from '../../../../lib/io/index.ts';
import { type Event, Event_EventType, type KeyValue } from '../../../../proto/generated/etcd_kv.ts';
import {
  PutRequest,
  RangeRequest,
  RangeRequest_SortOrder,
  RangeRequest_SortTarget,
  type TxnResponse,
} from '../../../../proto/generated/etcd_rpc.ts';
import { createdAt, putOp, rangeOp } from '../../../../proto/index.ts';
import { failure } from '../../../exit-error.ts';
import { hexId } from '../../../output/columns.ts';
import { formatElapsed } from '../../../progress.ts';
import { prefixRange } from '../../invocation/arguments.ts';
import type { Invocation } from '../../invocation/command.ts';

export interface HeldLock {
  readonly key: Buffer;
  /** The revision at which the lock was acquired. */
  readonly revision: number;
  /**
   * Prints the key, and resolves when the user interrupts the command; rejects if the session expires, because another
   * client may then acquire the lock.
   */
  readonly holdUntilInterrupted: () => Promise<void>;
}

export interface SessionOptions {
  /** Name of the lock or election; the keys of its queue are under `NAME/`. */
  readonly name: string;
  /** Value of this session's key. */
  readonly value: string;
  /** Seconds until the lock is released if this process dies. */
  readonly ttl: number;
  /** Completes `waiting for …` in the status line. */
  readonly waitingFor: string;
  /** The error message if the session's lease expires. */
  readonly expiryMessage: string;
}

/**
 * Acquires a lock or wins an election, and then runs `body`. As in etcd's `concurrency` package, each contender puts a key
 * under a common prefix, and the key with the lowest create revision wins. The key's lease is revoked afterwards.
 */
export async function withLock(
  invocation: Invocation,
  { name, value, ttl, waitingFor, expiryMessage }: SessionOptions,
  body: (lock: HeldLock) => Promise<void>,
): Promise<void> {
  const printer = await invocation.printer();
  const client = await invocation.client();
  const interrupted = invocation.deps.interruptSignal();
  const { ID: lease } = await client.leaseGrant({ TTL: ttl });
  const session = new AbortController();
  // Rejects if the lease expires; resolves only when the session is closed.
  const leaseExpiry = client.keepAlive({ id: lease, signal: session.signal }).then((end): undefined => {
    if (end === 'expired') throw failure(expiryMessage);
  });
  leaseExpiry.catch(() => {});
  const progress = invocation.progress();
  progress.show((elapsedMs) => `waiting for ${waitingFor} for ${formatElapsed(elapsedMs)}`);
  try {
    const prefix = Buffer.from(`${name}/`, 'utf8');
    const key = Buffer.from(`${name}/${hexId(lease)}`, 'utf8');
    const request = PutRequest.fromPartial({ key, value: Buffer.from(value, 'utf8'), lease });
    const revision = await Promise.race([acquire(client, prefix, request, interrupted), leaseExpiry]);
    progress.done();
    // The user interrupted the command before it acquired the lock.
    if (revision === undefined) throw failure('context canceled');
    const holdUntilInterrupted = async (): Promise<void> => {
      await invocation.print(printer.get(await client.range({ key })));
      await unlessAborted(leaseExpiry, interrupted);
    };
    await body({ key, revision, holdUntilInterrupted });
  } finally {
    progress.done();
    session.abort();
    // Revoking the lease deletes the key. If the request fails, the lease expires after its TTL.
    await client.leaseRevoke(lease).catch(() => {});
  }
}

/** Puts the key and waits until it is the oldest of the prefix. Returns undefined if interrupted. */
async function acquire(
  client: Client,
  prefix: Buffer,
  put: PutRequest,
  interrupted: AbortSignal,
): Promise<number | undefined> {
  const { key } = put;
  const oldest = rangeOp(oldestKeyRequest(prefix));
  const response = await client.txn({
    compare: [createdAt(key, 0)],
    success: [putOp(put), oldest],
    failure: [rangeOp({ key }), oldest],
  });
  const revision = response.header?.revision ?? 0;
  const ownRevision = response.succeeded
    ? revision
    : (rangeResult(response, 0)[0]?.createRevision ?? revision);
  const [holder] = rangeResult(response, 1);
  if (holder === undefined || holder.createRevision === ownRevision) return revision;
  const releaseRevision = await waitForPredecessors(client, prefix, ownRevision - 1, interrupted);
  if (releaseRevision === undefined) return undefined;
  const { kvs, header } = await client.range({ key });
  if (kvs.length === 0) throw failure('session is expired');
  return header?.revision ?? releaseRevision;
}

/**
 * Waits until the prefix has no key created at or before `maxCreateRevision`; returns the revision at which that was
 * the case.
 */
async function waitForPredecessors(
  client: Client,
  prefix: Buffer,
  maxCreateRevision: number,
  interrupted: AbortSignal,
): Promise<number | undefined> {
  while (!interrupted.aborted) {
    const { kvs, header } = await client.range({
      ...oldestKeyRequest(prefix),
      maxCreateRevision,
      sortOrder: RangeRequest_SortOrder.Descend,
    });
    const revision = header?.revision ?? 0;
    const [predecessor] = kvs;
    if (predecessor === undefined) return revision;
    await awaitEvent(client, { key: predecessor.key, startRevision: revision + 1 }, interrupted, isDeletion);
  }
  return undefined;
}

export function isDeletion({ type }: Event): boolean {
  return type === Event_EventType.DELETE;
}

/**
 * Passes the events of a key or range to `isLast` until it returns true. Also resolves when interrupted, and if the
 * start revision was compacted, so that the caller reads again.
 */
export async function awaitEvent(
  client: Client,
  range: { readonly key: Buffer; readonly rangeEnd?: Buffer; readonly startRevision: number },
  interrupted: AbortSignal,
  isLast: (event: Event) => boolean | Promise<boolean>,
): Promise<void> {
  const options = { rangeEnd: Buffer.alloc(0), ...range };
  const end = await client.watchUntil(options, interrupted, async ({ events }) => {
    for (const event of events) if (await isLast(event)) return true;
    return false;
  });
  if (end !== undefined && end.kind !== 'compacted') throw new ConfetdError('unavailable', end.reason);
}

/** Builds the request for the key of the prefix with the lowest create revision. */
export function oldestKeyRequest(prefix: Buffer): RangeRequest {
  return RangeRequest.fromPartial({
    ...prefixRange(prefix),
    limit: 1,
    sortTarget: RangeRequest_SortTarget.Create,
    sortOrder: RangeRequest_SortOrder.Ascend,
  });
}

function rangeResult({ responses }: TxnResponse, index: number): readonly KeyValue[] {
  const op = responses[index]?.response;
  return op?.$case === 'responseRange' ? op.value.kvs : [];
}
