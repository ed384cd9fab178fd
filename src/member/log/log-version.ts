import { ConfetdError } from '../../base/errors.js';
import { formatId } from '../../cluster/identity.js';
import { getMember } from '../../cluster/members.js';
import type { Store } from '../../store/store.js';
import type { LocalState } from '../directory/local-state.js';

/**
 * Increased with each new kind of log entry. Members tell each other their version when they connect, because a member
 * must halt at an entry that it doesn't know.
 */
export const LOG_VERSION = 3;

/** The first version with changes through the v2 API. */
export const V2_LOG_VERSION = 1;

/** The first version with users and roles. */
export const AUTH_LOG_VERSION = 2;

/** The first version with downgrades. */
export const DOWNGRADE_LOG_VERSION = 3;

/** Fails if a member was too old for this version of the log when it last connected to this one. */
export function requireLogVersion(version: number, local: LocalState, store: Store): void {
  const older: string[] = [];
  for (const id of local.metWithLogBefore(version)) {
    const member = getMember(store.table('members'), id);
    if (member !== undefined) older.push(member.name || formatId(id));
  }
  if (older.length === 0) return;
  throw new ConfetdError(
    'unimplemented',
    `this request needs a newer confetd on all members: upgrade ${older.join(', ')} first`,
  );
}
