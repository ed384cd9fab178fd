/**
 * Runs commands when keys change: the `[[hook]]` tables of conf.d.
 *
 * Each hook runs one command at a time, and receives its events in order, as JSON lines on standard input. A `[[hook]]`
 * gets each event at least once, so its command must be idempotent: a failed run is retried, and after a restart the hook
 * resumes from its checkpoint in the store's history. If that is impossible, it is notified of the gap,
 * or an operator is, if the command hasn't asked for gaps. `attempts.ts` limits the repetitions.
 * Memory is bounded: a hook that falls far behind reads its backlog from the history. If the source has none, the hook
 * gets only the last event of each key, and is notified of that gap too.
 *
 * An operator may skip the events of a failed run, and with `once = "cluster"` a host discards those that another
 * one has delivered (`coordinator.ts`).
 *
 * Start with `worker.ts`, the loop that delivers the events of one hook, which has the model and an example.
 * `intake.ts` and `feed.ts` get them from a source, `guarded-feed.ts` blocks the hook while its keys seem lost, and
 * `file-gate.ts` holds changes until files are applied, with `host-gate.ts` on all hosts. `pacer.ts` says when to run,
 * `batch.ts` and `split.ts` divide a backlog into batches or single changes, and `executor.ts` runs the command or
 * `webhook.ts`. `hook-set.ts` keeps one worker for each hook, and `input.ts` defines what a command gets.
 */

export { type AttemptCount, AttemptCountSchema } from './checkpoints.ts';
export {
  type AwaitedHosts,
  type HookCoordinator,
  type HookLock,
  type HostsQuestion,
  type HostsVerdict,
  type LockRequest,
  NO_COORDINATOR,
  type SharedPosition,
} from './coordinator.ts';
export { changeOfPut, type HookEvent } from './event.ts';
export type { FilesVerdict, HookFiles, KeyReads, VerdictOptions } from './file-gate.ts';
export { type HookOutcome, HookSet, type HookSetDeps } from './hook-set.ts';
export { hookEnvironment } from './input.ts';
export { isHookKey } from './keys.ts';
export { exhaustionOf, failureOf, loopOf, reasonOfBlock, shownKey, situationOf } from './reasons.ts';
export type { HookReport, HookRun, HookState } from './report.ts';
export type { HookPauses } from './worker.ts';
