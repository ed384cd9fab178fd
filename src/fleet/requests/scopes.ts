// How a user finds the scope for a request.

import { prefixEnd, toByteString } from '../../lib/index.ts';
import { type Permission, Permission_Type } from '../../proto/generated/etcd_auth.ts';
import { requestPrefix, scopeOfPath, scopePrefixOf } from './keys.ts';
import type { RequestKind } from './records.ts';

/** The scopes that these permissions name, and allow requests of this kind in. */
export function grantedScopes(kind: RequestKind, permissions: readonly Permission[]): readonly string[] {
  const prefix = requestPrefix(kind);
  return permissions.flatMap(({ permType, key, rangeEnd }) => {
    const text = key.toString();
    const isScope = text.startsWith(prefix) && text !== prefix && text === scopePrefixOf(text);
    const isPrefix = toByteString(rangeEnd) === prefixEnd(toByteString(key));
    return isScope && isPrefix && permType !== Permission_Type.Read ? text.slice(prefix.length, -1) : [];
  });
}

/**
 * Prefers the scope of the longest path that has the key, so that the roles of a user's other paths can't disturb the
 * request. Without such a path, returns the first scope.
 */
export function scopeForKey(scopes: readonly string[], key = ''): string | undefined {
  const slash = scopeOfPath('/');
  const below = scopeOfPath(`${key}/`);
  const owners = scopes.filter((scope) => below.startsWith(scope.endsWith(slash) ? scope : scope + slash));
  return owners.sort((a, b) => b.length - a.length)[0] ?? scopes[0];
}
