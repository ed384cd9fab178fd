import { goQuote, unquoteChar } from '../../../../lib/text/index.ts';
import { Complex128, Float64, type Int, normalizeInt } from '../../../values.ts';

/** A number literal. As in Go, its value depends on the type that is expected. */
export interface NumberLiteral {
  /** The value if no type is expected, in which case its form determines the type; undefined beyond 63 bits. */
  readonly value: Int | Float64 | Complex128 | undefined;
  /** The value if an int is expected; undefined if it can't be represented as one. */
  readonly int: Int | undefined;
}

/** Parses a number literal, or returns an error message. */
export function parseNumber(
  text: string,
  type: 'number' | 'complex' | 'char constant',
): NumberLiteral | string {
  if (type === 'char constant') {
    const code = unquoteChar(text);
    if (code === 'invalid syntax') return code;
    if (code === 'malformed') return `malformed character constant: ${text}`;
    return { value: code, int: code };
  }
  if (type === 'complex') return parseComplex(text) ?? 'syntax error scanning complex number';
  if (text.endsWith('i')) {
    const imaginary = parseFloatText(text.slice(0, -1));
    if (imaginary !== undefined) return complexLiteral(0, imaginary);
  }
  const integer = parseInteger(text);
  if (integer !== undefined) {
    const fits = integer >= -(2n ** 63n) && integer < 2n ** 63n;
    if (fits) return { value: normalizeInt(integer), int: normalizeInt(integer) };
    // Go allows 64-bit unsigned literals for unsigned parameters, but no function here has one.
    if (integer > 0n && integer < 2n ** 64n && !/^[+-]/.test(text))
      return { value: undefined, int: undefined };
  }
  const float = parseFloatText(text);
  if (float === undefined) return `illegal number syntax: ${goQuote(text)}`;
  if (!/[.eEpP]/.test(text)) return `integer overflow: ${goQuote(text)}`;
  return { value: new Float64(float), int: exactInteger(float) };
}

/** Returns the integer value of a float, if it has one. */
function exactInteger(float: number): Int | undefined {
  return Number.isInteger(float) && float >= -(2 ** 63) && float < 2 ** 63
    ? normalizeInt(BigInt(float))
    : undefined;
}

function complexLiteral(real: number, imaginary: number): NumberLiteral {
  return { value: new Complex128(real, imaginary), int: imaginary === 0 ? exactInteger(real) : undefined };
}

/** Parses a complex number such as `1+2i`. */
function parseComplex(text: string): NumberLiteral | undefined {
  const split = /^(.*?[^eEpP])([+-].*)i$/.exec(text);
  const real = parseFloatText(split?.[1] ?? '');
  const imaginary = parseFloatText(split?.[2] ?? '');
  return real === undefined || imaginary === undefined ? undefined : complexLiteral(real, imaginary);
}

const INTEGER =
  /^([+-]?)(?:(0[xX])(?:_?[0-9a-fA-F])+|(0[bB])(?:_?[01])+|(0[oO])(?:_?[0-7])+|(0)(?:_?[0-7])+|0|[1-9](?:_?[0-9])*)$/;

/** More than any 64-bit integer needs, even with leading zeros. */
const MAX_DIGITS = 1000;

/**
 * Parses integers in Go's syntax: decimal, 0x, 0b, 0o, octal after a leading 0, and with underscores between digits.
 */
function parseInteger(text: string): bigint | undefined {
  const match = INTEGER.exec(text);
  if (match === null || text.length > MAX_DIGITS) return undefined;
  const digits = text.slice(match[1]?.length ?? 0).replaceAll('_', '');
  const octal = match[5] === undefined ? digits : `0o${digits.slice(1)}`;
  const magnitude = BigInt(octal.toLowerCase());
  return match[1] === '-' ? -magnitude : magnitude;
}

const FLOAT =
  /^[+-]?(?:[0-9](?:_?[0-9])*\.?(?:[0-9](?:_?[0-9])*)?|\.[0-9](?:_?[0-9])*)(?:[eE][+-]?[0-9](?:_?[0-9])*)?$/;
const HEX_FLOAT =
  /^([+-]?)0[xX]((?:_?[0-9a-fA-F])*)(?:\.((?:[0-9a-fA-F](?:_?[0-9a-fA-F])*)?))?[pP]([+-]?[0-9]+)$/;

/**
 * Like Go's strconv.ParseFloat for text that the lexer accepts as a number; returns undefined if the number is too
 * large.
 */
function parseFloatText(text: string): number | undefined {
  if (FLOAT.test(text)) {
    const float = Number(text.replaceAll('_', ''));
    return Number.isFinite(float) ? float : undefined;
  }
  const hex = HEX_FLOAT.exec(text);
  if (hex === null) return undefined;
  const [, sign, integer = '', fraction = '', power] = hex;
  const digits = (integer + fraction).replaceAll('_', '');
  if (digits === '') return undefined;
  const shift = Number(power) - 4 * fraction.replaceAll('_', '').length;
  const float = Number(BigInt(`0x${digits}`)) * 2 ** shift;
  return Number.isFinite(float) ? (sign === '-' ? -float : float) : undefined;
}
