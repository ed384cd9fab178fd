import type { Syntax } from '../../lib/syntax/index.ts';
import type { Restarter } from '../control/start.ts';
import type { ListedServer, LoadBalancer } from '../drain/types.ts';
import type { ProcessInfo } from '../os/operating-system.ts';
import type { Running } from '../process/find.ts';
import type { ProofStrategy } from '../proof/strategy.ts';
import type {
  BackendAtRisk,
  BackendQuery,
  BackendResults,
  DownBackend,
  Readiness,
  ReadinessQuery,
} from '../readiness.ts';
import type { Address, FileAddress } from '../recipe/addresses.ts';
import type { StepResult } from '../report/steps.ts';
import type {
  FileChange,
  KeyPair,
  ServiceSpec,
  ServiceWarning,
  SettingOrigin,
  ShadowedFiles,
} from '../types.ts';

/**
 * What confetd knows about one kind of service: how to read its configuration, and how to verify a reload. `nginx/` and
 * `haproxy/` parse the configuration, and `recipe/` follows the patterns of a recipe. A driver reports facts,
 * and `plan/decide.ts` chooses what to do. There is one instance for each service.
 */
export interface Driver extends LoadBalancer, Restarter {
  /**
   * Whether an error at a reload means that the service has loaded none of the files. Other services may log an error for
   * a setting that takes a restart, and load the rest.
   */
  readonly rejectsAsWhole?: boolean;
  /** Whether no file makes the main process exit at a reload. A new main process is then somebody else's doing. */
  readonly survivesReloads?: boolean;
  /** The setting of the service that limits how long old workers run after a reload. */
  readonly oldWorkersSetting?: string;
  /**
   * Returns the addresses that the configuration on disk listens on; none if it can't be read. Only for a service with
   * this method does confetd observe who holds the listening sockets: see `process/holders.ts`.
   */
  listenAddresses?(spec: ServiceSpec): Promise<readonly Address[]>;
  /** Says in a sentence that the processes are starting or being upgraded, if they show that. Has to be cheap. */
  transition?(lookup: Running): Promise<string | undefined>;
  /** Whether the service has begun a graceful stop, and only waits for its open connections. Has to be cheap. */
  isStopping?(spec: ServiceSpec, main: ProcessInfo, signal: AbortSignal): Promise<boolean>;
  /**
   * Returns the spec with the paths that the configuration on disk and the command line state, in place of the recipe's
   * defaults. `main` is the main process that was last seen. Called before each lookup of the process, also
   * concurrently, so it has to be cheap. Never rejects.
   */
  locate(spec: ServiceSpec, main: ProcessInfo | undefined): Promise<ServiceSpec>;
  /** The account of the workers, as `USER` or `USER:GROUP`. Undefined if it is that of the main process, or unknown. */
  workerUser?(spec: ServiceSpec): Promise<string | undefined>;
  /**
   * Reads a change, before or after its swap: the contents in `files` take the place of those on disk. Changes nothing,
   * and starts no program of the service. What it can't read or doesn't understand is left out, for the service to judge.
   */
  analyze(change: AnalyzedChange, signal: AbortSignal): Promise<Analysis>;
  /** See `ConfigurationInspector.findPossiblyUnused`. */
  findPossiblyUnused?(
    service: Pick<AnalyzedChange, 'spec' | 'main'>,
    files: readonly FileRole[],
    signal: AbortSignal,
  ): Promise<readonly string[]>;
  /** See `ConfigurationInspector.findEmptyBackends`. */
  findEmptyBackends?(
    change: Omit<AnalyzedChange, 'mayUpdate'>,
    signal: AbortSignal,
  ): Promise<readonly ServiceWarning[]>;
  /** The paths by which the service reads the files of the configuration on disk. */
  configurationPaths?(
    service: Pick<AnalyzedChange, 'spec' | 'main'>,
    signal: AbortSignal,
  ): Promise<Iterable<string>>;
  /** See `ConfigurationInspector.findSyntaxes`. */
  findSyntaxes?(service: Pick<AnalyzedChange, 'spec' | 'main'>): Promise<SyntaxLookup>;
  /** See `ConfigurationInspector.keyPairs`. `main` is also undefined if the process hasn't been seen yet. */
  keyPairs?(change: Omit<AnalyzedChange, 'mayUpdate'>, signal: AbortSignal): Promise<readonly KeyPair[]>;
  /** See `LoadBalancer.readiness`. Only for a load balancer that checks its servers. */
  readiness?(query: ReadinessQuery, signal: AbortSignal): Promise<Readiness>;
  /** For the `Analysis.backendsAtRisk` of earlier changes. Resolves with undefined if there is no socket to ask. */
  backendResults?(query: BackendQuery, signal: AbortSignal): Promise<BackendResults | undefined>;
  /** Whatever has taken them down. Rejects if the service can't be asked. */
  downBackends?(
    query: Pick<BackendQuery, 'spec' | 'main'>,
    signal: AbortSignal,
  ): Promise<readonly DownBackend[]>;
  /** See `ConfigurationInspector.findShadowed`. */
  findShadowed?(
    service: Pick<AnalyzedChange, 'spec' | 'main'>,
    dests: readonly string[],
    signal: AbortSignal,
  ): Promise<ShadowedFiles>;
  /** `spec` has the reload and the proof of one role. */
  proofStrategy(spec: ServiceSpec): ProofStrategy;
  /**
   * Finds the warnings about the configuration in the output of a check that has passed, or, with `masterPid`, in what
   * the service has logged during a reload.
   */
  readWarnings?(output: string, masterPid?: number): readonly ServiceWarning[];
}

/** Numbers of children of a main process, which can have only so many. */
export interface WorkerSlots {
  /** How many more the main process can start. */
  readonly free: number;
  /** How many are old workers. */
  readonly old: number;
  /** How many a reload starts; at least 1. */
  readonly needed: number;
  /** What an operator can do if too few are free. */
  readonly remedy: string;
}

export interface AnalyzedChange {
  readonly spec: ServiceSpec;
  readonly files: readonly FileChange[];
  /** Undefined if the service has no process. */
  readonly main: ProcessInfo | undefined;
  /** Whether to plan a runtime update. A rollback or a resumed change can't use one. */
  readonly mayUpdate: boolean;
}

/** A file in place. Its `role` is undefined if that isn't known without reading the file. */
export type FileRole = Pick<FileChange, 'dest' | 'role' | 'isInstanceAssumed'> & {
  /** The digest of its content at the latest look, which saves a driver looking again. */
  readonly sha256?: string | undefined;
};

/** Returns the syntax in which a service reads a file, which need not exist yet; undefined for any other file. Never rejects. */
export type SyntaxLookup = (dest: string) => Promise<Syntax | undefined>;

/** How a service uses some destinations, and what else it reads. */
export interface FileUses {
  /** The files that it is certain not to read at all. */
  readonly unused?: ReadonlySet<string>;
  /** The files that may be unused, but for which the analysis has given up. An earlier finding about them stands. */
  readonly maybeUnused?: ReadonlySet<string>;
  /** By destination, why it isn't known whether the service can use a file. Names the file that couldn't be examined. */
  readonly whyUncertain?: ReadonlyMap<string, string>;
  /** The scripts that neither its check nor a reload is known to compile. */
  readonly uncompiled?: ReadonlySet<string>;
  /** The files that it may read at any time, and then keep until its next reload. */
  readonly readDirectly?: ReadonlySet<string>;
  /** By destination, the role of a file that has none, but that the configuration names for a known purpose. */
  readonly roles?: ReadonlyMap<string, string>;
  /** The certificates for which its configuration states all names that are served with them. */
  readonly withKnownNames?: ReadonlySet<string>;
  /** By path, the SHA-256 of the other files that its configuration consists of with these. */
  readonly digests?: () => ReadonlyMap<string, string>;
  /** Whether a check with these files leaves nothing for the `cleanupCmd` to undo. */
  readonly isCheckHarmless?: boolean;
}

/** What a change means for a service. Texts may quote the files, so the caller redacts them. */
export interface Analysis extends FileUses {
  /** The listen addresses of the old and the new files. Those of unchanged files may be left out of both. */
  readonly addresses: Readonly<Record<'before' | 'after', readonly FileAddress[]>>;
  /** The new addresses that the service can bind only if the host has them. */
  readonly localAddresses: readonly FileAddress[];
  /** Set if the change moves the PID file to this absolute path. */
  readonly pidFile?: (SettingOrigin & { readonly path: string }) | undefined;
  /** By destination, the problems that only this kind of service has: see `Preparation.conflicts`. */
  readonly conflicts?: ReadonlyMap<string, string>;
  /**
   * Like `conflicts`, for those between the service's own files, if only the changes of `dests` are applied. One file may
   * take a port that another one gives up, so the result changes when a file is left out. Valid only before the swap.
   */
  readonly conflictsAmong?: (dests: ReadonlySet<string>) => Promise<ReadonlyMap<string, string>>;
  /**
   * Compares the settings of a file that a reload doesn't change with those that the process has started with. Those are
   * `loaded`, the value of an earlier result, or if that is '', the ones in the version `base`.
   */
  readonly startupSettings: (file: FileChange, base: 'before' | 'after', loaded: string) => StartupSettings;
  /** For how many milliseconds the configuration has old workers accept connections after a reload. Default: 0. */
  readonly graceMs?: number;
  /** How many workers the service has to start with the new files, if that is certain. */
  readonly workerCount?: number | undefined;
  /** For a service that must not be reloaded without room for its new workers. Each call measures that room anew. */
  readonly workerSlots?: (main: ProcessInfo) => Promise<WorkerSlots>;
  /** Set if the running process can be brought to the new files without a reload. */
  readonly update?: RuntimeUpdate | undefined;
  /** Without an `update`, for a service that has them: the line or the circumstance that makes a reload necessary. */
  readonly reloadCause?: string | undefined;
  /**
   * Whether the running process rejects these files without harm if they are invalid, and confetd can see that. The
   * recipe's check then runs beside the reload instead of before it.
   */
  readonly isReloadSafe?: boolean;
  /** What a reload would do to the service, which it doesn't say itself. Shown like the warnings that it logs. */
  readonly reloadWarnings?: readonly ServiceWarning[];
  /**
   * The faults of the new files that the service doesn't report, whether it is reloaded or updated. Only those that the
   * change brings have `isOwn`. Undefined if they aren't known.
   */
  readonly warnings?: readonly ServiceWarning[] | undefined;
  /** For a drain: the servers with a host name, as the process that a reload would replace has resolved them. */
  readonly resolvedServers?: readonly ListedServer[];
  /** The backends that a reload leaves without a server that is up and stays as it is. Their health checks judge it. */
  readonly backendsAtRisk?: readonly BackendAtRisk[];
}

export interface StartupSettings {
  /** A reload ignores settings that are `different`, and fails on those that are `incompatible`. */
  readonly state: 'same' | 'different' | 'incompatible' | 'unknown';
  /** Identifies those that the process has started with; '' if they aren't known. It is saved, so it holds no secret. */
  readonly loaded: string;
  /** A line that differs, if one is known. */
  readonly example: string;
  /** Whether the service reads a copy of the whole file, which systemd has made. */
  readonly isCredential?: boolean;
}

/** A change of the running process through its own interface. It is planned before the swap, and run after it. */
export interface RuntimeUpdate {
  /** Whether the recipe's check has to pass first, because the process wouldn't reject all that is invalid. */
  readonly needsCheck: boolean;
  /** Whether it will probably end in a reload, as the last one has. It is then rate-limited like one. */
  readonly isLikelyToFail: boolean;
  /** Called at most once. Unless the result is `ok`, the files are checked and the service is reloaded. */
  run(signal: AbortSignal): Promise<StepResult>;
}
