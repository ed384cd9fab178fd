import { type CommandEntry, type CommandSet, lazyCommand } from '../../command-set.ts';
import type { V2Invocation } from './command.ts';
import { badArguments } from './errors.ts';
import { GLOBAL_FLAGS } from './globals.ts';

const clusterHealth = () => import('./commands/cluster-health.ts');
const exportKeys = () => import('./commands/export.ts');
const member = () => import('./commands/member.ts');
const read = () => import('./commands/read.ts');
const write = () => import('./commands/write.ts');
const watch = () => import('./commands/watch.ts');

/** The commands of etcd's API 2. Their modules are loaded when they run. */
const COMMANDS: Readonly<Record<string, CommandEntry<V2Invocation>>> = {
  auth: onlyInApi3('auth'),
  backup: unsupported(
    'not supported; use `snapshot save`',
    'backup copies the directory of a stopped etcd: use `snapshot save FILE`, which backs up a running member, and later `snapshot restore FILE`',
  ),
  'cluster-health': lazyCommand(clusterHealth, 'clusterHealth', 'checks the health of each member'),
  'exec-watch': lazyCommand(watch, 'execWatch', 'runs a command for each change to a key or a directory'),
  export: lazyCommand(exportKeys, 'exportKeys', 'prints keys as a YAML or JSON file'),
  get: lazyCommand(read, 'get', 'reads a key'),
  import: unsupported(
    'not supported; use `apply`',
    'import is not supported: store a file of keys with `apply FILE`, or restore a snapshot with `snapshot restore FILE`',
  ),
  ls: lazyCommand(read, 'ls', 'lists a directory'),
  'member list': lazyCommand(member, 'memberList', 'shows the members, their URLs and which one leads'),
  'member add': lazyCommand(member, 'memberAdd', 'announces a member to the cluster, before it is started'),
  'member remove': lazyCommand(member, 'memberRemove', 'takes a member out of the cluster for good'),
  'member update': lazyCommand(member, 'memberUpdate', 'changes the peer URLs of a member'),
  mk: lazyCommand(write, 'mk', 'creates a key'),
  mkdir: lazyCommand(write, 'mkdir', 'creates a directory'),
  rm: lazyCommand(write, 'rm', 'deletes a key; with --dir or -r, also a directory'),
  rmdir: lazyCommand(write, 'rmdir', 'deletes an empty directory'),
  role: onlyInApi3('role'),
  set: lazyCommand(write, 'set', 'stores a key'),
  setdir: lazyCommand(write, 'setdir', 'creates a directory, replacing a key of that name'),
  update: lazyCommand(write, 'update', 'changes an existing key'),
  updatedir: lazyCommand(write, 'updatedir', 'changes the TTL of a directory'),
  user: onlyInApi3('user'),
  watch: lazyCommand(watch, 'watch', 'prints changes to a key or a directory'),
};

/** Creates the entry for a command of etcdctl that only fails, with a message that names the alternative. */
function unsupported(summary: string, message: string): CommandEntry<V2Invocation> {
  return { summary, load: () => Promise.reject(badArguments(message)) };
}

function onlyInApi3(group: string): CommandEntry<V2Invocation> {
  return unsupported(
    `not supported; use \`${group}\` of API 3`,
    `users and roles are managed through the v3 API: see \`CONFETCTL_API=3 confetctl ${group} --help\``,
  );
}

export const API_2: CommandSet<CommandEntry<V2Invocation>> = { flags: GLOBAL_FLAGS, commands: COMMANDS };
