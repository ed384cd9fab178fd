import { compareBytes } from '../../../lib/text/index.js';
import { define, FunctionError } from '../function.js';
import { describe, Float64, isAbsent, isTrue, type Value } from '../values.js';

/**
 * Functions for conditions and comparisons. From `and` on they are only for Handlebars: Go templates have their own
 * (engines/gotemplate/builtins).
 */
export const logicFunctions = [
  define('default', ['any', 'any'], 'any', (_, fallback, value) => (isTrue(value) ? value : fallback), {
    takesAbsent: true,
  }),
  define('coalesce', ['any...'], 'any', (_, ...values) => values.find(isTrue), { takesAbsent: true }),
  define('empty', ['any'], 'boolean', (_, value) => !isTrue(value), { takesAbsent: true }),
  define('ternary', ['any', 'any', 'bool'], 'any', (_, whenTrue, whenFalse, condition) =>
    condition ? whenTrue : whenFalse,
  ),
  define('and', ['any', 'any...'], 'operand', (_, ...values) =>
    values.at(values.findIndex((value) => !truth(value))),
  ),
  define('or', ['any', 'any...'], 'operand', (_, ...values) => values.at(values.findIndex(truth))),
  define('not', ['any'], 'boolean', (_, value) => !truth(value)),
  define('eq', ['any', 'any', 'any...'], 'boolean', (_, first, ...others) =>
    others.some((other) => same(first, other)),
  ),
  define('ne', ['any', 'any'], 'boolean', (_, a, b) => !same(a, b)),
  define('lt', ['any', 'any'], 'boolean', (_, a, b) => compare(a, b) < 0),
  define('le', ['any', 'any'], 'boolean', (_, a, b) => compare(a, b) <= 0),
  define('gt', ['any', 'any'], 'boolean', (_, a, b) => compare(a, b) > 0),
  define('ge', ['any', 'any'], 'boolean', (_, a, b) => compare(a, b) >= 0),
];

/**
 * Returns whether `if` treats a value as true. Handlebars templates reject the strings `false` and `0`, which would
 * count as true although that is hardly ever intended.
 */
export function truth(value: Value): boolean {
  if (value === 'false' || value === '0') {
    throw new FunctionError(
      `the text "${value}" counts as true: write (parseBool …) for its meaning or (eq … "${value}") to compare it`,
    );
  }
  return isTrue(value);
}

type Basic = 'text' | 'number' | 'boolean' | 'absent' | 'other';

/** Classifies a value; Go's two number types count as one. */
function basic(value: Value): Basic {
  if (typeof value === 'string') return 'text';
  if (typeof value === 'boolean') return 'boolean';
  if (typeof value === 'number' || value instanceof Float64) return 'number';
  return isAbsent(value) ? 'absent' : 'other';
}

function same(a: Value, b: Value): boolean {
  const kind = basic(a);
  const other = basic(b);
  if (kind === 'other' || other === 'other') {
    throw new FunctionError(
      `${describe(kind === 'other' ? a : b)} can't be compared: only text, numbers and booleans can`,
    );
  }
  if (kind === 'absent' || other === 'absent') return kind === other;
  if (kind !== other) throw mixed(a, b);
  return plain(a) === plain(b);
}

function compare(a: Value, b: Value): number {
  if (basic(a) !== basic(b)) throw mixed(a, b);
  const left = plain(a);
  const right = plain(b);
  if (typeof left === 'string' && typeof right === 'string') return compareBytes(left, right);
  if (typeof left === 'number' && typeof right === 'number') return left < right ? -1 : Number(left > right);
  throw new FunctionError(`invalid type for comparison: ${describe(a)} has no order`);
}

function mixed(a: Value, b: Value): FunctionError {
  return new FunctionError(
    `${describe(a)} can't be compared with ${describe(b)}: make them alike, with (atoi …) or with quotes`,
  );
}

function plain(value: Value): Value {
  return value instanceof Float64 ? value.value : value;
}
