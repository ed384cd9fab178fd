import { ConfetdError } from '../../lib/index.ts';
import type { TemplateFunction } from '../function.ts';
import { functions as builtIn } from '../functions/registry.ts';
import type { CompileOptions, TemplateEngine } from '../template-engine.ts';
import type { RenderContext, RenderResult, Template } from '../types.ts';
import type { CallStack, Helper } from './helper.ts';
import { failedFile, type HelperFailure, helperError, loadHelperFile } from './helper-file.ts';
import { runWithTimeout } from './watchdog.ts';

/** Lets an engine notice the deadline first, because it knows the position in the template. */
const GRACE_MS = 100;

/** The text of each file of helpers by its absolute path, or why it can't be read. */
export type HelperTexts = ReadonlyMap<string, string | { readonly error: string }>;

/** The user's own functions. They run with all rights of this process: there is no sandbox. */
export class Helpers {
  /** The built-in functions and the helpers. */
  readonly functions: ReadonlyMap<string, TemplateFunction>;
  readonly #helpers = new Map<string, Helper>();
  readonly #failures: HelperFailure[] = [];
  readonly #stack: CallStack = [];

  /** Runs the files, each for at most `timeoutMs`. Never throws: see {@link errors}. */
  constructor(texts: HelperTexts, timeoutMs: number) {
    for (const [path, text] of texts) {
      const loaded =
        typeof text === 'string'
          ? loadHelperFile({ path, text }, timeoutMs, this.#stack)
          : failedFile({ path, text: '' }, `the file can't be read: ${text.error}`);
      if ('error' in loaded) this.#failures.push(loaded);
      else for (const helper of loaded) this.#add(helper);
    }
    this.functions = new Map([...builtIn, ...this.#helpers]);
  }

  /** Each has a position in a file of helpers. */
  get errors(): readonly ConfetdError[] {
    return this.#failures.map(({ error }) => error);
  }

  /**
   * Compiles a template that may call the helpers. If it does, their files are among its `files`, and its renders are
   * stopped at their deadline. Any other template is returned as the engine has compiled it.
   *
   * @throws {ConfetdError} `template`, also if the template names a helper that has an error.
   */
  async compile(
    engine: TemplateEngine,
    path: string,
    directory: string,
    options: CompileOptions,
  ): Promise<Template> {
    const functions = new RecordingMap(this.functions);
    const template = await engine.compile(path, directory, { ...options, functions }).finally(() => {
      // This takes precedence over "unknown function", and over a key or a built-in function of the same name.
      const failure = this.#failures.find(({ names }) =>
        [...names].some((name) => functions.asked.has(name)),
      );
      if (failure !== undefined) throw failure.error;
    });
    // Files that are included by a computed name are only parsed during a render.
    const mayCallAny = template.files.length > (template.namedFiles ?? template.files).length;
    const used = [...this.#helpers.values()].filter(({ name }) => mayCallAny || functions.asked.has(name));
    if (used.length === 0) return template;
    return {
      ...template,
      files: [...new Set([...template.files, ...used.map(({ position }) => position.file)])],
      render: (context) => this.#render(template, context),
    };
  }

  #add(helper: Helper): void {
    const { name, position } = helper;
    const other = this.#helpers.get(name)?.position;
    if (other === undefined) this.#helpers.set(name, helper);
    else {
      const message = `the helper ${name} is also defined at ${other.file}:${other.line}: rename one of them`;
      this.#failures.push({ error: helperError(position, message), names: new Set([name]) });
    }
  }

  #render(template: Template, context: RenderContext): RenderResult {
    const timeoutMs = context.deadlineMs - context.monotonicMs() + GRACE_MS;
    const result = runWithTimeout(timeoutMs, () => template.render(context));
    if (result !== undefined) return result.value;
    const helper = this.#stack.splice(0).at(-1);
    const message = `the render of ${context.src} exceeded its deadline`;
    throw helper === undefined
      ? new ConfetdError('template', message, { summary: message })
      : helperError(helper.position, `${message} in the helper ${helper.name}: does it loop?`);
  }
}

/** Records the names that an engine looks up, whether or not they exist. */
class RecordingMap extends Map<string, TemplateFunction> {
  readonly asked = new Set<string>();

  override get(name: string): TemplateFunction | undefined {
    this.asked.add(name);
    return super.get(name);
  }

  override has(name: string): boolean {
    return this.get(name) !== undefined;
  }
}
