import type { Clock, Log } from '../../lib/io/index.js';
import type { GoJson } from '../../lib/text/index.js';
import { RenderService } from '../../proto/generated/render.js';
import type { AdminGroup } from '../authorization/admin-group.js';
import { AdminGroupGate, type Authentication } from '../authorization/admin-group-gate.js';
import { localRenderAuthorizer } from '../authorization/render-authorizer.js';
import { grpcServer } from '../grpc/server.js';
import { type BrowserPolicy, enforceBrowserPolicy } from '../http/browser-policy.js';
import type { HttpHandler, IncomingRequest, OutgoingResponse } from '../http/messages.js';
import { PATH_FORMATTERS, pathRoutes } from '../http/path-routes.js';
import { json } from '../http/response.js';
import type { Route } from '../http/router.js';
import { httpRouter } from '../http/router.js';
import { noPageRoutes } from '../http/web-page.js';
import { DEFAULT_HTTP2_LIMITS } from '../http2/limits.js';
import { Http2Server } from '../http2/server.js';
import type { ServeStream } from '../http2/stream.js';
import { Listener } from '../listener/listener.js';
import { RequestBudget } from '../listener/request-budget.js';
import type { ListenerTls } from '../listener/tls-files.js';
import { livez, metrics, renderReadiness } from '../methods/http-paths.js';
import { renderMethods } from '../methods/render.js';
import type { RenderControl } from '../methods/render-control.js';
import type { Registry } from '../metrics/registry.js';
import type { GrpcForwarder } from './grpc-forwarder.js';

const MAX_BODY_BYTES = 64 * 1024;
const RENDER_SERVICE = RenderService.status.path.replace(/[^/]+$/, '');

export interface ProxyApiOptions {
  /** Undefined if this daemon renders nothing. */
  readonly render: RenderControl | undefined;
  readonly registry: Registry;
  readonly grpc: GrpcForwarder;
  readonly http: HttpHandler;
  /** The allowed origins and host names of HTTP requests. */
  readonly browsers?: BrowserPolicy | undefined;
  /** Whether this daemon needs credentials for its keys; see {@link localRenderAuthorizer}. */
  readonly hasStoreCredentials: boolean;
  /** The Unix group whose members may connect from this host without authentication; by default, all accounts may. */
  readonly adminGroup?: AdminGroup | undefined;
  /** Whether the cluster has authentication enabled. */
  readonly authentication: Authentication;
  /**
   * Set if this proxy is read-only, and so can't serve the members' web page, whose requests look like writes. Returns
   * the client URLs to refer to.
   */
  readonly webPageUrls: (() => readonly string[]) | undefined;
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
  constructor(options: ProxyApiOptions) {
    const {
      render,
      registry,
      grpc,
      http,
      browsers,
      hasStoreCredentials,
      webPageUrls,
      self,
      clock,
      log,
      tls,
    } = options;
    const { adminGroup, authentication } = options;
    const gate = new AdminGroupGate(adminGroup, authentication);
    let serve: ServeStream = (stream) => grpc.serve(stream);
    if (render !== undefined) {
      const handlers = { ...renderMethods(render, localRenderAuthorizer(hasStoreCredentials)) };
      const deps = { clock, log, maxReceiveBytes: MAX_BODY_BYTES };
      const local = grpcServer([{ definition: RenderService, handlers }], deps);
      serve = (stream) =>
        stream.headers.path.startsWith(RENDER_SERVICE) ? local(stream) : grpc.serve(stream);
    }
    const paths = {
      '/livez': livez,
      '/metrics': metrics(registry),
      ...(render === undefined ? {} : { '/readyz/render': renderReadiness(render, clock) }),
    };
    const describe: Route = { path: SELF_PATH, verbs: ['GET'], serve: async () => json(200, self()) };
    const page =
      webPageUrls === undefined
        ? []
        : noPageRoutes(() => {
            const [url = 'http://MEMBER:2379'] = webPageUrls();
            return `This proxy is read-only. Open the web page on a member: ${url}/ui`;
          });
    const routes = [...pathRoutes(paths, PATH_FORMATTERS), describe, ...page];
    const router = httpRouter(routes, { maxBodyBytes: MAX_BODY_BYTES, log });
    const localPaths = new Set(routes.map(({ path }) => path));
    super({
      // HTTP/1 needs no memory budget here: a body is read only as fast as the member accepts it.
      grpc: new Http2Server({
        serve: gate.grpc(serve),
        limits: DEFAULT_HTTP2_LIMITS,
        requestBudget: new RequestBudget(),
        clock,
        log,
      }),
      http: enforceBrowserPolicy(
        gate.http((request: IncomingRequest, response: OutgoingResponse) => {
          const [path = ''] = (request.url ?? '').split('?');
          if (localPaths.has(path)) router(request, response);
          else http(request, response);
        }),
        browsers,
      ),
      admit: gate.admit,
      clock,
      log,
      tls,
    });
  }
}
