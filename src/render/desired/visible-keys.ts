import { isRestoredSince, type Mirror } from '../../backends/index.ts';
import type { Resource } from '../confdir/index.ts';
import { countKeys, hasHistory } from '../key-loss/index.ts';
import type { FileVersion } from '../model/index.ts';

/** Keys are counted for each render, so the count stops here. */
const MAX_COUNTED = 64;

/** The number of keys that a template can see, up to a limit. */
export function keyCountOf(resource: Resource, keys: Mirror): number {
  return countKeys(keys, resource.subtrees, MAX_COUNTED);
}

/** Whether it is certain, without a render, that the template sees the same keys as when it made this version. */
export function hasSameKeys(resource: Resource, version: FileVersion, keys: Mirror): boolean {
  const { origin, revision, keyCount } = version;
  if (keyCount >= MAX_COUNTED || origin !== keys.origin || !hasHistory(origin)) return false;
  if (isRestoredSince(version, keys)) return false;
  // A deleted key leaves no revision behind, so only the count reveals it.
  if (keyCountOf(resource, keys) !== keyCount) return false;
  return countKeys(keys, resource.subtrees, 1, ({ modRevision }) => modRevision <= revision) === 0;
}
