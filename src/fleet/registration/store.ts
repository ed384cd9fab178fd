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
import type { RegistrationStore } from './types.js';

/** The calls of etcd's API that a registration needs. Both a client and this process's own member have them. */
export interface KeysAndLeases {
  range(request: RangeRequest): Promise<RangeResponse>;
  txn(request: TxnRequest): Promise<TxnResponse>;
  leaseGrant(request: { readonly ID: bigint; readonly TTL: number }): Promise<unknown>;
  leaseRevoke(request: { readonly ID: bigint }): Promise<{ readonly header: ResponseHeader | undefined }>;
  /** Returns 0 if there is no such lease. */
  leaseKeepAlive(id: bigint): Promise<number>;
}

/** A store with etcd's API. */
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

/** A remote cluster. */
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
