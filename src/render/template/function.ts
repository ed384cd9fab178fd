import type { LookupTracker } from './lookups.js';
import type { SkippedKeys } from './skipped-keys.js';
import type { KeyView } from './types.js';
import type { Value, ValueMap } from './values.js';

/** The services that a render provides to the functions it calls. */
export interface FunctionContext {
  /** Both engines share the functions, but Handlebars rejects values for which Go is lenient. */
  readonly language: 'handlebars' | 'go';
  readonly keys: KeyView;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly lookups: LookupTracker;
  readonly skipped: SkippedKeys;
  /** Limit for the output in bytes. */
  readonly maxSize: number;
  /** Current time in Unix milliseconds, for the function of this name. */
  nowMs(name: string): number;
  /** Renders another template of the same directory. */
  include(name: string, data: Value): string;
  /** Must be called before creating `size` characters or elements; throws if that exceeds the render's output limit. */
  reserve(size: number): void;
  /** Must be called in loops; throws after the render's deadline, or if it uses too much memory. */
  tick(): void;
}

/** The error of a function call. The engine adds file, line, column and the function's name. */
export class FunctionError extends Error {
  override readonly name = 'FunctionError';
  /** What is wrong, without quoting any value. It is shown in place of the message if the file is sensitive. */
  readonly summary: string | undefined;

  constructor(message: string, options?: { cause?: unknown; summary?: string }) {
    super(message, options);
    this.summary = options?.summary;
  }
}

/** The summary of an error in a template: its place, and what a function can say without quoting a value. */
export function summaryAt(place: string, cause: unknown): string {
  return cause instanceof FunctionError && cause.summary !== undefined ? `${place}: ${cause.summary}` : place;
}

/** Adds a hint to an error message, except in Go templates, whose messages match those of Go. */
export function hint(context: Pick<FunctionContext, 'language'>, text: string): string {
  return context.language === 'go' ? '' : `: ${text}`;
}

/** consul-template's errors begin with the function's name; in Handlebars the engine has already added it. */
export function goPrefix(context: Pick<FunctionContext, 'language'>, name: string): string {
  return context.language === 'go' ? `${name}: ` : '';
}

/** Types of parameters; `int` is a safe integer. Engines convert each argument by the rules of their language. */
export type ParamType = keyof ParamValues;

interface ParamValues {
  text: string;
  int: number;
  bool: boolean;
  list: readonly Value[];
  map: ValueMap;
  any: Value;
}

/**
 * What a function returns, so that a wrong field is detected when the template is loaded. `list`: a list of anything;
 * `operand`: one of the arguments, which counts as true or false.
 */
export type Yields =
  | 'pair'
  | 'pairs'
  | 'text'
  | 'texts'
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
  readonly takesAbsent: boolean;
  readonly yields: Yields;
  /** Returns the type of argument `index`, which starts at 0 and is less than `arity.max`. */
  param(index: number): ParamType;
  /** Throws a {@link FunctionError}. */
  run(context: FunctionContext, args: readonly Value[]): Value;
}

/** A parameter such as `text`, an optional one such as `text?`, or any number of further arguments: `text...`. */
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

/** Declares a function. The compiler checks that the body takes what the parameters say. */
export function define<const P extends readonly Param[]>(
  name: string,
  params: P,
  yields: Yields,
  body: (context: FunctionContext, ...args: Arguments<P>) => Value,
  { takesAbsent = false } = {},
): TemplateFunction {
  const types = params.map((param) => param.replace(/\?|\.\.\./, '') as ParamType);
  const min = params.filter((param) => /^\w+$/.test(param)).length;
  const rest = params.at(-1)?.endsWith('...') === true ? types.at(-1) : undefined;
  return {
    name,
    arity: { min, max: rest === undefined ? params.length : Number.POSITIVE_INFINITY },
    takesAbsent,
    yields,
    param: (index) => types[index] ?? rest ?? 'any',
    // This cast is safe because engines convert arguments to the parameters' types before each call.
    run: (context, args) => body(context, ...(args as Arguments<P>)),
  };
}
