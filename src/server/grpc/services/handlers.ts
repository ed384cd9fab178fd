import { ClusterViewService } from '../../../proto/generated/cluster_view.ts';
import { ElectionService } from '../../../proto/generated/etcd_election.ts';
import { LockService } from '../../../proto/generated/etcd_lock.ts';
import {
  AuthService,
  ClusterService,
  KVService,
  LeaseService,
  MaintenanceService,
  type RangeResponse,
} from '../../../proto/generated/etcd_rpc.ts';
import { HealthService } from '../../../proto/generated/grpc_health.ts';
import { HistoryService } from '../../../proto/generated/history.ts';
import { RenderService } from '../../../proto/generated/render.ts';
import type { MethodTable } from '../../methods/table.ts';
import type { GrpcService, StreamContext } from '../call.ts';
import { serverStream } from '../server-stream.ts';
import { keepAliveHandler } from './lease-keep-alive.ts';
import { encodeLongRange } from './range-encoding.ts';
import { WATCH_DEFINITION, type WatchStreamOptions, watchHandler } from './watch/stream.ts';

/**
 * A client that receives nothing of a snapshot for this long is disconnected, because only a few snapshots may be open
 * at a time.
 */
const SNAPSHOT_STALL_MS = 60_000;

/** The groups of the method table that are gRPC services. */
export type ServiceName = Exclude<
  keyof MethodTable,
  'V2' | 'signOut' | 'paths' | 'limits' | 'headers' | 'endStreams'
>;

/** The gRPC services of a member with their handlers. The JSON gateway calls the same handlers. */
export type GrpcServices = Readonly<Record<ServiceName, GrpcService | undefined>>;

export function grpcServices(
  {
    KV,
    Watch,
    Lease,
    Cluster,
    ClusterView,
    Maintenance,
    Auth,
    History,
    Lock,
    Election,
    Health,
    Render,
  }: MethodTable,
  context: StreamContext,
  options: WatchStreamOptions,
): GrpcServices {
  return {
    KV: {
      definition: KVService,
      handlers: { ...KV, rangeStream: serverStream(KV.rangeStream, context) },
      encoders: { range: (response: RangeResponse) => encodeLongRange(response, context.clock) },
    },
    Health: {
      definition: HealthService,
      handlers: {
        check: Health.check,
        watch: serverStream(Health.watch, context),
      },
    },
    Watch: {
      definition: WATCH_DEFINITION,
      handlers: { watch: watchHandler(Watch.watch, context, options) },
    },
    Lease: {
      definition: LeaseService,
      handlers: { ...Lease, leaseKeepAlive: keepAliveHandler(Lease.leaseKeepAlive, context) },
    },
    Cluster: { definition: ClusterService, handlers: Cluster },
    ClusterView: { definition: ClusterViewService, handlers: ClusterView },
    Maintenance: {
      definition: MaintenanceService,
      handlers: {
        ...Maintenance,
        snapshot: serverStream(Maintenance.snapshot, context, SNAPSHOT_STALL_MS),
      },
    },
    Lock: { definition: LockService, handlers: Lock },
    Election: {
      definition: ElectionService,
      handlers: { ...Election, observe: serverStream(Election.observe, context) },
    },
    Auth: { definition: AuthService, handlers: Auth },
    History: { definition: HistoryService, handlers: History },
    Render: Render && { definition: RenderService, handlers: Render },
  };
}
