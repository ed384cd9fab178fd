// A function such as `merge` needs a directory's keys as a map. Making that copy uses no key: only what the template does
// with the map does. So a map remembers its directories, and the engines report each use that names no field.

import { isList, type Value } from './values.ts';

/** What one render has done with its copies. Directories have neither the prefix nor a trailing slash. */
export class KeyCopies {
  /** The directories that were copied. */
  readonly roots = new Set<string>();
  /** The directories of which every key may have been used, as by `toJson` or a helper. */
  readonly whole = new Set<string>();
  /** The directories whose entries were looped over, listed or counted. */
  readonly listed = new Set<string>();
  /** The names of entries that were selected at run time, as by `lookup`. */
  readonly selected = new Set<string>();
  /** The results of `tree` that `explode` hasn't got. They count as used. */
  readonly unexploded = new Set<Origin>();
  /** Whether the present lookups are only for a copy. */
  isCopying = false;

  copy<Result>(directory: string, read: () => Result): Result {
    this.roots.add(directory);
    this.isCopying = true;
    try {
      return read();
    } finally {
      this.isCopying = false;
    }
  }

  /** Declares a map or a list to be the copy of a directory. */
  register(value: Value, directory: string): void {
    if (isObject(value)) origins.set(value, { copies: this, directories: [directory] });
  }

  /** The same for the pairs of all keys below a directory. */
  registerPairs(pairs: readonly Value[], directory: string): void {
    const origin = { copies: this, directories: [directory], arePairs: true };
    origins.set(pairs, origin);
    this.unexploded.add(origin);
  }
}

interface Origin {
  readonly copies: KeyCopies;
  readonly directories: readonly string[];
  readonly arePairs?: boolean;
}

const origins = new WeakMap<object, Origin>();

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

function originOf(value: unknown): Origin | undefined {
  return isObject(value) ? origins.get(value) : undefined;
}

/** Must be called if anything in a value may reach the output other than by the name of its field. */
export function useWhole(value: unknown): void {
  const origin = originOf(value);
  if (origin !== undefined) for (const path of origin.directories) origin.copies.whole.add(path);
}

/** Must be called for the collection of a loop. */
export function useEntries(value: unknown): void {
  const origin = originOf(value);
  if (origin === undefined) return;
  for (const path of origin.directories) origin.copies[origin.arePairs ? 'whole' : 'listed'].add(path);
}

/** Must be called if the template computes the name of a field. */
export function useField(value: unknown, name: string): void {
  originOf(value)?.copies.selected.add(name);
}

/** Makes the result of a merge the copy of the directories of both maps. */
export function mergeOrigins(merged: object, map: object, defaults: object): void {
  const [first, second] = [origins.get(map), origins.get(defaults)];
  const origin =
    first && second
      ? { copies: first.copies, directories: [...first.directories, ...second.directories] }
      : (first ?? second);
  if (origin !== undefined) origins.set(merged, origin);
}

/** Makes a list or map that was derived from `source` the copy of the same directories. Returns `derived`. */
export function inheritOrigin<Derived extends object>(derived: Derived, source: object): Derived {
  const origin = origins.get(source);
  if (origin !== undefined) origins.set(derived, origin);
  return derived;
}

/** Makes the result of `explode`, and each map and list in it, a copy if the pairs are one. */
export function explodeOrigin(exploded: Value, pairs: readonly Value[]): void {
  const origin = origins.get(pairs);
  if (origin === undefined) return;
  origin.copies.unexploded.delete(origin);
  const register = (value: Value, directory: string): void => {
    if (!isObject(value)) return;
    origin.copies.register(value, directory);
    for (const [name, item] of Object.entries(value)) register(item, `${directory}/${name}`);
  };
  for (const directory of origin.directories) register(exploded, directory);
}

/** The functions that pass a map on without using its entries, or that report themselves which ones they use. */
export const PASSES_MAPS: ReadonlySet<string> = new Set(
  'merge valid default ifAbsent coalesce required ternary typed where pluck'.split(' '),
);

/** Returns what reports the use of its arguments by a function. `name` is undefined for a helper. */
export function argumentUse(name = ''): (args: readonly Value[]) => void {
  if (name === 'valid') return ([data]) => (isList(data) ? useWhole(data) : undefined);
  if (PASSES_MAPS.has(name) || /^(explode|and|or|not|empty)$/.test(name)) return () => undefined;
  if (/^(len|keys)$/.test(name)) return ([data]) => useEntries(data);
  if (!/^(index|dig|hasKey)$/.test(name)) return (args) => args.forEach(useWhole);
  return (args) => {
    const holder = args.at(name === 'dig' ? -1 : 0);
    if (originOf(holder)?.arePairs) useWhole(holder);
    for (const arg of args) if (!isObject(arg)) useField(holder, String(arg));
  };
}
