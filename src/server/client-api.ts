import type { Log } from '../lib/io/index.ts';
import { AdminGroupGate } from './admin-group-gate.ts';
import type { AdminGroup } from './authorization/admin-group.ts';
import type { ConnectionAccounts } from './authorization/connection-accounts.ts';
import { RequestBudget } from './connection/request-budget.ts';
import type { StreamContext } from './grpc/call.ts';
import { CallCounts } from './grpc/call-counts.ts';
import { grpcServer } from './grpc/server.ts';
import { grpcServices } from './grpc/services/handlers.ts';
import { reflection } from './grpc/services/reflection.ts';
import { type BrowserPolicy, enforceBrowserPolicy } from './http/browser-policy.ts';
import { PATH_FORMATTERS, pathRoutes } from './http/path-routes.ts';
import { httpRouter } from './http/router.ts';
import { signOutRoute } from './http/sign-out.ts';
import { type PageFiles, pageRoutes } from './http/web-page.ts';
import type { Http2Limits } from './http2/limits.ts';
import { Http2Server } from './http2/server.ts';
import type { ServeStream } from './http2/stream.ts';
import { gatewayRoutes } from './json-gateway/routes.ts';
import { Listener, type ListenerLimits } from './listener/listener.ts';
import { RequestQueue } from './listener/request-queue.ts';
import type { ListenerTls } from './listener/tls-files.ts';
import { maxReceiveBytes } from './methods/limits.ts';
import { createMethodTable, type MethodTable, type MethodTableDeps } from './methods/table.ts';
import { registerClientTraffic } from './metrics/traffic.ts';
import { v2Routes } from './v2-http/routes.ts';

export interface ClientApiOptions extends MethodTableDeps, Partial<Http2Limits> {
  readonly log: Log;
  readonly listener?: Partial<ListenerLimits>;
  /** Returns the current certificates, for https:// URLs. */
  readonly tls?: (() => Promise<ListenerTls>) | undefined;
  /** Whether to serve the v3 API as JSON; true by default. */
  readonly servesJson?: boolean;
  /** Whether to serve etcd's v2 API; true by default. */
  readonly servesV2?: boolean;
  /** Reads the files of the web page; without it, there is none. */
  readonly page?: () => Promise<PageFiles>;
  /** Who may connect from this host without authentication; if undefined, all accounts may. */
  readonly adminGroup?: AdminGroup | undefined;
  /** Without it, the history names no Unix accounts. */
  readonly accounts?: ConnectionAccounts;
  /** The allowed origins and host names of HTTP requests. */
  readonly browsers?: BrowserPolicy | undefined;
  /** Memory limit for all partly received requests. */
  readonly requestBudgetBytes?: number;
  readonly progressIntervalMs?: number;
}

/**
 * A member's API for clients: etcd's v3 services over gRPC and JSON, the v2 API, health, metrics and the web page, on
 * any number of addresses.
 */
export class ClientApi extends Listener {
  /** Serves a gRPC call of a connection that has been admitted. */
  readonly serveGrpc: ServeStream;
  readonly #methods: MethodTable;

  /** All requests are handled by `methods`. */
  constructor(options: ClientApiOptions, methods = createMethodTable(options)) {
    const { clock, log, registry } = options;
    const context: StreamContext = { headers: methods.headers, limits: methods.limits, clock, log };
    const services = grpcServices(methods, context, options);
    const served = Object.values(services).filter((service) => service !== undefined);
    const counts = registry === undefined ? undefined : new CallCounts(registry, clock);
    const queue = new RequestQueue(clock);
    const deps = { clock, log, queue, maxReceiveBytes: maxReceiveBytes(methods.limits) };
    const gate = new AdminGroupGate(options, options.member.authRules);
    const requestBudget = new RequestBudget(options.requestBudgetBytes);
    const serve = grpcServer([...served, reflection(served)], deps, counts);
    const grpc = new Http2Server({ requestBudget, serve: gate.grpc(serve), limits: options, clock, log });
    const gateway =
      options.servesJson === false ? [] : gatewayRoutes(services, context, counts, options.versions);
    const v2 = options.servesV2 === false ? [] : v2Routes(methods, clock);
    const page = options.page === undefined ? [] : pageRoutes(options.page, options.pageToken);
    const http = httpRouter(
      [
        ...pathRoutes(methods.paths, PATH_FORMATTERS),
        ...gateway,
        ...v2,
        ...page,
        signOutRoute(methods.signOut),
      ],
      {
        maxBodyBytes: methods.limits.maxRequestBytes,
        requestBudget,
        log,
      },
    );
    super({
      grpc,
      http: enforceBrowserPolicy(gate.http(http, options.pageToken), options.browsers),
      queue,
      admit: async (socket) => {
        await options.accounts?.identify(socket);
        return await gate.admit(socket);
      },
      clock,
      log,
      tls: options.tls,
      ...(options.listener === undefined ? {} : { limits: options.listener }),
    });
    this.serveGrpc = serve;
    this.#methods = methods;
    if (registry !== undefined) registerClientTraffic(registry, this.grpcBytes);
  }

  /** Ends streams, gives active calls a limited time to finish, and closes every connection. */
  override close(): Promise<void> {
    this.#methods.endStreams();
    return super.close();
  }
}
