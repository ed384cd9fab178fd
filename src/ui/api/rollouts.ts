import {
  afterAction,
  listRollouts,
  ROLLOUTS_PREFIX,
  type Rollout,
  type RolloutAction,
} from '../../fleet/index.ts';
import type { RangeResponse } from '../../proto/generated/etcd_rpc.ts';
import { decodeUtf8, encodeUtf8, fromBase64, toBase64 } from './bytes.ts';
import { call, RpcError, serverTime, toNumber } from './gateway.ts';
import { compareAndSwap } from './kv.ts';
import { pageAuthor } from './session.ts';

/** Pauses, resumes or aborts a rollout. Fails if its record is no longer the one that the page shows. */
export async function sendRolloutAction(rollout: Rollout, action: RolloutAction): Promise<void> {
  const { name, modRevision } = rollout;
  const key = encodeUtf8(ROLLOUTS_PREFIX + name);
  const { header, kvs } = await call<RangeResponse>('/kv/range', { key: toBase64(key) });
  // The page's own copy may have the private text of a halt, which must not get into the record.
  const text = decodeUtf8(fromBase64(kvs?.[0]?.value ?? '')) ?? '';
  const [stored = rollout] = listRollouts([
    { key: ROLLOUTS_PREFIX + name, value: text, lease: 0n, modRevision },
  ]).rollouts;
  const store = { clusterId: BigInt(header?.cluster_id ?? 0), revision: toNumber(header?.revision) };
  const origin = { author: pageAuthor(), at: serverTime() };
  const value = encodeUtf8(JSON.stringify(afterAction(stored, action, store, origin)));
  const base = modRevision === 0 ? undefined : { modRevision };
  if ((await compareAndSwap([{ key, value, base }])).current !== undefined)
    throw new RpcError('cancelled', 'the rollout has just changed: try again');
}
