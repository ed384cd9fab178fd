/** For each top-level directory, the deepest directory that has all of its keys, or else its only key. */
export function commonPrefixes(keys: readonly string[]): string[] {
  const prefixes = new Map<string, string>();
  for (const key of keys) {
    const directory = /^\/?[^/]*\/?/.exec(key)?.[0] ?? '';
    prefixes.set(directory, commonDirectory(prefixes.get(directory) ?? key, key));
  }
  return [...prefixes.values()];
}

/** Returns the key itself if both are the same. */
function commonDirectory(a: string, b: string): string {
  if (a === b) return a;
  let length = 0;
  while (a[length] === b[length]) length++;
  return a.slice(0, a.slice(0, length).lastIndexOf('/') + 1);
}
