import { FunctionError } from '../../function.js';
import { RenderRun } from '../../render-run.js';
import type { RenderContext } from '../../types.js';
import type { Value } from '../../values.js';

/** Maximum nesting of partials, which may be recursive if their data allows it. */
const MAX_PARTIAL_DEPTH = 32;

/** Renders a partial of the template. */
type Include = (name: string, data: Value) => string;

/** The state of one render of a Handlebars template. */
export class HandlebarsRun extends RenderRun {
  readonly language = 'handlebars';
  readonly include: Include;
  #partialDepth = 0;

  constructor(context: RenderContext, include: Include) {
    super(context);
    this.include = include;
  }

  enterPartial(): void {
    this.checkLimits();
    if (this.#partialDepth >= MAX_PARTIAL_DEPTH)
      this.abort(`more than ${MAX_PARTIAL_DEPTH} nested partials: do they include themselves?`);
    this.#partialDepth++;
  }

  leavePartial(): void {
    this.#partialDepth--;
  }

  protected abort(message: string): never {
    throw new FunctionError(message);
  }
}
