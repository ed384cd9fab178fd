import { type CommandSet, type Entry, from } from '../command-set.js';
import type { Invocation } from './command.js';
import { badArguments } from './exit.js';
import { GLOBAL_FLAGS } from './globals.js';

const auth = () => import('./admin/auth.js');
const clusterHealth = () => import('./admin/cluster-health.js');
const member = () => import('./admin/member.js');
const read = () => import('./keys/read.js');
const role = () => import('./admin/role.js');
const store = () => import('./keys/store.js');
const user = () => import('./admin/user.js');
const watch = () => import('./keys/watch.js');

/** The commands of etcd's API 2. Their modules are loaded when they run. */
const COMMANDS: Readonly<Record<string, Entry<Invocation>>> = {
  'auth enable': from(auth, 'authEnable', 'enable auth access controls'),
  'auth disable': from(auth, 'authDisable', 'disable auth access controls'),
  backup: unsupported(
    'not supported; use `snapshot save`',
    'backup copies the directory of a stopped etcd: use `snapshot save FILE`, which backs up a running member, and later `snapshot restore FILE`',
  ),
  'cluster-health': from(clusterHealth, 'clusterHealth', 'checks the health of each member'),
  'exec-watch': from(watch, 'execWatch', 'runs a command for each change to a key or a directory'),
  get: from(read, 'get', 'reads a key'),
  import: unsupported(
    'not supported; use `set`',
    'import is not supported: store the keys with `set`, or restore a snapshot with `snapshot restore FILE`',
  ),
  ls: from(read, 'ls', 'lists a directory'),
  'member list': from(member, 'memberList', 'enumerate existing cluster members'),
  'member add': from(member, 'memberAdd', 'add a new member to the etcd cluster'),
  'member remove': from(member, 'memberRemove', 'remove an existing member from the etcd cluster'),
  'member update': from(member, 'memberUpdate', 'update an existing member in the etcd cluster'),
  mk: from(store, 'mk', 'creates a key'),
  mkdir: from(store, 'mkdir', 'creates a directory'),
  rm: from(store, 'rm', 'deletes a key or a directory'),
  rmdir: from(store, 'rmdir', 'deletes an empty directory'),
  'role add': from(role, 'roleAdd', 'add a new role for the etcd cluster'),
  'role get': from(role, 'roleGet', 'get details for a role'),
  'role list': from(role, 'roleList', 'list all roles'),
  'role remove': from(role, 'roleRemove', 'remove a role from the etcd cluster'),
  'role grant': from(role, 'roleGrant', 'grant path matches to an etcd role'),
  'role revoke': from(role, 'roleRevoke', 'revoke path matches for an etcd role'),
  set: from(store, 'set', 'stores a key'),
  setdir: from(store, 'setdir', 'creates a directory, also in place of a key'),
  update: from(store, 'update', 'changes an existing key'),
  updatedir: from(store, 'updatedir', 'changes the TTL of a directory'),
  'user add': from(user, 'userAdd', 'add a new user for the etcd cluster'),
  'user get': from(user, 'userGet', 'get details for a user'),
  'user list': from(user, 'userList', 'list all current users'),
  'user remove': from(user, 'userRemove', 'remove a user for the etcd cluster'),
  'user grant': from(user, 'userGrant', 'grant roles to an etcd user'),
  'user revoke': from(user, 'userRevoke', 'revoke roles for an etcd user'),
  'user passwd': from(user, 'userPasswd', 'change password for a user'),
  watch: from(watch, 'watch', 'prints changes to a key or a directory'),
};

/** A command that confetctl knows only to say what to do instead. */
function unsupported(summary: string, message: string): Entry<Invocation> {
  return { summary, load: () => Promise.reject(badArguments(message)) };
}

export const API_2: CommandSet<Entry<Invocation>> = { flags: GLOBAL_FLAGS, commands: COMMANDS };
