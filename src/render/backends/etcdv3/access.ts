import type { Login } from '../../../client/index.js';
import { byteStringToUtf8 } from '../../../lib/index.js';
import { hullOf } from '../ranges.js';
import type { Subtree } from '../source.js';

/**
 * Adds what to do to an error of a cluster that doesn't let this daemon read its keys. Undefined if the error has
 * another reason.
 */
export function accessRemedy(
  reason: string,
  subtrees: readonly Subtree[],
  login: Login | undefined,
): string | undefined {
  if (/user name is empty/.test(reason))
    return `the cluster requires a user: set --username and --password (${reason})`;
  if (/authentication failed|invalid auth token/.test(reason) && login !== undefined)
    return `the cluster refused the user ${login.username}: check --username and --password (${reason})`;
  if (!/permission denied/.test(reason)) return undefined;
  const user = login === undefined ? 'the user of this daemon' : `the user ${login.username}`;
  return `${user} needs a role with read access to ${nameOf(subtrees)} (${reason})`;
}

/** The range that is watched, in the words of `role grant-permission`. */
function nameOf(subtrees: readonly Subtree[]): string {
  const { key, end } = hullOf(subtrees);
  if (subtrees.includes('')) return 'all keys: confetctl role grant-permission ROLE read --prefix ""';
  const [from, to] = [key, end].map((bound) => JSON.stringify(byteStringToUtf8(bound)));
  return `the keys of its templates: confetctl role grant-permission ROLE read ${from} ${to}`;
}
