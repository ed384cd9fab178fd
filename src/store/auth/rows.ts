import { toBytes, utf8ToByteString } from '../../lib/index.ts';
import { Role, User } from '../../proto/generated/etcd_auth.ts';
import { type RowAccess, type RowReads, revisionAt, revisionBytes } from '../mvcc/index.ts';

/*
 * The tables of this module have the same rows as etcd's buckets, so that snapshots contain them unchanged. `users` and
 * `roles`: name → authpb.User or authpb.Role. `auth`: these two rows, which don't exist before the first change.
 */
const ENABLED_ROW = 'authEnabled';
const REVISION_ROW = 'authRevision';

/** The auth revision of a cluster that has never had a user or a role. */
const INITIAL_REVISION = 1;

/** This module's tables: read-only by default, writable inside a transaction ({@link AuthWrites}). */
export interface AuthTables<Rows extends Pick<RowReads, 'get'> = RowReads> {
  table(name: 'auth' | 'users' | 'roles'): Rows;
}

export type AuthWrites = AuthTables<RowAccess>;

export function readEnabled(tables: AuthTables): boolean {
  return tables.table('auth').get(ENABLED_ROW)?.[0] === 1;
}

export function writeEnabled(tables: AuthWrites, enabled: boolean): void {
  tables.table('auth').put(ENABLED_ROW, Buffer.from([enabled ? 1 : 0]));
}

export function readRevision(tables: AuthTables): number {
  const row = tables.table('auth').get(REVISION_ROW);
  return row === undefined ? INITIAL_REVISION : revisionAt(row.toString('latin1'), 0);
}

export function increaseRevision(tables: AuthWrites): void {
  tables.table('auth').put(REVISION_ROW, toBytes(revisionBytes(readRevision(tables) + 1)));
}

export function getUser(tables: AuthTables, name: string): User | undefined {
  const row = name === '' ? undefined : tables.table('users').get(utf8ToByteString(name));
  return row && User.decode(row);
}

export function putUser(tables: AuthWrites, user: User): void {
  tables.table('users').put(user.name.toString('latin1'), User.encode(user).finish());
}

export function getRole(tables: AuthTables, name: string): Role | undefined {
  const row = name === '' ? undefined : tables.table('roles').get(utf8ToByteString(name));
  return row && Role.decode(row);
}

export function putRole(tables: AuthWrites, role: Role): void {
  tables.table('roles').put(role.name.toString('latin1'), Role.encode(role).finish());
}
