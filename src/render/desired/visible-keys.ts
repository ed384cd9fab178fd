import {
  isRestoredSince,
  type Mirror,
  outermostSubtrees,
  type Pair,
  textPrefix,
} from '../../backends/index.ts';
import type { Resource } from '../confdir/index.ts';
import { hasHistory } from '../key-loss/index.ts';
import type { FileVersion } from '../model/index.ts';

/** Keys are counted for each render, so the count stops here. */
const MAX_COUNTED = 64;

/** The number of keys that a template can see, up to a limit. */
export function keyCountOf(resource: Resource, keys: Mirror): number {
  return firstPairs(resource, keys).length;
}

/** Whether it is certain, without a render, that the template sees the same keys as when it made this version. */
export function hasSameKeys(resource: Resource, version: FileVersion, keys: Mirror): boolean {
  const { origin, revision, keyCount } = version;
  if (keyCount >= MAX_COUNTED || origin !== keys.origin || !hasHistory(origin)) return false;
  if (isRestoredSince(version, keys)) return false;
  const pairs = firstPairs(resource, keys);
  // A deleted key leaves no revision behind, so only the count reveals it.
  return pairs.length === keyCount && pairs.every(({ modRevision }) => modRevision <= revision);
}

function firstPairs({ subtrees }: Resource, keys: Mirror): readonly Pair[] {
  const pairs: Pair[] = [];
  for (const subtree of outermostSubtrees(subtrees)) {
    const root = keys.get(subtree);
    if (root !== undefined) pairs.push(root);
    keys.scan(
      subtree === '' ? '' : (textPrefix(subtree) ?? `${subtree}/`),
      (pair) => pairs.push(pair) < MAX_COUNTED,
    );
  }
  return pairs;
}
