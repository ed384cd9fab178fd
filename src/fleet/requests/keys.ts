import { RESERVED_DIRECTORY } from '../../lib/index.ts';
import type { RequestKind } from './records.ts';

/** `requests/KIND/SCOPE/ID` asks every host for something. It has a lease, which its answers share. */
export const REQUESTS_PREFIX = `${RESERVED_DIRECTORY}requests/`;
/** Has only the summaries of the answers to drains, because every server that has itself drained may read it. */
export const ANSWERS_PREFIX = `${RESERVED_DIRECTORY}answers/`;
export const FULL_ANSWERS_PREFIX = `${RESERVED_DIRECTORY}full-answers/`;

export function requestPrefix(kind: RequestKind): string {
  return `${REQUESTS_PREFIX}${kind}/`;
}

/** The scope of the users that may write in all scopes, such as root and the hosts. No path has this scope. */
export const SHARED_SCOPE = '@shared';

/** The scope of a role that was made for this path. A role may write only in its own, so it can't spoil others' requests. */
export function scopeOfPath(path: string): string {
  return encodeURIComponent(path);
}

export function scopePrefix(kind: RequestKind, scope: string): string {
  return `${requestPrefix(kind)}${scope}/`;
}

/** The `scopePrefix` that a request's key begins with. Slashes in the ID don't make further scopes. */
export function scopePrefixOf(key: string): string {
  return REQUESTS_PREFIX + (/^([^/]*\/){0,2}/.exec(key.slice(REQUESTS_PREFIX.length))?.[0] ?? '');
}

/** `full-answers/REVISION/HOST` is a host's answer to the request that was written at that revision. */
export function answerPrefix(revision: number): string {
  return `${FULL_ANSWERS_PREFIX}${revision}/`;
}

/** `answers/REVISION/HOST` is written together with the full answer to a drain: see `summarizeDrain`. */
export function drainSummaryPrefix(revision: number): string {
  return `${ANSWERS_PREFIX}${revision}/`;
}
