/**
 * Says what the renderer does: in the status, the answers to waits, the log, events and metrics.
 *
 * This module only listens. Nothing that decides or acts imports it, and asking it changes nothing. Start with
 * `reporter.ts`, which the reconciler tells what happens, `progress.ts`, which derives the status, and `waits.ts`.
 * Each file is judged by `assess` in `model/`, and `verdict.ts` sums up what a wait has found.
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
export { awaitsReloads, type RenderSummary, summaryText } from './summary.js';
export { terminal } from './terminal.js';
export { readFileTexts } from './texts.js';
export { judgeChange, judgeRevision } from './verdict.js';
export { questionOf, type WaitOptions, type WaitRequest } from './waits.js';
export { why } from './why.js';
