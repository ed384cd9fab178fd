import { lstatSync, readlinkSync, realpathSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { BurstCache, isolate, type PathOperation } from '../../lib/fs/index.ts';
import { isWithin, systemCode } from '../../lib/index.ts';

/** Permission bits of accounts that are neither the owner nor in the group. */
export const OTHERS_READ = 0o004;
const OTHERS_ENTER = 0o001;
/** As many as Linux follows. */
const MAX_LINKS = 40;
/** The answers for directories. The items of a `for_each` are assessed together, and mostly share one. */
const directories = new BurstCache<boolean>();

export const WORLD_READABLE: PathOperation<[string, string], boolean> = {
  name: 'isWorldReadable',
  paths: (dest, workspace) => [dest, workspace],
  run: async (dest, workspace) => isOpenToAll(dest, workspace),
};

/**
 * Whether every account may read the file at `dest`, or could if it were created with mode 0644. False if that can't be
 * found out. The directory `workspace` and those above it count as open to all.
 */
export function isWorldReadable(dest: string, workspace: string): Promise<boolean> {
  return isolate(WORLD_READABLE)(dest, workspace).catch(() => false);
}

function isOpenToAll(dest: string, workspace: string): boolean {
  try {
    const stats = lstatSync(dest, { throwIfNoEntry: false });
    if (stats !== undefined && !stats.isFile()) return isResolvedOpenToAll(dest, workspace);
    if (stats !== undefined && (stats.mode & OTHERS_READ) === 0) return false;
    const key = `${dirname(dest)}\0${workspace}`;
    return directories.get(key) ?? directories.set(key, isResolvedOpenToAll(dirname(dest), workspace));
  } catch {
    return false;
  }
}

function isResolvedOpenToAll(dest: string, workspace: string): boolean {
  const path = nearestExisting(dest);
  const stats = statSync(path);
  if (!stats.isDirectory() && (stats.mode & OTHERS_READ) === 0) return false;
  const shared = nearestExisting(workspace);
  for (let at = stats.isDirectory() ? path : dirname(path); !isWithin(at, shared); at = dirname(at))
    if ((statSync(at).mode & OTHERS_ENTER) === 0) return false;
  return true;
}

/** The real path of a file, or else of the nearest directory above it that exists. */
function nearestExisting(path: string, links = 0): string {
  try {
    return realpathSync.native(path);
  } catch (error) {
    if (systemCode(error) !== 'ENOENT' || links > MAX_LINKS) throw error;
    const isLink = lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true;
    const directory = nearestExisting(dirname(path), links);
    return isLink ? nearestExisting(resolve(directory, readlinkSync(path)), links + 1) : directory;
  }
}
