import { type Clock, type Log, type Random, rateLimitedLog } from '../../lib/io/index.ts';
import type { PeerTls } from '../../store/transport/index.ts';
import type { AdminGroup } from '../authorization/admin-group.ts';
import type { BrowserPolicy } from '../http/browser-policy.ts';
import type { PageFiles } from '../http/web-page.ts';
import type { BoundAddress } from '../listener/listen-url.ts';
import type { ListenerTls } from '../listener/tls-files.ts';
import { type ApiLimits, DEFAULT_API_LIMITS } from '../methods/limits.ts';
import { localRenderAuthorizer } from '../methods/render-authorizer.ts';
import type { RenderControl } from '../methods/render-control.ts';
import type { ApiVersions } from '../methods/versions.ts';
import { registerProblemMetric } from '../metrics/problems.ts';
import { registerProxyMetrics } from '../metrics/proxy.ts';
import { registerRenderMetrics } from '../metrics/render.ts';
import { Registry } from '../metrics-registry/registry.ts';
import type { OwnProblems } from '../problems/list.ts';
import { ClusterAuthentication } from './cluster-authentication.ts';
import { Endpoints } from './endpoints.ts';
import { forwardingServices } from './gateway-services.ts';
import { GrpcForwarder } from './grpc-forwarder.ts';
import { LoopDetector } from './headers.ts';
import type { HttpTimeouts } from './http-exchange.ts';
import { HttpForwarder } from './http-forwarder.ts';
import { MemberCalls } from './member-calls.ts';
import { ConnectionPool } from './member-connections.ts';
import type { HttpSenders } from './member-urls.ts';
import { type KnownPeers, MembershipTracker } from './membership.ts';
import { ProxyApi, SELF_PATH } from './proxy-api.ts';
import { type ListKeys, proxyRenderAuthorizer } from './render-authorizer.ts';
import type { SavedPeers } from './saved-peers.ts';

export interface ProxyOptions {
  /** Where to ask for the members, or their client URLs, which then never change. */
  readonly peers: KnownPeers | { readonly clientUrls: readonly string[] };
  /** Whether to reject all writes. */
  readonly readOnly: boolean;
  /** The allowed origins and host names of HTTP requests. */
  readonly browsers?: BrowserPolicy | undefined;
  /** Whether the renderer needs credentials for its keys. */
  readonly hasStoreCredentials: boolean;
  /** The Unix group whose members may connect from this host without authentication; by default, all accounts may. */
  readonly adminGroup?: AdminGroup | undefined;
  /** Whether `adminGroup` guards the renderer even while the cluster has authentication enabled. */
  readonly restrictsRender: boolean;
  /** How long a member that failed isn't used. */
  readonly failureWaitMs: number;
  /** How often the member list is refreshed. */
  readonly refreshMs: number;
  readonly timeouts: HttpTimeouts;
  /** For the JSON gateway and the renderer. */
  readonly limits?: Partial<ApiLimits>;
  readonly versions: ApiVersions;
  /** The token with which the web page may change keys and preview changes although there are no users. */
  readonly pageToken?: string | undefined;
}

export interface ProxyDeps extends HttpSenders {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly saved?: Pick<SavedPeers, 'write'>;
  readonly listKeys: ListKeys;
  readonly ownProblems?: OwnProblems | undefined;
  readonly page: () => Promise<PageFiles>;
  /** For https:// client URLs of members. */
  readonly tls: (() => Promise<PeerTls>) | undefined;
  /** For this proxy's own https:// URLs. */
  readonly listenerTls?: (() => Promise<ListenerTls>) | undefined;
}

const SELF_TIMEOUT_MS = 1_000;
/** The longest delay of Node's timers. */
const NO_LIMIT_MS = 2 ** 31 - 1;

/**
 * Serves clients on behalf of a cluster without being a member: it has no keys and no vote, and forwards requests to
 * the members.
 */
export class ClusterProxy {
  readonly registry = new Registry();
  readonly #deps: ProxyDeps;
  readonly #loopDetector: LoopDetector;
  readonly #endpoints: Endpoints;
  readonly #connections: ConnectionPool;
  readonly #membership: MembershipTracker | undefined;
  readonly #calls: MemberCalls;
  readonly #grpc: GrpcForwarder;
  readonly #http: HttpForwarder;
  readonly #options: ProxyOptions;
  #api: ProxyApi | undefined;

  constructor(options: ProxyOptions, deps: ProxyDeps) {
    const { clock, random, tls } = deps;
    const { peers, readOnly, failureWaitMs, refreshMs, timeouts } = options;
    const log = rateLimitedLog(deps.log, clock);
    this.#deps = deps;
    this.#options = options;
    this.#loopDetector = new LoopDetector(random);
    this.#endpoints = new Endpoints(failureWaitMs, { clock, random, log });
    if ('clientUrls' in peers) {
      this.#endpoints.replace(peers.clientUrls);
      this.#endpoints.markInitialized();
    } else {
      const isSelf = (url: string, signal: AbortSignal) => this.#isSelf(url, signal);
      this.#membership = new MembershipTracker(peers, this.#endpoints, refreshMs, { ...deps, log, isSelf });
    }
    const dialTimeoutMs = timeouts.dialMs || NO_LIMIT_MS;
    this.#connections = new ConnectionPool(this.#endpoints, { clock, tls, dialTimeoutMs });
    const dropped = registerProxyMetrics(this.registry, this.#endpoints);
    const common = { endpoints: this.#endpoints, loopDetector: this.#loopDetector, clock, readOnly };
    this.#calls = new MemberCalls({ ...common, connections: this.#connections });
    this.#grpc = new GrpcForwarder({
      ...common,
      connections: this.#connections,
      onDropped: () => dropped.grpc++,
    });
    this.#http = new HttpForwarder({
      ...common,
      timeouts,
      tls,
      onDropped: () => dropped.http++,
    });
  }

  /** Serves clients; see {@link ProxyApi.listen}. Returns the bound addresses. */
  async serve(
    urls: readonly string[],
    suggestion: string,
    render: RenderControl | undefined,
  ): Promise<BoundAddress[]> {
    const { clock, log, listenerTls: tls, listKeys, page, ownProblems } = this.#deps;
    const { readOnly, hasStoreCredentials, restrictsRender, browsers, adminGroup, versions, pageToken } =
      this.#options;
    const calls = this.#calls;
    const poller = render && registerRenderMetrics(this.registry, render, clock);
    registerProblemMetric(this.registry, ownProblems, () => poller);
    const api = new ProxyApi({
      render,
      ownProblems,
      registry: this.registry,
      grpc: this.#grpc,
      http: this.#http.serve,
      forwarding: forwardingServices({ calls, readOnly, clock, log }),
      // Whoever may change nothing in the cluster has no say about this host's files either.
      authorizer: readOnly
        ? localRenderAuthorizer(hasStoreCredentials)
        : proxyRenderAuthorizer({ calls, listKeys, hasStoreCredentials, restrictsRender, clock }),
      authentication: new ClusterAuthentication(calls, clock),
      limits: { ...DEFAULT_API_LIMITS, ...this.#options.limits },
      browsers,
      adminGroup,
      versions,
      page,
      pageToken,
      self: () => ({ endpoints: this.#endpoints.available, name: this.#loopDetector.name }),
      clock,
      log,
      tls,
    });
    this.#api = api;
    const bound = await Array.fromAsync(urls, (url) => api.listen(url, suggestion));
    // The ports must be open first, to detect a client URL that leads to one of them. Requests wait for the result.
    void this.#membership?.refresh();
    return bound;
  }

  /** Listens on a further URL. Must not be called before {@link serve}. */
  async listen(url: string, suggestion: string): Promise<void> {
    await this.#api?.listen(url, suggestion);
  }

  /** See {@link ProxyApi.serveGrpc}. Must not be called before {@link serve}. */
  readonly serveGrpc: ProxyApi['serveGrpc'] = (stream) => this.#api?.serveGrpc(stream);

  async close(): Promise<void> {
    await this.#membership?.close();
    this.#calls.close();
    this.#grpc.close();
    this.#http.close();
    await this.#api?.close();
    this.#connections.close();
    this.#endpoints.close();
  }

  async #isSelf(url: string, signal: AbortSignal): Promise<boolean> {
    const { send, sendToClientUrl } = this.#deps;
    const request = { method: 'GET', url: new URL(SELF_PATH, url), timeoutMs: SELF_TIMEOUT_MS } as const;
    const response = await (sendToClientUrl ?? send)(request, signal).catch(() => undefined);
    return response?.text.includes(this.#loopDetector.name) === true;
  }
}
