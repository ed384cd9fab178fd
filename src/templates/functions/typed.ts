import { define, type FunctionContext } from '../function.ts';
import { inheritOrigin } from '../key-copies.ts';
import { isParsed, markParsed, withoutFinalBreak } from '../line-breaks.ts';
import { Float64, isList, isMap, newMap, type Value } from '../values.ts';

/** @section Data formats */
export const typedFunctions = [
  /**
   * `typed VALUE`: Turns texts into numbers and booleans, at any depth, for `toJson` and `toYAML`. Only what prints back
   * unchanged is converted, so `007`, `1.10`, `on` and IDs beyond 2^53 stay text. A password such as `1234` doesn't.
   * @example typed (dict "pool" "10" "ssl" "true" "zip" "007")
   */
  define('typed', ['any'], 'any', (context, value) => typed(context, value, context.language === 'go')),
];

/** With `keepsBreaks`, a final line break is a part of its text, which is then no number. */
function typed(context: FunctionContext, value: Value, keepsBreaks: boolean): Value {
  context.tick();
  if (typeof value === 'string') return scalarOf(keepsBreaks ? value : withoutFinalBreak(value)) ?? value;
  if (!isList(value) && !isMap(value)) return value;
  const convert = (item: Value): Value => typed(context, item, keepsBreaks || isParsed(value));
  const result = isList(value)
    ? value.map(convert)
    : newMap(Object.entries(value).map(([name, item]) => [name, convert(item)] as const));
  if (isParsed(value)) markParsed(result);
  return inheritOrigin(result, value);
}

function scalarOf(text: string): Value {
  if (text === 'true' || text === 'false') return text === 'true';
  if (!/^-?\d{1,16}(\.\d{1,22})?$/.test(text)) return undefined;
  const number = Number(text);
  if (String(number) !== text || Math.abs(number) > Number.MAX_SAFE_INTEGER) return undefined;
  return Number.isInteger(number) ? number : new Float64(number);
}
