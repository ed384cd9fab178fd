import { createHash, timingSafeEqual } from 'node:crypto';

/**
 * Whether a caller has presented the token from the link that --demo prints. The token only lifts the read-only policy
 * of the web page while there are no users. It is no credential: users, roles and --admin-group ignore it.
 */
export function isPageToken(expected: string | undefined, presented: string | undefined): boolean {
  if (expected === undefined || presented === undefined) return false;
  // The hashes have the same length, so the comparison takes the same time for every token.
  const hash = (token: string) => createHash('sha256').update(token).digest();
  return timingSafeEqual(hash(expected), hash(presented));
}
