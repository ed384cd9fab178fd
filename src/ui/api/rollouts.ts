import { controlRollout, type RolloutAction, type RolloutStore } from '../../fleet/index.js';
import { decoded, encoded } from '../model/bytes.js';
import { rangeOf } from './messages.js';
import { write } from './write.js';

const store: RolloutStore = {
  async read(key) {
    const [pair] = (await rangeOf({ key: encoded(key), end: '' })).pairs;
    return pair && { value: decoded(pair.value) ?? '', modRevision: pair.modRevision };
  },
  async put(key, value, _lease, modRevision) {
    const known = modRevision === 0 ? undefined : { modRevision };
    return (await write([{ key: encoded(key), value: encoded(value), known }])) === undefined;
  },
};

export async function order(rollout: string, what: RolloutAction): Promise<void> {
  await controlRollout(store, rollout, what);
}
