import { toBytes, withoutReserved } from '../../lib/index.js';
import { RangeRequest } from '../../proto/generated/etcd_rpc.js';
import { keyRanges } from '../../render/backends/index.js';
import { type KeysAndLeases, registrationStore } from '../registration/store.js';
import type { RegistrationStore } from '../registration/types.js';

/** The store's part in rollouts. */
export interface SlotStore extends RegistrationStore {
  /** Reports new values of the keys that begin with `prefix`, from now on. */
  watch(prefix: string, changed: (key: string, value: string) => void): { close(): void };
  /**
   * Whether the subtrees have the same keys at `revision` as at `observedRevision`, where their number is `count`. Fails with
   * `out_of_range` if one of the revisions is compacted.
   */
  hasSameKeys(subtrees: readonly string[], known: KnownKeys, revision: number): Promise<boolean>;
}

export interface KnownKeys {
  readonly observedRevision: number;
  readonly keyCount: number;
}

export function slotStore(api: Pick<SlotStore, 'watch'> & KeysAndLeases): SlotStore {
  return {
    ...registrationStore(api),
    watch: (prefix, changed) => api.watch(prefix, changed),
    async hasSameKeys(subtrees, { observedRevision, keyCount }, revision) {
      const later = Math.max(observedRevision, revision);
      const minModRevision = Math.min(observedRevision, revision) + 1;
      const ranges = keyRanges(subtrees).flatMap(withoutReserved);
      const counts = ranges.map(async ({ key, end }) => {
        const range = { key: toBytes(key), rangeEnd: toBytes(end) };
        const [all, put] = await Promise.all([
          api.range(RangeRequest.fromPartial({ ...range, revision, countOnly: true })),
          api.range(
            RangeRequest.fromPartial({ ...range, revision: later, minModRevision, limit: 1, keysOnly: true }),
          ),
        ]);
        return put.kvs.length > 0 ? Number.NaN : all.count;
      });
      // If no key was put in between, and there are as many, none was deleted either.
      return (await Promise.all(counts)).reduce((sum, one) => sum + one, 0) === keyCount;
    },
  };
}
