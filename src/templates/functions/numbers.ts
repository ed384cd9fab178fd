import { goQuote } from '../../lib/text/index.ts';
import { define, type FunctionContext, FunctionError, goErrorPrefix, hint } from '../function.ts';
import { phrase, plain } from '../phrase.ts';
import { describeValue, Float64, type Int, normalizeInt, Uint, type Value } from '../values.ts';

/**
 * Integer functions as in confd; results beyond 2^53 are rejected. Go templates have their own arithmetic, which wraps
 * at 64 bits.
 * @section Numbers
 */
export const numberFunctions = [
  /**
   * `add A B`: Adds.
   * @example add 7 2
   */
  define('add', ['int', 'int'], 'number', (_, a, b) => checkSafeInteger(a + b)),
  /**
   * `sub A B`: Subtracts.
   * @example sub 7 2
   */
  define('sub', ['int', 'int'], 'number', (_, a, b) => checkSafeInteger(a - b)),
  /**
   * `mul A B`: Multiplies.
   * @example mul 7 2
   */
  define('mul', ['int', 'int'], 'number', (_, a, b) => checkSafeInteger(a * b)),
  /**
   * `div A B`: Divides, rounding towards zero.
   * @example div -7 2
   */
  define('div', ['int', 'int'], 'number', (_, a, b) => checkSafeInteger(Math.trunc(a / checkDivisor(b)))),
  /**
   * `mod A B`: The remainder, with the sign of `A`.
   * @example mod -7 2
   */
  define('mod', ['int', 'int'], 'number', (_, a, b) => checkSafeInteger(a % checkDivisor(b))),
  /**
   * `int VALUE`: Converts to a whole number. Unlike in Sprig, `010`, text that isn't a number, and an absent value
   * are errors.
   * @example int "3"
   */
  define('int', ['any'], 'number', truncate),
  /**
   * `max VALUE OTHER`: The largest, converted as by `int`.
   * @example max 1 "3"
   */
  define('max', ['any', 'any...'], 'number', (context, ...values) =>
    // biome-ignore lint/complexity/useMathMinMax: An `Int` may be a bigint, which Math.max rejects.
    values.map((value) => truncate(context, value)).reduce((a, b) => (b > a ? b : a)),
  ),
  /**
   * `min VALUE OTHER`: The smallest, converted as by `int`.
   * @example min 1 "3"
   */
  define('min', ['any', 'any...'], 'number', (context, ...values) =>
    // biome-ignore lint/complexity/useMathMinMax: An `Int` may be a bigint, which Math.min rejects.
    values.map((value) => truncate(context, value)).reduce((a, b) => (b < a ? b : a)),
  ),
  /**
   * `seq FIRST LAST`: Counts up to and including `LAST`. Unlike Sprig's, gives a list, and never counts down.
   * @example seq 1 3
   */
  define('seq', ['int', 'int'], 'numbers', (context, first, last) => integerRange(context, first, last + 1)),
  // As in Sprig, a negative count counts down.
  /**
   * `until END`: Like `seq`, but counts from 0 towards `END`, which is excluded.
   * @section Aliases
   * @example until 3
   */
  define('until', ['int'], 'numbers', (context, count) =>
    integerRange(context, 0, Math.abs(count)).map((number) => (count < 0 ? 0 - number : number)),
  ),
  /**
   * `loop FROM-OR-END END`: Like `seq`, but excludes `END`, and begins at 0 by default.
   * @section Aliases
   * @example loop 3
   */
  define('loop', ['any', 'any?'], 'numbers', (context, first, second) => {
    const from = second === undefined ? 0 : loopBound(context, first);
    const to = loopBound(context, second === undefined ? first : second);
    return integerRange(context, from, to);
  }),
  /**
   * `atoi TEXT`: Like `int`, but accepts leading zeros, and no fractions.
   * @section Aliases
   * @example atoi "12"
   */
  define('atoi', ['string'], 'number', (context, text) => {
    const prefix = phrase`strconv.Atoi: parsing ${goQuote(text)}: `;
    if (!/^[+-]?[0-9]+$/.test(text)) {
      // Go reports the range error at the first excess digit, before it reaches any invalid character.
      const tooLong = context.language === 'go' && /^[+-]?0*[1-9][0-9]{20}/.test(text);
      if (tooLong) throw new FunctionError(phrase`${prefix}value out of range`);
      throw new FunctionError(
        phrase`${prefix}invalid syntax${plain(hint(context, 'a whole decimal number was expected'))}`,
      );
    }
    const number = Number(text);
    if (Number.isSafeInteger(number)) return checkSafeInteger(number);
    const exact = context.language === 'go' ? parseInt64(text) : undefined;
    if (exact === undefined) throw new FunctionError(phrase`${prefix}value out of range`);
    return exact;
  }),
];

/**
 * Converts a value like Sprig's `int`. Where Sprig would guess, this fails instead: it takes anything that isn't a number
 * for 0, and "010" for 8.
 */
function truncate({ language }: FunctionContext, value: Value): Int {
  const digits = integerDigits(value instanceof Float64 || value instanceof Uint ? value.value : value);
  if (digits === undefined) {
    throw new FunctionError(
      phrase`a number, or a whole number as text without leading zeros, was expected, but the value is ${describeValue(value)}`,
    );
  }
  const number = parseInt64(digits);
  if (number === undefined || (typeof number === 'bigint' && language !== 'go'))
    throw new FunctionError(phrase`${describeValue(value)} is out of range`);
  return number;
}

/** Returns the whole part of a number in decimal; undefined if the value isn't a number. */
function integerDigits(value: Value): string | undefined {
  if (typeof value === 'string') return /^([+-]?(?:0|[1-9]\d*))(?:\.0+)?$/.exec(value)?.[1];
  if (typeof value === 'number')
    return Number.isFinite(value) ? String(BigInt(Math.trunc(value))) : undefined;
  return typeof value === 'bigint' || typeof value === 'boolean' ? String(BigInt(value)) : undefined;
}

/** Returns the integers from `first` inclusive to `end` exclusive. */
function integerRange(context: FunctionContext, first: number, end: number): number[] {
  context.reserve(Math.max(end - first, 0));
  const numbers: number[] = [];
  for (let number = first; number < end; number++) {
    context.tick();
    numbers.push(number);
  }
  return numbers;
}

/** Whether a value is a decimal number as text, as the value of a key often is. */
export function isDecimal(value: Value): value is string {
  return typeof value === 'string' && /^[+-]?\d+(\.\d+)?$/.test(value);
}

/** Parses decimal text as a 64-bit integer; returns undefined if it doesn't fit. */
export function parseInt64(text: string): Int | undefined {
  const digits = text.replace(/^([+-]?)0*(?=[0-9])/, '$1').replace('+', '');
  if (digits.length > 20) return undefined;
  const exact = BigInt(digits);
  return exact === BigInt.asIntN(64, exact) ? normalizeInt(exact) : undefined;
}

function loopBound(context: FunctionContext, value: Value): number {
  const number = context.language === 'go' && value instanceof Float64 ? undefined : toInteger(value);
  if (number !== undefined) return number;
  throw new FunctionError(
    phrase`${plain(goErrorPrefix(context, 'loop'))}a whole number was expected, not ${describeValue(value)}`,
  );
}

/** Converts an integer, including one from JSON or in text form; returns undefined for other values. */
export function toInteger(value: Value): number | undefined {
  const unwrapped = value instanceof Float64 ? value.value : value;
  const number =
    typeof unwrapped === 'string' && /^[+-]?[0-9]+$/.test(unwrapped) ? Number(unwrapped) : unwrapped;
  return typeof number === 'number' && Number.isSafeInteger(number) ? number + 0 : undefined;
}

function checkSafeInteger(number: number): number {
  if (!Number.isSafeInteger(number))
    throw new FunctionError(phrase`the result exceeds 2^53 and would lose precision`);
  // Adding 0 turns -0 into 0.
  return number + 0;
}

function checkDivisor(number: number): number {
  if (number === 0) throw new FunctionError(phrase`integer divide by zero`);
  return number;
}
