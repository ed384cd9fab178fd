import { messageOf } from '../../lib/index.ts';
import { plural, truncatedList } from '../../lib/text/index.ts';
import type { OperatingSystem, ProcessInfo } from '../os/operating-system.ts';
import type { ProcessLookup } from '../process/find.ts';
import { type SocketHolders, unlessDenied } from '../process/holders.ts';
import { SHARE_PROCESSES, signOfHiddenProcess } from '../process/other-container.ts';
import type { ServiceSpec } from '../types.ts';
import { AcceptedRequests } from './accepted.ts';
import { BalancerHistory } from './balancer-history.ts';
import { hasHostName, identify, UnresolvedNames } from './identify.ts';
import { processesOfInstance } from './instance.ts';
import { SocketCounter } from './socket-counter.ts';
import { Resolver, Targets } from './targets.ts';
import type {
  DrainObservation,
  DrainRequest,
  DrainState,
  Identification,
  LoadBalancer,
  RoutingQuery,
  Workers,
} from './types.ts';
import { findUnidentified } from './unidentified.ts';
import { Unobservable } from './unobservable.ts';

const MAX_NAMED_ROUTES = 3;

export interface DrainedService {
  readonly spec: ServiceSpec;
  readonly lookup: ProcessLookup;
  /** Whether confetd has ever found its main process. */
  readonly wasSeen: boolean;
  readonly driver: LoadBalancer;
}

/**
 * Finds out whether one load balancer is done with some servers: see docs/decisions/0033-draining.md.
 *
 * If a server is added and removed again between two observations, which are usually 100 ms apart, its requests are
 * missed unless a connection to it is open.
 */
export class DrainObserver {
  readonly changes = new BalancerHistory();
  /** The owner of this observer tells it of each change. */
  readonly accepted: AcceptedRequests;
  readonly resolver: Resolver;
  readonly #os: OperatingSystem;
  readonly #holders: SocketHolders;
  readonly #sockets: SocketCounter;

  constructor(os: OperatingSystem, holders: SocketHolders) {
    this.#holders = holders;
    this.accepted = new AcceptedRequests(os);
    this.#os = os;
    this.resolver = new Resolver(os);
    this.#sockets = new SocketCounter(os);
  }

  /** Changes nothing, and never rejects. */
  async observe(
    service: DrainedService,
    request: DrainRequest,
    signal: AbortSignal,
  ): Promise<DrainObservation> {
    const { spec, lookup } = service;
    let { identification } = request;
    try {
      // Unlike the other causes, a transition ends by itself.
      if (lookup.state === 'unknown')
        throw lookup.isTransition === true ? new Error(lookup.reason) : new Unobservable(lookup.reason);
      if (lookup.state === 'oneshot')
        throw new Unobservable(`confetd sees no process of ${lookup.unit.name}`);
      const main = lookup.state === 'running' ? lookup.main : undefined;
      identification ??= await this.#identify(service, main, request, signal);
      const targets = new Targets(identification.peers, this.resolver);
      const query = main && { spec, main, targets, backends: identification.backends };
      const { routes = [], ...health } = (query && (await service.driver.routing?.(query, signal))) ?? {};
      const state = await this.#observe(service, main, { targets, routes }, request.dests, signal);
      return { state, identification, health };
    } catch (error) {
      const state = error instanceof Unobservable ? 'unobservable' : 'pending';
      const reason = `${spec.name}: ${messageOf(error)}`;
      return {
        state: { state, reason },
        identification,
        ...(error instanceof UnresolvedNames && { unresolved: error.names }),
      };
    }
  }

  async #identify(
    { spec, driver }: DrainedService,
    main: ProcessInfo | undefined,
    { addresses, since, lookups, unedited = [] }: DrainRequest,
    signal: AbortSignal,
  ): Promise<Identification> {
    const { files: replaced, resolved } = this.changes.before(since);
    const asked = addresses.some(hasHostName) ? await processesOfInstance(spec, main, this.#os) : [];
    const { servers = [], hasAllResolved = false } =
      (await driver.servers?.({ spec, main, replaced, asked }, signal)) ?? {};
    const removedByHand =
      unedited.length === 0
        ? undefined
        : await driver.servers?.({ spec, main, replaced: unedited, asked: [] }, signal);
    const list = {
      servers: [...servers, ...resolved, ...(removedByHand?.servers ?? [])],
      hasAllResolved,
      isRunning: asked.length > 0,
    };
    return identify(addresses, list, { resolver: this.resolver, clock: this.#os.clock, lookups }, signal);
  }

  async #observe(
    { spec, driver, wasSeen }: DrainedService,
    main: ProcessInfo | undefined,
    { targets, routes }: { readonly targets: Targets; readonly routes: readonly string[] },
    dests: readonly string[],
    signal: AbortSignal,
  ): Promise<DrainState> {
    const listProcesses = () => processesOfInstance(spec, main, this.#os);
    if (main === undefined) {
      const own = await listProcesses();
      const other = await findUnidentified({ spec, wasSeen, own, dests }, targets.peers, this.#os);
      if (other !== undefined) return other;
      const sign = own.length === 0 ? await signOfHiddenProcess(this.#os) : undefined;
      if (sign !== undefined) throw new Unobservable(`it seems not to run, but ${sign}: ${SHARE_PROCESSES}`);
      if (own.length === 0) return { state: 'drained', reason: `${spec.name} isn't running` };
    }

    const query = main && { spec, main, targets };
    if (routes.length > 0) {
      const where = truncatedList([...new Set(routes)], MAX_NAMED_ROUTES);
      const reason = `${spec.name} still sends new requests there, through ${where}`;
      // `register` waits for the open connections all the same.
      const reports = query && driver.workers?.reports?.(query, signal);
      const connections = await this.#sockets.count(listProcesses, targets.peers, reports);
      return { state: 'routed', reason, connections };
    }
    // Routes were read from the main process, so they say nothing about an old master or a second instance.
    const stale = main && (await this.#holders.findStale(spec, main, []).catch(unlessDenied));
    if (stale) return { state: 'pending', reason: `${spec.name}: ${stale.description}` };

    return this.#countRequests({ spec, main, targets }, driver.workers, listProcesses, signal);
  }

  /** The requests that have reached the targets, and then those that still may. */
  async #countRequests(
    { spec, main, targets }: Omit<RoutingQuery, 'main'> & { readonly main: ProcessInfo | undefined },
    workers: Workers | undefined,
    listProcesses: () => Promise<readonly ProcessInfo[]>,
    signal: AbortSignal,
  ): Promise<DrainState> {
    const query = main && { spec, main, targets };
    const reports = query && workers?.reports?.(query, signal);
    let listed: Promise<readonly ProcessInfo[]> | undefined;
    const listOnce = () => (listed ??= listProcesses());
    const countConnections = async (): Promise<DrainState | undefined> => {
      const connections = await this.#sockets.count(listOnce, targets.peers, reports);
      const reason = `${spec.name} has ${plural(connections, 'connection')}`;
      return connections === 0 ? undefined : { state: 'pending', reason, connections };
    };
    const open = await countConnections();
    if (open !== undefined || workers === undefined) return open ?? { state: 'drained' };

    const all = await listOnce();
    const children = all.filter(({ parent }) => parent === main?.pid);
    // A main process without children is its own worker.
    const isAlone = main !== undefined && children.length === 0;
    const processes = all.filter(({ pid }) => isAlone || pid !== main?.pid);
    const current = isAlone ? [main] : await workers.current(children);
    // Only old workers and those that report their requests are examined, so without them the count is final.
    const hasOld = processes.some((info) => current.every(({ pid }) => pid !== info.pid));
    if (!hasOld && reports === undefined) return { state: 'drained' };
    const accepted = await this.accepted.observe({
      name: spec.name,
      targets,
      processes,
      current,
      reports,
      routesWith: async (files) => query === undefined || workers.routesWith(files, query, signal),
    });
    // A request may have been passed on since the connections were counted.
    return accepted.state === 'drained' ? ((await countConnections()) ?? accepted) : accepted;
  }
}
