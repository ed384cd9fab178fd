import { toBytes } from '../../lib/index.ts';
import type { KeyValue as RpcKeyValue } from '../../proto/generated/etcd_kv.ts';
import { clientLease } from './ttl-leases.ts';
import type { KeyValue } from './types.ts';

/** Converts a stored pair to the form that clients see. */
export function toRpcKeyValue(kv: KeyValue): RpcKeyValue {
  return {
    key: toBytes(kv.key),
    createRevision: kv.createRevision,
    modRevision: kv.modRevision,
    version: kv.version,
    value: kv.value,
    lease: clientLease(kv.lease),
  };
}
