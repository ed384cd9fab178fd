import { ConfetdError } from '../../../lib/index.ts';
import { truncated, wellFormed } from '../../../lib/text/index.ts';
import { argument, FunctionError, phraseOf } from '../../function.ts';
import { phrase, plain } from '../../phrase.ts';
import type { RenderContext, RenderResult, Template } from '../../types.ts';
import type { Value } from '../../values.ts';
import { cleanIncludePath, type IncludeLibrary } from './includes.ts';
import type { Program } from './program.ts';
import { ExecError, GoRun } from './run.ts';

const MAX_INCLUDE_DEPTH = 10;
const MAX_SHOWN_LENGTH = 256;

/**
 * Creates the template of a `.tmpl` file and the files that it includes. `mainPath` is the main file's path relative to
 * the templates directory, which is needed to detect that the file includes itself.
 */
export function goTemplate(
  files: readonly string[],
  main: Program,
  library: IncludeLibrary,
  mainPath: string | undefined,
): Template {
  function render(context: RenderContext): RenderResult {
    const { source } = main;
    const run = new GoRun(context, { name: source.name, source }, include);
    const result = run.complete(
      () => {
        main.call(run, source.name, () => undefined);
        return run.text;
      },
      (error) => toRenderError(run, error),
    );
    return run.withMistakes(result);
  }

  function include(run: GoRun, name: string, data: Value): string {
    const currentPath = run.including.at(-1);
    const current = currentPath === undefined ? main : library.program(currentPath);
    if (current !== undefined && name !== current.source.name && current.trees.has(name))
      return run.capture(() => current.call(run, name, () => data));
    const path = cleanIncludePath(name);
    if (path === undefined)
      throw new FunctionError(phrase`include path ${quoteName(name)} is outside template directory`);
    if (path === mainPath || run.including.includes(path))
      throw new FunctionError(phrase`include cycle detected: ${name} is already being processed`);
    const program = library.program(path);
    if (program === undefined) throw new FunctionError(phrase`there is no template ${quoteName(name)}`);
    if (run.including.length >= MAX_INCLUDE_DEPTH) {
      throw new FunctionError(phrase`maximum include depth (${plain(MAX_INCLUDE_DEPTH)}) exceeded`);
    }
    const shownName = argument(run, name);
    run.including.push(path);
    const { node, activeTemplate } = run;
    try {
      return run.capture(() => program.call(run, program.source.name, () => data));
    } catch (error) {
      if (!(error instanceof ExecError)) throw error;
      run.activeTemplate = activeTemplate;
      run.node = node;
      const inner = { text: error.message, summary: error.summary };
      throw new FunctionError(phrase`execute include ${shownName}: ${inner}`, { cause: error });
    } finally {
      run.including.pop();
    }
  }

  return { files, render };
}

/** Quotes a name, because it may come from a key. */
function quoteName(name: string): string {
  return JSON.stringify(truncated(name, MAX_SHOWN_LENGTH));
}

/**
 * Converts an error that a render has thrown to a `template` ConfetdError with a position. Other errors are returned
 * unchanged.
 */
function toRenderError(run: GoRun, error: unknown): unknown {
  if (error instanceof ExecError) {
    return new ConfetdError('template', wellFormed(error.message), {
      cause: error,
      summary: wellFormed(error.summary),
      position: error.position,
    });
  }
  if (error instanceof FunctionError) return toRenderError(run, run.error(phraseOf(error), error));
  if (!(error instanceof RangeError)) return error;
  return toRenderError(run, run.error(phrase`the template calls itself, or is nested, too deeply`, error));
}
