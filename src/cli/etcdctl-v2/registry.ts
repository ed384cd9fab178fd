import { type CommandSet, type Entry, from } from '../command-set.js';
import type { Invocation } from './command.js';
import { badArguments } from './errors.js';
import { GLOBAL_FLAGS } from './globals.js';

const clusterHealth = () => import('./commands/cluster-health.js');
const member = () => import('./commands/member.js');
const read = () => import('./commands/read.js');
const store = () => import('./commands/write.js');
const watch = () => import('./commands/watch.js');

/** The commands of etcd's API 2. Their modules are loaded when they run. */
const COMMANDS: Readonly<Record<string, Entry<Invocation>>> = {
  auth: onlyInApi3('auth'),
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
  role: onlyInApi3('role'),
  set: from(store, 'set', 'stores a key'),
  setdir: from(store, 'setdir', 'creates a directory, also in place of a key'),
  update: from(store, 'update', 'changes an existing key'),
  updatedir: from(store, 'updatedir', 'changes the TTL of a directory'),
  user: onlyInApi3('user'),
  watch: from(watch, 'watch', 'prints changes to a key or a directory'),
};

/** A command that confetctl knows only to say what to do instead. */
function unsupported(summary: string, message: string): Entry<Invocation> {
  return { summary, load: () => Promise.reject(badArguments(message)) };
}

function onlyInApi3(group: string): Entry<Invocation> {
  return unsupported(
    `not supported; use \`${group}\` of API 3`,
    `users and roles are managed through the v3 API: see \`CONFETCTL_API=3 confetctl ${group} --help\``,
  );
}

export const API_2: CommandSet<Entry<Invocation>> = { flags: GLOBAL_FLAGS, commands: COMMANDS };
