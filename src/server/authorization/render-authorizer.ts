import { ConfetdError, etcdError, FROM_KEY_END, isLoopback, utf8ToByteString } from '../../lib/index.js';
import {
  ANONYMOUS,
  type AuthRules,
  type Caller,
  type KeyAccess,
  type Principal,
  ROOT,
} from '../../store/auth/index.js';
import type { MemberService } from '../../store/index.js';
import { UNIX_CLIENT } from '../listener/unix-socket.js';
import { type MemberGate, type Method, method, type UnarySpec } from '../methods/method.js';
import { denyIfRestricted } from './restricted-callers.js';

/** Decides who may inspect and control the renderer. */
export interface RenderAuthorizer extends RenderRules {
  /** Creates a method that is available in any state of the cluster. */
  method<Request, Response>(spec: UnarySpec<Request, Response>): Method<Request, Response>;
}

/** What a caller may do who has been identified. */
export interface RenderRules {
  /** Whether the principal may access all of these subtrees: the keys, and those below them, that a template may read. */
  allows(principal: Principal, subtrees: readonly string[], access: KeyAccess['access']): boolean;
  /** Whether the principal may write exactly these keys. */
  mayWrite(principal: Principal, keys: readonly Buffer[]): boolean;
  /** Rejects unless the caller may have the services' checks run on its own values of these keys. */
  authorizeCheck(principal: Principal, keys: readonly Buffer[], caller: Caller): Promise<void>;
  /** False if the caller may be anyone who reaches the port. */
  isUser(principal: Principal): boolean;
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
      const invoke = (...[request, caller]: Parameters<typeof forUsers>) =>
        (caller?.isLocalRoot === true ? forRoot : forUsers)(request, caller);
      return Object.assign(invoke, { permission: spec.permission });
    },
    ...userRules(member.authRules, (range) => member.hasVersions(range)),
  };
}

/** Derives the permissions for files from those for keys. `hasVersions` tells whether a range has, or had, a key. */
export function userRules(
  authRules: Pick<AuthRules, 'isEnabled' | 'isRoot' | 'allows'>,
  hasVersions: (range: KeyAccess) => boolean,
): RenderRules {
  const allowsSubtree = (user: string, subtree: string, access: KeyAccess['access']) => {
    const ranges = subtreeRanges(subtree, access);
    const slashless = subtree === '' ? [] : subtreeRanges(subtree.slice(1), access);
    const isAllowed = (range: KeyAccess) => authRules.allows(user, [range]);
    return (
      ranges.some(isAllowed) &&
      [...ranges, ...slashless].every((range) => isAllowed(range) || !hasVersions(range))
    );
  };
  const mayWrite: RenderAuthorizer['mayWrite'] = ({ user }, keys) =>
    !authRules.isEnabled ||
    authRules.isRoot(user) ||
    authRules.allows(
      user,
      keys.map((key): KeyAccess => ({ key: key.toString('latin1'), end: '', access: 'write' })),
    );
  return {
    allows({ user }, subtrees, access) {
      if (!authRules.isEnabled || authRules.isRoot(user)) return true;
      // Only root may access a file whose template reads no keys.
      return subtrees.length > 0 && subtrees.every((subtree) => allowsSubtree(user, subtree, access));
    },
    mayWrite,
    async authorizeCheck(principal, keys) {
      if (!mayWrite(principal, keys)) throw etcdError('permissionDenied');
    },
    isUser: () => authRules.isEnabled,
  };
}

/**
 * A subtree consists of two ranges: a key, and everything below it. Permission for one range is enough if the other has
 * never had a key. History counts, because the diffs of earlier changes would reveal it. The ranges without the leading
 * slash can only take access away: they may belong to a user who has nothing to do with the file.
 */
function subtreeRanges(subtree: string, access: KeyAccess['access']): readonly KeyAccess[] {
  if (subtree === '') return [{ key: '\0', end: FROM_KEY_END, access }];
  const key = utf8ToByteString(subtree);
  // '0' follows '/' in byte order.
  return [
    { key, end: '', access },
    { key: `${key}/`, end: `${key}0`, access },
  ];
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

/** Whether the caller has connected from a loopback address, or through a Unix socket. */
export function isOverLoopback({ address }: Caller): boolean {
  return isLoopback(address) || address === UNIX_CLIENT;
}

/** Whether the caller runs on this host as root or as the daemon's account, and so can read whatever the daemon can. */
export async function isRootOrOwnAccount(caller: Caller): Promise<boolean> {
  const account = await caller.account?.();
  return account !== undefined && [0, process.geteuid?.()].includes(account);
}
