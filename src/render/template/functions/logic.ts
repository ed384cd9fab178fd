import { compareBytes } from '../../../lib/text/index.js';
import { define, type FunctionContext, FunctionError } from '../function.js';
import { describeValue, Float64, isAbsent, isTruthy, type Value } from '../values.js';
import { isDecimal } from './numbers.js';
import { toText } from './print.js';

export const NUMBERS_AS_TEXT =
  'numbers are compared as text, where "10" is less than "9": convert both with (atoi …) or (parseFloat …)';

/**
 * Functions for conditions and comparisons. From `and` on they are only for Handlebars: Go templates have their own
 * (engines/gotemplate/builtins).
 */
export const logicFunctions = [
  define(
    'default',
    ['any', 'any'],
    'any',
    ({ language }, fallback, value) => {
      // With another fallback, a text such as `off` is a value like any other.
      const isCondition = language === 'handlebars' && typeof fallback === 'boolean';
      return (isCondition ? strictTruthy(value) : isTruthy(value)) ? value : fallback;
    },
    { acceptsAbsent: true },
  ),
  define('ifAbsent', ['any', 'any'], 'any', (_, fallback, value) => value ?? fallback, {
    acceptsAbsent: true,
  }),
  define('coalesce', ['any...'], 'any', (_, ...values) => values.find(isTruthy), { acceptsAbsent: true }),
  define('empty', ['any'], 'boolean', (_, value) => !isTruthy(value), { acceptsAbsent: true }),
  define('ternary', ['any', 'any', 'bool'], 'any', (_, whenTrue, whenFalse, condition) =>
    condition ? whenTrue : whenFalse,
  ),
  // The messages of these two may quote values, so they are no summaries.
  define('fail', ['string'], 'string', (_, message) => {
    throw new FunctionError(message);
  }),
  define(
    'required',
    ['any', 'any'],
    'any',
    (context, message, value) => {
      if (isAbsent(value) || value === '') throw new FunctionError(toText(context, message));
      return value;
    },
    { acceptsAbsent: true },
  ),
  // The last operand is the result whatever it is, so it isn't a condition.
  define('and', ['any', 'any...'], 'operand', (_, ...values) =>
    values.at(values.slice(0, -1).findIndex((value) => !strictTruthy(value))),
  ),
  define('or', ['any', 'any...'], 'operand', (_, ...values) =>
    values.at(values.slice(0, -1).findIndex(strictTruthy)),
  ),
  define('not', ['any'], 'boolean', (_, value) => !strictTruthy(value)),
  define('eq', ['any', 'any', 'any...'], 'boolean', (_, first, ...others) =>
    others.some((other) => equal(first, other)),
  ),
  define('ne', ['any', 'any'], 'boolean', (_, a, b) => !equal(a, b)),
  define('lt', ['any', 'any'], 'boolean', (context, a, b) => compare(context, a, b) < 0),
  define('le', ['any', 'any'], 'boolean', (context, a, b) => compare(context, a, b) <= 0),
  define('gt', ['any', 'any'], 'boolean', (context, a, b) => compare(context, a, b) > 0),
  define('ge', ['any', 'any'], 'boolean', (context, a, b) => compare(context, a, b) >= 0),
];

/** Whether a value is a text such as `false`, `Off` or `0`, which counts as true although that is hardly ever intended. */
export function isAmbiguousCondition(value: Value): value is string {
  return typeof value === 'string' && value.length <= 5 && /^(false|off|no|0)$/i.test(value);
}

/** Returns whether Handlebars treats a value as true. Throws if it {@link isAmbiguousCondition}. */
export function strictTruthy(value: Value): boolean {
  if (isAmbiguousCondition(value)) {
    throw new FunctionError(
      `the text "${value}" counts as true: write (parseBool …) for its meaning or (eq … "${value}") to compare it`,
    );
  }
  return isTruthy(value);
}

type BasicKind = 'string' | 'number' | 'boolean' | 'absent' | 'other';

/** Classifies a value; Go's two number types count as one. */
function basicKind(value: Value): BasicKind {
  if (typeof value === 'string') return 'string';
  if (typeof value === 'boolean') return 'boolean';
  if (typeof value === 'number' || value instanceof Float64) return 'number';
  return isAbsent(value) ? 'absent' : 'other';
}

function equal(a: Value, b: Value): boolean {
  const kind = basicKind(a);
  const other = basicKind(b);
  if (kind === 'other' || other === 'other') {
    throw new FunctionError(
      `${describeValue(kind === 'other' ? a : b)} can't be compared: only text, numbers and booleans can`,
    );
  }
  if (kind === 'absent' || other === 'absent') return kind === other;
  if (kind !== other) throw mismatchError(a, b);
  return unwrapFloat(a) === unwrapFloat(b);
}

function compare(context: FunctionContext, a: Value, b: Value): number {
  if (isDecimal(a) && isDecimal(b)) context.reportMistake(NUMBERS_AS_TEXT);
  if (basicKind(a) !== basicKind(b)) throw mismatchError(a, b);
  const left = unwrapFloat(a);
  const right = unwrapFloat(b);
  if (typeof left === 'string' && typeof right === 'string') return compareBytes(left, right);
  if (typeof left === 'number' && typeof right === 'number') return left < right ? -1 : Number(left > right);
  throw new FunctionError(`invalid type for comparison: ${describeValue(a)} has no order`);
}

function mismatchError(a: Value, b: Value): FunctionError {
  return new FunctionError(
    `${describeValue(a)} can't be compared with ${describeValue(b)}: convert one of them, with (atoi …) or with quotes`,
  );
}

function unwrapFloat(value: Value): Value {
  return value instanceof Float64 ? value.value : value;
}
