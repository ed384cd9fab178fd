import { etcdError } from '../../lib/index.js';
import type { Access, Author, AuthRules } from './types.js';

/** Who may do something: any user, root, or users whose roles grant access to these keys. */
export type Requirement = 'user' | 'root' | readonly Access[];

/** What a request requires of its caller; `none` for what anyone may do. */
export type AccessPolicy<Request> = 'none' | 'user' | 'root' | ((request: Request) => Requirement);

/** Throws etcd's error if a user may not do something. The user is empty for callers without credentials. */
export function requirePermission<Request>(
  rules: AuthRules,
  user: string,
  permission: AccessPolicy<Request>,
  request: Request,
): void {
  if (!rules.isEnabled || permission === 'none') return;
  if (user === '') throw etcdError('userEmpty');
  if (permission === 'user' || rules.isRoot(user)) return;
  const required = permission === 'root' ? permission : permission(request);
  if (required === 'user') return;
  if (required === 'root' || !rules.allows(user, required)) throw etcdError('permissionDenied');
}

/** The same for a request that was permitted before it waited: users and roles may have changed since. */
export function recheckPermission<Request>(
  rules: AuthRules,
  author: Author,
  permission: AccessPolicy<Request>,
  request: Request,
): void {
  if (!rules.isEnabled || author.byMember || author.authRevision === rules.revision) return;
  requirePermission(rules, author.user, permission, request);
}
