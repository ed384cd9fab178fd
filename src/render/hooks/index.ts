/**
 * Runs commands when keys change: the `[[hook]]` tables of conf.d, and the commands that confetctl runs for a watch.
 *
 * Each hook runs one command at a time, and receives its events in order, as JSON lines on standard input. A failed
 * run of a `[[hook]]` is retried with backoff, so its command must be idempotent. Memory is bounded: a hook that falls
 * far behind gets only the last event of each key, and is told if any had to be dropped. Events aren't persisted.
 *
 * Start with `runner.ts`. `hook-set.ts` feeds the runners from a source, and `input.ts` defines what a command gets.
 */

export { HookSet } from './hook-set.js';
export type { HookBatch, HookEvent } from './input.js';
export { HookRunner } from './runner.js';
