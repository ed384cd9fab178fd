/** TODO: what it is, what it guarantees, where to start reading. */

export { Accesses, type NextLeaseKey } from './accesses.js';
export { MemberAuthenticator } from './authenticator.js';
export { type AccessPolicy, recheckPermission, requirePermission } from './authorize.js';
export { type Bcrypt, MAX_BCRYPT_COST, MIN_BCRYPT_COST } from './bcrypt.js';
export { ROOT, type UserChange } from './changes.js';
export { noPasswordError, Passwords } from './passwords.js';
export { getRole } from './rows.js';
export { SimpleTokens } from './simple-tokens.js';
export { AuthState } from './state.js';
export type { Logins, TokenLog, TokenProvider } from './tokens.js';
export {
  ANONYMOUS,
  ANONYMOUS_CALLER,
  type Authenticator,
  type Author,
  type AuthRules,
  BY_MEMBER,
  type Caller,
  type Credentials,
  type KeyAccess,
  NO_CREDENTIALS,
} from './types.js';
