/**
 * Authentication and role-based access control, as in etcd's `auth` package.
 *
 * Users, roles and permissions are replicated state: only log entries change them (`changes.ts`), and they are stored
 * in etcd's format (`rows.ts`). A request is authorized when it arrives, and again when it is applied if the auth
 * revision has changed in between, so a revoked permission can't be used by a request that was in flight. Tokens and
 * cached passwords are kept in memory only. bcrypt runs through a fair queue, so that password guessing from one host
 * doesn't starve the others.
 *
 * Start with `authenticator.ts` (who is the caller?) and `authorize.ts` (may they do this?), then `state.ts`.
 */

export { Accesses, type NextLeaseKey } from './accesses.ts';
export { MemberAuthenticator } from './authenticator.ts';
export { type AccessPolicy, recheckPermission, requirePermission } from './authorize.ts';
export { type Bcrypt, MAX_BCRYPT_COST, MIN_BCRYPT_COST } from './bcrypt.ts';
export { ROOT, type UserChange } from './changes.ts';
export { importJwtTokens } from './lazy.ts';
export { Passwords } from './passwords.ts';
export { KeyPermissions } from './permissions.ts';
export { getRole } from './rows.ts';
export { SimpleTokens } from './simple-tokens.ts';
export { AuthState } from './state.ts';
export type { AuthProviders, TokenProvider, TokenReplicator } from './tokens.ts';
export {
  ANONYMOUS,
  ANONYMOUS_CALLER,
  type Authenticator,
  type AuthRules,
  type Caller,
  type Credentials,
  INTERNAL_PRINCIPAL,
  type KeyAccess,
  NO_CREDENTIALS,
  type Principal,
} from './types.ts';
