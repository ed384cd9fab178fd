import { messageOf, type ServerAddress } from '../../../lib/index.js';
import { plural, truncatedList } from '../../../lib/text/index.js';
import type { Driver } from '../driver.js';
import type { Host } from '../host.js';
import type { ProcessLookup } from '../process/find.js';
import { SHARE_PROCESSES, signOfHiddenProcess } from '../process/other-container.js';
import type { ServiceSpec } from '../types.js';
import { processesOfInstance } from './instance.js';
import { SocketCounter } from './socket-counter.js';
import { Resolver, Targets } from './targets.js';
import type { DrainState } from './types.js';
import { Unobservable } from './unobservable.js';

const MAX_NAMED_ROUTES = 3;

export interface DrainedService {
  readonly spec: ServiceSpec;
  readonly lookup: ProcessLookup;
  readonly driver: Pick<Driver, 'routing'>;
}

/** Finds out whether one load balancer is done with some servers: see docs/decisions/0033-draining.md. */
export class DrainObserver {
  readonly #host: Host;
  readonly #resolver: Resolver;
  readonly #sockets: SocketCounter;

  constructor(host: Host) {
    this.#host = host;
    this.#resolver = new Resolver(host);
    this.#sockets = new SocketCounter(host);
  }

  /** Changes nothing, and never rejects. */
  async observe(
    service: DrainedService,
    addresses: readonly ServerAddress[],
    signal: AbortSignal,
  ): Promise<DrainState> {
    try {
      return await this.#observe(service, addresses, signal);
    } catch (error) {
      const reason = `${service.spec.name}: ${messageOf(error)}`;
      return { state: error instanceof Unobservable ? 'unobservable' : 'pending', reason };
    }
  }

  async #observe(
    { spec, lookup, driver }: DrainedService,
    addresses: readonly ServerAddress[],
    signal: AbortSignal,
  ): Promise<DrainState> {
    if (lookup.state === 'unknown') throw new Unobservable(lookup.reason);
    if (lookup.state === 'oneshot') throw new Unobservable(`confetd sees no process of ${lookup.unit.name}`);
    const main = lookup.state === 'running' ? lookup.main : undefined;
    const listProcesses = () => processesOfInstance(spec, main, this.#host);
    if (main === undefined && (await listProcesses()).length === 0) {
      const sign = await signOfHiddenProcess(this.#host);
      if (sign !== undefined) throw new Unobservable(`it seems not to run, but ${sign}: ${SHARE_PROCESSES}`);
      return { state: 'drained', reason: `${spec.name} isn't running` };
    }

    const targets = await Targets.resolve(addresses, this.#resolver, signal);
    const {
      routes = [],
      handover,
      counted,
    } = (main && (await driver.routing?.({ spec, main, targets }, signal))) ?? {};
    if (routes.length > 0) {
      const where = truncatedList([...new Set(routes)], MAX_NAMED_ROUTES);
      return { state: 'routed', reason: `${spec.name} still sends new requests there, through ${where}` };
    }
    if (handover !== undefined) return { state: 'pending', reason: `${spec.name}: ${handover}` };

    const connections = await this.#sockets.count(listProcesses, targets.peers, counted);
    if (connections === 0) return { state: 'drained' };
    return { state: 'pending', reason: `${spec.name} has ${plural(connections, 'connection')}`, connections };
  }
}
