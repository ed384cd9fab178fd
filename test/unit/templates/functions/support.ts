import type { FunctionContext } from '../../../../src/templates/function.ts';
import { functions } from '../../../../src/templates/functions/registry.ts';
import { LookupTracker } from '../../../../src/templates/lookups.ts';
import { SkippedKeys } from '../../../../src/templates/skipped-keys.ts';
import type { Value } from '../../../../src/templates/values.ts';
import { type RenderSetup, renderContext } from '../support.ts';

export function contextFor(language: 'handlebars' | 'go', setup: RenderSetup = {}): FunctionContext {
  const { keys, env, nowMs } = renderContext(setup);
  return {
    language,
    keys,
    env,
    nowMs: () => nowMs,
    literals: [],
    isSensitive: false,
    lookups: new LookupTracker(setup.lookupCache),
    skipped: new SkippedKeys(keys),
    maxSize: Number.POSITIVE_INFINITY,
    include: (name) => `<${name}>`,
    reportMistake: () => {},
    reserve: () => {},
    tick: () => {},
  };
}

/** Calls a function of the registry for a Go template. The arguments must already have their parameters' types. */
export function go(name: string, ...args: readonly Value[]): Value {
  return callWith(contextFor('go'), name, ...args);
}

export function callWith(context: FunctionContext, name: string, ...args: readonly Value[]): Value {
  const fn = functions.get(name);
  if (fn === undefined) throw new Error(`there is no function ${name}`);
  return fn.run(context, args);
}
