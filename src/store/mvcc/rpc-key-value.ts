import { toBytes } from '../../lib/index.js';
import type { KeyValue as RpcKeyValue } from '../../proto/generated/etcd_kv.js';
import { clientLease } from './ttl-leases.js';
import type { KeyValue } from './types.js';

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
