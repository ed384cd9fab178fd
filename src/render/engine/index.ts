/**
 * The reconciler for files. When a key, a template or conf.d changes, it renders the files that depend on it, and takes
 * each one that differs through the same steps: stage, check, swap, verify, reload.
 *
 * A file whose check fails is never swapped in. One that fails verification, or that its service rejects, is rolled
 * back. Each swap is recorded in the state directory first, so a crash can cause one reload too many, but never one too
 * few. Guards keep the old file when its keys seem to have been lost.
 *
 * Start with `renderer.ts` (the daemon) or `onetime.ts` (a single run), then read `pass/pipeline.ts`, which lists the
 * steps. `schedule/` decides when they run, `target/` holds each file's state, and `deps/` declares what the engine
 * needs from the outside.
 */

export { type Expanded, Expansion } from './config/expansion.js';
export { Templates } from './config/templates.js';
export type { RolloutSlots, SlotDecision, SlotRequest } from './controller/rollout-slots.js';
export { type Reason, type RolloutStop, reasonOf, type Warning } from './core/reasons.js';
export { type State, type Status, stateOf } from './core/status.js';
export type { RenderDeps } from './deps.js';
export { hostAccounts } from './disk/accounts.js';
export type { RenderFiles } from './disk/files.js';
export { fileOperations, isolatedFiles } from './disk/isolated-files.js';
export { NodeRenderFiles } from './disk/node-files.js';
export { StateDirectory } from './disk/state-directory.js';
export { isWorldReadable, WORLD_READABLE } from './disk/world-readable.js';
export { type OnceFile, type OnceOptions, type OnceResult, renderOnce } from './onetime.js';
export { check } from './pass/check.js';
export { type Look, octal, reasonToKeep } from './pass/compare.js';
export { createContext, type PassContext, type PassOptions } from './pass/context.js';
export { examine } from './pass/examine.js';
export type { Activity } from './pass/facts.js';
export { Renderer } from './renderer.js';
export { Reporter } from './report/reporter.js';
export { type DiffOptions, redactedDiff, unifiedDiff, WHOLE } from './status/diff.js';
export { COLOR_CHOICES, colored, usesColor } from './status/diff-colors.js';
export { encodeExit, encodeReason, encodeStatus } from './status/encode.js';
export type { RenderEvent } from './status/events.js';
export { hookEvent, withHookOutcomes, withHooks } from './status/hooks.js';
export { describeReason } from './status/messages.js';
export { terminal } from './status/terminal.js';
export { newState } from './target/record.js';
export { Target } from './target/target.js';
export { createTarget } from './target-setup.js';
