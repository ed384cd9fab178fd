import type { Client } from '../../client/index.js';
import { bytesOf } from '../../lib/text/index.js';
import {
  Compare_CompareResult,
  Compare_CompareTarget,
  PutRequest,
  RangeRequest,
  type RangeResponse,
  type ResponseHeader,
  type TxnRequest,
  type TxnResponse,
} from '../../proto/generated/etcd_rpc.js';

/** A key's value and metadata in the store. */
export interface StoredKey {
  readonly value: Buffer;
  /** 0 if the key has no lease. */
  readonly lease: bigint;
  readonly modRevision: number;
}

/**
 * The store operations that are needed to keep a key alive under a lease. Each call rejects if the store can't be
 * reached in time.
 */
export interface RegistrationStore {
  read(key: string): Promise<StoredKey | undefined>;
  /** Creates a lease. Fails with `failed_precondition` if it exists already. */
  grant(lease: bigint, ttl: number): Promise<void>;
  /** Returns false if there is no such lease. */
  renew(lease: bigint): Promise<boolean>;
  /**
   * Revokes a lease, which deletes its keys, and returns the revision. Fails with `not_found` if there is no such
   * lease.
   */
  revoke(lease: bigint): Promise<number>;
  /**
   * Compare-and-swap: puts the key if it still has the given `modRevision`, where 0 means that it must not exist.
   * Returns false if it has changed. `lease` is 0 for no lease. Fails with `not_found` if there is no such lease.
   */
  put(key: string, value: string, lease: bigint, modRevision: number): Promise<boolean>;
}

/** The subset of etcd's KV and Lease APIs that both a client and this process's own member implement. */
export interface KeysAndLeases {
  range(request: RangeRequest): Promise<RangeResponse>;
  txn(request: TxnRequest): Promise<TxnResponse>;
  leaseGrant(request: { readonly ID: bigint; readonly TTL: number }): Promise<unknown>;
  leaseRevoke(request: { readonly ID: bigint }): Promise<{ readonly header: ResponseHeader | undefined }>;
  /** Renews a lease. Returns a positive number, or 0 if there is no such lease. */
  leaseKeepAlive(id: bigint): Promise<number>;
}

/** Implements a {@link RegistrationStore} with etcd's API. */
export function registrationStore(api: KeysAndLeases): RegistrationStore {
  return {
    async read(key) {
      const { kvs } = await api.range(RangeRequest.fromPartial({ key: bytesOf(key) }));
      return kvs[0];
    },
    async grant(lease, ttl) {
      await api.leaseGrant({ ID: lease, TTL: ttl });
    },
    async renew(lease) {
      return (await api.leaseKeepAlive(lease)) > 0;
    },
    async revoke(lease) {
      return (await api.leaseRevoke({ ID: lease })).header?.revision ?? 0;
    },
    async put(key, value, lease, modRevision) {
      const put = PutRequest.fromPartial({ key: bytesOf(key), value: bytesOf(value), lease });
      const { succeeded } = await api.txn({
        compare: [
          {
            key: put.key,
            rangeEnd: Buffer.alloc(0),
            result: Compare_CompareResult.Equal,
            target: Compare_CompareTarget.Mod,
            targetUnion: { $case: 'modRevision', value: modRevision },
          },
        ],
        success: [{ request: { $case: 'requestPut', value: put } }],
        failure: [],
      });
      return succeeded;
    },
  };
}

/** Adapts the client of a remote cluster. */
export function remoteKeys(client: Client): KeysAndLeases {
  return {
    range: (request) => client.range(request),
    txn: (request) => client.txn(request),
    leaseGrant: (request) => client.leaseGrant(request),
    leaseRevoke: ({ ID }) => client.leaseRevoke(ID),
    leaseKeepAlive: async (id) => {
      const { signal } = new AbortController();
      return (await client.keepAlive({ id, once: true, signal })) === 'renewed' ? 1 : 0;
    },
  };
}
