import type { ServerAddress } from '../../lib/index.ts';
import type { ProcessInfo } from '../os/operating-system.ts';
import type { FileChange, NewContent, ServiceSpec } from '../types.ts';
import type { Lookups, Targets } from './targets.ts';

/** What load balancers still have to do with some servers. A reason quotes nothing but names of backends and files. */
export type DrainState =
  | { readonly state: 'drained'; readonly reason?: string }
  /** Connections are open, or nothing can be said just now. */
  | { readonly state: 'pending'; readonly reason: string; readonly connections?: number }
  /** New requests still go to a server, or that can't be found out. Neither ends by itself. */
  | { readonly state: 'routed' | 'unobservable'; readonly reason: string; readonly connections?: number };

/** One of the repeated questions of a drain to a load balancer. */
export interface DrainRequest {
  readonly addresses: readonly ServerAddress[];
  /** The first revision of the change that has taken these servers out of service, if it is known. */
  readonly since: number | undefined;
  /** The files that confetd writes for the load balancer. */
  readonly dests: readonly string[];
  /** As `before`, what files would have been without an edit by hand that the change has ended. */
  readonly unedited?: readonly FileChange[] | undefined;
  /** From an earlier observation of the same drain. */
  readonly identification: Identification | undefined;
  /** For the names that an earlier observation has listed as `unresolved`. */
  readonly lookups?: Lookups | undefined;
}

/** What is left of the backends that had the drained servers, and that are still in use. Only HAProxy can tell. */
export interface BackendHealth {
  /** The backends without a server that is up. */
  readonly downBackends?: readonly string[];
  /** The `downBackends` that had no such server before the change either. */
  readonly downBefore?: readonly string[];
  /** The backends whose servers are up only because they haven't been checked yet. */
  readonly uncheckedBackends?: readonly string[];
}

export interface DrainObservation {
  readonly health?: BackendHealth | undefined;
  readonly state: DrainState;
  readonly identification?: Identification | undefined;
  /** The host names that the request needs `lookups` for. The state is `pending` until it has them. */
  readonly unresolved?: readonly string[];
}

/** What the addresses of a drain mean to one load balancer. The texts have the form `HOST:PORT`. */
export interface Identification {
  /** The IP addresses behind them. */
  readonly peers: readonly ServerAddress[];
  /** The addresses that its configuration had neither before nor after the change. */
  readonly unlisted: readonly string[];
  /** The addresses with a host name that it may have resolved to something else than `peers`. */
  readonly unconfirmed: readonly string[];
  /** The backends of HAProxy that had one of the addresses, before or after the change. */
  readonly backends?: readonly string[];
}

export interface ServersQuery {
  readonly spec: ServiceSpec;
  readonly main: ProcessInfo | undefined;
  /** The files that have changed, with their previous contents in `before`. */
  readonly replaced: readonly FileChange[];
  /** The processes to ask how they have resolved host names. Empty unless the drain has such a name. */
  readonly asked: readonly ProcessInfo[];
}

/** A server as a configuration names it. The port 0 stands for any. */
export interface ListedServer extends ServerAddress {
  /** The IP address that the load balancer says it uses for the server. */
  readonly resolved?: string;
  readonly backend?: string;
}

export interface ServerList {
  /** In use or not, now or before the change. */
  readonly servers: readonly ListedServer[];
  /** Whether each of the `asked` processes has said how it has resolved its host names. */
  readonly hasAllResolved: boolean;
}

export interface RoutingQuery {
  readonly spec: ServiceSpec;
  readonly main: ProcessInfo;
  readonly targets: Targets;
  /** See `Identification.backends`. */
  readonly backends?: readonly string[] | undefined;
}

/** What a driver knows about the requests that its running service sends to some servers. */
export interface Routing extends BackendHealth {
  /** Where new requests can still reach one of them, such as `upstream web`. */
  readonly routes: readonly string[];
}

/** What a driver knows about the single workers of a load balancer. */
export interface Workers {
  /** The children of the main process that no reload has replaced. Called for each change, so it has to be cheap. */
  current(children: readonly ProcessInfo[]): Promise<readonly ProcessInfo[]>;
  /** Whether a worker may send new requests to the targets, if it has these versions in place of the files on disk. */
  routesWith(files: readonly NewContent[], query: RoutingQuery, signal: AbortSignal): Promise<boolean>;
  /** For a service whose workers can be asked. The result serves one observation. */
  reports?(query: RoutingQuery, signal: AbortSignal): WorkerReports;
}

/** What workers say about themselves. Undefined if one doesn't answer: it is then judged by its sockets. */
export interface WorkerReports {
  /** The local ports of those of its connections to servers that carry no request. */
  idlePorts(worker: ProcessInfo): Promise<ReadonlySet<number> | undefined>;
  /** Rejects, which keeps the drain pending, if a current worker may have such requests and fails to report them. */
  accepted(worker: ProcessInfo, isOld: boolean): Promise<Accepted | undefined>;
}

export interface Accepted {
  /** The requests that a worker may still pass on to the targets. A client that has sent nothing yet counts as one. */
  readonly requests: number;
  readonly hasClients: boolean;
}

/** What a drain asks a driver. The driver of a service that balances no load has none of these. */
export interface LoadBalancer {
  /**
   * Says which requests the running service sends to some servers. Changes nothing.
   * @throws `Unobservable` if that can't be found out.
   */
  routing?(query: RoutingQuery, signal: AbortSignal): Promise<Routing>;
  /** Lists the servers that it has, or had before some changes. Leaves out what it can't read. */
  servers?(query: ServersQuery, signal: AbortSignal): Promise<ServerList>;
  /** Tells a drain which workers can still reach a server. */
  readonly workers?: Workers;
}
