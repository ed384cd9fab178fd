import * as rpc from '../src/proto/generated/etcd_rpc.ts';

export const PATHS = {
  put: '/etcdserverpb.KV/Put',
  range: '/etcdserverpb.KV/Range',
  txn: '/etcdserverpb.KV/Txn',
  status: '/etcdserverpb.Maintenance/Status',
  renderStatus: '/confetdpb.Render/Status',
  renderWait: '/confetdpb.Render/Wait',
} as const;

const NOTHING = Buffer.alloc(0);

export function put(key: string, value: Buffer | string): Uint8Array {
  return rpc.PutRequest.encode(putRequest(key, value)).finish();
}

export function range(key: string): Uint8Array {
  return rpc.RangeRequest.encode({ ...rpc.RangeRequest.decode(NOTHING), key: Buffer.from(key) }).finish();
}

/** Counts all keys. */
export function countAll(): Uint8Array {
  return rangeOfAll(true);
}

export function rangeOfAll(countOnly = false): Uint8Array {
  const zero = Buffer.alloc(1);
  return rpc.RangeRequest.encode({
    ...rpc.RangeRequest.decode(NOTHING),
    key: zero,
    rangeEnd: zero,
    countOnly,
  }).finish();
}

/** Keys with their new values; undefined deletes a key. */
export type Writes = readonly (readonly [string, Buffer | string | undefined])[];

export function putAll(writes: Writes): Uint8Array {
  return rpc.TxnRequest.encode({
    compare: [],
    success: writes.map(([key, value]) => ({
      request:
        value === undefined
          ? {
              $case: 'requestDeleteRange',
              value: { key: Buffer.from(key), rangeEnd: NOTHING, prevKv: false },
            }
          : { $case: 'requestPut', value: putRequest(key, value) },
    })),
    failure: [],
  }).finish();
}

function putRequest(key: string, value: Buffer | string): rpc.PutRequest {
  return {
    key: Buffer.from(key),
    value: typeof value === 'string' ? Buffer.from(value) : value,
    lease: 0n,
    prevKv: false,
    ignoreValue: false,
    ignoreLease: false,
  };
}
