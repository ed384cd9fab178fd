/** TODO: what it is, what it guarantees, where to start reading. */

export type { Host, ProcessInfo } from './host.js';
export { linuxHost } from './linux/host.js';
export { linuxProcesses } from './linux/processes.js';
export { probe } from './probe.js';
export { PROBE_ADDRESSES } from './probe-address.js';
export { type Finding, findMain } from './process/find.js';
export { evidenceFor } from './proof/select.js';
export { servicesOf } from './services.js';
export { childStarter, exitCodeOf } from './supervisor/child.js';
export { FORWARDED_SIGNALS, Supervisor } from './supervisor/supervisor.js';
export { EXEC_DEFAULTS, type ExecEnd, type ExecSettings, type StartChild } from './supervisor/types.js';
export {
  type FileChange,
  MIN_RELOAD_INTERVAL_MS,
  type Probe,
  type Proof,
  type Question,
  type Service,
  type ServiceChange,
  type ServiceResult,
  type ServiceSpec,
  type ServiceStep,
  type Services,
} from './types.js';
