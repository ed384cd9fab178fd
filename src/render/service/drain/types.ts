import type { ServerAddress } from '../../../lib/index.js';
import type { ProcessInfo } from '../host.js';
import type { ServiceSpec } from '../types.js';
import type { Targets } from './targets.js';

/** What load balancers still have to do with some servers. A reason quotes nothing but names of backends and files. */
export type DrainState =
  | { readonly state: 'drained'; readonly reason?: string }
  /** Connections are open, or nothing can be said just now. */
  | { readonly state: 'pending'; readonly reason: string; readonly connections?: number }
  /** New requests still go to a server, or that can't be found out. Neither ends by itself. */
  | { readonly state: 'routed' | 'unobservable'; readonly reason: string };

export interface RoutingQuery {
  readonly spec: ServiceSpec;
  readonly main: ProcessInfo;
  readonly targets: Targets;
}

/** What a driver knows about the requests that its running service sends to some servers. */
export interface Routing {
  /** Where new requests can still reach one of them, such as `upstream web`. */
  readonly routes: readonly string[];
  /** Set while processes with an older configuration accept requests; says which. */
  readonly handover?: string | undefined;
  /** The service's own count for one process. It replaces that of the sockets from this process to these peers. */
  readonly counted?: {
    /** In the service's PID namespace. */
    readonly pid: number;
    readonly peers: readonly ServerAddress[];
    readonly requests: number;
  };
}
