import { posix } from 'node:path';
import { type ByteString, toBytes } from '../../lib/index.ts';

/** The path and query of a request. */
export interface RequestTarget {
  /** Without percent-encoding. */
  readonly path: ByteString;
  /** As sent, without the question mark. */
  readonly query: string;
}

/** Splits the target of a request, which may be a complete URL. Undefined if the path has an invalid escape. */
export function parseTarget(url: string): RequestTarget | undefined {
  const relative = url.startsWith('/') ? url : url.replace(/^[a-z]+:\/\/[^/?]*/i, '');
  const mark = relative.indexOf('?');
  const path = mark === -1 ? relative : relative.slice(0, mark);
  const query = mark === -1 ? '' : relative.slice(mark + 1);
  if (!path.includes('%')) return { path, query };
  if (/%(?![0-9a-f]{2})/i.test(path)) return undefined;
  return {
    path: path.replace(/%(..)/g, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 16))),
    query,
  };
}

/** The path without empty, `.` and `..` elements. A '/' at the end stays. */
export function cleanPath(path: ByteString): ByteString {
  return posix.normalize(path.startsWith('/') ? path : `/${path}`);
}

/** Percent-encodes a path like Go's net/url. */
export function escapePath(path: ByteString): string {
  return path.replace(
    /[^a-zA-Z0-9\-_.~$&+,/:;=@]/g,
    (char) => `%${toBytes(char).toString('hex').toUpperCase()}`,
  );
}
