/**
 * Says what the renderer does: in the status, the answers to waits, the log, events and metrics.
 *
 * This module only listens. Nothing that decides or acts imports it, and asking it changes nothing. Start with
 * `reporter.ts`, which the reconciler tells what happens, and `progress.ts`, which follows the revisions. `statuses.ts`
 * derives the status. `waits.ts` decides when a wait ends, `wait-response.ts` selects its problems, and `sum-up.ts` has
 * the table in `grading/` grade them. `history-recorder.ts` writes each file's history.
 */

export { type DiffOptions, redactedDiff, unifiedDiff, WHOLE } from '../../lib/diff/index.ts';
export { awaitServers, encodeAwaited } from './await-servers.ts';
export {
  DeclaredServices,
  type DrainQuery,
  type HostDrainState,
  observeDrain,
  whyServicesMayRun,
} from './drain.ts';
export { encodeReason } from './encode.ts';
export { hookEvent, withHookOutcomes, withHooks } from './hooks.ts';
export { listProblems } from './problem-list.ts';
export { RenderProgress } from './progress.ts';
export { Reporter, type ReporterDeps } from './reporter.ts';
export { servedSubtrees } from './served.ts';
export { sumUp } from './sum-up.ts';
export { awaitsReloads, type RenderSummary, summaryText } from './summary.ts';
export { terminal } from './terminal.ts';
export { readFileTexts } from './texts.ts';
export { problemsIn, questionOf, type WaitOptions, type WaitRequest } from './waits.ts';
export { why } from './why.ts';
