import { formatTime } from '../../fmt/time.js';
import { FunctionError, type TemplateFunction } from '../../function.js';
import { strictTruthy } from '../../functions/logic.js';
import { toInteger } from '../../functions/numbers.js';
import { functions } from '../../functions/registry.js';
import {
  describeValue,
  Float64,
  isAbsent,
  isList,
  isMap,
  KeyValue,
  newMap,
  SrvRecord,
  Time,
  type Value,
} from '../../values.js';
import { type LocationTable, withPosition } from './locations.js';
import type { HandlebarsRun } from './run.js';

/**
 * A helper, which the compiled template calls with the ID of the call's source location, the arguments, and finally
 * Handlebars' options.
 */
export type Helper = (this: unknown, locationId: number, ...rest: readonly never[]) => unknown;

/**
 * All helpers that a template calls once `makeStrict` has rewritten it. Its author can't call them directly, because no
 * name in a template can begin with `#`.
 */
export const helperNames: readonly string[] = [
  '#print',
  '#raw',
  '#field',
  '#enter',
  '#each',
  '#if',
  '#unless',
  '#with',
  ...[...functions.keys()].map((name) => `#call:${name}`),
];

/**
 * Creates the helpers that all renders of one template share. The object has no prototype, so that only these names are
 * found.
 */
export function createHelpers(
  currentRun: () => HandlebarsRun,
  locations: LocationTable,
): Record<string, Helper> {
  const helpers: Record<string, Helper> = Object.create(null);
  const block = (
    name: string,
    body: (context: unknown, value: Value, options: BlockOptions) => string,
  ): void => {
    helpers[`#${name}`] = function (
      this: unknown,
      locationId: number,
      value: Value,
      options: BlockOptions,
    ): string {
      try {
        return body(this, value, options);
      } catch (error) {
        throw withPosition(error, locations.at(locationId), name);
      }
    };
  };
  const when = (condition: boolean, context: unknown, options: BlockOptions): string =>
    condition ? options.fn(context) : options.inverse(context);
  block('if', (context, value, options) => when(strictTruthy(value), context, options));
  block('unless', (context, value, options) => when(!strictTruthy(value), context, options));
  block('with', withBlock);
  block('each', (context, value, options) => eachBlock(currentRun(), context, value, options));

  const printer =
    (print: (value: Value, sourceText: SourceText) => string) =>
    (locationId: number, value: Value): string => {
      try {
        const run = currentRun();
        const hint = isAbsent(value) ? locations.at(locationId).absentHints?.[0] : undefined;
        if (hint !== undefined) throw new FunctionError(`${locations.at(locationId).text} is absent${hint}`);
        const text = print(value, () => locations.at(locationId).text);
        run.tick();
        run.countOutput(text.length);
        return text;
      } catch (error) {
        throw withPosition(error, locations.at(locationId), '');
      }
    };
  helpers['#print'] = printer(printLine);
  helpers['#raw'] = printer(printText);
  helpers['#field'] = (locationId: number, receiver: Value, name: string): Value => {
    try {
      return getField(receiver, name);
    } catch (error) {
      throw withPosition(error, locations.at(locationId), locations.at(locationId).text);
    }
  };
  helpers['#enter'] = (locationId: number, ...rest: readonly Value[]): Value => {
    try {
      // The last argument is Handlebars' options.
      const data = partialContext(rest[0], rest.slice(1, -1));
      currentRun().enterPartial();
      return data;
    } catch (error) {
      throw withPosition(error, locations.at(locationId), locations.at(locationId).text);
    }
  };
  for (const fn of functions.values())
    helpers[`#call:${fn.name}`] = functionHelper(fn, currentRun, locations);
  return helpers;
}

function functionHelper(
  fn: TemplateFunction,
  currentRun: () => HandlebarsRun,
  locations: LocationTable,
): Helper {
  return (locationId: number, ...args: Value[]): Value => {
    try {
      const run = currentRun();
      args.pop();
      for (let index = 0; index < args.length; index++) {
        if (!isAbsent(args[index])) args[index] = convertArgument(fn, index, args[index]);
        else if (!fn.acceptsAbsent)
          throw new FunctionError(
            `argument ${index + 1} is absent${locations.at(locationId).absentHints?.[index] ?? ''}`,
          );
      }
      run.beforeCall(args);
      const result = fn.run(run, args);
      run.afterCall(result);
      return result;
    } catch (error) {
      throw withPosition(error, locations.at(locationId), fn.name);
    }
  };
}

/** Returns an own field, or undefined if there is none. The fields of a list are its indexes, starting at 0. */
function getField(receiver: Value, name: string): Value {
  if (isAbsent(receiver)) return undefined;
  if (isList(receiver)) {
    if (/^(0|[1-9][0-9]*)$/.test(name)) return receiver[Number(name)];
    throw new FunctionError(`a list has no field ${name}${name === 'length' ? ': write (len …)' : ''}`);
  }
  if (receiver instanceof KeyValue && name !== 'key' && name !== 'value') {
    throw new FunctionError(`a pair has .key and .value, and no .${name}`);
  }
  if (isMap(receiver) || receiver instanceof KeyValue || receiver instanceof SrvRecord) {
    return Object.hasOwn(receiver, name) ? (receiver as { readonly [name: string]: Value })[name] : undefined;
  }
  throw new FunctionError(`${describeValue(receiver)} has no field ${name}`);
}

/** Builds a partial's data: a value, extended by `name=value` arguments. */
function partialContext(data: Value, fields: readonly Value[]): Value {
  if (fields.length === 0) return data;
  if (!isMap(data) && !(data instanceof KeyValue)) {
    throw new FunctionError(
      `name=value arguments need a map or a pair to be added to, and not ${describeValue(data)}`,
    );
  }
  const added: [string, Value][] = [];
  for (let index = 0; index < fields.length; index += 2) {
    const name = fields[index];
    if (typeof name === 'string') added.push([name, fields[index + 1]]);
  }
  return newMap([...Object.entries(data), ...added]);
}

/**
 * Converts an argument to its parameter's type. Integers may be given as decimal text, because that is what a store
 * contains.
 */
function convertArgument(fn: TemplateFunction, index: number, value: Value): Value {
  switch (fn.param(index)) {
    case 'any':
      return value;
    case 'string':
      return typeof value === 'string' ? value : throwTypeError(index, 'text', value);
    case 'int':
      return toInteger(value) ?? throwTypeError(index, 'a whole decimal number', value);
    case 'bool':
      return typeof value === 'boolean'
        ? value
        : throwTypeError(
            index,
            'true or false',
            value,
            typeof value === 'string' ? ': write (parseBool …)' : '',
          );
    case 'list':
      return isList(value) ? value : throwTypeError(index, 'a list', value);
    case 'map':
      return isMap(value) ? value : throwTypeError(index, 'a map', value);
  }
}

function throwTypeError(index: number, expected: string, value: Value, hint = ''): never {
  throw new FunctionError(`argument ${index + 1} must be ${expected}, and is ${describeValue(value)}${hint}`);
}

/** Options that Handlebars passes to a block helper. */
interface BlockOptions {
  readonly data: unknown;
  readonly fn: {
    (context: unknown, options?: { data: unknown; blockParams: readonly unknown[] }): string;
    /** The number of block parameters that the body uses, in the order of scope.ts. */
    readonly blockParams: number;
  };
  inverse(context: unknown): string;
}

/**
 * `{{#each}}` over a list or a map. A map is iterated as in JavaScript: integer-like keys in numeric order, then the
 * other keys in insertion order. The loop's output is flattened as soon as it is complete, because keeping it as a rope
 * would cost more than creating it.
 */
function eachBlock(run: HandlebarsRun, context: unknown, value: Value, options: BlockOptions): string {
  const list = isList(value) ? value : undefined;
  const map = isMap(value) ? value : undefined;
  if (list === undefined && map === undefined) {
    const hint = typeof value === 'string' ? ': (split …) makes a list of it' : '';
    throw new FunctionError(
      `a list or a map was expected, and not ${isAbsent(value) ? 'an absent value' : describeValue(value)}${hint}`,
    );
  }
  const keys = map && Object.keys(map);
  const count = (keys ?? list ?? []).length;
  if (count === 0) return options.inverse(context);
  const { data, fn } = options;
  const texts: string[] = [];
  let size = 0;
  for (let index = 0; index < count; index++) {
    const key = keys?.[index];
    const item = key === undefined ? list?.[index] : map?.[key];
    const blockParams =
      fn.blockParams === 1 ? [item] : [item, key ?? index, index, key, index === 0, index === count - 1];
    const outer = run.beforeIteration(item);
    const text = fn(context, { data, blockParams });
    run.afterIteration(outer);
    size += text.length;
    run.reserve(size);
    texts.push(text);
  }
  return texts.join('');
}

/** `{{#with}}`; absent, false and empty values select the else part. */
function withBlock(context: unknown, value: Value, options: BlockOptions): string {
  const isEmpty =
    isAbsent(value) ||
    value === false ||
    value === '' ||
    (isList(value) && value.length === 0) ||
    (isMap(value) && Object.keys(value).length === 0);
  if (isEmpty) return options.inverse(context);
  return options.fn(context, { data: options.data, blockParams: [value] });
}

/**
 * Characters that some parser of configuration files treats as a line break, and NUL, at which other parsers stop
 * reading.
 */
const LINE_BREAK = /[\0\n\v\f\r\x85\u2028\u2029]/;

/** Returns the source text of an expression; only called for errors. */
type SourceText = () => string;

/** `{{value}}`: a single line of text, so that a value can't inject another line. */
function printLine(value: Value, sourceText: SourceText): string {
  const text = printText(value, sourceText);
  if (LINE_BREAK.test(text)) {
    throw new FunctionError(
      `${sourceText()} contains a line break or a NUL, which {{…}} rejects: write {{{…}}} to print it unchanged`,
    );
  }
  return text;
}

/** `{{{value}}}`: text, a number or a boolean. */
function printText(value: Value, sourceText: SourceText): string {
  if (typeof value === 'string') return value;
  if (typeof value === 'number' || typeof value === 'boolean') return String(value);
  if (value instanceof Float64) return String(value.value);
  if (value instanceof Time) return formatTime(value.unixMs);
  if (isAbsent(value))
    throw new FunctionError(
      `${sourceText()} is absent: give it a default, as in {{ifAbsent "…" ${sourceText()}}}`,
    );
  if (value instanceof KeyValue)
    throw new FunctionError(`${sourceText()} is a pair: print its .key or its .value`);
  if (isList(value)) {
    throw new FunctionError(
      `${sourceText()} is a list: loop over it with {{#each …}}, or print (join … ",") or (toJson …)`,
    );
  }
  if (isMap(value)) throw new FunctionError(`${sourceText()} is a map: print a field of it, or (toJson …)`);
  throw new FunctionError(`${sourceText()} is ${describeValue(value)}: print a field of it`);
}
