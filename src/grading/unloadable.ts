// A template or resource that can't be loaded doesn't show which keys it would read. If nothing else reads a key, the key
// is probably meant for it, and the wait must not succeed without any effect. Otherwise, one typing mistake must not stop
// other people's deployments.

import type { PossibleReads } from '../proto/generated/render.ts';

/**
 * The keys for which a host's templates and resources that can't be loaded fail a wait; undefined if they don't. `unread`
 * says what nothing else reads, on any of the hosts that count. A change that names no keys is judged as a whole, and the
 * list is then empty.
 */
export function keysMeantForUnloadable(
  possibleReads: PossibleReads | undefined,
  { unread, unreadKeys }: { readonly unread: boolean; readonly unreadKeys: readonly string[] },
): string[] | undefined {
  if (possibleReads === undefined) return undefined;
  if (possibleReads.keys.length === 0) return unread ? [] : undefined;
  const possible = new Set(possibleReads.keys);
  const keys = unreadKeys.filter((name) => possible.has(name));
  return keys.length === 0 ? undefined : keys;
}
