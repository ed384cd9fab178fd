import { ElectionService } from '../../../proto/generated/etcd_election.js';
import { LockService } from '../../../proto/generated/etcd_lock.js';
import {
  AlarmRequest_AlarmAction,
  ClusterService,
  KVService,
  LeaseService,
  MaintenanceService,
  type RequestOp,
  type TxnRequest,
  WatchService,
} from '../../../proto/generated/etcd_rpc.js';

type Effect = 'read' | 'write';

/** The effect of each method, or a function if it depends on the request. A new method needs an entry to compile. */
type Effects<Service> = {
  readonly [Name in keyof Service]: Service[Name] extends { requestDeserialize(bytes: Buffer): infer Request }
    ? Effect | ((request: Request) => Effect)
    : never;
};

/** Methods of other services of etcd that change nothing. */
const FOREIGN_READS = [
  ...['Authenticate', 'AuthStatus', 'UserGet', 'UserList', 'RoleGet', 'RoleList'].map(
    (name) => `/etcdserverpb.Auth/${name}`,
  ),
  '/grpc.health.v1.Health/Check',
  '/grpc.health.v1.Health/Watch',
];

const BY_PATH: ReadonlyMap<string, Effect | ((message: Buffer) => Effect)> = new Map([
  ...FOREIGN_READS.map((path) => [path, 'read'] as const),
  ...entriesOf(KVService, {
    range: 'read',
    rangeStream: 'read',
    put: 'write',
    deleteRange: 'write',
    txn: (request) => (hasChange(request) ? 'write' : 'read'),
    compact: 'write',
  }),
  ...entriesOf(WatchService, { watch: 'read' }),
  ...entriesOf(LeaseService, {
    leaseGrant: 'write',
    leaseRevoke: 'write',
    leaseKeepAlive: 'write',
    leaseTimeToLive: 'read',
    leaseLeases: 'read',
  }),
  ...entriesOf(ClusterService, {
    memberAdd: 'write',
    memberRemove: 'write',
    memberUpdate: 'write',
    memberPromote: 'write',
    memberList: 'read',
  }),
  ...entriesOf(MaintenanceService, {
    alarm: ({ action }) => (action === AlarmRequest_AlarmAction.Get ? 'read' : 'write'),
    status: 'read',
    defragment: 'write',
    hash: 'read',
    hashKv: 'read',
    snapshot: 'read',
    moveLeader: 'write',
    downgrade: 'write',
  }),
  ...entriesOf(LockService, { lock: 'write', unlock: 'write' }),
  ...entriesOf(ElectionService, {
    campaign: 'write',
    proclaim: 'write',
    leader: 'read',
    observe: 'read',
    resign: 'write',
  }),
]);

/**
 * Whether a gRPC method changes anything. If that depends on the request, returns a function of the encoded message,
 * which throws if the message is invalid. An unknown method counts as `write`.
 */
export function effectOf(path: string): Effect | ((message: Buffer) => Effect) {
  return BY_PATH.get(path) ?? 'write';
}

function hasChange({ success, failure }: TxnRequest): boolean {
  return [...success, ...failure].some(changes);
}

function changes({ request }: RequestOp): boolean {
  if (request?.$case === 'requestTxn') return hasChange(request.value);
  return request?.$case !== 'requestRange';
}

interface Definition {
  readonly path: string;
  readonly requestDeserialize: (bytes: Buffer) => unknown;
}

function entriesOf<Service extends object>(
  service: Service,
  effects: Effects<Service>,
): (readonly [string, Effect | ((message: Buffer) => Effect)])[] {
  return Object.entries(service as Readonly<Record<string, Definition>>).map(
    ([name, { path, requestDeserialize }]) => {
      const effect = effects[name as keyof Service] as Effect | ((request: unknown) => Effect);
      return [path, typeof effect === 'string' ? effect : (message) => effect(requestDeserialize(message))];
    },
  );
}
