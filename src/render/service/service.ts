/**
 * The operations of a service. `services.ts` implements them for recipes, `command.ts` for a `reload_cmd`, and
 * `supervisor/service.ts` for the supervised command. A service never calls its caller: each operation returns a value.
 */
import type { DrainObservation, DrainRequest } from './drain/types.js';
import type { FileUses } from './driver.js';
import type { Plan } from './plan.js';
import type { ProbeResult } from './probe.js';
import type { ProofPoll } from './proof/strategy.js';
import type {
  CheckContext,
  FileChange,
  Health,
  KeyPair,
  NewContent,
  NotInEffect,
  RecheckRequest,
  ServiceChange,
  ServiceResult,
  ServiceSpec,
  ServiceWarning,
  ShadowedFiles,
  WarningSource,
} from './types.js';

/** A service on this host. Calls never reject and are bounded by timeouts. `prepare` and activations are serialized. */
export interface Service {
  /** Observes the service without changing it, and without waiting for an activation in progress. */
  health(): Promise<Health>;
  /**
   * Returns the context for a check with this `check_user`. Unlike the other calls, it rejects if the service couldn't be
   * started because an account or an environment file is missing. Only a service with a recipe has this method.
   */
  checkContext?(user: string): Promise<CheckContext>;
  /**
   * Returns the pairs of a certificate and its key that the configuration would have with these files, and that include one
   * of the files. Starts no program.
   */
  keyPairs?(files: readonly NewContent[]): Promise<readonly KeyPair[]>;
  /** Examines files that are in place. Undefined if the configuration can't be read in time. */
  findShadowed?(dests: readonly string[]): Promise<ShadowedFiles | undefined>;
  /** Whether `drainState` has an answer. */
  readonly balancesLoad?: boolean;
  /** Whether a load balancer still uses these servers. Undefined for other services, whose connections can't be seen. */
  drainState?(request: DrainRequest): Promise<DrainObservation | undefined>;
  /** Finds out what a change would mean, before its swap. May be called more than once. Doesn't change the service. */
  prepare(files: readonly FileChange[]): Promise<Preparation>;
  /**
   * Begins to activate the files that are in place: locks the service, finds its process, and plans what to do, without
   * acting on it yet. `preparation` is what `prepare` has returned for this change, or for a part of it.
   */
  begin(change: ServiceChange, signal: AbortSignal, preparation?: Preparation): Promise<Activation>;
  /**
   * Returns, by destination, those of the files that still aren't in effect. Doesn't change the service, and is cheap
   * unless the service has been restarted or reloaded since the last call.
   */
  recheck?(request: RecheckRequest, signal: AbortSignal): Promise<ReadonlyMap<string, NotInEffect>>;
  /** Finds the warnings in the output of a check or a reload. Undefined if the service's driver doesn't recognize any. */
  readWarnings?(output: string, source: WarningSource): readonly ServiceWarning[] | undefined;
  /** Like `Preparation.uses`, for files that are in place. Undefined if the configuration can't be read in time. */
  findUses?(files: readonly FileChange[]): Promise<FileUses | undefined>;
}

/** The methods of an {@link Activation} that have a service load its files. */
export type Operation = 'update' | 'reload' | 'restart' | 'stopAndStart' | 'start' | 'prove';

/**
 * What an activation needs next: an operation, or one of three endings. `monitor`: the service runs with the files, as far
 * as that can be seen. `stopped`: it was stopped on purpose, and hasn't judged the files. `end`: nothing is left to do.
 */
export type Next = Operation | 'monitor' | 'stopped' | 'end';

/**
 * One change or rollback on its way into a service. The caller runs the operation that `first` names, then the one that
 * this returns, and so on. Between two operations, it can check the files or write a record. The service stays locked
 * until the caller calls `end` or `cancel`, so it has to call exactly one of them.
 */
export interface Activation {
  /** Whether a check that was deferred has to pass before the first operation after all: see `Preparation.defersCheck`. */
  readonly checksFirst: boolean;
  readonly first: Next;
  /** Changes the running process through its own interface. Returns `reload` if that has failed. */
  update(): Promise<Next>;
  /** Sends the reload, without waiting for its proof. Returns `start` if the service turns out to have crashed. */
  reload(): Promise<Next>;
  /** Has systemd or the supervisor restart the service. Returns `stopAndStart` if confetd has to do that itself. */
  restart(): Promise<Next>;
  /** Stops the main process, and starts the service again. If confetd exits in between, the service stays down. */
  stopAndStart(): Promise<Next>;
  /** Starts a service that has no process. */
  start(): Promise<Next>;
  /**
   * Waits for the proof that the service has loaded the files, probes it, and compares it with the files. Returns
   * `reload` if other files take a reload of their own, and `restart` if only that puts the files into effect.
   */
  prove(): Promise<Next>;
  /** Monitors the service's health for the `healthyForMs` of the change. */
  monitor(): Promise<void>;
  /** Replaces `ServiceChange.checkMs` with the duration of a check that has just run. */
  setCheckMs(checkMs: number): void;
  /** Releases the service, and returns the result. */
  end(): Promise<ServiceResult>;
  /** Releases the service early, because the caller has refused the files. Waits for a reload that is under way. */
  cancel(): Promise<Effects>;
}

/** What an activation has done to a service, and what the service has said meanwhile. */
export type Effects = Pick<ServiceResult, 'output' | 'notified' | 'steps'>;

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
   * listens on. The caller must redact the descriptions.
   */
  readonly conflicts: ReadonlyMap<string, string>;
  /** Undefined if the configuration couldn't be examined. */
  readonly uses?: FileUses;
  /**
   * Whether the files may be swapped without the `deferrableCheck`. The caller then runs that check during the activation:
   * beside the reload, or only if a runtime update isn't enough.
   */
  readonly defersCheck?: boolean;
  /** Whether the service isn't running and an activation wouldn't start it, so that nothing would judge the files. */
  readonly staysStopped?: boolean;
  /** Only `begin` reads `plan` and `baseline`. */
  readonly plan?: Plan;
  readonly baseline?: Baseline;
}

/** The cost of the workers that earlier reloads have left behind. */
export interface Pressure {
  /** From 1 on, further reloads should be delayed. */
  readonly level: number;
  /** What the level is about. */
  readonly resource: 'memory' | 'processes';
  /** Whether old workers have to exit before the service has room for a change. */
  readonly isFull?: boolean;
  /** See `Driver.oldWorkersSetting`. */
  readonly setting?: string | undefined;
}

/** How a service was before the swap. A file can take effect without a reload, so this can't be found out afterwards. */
export interface Baseline {
  /** The polls of the proofs, by `loadKey`, for the files that the service detects by itself. */
  readonly polls: ReadonlyMap<string, ProofPoll>;
  /** The result of the probe. Undefined if the service has none, or wasn't running. */
  readonly probe: ProbeResult | undefined;
}
