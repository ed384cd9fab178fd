import { ALL_KEYS, type KeyRange, utf8ToByteString } from '../../lib/index.js';
import { outermost } from './subtree.js';
import type { Subtree } from './source.js';

/**
 * Returns the non-overlapping ranges for some subtrees: for each subtree the key itself, and everything under `key/`.
 */
export function rangesOf(subtrees: readonly Subtree[]): readonly KeyRange[] {
  return outermost(subtrees).flatMap((subtree) => {
    if (subtree === '') return [ALL_KEYS];
    const path = utf8ToByteString(subtree);
    return [
      { key: path, end: '' },
      { key: `${path}/`, end: `${path}${AFTER_SLASH}` },
    ];
  });
}

/** Returns the smallest single range that contains all of the subtrees. */
export function hullOf(subtrees: readonly Subtree[]): KeyRange {
  if (subtrees.includes('')) return ALL_KEYS;
  const paths = subtrees.map(utf8ToByteString);
  const [first = ''] = [...paths].sort();
  // The last subtree needn't have the greatest end: `/a-b` sorts after `/a`, but before `/a0`, the end of `/a`.
  const end = paths.map((path) => `${path}${AFTER_SLASH}`).reduce((a, b) => (a > b ? a : b), '');
  return { key: first, end };
}

/** Whether a key, without being cleaned, is in one of the subtrees, that is, in the ranges of {@link rangesOf}. */
export function selects(subtrees: readonly Subtree[], key: string): boolean {
  return subtrees.some(
    (subtree) =>
      subtree === '' ||
      (key.startsWith(subtree) && (key.length === subtree.length || key[subtree.length] === '/')),
  );
}

/** The byte after the slash: `/a0` is the first key after everything under `/a/`. */
const AFTER_SLASH = '0';
