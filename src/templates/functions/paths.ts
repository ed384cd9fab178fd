import { posix } from 'node:path';
import { define } from '../function.ts';

/** @section Text */
export const pathFunctions = [
  /**
   * `base PATH`: The last part of a key or path.
   * @example base "/a/b"
   */
  define('base', ['string'], 'string', (_, path) => pathBase(path)),
  /**
   * `dir PATH`: A key or path without its last part.
   * @example dir "/a/b"
   */
  define('dir', ['string'], 'string', (_, path) => pathDir(path)),
];

/** Like Go's path.Base: returns `.` for an empty path and `/` for one that consists of slashes. */
export function pathBase(path: string): string {
  return posix.basename(path) || (path === '' ? '.' : '/');
}

/** Like Go's path.Dir: the part before the last slash, cleaned. */
function pathDir(path: string): string {
  const directory = posix.normalize(path.slice(0, path.lastIndexOf('/') + 1));
  return directory.length > 1 && directory.endsWith('/') ? directory.slice(0, -1) : directory;
}
