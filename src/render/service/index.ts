/** TODO: what it is, what it guarantees, where to start reading. */

export type { Host, ProcessInfo } from './host.js';
export { linuxHost } from './linux/host.js';
export { linuxProcesses } from './linux/processes.js';
export { probe } from './probe.js';
export { PROBE_ADDRESSES } from './probe-address.js';
export { findMainProcess, type ProcessLookup } from './process/find.js';
export { createProofStrategy } from './proof/select.js';
export { createServices } from './services.js';
export { childStarter, shellExitCode } from './supervisor/child.js';
export { type ChildExit, EXEC_DEFAULTS, type ExecSettings, type StartChild } from './supervisor/settings.js';
export { FORWARDED_SIGNALS, Supervisor } from './supervisor/supervisor.js';
export {
  type FileChange,
  MIN_RELOAD_INTERVAL_MS,
  type Probe,
  type Proof,
  type ProofQuery,
  type Service,
  type ServiceChange,
  type ServiceResult,
  type ServiceSpec,
  type ServiceStep,
  type Services,
} from './types.js';
