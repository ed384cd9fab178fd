import { ConfetdError } from '../../../../lib/index.js';
import { truncated, wellFormed } from '../../../../lib/text/index.js';
import { FunctionError } from '../../function.js';
import type { RenderContext, RenderResult, Template } from '../../types.js';
import type { Value } from '../../values.js';
import { cleanName, type Library } from './library.js';
import type { Program } from './program.js';
import { ExecError, Run } from './run.js';

/** Maximum depth of included files. */
const MAX_INCLUDES = 10;
const MAX_SHOWN = 256;

/**
 * A `.tmpl` file and the files that it includes. `self` is the main file's path below the templates directory, by which
 * it could include itself.
 */
export function goTemplate(
  files: readonly string[],
  main: Program,
  library: Library,
  self: string | undefined,
): Template {
  function render(context: RenderContext): RenderResult {
    const { source } = main;
    const run = new Run(context, { name: source.name, source }, include);
    return run.complete(
      () => {
        main.call(run, source.name, () => undefined);
        return run.text;
      },
      (error) => renderError(run, error),
    );
  }

  function include(run: Run, name: string, data: Value): string {
    const local = run.including.at(-1);
    const current = local === undefined ? main : library.program(local);
    if (current !== undefined && name !== current.source.name && current.has(name))
      return run.capture(() => current.call(run, name, () => data));
    const path = cleanName(name);
    if (path === undefined)
      throw new FunctionError(`include path ${quoted(name)} is outside template directory`);
    if (path === self || run.including.includes(path))
      throw new FunctionError(`include cycle detected: ${name} is already being processed`);
    const program = library.program(path);
    if (program === undefined) throw new FunctionError(`there is no template ${quoted(name)}`);
    if (run.including.length >= MAX_INCLUDES) {
      throw new FunctionError(`maximum include depth (${MAX_INCLUDES}) exceeded`);
    }
    run.including.push(path);
    const { node, running } = run;
    try {
      return run.capture(() => program.call(run, program.source.name, () => data));
    } catch (error) {
      if (!(error instanceof ExecError)) throw error;
      run.running = running;
      run.node = node;
      throw new FunctionError(`execute include ${name}: ${error.message}`, {
        cause: error,
        summary: error.summary,
      });
    } finally {
      run.including.pop();
    }
  }

  return { files, render };
}

/** Quotes a name, because it may come from a key. */
function quoted(name: string): string {
  return JSON.stringify(truncated(name, MAX_SHOWN));
}

/** Converts an error for the render pipeline. */
function renderError(run: Run, error: unknown): unknown {
  if (error instanceof ExecError) {
    return new ConfetdError('template', wellFormed(error.message), {
      cause: error,
      summary: wellFormed(error.summary),
    });
  }
  if (error instanceof FunctionError) return renderError(run, run.error(error.message, error));
  if (!(error instanceof RangeError)) return error;
  return renderError(run, run.error('the template calls itself, or is nested, too deeply', error));
}
