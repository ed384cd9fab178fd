import { FunctionError, type ParamType, type TemplateFunction } from '../../function.ts';
import { hasParsedType } from '../../functions/conversions.ts';
import { toInteger } from '../../functions/numbers.ts';
import { PASSES_MAPS, useWhole } from '../../key-copies.ts';
import { markParsed, withoutFinalBreak, withoutFinalBreaks } from '../../line-breaks.ts';
import { phrase, plain } from '../../phrase.ts';
import { parseSwitch } from '../../switches.ts';
import type { TracingCall } from '../../syntax/tracing.ts';
import {
  describeValue,
  isAbsent,
  isList,
  isMap,
  realValue,
  type Traced,
  traceOf,
  type Value,
} from '../../values.ts';
import { QUOTES } from './arguments.ts';
import { type Data, fieldOf, holderOf, type TracedData, toValue } from './data.ts';
import { Directory } from './directory.ts';
import { filterDirectory } from './filtered-directory.ts';
import type { HandlebarsRun } from './run.ts';

export const PARAM_DESCRIPTIONS: Record<ParamType, string> = {
  string: 'text',
  int: 'a whole decimal number',
  bool: 'true or false',
  list: 'a list',
  map: 'a map',
  any: 'a value',
};

/** A call of a built-in function in a template. */
export interface FunctionCall {
  readonly fn: TemplateFunction;
  readonly call: TracingCall<HandlebarsRun>;
  /** The arguments that are string literals, and the same at their positions. */
  readonly literals: readonly string[];
  readonly literalTraces: readonly (Traced | undefined)[];
  /** Which arguments lose their final line break. */
  readonly lines: readonly boolean[];
}

/** Calls a function within the limits of the render. */
export function callFunction(
  run: HandlebarsRun,
  { fn, call, literals, literalTraces, lines }: FunctionCall,
  args: readonly TracedData[],
): TracedData {
  run.callee = fn.name;
  const items = realValue(args[2]);
  if (fn.name === 'where' && items instanceof Directory) {
    const [field, value] = [0, 1].map((index) =>
      convertArgument(run, fn, index, realValue(args[index]), true),
    );
    const filtered = filterDirectory(run, field as string, value, items);
    run.callee = '';
    return filtered;
  }
  const values = args.map((arg, index) =>
    convertArgument(run, fn, index, realValue(arg), lines[index] === true),
  );
  run.beforeCall(values, literals);
  const isTraced = literals.length > 0 || args.some(traceOf);
  const operand = call(
    run,
    values,
    isTraced ? args.map((arg, index) => literalTraces[index] ?? traceOf(arg)) : undefined,
  );
  const result = realValue(operand);
  run.afterCall(result);
  if (fn.parsedTypes !== undefined && mayHoldBreak(fn, values[0])) markParsed(result);
  run.callee = '';
  return operand;
}

/** Whether the data in a text can have a line break. Marking it costs more than parsing JSON, which needs an escape for one. */
function mayHoldBreak(parser: TemplateFunction, text: Value): boolean {
  return typeof text === 'string' && (parser.name === 'parseYAML' || /\\(?:n|u000[aA])/.test(text));
}

/**
 * Fails if the current context has a field with the name of a function that is called without parentheses. The keys at
 * the top level don't count, so that a new key can't break a template there.
 */
export function rejectAmbiguousName({ scope }: HandlebarsRun, name: string): void {
  const holder = holderOf(scope.data, name);
  if ((holder instanceof Directory && holder.path === '') || fieldOf(holder, name) === undefined) return;
  const message = `${name} is both a field and a function: write this.${name} for the field, or (${name}) for the function`;
  throw new FunctionError(plain(message));
}

/** Converts an argument to its parameter's type. An integer or a boolean may be text, because that is what a store contains. */
function convertArgument(
  run: HandlebarsRun,
  fn: TemplateFunction,
  index: number,
  data: Data,
  isLine: boolean,
): Value {
  const type = fn.param(index);
  const tick = (): void => run.tick();
  const isCopy = data instanceof Directory && PASSES_MAPS.has(fn.name);
  let value = isCopy ? data.copy(tick, type) : typeof data === 'string' ? data : toValue(data, tick, type);
  if (isLine) {
    const printsItems = typeof value === 'object' && (fn.name === 'join' || QUOTES.test(fn.name));
    // The function gets a new list or map, which doesn't remember its directories.
    if (printsItems) useWhole(value);
    value = printsItems ? withoutFinalBreaks(value, tick) : withoutFinalBreak(value);
  }
  if (isAbsent(value)) {
    if (fn.acceptsAbsent) return value;
    throw new FunctionError(phrase`argument ${plain(index + 1)} is absent`);
  }
  const converted = convert(value, type);
  if (converted !== undefined) return converted;
  if (hasParsedType(value, fn.parsedTypes)) return value;
  if (type === 'int' && typeof value === 'bigint')
    throw new FunctionError(
      phrase`argument ${plain(index + 1)} exceeds 2^53: such a number can only be printed and compared`,
    );
  const hint = type === 'list' && isMap(value) ? ': write (values …) or (keys …)' : '';
  throw new FunctionError(
    phrase`argument ${plain(index + 1)} must be ${plain(PARAM_DESCRIPTIONS[type])}, and is ${describeValue(value)}${plain(hint)}`,
  );
}

/** Returns undefined if the value doesn't suit the type. */
function convert(value: Value, type: ParamType): Value {
  switch (type) {
    case 'string':
      return typeof value === 'string' ? value : undefined;
    case 'bool':
      if (typeof value === 'string') return value !== '' && parseSwitch(value);
      return typeof value === 'boolean' ? value : undefined;
    case 'list':
      return isList(value) ? value : undefined;
    case 'map':
      return isMap(value) ? value : undefined;
    case 'int':
      return toInteger(value);
    case 'any':
      return value;
  }
}
