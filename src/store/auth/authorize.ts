import { etcdError } from '../../lib/index.ts';
import type { Access, AuthRules, Principal } from './types.ts';

/** Who is authorized: any authenticated user, only root, or users whose roles grant these accesses. */
export type Requirement = 'user' | 'root' | readonly Access[];

/** What a method requires of its caller; `none` for a method that needs no authentication. */
export type AccessPolicy<Request> = 'none' | 'user' | 'root' | ((request: Request) => Requirement);

/**
 * Authorizes a request. `user` is empty for a caller without credentials.
 * @throws etcd's `userEmpty` or `permissionDenied`.
 */
export function requirePermission<Request>(
  authRules: AuthRules,
  user: string,
  policy: AccessPolicy<Request>,
  request: Request,
): void {
  if (!authRules.isEnabled || policy === 'none') return;
  if (user === '') throw etcdError('userEmpty');
  if (policy === 'user' || authRules.isRoot(user)) return;
  const required = policy === 'root' ? policy : policy(request);
  if (required === 'user') return;
  if (required === 'root' || !authRules.allows(user, required)) throw etcdError('permissionDenied');
}

/** Authorizes a request again if the auth revision has changed since {@link requirePermission} accepted it. */
export function recheckPermission<Request>(
  authRules: AuthRules,
  principal: Principal,
  policy: AccessPolicy<Request>,
  request: Request,
): void {
  if (!authRules.isEnabled || principal.isInternal || principal.authRevision === authRules.revision) return;
  requirePermission(authRules, principal.user, policy, request);
}
