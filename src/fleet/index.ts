/** TODO: what it is, what it guarantees, where to start reading. */

export { Registrations } from './daemon/registrations.js';
export { FleetReports } from './daemon/reports.js';
export { FleetTurns, nameOfHost } from './daemon/rollout-slots.js';
export { type LocalMember, OwnStore } from './daemon/store.js';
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
export { checks } from './registration/probe-check.js';
export { currentProcess, type ProcessIdentity, ProcessLeases } from './registration/process-leases.js';
export { Registration } from './registration/registration.js';
export { describeFailedRemoval, describeRegistration } from './registration/state.js';
export { registrationStore, remoteKeys } from './registration/store.js';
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
export {
  controlRollout,
  parseRollouts,
  ROLLOUTS_PREFIX,
  type Rollout,
  type RolloutAction,
  type RolloutRecord,
  type RolloutStore,
} from './rollout/record.js';
