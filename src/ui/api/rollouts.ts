import {
  afterAction,
  listRollouts,
  ROLLOUTS_PREFIX,
  type Rollout,
  type RolloutAction,
  type RolloutList,
} from '../../fleet/index.js';
import { isInRange, prefixEnd } from '../../lib/index.js';
import type { RangeResponse } from '../../proto/generated/etcd_rpc.js';
import type { Access } from '../model/access.js';
import { decodeUtf8, encodeUtf8, fromBase64, toBase64 } from '../model/bytes.js';
import { call, toNumber } from './gateway.js';
import { compareAndSwap, rangeRequest } from './kv.js';

/** Reads the rollouts; none if the user may not. */
export async function fetchRollouts(access: Pick<Access, 'readable'> | undefined): Promise<RolloutList> {
  const prefix = encodeUtf8(ROLLOUTS_PREFIX);
  const range = { key: prefix, end: prefixEnd(prefix) };
  if (access?.readable.some((readable) => isInRange(range, readable)) !== true) return listRollouts([]);
  const { kvs = [] } = await call<RangeResponse>('/kv/range', rangeRequest(range));
  return listRollouts(
    kvs.map(({ key, value, lease, mod_revision }) => ({
      key: decodeUtf8(fromBase64(key)) ?? '',
      value: decodeUtf8(fromBase64(value)) ?? '',
      lease: BigInt(lease ?? 0),
      modRevision: toNumber(mod_revision),
    })),
  );
}

/** Pauses, resumes or aborts a rollout. Fails if its record is no longer the one that the page shows. */
export async function sendRolloutAction(rollout: Rollout, action: RolloutAction): Promise<void> {
  const { name, modRevision } = rollout;
  const key = encodeUtf8(ROLLOUTS_PREFIX + name);
  const { header } = await call<RangeResponse>('/kv/range', { key: toBase64(key), count_only: true });
  const store = { clusterId: BigInt(header?.cluster_id ?? 0), revision: toNumber(header?.revision) };
  const value = encodeUtf8(JSON.stringify(afterAction(rollout, action, store)));
  const base = modRevision === 0 ? undefined : { modRevision };
  if ((await compareAndSwap([{ key, value, base }])) !== undefined)
    throw new Error('the rollout has just changed: try again');
}
