import { controlRollout, type RolloutAction, type RolloutStore } from '../../fleet/index.js';
import { decodeUtf8, encodeUtf8 } from '../model/bytes.js';
import { compareAndSwap, readRange } from './kv.js';

const store: RolloutStore = {
  async read(key) {
    const [pair] = (await readRange({ key: encodeUtf8(key), end: '' })).pairs;
    return pair && { value: decodeUtf8(pair.value) ?? '', modRevision: pair.modRevision };
  },
  async put(key, value, _lease, modRevision) {
    const base = modRevision === 0 ? undefined : { modRevision };
    return (await compareAndSwap([{ key: encodeUtf8(key), value: encodeUtf8(value), base }])) === undefined;
  },
};

/** Pauses, resumes or aborts a rollout by updating its record in the store. */
export async function sendRolloutAction(rollout: string, action: RolloutAction): Promise<void> {
  await controlRollout(store, rollout, action);
}
