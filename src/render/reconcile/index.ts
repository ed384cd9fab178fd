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

export { type Awaited, awaitBackends } from './await-backends.ts';
export type { Change } from './change.ts';
export { Activator } from './commands/activator.ts';
export { isDeferrable, type PlannedCheck, planProposal } from './commands/check-plan.ts';
export { type CheckResult, notInstalled } from './commands/check-result.ts';
export { Checker, checkFailure } from './commands/checker.ts';
export { firstPosition, MAX_CHECK_LINES } from './commands/diagnostics.ts';
export { lastLines, missingProgram, skippedProgram, skippingMissingPrograms } from './commands/output.ts';
export { distinctWarnings, findWarnings, isParse } from './commands/warnings.ts';
export { Controller, type ControllerDeps } from './controller.ts';
export { DueReloads } from './due-reloads.ts';
export { editOf } from './facts.ts';
export { changesetOf, groupKeyOf } from './group-files.ts';
export type { Depth } from './group-observer.ts';
export { problemOfFilesInPlace } from './last-good.ts';
export type { ReconcileListener } from './listener.ts';
export type { ReloadGroup, ReloadGroupDeps } from './reload-group.ts';
export type { FileReport, GroupReport, ReportedGroup, Schedule } from './reports.ts';
export type {
  RolloutMember,
  RolloutReport,
  RolloutSlots,
  SlotDecision,
  SlotOutcome,
  SlotRequest,
} from './rollout/rollout-slots.ts';
export { isWaiting } from './rollout/slot-request.ts';
export { findLikelyCauses } from './rules/likely-causes.ts';
export { type OrderedFile, orderOf } from './rules/order.ts';
export { TimerQueue } from './timer-queue.ts';
