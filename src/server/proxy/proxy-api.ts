import type { Clock, Log } from '../../lib/io/index.js';
import type { GoJson } from '../../lib/text/index.js';
import { RenderService } from '../../proto/generated/render.js';
import { AdminGroupGate, type Authentication } from '../admin-group-gate.js';
import type { AdminGroup } from '../authorization/admin-group.js';
import { RequestBudget } from '../connection/request-budget.js';
import { grpcServer } from '../grpc/server.js';
import type { GrpcServices } from '../grpc/services/handlers.js';
import { type BrowserPolicy, enforceBrowserPolicy } from '../http/browser-policy.js';
import type { HttpHandler, IncomingRequest, OutgoingResponse } from '../http/messages.js';
import { PATH_FORMATTERS, pathRoutes } from '../http/path-routes.js';
import { cleanPath, parseTarget } from '../http/request-target.js';
import { json } from '../http/response.js';
import { httpRouter, type Route } from '../http/router.js';
import { SIGN_OUT_PATH } from '../http/sign-out.js';
import { type PageFiles, pageRoutes } from '../http/web-page.js';
import { DEFAULT_HTTP2_LIMITS } from '../http2/limits.js';
import { Http2Server } from '../http2/server.js';
import type { ServeStream } from '../http2/stream.js';
import { gatewayRoutes } from '../json-gateway/routes.js';
import { Listener } from '../listener/listener.js';
import type { ListenerTls } from '../listener/tls-files.js';
import { livez, metrics, renderReadiness } from '../methods/http-paths.js';
import { type ApiLimits, maxReceiveBytes } from '../methods/limits.js';
import { renderMethods } from '../methods/render.js';
import type { RenderAuthorizer } from '../methods/render-authorizer.js';
import type { RenderControl } from '../methods/render-control.js';
import type { ApiVersions } from '../methods/versions.js';
import type { Registry } from '../metrics-registry/registry.js';
import type { OwnProblems } from '../problems/list.js';
import type { GrpcForwarder } from './grpc-forwarder.js';

const MAX_BODY_BYTES = 64 * 1024;
/** The web page and the JSON gateway. */
const LOCAL_DIRECTORIES = /^\/(?:ui|v3|v3beta)(?:\/|$)/;
const RENDER_SERVICE = RenderService.status.path.replace(/[^/]+$/, '');

export interface ProxyApiOptions {
  /** Undefined if this daemon renders nothing. */
  readonly render: RenderControl | undefined;
  readonly ownProblems?: OwnProblems | undefined;
  readonly registry: Registry;
  readonly grpc: GrpcForwarder;
  readonly http: HttpHandler;
  /** The allowed origins and host names of HTTP requests. */
  readonly browsers?: BrowserPolicy | undefined;
  /** What the JSON gateway calls. */
  readonly forwarding: GrpcServices;
  readonly authorizer: RenderAuthorizer;
  readonly limits: ApiLimits;
  readonly versions: ApiVersions;
  readonly page: () => Promise<PageFiles>;
  readonly pageToken: string | undefined;
  /** Who may connect from this host without authentication; if undefined, all accounts may. */
  readonly adminGroup?: AdminGroup | undefined;
  /** Whether the cluster has authentication enabled. */
  readonly authentication: Authentication;
  /** The response of {@link SELF_PATH}. */
  readonly self: () => GoJson;
  readonly clock: Clock;
  readonly log: Log;
  /** For https:// URLs. */
  readonly tls?: (() => Promise<ListenerTls>) | undefined;
}

/** Where a proxy describes itself; the path is that of etcd's proxy. */
export const SELF_PATH = '/v2/config/local/proxy';

/** The client ports of a proxy. Requests that concern this host are handled here, and all others are forwarded. */
export class ProxyApi extends Listener {
  /** Serves a gRPC call of a connection that has been admitted. */
  readonly serveGrpc: ServeStream;

  constructor(options: ProxyApiOptions) {
    const { render, registry, grpc, http, browsers, limits, pageToken, self, clock, log, tls } = options;
    const gate = new AdminGroupGate(options.adminGroup, options.authentication);
    let services = options.forwarding;
    let serve: ServeStream = (stream) => grpc.serve(stream);
    if (render !== undefined) {
      const handlers = { ...renderMethods(render, options.authorizer, pageToken, options.ownProblems) };
      const service = { definition: RenderService, handlers };
      const local = grpcServer([service], { clock, log, maxReceiveBytes: maxReceiveBytes(limits) });
      services = { ...services, Render: service };
      serve = (stream) =>
        stream.headers.path.startsWith(RENDER_SERVICE) ? local(stream) : grpc.serve(stream);
    }
    const paths = {
      '/livez': livez,
      '/metrics': metrics(registry),
      ...(render === undefined ? {} : { '/readyz/render': renderReadiness(render, clock) }),
    };
    const describe: Route = { path: SELF_PATH, verbs: ['GET'], serve: async () => json(200, self()) };
    const routes = [
      ...pathRoutes(paths, PATH_FORMATTERS),
      ...gatewayRoutes(services, { limits, clock, log }, undefined, options.versions),
      ...pageRoutes(options.page, pageToken),
      describe,
    ];
    // Forwarded bodies need no budget: they are read only as fast as the member accepts them.
    const requestBudget = new RequestBudget();
    const router = httpRouter(routes, { maxBodyBytes: MAX_BODY_BYTES, requestBudget, log });
    const localPaths = new Set(routes.map(({ path }) => path));
    super({
      grpc: new Http2Server({
        serve: gate.grpc(serve),
        limits: DEFAULT_HTTP2_LIMITS,
        requestBudget,
        clock,
        log,
      }),
      http: enforceBrowserPolicy(
        gate.http((request: IncomingRequest, response: OutgoingResponse) => {
          const path = cleanPath(parseTarget(request.url ?? '')?.path ?? '/');
          const isLocal = localPaths.has(path) || (LOCAL_DIRECTORIES.test(path) && path !== SIGN_OUT_PATH);
          if (isLocal) router(request, response);
          else http(request, response);
        }, pageToken),
        browsers,
      ),
      admit: gate.admit,
      clock,
      log,
      tls,
    });
    this.serveGrpc = serve;
  }
}
