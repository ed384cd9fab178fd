import type { Clock, Log } from '../../lib/io/index.ts';
import type { GoJson } from '../../lib/text/index.ts';
import { RenderService } from '../../proto/generated/render.ts';
import { AdminGroupGate, type Authentication } from '../admin-group-gate.ts';
import type { AdminGroup } from '../authorization/admin-group.ts';
import { RequestBudget } from '../connection/request-budget.ts';
import { grpcServer } from '../grpc/server.ts';
import type { GrpcServices } from '../grpc/services/handlers.ts';
import { type BrowserPolicy, enforceBrowserPolicy } from '../http/browser-policy.ts';
import type { HttpHandler, IncomingRequest, OutgoingResponse } from '../http/messages.ts';
import { PATH_FORMATTERS, pathRoutes } from '../http/path-routes.ts';
import { cleanPath, parseTarget } from '../http/request-target.ts';
import { json } from '../http/response.ts';
import { httpRouter, type Route } from '../http/router.ts';
import { SIGN_OUT_PATH } from '../http/sign-out.ts';
import { type PageFiles, pageRoutes } from '../http/web-page.ts';
import { Http2Server } from '../http2/server.ts';
import type { ServeStream } from '../http2/stream.ts';
import { gatewayRoutes } from '../json-gateway/routes.ts';
import { Listener } from '../listener/listener.ts';
import type { ListenerTls } from '../listener/tls-files.ts';
import { livez, metrics, renderReadiness } from '../methods/http-paths.ts';
import { type ApiLimits, maxReceiveBytes } from '../methods/limits.ts';
import { renderMethods } from '../methods/render.ts';
import type { RenderAuthorizer } from '../methods/render-authorizer.ts';
import type { RenderControl } from '../methods/render-control.ts';
import type { ApiVersions } from '../methods/versions.ts';
import type { Registry } from '../metrics-registry/registry.ts';
import type { OwnProblems } from '../problems/list.ts';
import type { GrpcForwarder } from './grpc-forwarder.ts';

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
    const gate = new AdminGroupGate(options, options.authentication);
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
      grpc: new Http2Server({ serve: gate.grpc(serve), requestBudget, clock, log }),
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
