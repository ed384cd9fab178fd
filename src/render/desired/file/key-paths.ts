/** More paths don't belong in a command line. */
export const MAX_PATHS = 20;

/**
 * Names some keys with few paths, in order. A path that ends with a slash stands for all keys below it. While there are
 * too many paths, the deepest directory that two of them share replaces its entries. The root never does: the result then
 * has more than `MAX_PATHS`, and is incomplete.
 */
export function coveringPaths(keys: readonly string[]): readonly string[] {
  let paths: string[] = [];
  const add = (path: string): void => {
    paths = [...paths.filter((other) => !covers(path, other)), path].sort();
  };
  for (const key of keys) {
    if (paths.some((path) => covers(path, key))) continue;
    add(key);
    if (paths.length <= MAX_PATHS) continue;
    const deepest = paths
      .map((path, index) => sharedDirectory(path, paths[index + 1] ?? ''))
      .reduce((a, b) => (b.split('/').length > a.split('/').length ? b : a), '/');
    if (deepest === '/') break;
    add(deepest);
  }
  return paths;
}

export function covers(path: string, key: string): boolean {
  return path === key || (path.endsWith('/') && key.startsWith(path));
}

function sharedDirectory(a: string, b: string): string {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length++;
  return a.slice(0, a.lastIndexOf('/', length - 1) + 1);
}
