// What the JSON gateway of a proxy calls. The proxy translates to gRPC itself: etcd's gateway may be turned off, and
// with authentication it rejects every client whose certificate has a name.

import type { ServiceDefinition } from '@grpc/grpc-js';
import { ConfetdError, codeOf, undefinedFor } from '../../lib/index.ts';
import type { Clock, Log } from '../../lib/io/index.ts';
import { ClusterViewService } from '../../proto/generated/cluster_view.ts';
import { ElectionService } from '../../proto/generated/etcd_election.ts';
import { LockService } from '../../proto/generated/etcd_lock.ts';
import {
  AuthService,
  ClusterService,
  KVService,
  LeaseService,
  MaintenanceService,
  RangeRequest,
  WatchCreateRequest,
  type WatchRequest,
  WatchService,
} from '../../proto/generated/etcd_rpc.ts';
import { type ChangesRequest, type ChangesResponse, HistoryService } from '../../proto/generated/history.ts';
import { RenderService } from '../../proto/generated/render.ts';
import { type EtcdReader, searchChanges } from '../../proto/index.ts';
import type { Caller } from '../../store/auth/index.ts';
import { type GrpcService, isStreaming, type OpenStream, type UnaryHandler } from '../grpc/call.ts';
import type { GrpcServices } from '../grpc/services/handlers.ts';
import { toGrpcStatus } from '../grpc/status.ts';
import { untilDisconnect } from '../methods/method.ts';
import { ENCODED, type MemberCalls } from './member-calls.ts';
import { methodEffect, READ_ONLY } from './read-only.ts';

export interface GatewayDeps {
  readonly calls: MemberCalls;
  readonly readOnly: boolean;
  readonly clock: Clock;
  readonly log: Log;
}

/** The size of a stream's unsent responses above which no more are read from the member. */
const MAX_UNSENT_BYTES = 64 * 1024;

/** Services whose methods pass their encoded messages to a member. */
export function forwardingServices(deps: GatewayDeps): GrpcServices {
  const forward = (service: ServiceDefinition): GrpcService => {
    const methods = Object.entries(service);
    return {
      definition: Object.fromEntries(methods.map(([name, method]) => [name, { ...method, ...ENCODED }])),
      handlers: Object.fromEntries(
        methods.map(([name, method]) => [
          name,
          isStreaming(method) ? forwardStream(method.path, deps) : forwardUnary(method.path, deps),
        ]),
      ),
    };
  };
  return {
    KV: forward(KVService),
    Watch: forward(WatchService),
    Lease: forward(LeaseService),
    Cluster: forward(ClusterService),
    ClusterView: forward(ClusterViewService),
    Maintenance: forward(MaintenanceService),
    Auth: forward(AuthService),
    Lock: forward(LockService),
    Election: forward(ElectionService),
    Render: forward(RenderService),
    History: {
      definition: HistoryService,
      handlers: { changes: (request: ChangesRequest, caller: Caller) => readChanges(request, caller, deps) },
    },
    Health: undefined,
  };
}

function forwardUnary(path: string, { calls, readOnly }: GatewayDeps): UnaryHandler<Buffer, Buffer> {
  const effect = methodEffect(path);
  return async (request, caller) => {
    if (readOnly && (typeof effect === 'string' ? effect : effect(request)) === 'write')
      throw readOnlyError();
    try {
      return await calls.unary({ path, ...ENCODED }, request, caller, untilDisconnect(caller));
    } catch (error) {
      // A member's own gateway has no path for a service that it lacks.
      const isRender = Object.values(RenderService).some((method) => method.path === path);
      throw isRender && codeOf(error) === 'unimplemented'
        ? new ConfetdError('not_found', 'Not Found')
        : error;
    }
  };
}

function forwardStream(path: string, { calls, readOnly, log }: GatewayDeps): OpenStream<Buffer, Buffer> {
  return (client) => {
    const abort = new AbortController();
    if (readOnly && methodEffect(path) !== 'read') {
      client.end(toGrpcStatus(readOnlyError(), log));
      abort.abort();
    }
    const call = calls.open(path, client.caller, abort.signal, {
      message: (bytes) => {
        client.send(bytes);
        call.setPaused(client.unsentBytes > MAX_UNSENT_BYTES);
      },
      end: (error) => client.end(error && toGrpcStatus(error, log)),
    });
    return {
      onMessage: call.send,
      onHalfClose: call.finish,
      onReady: () => call.setPaused(client.unsentBytes > MAX_UNSENT_BYTES),
      onCancel: () => {
        abort.abort();
        return undefined;
      },
    };
  };
}

/** For the web page, changes that weren't searched count as compacted. */
async function readChanges(
  request: ChangesRequest,
  caller: Caller,
  deps: GatewayDeps,
): Promise<ChangesResponse> {
  const signal = untilDisconnect(caller);
  const answer = deps.calls.unary(HistoryService.changes, request, caller, signal);
  const changes = await answer.catch(undefinedFor('unimplemented'));
  if (changes !== undefined) return changes;
  const page = await searchChanges(etcdReader(caller, signal, deps), request);
  return { ...page, compactRevision: page.unsearchedRevision || page.compactRevision };
}

function etcdReader(caller: Caller, signal: AbortSignal, { calls, clock }: GatewayDeps): EtcdReader {
  return {
    clock,
    version: async () => (await calls.unary(MaintenanceService.status, {}, caller, signal)).version,
    range: (request) => calls.unary(KVService.range, RangeRequest.fromPartial(request), caller, signal),
    watch(request, { receive, fail }) {
      const { path, requestSerialize, responseDeserialize } = WatchService.watch;
      const closed = new AbortController();
      const call = calls.open(path, caller, AbortSignal.any([signal, closed.signal]), {
        message: (bytes) => receive(responseDeserialize(bytes)),
        end: (error) => fail(error ?? new ConfetdError('unavailable', 'confetd: the member ended the watch')),
      });
      const send = (requestUnion: WatchRequest['requestUnion']) =>
        call.send(requestSerialize({ requestUnion }));
      const value = WatchCreateRequest.fromPartial({ ...request, prevKv: true, fragment: true });
      send({ $case: 'createRequest', value });
      return {
        requestProgress: () => send({ $case: 'progressRequest', value: {} }),
        close: () => closed.abort(),
      };
    },
  };
}

function readOnlyError(): ConfetdError {
  return new ConfetdError('permission_denied', READ_ONLY);
}
