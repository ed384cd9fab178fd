/**
 * What the hosts of a cluster coordinate through ordinary keys and leases, in confetd's store or in etcd.
 *
 * - Reports (`hosts/`): each host publishes a small summary of its files and hooks, and their details when they change.
 *   `reporter.ts` writes the records, and deletes them when the host leaves. `join.ts` joins them with a daemon's
 *   status into one list of problems, whose shape is in `problem.ts`, and `causes.ts` groups those by their cause.
 * - Requests (`requests/`): a command such as `put --wait` or `del --drain` asks all hosts, and each answers for itself.
 *   `counted.ts` says which hosts must answer, and `control.ts` carries out a pause, resume, retry or accept.
 * - Rollouts (`rollout/`): a host needs a slot before it changes a service, and the first failure halts the others.
 *   `decide.ts` grants the slots, and `results.ts` begins and ends a halt.
 * - Hooks (`hooks/coordinator.ts`): one host at a time runs a hook with `once = "cluster"`, from a position that all hosts share.
 * - Queues (`queue/`): hosts wait in order for the slots of a rollout, and for the lock of a hook.
 * - Turns (`turns/`): checked changes of one service are examined and stored one after another.
 * - Registration (`registration/`): a key that exists as long as a service passes its health check.
 * - List syncs (`list-syncs/`): one `confetctl apply --follow` at a time writes a prefix, under a lease that survives it.
 *   Each daemon reports the prefixes that no list sync keeps current.
 *
 * All of them reach the store through `api.ts`, and renew their leases with `leases/lease.ts`.
 *
 * Hosts never call each other, and whatever another host has written is validated before use. `keys.ts` and
 * `rollout/record.ts` define the keys; start there. `daemon/` connects these parts to the daemon's store.
 * Records only gain fields: read `hosts/protocol.ts` before you change one.
 */

export {
  clientApi,
  type Entry,
  type FleetApi,
  isUnreachable,
  type KeyChange,
  toEntry,
  withPrefix,
} from './api.ts';
export { FleetHooks } from './daemon/hooks.ts';
export { describeHost } from './daemon/host.ts';
export { FleetReports } from './daemon/reports.ts';
export { FleetRequests } from './daemon/requests.ts';
export { FleetSlots, fleetHostName } from './daemon/rollout-slots.ts';
export { FleetStore, type LocalMember } from './daemon/store.ts';
export { allOccurrences, type Cause, groupByCause, headingOf } from './hosts/causes.ts';
export { type HostDetails, isReported } from './hosts/details.ts';
export { type ChangeSummary, type HostProblem, isSkipped, isUnconfirmed } from './hosts/entries.ts';
export { hidesSomething } from './hosts/hidden.ts';
export {
  hostMatcher,
  isHostPattern,
  listedHosts,
  patternFor,
  unmatchedGlobs,
  withoutHosts,
  withoutSuffixes,
} from './hosts/host-pattern.ts';
export {
  type HostRecords,
  type JoinedHost,
  joinHosts,
  problemsOfDaemon,
  problemsOfMembers,
} from './hosts/join.ts';
export { type Host, listHosts, startingHost } from './hosts/list.ts';
export {
  describeDownMembers,
  isHostOf,
  removedMembers,
  withPresence,
} from './hosts/members.ts';
export {
  countedState,
  daemonProblem,
  isHaltedRollout,
  isOfHost,
  isStaleList,
  problemOf,
  type ReportedProblem,
} from './hosts/problem.ts';
export { describeMismatch, speaksOtherProtocol } from './hosts/protocol.ts';
export {
  type Fleet,
  fleetOfOne,
  readDetails,
  readFleet,
  readResources,
} from './hosts/read.ts';
export {
  ALL_RESOURCES,
  type DifferentTemplate,
  differentTemplates,
  type HostResources,
  type HostWithResources,
  mayReadElsewhere,
  sensitiveSubtrees,
} from './hosts/resources.ts';
export { type ReadKeys, SharedRecords } from './hosts/shared-records.ts';
export {
  bySeverity,
  describeTotals,
  HOST_STATES,
  type HostState,
  hostState,
  type Variant,
  variantsOf,
} from './hosts/totals.ts';
export { ALIVE_PREFIX, DETAILS_PREFIX, HOST_LIST_PREFIXES, HOSTS_PREFIX, hostKeys } from './keys.ts';
export { currentProcess, type ProcessIdentity, ProcessLeases } from './leases/process-leases.ts';
export { CLAIM_TTL_MS, PrefixClaim } from './list-syncs/claim.ts';
export { isListSyncLease, type KeyLease, keyLease } from './list-syncs/key-lease.ts';
export {
  forgetFollowed,
  type ListSync,
  listFollowed,
  readFollowed,
  readListSyncKeys,
} from './list-syncs/records.ts';
export { ListSyncReporter } from './list-syncs/reporter.ts';
export { StaleLists } from './list-syncs/stale-lists.ts';
export {
  ASKING_READS,
  deployPermissions,
  type FleetPermissions,
  hasPermissions,
  OBSOLETE_PREFIXES,
  registerPermissions,
} from './permissions.ts';
export { storeHasUsers, writingPrivateTexts } from './private-writer.ts';
export { IgnoredRecord, parseRecord } from './records/parse.ts';
export { isWithheld, privateKey, readingPrivateTexts, withPrivateTexts } from './records/private-texts.ts';
export type { HealthCheck } from './registration/health.ts';
export { probeCheckFactory } from './registration/probe-check.ts';
export { Registration } from './registration/registration.ts';
export { describeFailedRemoval, describeRegistration, roleAdvice } from './registration/state.ts';
export { type AskOptions, askHosts, GRACE_MS, type Replies } from './requests/ask.ts';
export { applyControl, type Control, type Controls } from './requests/control.ts';
export { ControlAnswerSchema } from './requests/control-answer.ts';
export { answerPrefix, requestPrefix, SHARED_SCOPE, scopeOfPath, scopePrefix } from './requests/keys.ts';
export {
  type FleetAnswer,
  type FleetRequest,
  MAX_DRAIN_ADDRESSES,
  nearlyReadByAny,
  possibleReadsOf,
  type RequestKind,
  unreadByAll,
} from './requests/records.ts';
export { grantedScopes } from './requests/scopes.ts';
export { afterAction, type RolloutAction } from './rollout/actions.ts';
export { RolloutHalts } from './rollout/halts.ts';
export {
  haltOf,
  haltReason,
  listRollouts,
  type Rollout,
  type RolloutList,
  rolloutState,
} from './rollout/list.ts';
export { ROLLOUTS_PREFIX } from './rollout/record.ts';
export { localTurns, storedTurns, type TurnList } from './turns/lists.ts';
export { serveTurn } from './turns/serve.ts';
