// How several files of keys combine. A list is one value, although each item has keys of its own.

import { goQuote } from '../../lib/text/index.ts';

export interface KeysAndLists {
  /** Keys and values that aren't UTF-8 are represented as by `byteText`. */
  readonly keys: ReadonlyMap<string, string>;
  /** The length of each list, by its directory with a final slash. */
  readonly lists: ReadonlyMap<string, number>;
}

export interface FileContents extends KeysAndLists {
  /** The name of the file, for messages. */
  readonly name: string;
  /** The paths that have a written `null` or `~`. */
  readonly nulls: ReadonlySet<string>;
}

export interface MergedFiles extends KeysAndLists {
  /** The files with a null that has removed something. */
  readonly removing: ReadonlySet<FileContents>;
}

/** The numbered items that a key belongs to: `/a/1/b` belongs to item 1 of `/a/`. */
export function enclosingItems(key: string): { readonly list: string; readonly index: number }[] {
  return [...key.matchAll(/(?<=\/)(?:0|[1-9]\d*)(?=\/|$)/g)].map((match) => ({
    list: key.slice(0, match.index),
    index: Number(match[0]),
  }));
}

/**
 * A later file overrides the values of an earlier one, replaces its lists with all their items, and with a null, removes
 * everything at and below that path. The files of `above` belong to higher layers: they replace and remove, but add nothing.
 */
export function mergeKeysFiles(
  files: readonly FileContents[],
  above: readonly FileContents[] = [],
): MergedFiles {
  const all = [...files, ...above];
  const removing = new Set<FileContents>();
  const [only] = files;
  if (only !== undefined && all.length === 1) return { keys: only.keys, lists: only.lists, removing };
  /** For each list, its last length, and the position of the file that gives it. */
  const lastLists = new Map<string, { readonly length: number; readonly position: number }>();
  /** For each path, with a final slash, the position of the last file in which it is null. */
  const lastNulls = new Map<string, number>();
  for (const [position, file] of all.entries()) {
    for (const key of file.keys.keys())
      if (lastLists.has(`${key}/`)) lastLists.set(`${key}/`, { length: 0, position });
    for (const [list, length] of file.lists) lastLists.set(list, { length, position });
    for (const path of file.nulls) lastNulls.set(path.replace(/\/?$/, '/'), position);
  }
  const isSetAfter = (list: string, position: number): boolean =>
    (lastLists.get(list)?.position ?? 0) > position;
  /** `path` has a final slash. */
  const survives = (path: string, position: number): boolean => {
    for (let end = path.indexOf('/'); end !== -1 && lastNulls.size > 0; end = path.indexOf('/', end + 1)) {
      const nullAt = lastNulls.get(path.slice(0, end + 1)) ?? 0;
      const remover = nullAt > position ? all[nullAt] : undefined;
      if (remover === undefined) continue;
      removing.add(remover);
      return false;
    }
    return (
      !isSetAfter(path, position) && !enclosingItems(path).some(({ list }) => isSetAfter(list, position))
    );
  };
  const keys = new Map<string, string>();
  for (const [position, file] of files.entries())
    for (const [key, value] of file.keys) if (survives(`${key}/`, position)) keys.set(key, value);
  const lists = new Map<string, number>();
  for (const [list, { length, position }] of lastLists)
    if (position < files.length && survives(list, position)) lists.set(list, length);
  return { keys, lists, removing };
}

/** Describes the first key or list to which two of a directory's files give different values. */
export function findConflict(files: readonly FileContents[]): string | undefined {
  if (files.length < 2) return undefined;
  const seen = new Map<string, { readonly value: string; readonly name: string }>();
  for (const file of files) {
    for (const [key, value] of comparableValues(file)) {
      const earlier = seen.get(key);
      if (earlier === undefined) seen.set(key, { value, name: file.name });
      else if (earlier.value !== value)
        return `${earlier.name} and ${file.name} give ${goQuote(key)} different values: remove one, or to override it, name the files as separate arguments`;
    }
  }
  return undefined;
}

/** A list is represented by its length and the keys of its items, whose values are compared one by one. */
function* comparableValues({ keys, lists }: KeysAndLists): Generator<[key: string, value: string], void> {
  const members = new Map([...lists.keys()].map((list): [string, string[]] => [list, []]));
  for (const key of keys.keys()) for (const { list } of enclosingItems(key)) members.get(list)?.push(key);
  for (const [list, length] of lists)
    yield [list.slice(0, -1), JSON.stringify([length, members.get(list)?.sort()])];
  for (const [key, value] of keys) yield [key, `=${value}`];
}
