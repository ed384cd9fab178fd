import { basename } from 'node:path';
import { mapConcurrently } from '../../../../../lib/index.js';
import type { OsFiles } from '../../../os/operating-system.js';
import type { FileChange } from '../../../types.js';
import type { FileRole } from '../../driver.js';
import { type Configuration, STAT_CONCURRENCY } from './configuration.js';

/**
 * The destinations that the running HAProxy is certain not to read: `.cfg` files that are neither on its command line
 * nor in one of its directories. Any other file may be read through a crt-list, a directory or a Lua script.
 */
export function findUnusedFiles(
  files: readonly FileChange[],
  { after, problem }: Configuration,
): ReadonlySet<string> {
  if (problem !== undefined) return new Set();
  const read = new Set(after.map(({ change }) => change));
  return new Set(
    files
      .filter((file) => file.after !== undefined && file.dest.endsWith('.cfg') && !read.has(file))
      .map(({ dest }) => dest)
      .filter((dest) => after.every(({ document }) => !document.content.includes(basename(dest)))),
  );
}

/** The `.cfg` files that aren't part of the configuration on disk. Only those can be among {@link findUnusedFiles}. */
export async function findPossiblyUnused(
  inPlace: readonly FileRole[],
  { after, invocation }: Configuration,
  files: OsFiles,
): Promise<readonly string[]> {
  const idsOf = (paths: readonly string[]) =>
    mapConcurrently(paths, STAT_CONCURRENCY, async (path) => (await files.identify(path))?.id);
  const paths = new Set(after.map(({ name }) => `${invocation.root}${name}`));
  const others = inPlace.map(({ dest }) => dest).filter((dest) => dest.endsWith('.cfg') && !paths.has(dest));
  if (others.length === 0) return [];
  // HAProxy may reach a file by another path, through a link or a mount.
  const [read, ids] = [new Set(await idsOf([...paths])), await idsOf(others)];
  return others.filter((_dest, at) => ids[at] === undefined || !read.has(ids[at]));
}

/** The destinations that a Lua script may read at any time: all but the configuration, maps, ACL files and certificates. */
export function findDirectlyReadFiles(
  files: readonly FileChange[],
  { after }: Configuration,
): ReadonlySet<string> {
  const read = new Set(after.map(({ change }) => change));
  const isOther = (file: FileChange): boolean => file.role === 'fragment' && !file.dest.endsWith('.cfg');
  return new Set(files.filter((file) => isOther(file) && !read.has(file)).map(({ dest }) => dest));
}
