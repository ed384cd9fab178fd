import { type FloatVerb, formatFloat, goQuoteRune, isPrintable } from '../../lib/text/index.ts';
import type { Complex128, Int } from '../values.ts';
import { type FormatSpec, pad } from './spec.ts';

/** The base of each verb that prints an integer's digits. */
const BASES: Readonly<Record<string, number>> = { v: 10, d: 10, b: 2, o: 8, O: 8, x: 16 };

/**
 * Formats an integer; returns undefined if the verb isn't valid for integers. `signed` is false for Go's uint types.
 */
export function formatInt(spec: FormatSpec, value: Int, signed = true): string | undefined {
  const { verb } = spec;
  if (verb === 'v' && !signed && spec.goSyntax) return formatDigits({ ...spec, sharp: true }, value, 16);
  const base = BASES[verb];
  if (base !== undefined) return formatDigits(spec, value, base);
  if (verb === 'X') return formatDigits(spec, value, 16).toUpperCase();
  if (verb === 'c') return pad(spec, toCharacter(value));
  if (verb === 'q')
    return pad(spec, goQuoteRune(value < 0 || value > 0x10ffff ? 0xfffd : Number(value), spec.plus));
  return verb === 'U' ? formatCodePoint(spec, value) : undefined;
}

function formatDigits(spec: FormatSpec, value: Int, base: number): string {
  const { precision, width, sharp } = spec;
  const sign = value < 0 ? '-' : spec.plus ? '+' : spec.space ? ' ' : '';
  // With a precision of 0, the value 0 prints nothing, not even its sign.
  if (precision === 0 && (value === 0 || value === 0n)) return ' '.repeat(width ?? 0);
  let text = (value < 0 ? -value : value).toString(base);
  // Pads with zeros to the precision or, with the flag 0, to the width, which excludes the prefix.
  if (precision !== undefined) text = text.padStart(precision, '0');
  else if (spec.zero && width !== undefined) text = text.padStart(width - sign.length, '0');
  if (sharp && base === 2) text = `0b${text}`;
  if (sharp && base === 8 && !text.startsWith('0')) text = `0${text}`;
  if (sharp && base === 16) text = `0x${text}`;
  if (spec.verb === 'O') text = `0o${text}`;
  return pad(spec, sign + text, false);
}

function formatCodePoint(spec: FormatSpec, value: Int): string {
  const code = BigInt.asUintN(64, BigInt(value));
  const hex = code.toString(16).toUpperCase();
  const char = toCharacter(value);
  const shown = spec.sharp && char.codePointAt(0) === Number(code) && isPrintable(char) ? ` '${char}'` : '';
  return pad(spec, `U+${hex.padStart(Math.max(spec.precision ?? 4, 4), '0')}${shown}`, false);
}

function toCharacter(value: Int): string {
  const valid = value >= 0 && value <= 0x10ffff && !(value >= 0xd800 && value <= 0xdfff);
  return valid ? String.fromCodePoint(Number(value)) : '\ufffd';
}

/** Formats a float64; returns undefined if the verb isn't valid for floats. */
export function formatFloat64(spec: FormatSpec, value: number): string | undefined {
  if (!'vbgGxXeEfF'.includes(spec.verb)) return undefined;
  const verb = spec.verb === 'v' ? 'g' : spec.verb === 'F' ? 'f' : (spec.verb as FloatVerb);
  const precision = spec.precision ?? ('eEf'.includes(verb) ? 6 : -1);
  const formatted = formatFloat(value, verb, precision);
  const signed = /^[+-]/.test(formatted) ? formatted : `+${formatted}`;
  const sign = signed.startsWith('+') && spec.space && !spec.plus ? ' ' : signed.slice(0, 1);
  let text = signed.slice(1);
  if (!Number.isFinite(value)) {
    // NaN has a sign only if one is requested; infinity always has one.
    return pad(spec, Number.isNaN(value) && !spec.space && !spec.plus ? text : sign + text, false);
  }
  if (spec.sharp && verb !== 'b') text = applySharpFlag(text, verb, precision);
  if (!spec.plus && sign === '+') return pad(spec, text);
  if (spec.zero && !spec.minus && spec.width !== undefined) return sign + text.padStart(spec.width - 1, '0');
  return pad(spec, sign + text);
}

/** Applies the flag `#`: always writes a decimal point and, for %g and %x, restores the dropped zeros. */
function applySharpFlag(text: string, verb: FloatVerb, precision: number): string {
  const exponentOffset = text.search(verb === 'x' || verb === 'X' ? /p/i : /[ep]/i);
  let number = exponentOffset < 0 ? text : text.slice(0, exponentOffset);
  const exponent = exponentOffset < 0 ? '' : text.slice(exponentOffset);
  let missing = 0;
  if ('gGx'.includes(verb)) {
    const significant = number.replace('.', '').replace(/^0+/, '').length;
    missing = (precision < 0 ? 6 : precision) - significant;
  }
  if (!number.includes('.')) {
    // For zero itself, the leading 0 counts as a digit.
    if (number === '0') missing--;
    number += '.';
  }
  return number + '0'.repeat(Math.max(missing, 0)) + exponent;
}

export function formatComplex(spec: FormatSpec, value: Complex128): string | undefined {
  const realPart = formatFloat64(spec, value.real);
  const imaginary = formatFloat64({ ...spec, plus: true }, value.imaginary);
  return realPart === undefined || imaginary === undefined ? undefined : `(${realPart}${imaginary}i)`;
}
