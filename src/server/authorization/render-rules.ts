import {
  etcdError,
  FROM_KEY_END,
  isLoopback,
  TEMPLATES_DIRECTORY,
  utf8ToByteString,
} from '../../lib/index.ts';
import type { AuthRules, Caller, KeyAccess, Principal } from '../../store/auth/index.ts';
import { UNIX_CLIENT } from '../connection/unix-socket.ts';

/** What a caller may do who has been identified. */
export interface RenderRules {
  /** Whether the principal may access all of these subtrees: the keys, and those below them, that a template may read. */
  allows(principal: Principal, subtrees: readonly string[], access: KeyAccess['access']): boolean;
  /** Whether the principal may write exactly these keys. */
  mayWrite(principal: Principal, keys: readonly Buffer[]): boolean;
  /** Rejects unless the caller may have the services' checks run on its own values of these keys. */
  authorizeCheck(principal: Principal, keys: readonly Buffer[], caller: Caller): Promise<void>;
  /** Whether the caller has proved who it is, by a login or, in a store without users, by a client certificate. */
  isUser(principal: Principal, caller: Caller): boolean;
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
  const mayWrite: RenderRules['mayWrite'] = ({ user }, keys) =>
    !authRules.isEnabled ||
    authRules.isRoot(user) ||
    authRules.allows(
      user,
      keys.map((key): KeyAccess => ({ key: key.toString('latin1'), end: '', access: 'write' })),
    );
  return {
    allows({ user }, subtrees, access) {
      if (!authRules.isEnabled || authRules.isRoot(user)) return true;
      // The rights to a file follow from its data alone, wherever its template is kept.
      const data = subtrees.filter((subtree) => !isTemplateSet(subtree));
      // Only root may access a file whose template reads no keys.
      return data.length > 0 && data.every((subtree) => allowsSubtree(user, subtree, access));
    },
    mayWrite,
    async authorizeCheck(principal, keys) {
      if (!mayWrite(principal, keys)) throw etcdError('permissionDenied');
    },
    isUser: (_principal, caller) => authRules.isEnabled || caller.hasOwnCertificate === true,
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

/** Whether a subtree is the directory of a set, which `--template-set` adds to those of each file, and no key in it. */
function isTemplateSet(subtree: string): boolean {
  return subtree.startsWith(TEMPLATES_DIRECTORY) && !subtree.includes('/', TEMPLATES_DIRECTORY.length);
}

/** Whether the caller has connected from a loopback address, or through a Unix socket. */
export function isOverLoopback({ address }: Caller): boolean {
  return isLoopback(address) || address === UNIX_CLIENT;
}

/** Whether the caller runs on this host as root or as the daemon's account, and so can read whatever the daemon can. */
export async function isRootOrOwnAccount(caller: Pick<Caller, 'account'>): Promise<boolean> {
  const account = await caller.account?.();
  return account !== undefined && [0, process.geteuid?.()].includes(account);
}
