/**
 * Activates rendered files in the services that read them, such as nginx or HAProxy, as their recipes
 * (src/assets/recipes/NAME.toml) describe.
 *
 * Calls for one service are serialized, never reject, and are bounded by timeouts. A service that has crashed is started
 * again; one that was stopped on purpose stays stopped. This module never writes the files: the caller swaps them, and
 * rolls them back if the result is `rejected`. A file that takes a restart which isn't allowed stays, as not in effect.
 *
 * Start with `service.ts`, the interface, and then read `activation/activate.ts`, which takes a change from the signal to
 * its result. The parts, from the top (src/layers.yaml says which may import which):
 *
 * - `services.ts` for recipes, and `command.ts` for a `reload_cmd`: the services, with their locks and their state
 * - `activation/`: the steps of a change; `supervisor/`: the command of `[exec]`; `without-proc.ts`: reloads without /proc
 * - `service.ts`: what the reconciler can ask of a service
 * - `plan/`: chooses an update, a reload, a restart or a start; `observation/`: what is known between two changes
 * - `drivers/`: what confetd knows about nginx, about HAProxy, and about other services from their recipes
 * - `proof/`: whether a service has loaded its files, and is healthy; `drain/`: whether it is done with a server
 * - `control/`: sends the signal, or runs the reload or start command
 * - `check/`: the account, the variables and the arguments of every command that parses a service's files
 * - `process/`: finds a service's processes; `recipe/`: applies its roles and patterns; `report/`: steps and quotes
 * - `os/`: the interface to the operating system, and its implementation for Linux
 * - `types.ts`: specs, changes and results
 */

export { UNIT_USER } from './check/context.ts';
export { StartInspector } from './check/inspector.ts';
export { type CommandFiles, runForFiles } from './check/run.ts';
export { commandService } from './command.ts';
export type {
  BackendHealth,
  DrainObservation,
  DrainRequest,
  DrainState,
} from './drain/types.ts';
export type { FileUses } from './drivers/driver.ts';
export { createDriver } from './drivers/select.ts';
export { importLinuxOs } from './lazy.ts';
export { errorLines, type Prerequisite, pathsIn, prerequisitesIn, reportsHostError } from './os/errors.ts';
export { linuxOs } from './os/linux/operating-system.ts';
export { linuxProcesses } from './os/linux/processes.ts';
export { mayBeCut } from './os/log-tail.ts';
export type { OperatingSystem, ProcessInfo } from './os/operating-system.ts';
export type { SupervisedProgram } from './os/supervised-program.ts';
export { findMainProcess, type ProcessLookup } from './process/find.ts';
export { programNames } from './process/search.ts';
export type { ProcessId } from './process/tree.ts';
export type { ProbeBaseline } from './proof/change-probes.ts';
export { type ComparedService, compareFiles } from './proof/compare.ts';
export { probe } from './proof/probe.ts';
export type { DownBackend, ReadinessRequest } from './readiness.ts';
export { PROBE_ADDRESSES, probeKey, probesTimeoutMs } from './recipe/probe-settings.ts';
export { findMatches } from './recipe/regex-search.ts';
export { loadingOf, slowProofTimeoutMs } from './recipe/roles.ts';
export { quotesOnly, redactNotInEffect, redactQuotes, redactResult } from './report/quotes.ts';
export type { ActivationContext, LoadBalancer, Preparation, Service, Services } from './service.ts';
export { createServices } from './services.ts';
export {
  type GracefulStop,
  mainProcesses,
  namedBy,
  stopGracefully,
  stopServices,
} from './supervisor/graceful-stop.ts';
export { EXEC_DEFAULTS, type ExecSettings, supervisedSpec } from './supervisor/settings.ts';
export { FORWARDED_SIGNALS, Supervisor } from './supervisor/supervisor.ts';
export type {
  BackendCause,
  CheckContext,
  FileChange,
  Health,
  KeyPair,
  Loading,
  Master,
  NotInEffect,
  Pressure,
  Probe,
  Proof,
  ProofQuery,
  ServiceChange,
  ServiceResult,
  ServiceSpec,
  ServiceStep,
  ServiceWarning,
  ShadowedFiles,
  TimeoutSetting,
  UnprovenBackend,
  WarningSource,
} from './types.ts';
