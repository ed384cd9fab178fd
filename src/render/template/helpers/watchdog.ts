import { type Context, createContext, Script } from 'node:vm';
import { withHelperGlobals } from './globals.js';

/** node:vm accepts no longer timeout. */
const MAX_TIMEOUT_MS = 2 ** 32 - 1;

/** Only scripts can have a timeout, so this one calls the task. Created on first use. */
let caller: { readonly script: Script; readonly context: Context } | undefined;

/**
 * Runs a synchronous task that calls helpers, and stops it after `timeoutMs`, even in an endless loop. Returns undefined
 * then; none of the task's `catch` and `finally` blocks have run. Each call starts a thread, so a task should be a whole
 * render.
 */
export function runWithTimeout<T>(timeoutMs: number, task: () => T): { readonly value: T } | undefined {
  caller ??= { script: new Script('task()'), context: createContext() };
  const { script, context } = caller;
  const timeout = Math.min(Math.max(1, Math.ceil(timeoutMs)), MAX_TIMEOUT_MS);
  Object.assign(context, { task });
  try {
    return withHelperGlobals(() => ({
      value: script.runInContext(context, { timeout, displayErrors: false }),
    }));
  } catch (error) {
    // The error belongs to the script's context, so it isn't an instance of this one's Error.
    if (Reflect.get(Object(error), 'code') === 'ERR_SCRIPT_EXECUTION_TIMEOUT') return undefined;
    throw error;
  } finally {
    Object.assign(context, { task: undefined });
  }
}
