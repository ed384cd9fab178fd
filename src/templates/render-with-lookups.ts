import { ConfetdError } from '../lib/index.ts';
import { type Clock, unlessAborted, withDeadline } from '../lib/io/index.ts';
import { FunctionError, phraseOf } from './function.ts';
import {
  describeLookup,
  type LastAnswers,
  type Lookup,
  LookupCache,
  type LookupOutcome,
  MissingLookups,
  type Resolver,
} from './lookups.ts';
import { phrase, plain } from './phrase.ts';
import type { RenderContext, RenderResult, Template } from './types.ts';

export interface LookupOptions {
  /** Timeout for each lookup. */
  readonly timeoutMs: number;
  readonly clock: Clock;
  /** Cache that the caller keeps between renders. */
  readonly lookupCache?: LookupCache;
  /** Gets each answer of DNS, and replaces the answers that DNS fails to give. */
  readonly lastAnswers?: LastAnswers;
  /** Aborts the lookups. */
  readonly signal?: AbortSignal;
}

/** Maximum number of runs per render. */
const MAX_RUNS = 8;

/**
 * Runs a template until all of its DNS and file lookups have a result. Time spent on lookups doesn't count towards the
 * render's deadline. The context's keys must not change meanwhile, so pass a view of an immutable copy
 * (`Mirror.clone`).
 *
 * @throws {ConfetdError} `template` if the render fails; `cancelled` if the signal aborts.
 */
export async function renderWithLookups(
  template: Template,
  context: RenderContext,
  resolver: Resolver,
  options: LookupOptions,
): Promise<RenderResult> {
  const lookupCache = options.lookupCache ?? new LookupCache();
  const budgetMs = context.deadlineMs - context.monotonicMs();
  for (let run = 1; ; run++) {
    try {
      return template.render({ ...context, deadlineMs: context.monotonicMs() + budgetMs, lookupCache });
    } catch (error) {
      if (!(error instanceof MissingLookups)) throw error;
      if (run >= MAX_RUNS) {
        throw new ConfetdError(
          'template',
          `${context.src}: still ${error.message} after ${run} runs: too many lookups depend on one another`,
        );
      }
      await Promise.all(
        error.lookups.map(async (lookup) =>
          lookupCache.set(lookup, await fetchLookup(lookup, resolver, options)),
        ),
      );
    }
  }
}

/** Performs one lookup. Rejects only with `cancelled`, if the signal aborts. */
export async function fetchLookup(
  lookup: Lookup,
  resolver: Resolver,
  { clock, timeoutMs, signal, lastAnswers }: LookupOptions,
): Promise<LookupOutcome> {
  try {
    // A resolver that ignores its signal must not block the render.
    const value = await withDeadline(clock, timeoutMs, signal, (deadline) =>
      unlessAborted(resolver.resolve(lookup, deadline, lastAnswers?.get(lookup)), deadline),
    );
    if (value === undefined) throw new FunctionError(plain(`no response within ${timeoutMs} ms`));
    lastAnswers?.remember(lookup, value);
    return { value };
  } catch (error) {
    if (signal?.aborted) throw new ConfetdError('cancelled', 'the render was cancelled', { cause: error });
    const failure = phrase`${describeLookup(lookup)}: ${phraseOf(error)}`;
    const value = lastAnswers?.get(lookup);
    return value === undefined ? { failure } : { failure, value };
  }
}
