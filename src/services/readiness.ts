// What is asked of a load balancer that checks its servers: whether those that a change has put into service are up, and
// whether a change has taken a backend down.

import type { ProcessInfo } from './os/operating-system.ts';
import type { FileChange, ServiceSpec } from './types.ts';

/** A change that has been applied. A wait asks repeatedly about the same change. */
export interface ReadinessRequest {
  /** The first and the last revision of the change. */
  readonly since: number;
  readonly revision: number;
  /** Whether one of the service's files has been written for the change. A repeated command writes none. */
  readonly hasWritten: boolean;
  /** The keys of the change, each with the digest of its value, and with the addresses in that value as `HOST:PORT`. */
  readonly keys: readonly {
    readonly name: string;
    readonly digest: string;
    /** The revision since which the key has had its value; undefined if it is deleted. */
    readonly valueRevision: number | undefined;
    readonly addresses: readonly string[];
  }[];
}

export type Readiness =
  | { readonly state: 'ready' }
  /** `unobservable` doesn't end by itself. `detail` quotes nothing from the files but names of backends and servers. */
  | { readonly state: 'pending' | 'unobservable'; readonly detail: string };

/** The files that differed from those on disk before and after a change. Each has its content of that time in `before`. */
export interface FileVersions {
  readonly before: readonly FileChange[];
  readonly after: readonly FileChange[];
  /** Whether a new process has loaded the change. */
  readonly isReload: boolean;
}

/** A request as a driver gets it. */
export interface ReadinessQuery extends Omit<ReadinessRequest, 'hasWritten'> {
  readonly spec: ServiceSpec;
  readonly main: ProcessInfo | undefined;
  /** Undefined if the change has written no file, or is no longer remembered. */
  readonly versions: FileVersions | undefined;
  /** If all keys already had their values, the change that has stored the newest of them, as long as it is remembered. */
  readonly origin: { readonly revision: number; readonly versions: FileVersions } | undefined;
  /** The Clock.monotonicMs() at which the service's last change has ended. */
  readonly changedAtMs: number;
}

/** A backend in use that a change may leave without a server that is up: it removes some, changes how they are reached or checked, or puts the backend into use. */
export interface BackendAtRisk {
  readonly name: string;
  /** Also set if the backend was idle, because its outage then harmed no request before the change. */
  readonly hadServerUp: boolean;
  /** The servers that are reached or checked in a new way. Empty if the change only takes servers away. */
  readonly renewed: readonly string[];
}

/** A backend in use that has no server up. `path` is the file that declares it. */
export interface DownBackend {
  readonly name: string;
  readonly path: string;
}

export interface BackendQuery {
  readonly spec: ServiceSpec;
  readonly main: ProcessInfo;
  readonly names: readonly string[];
  readonly sinceReloadMs: number;
  /** By `BACKEND/SERVER`, how long ago a server was renewed without a reload. */
  readonly sinceUpdateMs: ReadonlyMap<string, number>;
}

/**
 * By name, the backends that are in use and have checks, but no server that has passed one since the change and is up.
 * Once every server has failed one and is down, the value names a server and its result.
 */
export type BackendResults = ReadonlyMap<string, string | undefined>;
