import { basename } from 'node:path';
import type { FileChange } from '../../../types.js';
import type { Configuration } from './configuration.js';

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

/** The destinations that a Lua script may read at any time: all but the configuration, maps, ACL files and certificates. */
export function findDirectlyReadFiles(
  files: readonly FileChange[],
  { after }: Configuration,
): ReadonlySet<string> {
  const read = new Set(after.map(({ change }) => change));
  const isOther = (file: FileChange): boolean => file.role === 'fragment' && !file.dest.endsWith('.cfg');
  return new Set(files.filter((file) => isOther(file) && !read.has(file)).map(({ dest }) => dest));
}
