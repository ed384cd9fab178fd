import { ConfetdError, FROM_KEY_END, isLoopback, utf8ToByteString } from '../../lib/index.js';
import type { Caller } from '../../store/auth/index.js';
import { ANONYMOUS, type Author, type KeyAccess } from '../../store/auth/index.js';
import type { MemberService } from '../../store/index.js';
import { type MemberGate, method } from '../methods/method.js';
import type { RenderAuthorizer } from '../methods/render.js';
import { denyIfRestricted } from './restricted-callers.js';

/** The users of the cluster, in a daemon with a member. */
export function memberRenderAuthorizer(
  gate: MemberGate,
  member: Pick<MemberService, 'rules' | 'hasVersions'>,
): RenderAuthorizer {
  const { rules } = member;
  const allowsSubtree = (user: string, subtree: string, access: KeyAccess['access']) => {
    const ranges = rangesOf(subtree, access);
    const others = ranges.filter((range) => !rules.allows(user, [range]));
    return others.length < ranges.length && !others.some((range) => member.hasVersions(range));
  };
  return {
    method: (row) => gate.method({ ...row, learner: () => true }),
    allows({ user }, subtrees, access) {
      if (!rules.isEnabled || rules.isRoot(user)) return true;
      // A file without keys belongs to root.
      return subtrees.length > 0 && subtrees.every((subtree) => allowsSubtree(user, subtree, access));
    },
    knowsCallers: () => rules.isEnabled,
  };
}

/**
 * A subtree is a key and what is below it. A user with rights for only one of them needs no more if the other is empty.
 * That includes its history, which the differences of earlier changes would show.
 */
function rangesOf(subtree: string, access: KeyAccess['access']): readonly KeyAccess[] {
  if (subtree === '') return [{ key: '\0', end: FROM_KEY_END, access }];
  const key = utf8ToByteString(subtree);
  // '0' follows '/' in byte order.
  return [
    { key, end: '', access },
    { key: `${key}/`, end: `${key}0`, access },
  ];
}

/** Stands for those on this host who may control this daemon. */
const LOCAL: Author = { ...ANONYMOUS };

/**
 * A daemon without a member has no users, so only its own host changes what it does. Anyone who can connect sees its
 * files. But if it `logsIn` to its store, errors and differences would show keys that aren't for everyone. Then both are
 * left to root and its own account, who can read its credentials anyway.
 */
export function localRenderAuthorizer(logsIn: boolean): RenderAuthorizer {
  const authorOf = async (caller: Caller): Promise<Author> => {
    // A proxy admits such callers if its cluster has users, but those mean nothing here.
    denyIfRestricted(caller);
    if (!isLoopback(caller.address)) return ANONYMOUS;
    if (!logsIn) return LOCAL;
    return (await isRootOrOwnAccount(caller)) ? LOCAL : ANONYMOUS;
  };
  const who = logsIn ? 'root or its own account on its host' : 'its own host';
  return {
    method: (row) =>
      method({
        ...row,
        run: async (request, _author, caller) => row.run(request, await authorOf(caller), caller),
      }),
    allows(author, _subtrees, access) {
      if (author === LOCAL) return true;
      if (access === 'read') return !logsIn;
      throw new ConfetdError(
        'permission_denied',
        `confetd: this daemon has no users, so only ${who} may change what it does: run the command there`,
      );
    },
    // Without `logsIn`, any account on this host is served, also one that may not read the files.
    knowsCallers: () => false,
  };
}

/** Whether the caller runs on this host as root or as the daemon's account, and so can read whatever the daemon can. */
export async function isRootOrOwnAccount(caller: Caller): Promise<boolean> {
  const account = await caller.account?.();
  return account !== undefined && [0, process.geteuid?.()].includes(account);
}
