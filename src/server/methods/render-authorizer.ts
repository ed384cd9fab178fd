import { ConfetdError } from '../../lib/index.ts';
import { ANONYMOUS, type Caller, type Principal, ROOT } from '../../store/auth/index.ts';
import type { MemberService } from '../../store/index.ts';
import {
  isOverLoopback,
  isRootOrOwnAccount,
  type RenderRules,
  userRules,
} from '../authorization/render-rules.ts';
import { denyIfRestricted } from '../authorization/restricted-callers.ts';
import { type MemberGate, type Method, method, type UnarySpec, withExceptions } from './method.ts';

/** Decides who may inspect and control the renderer. */
export interface RenderAuthorizer extends RenderRules {
  /** Creates a method that is available in any state of the cluster. */
  method<Request, Response>(spec: UnarySpec<Request, Response>): Method<Request, Response>;
}

/**
 * Authorizes by the cluster's users and roles, in a daemon with a member. On the local socket, root acts as the user root
 * unless it has logged in, because a login needs a majority.
 */
export function memberRenderAuthorizer(
  gate: MemberGate,
  member: Pick<MemberService, 'authRules' | 'hasVersions'>,
): RenderAuthorizer {
  return {
    method(spec) {
      const forUsers = gate.method({ ...spec, learner: () => true });
      const forRoot = gate.method({ ...spec, learner: () => true, guest: ROOT });
      return withExceptions(forUsers, ({ isLocalRoot }) => (isLocalRoot ? forRoot : undefined));
    },
    ...userRules(member.authRules, (range) => member.hasVersions(range)),
  };
}

/** Represents the local callers that may control this daemon; compared by identity. */
const LOCAL_OPERATOR: Principal = { ...ANONYMOUS };

/**
 * Authorizes by the origin of the connection, because a daemon without a member has no users. Only its own host may
 * control it, and anyone who can connect sees its files. If the daemon logs in to its store (`hasStoreCredentials`),
 * errors and diffs could reveal protected keys, so both are limited to root and the daemon's account, which can read
 * its credentials anyway.
 */
export function localRenderAuthorizer(hasStoreCredentials: boolean): RenderAuthorizer {
  const identify = async (caller: Caller): Promise<Principal> => {
    // A proxy admits callers outside --admin-group if its cluster has users, but the renderer doesn't know those users.
    denyIfRestricted(caller);
    if (!isOverLoopback(caller)) return ANONYMOUS;
    if (!hasStoreCredentials) return LOCAL_OPERATOR;
    return (await isRootOrOwnAccount(caller)) ? LOCAL_OPERATOR : ANONYMOUS;
  };
  const who = hasStoreCredentials ? 'root or its own account on its host' : 'its own host';
  return {
    method: (spec) =>
      method({
        ...spec,
        run: async (request, _principal, caller) => spec.run(request, await identify(caller), caller),
      }),
    allows(principal, _subtrees, access) {
      if (principal === LOCAL_OPERATOR) return true;
      if (access === 'read') return !hasStoreCredentials;
      throw new ConfetdError(
        'permission_denied',
        `confetd: this daemon has no users, so only ${who} may change what it does: run the command there`,
      );
    },
    // Whoever may see the status of a file may also learn which keys it reads.
    mayWrite: (principal) => principal === LOCAL_OPERATOR,
    // This daemon can't tell who may write the keys, and a check runs programs with its privileges.
    async authorizeCheck(principal, _keys, caller) {
      if (principal === LOCAL_OPERATOR && (await isRootOrOwnAccount(caller))) return;
      throw new ConfetdError(
        'permission_denied',
        'confetd: this daemon has no users, so only root or its own account on its host may run checks: run the command there with sudo, or ask a member or a proxy',
      );
    },
    // Without `hasStoreCredentials`, any account on this host is served, also one that may not read the files.
    isUser: () => false,
  };
}
