import { posix } from 'node:path';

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
