/** TODO: what it is, what it guarantees, where to start reading. */

export {
  type FleetHost,
  type FleetProblem,
  groupProblems,
  hostProgress,
  type Progress,
  parseHosts,
} from './hosts.js';
export { ALIVE_PREFIX, FILES_PREFIX, HOSTS_PREFIX } from './keys.js';
export { NewestChanges } from './newest-change.js';
export { currentProcess, type ProcessIdentity, ProcessLeases } from './registration/process-leases.js';
export { Registration } from './registration/registration.js';
export { RegistrationSet } from './registration/registration-set.js';
export { describeFailedRemoval, describeRegistration } from './registration/state.js';
export { type KeysAndLeases, registrationStore, remoteKeys } from './registration/store.js';
export type { HealthCheck } from './registration/types.js';
export {
  buildReport,
  type ChangeSummary,
  type HostReport,
  listFiles,
  type PendingFile,
  type ProblemFile,
  type ReportedStatus,
} from './report.js';
export { FleetReporter } from './reporter.js';
export {
  controlRollout,
  parseRollouts,
  ROLLOUTS_PREFIX,
  type Rollout,
  type RolloutAction,
  type RolloutRecord,
  type RolloutStore,
} from './rollout/record.js';
export { SlotCoordinator, type SlotPorts } from './rollout/slot-coordinator.js';
export { type SlotStore, slotStore } from './rollout/slot-store.js';
