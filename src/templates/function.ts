import { getSystemErrorMap } from 'node:util';
import { messageOf, systemCode } from '../lib/index.ts';
import type { LookupTracker } from './lookups.ts';
import { type Phrase, phrase, plain } from './phrase.ts';
import type { SkippedKeys } from './skipped-keys.ts';
import type { KeyView } from './types.ts';
import type { Value, ValueMap } from './values.ts';

/** What a render provides to the functions that it calls. */
export interface FunctionContext {
  /** Both engines share the functions, but Handlebars rejects values for which Go is lenient. */
  readonly language: 'handlebars' | 'go';
  readonly keys: KeyView;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The DNS and file lookups that the template has requested. */
  readonly lookups: LookupTracker;
  /** The keys that functions such as `validGets` have left out as invalid. */
  readonly skipped: SkippedKeys;
  /** The string literals among the arguments of the current call. */
  readonly literals: readonly string[];
  /** See `RenderContext`. */
  readonly isSensitive: boolean;
  /** Limit for the output in bytes. */
  readonly maxSize: number;
  /**
   * Returns the render's time in Unix milliseconds. `name` is the calling function, which is recorded as a dependency.
   */
  nowMs(name: string): number;
  /** Renders another template of the same directory. `data` may be traced, and the result is marked text. */
  include(name: string, data: Value): string;
  /**
   * For a result that is well-defined, but can't be what was meant. Handlebars throws. A Go template goes on as in confd,
   * with a warning. The message must give the fix, and quote no value.
   */
  reportMistake(message: string): void;
  /** Must be called before creating `size` characters or elements; throws if that exceeds the render's output limit. */
  reserve(size: number): void;
  /** Must be called in loops; throws after the render's deadline, or if it uses too much memory. */
  tick(): void;
}

/** The error of a function call. The engine adds file, line, column and the function's name. */
export class FunctionError extends Error {
  override readonly name = 'FunctionError';
  /** The message without values, which is all that a sensitive file shows. */
  readonly summary: string;
  /** The environment variable that has to be set, if that is the cause. */
  readonly missingVariable: Phrase | undefined;

  /** A message that is no {@link Phrase}, such as one of a library, counts as a value. */
  constructor(message: Phrase | string, options?: ErrorOptions & { missingVariable?: Phrase | undefined }) {
    const { text, summary } = phrase`${message}`;
    super(text, options);
    this.summary = summary;
    this.missingVariable = options?.missingVariable;
  }
}

/** The message of whatever a function has thrown. The summary of a system error has its reason, but not its path. */
export function phraseOf(error: unknown): Phrase {
  if (error instanceof FunctionError) return { text: error.message, summary: error.summary };
  const code = systemCode(error);
  const known = [...getSystemErrorMap().values()].find(([name]) => name === code);
  return known === undefined
    ? phrase`${messageOf(error)}`
    : { text: messageOf(error), summary: known.join(': ') };
}

/** Quotes an argument of the current call. The argument counts as a value unless the call has it as a literal. */
export function argument({ literals }: Pick<FunctionContext, 'literals'>, text: string): Phrase {
  return literals.includes(text) ? plain(text) : phrase`${text}`;
}

/** Returns a hint to append to an error message; '' in Go templates, whose messages must match Go's. */
export function hint(context: Pick<FunctionContext, 'language'>, text: string): string {
  return context.language === 'go' ? '' : `: ${text}`;
}

/**
 * Returns the prefix `name: ` with which consul-template's errors begin; '' in Handlebars, whose engine adds the name
 * itself.
 */
export function goErrorPrefix(context: Pick<FunctionContext, 'language'>, name: string): string {
  return context.language === 'go' ? `${name}: ` : '';
}

/** Types of parameters; `int` is a safe integer. Engines convert each argument by the rules of their language. */
export type ParamType = keyof ParamValues;

interface ParamValues {
  string: string;
  int: number;
  bool: boolean;
  list: readonly Value[];
  map: ValueMap;
  any: Value;
}

/**
 * The static type of a function's result, with which Handlebars detects a wrong field at compile time. `list` is a list
 * of any values; `operand` is one of the arguments, used as a condition (`and`, `or`).
 */
export type ResultType =
  | 'pair'
  | 'pairs'
  | 'url'
  | 'string'
  | 'strings'
  | 'number'
  | 'numbers'
  | 'boolean'
  | 'list'
  | 'operand'
  | 'any';

/** A function as the engines see it. */
export interface TemplateFunction {
  readonly name: string;
  readonly arity: { readonly min: number; readonly max: number };
  /** Whether arguments may be absent values; all other functions reject those in Handlebars. */
  readonly acceptsAbsent: boolean;
  /** What is accepted besides a parameter's type, as by a conversion; see `conversions.ts`. Here, `int` stands for any number. */
  readonly parsedTypes?: readonly ParamType[];
  readonly resultType: ResultType;
  /** Returns the type of argument `index`, which starts at 0 and is less than `arity.max`. */
  param(index: number): ParamType;
  /** @throws {FunctionError} If the arguments are invalid or a limit of the render is exceeded. */
  run(context: FunctionContext, args: readonly Value[]): Value;
  /** Only the user's helpers have it. With it, Handlebars gives them a `this` and `options`. */
  readonly callPlain?: PlainCall;
}

/** Whether a function is the user's own. What is known about a built-in function of that name doesn't apply then. */
export function isHelper(fn: TemplateFunction | undefined): boolean {
  return fn?.callPlain !== undefined;
}

/** Calls JavaScript code with plain data as `this` and as its arguments. */
export type PlainCall = (context: FunctionContext, self: unknown, args: unknown[]) => Value;

/** A parameter such as `string`, an optional one such as `string?`, or any number of further arguments: `string...`. */
type Param = ParamType | `${ParamType}?` | `${ParamType}...`;

/** The types of the arguments that a function with these parameters receives. */
type Arguments<P extends readonly Param[]> = P extends readonly [
  infer First,
  ...infer Others extends readonly Param[],
]
  ? First extends `${infer Type extends ParamType}...`
    ? ParamValues[Type][]
    : First extends `${infer Type extends ParamType}?`
      ? [ParamValues[Type]?, ...Arguments<Others>]
      : First extends ParamType
        ? [ParamValues[First], ...Arguments<Others>]
        : []
  : [];

/**
 * Declares a template function. The types of the body's arguments are inferred from `params`.
 *
 * `npm run docs` builds the reference from the doc comment before each call:
 * - It begins with "`name PARAMETER OTHER`: ", and a description in Markdown. `…` marks a repeated parameter that isn't
 *   the last.
 * - `@example`, or `@failingExample`, is an expression with the same result in both languages, or a whole Go template.
 *   It is run with the keys of docs/generator/example-keys.yaml.
 * - `@section` names a heading of the reference; the default is that of the array's doc comment.
 * - Another name of a function has only `@alias` and that function.
 *
 * @example
 * define('repeat', ['int', 'string'], 'string', (context, count, text) => text.repeat(count));
 */
export function define<const P extends readonly Param[]>(
  name: string,
  params: P,
  resultType: ResultType,
  body: (context: FunctionContext, ...args: Arguments<P>) => Value,
  {
    acceptsAbsent = false,
    ...options
  }: Partial<Pick<TemplateFunction, 'acceptsAbsent' | 'parsedTypes'>> = {},
): TemplateFunction {
  const types = params.map((param) => param.replace(/\?|\.\.\./, '') as ParamType);
  const min = params.filter((param) => /^\w+$/.test(param)).length;
  const rest = params.at(-1)?.endsWith('...') === true ? types.at(-1) : undefined;
  return {
    name,
    arity: { min, max: rest === undefined ? params.length : Number.POSITIVE_INFINITY },
    acceptsAbsent,
    ...options,
    resultType,
    param: (index) => types[index] ?? rest ?? 'any',
    // This cast is safe because engines convert arguments to the parameters' types before each call.
    run: (context, args) => body(context, ...(args as Arguments<P>)),
  };
}
