import { type Entry, from } from '../command-set.js';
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
export const COMMANDS: Readonly<Record<string, Entry<Invocation>>> = {
  'alarm disarm': from(alarm, 'alarmDisarm', 'disarms all alarms'),
  'alarm list': from(alarm, 'alarmList', 'lists all alarms'),
  'auth disable': from(auth, 'authDisable', 'disables authentication'),
  'auth enable': from(auth, 'authEnable', 'enables authentication'),
  'auth status': from(auth, 'authStatus', 'shows whether authentication is enabled'),
  'certs init': from(certs, 'certsInit', 'creates a CA and the certificates of a cluster'),
  'certs renew': from(certs, 'certsRenew', 'renews all these certificates'),
  'certs user': from(certs, 'certsUser', 'creates the certificate of a user'),
  // etcdctl accepts abbreviations, and etcd's documentation uses this one.
  compact: from(compaction, 'compaction', 'the same as compaction'),
  compaction: from(compaction, 'compaction', 'compacts the history before a revision'),
  completion: from(
    completion,
    'completion',
    'prints a script that lets the shell complete commands and flags',
  ),
  defrag: from(defrag, 'defrag', 'releases unused disk space of the members'),
  del: from(del, 'del', 'deletes a key or a range of keys'),
  'downgrade cancel': from(downgrade, 'downgradeCancel', 'cancels the downgrade of the cluster'),
  'downgrade enable': from(
    downgrade,
    'downgradeEnable',
    'prepares the cluster for members of an earlier version',
  ),
  'downgrade validate': from(
    downgrade,
    'downgradeValidate',
    'checks whether the cluster can be downgraded to a version',
  ),
  elect: from(elect, 'elect', 'takes part in the election of a leader, or observes it'),
  'endpoint hashkv': from(endpoint, 'endpointHashKv', 'shows the hash of the keys of each endpoint'),
  'endpoint health': from(endpoint, 'endpointHealth', 'checks the health of each endpoint'),
  'endpoint status': from(endpoint, 'endpointStatus', 'shows the state of each endpoint'),
  'exec-watch': from(execWatch, 'execWatch', 'runs a command when keys change, one run at a time'),
  'fleet forget': from(forget, 'fleetForget', 'removes a host that no longer exists from the list of hosts'),
  'fleet status': from(fleetStatus, 'fleetStatus', 'shows for each host whether its files match the keys'),
  'fleet wait': from(fleetWait, 'fleetWait', 'waits until every host has rendered up to a revision'),
  'fleet why': from(fleetWhy, 'fleetWhy', 'shows what is wrong on which hosts, and what to do'),
  get: from(get, 'get', 'reads a key or a range of keys'),
  history: from(history, 'history', 'shows who changed a key, and when'),
  'lease grant': from(lease, 'leaseGrant', 'creates a lease'),
  'lease keep-alive': from(lease, 'leaseKeepAlive', 'keeps a lease alive by renewing it'),
  'lease list': from(lease, 'leaseList', 'lists all leases'),
  'lease revoke': from(lease, 'leaseRevoke', 'revokes a lease and deletes its keys'),
  'lease timetolive': from(lease, 'leaseTimeToLive', 'shows the remaining TTL of a lease'),
  lock: from(lock, 'lock', 'holds a lock while this process or a command runs'),
  'member add': from(member, 'memberAdd', 'adds a member, before it is started'),
  'member list': from(member, 'memberList', 'lists the members of the cluster'),
  'member promote': from(member, 'memberPromote', 'promotes a learner to a voting member'),
  'member remove': from(member, 'memberRemove', 'removes a member'),
  'member update': from(member, 'memberUpdate', 'changes the peer URLs of a member'),
  'move-leader': from(moveLeader, 'moveLeader', 'transfers leadership to another member'),
  put: from(put, 'put', 'stores a key'),
  register: from(register, 'register', 'registers a service: keeps a key as long as the service is well'),
  'render accept': from(controls, 'renderAccept', 'accepts the current source for a file that is held'),
  'render pause': from(controls, 'renderPause', 'pauses rendering of one file or of all files'),
  'render resume': from(controls, 'renderResume', 'resumes rendering of paused files'),
  'render retry': from(controls, 'renderRetry', 'tries files again that have failed'),
  'render status': from(renderStatus, 'renderStatus', 'shows the state of each rendered file'),
  'render wait': from(renderWait, 'renderWait', 'waits until every file is rendered up to a revision'),
  'render why': from(
    renderWhy,
    'renderWhy',
    'shows the dependencies of a file and the change that caused its last render',
  ),
  'role add': from(role, 'roleAdd', 'adds a role'),
  'role delete': from(role, 'roleDelete', 'deletes a role'),
  'role get': from(role, 'roleGet', 'shows the permissions of a role'),
  'role grant-permission': from(
    role,
    'roleGrantPermission',
    'grants a role access to a key or a range of keys',
  ),
  'role list': from(role, 'roleList', 'lists all roles'),
  'role revoke-permission': from(role, 'roleRevokePermission', 'revokes a permission of a role'),
  rollback: from(rollback, 'rollback', 'restores the keys of a prefix to an earlier revision'),
  'rollout abort': from(rollout, 'rolloutAbort', 'halts a rollout'),
  'rollout now': from(rollout, 'rolloutNow', 'lets all hosts change at once'),
  'rollout pause': from(rollout, 'rolloutPause', 'pauses a rollout'),
  'rollout resume': from(rollout, 'rolloutResume', 'continues a rollout that is paused or halted'),
  'rollout status': from(rollout, 'rolloutStatus', 'shows the rollouts of the cluster'),
  'service list': from(service, 'serviceList', 'lists the services that confetd can check, reload and prove'),
  'service show': from(service, 'serviceShow', 'shows how a service is checked, reloaded and proven'),
  'service try': from(
    tryService,
    'serviceTry',
    'shows whether confetd can handle a service on this host, without changing anything',
  ),
  'snapshot restore': from(snapshot, 'snapshotRestore', 'creates a member of a new cluster from a snapshot'),
  'snapshot save': from(snapshot, 'snapshotSave', 'saves a snapshot of a running member'),
  'snapshot status': from(snapshot, 'snapshotStatus', 'verifies a snapshot and shows its contents'),
  txn: from(txn, 'txn', 'runs comparisons and requests in one transaction'),
  'user add': from(user, 'userAdd', 'adds a user'),
  'user delete': from(user, 'userDelete', 'deletes a user'),
  'user get': from(user, 'userGet', 'shows the roles of a user'),
  'user grant-role': from(user, 'userGrantRole', 'grants a role to a user'),
  'user list': from(user, 'userList', 'lists all users'),
  'user passwd': from(user, 'userPasswd', 'changes the password of a user'),
  'user revoke-role': from(user, 'userRevokeRole', 'revokes a role from a user'),
  version: from(version, 'version', 'prints the version'),
  watch: from(watch, 'watch', 'prints changes to a key, a range or a prefix'),
};
