/**
 * The operations of a service. `services.ts` implements them for recipes, `command.ts` for a `reload_cmd`, and
 * `supervisor/service.ts` for the supervised command.
 */

import type { Lookups } from './drain/targets.ts';
import type { DrainObservation, DrainRequest } from './drain/types.ts';
import type { Analysis, FileRole, FileUses, SyntaxLookup } from './drivers/driver.ts';
import type { Plan } from './plan/plan.ts';
import type { ProbeBaseline } from './proof/change-probes.ts';
import type { ProofPoll } from './proof/strategy.ts';
import type { DownBackend, Readiness, ReadinessRequest } from './readiness.ts';
import type {
  BackendCause,
  CheckContext,
  FileChange,
  Health,
  KeyPair,
  NewContent,
  NotInEffect,
  Pressure,
  Probe,
  RecheckRequest,
  ServiceChange,
  ServiceResult,
  ServiceSpec,
  ServiceWarning,
  ShadowedFiles,
  WarningSource,
} from './types.ts';

/**
 * A service on this host: three operations that every service has, and three optional capabilities. Calls never reject and
 * are bounded by timeouts. `prepare` and activations are serialized.
 */
export interface Service {
  /** Observes the service without changing it. During an activation, it may find the service in the middle of a restart. `saved` are the causes of `unprovenBackends` that were stored, perhaps by an earlier process. */
  health(saved?: readonly BackendCause[]): Promise<Health>;
  /** Finds out what a change would mean, before its swap. May be called more than once. Doesn't change the service. */
  prepare(files: readonly FileChange[], probes?: readonly Probe[]): Promise<Preparation>;
  /** Has the service load the files that are in place, and finds out whether it runs with them. */
  activate(change: ServiceChange, context: ActivationContext): Promise<ServiceResult>;
  /** Undefined for a `reload_cmd`, whose process is unknown. */
  readonly process?: ProcessMonitor | undefined;
  /** Only a service with a recipe has a known configuration. */
  readonly configuration?: ConfigurationInspector | undefined;
  /** Undefined unless the service's driver can read its routes. */
  readonly loadBalancer?: LoadBalancer | undefined;
}

/** Observes the running process of a service. */
export interface ProcessMonitor {
  /** Whether the service is the supervised command, or a program that the command has started, and is running. */
  runsSupervised(): Promise<boolean>;
  /**
   * The latest time, in Unix milliseconds, at which the running service can have read its files of this role. Undefined
   * unless its processes show that: each load has to replace its workers, or restart it.
   */
  loadedAt?(role: string | undefined): Promise<number | undefined>;
  /**
   * Looks once for any process of the service, whose files are `dests`. Resolves with undefined only if there is certainly
   * none, and otherwise says what was found, or why confetd can't tell.
   */
  whyNotStopped(dests: readonly string[]): Promise<string | undefined>;
  /**
   * Returns, by destination, those of the files that still aren't in effect. Doesn't change the service, and is cheap
   * unless the service has been restarted or reloaded since the last call.
   */
  recheck(request: RecheckRequest, signal: AbortSignal): Promise<ReadonlyMap<string, NotInEffect>>;
  /** Runs probes once, and returns what `ServiceResult.probeWarnings` would. The caller must redact the marked quotes. */
  repeatProbes(probes: readonly Probe[], signal: AbortSignal): Promise<ReadonlyMap<string, string>>;
}

/** Answers questions about the configuration of a service, without changing the service. */
export interface ConfigurationInspector {
  /**
   * Returns the context for a check with this `check_user`. Unlike the other calls, it rejects if the service couldn't be
   * started because an account or an environment file is missing.
   */
  checkContext(user: string): Promise<CheckContext>;
  /** Finds the warnings in the output of a check or a reload. Undefined if the service's driver doesn't recognize any. */
  readWarnings(output: string, source: WarningSource): readonly ServiceWarning[] | undefined;
  /** Finds the problems of proposed files that the service's own check doesn't detect. */
  predict(files: readonly FileChange[]): Promise<Prediction>;
  /**
   * Returns the pairs of a certificate and its key that the configuration would have with these files, and that include one
   * of the files. Starts no program.
   */
  keyPairs(files: readonly NewContent[]): Promise<readonly KeyPair[]>;
  /**
   * Those of `Prediction.warnings` that are about a backend without a server. Waits for no reload, and finds none if the
   * service is stopped, or its configuration can't be read.
   */
  findEmptyBackends?(files: readonly FileChange[]): Promise<readonly ServiceWarning[]>;
  /** The destinations that the service includes through a link which was made after `sinceMs`, in Unix milliseconds. */
  findLinkedSince?(dests: readonly string[], sinceMs: number): Promise<readonly string[]>;
  /** Examines files that are in place. Undefined if the configuration can't be read in time. */
  findShadowed(dests: readonly string[]): Promise<ShadowedFiles | undefined>;
  /** Examines the configuration on disk. Undefined if it can't be read in time. */
  findSyntaxes?(): Promise<SyntaxLookup | undefined>;
  /** Like `Preparation.uses`, for files that are in place. Undefined if the configuration can't be read in time. */
  findUses(files: readonly FileChange[]): Promise<FileUses | undefined>;
  /**
   * Returns the destinations that {@link findUses} may find to be `unused` or `uncompiled`, without reading unchanged
   * files. Undefined if any of them may be.
   */
  findPossiblyUnused(files: readonly FileRole[]): Promise<readonly string[] | undefined>;
}

/** What would be wrong if a service got some files. */
export interface Prediction {
  /**
   * By destination, why the service wouldn't take a file: for the conflicts of `Preparation`, or for a setting that a
   * reload rejects. The caller must redact the marked quotes.
   */
  readonly rejections: ReadonlyMap<string, string>;
  /** See `Analysis.warnings`. */
  readonly warnings?: Analysis['warnings'];
  /** The running process would be updated, and the recipe's check run only if that failed. */
  readonly needsNoCheck?: boolean;
}

/** Observes the servers to which a service passes requests. */
export interface LoadBalancer {
  /** Whether these servers are still in use. Undefined if the service is no longer a load balancer since conf.d changed. */
  drainState(request: DrainRequest): Promise<DrainObservation | undefined>;
  /** Resolves the names that an observation has listed as `unresolved`. Never rejects. */
  lookUp(names: readonly string[]): Promise<Lookups>;
  /** Observes once whether the servers that a change has put into service pass the load balancer's health checks. */
  readiness(request: ReadinessRequest): Promise<Readiness>;
  /** Whatever has taken them down. Empty if the service can't tell. Never rejects. */
  downBackends?(): Promise<readonly DownBackend[]>;
}

/** What the caller contributes to an activation. The service is locked while it calls the two functions. */
export interface ActivationContext {
  /** What `prepare` has returned for this change, or for a part of it. */
  readonly preparation?: Preparation | undefined;
  /**
   * Runs the recipe's check on the files in place. Given only after `Preparation.defersCheck`, and called at most once.
   * If the files fail, or the call rejects, the result is `rejected`.
   */
  readonly passesCheck?: (() => Promise<boolean>) | undefined;
  /** Records on disk that confetd is about to stop the service, so that its next process would start it. Never rejects. */
  readonly onRestart: () => Promise<void>;
  /**
   * Looks at the files between the exit of the supervised command and its start. A program may have overwritten its file
   * as it exited, and the new process then starts without the change. Never rejects.
   */
  readonly beforeStart?: (() => Promise<void>) | undefined;
  readonly signal: AbortSignal;
}

/** Returns the service for a spec: always the same object for the same `id`. */
export type Services = (spec: ServiceSpec) => Service;

/** What a change would mean for a service. */
export interface Preparation {
  /**
   * `runtime`: the running process can be changed through its own interface, as HAProxy's servers can. Such a change
   * isn't rate-limited.
   */
  readonly method: 'reload' | 'runtime';
  /** Whether the activation begins with a runtime update. The method is still `reload` if that is likely to fail. */
  readonly triesUpdate?: boolean;
  /** Undefined if the proof of the service sees no workers. */
  readonly pressure: Pressure | undefined;
  /**
   * By destination: a problem that the service's own check doesn't detect, such as a new port that another process
   * listens on. The caller must redact the marked quotes.
   */
  readonly conflicts: ReadonlyMap<string, string>;
  /** See `Analysis.conflictsAmong`. */
  readonly conflictsAmong?: Analysis['conflictsAmong'];
  /** Undefined if the configuration couldn't be examined. */
  readonly uses?: FileUses;
  /**
   * Whether the files may be swapped without the `deferrableCheck`. The activation then runs it as `passesCheck`:
   * beside the reload, or only if a runtime update isn't enough.
   */
  readonly defersCheck?: boolean;
  /** Whether the service isn't running and an activation wouldn't start it, so that nothing would judge the files. */
  readonly staysStopped?: boolean;
  /** Only `activate` reads `plan` and `baseline`. */
  readonly plan?: Plan;
  readonly baseline?: Baseline;
}

/** How a service was before the swap. A file can take effect without a reload, so this can't be found out afterwards. */
export interface Baseline {
  /** The polls of the proofs, by `loadKey`, for the files that the service detects by itself. */
  readonly polls: ReadonlyMap<string, ProofPoll>;
  /** Empty if the service wasn't running. */
  readonly probes: ProbeBaseline;
}
