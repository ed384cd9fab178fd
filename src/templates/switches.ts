import { withoutFinalBreak } from './line-breaks.ts';
import { isTruthy, type Value } from './values.ts';

export const SWITCH_WORDS = 'true or false, on or off, yes or no, or 1 or 0';

/** Returns the meaning of one of the {@link SWITCH_WORDS}, in any case and within any white space; else undefined. */
export function parseSwitch(text: string): boolean | undefined {
  if (/^\s*(true|on|yes|1)\s*$/i.test(text)) return true;
  return isFalseWord(text) ? false : undefined;
}

/** Whether a value is a text such as `false`, `Off` or `0`. In a condition, it is false in Handlebars but true in Go. */
export function isFalseWord(value: unknown): boolean {
  return typeof value === 'string' && /^\s*(false|off|no|0)\s*$/i.test(value);
}

/** Whether a value is the false word `0`, which some blocks take for a number. */
export function isZeroWord(value: unknown): boolean {
  return typeof value === 'string' && value.trim() === '0';
}

/** Whether the logical functions of Handlebars take a value for true. */
export function isTrueOperand(value: Value): boolean {
  const operand = withoutFinalBreak(value);
  return isTruthy(operand) && !isFalseWord(operand);
}
