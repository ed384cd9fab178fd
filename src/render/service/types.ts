import type { CommandSpec } from '../../lib/subprocess/index.js';

/**
 * One running service: its recipe with all settings filled in. Commands contain no placeholders except `{{src}}` and
 * `{{dest}}`. Durations are in milliseconds.
 */
export interface ServiceSpec {
  /** Name of the recipe, such as `nginx`. */
  readonly name: string;
  /** Equal for all files that one running service reads, and different for two services with the same recipe. */
  readonly id: string;
  /** The main file. A process whose command line names another one is another instance. */
  readonly config?: string | undefined;
  /** Names of the main process's program, as in /proc/PID/comm. A PID file that names another program is wrong. */
  readonly programs: readonly string[];
  readonly pidFile: string | undefined;
  /** Its systemd unit, where the host uses systemd. */
  readonly unit: string | undefined;
  /** The resource sets a PID file but no unit. If the recipe's unit has another PID file, it is another instance's. */
  readonly isUnitAssumed?: boolean;
  /** The file to which the service writes its errors. */
  readonly logFile: string | undefined;
  /**
   * A signal goes to the main process. `restart` is for a service that reads its file only when it starts. Undefined if
   * the service notices by itself that the file has changed.
   */
  readonly reload:
    | { readonly command: CommandSpec }
    | { readonly signal: NodeJS.Signals }
    | 'restart'
    | undefined;
  /**
   * Regular expressions for what the service reads only when it starts. If they find something else in a file than
   * before, the service is restarted instead of reloaded.
   */
  readonly restartFor: readonly string[];
  /** Starts the service where systemd doesn't manage it; undefined if confetd can't. */
  readonly startCmd: CommandSpec | undefined;
  /**
   * Regular expressions that find the addresses in a file on which the service listens: the first group is `PORT`,
   * `ADDRESS:PORT`, `ADDRESS@PORT` or `*:PORT`, or a list of them separated by commas. A port can be a range such as
   * `8000-8010`.
   */
  readonly listen: readonly string[];
  readonly proof: Proof;
  /** What the service must answer after each change, unless it didn't before the change either. */
  readonly probe: Probe | undefined;
  /** Time limit for the reload or start command. */
  readonly reloadTimeoutMs: number;
  /** Time in which the service has to take a small configuration. A slow check extends it. */
  readonly proofTimeoutMs: number;
}

/** The observation that shows whether a service has taken its new configuration. */
export type Proof =
  /** The reload command fails if the service refuses the configuration. */
  | { readonly type: 'exit' }
  /** New child processes of the main process whose command lines match the regular expression. */
  | { readonly type: 'workers'; readonly title: string }
  /** The service has opened its listening sockets anew. */
  | { readonly type: 'sockets' }
  /** A line that the service has written to its log file since the reload. */
  | { readonly type: 'log'; readonly loaded: string; readonly refused: string | undefined }
  /**
   * An answer of the service. It has taken the configuration when the text found by `changes` differs from the one
   * before the reload, and refused it as soon as `refused` matches.
   */
  | {
      readonly type: 'query';
      readonly query: ProofQuery;
      readonly changes: string;
      readonly refused: string | undefined;
    }
  /** HAProxy's master process counts successful and failed reloads. */
  | { readonly type: 'haproxy'; readonly socket: string };

export type ProofQuery =
  | { readonly command: CommandSpec }
  | { readonly http: string }
  /** Sends a line to a Unix socket. */
  | { readonly socket: string; readonly send: string };

/** Checks whether a service answers. All parts that are given must succeed. */
export interface Probe {
  /** A URL; any status from 200 to 399 is a success. */
  readonly http: string | undefined;
  /** `HOST:PORT`, which must accept a connection. */
  readonly tcp: string | undefined;
  /** Must exit with 0. */
  readonly command: CommandSpec | undefined;
  /** Time limit for all parts together. A part that fails is repeated until then. */
  readonly timeoutMs: number;
}

/** A file that was, or is about to be, replaced. Undefined content means that there is no file. */
export interface FileChange {
  readonly dest: string;
  /** Also undefined if it isn't known, as after a restart. */
  readonly before: Buffer | undefined;
  readonly after: Buffer | undefined;
}

export interface ServiceChange {
  /** The files in place now, compared with those that the service has taken before. */
  readonly files: readonly FileChange[];
  /**
   * `change`: the files are new. `restore`: the service has refused the new files, and the previous ones are in place
   * again.
   */
  readonly purpose: 'change' | 'rollback';
  /**
   * Whether the service may already have read these files, or newer ones, because confetd ended while it took them. How
   * it answered before the reload then says nothing.
   */
  readonly isResumed?: boolean;
  /** How long the service has to stay healthy after it has taken the files; by default, it is looked at once. */
  readonly healthyForMs?: number;
  /** How long the check of the files took. Larger configurations need more time for the reload as well. */
  readonly checkMs: number;
  /**
   * Records on disk that confetd is about to stop the service, to start it again with the new files. Never rejects. The
   * record is deleted when `apply` has ended.
   */
  readonly recordRestart?: () => Promise<void>;
  /** Whether there is such a record: confetd has ended during a restart, and nobody else will start the service. */
  readonly isRestarting?: boolean;
  /** Applied to the parts of reasons and steps that quote the service or its files. The output is left to the caller. */
  readonly redact?: (text: string) => string;
}

/** What a service did with a change. */
export interface ServiceResult {
  /**
   * `loaded`: it runs with the files. `refused`: it doesn't, and may have ended. `stopped`: somebody has stopped it, so
   * it was left alone and reads the files when it starts. `unproven`: it was told to reload, but this host doesn't
   * show whether it did.
   */
  readonly status: 'active' | 'rejected' | 'stopped' | 'unverified';
  /** One sentence for the operator, such as `2 new workers after 0.2 s`. */
  readonly reason: string;
  /** The last lines that the service or its command has written about it; '' if there are none. */
  readonly output: string;
  /** False if the service doesn't know of the change, so that a restored file needs no reload. */
  readonly notified: boolean;
  /** What was done, in order. */
  readonly steps: readonly ServiceStep[];
}

export interface ServiceStep {
  /** `update`: the running process was changed through its own interface, without a reload. */
  readonly type: 'update' | 'reload' | 'start' | 'proof' | 'probe' | 'health';
  readonly ok: boolean;
  /** Such as `nginx -s reload: exit 0`. */
  readonly text: string;
  readonly durationMs: number;
}

/** A service on this host. Only one call runs at a time. No call rejects, and each ends within its time limits. */
export interface Service {
  /**
   * Called before the files are swapped. Returns what would harm the service although its own check accepts it, such
   * as a new port that belongs to another process.
   */
  findConflict(files: readonly FileChange[]): Promise<string | undefined>;
  /**
   * Called before the files are swapped. Returns false if the running process can be changed to these files through its
   * own interface, as HAProxy's servers can. Such a change is applied immediately, while one that needs a reload waits
   * until min_reload_interval has passed. Services without this method always reload.
   */
  needsReload?(files: readonly FileChange[]): Promise<boolean>;
  /** Makes the service use the files that are in place, and proves that it does. */
  apply(change: ServiceChange, signal: AbortSignal): Promise<ServiceResult>;
}

/** Returns the service; the same object for the same `id`. */
export type Services = (spec: ServiceSpec) => Service;

/**
 * Default that prevents a burst of changes from causing a burst of reloads: a proxy keeps its old workers until their
 * connections end.
 */
export const MIN_RELOAD_INTERVAL_MS = 1_000;
