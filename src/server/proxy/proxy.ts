import { Counter, collectDefaultMetrics, Gauge, Registry } from 'prom-client';
import type { Clock, Log, Random } from '../../lib/io/index.js';
import { rateLimitedLog } from '../../lib/io/index.js';
import type { PeerTls } from '../../store/transport/index.js';
import type { AdminGroup } from '../authorization/admin-group.js';
import type { BrowserPolicy } from '../http/browser-policy.js';
import type { ListenerTls } from '../listener/tls-files.js';
import type { RenderControl } from '../methods/render-control.js';
import { registerRenderMetrics } from '../metrics/render.js';
import { registerSeries } from '../metrics/series.js';
import { ClusterAuthentication } from './cluster-authentication.js';
import { Endpoints } from './endpoints.js';
import { GrpcForwarder } from './grpc-forwarder.js';
import { Hops } from './headers.js';
import type { HttpTimeouts } from './http-exchange.js';
import { HttpForwarder } from './http-forwarder.js';
import { Connections } from './member-connections.js';
import type { Senders } from './member-urls.js';
import { type KnownPeers, Membership } from './membership.js';
import { ProxyApi, SELF_PATH } from './proxy-api.js';
import type { SavedPeers } from './saved-peers.js';

export interface ProxyOptions {
  readonly peers: KnownPeers;
  /** Refuses everything that changes something. */
  readonly readOnly: boolean;
  readonly browsers?: BrowserPolicy | undefined;
  /** Whether the renderer needs credentials for its keys. */
  readonly logsIn: boolean;
  /** Without it, every account of this host is served. */
  readonly adminGroup?: AdminGroup | undefined;
  /** How long a member that failed isn't used. */
  readonly failureWaitMs: number;
  /** How often the members are asked for changes of the membership. */
  readonly refreshMs: number;
  readonly timeouts: HttpTimeouts;
}

export interface ProxyPorts extends Senders {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly saved: Pick<SavedPeers, 'write'>;
  /** For https:// client URLs of members. */
  readonly tls: (() => Promise<PeerTls>) | undefined;
  /** For this proxy's own https:// URLs. */
  readonly listenerTls?: (() => Promise<ListenerTls>) | undefined;
}

const SELF_TIMEOUT_MS = 1_000;

/**
 * Serves clients in the name of a cluster without being a member: it has no keys and no vote, and passes requests on to
 * the members.
 */
export class ClusterProxy {
  readonly registry = new Registry();
  readonly #ports: ProxyPorts;
  readonly #hops: Hops;
  readonly #endpoints: Endpoints;
  readonly #connections: Connections;
  readonly #membership: Membership;
  readonly #grpc: GrpcForwarder;
  readonly #http: HttpForwarder;
  readonly #options: ProxyOptions;
  #api: ProxyApi | undefined;

  constructor(options: ProxyOptions, ports: ProxyPorts) {
    const { clock, random, tls } = ports;
    const { peers, readOnly, failureWaitMs, refreshMs, timeouts } = options;
    const log = rateLimitedLog(ports.log, clock);
    this.#ports = ports;
    this.#options = options;
    this.#hops = new Hops(random);
    this.#endpoints = new Endpoints(failureWaitMs, { clock, random, log });
    this.#membership = new Membership(peers, this.#endpoints, refreshMs, {
      ...ports,
      log,
      isSelf: (url, signal) => this.#isSelf(url, signal),
    });
    const dialTimeoutMs = timeouts.dialMs || NO_LIMIT_MS;
    this.#connections = new Connections(this.#endpoints, { clock, tls, dialTimeoutMs });
    const dropped = this.#registerMetrics();
    const common = { endpoints: this.#endpoints, hops: this.#hops, clock, readOnly };
    this.#grpc = new GrpcForwarder({
      ...common,
      connections: this.#connections,
      dropped: () => dropped.inc({ protocol: 'grpc' }),
    });
    this.#http = new HttpForwarder({
      ...common,
      timeouts,
      tls,
      dropped: () => dropped.inc({ protocol: 'http' }),
    });
  }

  /** Serves clients; see {@link ProxyApi.listen}. Returns the bound addresses. */
  async serve(
    urls: readonly string[],
    instead: string,
    render: RenderControl | undefined,
  ): Promise<{ host: string; port: number }[]> {
    const { clock, log, listenerTls: tls } = this.#ports;
    if (render !== undefined) registerRenderMetrics(this.registry, render, clock);
    const api = new ProxyApi({
      render,
      registry: this.registry,
      grpc: this.#grpc,
      http: this.#http.serve,
      browsers: this.#options.browsers,
      logsIn: this.#options.logsIn,
      adminGroup: this.#options.adminGroup,
      authentication: new ClusterAuthentication({ connections: this.#connections, hops: this.#hops, clock }),
      pagesAt: this.#options.readOnly ? () => this.#endpoints.available : undefined,
      self: () => ({ endpoints: this.#endpoints.available, name: this.#hops.name }),
      clock,
      log,
      tls,
    });
    this.#api = api;
    const bound = [];
    for (const url of urls) bound.push(await api.listen(url, instead));
    // Not before the ports are open: a member's client URL may lead to one of them. Requests wait for the result.
    void this.#membership.refresh();
    return bound;
  }

  async close(): Promise<void> {
    await this.#membership.close();
    this.#grpc.close();
    this.#http.close();
    await this.#api?.close();
    this.#connections.close();
    this.#endpoints.close();
  }

  async #isSelf(url: string, signal: AbortSignal): Promise<boolean> {
    const { send, sendToClientUrl } = this.#ports;
    const request = { method: 'GET', url: new URL(SELF_PATH, url), timeoutMs: SELF_TIMEOUT_MS } as const;
    const response = await (sendToClientUrl ?? send)(request, signal).catch(() => undefined);
    return response?.text.includes(this.#hops.name) === true;
  }

  #registerMetrics(): Counter<'protocol'> {
    const endpoints = this.#endpoints;
    collectDefaultMetrics({ register: this.registry });
    const name = 'confetd_proxy_members';
    const help = 'Client URLs of members, by whether requests are passed on to them.';
    registerSeries(this.registry, Gauge, { name, help, labelNames: ['state'] }, () => [
      [endpoints.available.length, { state: 'available' }],
      [endpoints.all.length - endpoints.available.length, { state: 'failed' }],
    ]);
    return new Counter({
      name: 'confetd_proxy_requests_dropped_total',
      help: 'Requests that the proxy refused or could not pass on.',
      labelNames: ['protocol'],
      registers: [this.registry],
    });
  }
}

/** The longest delay of Node's timers. */
const NO_LIMIT_MS = 2 ** 31 - 1;
