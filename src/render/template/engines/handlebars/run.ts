import { FunctionError } from '../../function.js';
import { RenderRun } from '../../render-run.js';
import type { RenderContext } from '../../types.js';
import type { Value } from '../../values.js';

/** Maximum nesting of partials, which may be recursive if their data allows it. */
const MAX_PARTIALS = 32;

/** Renders a partial of the template. */
export type Include = (name: string, data: Value) => string;

/** The state of one render. */
export class Run extends RenderRun {
  readonly language = 'handlebars';
  readonly include: Include;
  #partials = 0;

  constructor(context: RenderContext, include: Include) {
    super(context);
    this.include = include;
  }

  enterPartial(): void {
    this.checkLimits();
    if (this.#partials >= MAX_PARTIALS)
      this.refuse(`more than ${MAX_PARTIALS} nested partials: do they include themselves?`);
    this.#partials++;
  }

  leavePartial(): void {
    this.#partials--;
  }

  protected refuse(message: string): never {
    throw new FunctionError(message);
  }
}
