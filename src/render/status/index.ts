/**
 * Says what the renderer does: in the status, the answers to waits, the log, events and metrics.
 *
 * This module only listens. Nothing that decides or acts imports it, and asking it changes nothing. Start with
 * `reporter.ts`, which the reconciler tells what happens, and `progress.ts`, which follows the revisions. `statuses.ts`
 * derives the status. `waits.ts` decides when a wait ends, `wait-response.ts` selects its problems, and `sum-up.ts` has
 * the table in `success/` grade them.
 */

export { type DiffOptions, redactedDiff, unifiedDiff, WHOLE } from './diff.js';
export {
  DeclaredServices,
  type DrainQuery,
  type HostDrainState,
  observeDrain,
  whyServicesMayRun,
} from './drain.js';
export { encodeReason } from './encode.js';
export { hookEvent, withHookOutcomes, withHooks } from './hooks.js';
export { listProblems } from './problem-list.js';
export { RenderProgress } from './progress.js';
export { awaitServers, encodeAwaited } from './readiness.js';
export { Reporter, type ReporterDeps } from './reporter.js';
export { servedSubtrees } from './served.js';
export { sumUp } from './sum-up.js';
export { awaitsReloads, type RenderSummary, summaryText } from './summary.js';
export { terminal } from './terminal.js';
export { readFileTexts } from './texts.js';
export { problemsIn, questionOf, type WaitOptions, type WaitRequest } from './waits.js';
export { why } from './why.js';
