import type { Clock } from '../../lib/io/index.ts';
import type { ClusterViewService } from '../../proto/generated/cluster_view.ts';
import type { ElectionService } from '../../proto/generated/etcd_election.ts';
import type { LockService } from '../../proto/generated/etcd_lock.ts';
import type {
  ClusterService,
  KVService,
  LeaseService,
  MaintenanceService,
  ResponseHeader,
  WatchService,
} from '../../proto/generated/etcd_rpc.ts';
import type { HistoryService } from '../../proto/generated/history.ts';
import { Accesses, recheckPermission } from '../../store/auth/index.ts';
import { type MemberService, parsePeerUrls } from '../../store/index.ts';
import type { Snapshots } from '../../store/snapshot/index.ts';
import type { Registry } from '../metrics-registry/registry.ts';
import type { OwnProblems } from '../problems/list.ts';
import { type AuthMethods, authMethods } from './auth.ts';
import { withMessage } from './change-message.ts';
import { clusterViewMethods } from './cluster-view.ts';
import { electionMethods } from './concurrency/election.ts';
import { lockMethods } from './concurrency/lock.ts';
import { type HealthMethods, healthMethods } from './health.ts';
import { memberPaths, type PathMethods } from './http-paths.ts';
import { leaseMethods } from './lease.ts';
import { type ApiLimits, DEFAULT_API_LIMITS } from './limits.ts';
import { maintenanceMethods } from './maintenance.ts';
import { MemberGate, type Method, type ServiceMethods } from './method.ts';
import { type RenderMethods, renderMethods } from './render.ts';
import { memberRenderAuthorizer } from './render-authorizer.ts';
import type { RenderControl } from './render-control.ts';
import { ResponseHeaders } from './response-headers.ts';
import { type V2Methods, v2Methods } from './v2.ts';
import {
  checkChanges,
  checkDeleteRange,
  checkPut,
  checkRange,
  checkRangeStream,
  checkTxn,
} from './validation.ts';
import type { ApiVersions } from './versions.ts';

/**
 * All methods that clients can call on a member. Protocols use this table, never the member or the renderer directly,
 * so that every method has an entry that defines who may call it.
 */
export interface MethodTable {
  readonly KV: ServiceMethods<typeof KVService>;
  readonly Watch: ServiceMethods<typeof WatchService>;
  readonly Lease: ServiceMethods<typeof LeaseService>;
  readonly Cluster: ServiceMethods<typeof ClusterService>;
  readonly ClusterView: ServiceMethods<typeof ClusterViewService>;
  readonly Maintenance: ServiceMethods<typeof MaintenanceService>;
  readonly Auth: AuthMethods;
  /** Ends the caller's token. */
  readonly signOut: Method<unknown, void>;
  readonly History: ServiceMethods<typeof HistoryService>;
  readonly Lock: ServiceMethods<typeof LockService>;
  readonly Election: ServiceMethods<typeof ElectionService>;
  readonly Health: HealthMethods;
  readonly V2: V2Methods;
  /** Undefined if this daemon renders nothing. */
  readonly Render: RenderMethods | undefined;
  /** The plain HTTP endpoints, such as /health and /metrics. */
  readonly paths: PathMethods;
  readonly limits: ApiLimits;
  /** Creates the headers of stream responses, which the protocols build themselves. */
  readonly headers: ResponseHeaders;
  /** Ends every stream, including any that are opened later. */
  endStreams(): void;
}

/** The components behind the methods. */
export interface MethodTableDeps {
  readonly member: MemberService;
  readonly clock: Clock;
  readonly versions: ApiVersions;
  readonly electionTimeoutMs: number;
  readonly limits?: Partial<ApiLimits>;
  /** Without it, the Render service responds with UNIMPLEMENTED. */
  readonly render?: RenderControl;
  /** Without it, Maintenance.Snapshot responds with UNIMPLEMENTED. */
  readonly snapshots?: Pick<Snapshots, 'open'>;
  readonly ownProblems?: OwnProblems | undefined;
  /** Served at /metrics; without it, that path doesn't exist. */
  readonly registry?: Registry;
  /** The token with which the web page may change keys and preview changes although there are no users. */
  readonly pageToken?: string | undefined;
}

/** Builds the table. Each entry states the permission that it requires, its validation and its handler. */
export function createMethodTable(deps: MethodTableDeps): MethodTable {
  const { member, clock, render, snapshots } = deps;
  const limits = { ...DEFAULT_API_LIMITS, ...deps.limits };
  const gate = new MemberGate(member, clock, deps.electionTimeoutMs);
  const headers = new ResponseHeaders(member);
  // Maps each kind of request to the key ranges for which it needs permission.
  const accesses = new Accesses((lease, from) => member.nextLeaseKey(lease, from));
  /** The cluster service's headers contain no revision: membership isn't part of the keyspace. */
  const withoutRevision = <T extends { header: ResponseHeader | undefined }>(response: T): T => {
    response.header = headers.at(0);
    return response;
  };
  const methods: Omit<MethodTable, 'Lock' | 'Election'> = {
    KV: {
      range: gate.method({
        permission: accesses.range,
        learner: ({ serializable }) => serializable,
        check: checkRange,
        run: (request, principal) => member.range(request, principal),
      }),
      rangeStream: gate.stream({
        permission: accesses.range,
        run: async function* (request) {
          checkRangeStream(request);
          for await (const rangeResponse of member.rangeStream(request)) yield { rangeResponse };
        },
      }),
      put: gate.method({
        permission: accesses.put,
        check: (request) => checkPut(request, limits),
        run: withMessage(member, (request, principal) => member.put(request, principal)),
      }),
      deleteRange: gate.method({
        permission: accesses.deleteRange,
        check: (request) => checkDeleteRange(request, limits),
        run: withMessage(member, (request, principal) => member.deleteRange(request, principal)),
      }),
      txn: gate.method({
        permission: accesses.txn,
        check: (request) => checkTxn(request, limits),
        run: withMessage(member, (request, principal) => member.txn(request, principal)),
      }),
      compact: gate.method({
        permission: 'root',
        run: (request, principal) => member.compact(request, principal),
      }),
    },
    Watch: {
      watch: gate.stream({ permission: accesses.watch, run: (spec, sink) => member.watch(spec, sink) }),
    },
    Lease: leaseMethods({ member, gate, headers, accesses, clock }),
    Cluster: {
      memberAdd: gate.method({
        permission: 'root',
        linearizableAuth: true,
        check: ({ peerURLs }) => void parsePeerUrls(peerURLs),
        run: (request, principal) => member.membership.add(request, principal).then(withoutRevision),
      }),
      memberRemove: gate.method({
        permission: 'root',
        linearizableAuth: true,
        run: (request, principal) => member.membership.remove(request, principal).then(withoutRevision),
      }),
      memberUpdate: gate.method({
        permission: 'root',
        linearizableAuth: true,
        run: (request, principal) => member.membership.update(request, principal).then(withoutRevision),
      }),
      memberPromote: gate.method({
        permission: 'root',
        linearizableAuth: true,
        run: (request, principal) => member.membership.promote(request, principal).then(withoutRevision),
      }),
      memberList: gate.method({
        permission: 'user',
        run: async (request, principal) => {
          const response = await member.memberList(request);
          // Authentication may have been enabled while the request was waiting.
          recheckPermission(member.authRules, principal, 'user', request);
          return withoutRevision(response);
        },
      }),
    },
    ClusterView: clusterViewMethods(member, gate, deps.ownProblems),
    Maintenance: maintenanceMethods({ member, gate, headers, versions: deps.versions, snapshots }),
    signOut: gate.method({
      permission: 'user',
      run: (_request, { user }, { credentials }) => member.users.signOut(credentials.token, user),
    }),
    Auth: authMethods(member, gate),
    History: {
      changes: gate.method({
        permission: accesses.range,
        learner: ({ serializable }) => serializable,
        check: checkChanges,
        run: (request, principal) => member.changes(request, principal),
      }),
    },
    Health: healthMethods(gate),
    V2: v2Methods(member, gate),
    Render:
      render === undefined
        ? undefined
        : renderMethods(render, memberRenderAuthorizer(gate, member), deps.pageToken, deps.ownProblems),
    paths: memberPaths(deps),
    limits,
    headers,
    endStreams: () => gate.endStreams(),
  };
  const { KV, Lease } = methods;
  const queues = { KV, Lease, member, headers, newestWaiters: new Map() };
  return { ...methods, Lock: lockMethods(queues, gate), Election: electionMethods(queues, gate) };
}
