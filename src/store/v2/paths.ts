import { isUtf8 } from 'node:buffer';
import { type ByteString, toBytes } from '../../lib/index.ts';

export const ROOT: ByteString = '/';

/** Follows '/' in byte order: the range ['/a/', '/a0') contains everything below '/a'. */
const AFTER_SLASH = '0';

/** A fast path: ASCII is valid UTF-8. */
const ASCII = /^[\0-\x7f]*$/;

/** The prefix of every path below a directory. */
export function subtreePrefix(directory: ByteString): ByteString {
  return directory === ROOT ? ROOT : `${directory}/`;
}

/** The end of the range of all paths below a directory. */
export function subtreeEnd(directory: ByteString): ByteString {
  return directory === ROOT ? AFTER_SLASH : directory + AFTER_SLASH;
}

/** The directories that contain a path, from the top, without the root. */
export function ancestorPaths(path: ByteString): ByteString[] {
  const parents: ByteString[] = [];
  for (let at = path.indexOf('/', 1); at > 0; at = path.indexOf('/', at + 1)) parents.push(path.slice(0, at));
  return parents;
}

/** An element that is empty, `.` or `..`. */
const UNCLEAN = /\/(\.{0,2})(\/|$)/;

/** Whether etcd's v2 API can address this path. */
export function isValidPath(path: ByteString): boolean {
  return path === ROOT || (path.startsWith('/') && !UNCLEAN.test(path) && isValidUtf8(path));
}

export function isValidUtf8(name: ByteString): boolean {
  return ASCII.test(name) || isUtf8(toBytes(name));
}

/** Hidden nodes are left out when a directory above them is listed or watched. */
export function isHiddenName(name: ByteString): boolean {
  return name.startsWith('_');
}

/** Whether a watcher of `watched` doesn't see `path` because there is a hidden name between them. */
export function isHiddenFrom(watched: ByteString, path: ByteString): boolean {
  const prefix = subtreePrefix(watched);
  return path.startsWith(prefix) && path.includes('/_', prefix.length - 1);
}

/**
 * Undefined if a key is a clean path (as by Go's `path.Clean`). Otherwise the key at which a scan can continue, because
 * the keys up to it aren't clean either.
 */
export function skipUnclean(key: ByteString): ByteString | undefined {
  const match = UNCLEAN.exec(key);
  if (match === null) return undefined;
  const [, name = '', slash] = match;
  return slash === '' ? `${key}\0` : key.slice(0, match.index + 1 + name.length) + AFTER_SLASH;
}
