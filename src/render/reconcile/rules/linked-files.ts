/** Which files of a reload group have to be applied together, even if only some of them are slow to render. */

import type { Range } from '../../desired/index.ts';

export interface LinkedFile {
  /** Files that have one of these names in common are linked, as by their `[[group]]`. */
  readonly names: readonly string[];
  /** The revisions that have changed the file. Files that have one of them in common are linked. */
  readonly transactions: readonly Range[];
}

/** Returns a number for each file, which is the same for those that are linked, also through others. */
export function linkFiles(files: readonly LinkedFile[]): readonly number[] {
  const parents = files.map((_, index) => index);
  const rootOf = (index: number): number => {
    let root = index;
    while (parents[root] !== root) {
      parents[root] = parents[parents[root] as number] as number;
      root = parents[root] as number;
    }
    return root;
  };
  const link = (a: number, b: number): void => {
    parents[rootOf(a)] = rootOf(b);
  };
  const byName = new Map<string, number>();
  for (const [index, { names }] of files.entries())
    for (const name of names) {
      link(index, byName.get(name) ?? index);
      byName.set(name, index);
    }
  const ranges = files.flatMap(({ transactions }, index) =>
    transactions.map((range) => ({ ...range, index })),
  );
  let last = { to: Number.NEGATIVE_INFINITY, index: 0 };
  for (const range of ranges.sort((a, b) => a.from - b.from)) {
    if (range.from <= last.to) link(range.index, last.index);
    if (range.to > last.to) last = range;
  }
  return files.map((_, index) => rootOf(index));
}
