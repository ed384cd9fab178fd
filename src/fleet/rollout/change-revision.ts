import { codeOf, toBytes } from '../../lib/index.ts';
import { RangeRequest } from '../../proto/generated/etcd_rpc.ts';
import type { SlotRequest } from '../../render/index.ts';
import type { FleetApi } from '../api.ts';
import { readSubtreeRanges } from '../subtree-ranges.ts';

type ObservedKeys = Pick<
  SlotRequest,
  'revision' | 'observedRevision' | 'watchedSince' | 'subtrees' | 'keyCount'
>;

/**
 * Compares a host's keys with those of the rollout's revision. Resolves with that revision if they are the same, with a
 * higher one at which the store has the host's keys if those are newer, and with undefined if they are older.
 * `storeRevision` is the store's newest.
 */
export async function changeRevision(
  api: Pick<FleetApi, 'range'>,
  keys: ObservedKeys,
  rolloutRevision: number,
  storeRevision: number,
): Promise<number | undefined> {
  const { revision, observedRevision, watchedSince } = keys;
  // The store was restored, which the host has yet to notice.
  if (observedRevision > storeRevision) return undefined;
  // A key may have been deleted after the newest change that the host knows of.
  if (revision > rolloutRevision || rolloutRevision === 0)
    return watchedSince <= revision ? revision : observedRevision;
  // The host has received all changes since then, and none of them affects the files.
  if (watchedSince <= rolloutRevision && rolloutRevision <= observedRevision) return rolloutRevision;
  const isBehind = observedRevision < rolloutRevision;
  try {
    if (await hasSameKeys(api, keys, rolloutRevision)) return rolloutRevision;
  } catch (error) {
    if (codeOf(error) !== 'out_of_range') throw error;
    // The rollout's revision is compacted.
    if (isBehind && (await hasSameKeys(api, keys, storeRevision))) return storeRevision;
  }
  return isBehind ? undefined : observedRevision;
}

/** Whether the subtrees have the same keys and values at `revision` as at the observed one. */
async function hasSameKeys(
  api: Pick<FleetApi, 'range'>,
  { subtrees, observedRevision, keyCount }: ObservedKeys,
  revision: number,
): Promise<boolean> {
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
}
