import { inSubtree, type KeyUpdate, type Mirror } from '../../backends/index.ts';
import type { Outage } from '../key-loss/index.ts';
import type { KeyLookups } from './lists.ts';

/** The keys at one revision, and the expired keys that files keep at that revision. It never changes. */
export interface KeySnapshot {
  readonly keys: Mirror;
  readonly outages: readonly Outage[];
}

/** The keys that the template of a file sees: those of the store, and the expired ones that it keeps. */
export function keysOf(dest: string, { keys, outages }: KeySnapshot): Mirror {
  const retained = outages.filter(({ dests }) => dests.has(dest)).flatMap(({ pairs }) => pairs);
  if (retained.length === 0) return keys;
  const copy = keys.clone();
  const changes = retained.map((pair): KeyUpdate => ({ type: 'put', pair }));
  copy.apply({ revision: keys.revision, changes, committedAtMs: undefined });
  return copy;
}

/**
 * The expired keys that a render has read, or that the item of a file consisted of: their directories and their number.
 * Undefined if there are none.
 */
export function retainedKeys(
  { resource: { dest, absent, prefix, item }, dependencies }: KeyLookups,
  { outages }: KeySnapshot,
): { readonly keys: readonly string[]; readonly count: number } | undefined {
  const isUsed = (key: string): boolean =>
    absent
      ? item !== undefined && inSubtree(prefix + item.key, key)
      : dependencies?.isAffectedBy(key) === true;
  const used = outages.filter(({ dests, pairs }) => dests.has(dest) && pairs.some(({ key }) => isUsed(key)));
  if (used.length === 0) return undefined;
  const names = new Set(used.flatMap(({ pairs }) => pairs.map(({ key }) => key).filter(isUsed)));
  return { keys: used.map(({ directory }) => directory || '/'), count: names.size };
}
