import { type CommandEntry, lazyCommand } from '../command-set.js';
import type { Invocation } from './command.js';

const alarm = () => import('./cluster/alarm.js');
const auth = () => import('./access/auth.js');
const certs = () => import('./access/certs.js');
const compaction = () => import('./keys/compaction.js');
const completion = () => import('./completion.js');
const controls = () => import('./files/controls.js');
const defrag = () => import('./cluster/defrag.js');
const del = () => import('./keys/del.js');
const downgrade = () => import('./cluster/downgrade.js');
const elect = () => import('./leases/elect.js');
const endpoint = () => import('./cluster/endpoint.js');
const execWatch = () => import('./keys/exec-watch.js');
const fleetStatus = () => import('./hosts/status.js');
const fleetWait = () => import('./hosts/wait.js');
const fleetWhy = () => import('./hosts/why.js');
const forget = () => import('./hosts/forget.js');
const get = () => import('./keys/get.js');
const history = () => import('./keys/history.js');
const lease = () => import('./leases/lease.js');
const lock = () => import('./leases/lock.js');
const member = () => import('./cluster/member.js');
const moveLeader = () => import('./cluster/move-leader.js');
const put = () => import('./keys/put.js');
const register = () => import('./service/register.js');
const renderStatus = () => import('./files/status.js');
const renderWait = () => import('./files/wait.js');
const renderWhy = () => import('./files/why.js');
const role = () => import('./access/role.js');
const rollback = () => import('./keys/rollback.js');
const rollout = () => import('./hosts/rollout.js');
const service = () => import('./service/recipes.js');
const snapshot = () => import('./cluster/snapshot.js');
const tryService = () => import('./service/try.js');
const txn = () => import('./keys/txn.js');
const user = () => import('./access/user.js');
const version = () => import('./version.js');
const watch = () => import('./keys/watch.js');

/** All commands. Their modules are loaded when they run. */
export const COMMANDS: Readonly<Record<string, CommandEntry<Invocation>>> = {
  'alarm disarm': lazyCommand(alarm, 'alarmDisarm', 'disarms all alarms'),
  'alarm list': lazyCommand(alarm, 'alarmList', 'lists all alarms'),
  'auth disable': lazyCommand(auth, 'authDisable', 'disables authentication'),
  'auth enable': lazyCommand(auth, 'authEnable', 'enables authentication'),
  'auth status': lazyCommand(auth, 'authStatus', 'shows whether authentication is enabled'),
  'certs init': lazyCommand(certs, 'certsInit', 'creates a CA and the certificates of a cluster'),
  'certs renew': lazyCommand(certs, 'certsRenew', 'renews all these certificates'),
  'certs user': lazyCommand(certs, 'certsUser', 'creates the certificate of a user'),
  // etcdctl accepts abbreviations, and etcd's documentation uses this one.
  compact: lazyCommand(compaction, 'compaction', 'the same as compaction'),
  compaction: lazyCommand(compaction, 'compaction', 'compacts the history before a revision'),
  completion: lazyCommand(
    completion,
    'completion',
    'prints a script that lets the shell complete commands and flags',
  ),
  defrag: lazyCommand(defrag, 'defrag', 'releases unused disk space of the members'),
  del: lazyCommand(del, 'del', 'deletes a key or a range of keys'),
  'downgrade cancel': lazyCommand(downgrade, 'downgradeCancel', 'cancels the downgrade of the cluster'),
  'downgrade enable': lazyCommand(
    downgrade,
    'downgradeEnable',
    'prepares the cluster for members of an earlier version',
  ),
  'downgrade validate': lazyCommand(
    downgrade,
    'downgradeValidate',
    'checks whether the cluster can be downgraded to a version',
  ),
  elect: lazyCommand(elect, 'elect', 'takes part in the election of a leader, or observes it'),
  'endpoint hashkv': lazyCommand(endpoint, 'endpointHashKv', 'shows the hash of the keys of each endpoint'),
  'endpoint health': lazyCommand(endpoint, 'endpointHealth', 'checks the health of each endpoint'),
  'endpoint status': lazyCommand(endpoint, 'endpointStatus', 'shows the state of each endpoint'),
  'exec-watch': lazyCommand(execWatch, 'execWatch', 'runs a command when keys change, one run at a time'),
  'fleet forget': lazyCommand(
    forget,
    'fleetForget',
    'removes a host that no longer exists from the list of hosts',
  ),
  'fleet status': lazyCommand(
    fleetStatus,
    'fleetStatus',
    'shows for each host whether its files match the keys',
  ),
  'fleet wait': lazyCommand(fleetWait, 'fleetWait', 'waits until every host has rendered up to a revision'),
  'fleet why': lazyCommand(fleetWhy, 'fleetWhy', 'shows what is wrong on which hosts, and what to do'),
  get: lazyCommand(get, 'get', 'reads a key or a range of keys'),
  history: lazyCommand(history, 'history', 'shows who changed a key, and when'),
  'lease grant': lazyCommand(lease, 'leaseGrant', 'creates a lease'),
  'lease keep-alive': lazyCommand(lease, 'leaseKeepAlive', 'keeps a lease alive by renewing it'),
  'lease list': lazyCommand(lease, 'leaseList', 'lists all leases'),
  'lease revoke': lazyCommand(lease, 'leaseRevoke', 'revokes a lease and deletes its keys'),
  'lease timetolive': lazyCommand(lease, 'leaseTimeToLive', 'shows the remaining TTL of a lease'),
  lock: lazyCommand(lock, 'lock', 'holds a lock while this process or a command runs'),
  'member add': lazyCommand(member, 'memberAdd', 'adds a member, before it is started'),
  'member list': lazyCommand(member, 'memberList', 'lists the members of the cluster'),
  'member promote': lazyCommand(member, 'memberPromote', 'promotes a learner to a voting member'),
  'member remove': lazyCommand(member, 'memberRemove', 'removes a member'),
  'member update': lazyCommand(member, 'memberUpdate', 'changes the peer URLs of a member'),
  'move-leader': lazyCommand(moveLeader, 'moveLeader', 'transfers leadership to another member'),
  put: lazyCommand(put, 'put', 'stores a key'),
  register: lazyCommand(
    register,
    'register',
    'registers a service: keeps a key as long as the service is well',
  ),
  'render accept': lazyCommand(
    controls,
    'renderAccept',
    'accepts the current source for a file that is held',
  ),
  'render pause': lazyCommand(controls, 'renderPause', 'pauses rendering of one file or of all files'),
  'render resume': lazyCommand(controls, 'renderResume', 'resumes rendering of paused files'),
  'render retry': lazyCommand(controls, 'renderRetry', 'tries files again that have failed'),
  'render status': lazyCommand(renderStatus, 'renderStatus', 'shows the state of each rendered file'),
  'render wait': lazyCommand(renderWait, 'renderWait', 'waits until every file is rendered up to a revision'),
  'render why': lazyCommand(
    renderWhy,
    'renderWhy',
    'shows the dependencies of a file and the change that caused its last render',
  ),
  'role add': lazyCommand(role, 'roleAdd', 'adds a role'),
  'role delete': lazyCommand(role, 'roleDelete', 'deletes a role'),
  'role get': lazyCommand(role, 'roleGet', 'shows the permissions of a role'),
  'role grant-permission': lazyCommand(
    role,
    'roleGrantPermission',
    'grants a role access to a key or a range of keys',
  ),
  'role list': lazyCommand(role, 'roleList', 'lists all roles'),
  'role revoke-permission': lazyCommand(role, 'roleRevokePermission', 'revokes a permission of a role'),
  rollback: lazyCommand(rollback, 'rollback', 'restores the keys of a prefix to an earlier revision'),
  'rollout abort': lazyCommand(rollout, 'rolloutAbort', 'halts a rollout'),
  'rollout now': lazyCommand(rollout, 'rolloutNow', 'lets all hosts change at once'),
  'rollout pause': lazyCommand(rollout, 'rolloutPause', 'pauses a rollout'),
  'rollout resume': lazyCommand(rollout, 'rolloutResume', 'continues a rollout that is paused or halted'),
  'rollout status': lazyCommand(rollout, 'rolloutStatus', 'shows the rollouts of the cluster'),
  'service list': lazyCommand(
    service,
    'serviceList',
    'lists the services that confetd can check, reload and prove',
  ),
  'service show': lazyCommand(service, 'serviceShow', 'shows how a service is checked, reloaded and proven'),
  'service try': lazyCommand(
    tryService,
    'serviceTry',
    'shows whether confetd can handle a service on this host, without changing anything',
  ),
  'snapshot restore': lazyCommand(
    snapshot,
    'snapshotRestore',
    'creates a member of a new cluster from a snapshot',
  ),
  'snapshot save': lazyCommand(snapshot, 'snapshotSave', 'saves a snapshot of a running member'),
  'snapshot status': lazyCommand(snapshot, 'snapshotStatus', 'verifies a snapshot and shows its contents'),
  txn: lazyCommand(txn, 'txn', 'runs comparisons and requests in one transaction'),
  'user add': lazyCommand(user, 'userAdd', 'adds a user'),
  'user delete': lazyCommand(user, 'userDelete', 'deletes a user'),
  'user get': lazyCommand(user, 'userGet', 'shows the roles of a user'),
  'user grant-role': lazyCommand(user, 'userGrantRole', 'grants a role to a user'),
  'user list': lazyCommand(user, 'userList', 'lists all users'),
  'user passwd': lazyCommand(user, 'userPasswd', 'changes the password of a user'),
  'user revoke-role': lazyCommand(user, 'userRevokeRole', 'revokes a role from a user'),
  version: lazyCommand(version, 'version', 'prints the version'),
  watch: lazyCommand(watch, 'watch', 'prints changes to a key, a range or a prefix'),
};
