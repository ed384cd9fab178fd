import type { Log } from '../lib/io/index.js';
import { AccountGate } from './accounts/account-gate.js';
import type { AdminGroup } from './accounts/admin-group.js';
import { gatewayRoutes } from './gateway/routes.js';
import type { StreamContext } from './grpc/context.js';
import { grpcServer } from './grpc/server.js';
import { type BrowserPolicy, guardBrowsers } from './http/browsers.js';
import { type PageFiles, pageRoutes } from './http/page.js';
import { pathRoutes } from './http/path-routes.js';
import { httpRouter } from './http/router.js';
import { PATH_WORDS } from './http/words.js';
import { DEFAULT_HTTP2_LIMITS, type Http2Limits } from './http2/limits.js';
import { Http2Server } from './http2/server.js';
import { maxReceiveBytes } from './methods/limits.js';
import { type MethodParts, type Methods, methodsOf } from './methods/methods.js';
import { CallCounts } from './metrics/calls.js';
import { registerClientTraffic } from './metrics/traffic.js';
import { ClientListener, type ListenerLimits } from './port/listener.js';
import { RequestBudget } from './port/request-budget.js';
import type { ListenerTls } from './port/tls.js';
import { v2Routes } from './v2/routes.js';
import { reflection } from './v3/reflection.js';
import { grpcServices } from './v3/services.js';

export interface ClientApiOptions extends MethodParts, Partial<Http2Limits> {
  readonly log: Log;
  readonly listener?: Partial<ListenerLimits>;
  /** For https:// URLs. */
  readonly tls?: (() => Promise<ListenerTls>) | undefined;
  /** Whether to serve the v3 API as JSON; true by default. */
  readonly servesJson?: boolean;
  /** Whether to serve etcd's v2 API; true by default. */
  readonly servesV2?: boolean;
  /** Reads the files of the web page; without it, there is none. */
  readonly page?: () => Promise<PageFiles>;
  /** Without it, every account of this host is served. */
  readonly adminGroup?: AdminGroup | undefined;
  readonly browsers?: BrowserPolicy | undefined;
  /** See {@link RequestBudget}. */
  readonly requestBudgetBytes?: number;
  readonly progressIntervalMs?: number;
}

/** The API for clients: the v3 services, also as JSON, and the HTTP paths, on any number of addresses. */
export class ClientApi extends ClientListener {
  readonly #methods: Methods;

  /** All requests are handled by `methods`. */
  constructor(options: ClientApiOptions, methods = methodsOf(options)) {
    const { clock, log, registry } = options;
    const context: StreamContext = { headers: methods.headers, limits: methods.limits, clock, log };
    const services = grpcServices(methods, context, options);
    const served = Object.values(services).filter((service) => service !== undefined);
    const counts = registry === undefined ? undefined : new CallCounts(registry, clock);
    const ports = { clock, log, maxReceiveBytes: maxReceiveBytes(methods.limits) };
    const accounts = new AccountGate(options.adminGroup, options.member.rules);
    const requests = new RequestBudget(options.requestBudgetBytes);
    const grpc = new Http2Server({
      requests,
      serve: accounts.grpc(grpcServer([...served, reflection(served)], ports, counts)),
      limits: { ...DEFAULT_HTTP2_LIMITS, ...options },
      clock,
      log,
    });
    const gateway =
      options.servesJson === false ? [] : gatewayRoutes(services, context, counts, options.versions);
    const v2 = options.servesV2 === false ? [] : v2Routes(methods, clock);
    const page = options.page === undefined ? [] : pageRoutes(options.page);
    const http = httpRouter([...pathRoutes(methods.paths, PATH_WORDS), ...gateway, ...v2, ...page], {
      maxBodyBytes: methods.limits.maxRequestBytes,
      requests,
      log,
    });
    super({
      grpc,
      http: guardBrowsers(accounts.http(http), options.browsers),
      admit: accounts.admit,
      clock,
      log,
      tls: options.tls,
      ...(options.listener === undefined ? {} : { limits: options.listener }),
    });
    this.#methods = methods;
    if (registry !== undefined) registerClientTraffic(registry, this.grpcBytes);
  }

  /** Ends streams, gives active calls a limited time to finish, and closes every connection. */
  override close(): Promise<void> {
    this.#methods.endStreams();
    return super.close();
  }
}
