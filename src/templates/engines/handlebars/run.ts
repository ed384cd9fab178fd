import { assert, ConfetdError } from '../../../lib/index.ts';
import { truncatedList } from '../../../lib/text/index.ts';
import { FunctionError, phraseOf } from '../../function.ts';
import { MissingLookups } from '../../lookups.ts';
import { phrase, plain } from '../../phrase.ts';
import { RenderRun, type Tag } from '../../render-run.ts';
import type { RenderContext, RenderResult } from '../../types.ts';
import type { Value } from '../../values.ts';
import { type Data, Scope, type TracedData } from './data.ts';
import { Directory } from './directory.ts';
import { describeLocation, type SourceLocation, templateError } from './locations.ts';
import { MisplacedNames, type Name } from './misplaced-names.ts';
import { Handlebars } from './parse.ts';

/** Maximum nesting of partials, which may be recursive if their data allows it. */
const MAX_PARTIAL_DEPTH = 32;
/** Maximum number of calls of partials that an error names. */
const MAX_NAMED_CALLS = 3;
const MAX_MISTAKES = 5;

/** The only helper besides Handlebars' own. `{{# N …}}` evaluates site number N; no template can spell this. */
export const SITE_HELPER = '#';

/**
 * The result of a site that was skipped because a variable is missing. Any site that gets it is skipped too. It is an
 * object so that it can be recognized, and Handlebars prints it as empty text.
 */
const SKIPPED: Scope = Object('');

/** A compiled file, or a part of a block. */
export type Program = (scope: Scope, options?: RuntimeOptions) => string;

/** What Handlebars passes to a helper. Only a block has `fn` and `inverse`. */
export interface Options {
  readonly hash: Readonly<Record<string, Data>>;
  readonly data: Readonly<Record<string, unknown>>;
  readonly fn: Program;
  readonly inverse: Program;
}

/** Computes the result of a site from the arguments that Handlebars has evaluated. */
export type Evaluate<Result = Data> = (run: HandlebarsRun, args: Data[], options: Options) => Result;

/** A place in a template at which a name is resolved, a function is called, or a block or partial begins. */
export interface Site {
  readonly location: SourceLocation;
  readonly evaluate: Evaluate<TracedData | Scope>;
}

export interface CompiledTemplate {
  readonly start: SourceLocation;
  /** The text of the main file. */
  readonly source: string;
  readonly main: Program;
  /** The files that it includes, by the names that it uses for them. */
  readonly partials: ReadonlyMap<string, Program>;
  readonly sites: readonly Site[];
}

/** The state of one render of a Handlebars template. An error leaves it as it was, so it tells where that happened. */
export class HandlebarsRun extends RenderRun {
  readonly language = 'handlebars';
  /** The context of the current site. */
  scope: Scope;
  /** The function that is running, or ''. */
  callee = '';
  /** The values of `@key` and the other variables at the current site. */
  variables: Readonly<Record<string, unknown>> = {};
  #location: SourceLocation;
  /** Where the partials that are running were called, outermost first. */
  readonly #calls: SourceLocation[] = [];
  readonly #root: Scope;
  readonly #main: Program;
  readonly #misplacedNames: MisplacedNames;
  /** The warnings about loops over directories without keys, one for each place in the template. */
  readonly #emptyLoops = new Map<Name, { readonly message: string; readonly hasNearMiss: boolean }>();
  /** The notes about values such as `off` that were left out, one for each place in the template. */
  readonly #falseWords = new Map<SourceLocation, string>();
  readonly #partials: Record<string, Program> = Object.create(null);
  readonly #options: RuntimeOptions;

  constructor(context: RenderContext, { start, source, main, partials, sites }: CompiledTemplate) {
    super(context, source);
    const root = new Directory(context.keys, '');
    this.#root = new Scope(root);
    this.#misplacedNames = new MisplacedNames(root);
    this.scope = this.#root;
    this.#location = start;
    this.#main = main;
    for (const [name, program] of partials) this.#partials[name] = this.#asPartial(program);
    // Handlebars only uses a helper's `call`. It would wrap a real function, which slows every call down.
    const helper = {
      call: (scope: Scope, id: number, ...args: unknown[]): TracedData | Scope => {
        const site = sites[id];
        assert(site !== undefined, 'the template refers to an unknown site');
        this.scope = scope;
        this.callee = '';
        this.#location = site.location;
        const options = args.pop() as Options;
        this.variables = options.data;
        if (scope === SKIPPED || args.includes(SKIPPED)) return SKIPPED;
        try {
          return site.evaluate(this, args as Data[], options);
        } catch (error) {
          this.skipOrThrow(error);
          return SKIPPED;
        }
      },
    };
    const { keys, src, dest, item } = context;
    const variables = { revision: keys.revision, src, dest, item: item?.key, name: item?.name };
    this.#options = {
      data: { ...variables, root, nl: '\n', tab: '\t' },
      partials: this.#partials,
      helpers: { [SITE_HELPER]: helper as unknown as () => unknown },
      decorators: {
        inline: (program: Program, props: object, container: object, options: Options): unknown =>
          Handlebars.decorators.inline?.(program, props, container, {
            ...options,
            fn: this.#asPartial(options.fn),
          }),
      },
    };
  }

  get isInPartial(): boolean {
    return this.#calls.length > 0;
  }

  render(): RenderResult {
    const result = this.complete(
      () => this.checked(this.#main(this.#root, this.#options)),
      (error) => this.withPosition(error),
    );
    const loops = (isNear: boolean) =>
      [...this.#emptyLoops.values()].flatMap(({ message, hasNearMiss }) =>
        hasNearMiss === isNear ? message : [],
      );
    const evident = [...loops(true), ...this.#misplacedNames.mistakes()];
    const all = [...evident, ...this.#falseWords.values(), ...loops(false)];
    if (all.length === 0) return result;
    return {
      ...result,
      mistakes: all.slice(0, MAX_MISTAKES),
      mayBeMeant: all.length === this.#falseWords.size,
      ...(evident.length === 0 && { hasOnlyNotes: true }),
    };
  }

  /** Must be called when the expression `text` isn't printed because its value is a word such as `off`. */
  reportFalseWord(text: string): void {
    if (this.#falseWords.has(this.#location)) return;
    this.#falseWords.set(
      this.#location,
      `${describeLocation(this.#location)}: ${text} is a text such as "false", "off" or "0", which counts as false, so it is left out: to print it whenever it is set, write {{#unless (empty \u2026)}} or (default \u2026)`,
    );
  }

  /** Must be called when a loop without an else part gets a directory without keys. `error` has the warning's text. */
  reportEmptyLoop(name: Name, error: () => FunctionError, hasNearMiss: () => boolean): void {
    if (this.#emptyLoops.has(name)) return;
    const { text, summary } = phraseOf(error());
    this.#emptyLoops.set(name, {
      message: `${describeLocation(this.#location)}: ${this.isSensitive ? summary : text}`,
      hasNearMiss: hasNearMiss(),
    });
  }

  /** See {@link MisplacedNames}. */
  observeOptionalName(name: Name, start: Data): void {
    this.#misplacedNames.observe(name, start, this.scope, this.#location);
  }

  include(name: string, data: Value): string {
    const partial = this.#partials[name];
    if (partial === undefined) throw new FunctionError(phrase`there is no ${name}`);
    return this.nested(partial, data === undefined ? this.#root : new Scope(data), this.#options);
  }

  /** Renders a partial or a part of a block, and then continues at the current site. */
  nested(program: Program, scope: Scope, options?: RuntimeOptions): string {
    const { scope: outer, callee } = this;
    const location = this.#location;
    const text = program(scope, options);
    this.scope = outer;
    this.callee = callee;
    this.#location = location;
    return text;
  }

  /** Adds the current position to an error, unless it has one or requests a lookup. */
  withPosition(error: unknown): Error {
    if (error instanceof ConfetdError || error instanceof MissingLookups) return error;
    const reason = error instanceof RangeError ? phrase`too deeply nested, or too large` : phraseOf(error);
    const calls = [...new Set(this.#calls.map(describeLocation))].reverse();
    const callers = calls.length === 0 ? '' : ` (called from ${truncatedList(calls, MAX_NAMED_CALLS)})`;
    return templateError(
      this.#location,
      phrase`${plain(this.callee && `${this.callee}: `)}${reason}${plain(callers)}`,
      error,
    );
  }

  protected position(): SourceLocation {
    return this.#location;
  }

  protected tagAt(location: SourceLocation): Tag {
    const error: Tag['error'] = (message) =>
      templateError(location, phrase`${plain(location.text)}: ${message}`);
    return { position: describeLocation(location), code: location.text, error };
  }

  protected abort(message: string): never {
    throw new FunctionError(plain(message));
  }

  #asPartial(program: Program): Program {
    return (scope, options) => {
      this.checkLimits();
      if (this.#calls.length >= MAX_PARTIAL_DEPTH)
        this.abort(`more than ${MAX_PARTIAL_DEPTH} nested partials: do they include themselves?`);
      this.#calls.push(this.#location);
      const text = this.nested(program, scope, options);
      this.#calls.pop();
      this.reserve(text.length);
      return text;
    };
  }
}
