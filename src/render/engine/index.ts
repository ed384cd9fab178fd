/**
 * The reconciler for files. When a key, a template or conf.d changes, it renders the files that depend on it, and takes
 * those that differ through the same steps: stage, check, swap, verify, reload.
 *
 * A file whose check fails is never swapped in. One that fails verification, or that its service rejects, is rolled
 * back. A journal precedes each swap, so a crash can cause one reload too many, but never one too few. Guards keep the
 * old file when its keys seem to have been lost.
 *
 * - `core/` makes the decisions, without I/O. Start with `loaded.ts`, the rule for reloads, then `status.ts`, and
 *   `step.ts`, the state machine of a reload group.
 * - `controller/` runs one such machine for each group, executes its effects, and alone writes the records.
 * - `config/` and `keys/` follow conf.d and the source. `file/` has the state of one file, and `desired/` evaluates it.
 * - `disk/` replaces files and keeps the state directory, and `commands/` checks, verifies and reloads.
 * - `status/` reports what has happened, and `sensitive/` keeps secrets out of that.
 *
 * There are three entry points: `renderer.ts` for a daemon, `onetime.ts` for a single run, `dry-run.ts` for a preview.
 */

export { checkPairs, mayHavePairs } from './certificates/pairs.js';
export { PemParser } from './certificates/pem.js';
export { checkFailure, type FileInPlace, verifyCommands } from './commands/checker.js';
export { firstPosition } from './commands/diagnostics.js';
export { lastLines, missingProgram } from './commands/output.js';
export { findWarnings, isParse } from './commands/warnings.js';
export type { Expanded } from './config/expansion.js';
export { HelperDirectory } from './config/helper-directory.js';
export { skippedItem } from './config/items.js';
export { TextDisk } from './config/saved-templates.js';
export { compileWith, Templates } from './config/templates.js';
export type {
  Content,
  RolloutMember,
  RolloutReport,
  RolloutSlots,
  SlotDecision,
  SlotOutcome,
  SlotRequest,
} from './controller/rollout-slots.js';
export type { Reason, RolloutStop } from './core/reasons.js';
export { causesOf, type FoundWarning, MAX_NEW_WARNINGS } from './core/service-warnings.js';
export { stateOf } from './core/status.js';
export type { RenderDeps } from './deps.js';
export { environmentOf, LOOKUP_TIMEOUT_MS } from './desired/file-renderer.js';
export { hostAccounts } from './disk/accounts.js';
export type { RenderFiles } from './disk/files.js';
export { fileOperations, isolatedFiles } from './disk/isolated-files.js';
export { NodeRenderFiles } from './disk/node-files.js';
export { IDENTIFY, NodeLocks } from './disk/node-locks.js';
export { type Observed, octal } from './disk/observe.js';
export { StateDirectory } from './disk/state-directory.js';
export { isWorldReadable, WORLD_READABLE } from './disk/world-readable.js';
export { DryRun, type PreviewFile } from './dry-run.js';
export { MirrorView } from './keys/view.js';
export { type OnceFile, type OnceResult, type OnceSettings, renderOnce } from './onetime.js';
export type { RenderOptions } from './options.js';
export { Renderer } from './renderer.js';
export { discard, type Redact } from './sensitive/redactions.js';
export { sharingGroups } from './sensitive/sensitivity.js';
export { type DiffOptions, redactedDiff, unifiedDiff, WHOLE } from './status/diff.js';
export { COLOR_CHOICES, colored, usesColor } from './status/diff-colors.js';
export type { DrainQuery, HostDrainState } from './status/drain.js';
export { encodeReason } from './status/encode.js';
export type { Activity, RenderEvent } from './status/events.js';
export { hookEvent, withHookOutcomes, withHooks } from './status/hooks.js';
export { describeReason } from './status/messages.js';
export { skippedOfChange } from './status/skipped.js';
export type { RenderSummary } from './status/summary.js';
export { terminal } from './status/terminal.js';
export type { WaitOptions } from './status/waits.js';
