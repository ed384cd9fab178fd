import { closestMatch } from '../../lib/text/index.js';
import type { FileVersion, Misspelling } from '../model/index.js';
import { isInReadSet } from './keys/read-set.js';
import { MirrorView } from './keys/view.js';
import { type KeyLookups, unreadDirectories } from './lists.js';

/** Each new name is compared with each lost one, at a cost that grows with the square of their length. */
const MAX_NAMES = 8;
const MAX_NAME_LENGTH = 100;

/**
 * Compares the render of an edited template or resource with the `applied` version. A default hides a misspelled key,
 * but the mistake has two effects: a key that exists is no longer read, and a similar one that doesn't exist is.
 * A misspelled condition around a loop does the same to the directory of a list.
 */
export function misspelledKey(
  { readSet, lists }: FileVersion,
  { resource: { subtrees }, keys, dependencies }: KeyLookups,
): Misspelling | undefined {
  if (readSet === undefined || dependencies === undefined) return undefined;
  const view = new MirrorView(keys, { prefix: '', subtrees });
  const lost = limited(
    [
      ...unreadDirectories(lists, dependencies),
      ...readSet.keys.filter((key) => !dependencies.reads(key)),
    ].filter((name) => view.has(name)),
  );
  if (lost.length === 0) return undefined;
  const missing = [...dependencies.keys, ...dependencies.relative].filter(
    (key) => !view.has(key) && !isInReadSet(readSet, key),
  );
  for (const key of limited(missing)) {
    const intended = closestMatch(key, lost);
    if (intended !== undefined) return { key, intended };
  }
  return undefined;
}

function limited(names: readonly string[]): readonly string[] {
  return names.filter(({ length }) => length <= MAX_NAME_LENGTH).slice(0, MAX_NAMES);
}
