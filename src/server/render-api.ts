import { etcdError } from '../lib/index.ts';
import type { Clock, Log } from '../lib/io/index.ts';
import { RenderService } from '../proto/generated/render.ts';
import { AdminGroupGate } from './admin-group-gate.ts';
import type { AdminGroup } from './authorization/admin-group.ts';
import { RequestBudget } from './connection/request-budget.ts';
import { endWithError } from './grpc/response.ts';
import { grpcServer } from './grpc/server.ts';
import { Status, toGrpcStatus } from './grpc/status.ts';
import { type BrowserPolicy, enforceBrowserPolicy } from './http/browser-policy.ts';
import { PATH_FORMATTERS, pathRoutes } from './http/path-routes.ts';
import { httpRouter } from './http/router.ts';
import { noPageRoutes } from './http/web-page.ts';
import { Http2Server } from './http2/server.ts';
import type { ServeStream } from './http2/stream.ts';
import { Listener } from './listener/listener.ts';
import type { ListenerTls } from './listener/tls-files.ts';
import { renderPaths } from './methods/http-paths.ts';
import { renderMethods } from './methods/render.ts';
import { localRenderAuthorizer } from './methods/render-authorizer.ts';
import type { RenderControl } from './methods/render-control.ts';
import { registerProblemMetric } from './metrics/problems.ts';
import { registerRenderMetrics } from './metrics/render.ts';
import { Registry } from './metrics-registry/registry.ts';
import type { OwnProblems } from './problems/list.ts';

const MAX_BODY_BYTES = 64 * 1024;
const LOGIN_METHOD = '/etcdserverpb.Auth/Authenticate';

export interface RenderApiOptions {
  readonly render: RenderControl;
  readonly ownProblems?: OwnProblems | undefined;
  /** Client URLs of the store that the keys come from, which may have a web page; empty if it can't have one. */
  readonly stores?: readonly string[];
  /** The allowed origins and host names of HTTP requests. */
  readonly browsers?: BrowserPolicy | undefined;
  /** Whether this daemon needs credentials for its keys; see {@link localRenderAuthorizer}. */
  readonly hasStoreCredentials: boolean;
  /** Who may connect from this host without authentication; if undefined, all accounts may. */
  readonly adminGroup?: AdminGroup | undefined;
  readonly clock: Clock;
  readonly log: Log;
  /** For https:// URLs. */
  readonly tls?: (() => Promise<ListenerTls>) | undefined;
}

/** The API of a daemon without a member: the state of its renderer. */
export class RenderApi extends Listener {
  constructor(options: RenderApiOptions) {
    const { render, stores = [], browsers, hasStoreCredentials, adminGroup, clock, log, tls } = options;
    const gate = new AdminGroupGate(options);
    const serve = gate.grpc(renderOnlyGrpc(options));
    const registry = new Registry();
    const poller = registerRenderMetrics(registry, render, clock);
    registerProblemMetric(registry, options.ownProblems, () => poller);
    const paths = renderPaths(render, registry, clock, hasStoreCredentials || adminGroup !== undefined);
    const routes = [...pathRoutes(paths, PATH_FORMATTERS), ...noPageRoutes(() => webPageHint(stores))];
    super({
      grpc: new Http2Server({ serve, requestBudget: new RequestBudget(), clock, log }),
      http: enforceBrowserPolicy(
        gate.http(httpRouter(routes, { maxBodyBytes: MAX_BODY_BYTES, log })),
        browsers,
      ),
      admit: gate.admit,
      clock,
      log,
      tls,
    });
  }
}

/** Serves the gRPC calls of a daemon without a member. */
export function renderOnlyGrpc({
  render,
  ownProblems,
  stores = [],
  hasStoreCredentials,
  clock,
  log,
}: RenderApiOptions): ServeStream {
  const handlers = {
    ...renderMethods(render, localRenderAuthorizer(hasStoreCredentials), undefined, ownProblems),
  };
  const service = { definition: RenderService, handlers };
  const local = grpcServer([service], { clock, log, maxReceiveBytes: MAX_BODY_BYTES });
  return (stream) => {
    const { path } = stream.headers;
    // After this error, a client that has a user for the store continues without a token.
    if (path === LOGIN_METHOD) endWithError(stream, toGrpcStatus(etcdError('authNotEnabled'), log));
    else if (path.startsWith('/etcdserverpb.'))
      endWithError(stream, { code: Status.UNIMPLEMENTED, details: noKeysHint(stores) });
    else local(stream);
  };
}

function noKeysHint([store]: readonly string[]): string {
  const intro = 'confetd: this daemon only renders files, and has no keys';
  return store === undefined ? intro : `${intro}: start it with --proxy on, or use the endpoint ${store}`;
}

function webPageHint([store]: readonly string[]): string {
  const intro = 'This confetd only renders files, and `confetctl status` shows them.';
  return store === undefined
    ? intro
    : `${intro} With --proxy on, it serves the web page. If its keys are in another confetd, so does that one: ${store}/ui`;
}
