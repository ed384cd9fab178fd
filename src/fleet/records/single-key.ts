import { bytesOf } from '../../lib/text/index.ts';
import type { KeyValue } from '../../proto/generated/etcd_kv.ts';
import { RangeRequest } from '../../proto/generated/etcd_rpc.ts';
import { modifiedAt, putOp } from '../../proto/index.ts';
import type { Entry, FleetApi } from '../api.ts';

export async function readKey(api: Pick<FleetApi, 'range'>, key: string): Promise<KeyValue | undefined> {
  return (await api.range(RangeRequest.fromPartial({ key: bytesOf(key) }))).kvs[0];
}

/**
 * Puts a key if it still has `modRevision`, where 0 means that it must not exist. Returns false if the key has changed.
 * @throws `not_found` if there is no such lease.
 */
export async function compareAndSwap(
  api: Pick<FleetApi, 'txn'>,
  { key, value, lease }: Pick<Entry, 'key' | 'value' | 'lease'>,
  modRevision: number,
): Promise<boolean> {
  const { succeeded } = await api.txn({
    compare: [modifiedAt(bytesOf(key), modRevision)],
    success: [putOp({ key: bytesOf(key), value: bytesOf(value), lease })],
    failure: [],
  });
  return succeeded;
}
