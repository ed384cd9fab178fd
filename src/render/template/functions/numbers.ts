import { goQuote } from '../../../lib/text/index.js';
import { define, type FunctionContext, FunctionError, goPrefix, hint } from '../function.js';
import { asInt, describe, Float64, type Int, type Value } from '../values.js';

/**
 * Integer functions as in confd; results beyond 2^53 are rejected. Go templates have their own arithmetic, which wraps
 * at 64 bits.
 */
export const numberFunctions = [
  define('add', ['int', 'int'], 'number', (_, a, b) => whole(a + b)),
  define('sub', ['int', 'int'], 'number', (_, a, b) => whole(a - b)),
  define('mul', ['int', 'int'], 'number', (_, a, b) => whole(a * b)),
  define('div', ['int', 'int'], 'number', (_, a, b) => whole(Math.trunc(a / divisor(b)))),
  define('mod', ['int', 'int'], 'number', (_, a, b) => whole(a % divisor(b))),
  define('seq', ['int', 'int'], 'numbers', (context, first, last) => upTo(context, first, last + 1)),
  // As in consul-template: counts up to the number, or from the first number up to the second, which is excluded.
  define('loop', ['any', 'any?'], 'numbers', (context, first, second) => {
    const from = second === undefined ? 0 : bound(context, first);
    const to = bound(context, second === undefined ? first : second);
    return upTo(context, from, to);
  }),
  define('atoi', ['text'], 'number', (context, text) => {
    const fault = `strconv.Atoi: parsing ${goQuote(text)}: `;
    if (!/^[+-]?[0-9]+$/.test(text)) {
      // Go reports the range error at the first excess digit, before it reaches any invalid character.
      const tooLong = context.language === 'go' && /^[+-]?0*[1-9][0-9]{20}/.test(text);
      if (tooLong) throw new FunctionError(`${fault}value out of range`);
      throw new FunctionError(
        `${fault}invalid syntax${hint(context, 'a whole decimal number was expected')}`,
      );
    }
    const number = Number(text);
    if (Number.isSafeInteger(number)) return whole(number);
    const exact = context.language === 'go' ? int64(text) : undefined;
    if (exact === undefined) throw new FunctionError(`${fault}value out of range`);
    return exact;
  }),
];

/** The numbers from `first` up to `end`, which is excluded. */
function upTo(context: FunctionContext, first: number, end: number): number[] {
  context.reserve(Math.max(end - first, 0));
  const numbers: number[] = [];
  for (let number = first; number < end; number++) {
    context.tick();
    numbers.push(number);
  }
  return numbers;
}

/** Parses decimal text as a 64-bit integer; returns undefined if it doesn't fit. */
export function int64(text: string): Int | undefined {
  const digits = text.replace(/^([+-]?)0*(?=[0-9])/, '$1').replace('+', '');
  if (digits.length > 20) return undefined;
  const exact = BigInt(digits);
  return exact === BigInt.asIntN(64, exact) ? asInt(exact) : undefined;
}

function bound(context: FunctionContext, value: Value): number {
  const number = context.language === 'go' && value instanceof Float64 ? undefined : wholeNumber(value);
  if (number !== undefined) return number;
  throw new FunctionError(`${goPrefix(context, 'loop')}a whole number was expected, not ${describe(value)}`);
}

/** Converts an integer, including one from JSON or in text form; returns undefined for other values. */
export function wholeNumber(value: Value): number | undefined {
  const plain = value instanceof Float64 ? value.value : value;
  const number = typeof plain === 'string' && /^[+-]?[0-9]+$/.test(plain) ? Number(plain) : plain;
  return typeof number === 'number' && Number.isSafeInteger(number) ? number + 0 : undefined;
}

function whole(number: number): number {
  if (!Number.isSafeInteger(number))
    throw new FunctionError('the result exceeds 2^53 and would lose precision');
  // Adding 0 turns -0 into 0.
  return number + 0;
}

function divisor(number: number): number {
  if (number === 0) throw new FunctionError('integer divide by zero');
  return number;
}
