import type { TemplateFunction } from './function.ts';
import type { Delimiters, Template } from './types.ts';

export interface CompileOptions {
  /** In a partial, fields can't be checked, because only the including files know its data. */
  readonly isPartial?: boolean;
  /** Replace `{{` and `}}` in a Go template and the files that it includes. */
  readonly delimiters?: Delimiters | undefined;
  /**
   * All functions, including the user's helpers; by default the built-in ones. An engine must look up each name that a
   * template may call when it compiles it, which is how the helpers of a template are found. A render that calls one may
   * be stopped without running its `finally` blocks, so the next render must not depend on them.
   */
  readonly functions?: ReadonlyMap<string, TemplateFunction> | undefined;
}

/** A template language, selected by file extension. */
export interface TemplateEngine {
  readonly extension: '.hbs' | '.tmpl';
  /**
   * Reads and compiles a template and the files that it includes from `directory`.
   *
   * @throws {ConfetdError} `template`, with a message that names the file and the position.
   */
  compile(path: string, directory: string, options?: CompileOptions): Promise<Template>;
}
