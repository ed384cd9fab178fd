import { createHash, timingSafeEqual } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';

export function presentedPageToken(headers: IncomingHttpHeaders): string | undefined {
  return headers['confetd-page-token']?.toString();
}

/**
 * Whether a caller has presented the token from the link that --demo prints. While there are no users, the token
 * admits a request from any local account, and lifts the read-only policy of the web page. Users and roles ignore it.
 */
export function isPageToken(expected: string | undefined, presented: string | undefined): boolean {
  if (expected === undefined || presented === undefined) return false;
  // The hashes have the same length, so the comparison takes the same time for every token.
  const hash = (token: string) => createHash('sha256').update(token).digest();
  return timingSafeEqual(hash(expected), hash(presented));
}
