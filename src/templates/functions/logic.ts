import { compareBytes } from '../../lib/text/index.ts';
import { argument, define, type FunctionContext, FunctionError } from '../function.ts';
import { phrase, plain } from '../phrase.ts';
import { isTrueOperand } from '../switches.ts';
import { describeValue, Float64, isAbsent, isEmpty, type Value } from '../values.ts';
import { isDecimal } from './numbers.ts';
import { toText } from './print.ts';

export const NUMBERS_AS_TEXT =
  'numbers are compared as text, where "10" is less than "9": convert both with (atoi …) or (parseFloat …)';

/**
 * Functions for conditions and comparisons. From `and` on they are only for Handlebars: Go templates have their own
 * (engines/gotemplate/builtins).
 * @section Logic
 */
export const logicFunctions = [
  /**
   * `default FALLBACK VALUE`: The value, or the fallback if the value is empty. See `empty`.
   * @example default 1 ""
   */
  define(
    'default',
    ['any', 'any'],
    'any',
    ({ language }, fallback, value) => (isEmpty(value, language) ? fallback : value),
    {
      acceptsAbsent: true,
    },
  ),
  /**
   * `ifAbsent FALLBACK VALUE`: The value, or the fallback if the value is absent. Unlike `default`, keeps empty text,
   * and in Go the number 0.
   * @example ifAbsent 1 0
   */
  define('ifAbsent', ['any', 'any'], 'any', (_, fallback, value) => value ?? fallback, {
    acceptsAbsent: true,
  }),
  /**
   * `coalesce VALUE`: The first nonempty value.
   * @example coalesce "" "x"
   */
  define(
    'coalesce',
    ['any...'],
    'any',
    ({ language }, ...values) => values.find((value) => !isEmpty(value, language)),
    { acceptsAbsent: true },
  ),
  /**
   * `empty VALUE`: Whether the value is absent, or an empty text, list or map. In Go, the number 0 and the boolean
   * `false` are empty too.
   * @example empty ""
   */
  define('empty', ['any'], 'boolean', ({ language }, value) => isEmpty(value, language), {
    acceptsAbsent: true,
  }),
  /**
   * `ternary YES NO CONDITION`: `YES` if the condition is true, and otherwise `NO`. Both are always evaluated. In
   * Handlebars, the condition can also be a text such as `on` or `off`.
   * @example ternary "on" "off" true
   */
  define('ternary', ['any', 'any', 'bool'], 'any', (_, whenTrue, whenFalse, condition) =>
    condition ? whenTrue : whenFalse,
  ),
  // The messages of these two may quote values, so they are no summaries.
  /**
   * `fail MESSAGE`: Makes the template fail with this message, so that the old file stays.
   * @failingExample fail "unset"
   */
  define('fail', ['string'], 'string', (context, message) => {
    throw new FunctionError(argument(context, message));
  }),
  /**
   * `required MESSAGE VALUE`: The value; fails if it is absent or empty text.
   * @failingExample required "unset" ""
   */
  define(
    'required',
    ['any', 'any'],
    'any',
    (context, message, value) => {
      if (!isAbsent(value) && value !== '') return value;
      const text = argument(context, toText(context, message));
      // Only the message says which variable is meant.
      throw new FunctionError(text, {
        missingVariable: context.keys.isEnvironment ? phrase`"${text}"` : undefined,
      });
    },
    { acceptsAbsent: true },
  ),
  // The last operand is the result whatever it is, so it isn't a condition.
  /**
   * `and VALUE OTHER`: True if all values are true: returns the first false value, or else the last value.
   * @example and true false
   */
  define('and', ['any', 'any...'], 'operand', (_, ...values) =>
    values.at(values.slice(0, -1).findIndex((value) => !isTrueOperand(value))),
  ),
  /**
   * `or VALUE OTHER`: True if any value is true: returns the first true value, or else the last value. In
   * Handlebars, `and` and `or` always evaluate all their arguments.
   * @example or "" "x"
   */
  define('or', ['any', 'any...'], 'operand', (_, ...values) =>
    values.at(values.slice(0, -1).findIndex(isTrueOperand)),
  ),
  /**
   * `not VALUE`: Negates a condition.
   * @example not true
   */
  define('not', ['any'], 'boolean', (_, value) => !isTrueOperand(value)),
  /**
   * `eq A B OTHER`: Whether `A` equals `B`, or any further argument.
   * @example eq 1 2 1
   */
  define('eq', ['any', 'any', 'any...'], 'boolean', (_, first, ...others) =>
    others.some((other) => equal(first, other)),
  ),
  /**
   * `ne A B`: Not equal.
   * @example ne 1 2
   */
  define('ne', ['any', 'any'], 'boolean', (_, a, b) => !equal(a, b)),
  /**
   * `lt A B`: Whether `A` is less than `B`. Text is compared by bytes, so convert numbers with `int` first.
   * Comparing two numbers as text is an error in Handlebars, and causes a warning in Go.
   * @example lt (int "9") 10
   */
  define('lt', ['any', 'any'], 'boolean', (context, a, b) => compare(context, a, b) < 0),
  /**
   * `le A B`: Less or equal.
   * @example le 2 2
   */
  define('le', ['any', 'any'], 'boolean', (context, a, b) => compare(context, a, b) <= 0),
  /**
   * `gt A B`: Greater than.
   * @example gt 1 2
   */
  define('gt', ['any', 'any'], 'boolean', (context, a, b) => compare(context, a, b) > 0),
  /**
   * `ge A B`: Greater or equal.
   * @example ge 1 2
   */
  define('ge', ['any', 'any'], 'boolean', (context, a, b) => compare(context, a, b) >= 0),
];

type BasicKind = 'string' | 'number' | 'boolean' | 'absent' | 'other';

/** Classifies a value; Go's two number types count as one. */
function basicKind(value: Value): BasicKind {
  if (typeof value === 'string') return 'string';
  if (typeof value === 'boolean') return 'boolean';
  if (isNumber(value) || value instanceof Float64) return 'number';
  return isAbsent(value) ? 'absent' : 'other';
}

function equal(a: Value, b: Value): boolean {
  const kind = basicKind(a);
  const other = basicKind(b);
  if (kind === 'other' || other === 'other') {
    throw new FunctionError(
      phrase`${describeValue(kind === 'other' ? a : b)} can't be compared: only text, numbers and booleans can`,
    );
  }
  if (kind === 'absent' || other === 'absent') return kind === other;
  if (kind !== other) throw mismatchError(a, b);
  const left = unwrapFloat(a);
  const right = unwrapFloat(b);
  // Unlike `===`, these operators compare a bigint with a float by value.
  return isNumber(left) && isNumber(right) ? left <= right && left >= right : left === right;
}

function compare(context: FunctionContext, a: Value, b: Value): number {
  if (isDecimal(a) && isDecimal(b)) context.reportMistake(NUMBERS_AS_TEXT);
  if (basicKind(a) !== basicKind(b)) throw mismatchError(a, b);
  const left = unwrapFloat(a);
  const right = unwrapFloat(b);
  if (typeof left === 'string' && typeof right === 'string') return compareBytes(left, right);
  if (isNumber(left) && isNumber(right)) return left < right ? -1 : Number(left > right);
  throw new FunctionError(phrase`invalid type for comparison: ${describeValue(a)} has no order`);
}

function mismatchError(a: Value, b: Value): FunctionError {
  const conversion = typeof a === 'bigint' || typeof b === 'bigint' ? 'fromJson' : 'atoi';
  return new FunctionError(
    phrase`${describeValue(a)} can't be compared with ${describeValue(b)}: convert one of them, with (${plain(conversion)} \u2026) or with quotes`,
  );
}

function isNumber(value: Value): value is number | bigint {
  return typeof value === 'number' || typeof value === 'bigint';
}

function unwrapFloat(value: Value): Value {
  return value instanceof Float64 ? value.value : value;
}
