/** What the engine asks of a service. `services.ts` implements it for recipes, and `command.ts` for a `reload_cmd`. */
import type { ServerAddress } from '../../lib/index.js';
import type { DrainState } from './drain/types.js';
import type { Plan } from './plan.js';
import type { ProbeResult } from './probe.js';
import type { ProofPoll } from './proof/strategy.js';
import type {
  CheckContext,
  FileChange,
  Health,
  KeyPair,
  NewContent,
  RecheckRequest,
  RestartRequired,
  ServiceChange,
  ServiceResult,
  ServiceSpec,
  ServiceWarning,
  WarningSource,
} from './types.js';

/** A service on this host. Calls never reject and are bounded by timeouts. `prepare` and `apply` are serialized. */
export interface Service {
  /** Observes the service without changing it, and without waiting for an `apply` in progress. */
  health(): Promise<Health>;
  /**
   * For a check with this `check_user`. Unlike the other calls, it rejects if the service couldn't be started because an
   * account or an environment file is missing. A service that has no recipe lacks it.
   */
  checkContext?(user: string): Promise<CheckContext>;
  /** Those that the configuration would have with these files, and that include one of them. Starts no program. */
  keyPairs?(files: readonly NewContent[]): Promise<readonly KeyPair[]>;
  /** What it still has to do with these servers. Undefined unless it is a load balancer whose connections can be seen. */
  drainState?(addresses: readonly ServerAddress[]): Promise<DrainState | undefined>;
  /** Called before the files are swapped, possibly more than once. Doesn't change the service. */
  prepare(files: readonly FileChange[]): Promise<Preparation>;
  /**
   * Activates the files that are in place, and verifies that the service has loaded them. `preparation` is what
   * `prepare` has returned for this change, or for a part of it.
   */
  apply(change: ServiceChange, signal: AbortSignal, preparation?: Preparation): Promise<ServiceResult>;
  /**
   * Returns, by destination, those of the files that still aren't in effect. Doesn't change the service, and is cheap
   * unless that has been restarted or reloaded since the last call.
   */
  recheck?(request: RecheckRequest, signal: AbortSignal): Promise<ReadonlyMap<string, RestartRequired>>;
  /** Undefined if the service's driver doesn't recognize warnings. */
  readWarnings?(output: string, source: WarningSource): readonly ServiceWarning[] | undefined;
  /** Like `Preparation.unused`, for files that are in place. Undefined if the configuration can't be read in time. */
  findUnused?(files: readonly FileChange[]): Promise<ReadonlySet<string> | undefined>;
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
  /** Whether `apply` begins with a runtime update. The method is still `reload` if that is likely to fail. */
  readonly triesUpdate?: boolean;
  /**
   * The load from workers that earlier reloads have left behind. From 1 on, further reloads should be delayed.
   * Undefined if the proof of the service sees no workers.
   */
  readonly pressure: number | undefined;
  /**
   * By destination: a problem that the service's own check doesn't detect, such as a new port that another process
   * listens on. The caller must redact the descriptions.
   */
  readonly conflicts: ReadonlyMap<string, string>;
  /** The destinations that the service is certain not to read. */
  readonly unused?: ReadonlySet<string>;
  /** Whether the files may be swapped without the `deferrableCheck`: see `ServiceChange.check`. */
  readonly defersCheck?: boolean;
  /** Whether the service isn't running and `apply` wouldn't start it, so that nothing would judge the files. */
  readonly staysStopped?: boolean;
  /** These are for `apply` alone. */
  readonly plan?: Plan;
  readonly baseline?: Baseline;
}

/** How a service was before the swap. A file can take effect without a reload, so this can't be found out afterwards. */
export interface Baseline {
  /** The polls of its proofs, by `loadKey`, for the files that it detects by itself. */
  readonly polls: ReadonlyMap<string, ProofPoll>;
  /** Undefined if it has no probe, or wasn't running. */
  readonly probe: ProbeResult | undefined;
}
