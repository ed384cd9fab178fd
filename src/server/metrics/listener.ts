import { ConfetdError, formatServerAddress, messageOf, systemCode } from '../../lib/index.ts';
import { type Clock, type Log, withTimeout } from '../../lib/io/index.ts';
import type { MemberService } from '../../store/index.ts';
import { PATH_FORMATTERS, type PathFormatters, pathRoutes } from '../http/path-routes.ts';
import { json, text } from '../http/response.ts';
import { httpRouter, type Route } from '../http/router.ts';
import { type ListenAddress, unavailableAddressReason } from '../listener/listen-url.ts';
import { Listener } from '../listener/listener.ts';
import type { ListenerTls } from '../listener/tls-files.ts';
import { checkPaths, memberHealth } from '../methods/health.ts';
import {
  livez,
  metrics,
  type PathMethods,
  type PathResults,
  renderReadiness,
  type SourceStatus,
  sourceStatus,
} from '../methods/http-paths.ts';
import { method } from '../methods/method.ts';
import type { RenderControl } from '../methods/render-control.ts';
import { Registry } from '../metrics-registry/registry.ts';
import type { OwnProblems } from '../problems/list.ts';
import { parseMetricsAddress, parseMetricsUrl } from './addresses.ts';
import { registerProblemMetric } from './problems.ts';
import { registerRenderMetrics } from './render.ts';

/** The components whose health and metrics the listener serves. */
export interface MetricsListenerOptions {
  /** Undefined if this daemon renders nothing. */
  readonly render: RenderControl | undefined;
  /** The member's metrics; undefined if there is no member. */
  readonly registry: Registry | undefined;
  /** For a daemon without a `registry`. */
  readonly ownProblems?: OwnProblems | undefined;
  readonly member?: MemberService | undefined;
  /** Whether a daemon without a member logs in to its store; if so, errors are redacted. */
  readonly hasStoreCredentials: boolean;
  /** Whether --admin-group denies some local accounts access to the keys. */
  readonly hasAdminGroup?: boolean;
  readonly clock: Clock;
  readonly log: Log;
}

/** A renderer that is busy with a template responds late; after this time it is reported as not ready. */
const STATUS_TIMEOUT_MS = 5_000;
const MAX_BODY_BYTES = 64 * 1024;
const LIMITS = { requestMs: 30_000, idleMs: 5_000, maxConnections: 256 } as const;

/**
 * `--metrics-addr`, as in the active fork of confd: `/metrics`, `/health` (this process responds), `/ready` (the
 * backend responds), `/ready/detailed`, and `/readyz/render` (every file matches its keys).
 */
export interface MetricsListener {
  /** The bound address. */
  readonly address: string;
  /** Closes the listener without waiting for responses in progress. */
  close(): Promise<void>;
}

/**
 * Listens on --metrics-addr, unless it is empty, and on --listen-metrics-urls, with `tls` on https:// URLs. Fails with
 * `usage` for a bad address, with `unavailable` or with `port_in_use`, and then listens on none of them.
 */
export async function openMetricsListeners(
  address: string,
  urls: readonly string[],
  options: MetricsListenerOptions,
  tls?: () => Promise<ListenerTls>,
): Promise<readonly MetricsListener[]> {
  const opened: MetricsListener[] = [];
  try {
    if (address !== '') {
      const wanted = { ...parseMetricsAddress(address), tls: false };
      opened.push(await listen('--metrics-addr', wanted, confdRoutes(options), options));
    }
    for (const url of urls)
      opened.push(
        await listen('--listen-metrics-urls', parseMetricsUrl(url), etcdRoutes(options), options, tls),
      );
    return opened;
  } catch (error) {
    await Promise.all(opened.map((listener) => listener.close()));
    throw error;
  }
}

/** Serves the routes on one address. `flag` is only for error messages. */
async function listen(
  flag: string,
  wanted: ListenAddress,
  routes: readonly Route[],
  { clock, log }: MetricsListenerOptions,
  tls?: () => Promise<ListenerTls>,
): Promise<MetricsListener> {
  const listener = new Listener({
    http: httpRouter(routes, { maxBodyBytes: MAX_BODY_BYTES, log }),
    limits: LIMITS,
    clock,
    log,
    tls,
  });
  const bound = await listener.listenOn(wanted, '').catch((error: Error) => {
    throw wanted.path === undefined
      ? listenError(`${flag} ${formatServerAddress(wanted)}`, error.cause ?? error)
      : error;
  });
  const address = bound.path ?? formatServerAddress(bound);
  log.info({ address }, `Starting metrics server on ${address}`);
  return { address, close: () => listener.destroy() };
}

/** Explains a failure to listen. `setting` is the flag with its value. */
function listenError(setting: string, error: unknown): ConfetdError {
  const missing = unavailableAddressReason(systemCode(error));
  if (missing !== undefined)
    return new ConfetdError('unavailable', `${setting}: ${missing}`, { cause: error });
  if (systemCode(error) !== 'EADDRINUSE')
    return new ConfetdError('usage', `${setting}: ${messageOf(error)}`, { cause: error });
  return new ConfetdError(
    'port_in_use',
    `${setting}: the port is in use: choose another port, or stop the process that uses it`,
    { cause: error },
  );
}

interface MetricsPathResults extends Pick<PathResults, '/metrics' | '/readyz/render'> {
  readonly '/health': unknown;
  readonly '/ready': BackendHealth | undefined;
  readonly '/ready/detailed': BackendHealth;
}

const FORMATTERS: PathFormatters<MetricsPathResults> = {
  '/metrics': PATH_FORMATTERS['/metrics'],
  '/health': () => text(200, 'ok'),
  // If nothing is watched, there is no backend that could be unhealthy.
  '/ready': (health) =>
    health === undefined || health.healthy
      ? text(200, 'ok')
      : text(503, `backend unhealthy: ${health.message}`),
  '/ready/detailed': (health) => json(health.healthy ? 200 : 503, { ...health }),
  '/readyz/render': PATH_FORMATTERS['/readyz/render'],
};

/** The routes of --metrics-addr. */
function confdRoutes(options: MetricsListenerOptions): Route[] {
  return pathRoutes(createMethods(options), FORMATTERS);
}

/** As in etcd, --listen-metrics-urls also serves the probes that say whether the member serves reads and writes. */
function etcdRoutes(options: MetricsListenerOptions): Route[] {
  const routes = confdRoutes(options);
  const { member, clock } = options;
  if (member === undefined) return routes;
  const health = pathRoutes(
    { '/health': memberHealth(member, clock, options.registry), ...checkPaths(member, clock) },
    PATH_FORMATTERS,
  );
  return [...routes.filter(({ path }) => path !== '/health'), ...health];
}

function createMethods({
  render,
  registry,
  ownProblems,
  clock,
  member,
  hasStoreCredentials,
  hasAdminGroup,
}: MetricsListenerOptions): PathMethods<MetricsPathResults> {
  const always = {
    '/metrics': metrics(registry ?? createRegistry(render, ownProblems, clock)),
    '/health': livez,
  };
  if (render === undefined)
    return { ...always, '/ready': method({ permission: 'none', run: async () => undefined }) };
  const redactsErrors = () => hasAdminGroup === true || (member?.authRules.isEnabled ?? hasStoreCredentials);
  const health = method({
    permission: 'none',
    run: () => checkBackend(sourceStatus(render, redactsErrors()), clock),
  });
  return {
    ...always,
    '/ready': health,
    '/ready/detailed': health,
    '/readyz/render': renderReadiness(render, clock),
  };
}

function createRegistry(
  render: RenderControl | undefined,
  ownProblems: OwnProblems | undefined,
  clock: Clock,
): Registry {
  const registry = new Registry();
  const poller = render && registerRenderMetrics(registry, render, clock);
  registerProblemMetric(registry, ownProblems, () => poller);
  return registry;
}

/** The response of `/ready/detailed`, with the field names of confd's fork. */
interface BackendHealth {
  readonly healthy: boolean;
  readonly message: string;
  readonly duration_ms: number;
  readonly checked_at: string;
  readonly details: Readonly<Record<string, string>>;
}

async function checkBackend(request: Promise<SourceStatus>, clock: Clock): Promise<BackendHealth> {
  const startMs = clock.monotonicMs();
  const { status, message } = await awaitStatus(request, clock);
  const source = status?.source ?? '';
  // The key source is `idle` if no resource needs any keys, which counts as healthy.
  const healthy = status !== undefined && ['connected', 'idle'].includes(status.sourceState);
  return {
    healthy,
    message: healthy ? `${source} backend is healthy` : status?.sourceError || message || 'no response yet',
    duration_ms: Math.round(clock.monotonicMs() - startMs),
    checked_at: new Date(clock.wallMs()).toISOString(),
    details:
      status === undefined
        ? {}
        : { backend: source, endpoint: status.sourceWhere, revision: String(status.sourceRevision) },
  };
}

/** The renderer's status, or the reason why there is none. */
async function awaitStatus(
  request: Promise<SourceStatus>,
  clock: Clock,
): Promise<{ readonly status?: SourceStatus; readonly message: string }> {
  try {
    const status = await withTimeout(clock, STATUS_TIMEOUT_MS, request);
    if (status !== undefined) return { status, message: '' };
    return { message: `the renderer did not respond within ${STATUS_TIMEOUT_MS / 1000} s` };
  } catch (error) {
    return { message: messageOf(error) };
  }
}
