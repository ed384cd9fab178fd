import { type CommandEntry, type CommandSet, hasCommandOrGroup, lazyCommand } from '../command-set.ts';
import type { Invocation } from './invocation/command.ts';
import { GLOBAL_FLAGS } from './invocation/globals.ts';

const alarm = () => import('./commands/cluster/alarm.ts');
const apply = () => import('./commands/keys/apply/apply.ts');
const auth = () => import('./commands/access/auth.ts');
const certs = () => import('./commands/certificates/commands.ts');
const compaction = () => import('./commands/keys/compaction.ts');
const completion = () => import('./commands/completion.ts');
const controls = () => import('./commands/controls.ts');
const defrag = () => import('./commands/cluster/defrag.ts');
const del = () => import('./commands/keys/del.ts');
const elect = () => import('./commands/leases/elect.ts');
const endpoint = () => import('./commands/cluster/endpoint.ts');
const execWatch = () => import('./commands/keys/exec-watch.ts');
const exportKeys = () => import('./commands/keys/export.ts');
const forget = () => import('./commands/forget.ts');
const get = () => import('./commands/keys/get.ts');
const history = () => import('./commands/keys/history.ts');
const lease = () => import('./commands/leases/lease.ts');
const lock = () => import('./commands/leases/lock.ts');
const member = () => import('./commands/cluster/member.ts');
const moveLeader = () => import('./commands/cluster/move-leader.ts');
const put = () => import('./commands/keys/put.ts');
const register = () => import('./commands/service/register.ts');
const status = () => import('./commands/status/status.ts');
const why = () => import('./commands/status/why.ts');
const role = () => import('./commands/access/role.ts');
const rollback = () => import('./commands/keys/rollback.ts');
const rollout = () => import('./commands/rollout.ts');
const recipes = () => import('./commands/service/recipes.ts');
const snapshot = () => import('./commands/cluster/snapshot.ts');
const serviceTry = () => import('./commands/service/try.ts');
const txn = () => import('./commands/keys/txn.ts');
const user = () => import('./commands/access/user.ts');
const version = () => import('./commands/version.ts');
const wait = () => import('./commands/wait.ts');
const watch = () => import('./commands/keys/watch.ts');

type Commands = Readonly<Record<string, CommandEntry<Invocation>>>;

/** The commands that look for the socket of this host's daemon if no endpoints are given. */
export const DAEMON_COMMANDS: Commands = {
  accept: lazyCommand(controls, 'accept', 'releases a blocked file, or lets a hook continue'),
  pause: lazyCommand(controls, 'pause', 'pauses a file or a hook, or all of them'),
  resume: lazyCommand(controls, 'resume', 'resumes paused files and hooks'),
  retry: lazyCommand(controls, 'retry', 'retries files that have failed'),
  status: lazyCommand(status, 'status', "shows this host's files, and the problems of all hosts"),
  wait: lazyCommand(wait, 'waitForHosts', 'waits until the files and hooks of all hosts are up to date'),
  why: lazyCommand(why, 'why', "explains why a file has changed, or hasn't"),
};

/** All commands, under their headings in --help-all and the manual. Their modules are loaded when they run. */
export const COMMANDS_BY_HEADING: Readonly<Record<string, Commands>> = {
  Keys: {
    apply: lazyCommand(apply, 'apply', 'checks the keys of a file, and stores them in one transaction'),
    del: lazyCommand(del, 'del', 'deletes one key, a prefix or a range'),
    'exec-watch': lazyCommand(execWatch, 'execWatch', 'runs a command for each change, one run at a time'),
    export: lazyCommand(exportKeys, 'exportKeys', 'prints keys as a YAML or JSON file'),
    get: lazyCommand(get, 'get', 'reads one key, a prefix or a range'),
    history: lazyCommand(history, 'history', 'shows the latest changes of keys, with their authors'),
    put: lazyCommand(put, 'put', 'stores a key'),
    rollback: lazyCommand(rollback, 'rollback', 'restores the keys of a prefix to an earlier revision'),
    txn: lazyCommand(txn, 'txn', 'compares keys, then runs requests atomically'),
    watch: lazyCommand(watch, 'watch', 'prints changes to a key, a range or a prefix'),
  },
  'Files, hooks and hosts': {
    ...DAEMON_COMMANDS,
    forget: lazyCommand(forget, 'forget', 'removes hosts or list syncs that no longer exist from the status'),
  },
  Services: {
    'service list': lazyCommand(recipes, 'serviceList', 'lists the services for which confetd has a recipe'),
    'service show': lazyCommand(recipes, 'serviceShow', 'shows the recipe of a service'),
    'service try': lazyCommand(
      serviceTry,
      'serviceTry',
      'shows whether confetd can handle a service on this host, without changing anything',
    ),
  },
  Rollouts: {
    'rollout abort': lazyCommand(rollout, 'rolloutAbort', 'halts a rollout'),
    'rollout now': lazyCommand(rollout, 'rolloutNow', 'lets all hosts change at once'),
    'rollout pause': lazyCommand(rollout, 'rolloutPause', 'pauses a rollout'),
    'rollout resume': lazyCommand(rollout, 'rolloutResume', 'continues a rollout that is paused or halted'),
    'rollout status': lazyCommand(rollout, 'rolloutStatus', 'shows the rollouts of the cluster'),
  },
  'Leases, locks and registration': {
    elect: lazyCommand(elect, 'elect', 'takes part in the election of a leader, or observes it'),
    'lease grant': lazyCommand(lease, 'leaseGrant', 'starts a lease with a TTL, and prints its ID'),
    'lease keep-alive': lazyCommand(lease, 'leaseKeepAlive', 'keeps a lease alive by renewing it'),
    'lease list': lazyCommand(lease, 'leaseList', 'prints the ID of each lease'),
    'lease revoke': lazyCommand(lease, 'leaseRevoke', 'revokes a lease and deletes its keys'),
    'lease timetolive': lazyCommand(lease, 'leaseTimeToLive', 'shows the remaining TTL of a lease'),
    lock: lazyCommand(lock, 'lock', 'holds a lock while this process or a command runs'),
    register: lazyCommand(
      register,
      'register',
      "keeps a server's key in the store as long as the server is healthy",
    ),
  },
  'Members and backups': {
    'endpoint hashkv': lazyCommand(endpoint, 'endpointHashKv', 'shows the hash of the keys of each endpoint'),
    'endpoint health': lazyCommand(endpoint, 'endpointHealth', 'checks the health of each endpoint'),
    'endpoint status': lazyCommand(endpoint, 'endpointStatus', 'shows the state of each endpoint'),
    'member add': lazyCommand(member, 'memberAdd', 'adds a member, before it is started'),
    'member list': lazyCommand(member, 'memberList', 'lists the members of the cluster'),
    'member promote': lazyCommand(member, 'memberPromote', 'promotes a learner to a voting member'),
    'member remove': lazyCommand(member, 'memberRemove', 'removes a member'),
    'member update': lazyCommand(member, 'memberUpdate', 'changes the peer URLs of a member'),
    'move-leader': lazyCommand(moveLeader, 'moveLeader', 'makes a given member the leader'),
    'snapshot restore': lazyCommand(
      snapshot,
      'snapshotRestore',
      'creates a member of a new cluster from a snapshot',
    ),
    'snapshot save': lazyCommand(snapshot, 'snapshotSave', 'saves a snapshot of a running member'),
    'snapshot status': lazyCommand(snapshot, 'snapshotStatus', 'verifies a snapshot and shows its contents'),
  },
  Maintenance: {
    'alarm disarm': lazyCommand(alarm, 'alarmDisarm', 'clears the alarms that are raised, such as NOSPACE'),
    'alarm list': lazyCommand(alarm, 'alarmList', 'shows which alarms are raised, and for which member'),
    // etcdctl accepts abbreviations, and etcd's documentation uses this one.
    compact: lazyCommand(compaction, 'compaction', 'the same as compaction'),
    compaction: lazyCommand(compaction, 'compaction', 'compacts the history before a revision'),
    defrag: lazyCommand(defrag, 'defrag', 'releases unused disk space of the members'),
  },
  Access: {
    'auth disable': lazyCommand(auth, 'authDisable', 'lets clients in without credentials again'),
    'auth enable': lazyCommand(auth, 'authEnable', 'starts to require credentials and to enforce roles'),
    'auth status': lazyCommand(auth, 'authStatus', 'shows whether authentication is enabled'),
    'certs init': lazyCommand(certs, 'certsInit', 'creates a CA and the certificates of a cluster'),
    'certs renew': lazyCommand(certs, 'certsRenew', 'renews the certificates of all hosts and users'),
    'certs user': lazyCommand(certs, 'certsUser', 'creates the certificate of a user'),
    'role add': lazyCommand(
      role,
      'roleAdd',
      'creates a role: an empty one, or one for a deployment or a server',
    ),
    'role delete': lazyCommand(role, 'roleDelete', 'removes a role, also from its users'),
    'role get': lazyCommand(role, 'roleGet', 'shows which keys a role may read and write'),
    'role grant-permission': lazyCommand(
      role,
      'roleGrantPermission',
      'lets a role read or write a key, a prefix or a range',
    ),
    'role list': lazyCommand(role, 'roleList', 'prints the name of each role'),
    'role revoke-permission': lazyCommand(role, 'roleRevokePermission', 'revokes a permission of a role'),
    'user add': lazyCommand(user, 'userAdd', 'creates an account, without roles at first'),
    'user delete': lazyCommand(user, 'userDelete', 'removes an account'),
    'user get': lazyCommand(user, 'userGet', 'shows the roles of a user'),
    'user grant-role': lazyCommand(user, 'userGrantRole', 'gives a user the permissions of a role'),
    'user list': lazyCommand(user, 'userList', 'prints the name of each user'),
    'user passwd': lazyCommand(user, 'userPasswd', 'sets a new password for an account'),
    'user revoke-role': lazyCommand(user, 'userRevokeRole', 'takes a role away from a user'),
  },
  Other: {
    completion: lazyCommand(
      completion,
      'completion',
      'prints a script that lets the shell complete commands and flags',
    ),
    version: lazyCommand(version, 'version', 'shows the versions of this program and of its API'),
  },
};

/** The same, in alphabetical order. */
export const COMMANDS: Commands = Object.fromEntries(
  Object.values(COMMANDS_BY_HEADING)
    .flatMap((group) => Object.entries(group))
    .sort(([a], [b]) => (a < b ? -1 : 1)),
);

export const API_3 = { flags: GLOBAL_FLAGS, commands: COMMANDS } satisfies CommandSet;

/** Whether a command, or a group of them, has this name. */
export function isConfetctlCommand(name: string): boolean {
  return hasCommandOrGroup(API_3, name);
}
