/**
 * Activates rendered files in the services that read them, such as nginx or HAProxy, as their recipes
 * (src/assets/recipes/NAME.toml) describe.
 *
 * For each change, a service is found (`process/`), and its driver reads the files (`driver.ts`). `decide.ts` chooses a
 * runtime update, a reload, a restart or a start. The service's proof then shows that it has loaded the files (`proof/`),
 * `handover.ts` that nothing else accepts its connections, and its probe, if it has one, that it is healthy.
 * Calls for one service are serialized, never reject, and are bounded by timeouts.
 * A service that has crashed is started again; one that was stopped on purpose stays stopped. This module never writes the
 * files: the caller swaps them, and rolls them back if the result is `rejected`. A file that takes a restart which isn't
 * allowed stays, as not in effect.
 *
 * Start with `service.ts` and `types.ts`, then read `services.ts`, `plan.ts` and `activation/activate.ts` for a change, and `observer.ts` for
 * the time between changes. They reach the operating system through `host.ts`, which `linux/` implements. `check/` finds
 * the account, the variables and the arguments of a service, for every command that parses its files. `supervisor/` runs
 * the command of `[exec]`, and makes it one more service. `drain/` finds out whether a load balancer is done with a server.
 */

export { UNIT_USER } from './check/context.js';
export { StartInspector } from './check/inspector.js';
export { type CommandFiles, commandService, runForFiles } from './command.js';
export { type ComparedService, compareFiles } from './compare.js';
export type { DrainObservation, DrainRequest, DrainState, Identification } from './drain/types.js';
export type { FileUses } from './driver.js';
export { createDriver } from './drivers.js';
export type { OperatingSystem, ProcessInfo } from './host.js';
export { type Prerequisite, prerequisitesIn, reportsHostError } from './host-errors.js';
export { importLinuxOs } from './lazy.js';
export { linuxOs } from './linux/host.js';
export { linuxProcesses } from './linux/processes.js';
export { probe } from './probe.js';
export { PROBE_ADDRESSES } from './probe-address.js';
export { findMainProcess, type ProcessLookup } from './process/find.js';
export type { ProcessId } from './process/tree.js';
export { redactNotInEffect, redactResult } from './quotes.js';
export { findMatches } from './regex-search.js';
export { loadingOf } from './roles.js';
export type { ActivationContext, Preparation, Pressure, Service, Services } from './service.js';
export { createServices } from './services.js';
export type { SupervisedProgram } from './supervisor/program.js';
export { EXEC_DEFAULTS, type ExecSettings, supervisedSpec } from './supervisor/settings.js';
export { FORWARDED_SIGNALS, Supervisor } from './supervisor/supervisor.js';
export type {
  CheckContext,
  FileChange,
  Health,
  KeyPair,
  Loading,
  Master,
  NotInEffect,
  Probe,
  Proof,
  ProofQuery,
  ServiceChange,
  ServiceResult,
  ServiceSpec,
  ServiceStep,
  ShadowedFiles,
  WarningSource,
} from './types.js';
