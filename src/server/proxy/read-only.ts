import { ClusterViewService as ClusterView } from '../../proto/generated/cluster_view.ts';
import { ElectionService as Election } from '../../proto/generated/etcd_election.ts';
import {
  AlarmRequest_AlarmAction as AlarmAction,
  AlarmRequest,
  AuthService as Auth,
  ClusterService as Cluster,
  KVService as KV,
  LeaseService as Lease,
  MaintenanceService as Maintenance,
  type RequestOp,
  type TxnRequest,
  WatchService as Watch,
} from '../../proto/generated/etcd_rpc.ts';
import { HealthService as Health } from '../../proto/generated/grpc_health.ts';
import { HistoryService as History } from '../../proto/generated/history.ts';
import { RenderService as Render } from '../../proto/generated/render.ts';
import { deserializeRequest } from '../methods/nesting.ts';

export const READ_ONLY =
  'confetd: this proxy is read-only (--proxy readonly): send changes to a member, or to a proxy with --proxy on';

type Effect = 'read' | 'write';

/** The methods that change nothing, whatever the request. */
const READS: readonly { readonly path: string }[] = [
  ...[KV.range, KV.rangeStream, Watch.watch, History.changes, ClusterView.get],
  ...[Lease.leaseTimeToLive, Lease.leaseLeases, Election.leader, Election.observe],
  ...[Cluster.memberList, Maintenance.status, Maintenance.hash, Maintenance.hashKv, Maintenance.snapshot],
  ...[Auth.authenticate, Auth.authStatus, Auth.userGet, Auth.userList, Auth.roleGet, Auth.roleList],
  ...[Health.check, Health.watch, Render.status, Render.host, Render.refresh, Render.wait, Render.why],
];
const REFLECTION = '/grpc.reflection.';

/**
 * Whether a gRPC method changes anything. If that depends on the request, returns a function of the encoded message,
 * which throws if the message is invalid. An unknown method counts as `write`.
 */
export function methodEffect(path: string): Effect | ((message: Buffer) => Effect) {
  if (path === KV.txn.path)
    return (message) => (txnWrites(deserializeRequest(KV.txn, message)) ? 'write' : 'read');
  if (path === Maintenance.alarm.path)
    return (message) => (AlarmRequest.decode(message).action === AlarmAction.Get ? 'read' : 'write');
  return path.startsWith(REFLECTION) || READS.some((method) => method.path === path) ? 'read' : 'write';
}

function txnWrites({ success, failure }: TxnRequest): boolean {
  return [...success, ...failure].some(opWrites);
}

function opWrites({ request }: RequestOp): boolean {
  if (request?.$case === 'requestTxn') return txnWrites(request.value);
  return request?.$case !== 'requestRange';
}
