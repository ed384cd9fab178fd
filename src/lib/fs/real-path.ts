import { basename, dirname, join, resolve } from 'node:path';
import { realpath } from './fs-promises.ts';
import { linkTarget } from './link-target.ts';
import { isOnRemoteMount, isolate } from './mounts/isolate.ts';
import type { PathOperation } from './mounts/protocol.ts';

/** Linux follows at most this many symbolic links in one path (path_resolution(7)). */
const MAX_LINKS = 40;

export const REAL_PATH: PathOperation<[string], string> = {
  name: 'realPath',
  paths: (path) => [path],
  run: (path) => resolveLinks(path, 0),
};

/**
 * Resolves the symbolic links in a path, including links to files that don't exist yet. Missing components are kept as
 * written, and so is a path on a mount that doesn't respond. For comparing paths; safe-path.ts is for using them.
 */
export function realPath(path: string): Promise<string> {
  return isolate(REAL_PATH)(path).catch(() => path);
}

/** Applies {@link realPath} to many paths, resolving each local directory once. */
export async function realPaths(paths: Iterable<string>): Promise<ReadonlyMap<string, string>> {
  const directories = new Map<string, Promise<string>>();
  const real = async (path: string): Promise<string> => {
    const directory = dirname(path);
    if (directory === path || isOnRemoteMount(path) || linkTarget(path) !== undefined) return realPath(path);
    const known = directories.getOrInsertComputed(directory, () => realPath(directory));
    return join(await known, basename(path));
  };
  return new Map(
    await Promise.all([...new Set(paths)].map(async (path) => [path, await real(path)] as const)),
  );
}

async function resolveLinks(path: string, links: number): Promise<string> {
  const missing: string[] = [];
  for (let existing = path; ; existing = dirname(existing)) {
    try {
      return join(await realpath(existing), ...missing);
    } catch {
      const target = links < MAX_LINKS ? linkTarget(existing) : undefined;
      if (target !== undefined) {
        const directory = await resolveLinks(dirname(existing), links + 1);
        return resolveLinks(join(resolve(directory, target), ...missing), links + 1);
      }
      if (dirname(existing) === existing) return path;
      missing.unshift(basename(existing));
    }
  }
}
