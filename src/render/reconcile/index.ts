/**
 * Brings files and their services up to date.
 *
 * A file whose check fails is never swapped in. One that fails its verification, or that its service rejects, is rolled
 * back. A journal precedes each swap, so a crash can cause one reload too many, but never one too few.
 *
 * Start with `apply.ts`, which has the steps of a change in their order; `steps/` has the steps themselves.
 * `controller.ts` assigns files to reload groups, and `reload-group.ts` runs one reconcile of a group at a time. `rules/`
 * decides, without I/O, which changes are tried when. `commands/` runs checks and puts a service's operations in order,
 * and `rollout/` takes turns with other hosts.
 *
 * `look.ts` finds out what no event reports, such as an edit or a crash, and `facts.ts` hands that to `assess`.
 *
 * `rules/probe-owners.ts` chooses the probes of a change, and `rules/failed-probes.ts` keeps out content that has failed
 * one. After a failure, `failure-watch.ts` looks whether its cause may have ended. `rechecks.ts` repeats the checks and
 * probes that have failed although no change was at fault.
 */

export { type Awaited, awaitBackends } from './await-backends.js';
export type { Change } from './change.js';
export { Activator } from './commands/activator.js';
export { type PlannedCheck, planProposal } from './commands/check-plan.js';
export { type CheckResult, notInstalled } from './commands/check-result.js';
export { Checker, checkFailure } from './commands/checker.js';
export { firstPosition, MAX_CHECK_LINES } from './commands/diagnostics.js';
export { lastLines, missingProgram, skippedProgram, skippingMissingPrograms } from './commands/output.js';
export { distinctWarnings, findWarnings, isParse } from './commands/warnings.js';
export { Controller, type ControllerDeps } from './controller.js';
export { DueReloads } from './due-reloads.js';
export { editOf } from './facts.js';
export { changesetOf, groupKeyOf } from './group-files.js';
export type { Depth } from './group-observer.js';
export { problemOfFilesInPlace } from './last-good.js';
export type { ReconcileListener } from './listener.js';
export type { ReloadGroup, ReloadGroupDeps } from './reload-group.js';
export type { FileReport, GroupReport, ReportedGroup, Schedule } from './reports.js';
export type {
  RolloutMember,
  RolloutReport,
  RolloutSlots,
  SlotDecision,
  SlotOutcome,
  SlotRequest,
} from './rollout/rollout-slots.js';
export { isWaiting } from './rollout/slot-request.js';
export { findLikelyCauses } from './rules/likely-causes.js';
export { type OrderedFile, orderOf } from './rules/order.js';
export { TimerQueue } from './timer-queue.js';
