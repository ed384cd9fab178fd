import type { ServiceName } from '../grpc/services/handlers.ts';
import type { MethodTable } from '../methods/table.ts';

/** The paths of each method below the prefix. Health checks and streamed ranges exist only in gRPC. */
type Paths = {
  readonly [Service in Exclude<ServiceName, 'Health'>]: {
    readonly [Name in Exclude<keyof NonNullable<MethodTable[Service]>, 'rangeStream'>]: readonly [
      string,
      ...string[],
    ];
  };
};

/** etcd serves both prefixes; its own clients use the first one. */
export const PREFIXES = ['/v3', '/v3beta'] as const;

/** etcd's paths for JSON. A method added to the method table causes a compile error until it has a path here. */
export const PATHS: Paths = {
  KV: {
    range: ['/kv/range'],
    put: ['/kv/put'],
    deleteRange: ['/kv/deleterange'],
    txn: ['/kv/txn'],
    compact: ['/kv/compaction'],
  },
  Watch: { watch: ['/watch'] },
  Lease: {
    leaseGrant: ['/lease/grant'],
    leaseRevoke: ['/lease/revoke', '/kv/lease/revoke'],
    leaseKeepAlive: ['/lease/keepalive'],
    leaseTimeToLive: ['/lease/timetolive', '/kv/lease/timetolive'],
    leaseLeases: ['/lease/leases', '/kv/lease/leases'],
  },
  Cluster: {
    memberAdd: ['/cluster/member/add'],
    memberRemove: ['/cluster/member/remove'],
    memberUpdate: ['/cluster/member/update'],
    memberList: ['/cluster/member/list'],
    memberPromote: ['/cluster/member/promote'],
  },
  Maintenance: {
    alarm: ['/maintenance/alarm'],
    status: ['/maintenance/status'],
    defragment: ['/maintenance/defragment'],
    hash: ['/maintenance/hash'],
    hashKv: ['/maintenance/hashkv'],
    snapshot: ['/maintenance/snapshot'],
    moveLeader: ['/maintenance/transfer-leadership'],
    downgrade: ['/maintenance/downgrade'],
  },
  Auth: {
    authEnable: ['/auth/enable'],
    authDisable: ['/auth/disable'],
    authStatus: ['/auth/status'],
    authenticate: ['/auth/authenticate'],
    userAdd: ['/auth/user/add'],
    userGet: ['/auth/user/get'],
    userList: ['/auth/user/list'],
    userDelete: ['/auth/user/delete'],
    userChangePassword: ['/auth/user/changepw'],
    userGrantRole: ['/auth/user/grant'],
    userRevokeRole: ['/auth/user/revoke'],
    roleAdd: ['/auth/role/add'],
    roleGet: ['/auth/role/get'],
    roleList: ['/auth/role/list'],
    roleDelete: ['/auth/role/delete'],
    roleGrantPermission: ['/auth/role/grant'],
    roleRevokePermission: ['/auth/role/revoke'],
  },
  ClusterView: { get: ['/cluster/view'] },
  History: { changes: ['/history/changes'] },
  Lock: {
    lock: ['/lock/lock'],
    unlock: ['/lock/unlock'],
  },
  Election: {
    campaign: ['/election/campaign'],
    proclaim: ['/election/proclaim'],
    leader: ['/election/leader'],
    observe: ['/election/observe'],
    resign: ['/election/resign'],
  },
  Render: {
    status: ['/render/status'],
    host: ['/render/host'],
    wait: ['/render/wait'],
    why: ['/render/why'],
    pause: ['/render/pause'],
    resume: ['/render/resume'],
    accept: ['/render/accept'],
    refresh: ['/render/refresh'],
    retry: ['/render/retry'],
    turn: ['/render/turn'],
    validate: ['/render/validate'],
    preview: ['/render/preview'],
    check: ['/render/check'],
  },
};
