// Summarizes the lookups of a render, so that a file's record can say which keys the version on disk has read.

import { inSubtree, inSubtrees } from '../../../backends/index.ts';
import { compileGlob } from '../../../lib/index.ts';
import type { Dependencies } from '../../../templates/index.ts';
import type { ReadSet } from '../../model/index.ts';
import type { Selector } from './key-index.ts';

/** More lookups are replaced by the directories that contain them, with at most `MAX_DEPTH` levels. */
const MAX_LOOKUPS = 256;
const MAX_DEPTH = 8;

export function readSetOf(prefix: string, lookups: Dependencies): ReadSet {
  const keys = [...lookups.keys];
  // A directory counts as read if the template has tested that it exists, but not if it was only passed on the way to
  // one of its entries. Otherwise reading `/web/port` would count as reading all of `/web`.
  const tested = [...lookups.foundDirectories].filter((name) => !lookups.records.has(name));
  const trees = [
    ...new Set([...lookups.directories, ...lookups.trees, ...tested, ...(lookups.sources ?? [])]),
  ];
  const escaped = prefix.replace(/[\\*?[]/g, '\\$&');
  const patterns = [...lookups.patterns].map((pattern) => escaped + pattern);
  if (keys.length + trees.length + patterns.length <= MAX_LOOKUPS) return { keys, trees, patterns };
  return { keys: [], trees: ancestorsOf(pathsOfReadSet({ keys, trees, patterns }), MAX_DEPTH), patterns: [] };
}

/** Every key of a read set is one of these paths, or is below one. */
export function pathsOfReadSet({ keys, trees, patterns }: ReadSet): readonly string[] {
  return [...keys, ...trees, ...patterns.map((pattern) => pattern.replace(/\/?[^/]*[\\*?[].*/s, ''))];
}

/** The paths of a file's read sets, limited to its subtrees: a template may ask for keys that it isn't given. */
export function pathsWithin(subtrees: readonly string[], sets: readonly ReadSet[]): string[] {
  const paths = sets
    .flatMap(pathsOfReadSet)
    .flatMap((path) => (inSubtrees(subtrees, path) ? path : subtrees.filter((one) => inSubtree(path, one))));
  return [...new Set(paths)];
}

export function isInReadSet(set: ReadSet | undefined, name: string): boolean {
  if (set === undefined) return false;
  return (
    set.trees.some((tree) => name.startsWith(tree) && (name[tree.length] ?? '/') === '/') ||
    set.patterns.some((pattern) => compileGlob(pattern).matches(name)) ||
    set.keys.includes(name)
  );
}

/** Selects at least the keys of a read set. */
export function selectorOfReadSet({ keys, trees, patterns }: ReadSet): Selector {
  return {
    keys: [...keys, ...trees],
    prefixes: [
      ...trees.map((tree) => `${tree}/`),
      ...patterns.map((pattern) => compileGlob(pattern).literal),
    ],
  };
}

/** Cuts the names off at the greatest depth, up to `depth`, that leaves few enough of them. */
function ancestorsOf(names: readonly string[], depth: number): readonly string[] {
  const levels = new RegExp(`^(?:/[^/]*){0,${depth}}`);
  const ancestors = new Set<string>();
  for (const name of names) {
    ancestors.add(levels.exec(name)?.[0] ?? '');
    if (ancestors.size > MAX_LOOKUPS) return ancestorsOf(names, depth - 1);
  }
  return [...ancestors];
}
