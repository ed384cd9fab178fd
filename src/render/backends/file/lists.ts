// For `confetctl apply` and `--mock`, a list in a file of keys is one value, although each item has keys of its own.

export interface KeysAndLists {
  /** Keys and values that aren't UTF-8 are represented as by `byteText`. */
  readonly keys: ReadonlyMap<string, string>;
  /** The length of each list, by its directory with a final slash. */
  readonly lists: ReadonlyMap<string, number>;
}

/** The numbered items that a key belongs to: `/a/1/b` belongs to item 1 of `/a/`. */
export function enclosingItems(key: string): { readonly list: string; readonly index: number }[] {
  return [...key.matchAll(/(?<=\/)(?:0|[1-9]\d*)(?=\/|$)/g)].map((match) => ({
    list: key.slice(0, match.index),
    index: Number(match[0]),
  }));
}

/** A later file overrides the values of an earlier one, and replaces its lists with all their items. */
export function mergeKeysFiles(files: readonly KeysAndLists[]): KeysAndLists {
  const keys = new Map<string, string>();
  const lists = new Map<string, number>();
  /** For each list, the position of the last file that sets it. */
  const setBy = new Map<string, number>();
  for (const [position, file] of files.entries()) {
    const setList = (list: string, length: number): void => {
      lists.set(list, length);
      setBy.set(list, position);
    };
    if (lists.size > 0) for (const key of file.keys.keys()) if (lists.has(`${key}/`)) setList(`${key}/`, 0);
    for (const [list, length] of file.lists) setList(list, length);
  }
  for (const [position, file] of files.entries()) {
    const isSetLater = (list: string) => (setBy.get(list) ?? 0) > position;
    const isReplaced = (key: string) =>
      isSetLater(`${key}/`) || enclosingItems(key).some(({ list }) => isSetLater(list));
    for (const [key, value] of file.keys) if (lists.size === 0 || !isReplaced(key)) keys.set(key, value);
  }
  return { keys, lists };
}
