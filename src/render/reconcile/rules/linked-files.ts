/** Which files of a reload group have to be applied together, even if only some of them are slow to render. */

import type { Range } from '../../desired/index.ts';
import { DisjointSets } from './disjoint-sets.ts';

export interface LinkedFile {
  /** Files that have one of these names in common are linked, as by their `[[group]]`. */
  readonly names: readonly string[];
  /** The revisions that have changed the file. Files that have one of them in common are linked. */
  readonly transactions: readonly Range[];
}

/** Returns a number for each file, which is the same for those that are linked, also through others. */
export function linkFiles(files: readonly LinkedFile[]): readonly number[] {
  const sets = new DisjointSets<number>();
  const byName = new Map<string, number>();
  for (const [index, { names }] of files.entries())
    for (const name of names) sets.merge(index, byName.getOrInsert(name, index));
  const ranges = files.flatMap(({ transactions }, index) =>
    transactions.map((range) => ({ ...range, index })),
  );
  let last = { to: Number.NEGATIVE_INFINITY, index: 0 };
  for (const range of ranges.sort((a, b) => a.from - b.from)) {
    if (range.from <= last.to) sets.merge(range.index, last.index);
    if (range.to > last.to) last = range;
  }
  return files.map((_, index) => sets.rootOf(index));
}
