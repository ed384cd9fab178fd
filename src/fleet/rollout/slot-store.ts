import { toBytes } from '../../lib/index.js';
import type { Clock, Random } from '../../lib/io/index.js';
import { RangeRequest } from '../../proto/generated/etcd_rpc.js';
import { type FleetApi, withPrefix } from '../records/api.js';
import { type FollowListener, follow } from '../records/follow.js';
import type { RegistrationStore } from '../registration/store.js';
import { registrationStore } from '../registration/store.js';
import { readSubtreeRanges } from '../subtree-ranges.js';

/** The store operations that rollouts need. */
export interface SlotStore extends RegistrationStore {
  /** Calls `onChange` for each future put of a key that begins with `prefix`. */
  watch(prefix: string, onChange: (key: string, value: string) => void): { close(): void };
  /**
   * Whether the subtrees have the same keys and values at `revision` as at `known.observedRevision`. Fails with
   * `out_of_range` if either revision is compacted.
   */
  hasSameKeys(subtrees: readonly string[], known: ObservedKeys, revision: number): Promise<boolean>;
}

/** A revision, and the number of keys in the subtrees at that revision. */
export interface ObservedKeys {
  readonly observedRevision: number;
  readonly keyCount: number;
}

export function slotStore(api: FleetApi, clock: Clock, random: Random): SlotStore {
  return {
    ...registrationStore(api),
    watch(prefix, onChange) {
      const stop = new AbortController();
      const update: FollowListener['update'] = (_entries, changes = []) => {
        for (const { key, entry } of changes) if (entry !== undefined) onChange(key, entry.value);
      };
      void follow(withPrefix(prefix), { update }, { api, clock, random }, stop.signal);
      return { close: () => stop.abort() };
    },
    async hasSameKeys(subtrees, { observedRevision, keyCount }, revision) {
      const later = Math.max(observedRevision, revision);
      const minModRevision = Math.min(observedRevision, revision) + 1;
      const counts = await readSubtreeRanges(subtrees, async ({ key, end }) => {
        const range = { key: toBytes(key), rangeEnd: toBytes(end) };
        const [all, modified] = await Promise.all([
          api.range(RangeRequest.fromPartial({ ...range, revision, countOnly: true })),
          api.range(
            RangeRequest.fromPartial({ ...range, revision: later, minModRevision, limit: 1, keysOnly: true }),
          ),
        ]);
        return modified.kvs.length > 0 ? Number.NaN : all.count;
      });
      // If no key was put in between and the counts are equal, none was deleted either.
      return counts.reduce((sum, count) => sum + count, 0) === keyCount;
    },
  };
}
