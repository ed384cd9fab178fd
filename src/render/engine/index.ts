/** TODO: what it is, what it guarantees, where to start reading. */

export { type Expanded, Expansion } from './config/expansion.js';
export { Templates } from './config/templates.js';
export { type OnceFile, type OnceOptions, type OnceResult, renderOnce } from './onetime.js';
export { check } from './pass/check.js';
export { type Look, octal, reasonToKeep } from './pass/compare.js';
export { createContext, type PassContext, type PassOptions } from './pass/context.js';
export { examine } from './pass/examine.js';
export type { Activity } from './pass/facts.js';
export { Hold } from './pass/hold.js';
export { fileAccounts } from './ports/accounts.js';
export type { RenderFiles } from './ports/files.js';
export { NodeRenderFiles } from './ports/node-files.js';
export type { RenderPorts } from './ports/ports.js';
export type { RolloutSlots, SlotDecision, SlotRequest } from './ports/rollout.js';
export { Renderer } from './renderer.js';
export { type DiffOptions, redactedDiff, unifiedDiff, WHOLE } from './report/diff.js';
export { COLOR_CHOICES, colored, usesColor } from './report/diff-colors.js';
export type { RenderEvent } from './report/events.js';
export { Reporter } from './report/reporter.js';
export { terminal } from './report/terminal.js';
export { isWorldReadable } from './sensitive/world-readable.js';
export { newState } from './target/record.js';
export { Target } from './target/target.js';
export { createTarget } from './target-setup.js';
