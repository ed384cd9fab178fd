import { bytesOf } from '../../lib/text/index.ts';
import type { KeyValue } from '../../proto/generated/etcd_kv.ts';
import { RangeRequest, type RequestOp } from '../../proto/generated/etcd_rpc.ts';
import { deleteOp, modifiedAt, putOp } from '../../proto/index.ts';
import type { Entry, FleetApi } from '../api.ts';

export async function readKey(api: Pick<FleetApi, 'range'>, key: string): Promise<KeyValue | undefined> {
  return (await api.range(RangeRequest.fromPartial({ key: bytesOf(key) }))).kvs[0];
}

/** A key to be written; by default, without a lease. */
type Written = Pick<Entry, 'key' | 'value'> & Partial<Pick<Entry, 'lease'>>;

export function put({ key, value, lease = 0n }: Written): RequestOp {
  return putOp({ key: bytesOf(key), value: bytesOf(value), lease });
}

export function remove(key: string): RequestOp {
  return deleteOp({ key: bytesOf(key) });
}

/**
 * Puts a key if it still has `modRevision`, where 0 means that it must not exist. Returns false if the key has changed.
 * @throws `not_found` if there is no such lease.
 */
export async function compareAndSwap(
  api: Pick<FleetApi, 'txn'>,
  entry: Written,
  modRevision: number,
): Promise<boolean> {
  const compare = [modifiedAt(bytesOf(entry.key), modRevision)];
  return (await api.txn({ compare, success: [put(entry)], failure: [] })).succeeded;
}
