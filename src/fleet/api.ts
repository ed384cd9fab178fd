import type { Client } from '../client/index.ts';
import {
  type ByteString,
  ConfetdError,
  codeOf,
  lacksPermission,
  prefixEnd,
  toBytes,
  utf8ToByteString,
} from '../lib/index.ts';
import { byteText } from '../lib/text/index.ts';
import { Event_EventType, type KeyValue } from '../proto/generated/etcd_kv.ts';
import type {
  RangeRequest,
  RangeResponse,
  ResponseHeader,
  TxnRequest,
  TxnResponse,
} from '../proto/generated/etcd_rpc.ts';

/** The calls of etcd's API that hosts cooperate through. A client and this process's own member both implement them. */
export interface FleetApi {
  range(request: RangeRequest): Promise<RangeResponse>;
  txn(request: TxnRequest): Promise<TxnResponse>;
  leaseGrant(request: { readonly ID: bigint; readonly TTL: number }): Promise<{ readonly TTL: number }>;
  leaseRevoke(request: { readonly ID: bigint }): Promise<{ readonly header: ResponseHeader | undefined }>;
  /** The request behind `renewLease`. Returns the lease's TTL in seconds, or 0 if there is no such lease. */
  leaseKeepAlive(id: bigint): Promise<number>;
  /** Delivers the changes that follow the read whose response has the header `after`. */
  watch(range: ByteRange, after: ResponseHeader, listener: ChangeListener): { close(): void };
}

/** A range as in etcd's requests. An empty `rangeEnd` selects only the key. */
export interface ByteRange {
  readonly key: Buffer;
  readonly rangeEnd: Buffer;
}

export interface ChangeListener {
  /** Whole revisions, in order. */
  changes(changes: readonly KeyChange[]): void;
  /** The last call: the connection broke, the history was compacted or replaced, or the store rejected the watch. */
  ended(reason: string): void;
}

/** A key of the store, decoded. */
export interface Entry {
  readonly key: string;
  readonly value: string;
  /** 0 if the key has no lease. */
  readonly lease: bigint;
  readonly createRevision: number;
  readonly modRevision: number;
}

export interface KeyChange {
  readonly key: string;
  /** Undefined if the key was deleted. */
  readonly entry: Entry | undefined;
}

export function toEntry({ key, value, lease, createRevision, modRevision }: KeyValue): Entry {
  return { key: byteText(key), value: byteText(value), lease, createRevision, modRevision };
}

/** The keys that begin with a text. */
export function withPrefix(prefix: string): ByteRange {
  const key: ByteString = utf8ToByteString(prefix);
  return { key: toBytes(key), rangeEnd: toBytes(prefixEnd(key)) };
}

export function singleKey(key: string | Buffer): ByteRange {
  return { key: Buffer.from(key), rangeEnd: Buffer.alloc(0) };
}

export function headerOf({ header }: { readonly header: ResponseHeader | undefined }): ResponseHeader {
  if (header === undefined) throw new ConfetdError('unknown', 'the server sent no header');
  return header;
}

/** A remote cluster as the fleet's store. */
export function clientApi(client: Client): FleetApi {
  return {
    range: (request) => client.range(request),
    txn: (request) => client.txn(request),
    leaseGrant: (request) => client.leaseGrant(request),
    leaseRevoke: ({ ID }) => client.leaseRevoke(ID),
    async leaseKeepAlive(id) {
      let ttl = 0;
      await client.keepAlive({
        id,
        once: true,
        signal: new AbortController().signal,
        renewed({ TTL }) {
          ttl = TTL;
        },
      });
      return ttl;
    },
    watch(range, { clusterId, revision, raftTerm }, listener) {
      const handle = client.watch(
        { ...range, startRevision: revision + 1, clusterId, seen: { revision, raftTerm } },
        {
          events({ events }) {
            listener.changes(
              events.flatMap(({ type, kv }) => {
                if (kv === undefined) return [];
                const entry = toEntry(kv);
                return { key: entry.key, entry: type === Event_EventType.PUT ? entry : undefined };
              }),
            );
            return undefined;
          },
          // The watch isn't resumed, because a restored etcd may have reached the same revision with other keys.
          lost(reason) {
            handle.close();
            listener.ended(reason);
          },
          ended: ({ reason }) => listener.ended(reason),
        },
      );
      return handle;
    },
  };
}

/** Whether the request got no response, as opposed to an error such as "permission denied". */
export function isUnreachable(error: unknown): boolean {
  return ['unavailable', 'deadline_exceeded', 'cancelled'].includes(codeOf(error) ?? '');
}

/** Whether the store has permitted a request. Rejects with any other error. */
export async function isPermitted(request: Promise<unknown>): Promise<boolean> {
  try {
    await request;
    return true;
  } catch (error) {
    if (lacksPermission(error)) return false;
    throw error;
  }
}
