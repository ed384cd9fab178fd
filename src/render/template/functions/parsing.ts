import { goQuote } from '../../../lib/text/index.js';
import { define, FunctionError, goPrefix } from '../function.js';
import { parseJson } from '../text/json.js';
import { parseYaml } from '../text/yaml.js';
import { Float64, newMap } from '../values.js';
import { int64 } from './numbers.js';

/** consul-template's parsing functions; empty text is 0 or an empty map. */
export const parsingFunctions = [
  define('parseInt', ['text'], 'number', (context, text) => {
    if (text === '') return 0;
    const fault = `${goPrefix(context, 'parseInt')}strconv.ParseInt: parsing ${goQuote(text)}: `;
    if (!/^[+-]?[0-9]+$/.test(text)) throw new FunctionError(`${fault}invalid syntax`);
    const number = int64(text);
    if (number === undefined || (typeof number === 'bigint' && context.language !== 'go')) {
      throw new FunctionError(`${fault}value out of range`);
    }
    return number;
  }),
  define('parseFloat', ['text'], 'number', (context, text) => {
    if (text === '') return new Float64(0);
    const fault = `${goPrefix(context, 'parseFloat')}strconv.ParseFloat: parsing ${goQuote(text)}: `;
    if (/^nan$/i.test(text)) return new Float64(Number.NaN);
    if (/^[+-]?inf(inity)?$/i.test(text))
      return new Float64(text.startsWith('-') ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY);
    if (!/^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]+)?$/.test(text)) {
      throw new FunctionError(`${fault}invalid syntax`);
    }
    const number = Number(text);
    if (!Number.isFinite(number)) throw new FunctionError(`${fault}value out of range`);
    return new Float64(number);
  }),
  define('parseJSON', ['text'], 'any', (context, text) =>
    text === '' ? newMap([]) : parseJson(text, context),
  ),
  define('parseYAML', ['text'], 'any', (context, text) =>
    text === '' ? newMap([]) : parseYaml(context, text),
  ),
];
