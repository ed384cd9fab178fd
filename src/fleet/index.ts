/** TODO: what it is, what it guarantees, where to start reading. */

export { type Host, hostsIn, type Progress, progressOf, type Trouble, troublesOf } from './hosts.js';
export { ALIVE, FILES, HOSTS } from './keys.js';
export { NewestChanges } from './newest-change.js';
export { type ProcessIdentity, ProcessLeases, thisProcess } from './registration/process-leases.js';
export { RegisterSet } from './registration/register-set.js';
export { Registration } from './registration/registration.js';
export { remainsText, stateText } from './registration/state-text.js';
export { type KeysAndLeases, registerStore, remoteKeys } from './registration/store.js';
export type { Check } from './registration/types.js';
export {
  type ChangeSummary,
  filesOf,
  type HostReport,
  type ReportedStatus,
  reportOf,
  type TroubledFile,
  type WaitingFile,
} from './report.js';
export { FleetReporter } from './reporter.js';
export {
  orderRollout,
  ROLLOUTS,
  type Rollout,
  type RolloutOrder,
  type RolloutRecord,
  type RolloutStore,
  rolloutsIn,
} from './rollout-record.js';
export { type TurnStore, turnStore } from './turn-store.js';
export { type TurnPorts, Turns } from './turns.js';
