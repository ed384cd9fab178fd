import { readlink, realpath } from 'node:fs/promises';
import { basename, dirname, join, posix, resolve } from 'node:path';

/**
 * Normalizes a prefix as confd does: with a leading slash, cleaned, without a trailing slash. An empty prefix is the
 * whole keyspace.
 */
export function cleanPrefix(prefix: string): string {
  const cleaned = posix.join('/', prefix);
  return cleaned.endsWith('/') ? cleaned.slice(0, -1) : cleaned;
}

/** Joins a key of `keys` to the prefix, like Go's path.Join. As in confd, `..` can therefore lead out of the prefix. */
export function joinKey(prefix: string, key: string): string {
  return cleanPrefix(posix.join('/', prefix, key));
}

/** The key of the environment variable that a key stands for: `/My_App` and `/my/app` are both MY_APP. */
export function variableKey(key: string): string {
  return cleanPrefix(key.toLowerCase().replaceAll('_', '/'));
}

/** The limit for links in Linux. */
const MAX_LINKS = 40;

/**
 * Resolves the symbolic links in a path, including links to files that don't exist yet. Missing components are kept as
 * written.
 */
export async function realPath(path: string, links = 0): Promise<string> {
  const missing: string[] = [];
  for (let existing = path; ; existing = dirname(existing)) {
    try {
      return join(await realpath(existing), ...missing);
    } catch {
      const target = links < MAX_LINKS ? await readlink(existing).catch(() => undefined) : undefined;
      if (target !== undefined) {
        const directory = await realPath(dirname(existing), links + 1);
        return realPath(join(resolve(directory, target), ...missing), links + 1);
      }
      if (dirname(existing) === existing) return path;
      missing.unshift(basename(existing));
    }
  }
}

/** Applies {@link realPath} to many paths, resolving each directory once. */
export async function realPaths(paths: Iterable<string>): Promise<ReadonlyMap<string, string>> {
  const directories = new Map<string, Promise<string>>();
  const real = async (path: string): Promise<string> => {
    const isLink = (await readlink(path).catch(() => undefined)) !== undefined;
    const directory = dirname(path);
    if (isLink || directory === path) return realPath(path);
    const known = directories.get(directory) ?? realPath(directory);
    directories.set(directory, known);
    return join(await known, basename(path));
  };
  return new Map(
    await Promise.all([...new Set(paths)].map(async (path) => [path, await real(path)] as const)),
  );
}
