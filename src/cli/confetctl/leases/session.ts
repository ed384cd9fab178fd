import type { Client } from '../../../client/index.js';
import { ConfetdError } from '../../../lib/index.js';
import { unlessAborted } from '../../../lib/io/index.js';
import type { Event, KeyValue } from '../../../proto/generated/etcd_kv.js';
import { Event_EventType } from '../../../proto/generated/etcd_kv.js';
import {
  PutRequest,
  RangeRequest,
  RangeRequest_SortOrder,
  RangeRequest_SortTarget,
  type TxnResponse,
} from '../../../proto/generated/etcd_rpc.js';
import { createdAt, putOp, rangeOp } from '../../../proto/index.js';
import { failure } from '../../exit-error.js';
import { hexId } from '../../output/columns.js';
import { formatElapsed } from '../../progress.js';
import { prefixRange } from '../arguments.js';
import type { Invocation } from '../command.js';

export interface Turn {
  readonly key: Buffer;
  /** The revision at which the turn began. */
  readonly revision: number;
  /**
   * Prints the key, and resolves when the user interrupts the command; rejects if the session expires, because others
   * may then follow.
   */
  readonly hold: () => Promise<void>;
}

export interface SessionOptions {
  /** Name of the lock or election; the keys of its queue are under `NAME/`. */
  readonly name: string;
  /** Value of this session's key. */
  readonly value: string;
  /** Seconds until the others go on if this process dies. */
  readonly ttl: number;
  /** What the status line says that the command waits for. */
  readonly awaited: string;
  /** What is lost when the session expires. */
  readonly expired: string;
}

/**
 * Waits for its turn in a queue as etcd's clients do, and then runs `body`: the key with the lowest create revision
 * holds the lock or leads. It is attached to a lease, which is revoked at the end.
 */
export async function inTurn(
  invocation: Invocation,
  { name, value, ttl, awaited, expired }: SessionOptions,
  body: (turn: Turn) => Promise<void>,
): Promise<void> {
  const printer = await invocation.printer();
  const client = await invocation.client();
  const interrupted = invocation.ports.interruption();
  const { ID: lease } = await client.leaseGrant({ TTL: ttl });
  const session = new AbortController();
  // Rejects if the lease expires; resolves only at the end.
  const gone = client.keepAlive({ id: lease, signal: session.signal }).then((end): undefined => {
    if (end === 'expired') throw failure(expired);
  });
  gone.catch(() => {});
  const progress = invocation.progress();
  progress.show((elapsedMs) => `waiting for ${awaited} for ${formatElapsed(elapsedMs)}`);
  try {
    const prefix = Buffer.from(`${name}/`, 'utf8');
    const key = Buffer.from(`${name}/${hexId(lease)}`, 'utf8');
    const request = PutRequest.fromPartial({ key, value: Buffer.from(value, 'utf8'), lease });
    const revision = await Promise.race([firstInLine(client, prefix, request, interrupted), gone]);
    progress.done();
    // Interrupted while waiting, so it was never this session's turn.
    if (revision === undefined) throw failure('context canceled');
    const hold = async (): Promise<void> => {
      await invocation.print(printer.get(await client.range({ key })));
      await unlessAborted(gone, interrupted);
    };
    await body({ key, revision, hold });
  } finally {
    progress.done();
    session.abort();
    // Revoking the lease deletes the key. If the request fails, the lease expires after its TTL.
    await client.leaseRevoke(lease).catch(() => {});
  }
}

/** Puts the key and waits until it is the oldest of the prefix. Returns undefined if interrupted. */
async function firstInLine(
  client: Client,
  prefix: Buffer,
  put: PutRequest,
  interrupted: AbortSignal,
): Promise<number | undefined> {
  const { key } = put;
  const oldest = rangeOp(oldestOf(prefix));
  const response = await client.txn({
    compare: [createdAt(key, 0)],
    success: [putOp(put), oldest],
    failure: [rangeOp({ key }), oldest],
  });
  const revision = response.header?.revision ?? 0;
  const mine = response.succeeded ? revision : (kvsOf(response, 0)[0]?.createRevision ?? revision);
  const [holder] = kvsOf(response, 1);
  if (holder === undefined || holder.createRevision === mine) return revision;
  const last = await waitForOlder(client, prefix, mine - 1, interrupted);
  if (last === undefined) return undefined;
  const { kvs, header } = await client.range({ key });
  if (kvs.length === 0) throw failure('session is expired');
  return header?.revision ?? last;
}

/**
 * Waits until the prefix has no key created at or before `maxCreateRevision`; returns the revision at which that was
 * the case.
 */
async function waitForOlder(
  client: Client,
  prefix: Buffer,
  maxCreateRevision: number,
  interrupted: AbortSignal,
): Promise<number | undefined> {
  while (!interrupted.aborted) {
    const { kvs, header } = await client.range({
      ...oldestOf(prefix),
      maxCreateRevision,
      sortOrder: RangeRequest_SortOrder.Descend,
    });
    const revision = header?.revision ?? 0;
    const [next] = kvs;
    if (next === undefined) return revision;
    await awaitEvent(client, { key: next.key, startRevision: revision + 1 }, interrupted, isDeletion);
  }
  return undefined;
}

export function isDeletion({ type }: Event): boolean {
  return type === Event_EventType.DELETE;
}

/**
 * Passes the events of a key or range to `isLast` until it returns true. Also resolves when interrupted, and if the
 * start was compacted, so that the caller reads again.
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

/** Reads the key of the prefix with the lowest create revision. */
export function oldestOf(prefix: Buffer): RangeRequest {
  return RangeRequest.fromPartial({
    ...prefixRange(prefix),
    limit: 1,
    sortTarget: RangeRequest_SortTarget.Create,
    sortOrder: RangeRequest_SortOrder.Ascend,
  });
}

function kvsOf({ responses }: TxnResponse, at: number): readonly KeyValue[] {
  const op = responses[at]?.response;
  return op?.$case === 'responseRange' ? op.value.kvs : [];
}
