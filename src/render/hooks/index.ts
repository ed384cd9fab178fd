/** TODO: what it is, what it guarantees, where to start reading. */

export { HookSet } from './hook-set.js';
export type { HookBatch, HookEvent } from './input.js';
export { HookRunner } from './runner.js';
