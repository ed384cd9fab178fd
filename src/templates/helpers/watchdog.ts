// Runs the user's helpers so that a mistake in one neither hangs nor ends the process.

import { type Context, createContext, Script } from 'node:vm';
import { defer } from '../../lib/index.ts';

/** node:vm accepts no longer timeout. */
const MAX_TIMEOUT_MS = 2 ** 32 - 1;
const TIMERS = ['setTimeout', 'setInterval', 'setImmediate'];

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

/**
 * Runs a synchronous task that calls the user's code. Meanwhile, the functions that would end the process or outlast
 * the render throw, and `console.log` writes to standard error, since standard output may be the rendered file. This
 * catches mistakes; it is no sandbox.
 */
function withHelperGlobals<T>(task: () => T): T {
  using _exit = replace(process, ['exit'], () => forbidden('process.exit: throw an error instead'));
  using _timers = replace(globalThis, TIMERS, (name) => forbidden(`${name}, since it has to be synchronous`));
  using _log = replace(console, ['log', 'info', 'debug'], () => console.error);
  return task();
}

/** Disposing of the result restores the properties. */
function replace(owner: object, names: readonly string[], substitute: (name: string) => unknown): Disposable {
  const originals = Object.fromEntries(
    names.map((name): [string, unknown] => [name, Reflect.get(owner, name)]),
  );
  for (const name of names) Reflect.set(owner, name, substitute(name));
  return defer(() => void Object.assign(owner, originals));
}

function forbidden(what: string): () => never {
  return () => {
    throw new Error(`a helper must not call ${what}`);
  };
}
