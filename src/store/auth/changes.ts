import {
  ConfetdError,
  etcdError,
  FROM_KEY_END,
  type Sliced,
  toByteString,
  unreachable,
  utf8ToByteString,
} from '../../lib/index.ts';
import { type Permission, User } from '../../proto/generated/etcd_auth.ts';
import type * as rpc from '../../proto/generated/etcd_rpc.ts';
import type { AuthChange } from '../../proto/generated/member.ts';
import { keyFits, MAX_ENCODED_KEY_BYTES, scanChunks, type WriteTxn } from '../mvcc/index.ts';
import { decodeHash } from './passwords.ts';
import {
  type AuthWrites,
  getRole,
  getUser,
  increaseRevision,
  putRole,
  putUser,
  readEnabled,
  writeEnabled,
} from './rows.ts';

/** The name of etcd's superuser, and of the role that has every permission. */
export const ROOT = 'root';

/** Number of users read per chunk while a role is deleted. */
const CHUNK_ROWS = 250;

export type UserChange = Exclude<NonNullable<AuthChange['change']>, { $case: 'tokenGrant' }>;

/** Applies a change to users or roles. If it is invalid, throws etcd's error and changes nothing. */
export function* applyUserChange(txn: WriteTxn, change: UserChange): Sliced<void> {
  switch (change.$case) {
    case 'enable':
      return enable(txn);
    case 'disable':
      return disable(txn);
    case 'userAdd':
      return addUser(txn, change.value);
    case 'userDelete':
      return deleteUser(txn, change.value);
    case 'userChangePassword':
      return changePassword(txn, change.value);
    case 'rootPassword':
      return setRootPassword(txn, change.value);
    case 'userGrantRole':
      return grantRole(txn, change.value);
    case 'userRevokeRole':
      return revokeRole(txn, change.value);
    case 'roleAdd':
      return addRole(txn, change.value);
    case 'roleDelete':
      return yield* deleteRole(txn, change.value);
    case 'roleGrantPermission':
      return grantPermission(txn, change.value);
    case 'roleRevokePermission':
      return revokePermission(txn, change.value);
    default:
      return unreachable(change);
  }
}

function enable(txn: AuthWrites): void {
  if (readEnabled(txn)) return;
  const root = requireUser(txn, ROOT, 'rootUserMissing');
  if (!root.roles.includes(ROOT)) throw etcdError('rootRoleMissing');
  writeEnabled(txn, true);
}

function disable(txn: AuthWrites): void {
  if (!readEnabled(txn)) return;
  writeEnabled(txn, false);
  increaseRevision(txn);
}

function addUser(txn: AuthWrites, { name, options, hashedPassword }: rpc.AuthUserAddRequest): void {
  if (name === '') throw etcdError('userEmpty');
  checkName(name);
  if (getUser(txn, name) !== undefined) throw etcdError('userExists');
  const noPassword = options?.noPassword === true;
  const password = noPassword ? Buffer.alloc(0) : decodeHash(hashedPassword);
  putUser(txn, { name: Buffer.from(name), password, roles: [], options: { noPassword } });
  increaseRevision(txn);
}

function deleteUser(txn: AuthWrites, { name }: rpc.AuthUserDeleteRequest): void {
  if (name === ROOT && readEnabled(txn)) throw etcdError('invalidAuthManagement');
  requireUser(txn, name);
  txn.table('users').remove(utf8ToByteString(name));
  increaseRevision(txn);
}

function changePassword(txn: AuthWrites, request: rpc.AuthUserChangePasswordRequest): void {
  const user = requireUser(txn, request.name);
  // etcd 3.6 reports success here, and discards the password.
  if (user.options?.noPassword === true) throw etcdError('noPassword');
  putUser(txn, { ...user, password: decodeHash(request.hashedPassword) });
  increaseRevision(txn);
}

/** Unlike {@link changePassword}, this also works if root was created without a password. */
function setRootPassword(txn: AuthWrites, hash: string): void {
  const roles = new Set(getUser(txn, ROOT)?.roles).add(ROOT);
  putUser(txn, {
    name: Buffer.from(ROOT),
    password: decodeHash(hash),
    roles: [...roles].sort(compareUtf8),
    options: { noPassword: false },
  });
  increaseRevision(txn);
}

function grantRole(txn: AuthWrites, { user: name, role }: rpc.AuthUserGrantRoleRequest): void {
  const user = requireUser(txn, name);
  // As in etcd, the role root needs no row.
  if (role !== ROOT && getRole(txn, role) === undefined) throw etcdError('roleNotFound');
  if (user.roles.includes(role)) return;
  putUser(txn, { ...user, roles: [...user.roles, role].sort(compareUtf8) });
  increaseRevision(txn);
}

function revokeRole(txn: AuthWrites, { name, role }: rpc.AuthUserRevokeRoleRequest): void {
  if (name === ROOT && role === ROOT && readEnabled(txn)) throw etcdError('invalidAuthManagement');
  const user = requireUser(txn, name);
  if (!user.roles.includes(role)) throw etcdError('roleNotGranted');
  putUser(txn, withoutRole(user, role));
  increaseRevision(txn);
}

function addRole(txn: AuthWrites, { name }: rpc.AuthRoleAddRequest): void {
  if (name === '') throw etcdError('roleEmpty');
  checkName(name);
  if (getRole(txn, name) !== undefined) throw etcdError('roleExists');
  putRole(txn, { name: Buffer.from(name), keyPermission: [] });
  increaseRevision(txn);
}

/** Also revokes the role from all users who have it. */
function* deleteRole(txn: WriteTxn, { role }: rpc.AuthRoleDeleteRequest): Sliced<void> {
  if (role === ROOT && readEnabled(txn)) throw etcdError('invalidAuthManagement');
  if (getRole(txn, role) === undefined) throw etcdError('roleNotFound');
  for (const { rows } of scanChunks(txn.table('users'), { start: '', end: undefined, limit: CHUNK_ROWS })) {
    for (const { value } of rows) {
      const user = User.decode(value);
      if (user.roles.includes(role)) putUser(txn, withoutRole(user, role));
    }
    if (txn.budget.consume(rows.length)) yield;
  }
  txn.table('roles').remove(utf8ToByteString(role));
  increaseRevision(txn);
}

/** An existing permission for exactly the same range is replaced. */
function grantPermission(txn: AuthWrites, { name, perm }: rpc.AuthRoleGrantPermissionRequest): void {
  if (perm === undefined) throw etcdError('permissionNotGiven');
  if (!isValidRange(perm)) throw etcdError('invalidAuthManagement');
  const role = requireRole(txn, name);
  const granted = role.keyPermission;
  const keyPermission = granted.some((other) => hasSameRange(other, perm))
    ? granted.map((other) => (hasSameRange(other, perm) ? perm : other))
    : [...granted, perm].sort((a, b) => a.key.compare(b.key));
  putRole(txn, { ...role, keyPermission });
  increaseRevision(txn);
}

function revokePermission(txn: AuthWrites, request: rpc.AuthRoleRevokePermissionRequest): void {
  const role = requireRole(txn, request.role);
  const keyPermission = role.keyPermission.filter((other) => !hasSameRange(other, request));
  if (keyPermission.length === role.keyPermission.length) throw etcdError('permissionNotGranted');
  putRole(txn, { ...role, keyPermission });
  increaseRevision(txn);
}

function requireUser(
  txn: AuthWrites,
  name: string,
  missing: 'userNotFound' | 'rootUserMissing' = 'userNotFound',
) {
  const user = getUser(txn, name);
  if (user === undefined) throw etcdError(missing);
  return user;
}

function requireRole(txn: AuthWrites, name: string) {
  const role = getRole(txn, name);
  if (role === undefined) throw etcdError('roleNotFound');
  return role;
}

function withoutRole(user: User, role: string): User {
  return { ...user, roles: user.roles.filter((other) => other !== role) };
}

function hasSameRange(
  permission: Permission,
  { key, rangeEnd }: Pick<Permission, 'key' | 'rangeEnd'>,
): boolean {
  return permission.key.equals(key) && permission.rangeEnd.equals(rangeEnd);
}

/** Whether a permission covers a single key or a non-empty range. */
function isValidRange({ key, rangeEnd }: Permission): boolean {
  if (key.length === 0) return false;
  return rangeEnd.length === 0 || key.compare(rangeEnd) < 0 || toByteString(rangeEnd) === FROM_KEY_END;
}

/** Names are used as table keys, so the limit on key length applies to them. */
function checkName(name: string): void {
  if (keyFits(utf8ToByteString(name))) return;
  throw new ConfetdError(
    'invalid_argument',
    `confetd: the name of a user or role is too long: expected at most ${MAX_ENCODED_KEY_BYTES} bytes`,
  );
}

/** Compares by UTF-8 bytes, as Go compares strings. */
function compareUtf8(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}
